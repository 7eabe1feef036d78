package scenarios

import (
	"fmt"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/breaker"
	"github.com/fettle-dev/fettle/test/await"
)

// getPolicy returns the FleetPolicy, or an empty one if there is none.
func (f *fixture) getPolicy(t *testing.T) *fettlev1alpha1.FleetPolicy {
	t.Helper()
	policy := &fettlev1alpha1.FleetPolicy{}
	if err := f.Get(t.Context(), client.ObjectKey{Name: fettlev1alpha1.FleetPolicyName}, policy); client.IgnoreNotFound(err) != nil {
		t.Fatal(err)
	}
	return policy
}

// waitForFleetVerdict waits for a verdict and reason in the policy's status.
func (f *fixture) waitForFleetVerdict(t *testing.T, verdict breaker.Verdict, reason string) {
	t.Helper()
	f.waiter().Observed(t, fmt.Sprintf("the fleet verdict is %s with reason %s", verdict, reason), func() (bool, string) {
		got := f.getPolicy(t).Status
		return got.Verdict == string(verdict) && got.Reason == reason, fmt.Sprintf("%+v", got)
	})
}

// countSilent counts the nodes that show AgentSilent.
func (f *fixture) countSilent(t *testing.T, agents []*agent) int {
	t.Helper()
	n := 0
	for _, a := range agents {
		if c := conditionOf(f.node(t, a.node.Name), fettlev1alpha1.ConditionHealthy); c != nil && c.Reason == fettlev1alpha1.ReasonAgentSilent {
			n++
		}
	}
	return n
}

// setOverride overrides the verdict until the given time.
func (f *fixture) setOverride(t *testing.T, verdict breaker.Verdict, reason string, until time.Time) {
	t.Helper()
	patch := fmt.Sprintf(`{"spec":{"silence":{"override":{"verdict":%q,"reason":%q,"until":%q}}}}`, verdict, reason, until.UTC().Format(time.RFC3339))
	if err := f.Patch(t.Context(), f.getPolicy(t), client.RawPatch(types.MergePatchType, []byte(patch))); err != nil {
		t.Fatal(err)
	}
}

// watchdogHolder returns the holder of the watchdog Lease, which is the replica that evaluates the fleet.
func (f *fixture) watchdogHolder(t *testing.T) string {
	t.Helper()
	lease := &coordinationv1.Lease{}
	if err := f.Get(t.Context(), client.ObjectKey{Namespace: fettlev1alpha1.LeaseNamespace, Name: fettlev1alpha1.CanaryLease}, lease); err != nil {
		t.Fatal(err)
	}
	return *lease.Spec.HolderIdentity
}

// TestFleet runs one controller with a fleet in which most agents stop.
func TestFleet(t *testing.T) {
	t.Parallel()
	simulateAllTimers(t, func(t *testing.T, f *fixture) {
		stop := f.startController(t).Stop
		agents := f.startAgents(t, "fleet", 10)
		f.createRule(t, "healthy", "fleet", func(r *rule) { r.Spec.Conditions[0].Type = fettlev1alpha1.ConditionHealthy })

		step(t, "the verdict is shown once there is a policy", func() {
			f.createPolicy(t)
			await.That(t, "ten agents are counted", func() bool {
				status := f.getPolicy(t).Status
				return status.Agents != nil && status.Agents.Expected == 10 && status.Verdict == string(breaker.Normal)
			})
			policy := f.getPolicy(t)
			for _, kind := range []string{fettlev1alpha1.FleetActsOnSilence, fettlev1alpha1.FleetOverridden} {
				want := kind == fettlev1alpha1.FleetActsOnSilence
				if c := apimeta.FindStatusCondition(policy.Status.Conditions, kind); c == nil || (c.Status == metav1.ConditionTrue) != want || c.ObservedGeneration != policy.Generation || !breaker.Reasons.Has(c.Reason) {
					t.Errorf("unexpected condition %s: %+v", kind, c)
				}
			}
		})
		dead, alive := agents[:8], agents[8:]
		step(t, "no node is marked when most agents are silent", func() {
			for _, a := range dead {
				a.kill()
			}
			f.waitForFleetVerdict(t, breaker.Suspended, breaker.ReasonManyStale)
			f.waitForEvent(t, fettlev1alpha1.FleetPolicyName, "FleetVerdictChanged", "JudgeFleet", "Suspended (was Normal)")
			await.That(t, "the grace periods are over", func() bool {
				status := f.getPolicy(t).Status
				return status.Agents.Waiting == 8 && status.Verdict == string(breaker.Suspended)
			})
			if n := f.countSilent(t, agents); n > 0 {
				t.Errorf("unexpected number of nodes with AgentSilent: %d", n)
			}
		})
		step(t, "conditions from live agents still take effect", func() {
			f.setCondition(t, alive[0].node.Name, fettlev1alpha1.ConditionHealthy, "False")
			f.waitForTaints(t, alive[0].node.Name, "r.example.com/healthy=pending:NoSchedule")
			f.setCondition(t, alive[0].node.Name, fettlev1alpha1.ConditionHealthy, "True")
			f.waitForTaints(t, alive[0].node.Name)
		})
		step(t, "a new leader also suspends marking", func() {
			before := f.watchdogHolder(t)
			stop()
			f.startController(t)
			await.That(t, "the grace periods are over again", func() bool {
				return f.watchdogHolder(t) != before && f.getPolicy(t).Status.Agents.Waiting == 8
			})
			f.waitForFleetVerdict(t, breaker.Suspended, breaker.ReasonManyStale)
			if n := f.countSilent(t, agents); n > 0 {
				t.Errorf("unexpected number of nodes with AgentSilent: %d", n)
			}
		})
		step(t, "an override allows marking, and expires", func() {
			f.setOverride(t, breaker.Normal, "the rack is on fire", time.Now().Add(time.Hour))
			f.waitForEvent(t, fettlev1alpha1.FleetPolicyName, "FleetVerdictOverridden", "OverrideVerdict", "the rack is on fire; without it the fleet state would be Suspended")
			f.waitForEvent(t, fettlev1alpha1.FleetPolicyName, "FleetVerdictChanged", "JudgeFleet", "Normal (was Suspended): set by an override")
			await.That(t, "all silent nodes are marked", func() bool { return f.countSilent(t, agents) == 8 })
			for _, a := range dead {
				f.waitForSilent(t, a.node)
				f.waitForTaints(t, a.node.Name, "r.example.com/healthy=pending:NoSchedule")
			}
			overridden := func(status metav1.ConditionStatus, reason string) {
				await.That(t, "the condition has reason "+reason, func() bool {
					c := apimeta.FindStatusCondition(f.getPolicy(t).Status.Conditions, fettlev1alpha1.FleetOverridden)
					return c != nil && c.Status == status && c.Reason == reason
				})
			}
			f.setOverride(t, breaker.Normal, "the rack is on fire", time.Now().Add(2*time.Second))
			f.waitForEvent(t, fettlev1alpha1.FleetPolicyName, "FleetOverrideEnded", "EndOverride", "has ended")
			overridden(metav1.ConditionFalse, breaker.ReasonOverrideExpired)
			if n := f.countSilent(t, agents); n != 8 {
				t.Errorf("unexpected number of nodes with AgentSilent: %d", n)
			}
		})
		step(t, "any number of recovered agents are released immediately", func() {
			for _, a := range dead {
				a.revive(t)
			}
			for _, a := range dead {
				f.waitForTaints(t, a.node.Name)
				f.waitForHostReady(t, a.node, "True", fettlev1alpha1.ReasonHeartbeatReceived)
			}
			f.waitForFleetVerdict(t, breaker.Normal, breaker.ReasonAgentsHeard)
		})
		step(t, "a stable fleet causes no writes to the policy", func() {
			await.That(t, "the last change of the counts, which is delayed, is written", func() bool {
				return *f.getPolicy(t).Status.Agents == fettlev1alpha1.FleetAgents{Expected: int32(len(agents))}
			})
			if writes := f.writesDuring(2 * grace); len(writes) > 0 {
				t.Errorf("unexpected writes:\n%s", writes)
			}
		})
	})
}

