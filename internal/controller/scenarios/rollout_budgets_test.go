package scenarios

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

// peakCounter tracks the highest number of objects that matched at the same time on the API server.
type peakCounter struct {
	current map[string]bool
	highest int
}

// trackPeak counts the matching objects. The returned function stops counting and returns the peak.
func (f *fixture) trackPeak(t *testing.T, list client.ObjectList, matches func(client.Object) bool) (stop func() int) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	watcher, err := f.Watch(ctx, list)
	if err != nil {
		t.Fatal(err)
	}
	p, done := peakCounter{current: map[string]bool{}}, make(chan struct{})
	go func() {
		defer close(done)
		for e := range watcher.ResultChan() {
			object, known := e.Object.(client.Object)
			if !known {
				continue
			}
			if delete(p.current, object.GetName()); e.Type != watch.Deleted && matches(object) {
				p.current[object.GetName()] = true
			}
			p.highest = max(p.highest, len(p.current))
		}
	}()
	stop = sync.OnceValue(func() int {
		cancel()
		watcher.Stop()
		<-done
		return p.highest
	})
	t.Cleanup(func() { stop() })
	return stop
}

// With delayed watches and a leader change, the rollout completes and never works on or cordons more nodes than the
// budget allows.
func TestBudgetsAreRespectedWithSlowWatches(t *testing.T) {
	t.Parallel()
	const nodes, budget = 10, 3
	simulate(t, func(t *testing.T, f *fixture) {
		f.sim.ControllerConn.SetFaults(memapi.Faults{MaxWatchDelay: 700 * time.Millisecond})
		cordoned := f.trackPeak(t, &corev1.NodeList{}, func(o client.Object) bool {
			n, ok := o.(*corev1.Node)
			return ok && n.Spec.Unschedulable
		})
		open := f.trackPeak(t, &fettlev1alpha1.HostWorkList{}, func(o client.Object) bool {
			work, ok := o.(*fettlev1alpha1.HostWork)
			p := plannedOf(work, "loud")
			return ok && p != nil && p.Admission.Outcome == ""
		})
		f.createNodes(t, nodes)
		f.create(t, &fettlev1alpha1.FleetPolicy{Name: fettlev1alpha1.FleetPolicyName,
			Spec: fettlev1alpha1.FleetPolicySpec{Disruption: &fettlev1alpha1.DisruptionPolicy{MaxUnavailable: intstr.FromInt32(budget)}}},
			nodeWright("loud", withInterrupt, withBudget(budget)))
		first := f.startController(t)
		f.awaitComplete(t, "loud", 3)
		first.Stop()
		f.startController(t)
		f.awaitStatus(t, "loud", nodewrightv1alpha1.StatusComplete, "10/10")
		if peakAdmitted, peakCordoned := open(), cordoned(); peakAdmitted > budget || peakCordoned > budget || peakAdmitted < 2 {
			t.Errorf("peak was %d admitted and %d cordoned nodes, with a budget of %d", peakAdmitted, peakCordoned, budget)
		}
	})
}

// awaitComplete waits until count nodes have succeeded.
func (f *fixture) awaitComplete(t *testing.T, nodeWright string, count int) {
	t.Helper()
	await.That(t, "enough nodes to succeed", func() bool {
		var hostWorks fettlev1alpha1.HostWorkList
		if err := f.List(t.Context(), &hostWorks); err != nil {
			t.Fatal(err)
		}
		done := 0
		for i := range hostWorks.Items {
			if p := plannedOf(&hostWorks.Items[i], nodeWright); p != nil && p.Admission.Outcome == fettlev1alpha1.AdmissionSucceeded {
				done++
			}
		}
		return done >= count
	})
}

// Nodes that other clients have cordoned count against the limit, and stay cordoned.
func TestFleetPolicyLimitsUnavailableNodes(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 4, withOldCordon(3))
		f.create(t, &fettlev1alpha1.FleetPolicy{Name: fettlev1alpha1.FleetPolicyName,
			Spec: fettlev1alpha1.FleetPolicySpec{Disruption: &fettlev1alpha1.DisruptionPolicy{MaxUnavailable: intstr.FromInt32(2)}}})
		for i := range 4 {
			f.agents.setBehavior(fmt.Sprintf("n%d", i), neverFinishes)
		}
		f.create(t, nodeWright("loud", withInterrupt))
		f.startController(t)
		f.awaitCondition(t, "loud", status.PolicyHolds, "BudgetSpent")
		await.That(t, "the unavailable node and one other to be admitted", func() bool {
			return f.admissionOf(t, "n3", "loud") != nil && f.admissionOf(t, "n0", "loud") != nil
		})
		if f.admissionOf(t, "n1", "loud") != nil || f.admissionOf(t, "n2", "loud") != nil {
			t.Error("more nodes were admitted than maxUnavailable allows")
		}
		for i := range 4 {
			f.agents.setBehavior(fmt.Sprintf("n%d", i), nil)
		}
		f.awaitStatus(t, "loud", nodewrightv1alpha1.StatusComplete, "4/4")
		for i := range 3 {
			await.That(t, "the nodes to be uncordoned", func() bool { return !f.node(t, fmt.Sprintf("n%d", i)).Spec.Unschedulable })
		}
		if !f.node(t, "n3").Spec.Unschedulable {
			t.Error("another client's cordon was removed")
		}
	})
}

