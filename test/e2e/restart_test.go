package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/configmap"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/process"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestAgentRestartsWithoutSupervisor(t *testing.T) {
	tier.Root(t)
	t.Parallel()
	for name, prefix := range map[string][]string{
		"foreground": {"unshare", "--net"},
		"PID 1":      {"unshare", "--net", "--pid", "--kill-child", "--mount-proc"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			log := filepath.Join(dir, "log")
			volume := configmap.New(t, "nodeagent.yaml")
			configure := func(node, more string) {
				volume.Publish(fmt.Sprintf("nodeName: %s\nendpoints: {socket: '', statusFile: %s/%[1]s.json}\n%[3]s\n", node, dir, more))
			}
			awaitStatus := func(node string, invalid bool) (status api.Status) {
				t.Helper()
				await.That(t, "the status of "+node, func() bool {
					status, _ = api.ReadFile(filepath.Join(dir, node+".json"))
					return status.Agent.Node == node && (status.Configuration.Error != "") == invalid
				})
				return status
			}
			configure("first", "")
			binary := programs.Copy(t, "nodeagent", dir)
			agent, err := process.Start(process.Spec{Log: log, Command: slices.Concat(prefix, []string{
				binary, "run", "--config", volume.File(), "--host-root", t.TempDir(), "--state-dir", t.TempDir(),
			})})
			must.NoError(t, err)
			defer agent.Kill()
			pid := awaitStatus("first", false).Agent.PID

			configure("invalid", "heartbeat: {interval: 1h}")
			awaitStatus("first", true)
			configure("second", "log: {format: text}")
			awaitStatus("second", false)
			must.NoError(t, os.Remove(binary))
			configure("third", "heartbeat: {interval: 20s}")
			if now := awaitStatus("third", false).Agent.PID; now != pid {
				t.Errorf("the PID changed from %d to %d", pid, now)
			}
			must.NoError(t, stack.Holds(t.Context(), 7*time.Second, func(context.Context) error {
				text, err := os.ReadFile(log)
				if err == nil && strings.Count(string(text), "agent starting") != 3 {
					return fmt.Errorf("want three starts:\n%s", text)
				}
				return err
			}))
			must.NoError(t, syscall.Kill(-agent.PID(), syscall.SIGTERM))
			<-agent.Done()
			if agent.ExitCode() != 0 {
				t.Errorf("exit status %d after SIGTERM:\n%s", agent.ExitCode(), agent.LogTail())
			}
		})
	}
}

func TestAgentKeepsRunningWithUnusableSettings(t *testing.T) {
	t.Parallel()
	tier.BeyondCI(t)
	ctx := t.Context()
	s, one := newEditedNode(t)
	otherKubeconfig := strings.Replace(one.good, stack.KubeconfigPath, "/etc/other", 1)
	_, err := one.Machine.Exec(ctx, "sh", "-c", "sed 's/token: .*/token: wrong/' "+stack.KubeconfigPath+" > /etc/rejected")
	must.NoError(t, err)
	for _, tc := range []struct {
		config, want string
		restart      bool
	}{
		{config: one.good + "hostRoot: /missing\n", want: "/missing: no such file", restart: true},
		{config: one.good + "stateDir: /etc/passwd/state\n", want: "lock state directory"},
		{config: strings.Replace(one.good, one.Name, "other", 1), want: "not to other"},
		{config: strings.Replace(one.good, stack.KubeconfigPath, "/etc/rejected", 1), want: "connect with the new settings"},
		{config: otherKubeconfig, want: "/etc/other: no such file", restart: true},
	} {
		one.edit(tc.config)
		reported := await.All(statusContains(one.Node, tc.want), statusContains(one.Node, "joined at"),
			s.Says(one.Name, agentReady, corev1.ConditionTrue, "ConfigurationNeedsRestart"), networkHealthy(s, one.Node))
		await.For(t, "the cause", reported)
		if tc.restart {
			must.NoError(t, one.StopAgent(ctx))
			must.NoError(t, one.StartAgent(ctx))
			await.For(t, "the cause after a restart", reported)
		}
	}
	_, err = one.Machine.Exec(ctx, "cp", stack.KubeconfigPath, "/etc/other")
	must.NoError(t, err)
	await.For(t, "the kubeconfig to be used once it exists", one.healthy)
	must.NoError(t, neverRestarted(one.Machine)(ctx))
}
