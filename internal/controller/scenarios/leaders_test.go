package scenarios

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
	"github.com/fettle-dev/fettle/test/tier"
)

// replica is a controller with leader election and a connection of its own.
type replica struct {
	*simcluster.Controller
	conn *memapi.Conn
}

func (f *fixture) startReplica(t *testing.T, changes ...func(*controller.Options)) *replica {
	r := &replica{conn: f.sim.Connect(simcluster.ControllerUser)}
	elected := func(o *controller.Options) { o.LeaderElect = true }
	r.Controller = simcluster.StartController(t, r.conn.Config(), append(changes, elected)...)
	return r
}

// kill stops the replica without another request, so it does not release the leader Lease.
func (r *replica) kill() {
	r.conn.SetFaults(memapi.Faults{Cut: true})
	r.Stop()
}

// leader returns the holder of the leader Lease, or "".
func (f *fixture) leader(t *testing.T) string {
	t.Helper()
	lease := &coordinationv1.Lease{}
	must.NoError(t, client.IgnoreNotFound(f.Get(t.Context(), client.ObjectKey{Namespace: namespace, Name: controller.LeaderLease}, lease)))
	return ptr.Deref(lease.Spec.HolderIdentity, "")
}

func TestStandbyLeadsOnlyWhileNoOtherReplicaRuns(t *testing.T) {
	t.Parallel()
	simulateAllTimers(t, func(t *testing.T, f *fixture) {
		// waitForLeader also checks that the leader works, by creating a node that it has to taint.
		waitForLeader := func(node string, standby bool) {
			t.Helper()
			f.waiter().Observed(t, "the right replica holds the Lease", func() (bool, string) {
				holder := f.leader(t)
				return holder != "" && strings.HasPrefix(holder, controller.StandbyPrefix) == standby, holder
			})
			f.addNode(t, node, "workers")
			f.waitForTaints(t, node, "r.example.com/network=pending:NoSchedule")
		}
		f.createRule(t, "network", "workers")

		f.startReplica(t, func(o *controller.Options) { o.Standby = true })
		waitForLeader("alone", true)
		regular := f.startReplica(t)
		waitForLeader("handed-over", false)
		regular.Stop()
		waitForLeader("alone-again", true)
		f.startReplica(t)
		waitForLeader("handed-over-again", false)
	})
}

// The leader is killed, or its requests are held back until another replica has taken over. The admitted and cordoned nodes must never
// exceed the budget, and each node must be admitted once.
func TestRolloutSurvivesLeaderFailover(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	simulateAllTimers(t, func(t *testing.T, f *fixture) {
		const nodes, budget = 12, 3
		f.createNodes(t, nodes)
		for i := range nodes {
			f.agents.setBehavior(fmt.Sprint("n", i), neverFinishes)
		}
		f.createPolicy(t)
		f.objects(t).patch("fleetpolicy/default", fmt.Sprintf("{disruption: {maxUnavailable: %d}}", budget))
		f.create(t, nodeWright("loud", withInterrupt, withBudget(budget)))
		mostCordoned := f.trackPeak(t, &corev1.NodeList{}, func(o client.Object) bool { return o.(*corev1.Node).Spec.Unschedulable })
		admissions := sets.New[string]()
		mostOpen := f.trackPeak(t, &fettlev1alpha1.HostWorkList{}, func(o client.Object) bool {
			planned := plannedOf(o.(*fettlev1alpha1.HostWork), "loud")
			if planned == nil {
				return false
			}
			admissions.Insert(o.GetName() + " " + planned.Admission.ID)
			return planned.Admission.Outcome == ""
		})
		finished := sets.New[string]()
		finishOneNode := func() {
			t.Helper()
			f.waiter().Observed(t, "another node is drained", func() (bool, string) {
				for _, work := range memapi.Stored[*fettlev1alpha1.HostWork](f.sim.API) {
					if planned := plannedOf(work, "loud"); planned != nil && planned.Admission.Drained && !finished.Has(work.Name) {
						finished.Insert(work.Name)
						f.agents.setBehavior(work.Name, nil)
						return true, ""
					}
				}
				return false, fmt.Sprint("finished: ", sets.List(finished))
			})
		}

		leader := f.startReplica(t)
		for _, killed := range []bool{false, true, false} {
			finishOneNode()
			next, former := f.startReplica(t), f.leader(t)
			finishOneNode() // the leader is about to write
			var stalled atomic.Bool
			if killed {
				leader.kill()
			} else {
				stalled.Store(true)
				leader.conn.SetFaults(memapi.Faults{Intercept: func(memapi.Request) error {
					for stalled.Load() && t.Context().Err() == nil {
						time.Sleep(time.Second)
					}
					return nil
				}})
			}
			f.waiter().Observed(t, "the other replica leads", func() (bool, string) { return f.leader(t) != former, former })
			finishOneNode()
			stalled.Store(false)
			if err := leader.Wait(); err == nil && !killed {
				t.Error("the former leader did not report the loss of its Lease")
			}
			leader = next
		}
		for finished.Len() < nodes {
			finishOneNode()
		}
		f.awaitStatus(t, "loud", nodewrightv1alpha1.StatusComplete, fmt.Sprintf("%d/%[1]d", nodes))
		await.That(t, "all nodes are uncordoned", func() bool {
			return !slices.ContainsFunc(memapi.Stored[*corev1.Node](f.sim.API), func(n *corev1.Node) bool { return n.Spec.Unschedulable })
		})
		if open, cordoned := mostOpen(), mostCordoned(); open != budget || cordoned > budget {
			t.Errorf("%d nodes were admitted and %d cordoned at once, with a budget of %d", open, cordoned, budget)
		}
		if admissions.Len() != nodes {
			t.Errorf("got the admissions %v, want one for each node", sets.List(admissions))
		}
	})
}

func TestIdleLeaderOnlyRenewsItsLeases(t *testing.T) {
	t.Parallel()
	simulateAllTimers(t, func(t *testing.T, f *fixture) {
		for _, crd := range []string{"nodewrights", "deploymentpolicies"} { // with them, it looks for NVIDIA's operator every 10 s
			must.NoError(t, f.Delete(t.Context(), named("crd/"+crd+"."+nodewrightv1alpha1.GroupVersion.Group)))
		}
		leader := f.startReplica(t)
		f.startAgents(t, "a", 2)
		f.setCondition(t, "a-00", network, "True")
		f.createRule(t, "network", "a")
		f.settle()
		var renewals atomic.Int32
		leader.conn.SetFaults(memapi.Faults{Intercept: func(r memapi.Request) error {
			switch {
			case r.Resource == "leases" && r.Verb == "update":
				renewals.Add(1)
			case r.Verb != "watch" && r.Name != fettlev1alpha1.CanaryLease:
				t.Errorf("unexpected request: %s %s", r.Verb, r.Path)
			}
			return nil
		}})
		f.settle()
		leader.conn.SetFaults(memapi.Faults{})
		if got, most := renewals.Load(), int32(f.settleTime().Seconds()); got == 0 || got > most { // every 2 s and every 5 s
			t.Errorf("got %d renewals, want 1 to %d", got, most)
		}
	})
}