// This happens if Fettle was removed without letting the agents remove their conditions, and the controller is
// reinstalled before them.
func TestLeftoverConditionsWithoutAgentsSuspendMarking(t *testing.T) {
	t.Parallel()
	simulateAllTimers(t, func(t *testing.T, f *fixture) {
		var gone []*agent
		for i := range 4 {
			n := f.addNode(t, fmt.Sprint("left-", i), "left")
			f.setCondition(t, n.Name, fettlev1alpha1.ConditionHealthy, corev1.ConditionTrue)
			gone = append(gone, &agent{node: n})
		}
		f.createPolicy(t)
		f.startController(t)
		await.That(t, "all four agents are past their grace period and unmarked", func() bool {
			status := f.getPolicy(t).Status
			return status.Agents != nil && status.Agents.Waiting == 4 && status.Verdict == string(breaker.Suspended)
		})
		if n := f.countSilent(t, gone); n > 0 {
			t.Errorf("unexpected number of nodes with AgentSilent: %d", n)
		}
	})
}

// TestAPIServerOutageMarksNoAgent stops the API server for longer than the grace period.
func TestAPIServerOutageMarksNoAgent(t *testing.T) {
	t.Parallel()
	simulateAllTimers(t, func(t *testing.T, f *fixture) {
		f.startController(t)
		agents := f.startAgents(t, "away", 4)
		f.createPolicy(t)
		f.waitForFleetVerdict(t, breaker.Normal, breaker.ReasonAgentsHeard)
		f.sim.SetDown(true)
		time.Sleep(2 * grace)
		f.sim.SetDown(false)
		f.waitForEvent(t, fettlev1alpha1.FleetPolicyName, "FleetVerdictChanged", "JudgeFleet", "Normal (was Blind)")
		time.Sleep(2 * grace) // assert that nothing happens during this time
		if n := f.countSilent(t, agents); n > 0 {
			t.Errorf("unexpected number of nodes with AgentSilent: %d", n)
		}
		agents[0].kill()
		await.That(t, "a silent agent is detected again", func() bool { return f.countSilent(t, agents) == 1 })
	})
}

// TestRestartsDoNotHideADeadAgent restarts the controller at intervals shorter than the grace period.
func TestRestartsDoNotHideADeadAgent(t *testing.T) {
	t.Parallel()
	simulateAllTimers(t, func(t *testing.T, f *fixture) {
		stop := f.startController(t).Stop
		agents := f.startAgents(t, "restart", 3)
		agents[0].kill()
		for range 40 {
			time.Sleep(grace / 2) // the lifetime of this controller
			stop()
			if f.countSilent(t, agents) > 0 {
				break
			}
			stop = f.startController(t).Stop
		}
		if n := f.countSilent(t, agents[:1]); n != 1 {
			t.Error("the dead agent was not detected")
		}
		if n := f.countSilent(t, agents[1:]); n != 0 {
			t.Error("a live agent was marked silent")
		}
	})
}

// createPolicy creates a FleetPolicy that sets nothing.
func (f *fixture) createPolicy(t *testing.T) {
	t.Helper()
	f.create(t, &fettlev1alpha1.FleetPolicy{Name: fettlev1alpha1.FleetPolicyName})
}