// An ignored node releases its slot, and must wait for a new one when the label is removed.
func TestUnignoredNodeWaitsForSlot(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 2)
		f.agents.setBehavior("n0", neverFinishes)
		f.agents.setBehavior("n1", neverFinishes)
		f.create(t, nodeWright("calm", withBudget(1)))
		f.startController(t)
		ignore := func(value string) {
			t.Helper()
			await.That(t, "the label to be set", func() bool {
				n := f.node(t, "n0")
				n.Labels[nodewrightv1alpha1.IgnoreLabel] = value
				return f.Update(t.Context(), n) == nil
			})
		}
		await.That(t, "the first node to be admitted", func() bool { return f.admissionOf(t, "n0", "calm") != nil })
		ignore("true")
		await.That(t, "the second node to be admitted", func() bool { return f.admissionOf(t, "n1", "calm") != nil })
		ignore("false")
		await.That(t, "the first node to wait for a slot", func() bool { return plannedOf(f.work(t, "n0"), "calm").Hold == string(planner.PlaceTaken) })
		f.agents.setBehavior("n1", nil)
		await.That(t, "the first node to resume", func() bool { return plannedOf(f.work(t, "n0"), "calm").Hold == "" })
	})
}

func TestDisruptionReportsBudgetUsage(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 3, withOldCordon(0))
		policy := &fettlev1alpha1.FleetPolicy{Name: fettlev1alpha1.FleetPolicyName,
			Spec: fettlev1alpha1.FleetPolicySpec{Disruption: &fettlev1alpha1.DisruptionPolicy{MaxUnavailable: intstr.FromInt32(1)}}}
		f.create(t, policy, nodeWright("calm"), nodeWright("loud", withInterrupt))
		f.startController(t)
		f.awaitStatus(t, "calm", nodewrightv1alpha1.StatusComplete, "3/3")
		f.awaitCondition(t, "loud", status.PolicyHolds, "BudgetSpent")
		await.That(t, "the budget usage to be reported", func() bool {
			d := f.getPolicy(t).Status.Disruption
			return d != nil && d.Away == 1 && d.Max == 1 && slices.Equal(d.Holds, []string{"loud"})
		})
		if err := f.Delete(t.Context(), policy); err != nil {
			t.Fatal(err)
		}
		f.awaitStatus(t, "loud", nodewrightv1alpha1.StatusComplete, "3/3")
		f.createPolicy(t)
		f.settle()
		if d := f.getPolicy(t).Status.Disruption; d != nil {
			t.Errorf("got budget usage %+v without a budget", d)
		}
	})
}

// Nodes that were admitted for non-disruptive work are not all drained at once when an interrupt is added.
func TestAddedInterruptIsCheckedAgainstBudget(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 2)
		f.agents.slow.Store(true)
		f.create(t, nodeWright("calm"), &fettlev1alpha1.FleetPolicy{Name: fettlev1alpha1.FleetPolicyName,
			Spec: fettlev1alpha1.FleetPolicySpec{Disruption: &fettlev1alpha1.DisruptionPolicy{MaxUnavailable: intstr.FromInt32(1)}}})
		f.startController(t)
		await.That(t, "both nodes to be admitted", func() bool { return f.admissionOf(t, "n0", "calm") != nil && f.admissionOf(t, "n1", "calm") != nil })
		f.edit(t, "calm", func(nw *nodewrightv1alpha1.NodeWright) {
			nw.Spec.Packages["tuning"] = nodewrightv1alpha1.Package{Version: "2.0.0", Image: "example.com/tuning"}
			withInterrupt(&nw.Spec)
		})
		await.That(t, "one of them to be drained", func() bool { return f.admissionOf(t, "n0", "calm").Drained != f.admissionOf(t, "n1", "calm").Drained })
		f.awaitCondition(t, "calm", status.PolicyHolds, "BudgetSpent")
		f.awaitStatus(t, "calm", nodewrightv1alpha1.StatusComplete, "2/2")
	})
}
