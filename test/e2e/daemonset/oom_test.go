package daemonset

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
)

// memoryHogConfig has a command that uses all available memory. The image contains only the agent, so the command and
// its libraries come from the node.
const memoryHogConfig = `checks:
- name: glutton
  kind: exec
  command: [/host/usr/lib/x86_64-linux-gnu/ld-linux-x86-64.so.2, --library-path, /host/usr/lib/x86_64-linux-gnu, /host/usr/bin/tail, /dev/zero]
  condition: fettle.dev/GluttonReady
  interval: 60s
  timeout: 59s
  failureThreshold: 1
`

// memoryHog runs a command that exhausts the container's memory limit. This kubelet has singleProcessOOMKill set, so
// the kernel kills only the command. With the kubelet's default, the kernel kills the whole container, and the next
// agent must resume from the saved state.
func memoryHog(t *testing.T, w *fixture) {
	before, restarts := w.agent(t), w.restarts(t)
	killed := w.oomKills(t)
	w.configure(t, memoryHogConfig)
	await.Within(waitTimeout).For(t, "the command to be killed", w.Says(nodeName, "fettle.dev/GluttonReady", corev1.ConditionUnknown, "ExecKilled"))
	if now := w.oomKills(t); now == killed {
		t.Errorf("the kernel did not OOM-kill the command: %s", now)
	}
	good, err := w.vm.ReadFile(t.Context(), cniConfigPath)
	must.NoError(t, err)
	must.NoError(t, w.vm.WriteFile(t.Context(), cniConfigPath, []byte("{"), 0o644))
	await.Within(waitTimeout).For(t, "another check to keep running", w.Says(nodeName, conditionTypes[0], corev1.ConditionFalse, "CNIConfigInvalid"))
	must.NoError(t, w.vm.WriteFile(t.Context(), cniConfigPath, good, 0o644))
	if now := w.agent(t); now.ID != before.ID || w.restarts(t) != restarts {
		t.Errorf("got agent %s after %d restarts, want agent %s after %d", now.ID, w.restarts(t), before.ID, restarts)
	}

	h := w.record(t)
	// This is the kubelet's default. It affects only this container; the next one gets the kubelet's setting again.
	w.guest(t, "sh", "-euc", "echo 1 > "+w.agentCgroup(t)+"/memory.oom.group")
	await.Within(waitTimeout).For(t, "the container to be killed and a new agent to report", w.newAgentReported(before.ID, w.node(t)))
	status := w.agentPod(t).Status.ContainerStatuses[0]
	if last := status.LastTerminationState.Terminated; last == nil || last.Reason != "OOMKilled" {
		t.Errorf("the container was not OOM-killed: %+v", status.LastTerminationState)
	}
	w.configure(t, "")
	await.Within(waitTimeout).For(t, "the node to be healthy and the condition to be removed", w.healthy(), w.lacksCondition("fettle.dev/GluttonReady"))
	for _, v := range h.read(t, w) {
		if v.node == nil {
			continue
		}
		// While the command fills the container's memory, the agent's own pages are evicted, and checks can time out.
		if c := stack.FindCondition(v.node, conditionTypes[1]); c == nil || c.Status != corev1.ConditionTrue && c.Reason != "CheckTimedOut" {
			t.Errorf("the condition did not stay True across the restart: %+v", c)
		}
	}
}

func (w *fixture) restarts(t *testing.T) int32 {
	t.Helper()
	return w.agentPod(t).Status.ContainerStatuses[0].RestartCount
}

// agentCgroup returns the directory of the agent's cgroup.
func (w *fixture) agentCgroup(t *testing.T) string {
	t.Helper()
	var group string
	await.Within(waitTimeout).For(t, "the agent's cgroup", func(ctx context.Context) error {
		pid, err := w.agentPID(ctx)
		if err != nil {
			return err
		}
		line, err := w.vm.ReadFile(ctx, "/proc/"+pid+"/cgroup")
		if err != nil {
			return err
		}
		var found bool
		if group, found = strings.CutPrefix(strings.TrimSpace(string(line)), "0::"); !found {
			return errors.New("the node uses cgroup v1")
		}
		return nil
	})
	return "/sys/fs/cgroup" + group
}

// oomKills returns the kernel's count of OOM kills in the agent's container.
func (w *fixture) oomKills(t *testing.T) string {
	t.Helper()
	return fmt.Sprint(strings.Fields(w.guest(t, "grep", "^oom_kill ", w.agentCgroup(t)+"/memory.events")))
}
