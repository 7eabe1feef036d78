package daemonset

import (
	"context"
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
)

func reboot(t *testing.T, w *fixture) {
	before, node, h := w.agent(t), w.node(t), w.record(t)
	boot, err := w.vm.Reboot(t.Context())
	must.NoError(t, err)
	must.NoError(t, w.vm.AwaitNodeReady(t.Context()))
	await.Within(waitTimeout).For(t, "the new agent", w.newAgentReported(before.ID, node), w.healthy())
	after := w.agent(t)
	if after.BootID != boot || before.BootID == boot {
		t.Errorf("boot ID before the reboot %s, after it %s; the Host reports %s", before.BootID, boot, after.BootID)
	}
	assertNoTrueBeforeLease(t, node, before.ID, h.read(t, w))
	assertCheckedBeforePublishing(t, w)
	await.Within(waitTimeout).For(t, "both replicas of the controller", w.controllerRuns)
	w.logMemory(t)
}

// assertNoTrueBeforeLease fails the test if a condition was written as True before a new agent held the Lease.
// Conditions from before the reboot remain until the new agent or the controller overwrites them; the function logs for
// how long.
func assertNoTrueBeforeLease(t *testing.T, before *corev1.Node, oldAgent string, versions []version) {
	t.Helper()
	var rebooted, reported, taken time.Time // when the kubelet reported the new boot, the Host showed a new agent, and that agent held the Lease
	ready := false                          // whether the node was Ready between rebooted and reported
	was := before
	for _, v := range versions {
		if v.lease != nil && *v.lease.Spec.HolderIdentity != oldAgent && taken.IsZero() {
			taken = v.at
		}
		if v.host != nil && v.host.Status.Agent != nil && v.host.Status.Agent.ID != oldAgent && reported.IsZero() {
			reported = v.at
		}
		if v.node == nil {
			continue
		}
		if v.node.Status.NodeInfo.BootID != before.Status.NodeInfo.BootID && rebooted.IsZero() {
			rebooted = v.at
		}
		for _, name := range conditionTypes {
			c := stack.FindCondition(v.node, name)
			switch {
			case c == nil:
				t.Fatalf("at %s the node had no condition %s", v.at.Format(time.TimeOnly), name)
			case sameWrite(c, stack.FindCondition(before, name)): // unchanged, or confirmed without a write
			case c.Status == corev1.ConditionTrue && taken.IsZero():
				t.Errorf("at %s the node had the condition %+v before a new agent held the Lease", v.at.Format(time.TimeOnly), *c)
			}
			if !sameWrite(c, stack.FindCondition(was, name)) {
				t.Logf("%s %s: %s %s", v.at.Format(time.TimeOnly), name, c.Status, c.Reason)
			}
		}
		ready = ready || reported.IsZero() && !rebooted.IsZero() && stack.FindCondition(v.node, "Ready").Status == corev1.ConditionTrue
		was = v.node
	}
	if taken.IsZero() || rebooted.IsZero() || reported.IsZero() {
		t.Fatalf("the history lacks the new boot (%s), the report of the new agent (%s) or its lease (%s)", rebooted, reported, taken)
	}
	t.Logf("after the kubelet reported the new boot, the old conditions remained for %s (node Ready meanwhile: %t) and the new agent acquired the Lease after %s",
		max(0, reported.Sub(rebooted)).Round(time.Second), ready, taken.Sub(rebooted).Round(time.Second))
}

// sameWrite reports whether a and b are the same write of a condition.
func sameWrite(a, b *corev1.NodeCondition) bool {
	return a.Status == b.Status && a.LastHeartbeatTime.Equal(&b.LastHeartbeatTime)
}

// assertCheckedBeforePublishing fails the test if the running agent wrote a condition before its checks had run. All
// times are from the VM's clock.
func assertCheckedBeforePublishing(t *testing.T, w *fixture) {
	t.Helper()
	node, agent := w.node(t), w.agent(t)
	checked, all := map[string]bool{}, time.Time{}
	decided := map[string]time.Time{} // by condition: when the last of its checks got its first verdict
	for _, r := range w.agentLog(t) {
		if r.Msg == "check changed" && !checked[r.Check] {
			checked[r.Check] = true
			decided[r.Condition], all = later(decided[r.Condition], r.Time), later(all, r.Time)
		}
	}
	decided[fettlev1alpha1.ConditionHealthy] = all
	for _, kind := range catalogue.Kinds() {
		if !kind.Template && !checked[kind.Name] {
			t.Errorf("the agent's log has no result of check %s", kind.Name)
		}
	}
	for _, name := range conditionTypes {
		written := stack.FindCondition(node, name).LastHeartbeatTime
		// The agent does not rewrite a condition that is unchanged.
		if !written.Before(&agent.StartedAt) && written.Time.Before(decided[name].Truncate(time.Second)) {
			t.Errorf("%s was written at %s, before its checks had their first verdicts, at %s", name, written, decided[name])
		}
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// deletedNode deletes the Node, and the kubelet registers a new one with the same name. If that happens before the old
// Node's pods are garbage collected, which takes 40 to 60 s, the same agent process continues. Otherwise a new one
// starts.
func deletedNode(t *testing.T, w *fixture, podsCollected bool) {
	old, before := w.node(t), w.agent(t)
	oldPod := w.agentPod(t)
	w.guest(t, "systemctl", "stop", "kubelet")
	w.kubectl(t, "delete", "node", nodeName)
	if podsCollected {
		await.Within(waitTimeout).For(t, "the old Host to be deleted", func(ctx context.Context) error {
			if _, err := w.GetHost(ctx, nodeName); !apierrors.IsNotFound(err) {
				return fmt.Errorf("the Host still exists (error %w)", err)
			}
			return nil
		})
		await.Within(waitTimeout).For(t, "the old pods to be deleted", func(ctx context.Context) error {
			pods, err := w.pods(ctx, "nodeagent")
			if err == nil && len(pods) > 0 {
				err = fmt.Errorf("pod %s still exists", pods[0].Name)
			}
			return err
		})
	}
	w.guest(t, "systemctl", "start", "kubelet")
	await.Within(waitTimeout).For(t, "the node to be registered", func(ctx context.Context) error {
		_, err := w.GetNode(ctx, nodeName)
		return err
	})
	node := w.node(t)
	if node.UID == old.UID {
		t.Fatal("the node was not deleted")
	}
	must.NoError(t, w.vm.AwaitNodeReady(t.Context()))
	notBefore := "" // the same process may continue
	if podsCollected {
		notBefore = before.ID
	}
	await.Within(waitTimeout).For(t, "the agent to report on the new node", w.newAgentReported(notBefore, node), w.healthy())
	await.Within(waitTimeout).For(t, "both replicas of the controller", w.controllerRuns)
	pod := w.agentPod(t)
	t.Logf("the same pod: %t, restarts %d; the same process: %t", pod.UID == oldPod.UID, pod.Status.ContainerStatuses[0].RestartCount, w.agent(t).ID == before.ID)
}
