package daemonset

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

const cniConfigPath = "/etc/cni/net.d/10-bridge.conflist"

// TestShippedProduct runs all its parts on one VM, because booting is slow. The first parts have the default configuration.
func TestShippedProduct(t *testing.T) {
	tier.Full(t)
	w := startFixture(t)
	part := func(name string, test func(*testing.T, *fixture)) {
		if !t.Run(name, func(t *testing.T) { test(t, w) }) {
			t.FailNow() // later parts depend on this one
		}
	}
	part("the DaemonSet's pod matches its manifest", podMatchesManifest)
	part("the agent reports and the controller removes the bootstrap taints", reportsAndIsUntainted)
	part("a package stays within its limits and reboots the only node once", packageWithReboot)
	part("a broken CNI configuration taints the node until it is repaired", brokenNetworkConfiguration)
	part("the pod starts a unit on the node", startsAUnit)
	part("the standby starts while the pod network is down", standbyWithoutPodNetwork)
	must.NoError(t, w.StartController()) // it keeps running while the next parts disrupt the node
	w.configure(t, "")                   // turns off flap detection for the checks that this test breaks repeatedly
	part("a broken service proxy is reported and heartbeats continue", brokenServiceProxy)
	part("a reboot: no condition becomes True before the new agent has run its checks", reboot)
	part("a killed agent is replaced without a False condition", killedAgent)
	part("clock jumps affect neither heartbeats nor conditions", clockJumps)
	part("nodeagent status works in the pod and ConfigMap edits are applied", statusAndConfigMapEdit)
	part("the Node is deleted during a short kubelet outage", func(t *testing.T, w *fixture) { deletedNode(t, w, false) })
	part("the Node is deleted and its pods are garbage collected", func(t *testing.T, w *fixture) { deletedNode(t, w, true) })
	part("a command that exhausts memory is killed", memoryHog)
	part("each missing privilege has its documented effect", privileges)
	w.KillController()
	part("helm uninstall leaves the node clean", removal)
}

func podMatchesManifest(t *testing.T, w *fixture) {
	ctx := t.Context()
	await.Within(waitTimeout).For(t, "the agent's pod to run", func(ctx context.Context) error {
		pods, err := w.pods(ctx, "nodeagent")
		if err != nil {
			return err
		}
		if len(pods) != 1 || pods[0].Status.Phase != corev1.PodRunning || !pods[0].Spec.HostNetwork {
			return fmt.Errorf("got %d agent pods, want one that runs with the host network", len(pods))
		}
		_, err = w.agentPID(ctx)
		return err
	})
	pid, err := w.agentPID(ctx)
	must.NoError(t, err)
	if agentNS, hostNS := w.guest(t, "readlink", "/proc/"+pid+"/ns/net"), w.guest(t, "readlink", "/proc/1/ns/net"); agentNS != hostNS {
		t.Errorf("the agent's network namespace is %s, want the host's %s", agentNS, hostNS)
	}
	mounts := w.agentMounts(t, pid)
	for path, want := range map[string]mount{
		"/":                {readOnly: true},
		"/etc/fettle":      {readOnly: true},
		"/host":            {readOnly: true, slave: true},
		"/run/dbus":        {readOnly: true},
		"/var/lib/fettle":  {},
		"/var/lib/skyhook": {},
		"/var/log/skyhook": {},
	} {
		if got, ok := mounts[path]; !ok || got.readOnly != want.readOnly || (want.slave && !got.slave) {
			t.Errorf("mount %s: exists %t, got %+v, want %+v", path, ok, got, want)
		}
	}
	if status := w.guest(t, "cat", "/proc/"+pid+"/status"); !strings.Contains(status, "\nCapEff:\t000000040000001b\n") {
		t.Errorf("the agent's capabilities differ from the manifest:\n%s", status)
	}
}

func reportsAndIsUntainted(t *testing.T, w *fixture) {
	await.Within(waitTimeout).For(t, "the node to be healthy", w.healthy())
	await.Within(waitTimeout).For(t, "both replicas of the controller", w.controllerRuns)
	await.Within(waitTimeout).For(t, "the standby to hand over", w.ledBy("controller-"))
	boot, err := w.vm.BootID(t.Context())
	must.NoError(t, err)
	if a := w.agent(t); a.Mode != "DaemonSet" || a.BootID != boot {
		t.Errorf("the Host reports %+v, want mode DaemonSet and boot ID %s", a, boot)
	}
	w.logMemory(t)
}

func brokenNetworkConfiguration(t *testing.T, w *fixture) {
	ctx := t.Context()
	good, err := w.vm.ReadFile(ctx, cniConfigPath)
	must.NoError(t, err)
	must.NoError(t, w.vm.WriteFile(ctx, cniConfigPath, []byte("{"), 0o644))
	await.Within(waitTimeout).For(t, "the taint", w.networkBroken("CNIConfigInvalid"))
	if message := stack.FindCondition(w.node(t), conditionTypes[0]).Message; !strings.Contains(message, cniConfigPath) {
		t.Errorf("the message %q does not name %s", message, cniConfigPath)
	}
	must.NoError(t, w.vm.WriteFile(ctx, cniConfigPath, good, 0o644))
	await.Within(waitTimeout).For(t, "the node to be healthy", w.healthy())
	must.NoError(t, w.vm.AwaitNodeReady(ctx))
}

