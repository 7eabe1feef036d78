package scenarios

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

// TestAgents runs one controller with agents that run, stop and recover.
func TestAgents(t *testing.T) {
	t.Parallel()
	simulateAllTimers(t, func(t *testing.T, f *fixture) {
		stop := f.startController(t).Stop

		silentNode := f.addNode(t, "silent", "agents")
		silent := f.startAgent(t, silentNode, nil)
		f.createRule(t, "healthy", "agents", func(r *rule) { r.Spec.Conditions[0].Type = fettlev1alpha1.ConditionHealthy })

		step(t, "nothing is written while an agent renews its Lease, regardless of its clock", func() {
			if writes := f.writesDuring(2 * grace); len(writes) > 0 {
				t.Errorf("unexpected writes:\n%s", writes)
			}
			f.waitForHostReady(t, silentNode, "True", fettlev1alpha1.ReasonHeartbeatReceived)
			f.waitForTaints(t, "silent")
		})
		step(t, "a silent agent becomes Unknown on Node and Host, and its node is held", func() {
			owns := client.RawPatch(types.MergePatchType, []byte(`{"status":{"conditionTypes":["fettle.dev/Healthy","fettle.dev/NetworkReady"]}}`))
			must.NoError(t, f.Status().Patch(t.Context(), f.waitForHost(t, silentNode), owns))
			silent.kill()
			f.waitForSilent(t, silentNode)
			f.waitForTaints(t, "silent", "r.example.com/healthy=pending:NoSchedule")
			f.waitForEvent(t, "silent", fettlev1alpha1.ReasonAgentSilent, "SetConditionsUnknown", "lease")
			n := f.node(t, "silent")
			if c := conditionOf(n, corev1.NodeReady); c == nil || c.Reason == fettlev1alpha1.ReasonAgentSilent {
				t.Errorf("the kubelet's condition was changed: %v", c)
			}
			if c := conditionOf(n, fettlev1alpha1.ConditionNetworkReady); c != nil {
				t.Errorf("a condition that the node did not have was added: %v", c)
			}
			if writes := f.writesDuring(2 * grace); len(writes) > 0 {
				t.Errorf("Unknown was written more than once:\n%s", writes)
			}
		})
		step(t, "Unknown persists across a controller restart without further writes", func() {
			stop()
			mark := f.mark()
			stop = f.startController(t).Stop
			f.settle()
			time.Sleep(2 * grace)
			if writes := f.writesSince(mark); len(writes) > 0 {
				t.Errorf("unexpected writes:\n%s", writes)
			}
			f.waitForSilent(t, silentNode)
		})
		step(t, "a recovered agent restores its status, and the controller only removes the taint", func() {
			silent.revive(t)
			f.waitForTaints(t, "silent")
			f.waitForEvent(t, "silent", "AgentBack", "HearAgent", "renews its lease again")
			if writes := f.writesDuring(2 * grace); len(writes) > 0 {
				t.Errorf("unexpected writes:\n%s", writes)
			}
			f.waitForHostReady(t, silentNode, "True", fettlev1alpha1.ReasonHeartbeatReceived)
		})
		step(t, "the HeartbeatImpaired condition of a live agent is not overwritten", func() {
			n := f.addNode(t, "impaired", "agents")
			impaired := f.startAgent(t, n, nil)
			f.waitForTaints(t, "impaired")
			impaired.kill()
			f.patch(t, n, `{"status":{"conditions":[{"type":"fettle.dev/AgentReady","status":"False","reason":"HeartbeatImpaired","message":"test"}]}}`, "status")
			f.waitForSilent(t, n)
			f.waitForTaints(t, "impaired", "r.example.com/healthy=pending:NoSchedule")
			noEvent := func(r memapi.Request) bool { return r.Resource != "events" } // rule events are emitted with a delay
			if writes := f.writesDuring(2 * grace).Where(noEvent); len(writes) > 0 {
				t.Errorf("unexpected writes:\n%s", writes)
			}
			if c := conditionOf(f.node(t, "impaired"), "fettle.dev/AgentReady"); c == nil || c.Status != corev1.ConditionFalse || c.Reason != fettlev1alpha1.ReasonHeartbeatImpaired {
				t.Errorf("got condition %v, want False with reason HeartbeatImpaired", c)
			}
			impaired.revive(t)
			f.waitForTaints(t, "impaired")
		})
		step(t, "a live agent whose node shows AgentSilent is prompted to report again", func() {
			f.patch(t, silentNode, `{"status":{"conditions":[{"type":"fettle.dev/Healthy","status":"Unknown","reason":"AgentSilent"}]}}`, "status")
			f.waitForHostReady(t, silentNode, "Unknown", fettlev1alpha1.ReasonHostStatusUnknown)
			must.NoError(t, silent.Report(t.Context(), 0))
			f.waitForTaints(t, "silent")
			f.waitForHostReady(t, silentNode, "True", fettlev1alpha1.ReasonHeartbeatReceived)
		})
		step(t, "a Host without an agent becomes Unknown, and its node is not changed", func() {
			bare := f.addNode(t, "bare", "bare")
			mark := f.mark()
			f.waitForHostReady(t, bare, "Unknown", fettlev1alpha1.ReasonHostNeverReported)
			toNode := func(r memapi.Request) bool { return r.Resource == "nodes" && r.Name == "bare" }
			if writes := f.writesSince(mark).Where(toNode); len(writes) > 0 {
				t.Errorf("unexpected writes:\n%s", writes)
			}
			late := f.startAgent(t, bare, nil)
			f.waitForHostReady(t, bare, "True", fettlev1alpha1.ReasonHeartbeatReceived)
			late.kill()
			f.waitForSilent(t, bare)
		})
		step(t, "conditions from before a reboot become Unknown while the Lease is still valid", func() {
			n := f.addNode(t, "rebooting", "agents")
			f.reportBoot(t, n, "boot-1")
			a := f.startAgent(t, n, nil)
			f.waitForHostReady(t, n, "True", fettlev1alpha1.ReasonHeartbeatReceived)
			f.waitForTaints(t, "rebooting")
			if writes := f.writesDuring(grace); len(writes) > 0 {
				t.Errorf("unexpected writes:\n%s", writes)
			}
			f.reportBoot(t, n, "boot-2") // the Lease is still renewed, so only the boot ID can trigger this
			f.waitForSilent(t, n)
			f.waitForTaints(t, "rebooting", "r.example.com/healthy=pending:NoSchedule")
			f.waitForEvent(t, "rebooting", "AgentBehindBoot", "SetConditionsUnknown", "has booted")

			a.reportBoot(t, "boot-2")
			f.waitForTaints(t, "rebooting")
			f.waitForEvent(t, "rebooting", "AgentBack", "HearAgent", "renews its lease again")
			if writes := f.writesDuring(2 * grace); len(writes) > 0 {
				t.Errorf("unexpected writes:\n%s", writes)
			}
			f.waitForHostReady(t, n, "True", fettlev1alpha1.ReasonHeartbeatReceived)

			versions := f.watchNode(t, "rebooting")
			a.reportBoot(t, "boot-3") // the agent reports the boot before the kubelet
			f.reportBoot(t, n, "boot-3")
			f.reportBoot(t, n, "") // a kubelet that reports no boot ID
			f.settle()
			f.patch(t, n, `{"metadata":{"annotations":{"test":"over"}}}`)
			for _, seen := range readUntil(t, versions, "the final annotation", func(n *corev1.Node) bool { return n.Annotations["test"] == "over" }) {
				if c := conditionOf(seen, fettlev1alpha1.ConditionHealthy); c == nil || c.Status != corev1.ConditionTrue {
					t.Errorf("with boot ID %q the node has %v, want True", seen.Status.NodeInfo.BootID, c)
				}
			}
		})
		step(t, "a reboot while no controller ran is detected from the new Lease holder", func() {
			n := f.addNode(t, "unseen", "agents")
			f.reportBoot(t, n, "boot-1")
			a := f.startAgent(t, n, nil)
			aheadNode := f.addNode(t, "ahead", "agents")
			f.reportBoot(t, aheadNode, "boot-1")
			ahead := f.startAgent(t, aheadNode, nil)
			f.waitForTaints(t, "unseen")
			f.waitForTaints(t, "ahead")
			stop()
			f.reportBoot(t, n, "boot-2")
			a.SetAgentID(0, "second") // it renews the Lease, so the agent is not silent
			ahead.reportBoot(t, "boot-2")
			mark := f.mark()
			stop = f.startController(t).Stop
			f.waitForSilent(t, n)
			f.waitForEvent(t, "unseen", "AgentBehindBoot", "SetConditionsUnknown", "has booted")
			a.reportBoot(t, "boot-2")
			f.waitForTaints(t, "unseen")
			f.settle()
			toAhead := func(r memapi.Request) bool { return r.Name == "ahead" }
			if writes := f.writesSince(mark).Where(toAhead); len(writes) > 0 {
				t.Errorf("unexpected writes for an agent that reported its boot before the kubelet:\n%s", writes)
			}
		})
		step(t, "conditions of an agent that died before updating its Host become Unknown", func() {
			n := f.addNode(t, "unreported", "agents")
			f.waitForHost(t, n)
			f.patch(t, n, `{"status":{"conditions":[{"type":"fettle.dev/Healthy","status":"True","reason":"OK"}]}}`, "status")
			f.waitForHostReady(t, n, "Unknown", fettlev1alpha1.ReasonHostNeverReported)
			f.waitForSilentCondition(t, "unreported", fettlev1alpha1.ConditionHealthy)
			f.waitForTaints(t, "unreported", "r.example.com/healthy=pending:NoSchedule")
		})
	})
}

// waitForSilentCondition waits until a node condition is Unknown with reason AgentSilent.
func (f *fixture) waitForSilentCondition(t *testing.T, node, condition string) {
	t.Helper()
	f.waiter().Observed(t, "the node shows AgentSilent", func() (bool, string) {
		c := conditionOf(f.node(t, node), corev1.NodeConditionType(condition))
		return c != nil && c.Status == corev1.ConditionUnknown && c.Reason == fettlev1alpha1.ReasonAgentSilent, fmt.Sprint(c)
	})
}

// reportBoot sets the node's boot ID, as its kubelet would.
func (f *fixture) reportBoot(t *testing.T, n *corev1.Node, id string) {
	f.patch(t, n, fmt.Sprintf(`{"status":{"nodeInfo":{"bootID":%q}}}`, id), "status")
}