// standbyWithoutPodNetwork deletes all controller pods while the node has no CNI configuration.
func standbyWithoutPodNetwork(t *testing.T, w *fixture) {
	w.guest(t, "mv", cniConfigPath, "/root/cni")
	await.Within(waitTimeout).For(t, "the taint", w.Tainted(nodeName, networkTaint, true))
	w.kubectl(t, "delete", "pods", "--namespace="+namespace, "--selector=app.kubernetes.io/component=standby")
	// The replicas stop, but their pods cannot be torn down without the CNI.
	w.kubectl(t, "delete", "pods", "--wait=false", "--namespace="+namespace, "--selector=app.kubernetes.io/name=controller,app.kubernetes.io/part-of=fettle")
	await.Within(waitTimeout).For(t, "a new standby to lead", w.ledBy("standby/"))
	w.guest(t, "cp", "/root/cni", cniConfigPath) // containerd reloads on a write, but not when a file is moved in
	await.Within(waitTimeout).For(t, "the node to be healthy", w.healthy(), w.controllerRuns, w.ledBy("controller-"))
}

// brokenServiceProxy checks that the agent reaches the API server without the service proxy, even if it starts while
// the proxy is broken.
func brokenServiceProxy(t *testing.T, w *fixture) {
	ctx := t.Context()
	broken := w.networkBroken("ServiceAddressUnreachable")
	awaitHeartbeats := func(t *testing.T, enough int) {
		t.Helper()
		h := w.record(t)
		await.Within(waitTimeout).For(t, "beats", func(context.Context) error {
			h.mu.Lock()
			defer h.mu.Unlock()
			if n := countHeartbeats(h.versions); n < enough {
				return fmt.Errorf("got %d heartbeats, want %d", n, enough)
			}
			return nil
		})
		assertNeverSilent(t, h.read(t, w))
		must.NoError(t, broken(ctx))
	}

	must.NoError(t, w.vm.BreakServiceProxy(ctx))
	await.Within(waitTimeout).For(t, "the taint", broken)
	awaitHeartbeats(t, 7) // 10 s each: more than the controller's grace period of 50 s

	before := w.agent(t)
	w.killAgent(t)
	await.Within(waitTimeout).For(t, "an agent that joined without a service proxy", w.newAgentReported(before.ID, w.node(t)), broken)
	awaitHeartbeats(t, 3)

	must.NoError(t, w.vm.RepairServiceProxy(ctx))
	await.Within(waitTimeout).For(t, "the node to be healthy", w.healthy())
}

func startsAUnit(t *testing.T, w *fixture) {
	cursor := w.journalCursor(t)
	out := w.kubectl(t, "exec", "--namespace="+namespace, "daemonset/nodeagent", "--", "/usr/bin/nodeagent", "preflight", "--output=json")
	t.Logf("%s", out)
	var response struct {
		Findings []struct {
			Need, Detail string
			OK           bool
		}
	}
	must.NoError(t, json.Unmarshal([]byte(out), &response))
	seen := map[string]bool{}
	for _, f := range response.Findings {
		seen[f.Need] = true
		if !f.OK {
			t.Errorf("%s: %s", f.Need, f.Detail)
		}
	}
	for _, need := range []string{"transient unit", "systemd over D-Bus", "write the node's conditions"} {
		if !seen[need] {
			t.Errorf("preflight has no finding for %q", need)
		}
	}
	// Only the guest's systemd (PID 1) writes these lines.
	var journal string
	await.Within(waitTimeout).For(t, "the unit to appear in the node's journal", func(ctx context.Context) (err error) {
		journal, err = w.vm.Exec(ctx, "journalctl", "--no-pager", "--after-cursor="+cursor, "--output=cat", "--unit=fettle-preflight-*.service", "_PID=1")
		if err == nil && !strings.Contains(journal, "Started fettle-preflight-") {
			err = fmt.Errorf("the journal contains %q", journal)
		}
		return err
	})
	if n := strings.Count(journal, "Started fettle-preflight-"); n != 1 {
		t.Errorf("%d units ran, want 1:\n%s", n, journal)
	}
}

func killedAgent(t *testing.T, w *fixture) {
	before, h := w.agent(t), w.record(t)
	w.killAgent(t)
	await.Within(waitTimeout).For(t, "a new agent", w.newAgentReported(before.ID, w.node(t)), w.healthy())
	for _, v := range h.read(t, w) {
		if v.node == nil {
			continue
		}
		for _, name := range conditionTypes {
			c := stack.FindCondition(v.node, name)
			// Unknown is correct if the kubelet is slow to restart the agent.
			if c == nil || c.Status == corev1.ConditionFalse {
				t.Errorf("at %s condition %s was %+v", v.at.Format(time.TimeOnly), name, c)
			}
		}
	}
	for _, r := range w.agentLog(t) {
		if strings.Contains(r.Msg, "another running agent") {
			t.Errorf("the agent mistook its predecessor for a running agent: %s", r.Msg)
		}
	}
	w.logMemory(t)
}
