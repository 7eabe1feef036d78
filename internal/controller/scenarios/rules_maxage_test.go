package scenarios

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

// startReporter renews the heartbeat of a node condition until it is stopped. It ignores errors.
func (f *fixture) startReporter(t *testing.T, node, conditionType string) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	var done sync.WaitGroup
	done.Go(func() {
		tick := time.NewTicker(2 * time.Second)
		defer tick.Stop()
		for beat := time.Unix(0, 0).UTC(); ; beat = beat.Add(time.Second) {
			patch := fmt.Sprintf(`{"status":{"conditions":[{"type":%q,"status":"True","reason":"Test","message":"test","lastHeartbeatTime":%q}]}}`, conditionType, beat.Format(time.RFC3339))
			bounded, end := context.WithTimeout(ctx, 5*time.Second)
			_ = f.Status().Patch(bounded, &corev1.Node{Name: node}, client.RawPatch(types.StrategicMergePatchType, []byte(patch)))
			end()
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
		}
	})
	stop = func() { cancel(); done.Wait() }
	t.Cleanup(stop)
	return stop
}

// simulatePastOutage creates the state that a controller finds when it starts after an outage: an old watchdog Lease,
// and a node whose kubelet has reported since but whose condition reporter has not.
func (f *fixture) simulatePastOutage(t *testing.T, node string, lasted time.Duration) {
	t.Helper()
	now := time.Now().UTC()
	f.patch(t, f.addNode(t, node, node), fmt.Sprintf(`{"status":{"conditions":[{"type":%q,"status":"True","lastHeartbeatTime":%q},{"type":"Ready","status":"True","lastHeartbeatTime":%q}]}}`,
		network, now.Add(-lasted).Format(time.RFC3339), now.Format(time.RFC3339)), "status")
	if err := f.Create(t.Context(), &coordinationv1.Lease{
		Namespace: fettlev1alpha1.LeaseNamespace, Name: fettlev1alpha1.CanaryLease,
		Spec: coordinationv1.LeaseSpec{RenewTime: &metav1.MicroTime{Time: now.Add(-lasted)}},
	}); err != nil {
		t.Fatal(err)
	}
}

// TestAPIServerOutageDoesNotAgeConditions makes the API server unreachable for longer than maxAge, but not long enough
// for the verdict Blind.
func TestAPIServerOutageDoesNotAgeConditions(t *testing.T) {
	t.Parallel()
	const age, outageDuration = 8 * time.Second, 12 * time.Second // the controller becomes Blind after 25 s
	simulateAllTimers(t, func(t *testing.T, f *fixture) {
		f.simulatePastOutage(t, "slow", 20*time.Minute)
		f.createRule(t, "slow", "slow", maxAge(15*time.Minute))
		f.startController(t)
		step(t, "the outage ended before the controller started", func() {
			f.waiter().Observed(t, "the node is evaluated", func() (bool, string) {
				counts := f.getRule(t, "slow").Status.Nodes
				return counts != nil && counts.Selected == 1, fmt.Sprint(counts)
			})
			if got := taintsOf(f.node(t, "slow")); got != "" {
				t.Errorf("tainted with %s before its reporter had time to report", got)
			}
		})

		held := func(node string) string { return "r.example.com/" + node + "=pending:NoSchedule" }
		for _, node := range []string{"beating", "dying"} {
			f.addNode(t, node, node)
			f.createRule(t, node, node, maxAge(age))
			f.waitForTaints(t, node, held(node))
		}
		f.startReporter(t, "beating", network)
		stopReporter := f.startReporter(t, "dying", network)
		f.waitForTaints(t, "beating")
		f.waitForTaints(t, "dying")

		step(t, "only the controller is disconnected", func() {
			versions := f.watchNode(t, "beating")
			f.sim.ControllerConn.SetFaults(memapi.Faults{Cut: true})
			time.Sleep(outageDuration)
			f.sim.ControllerConn.SetFaults(memapi.Faults{})
			f.addNode(t, "after", "beating")
			f.waitForTaints(t, "after", held("beating")) // proves that the watch has recovered
			f.patch(t, f.node(t, "beating"), `{"metadata":{"annotations":{"test":"over"}}}`)
			for _, n := range readUntil(t, versions, "the final annotation", func(n *corev1.Node) bool { return n.Annotations["test"] == "over" }) {
				if got := taintsOf(n); got != "" {
					t.Errorf("tainted with %s although its reporter kept sending heartbeats", got)
				}
			}
		})
		step(t, "all clients are disconnected", func() {
			stopReporter()
			f.sim.SetDown(true)
			time.Sleep(outageDuration)
			back := time.Now()
			f.sim.SetDown(false)
			f.waitForTaints(t, "dying", held("dying"))
			if took := time.Since(back); took < age {
				t.Errorf("tainted %s after the API server recovered, before its reporter had time to report", took)
			}
			f.waitForTaints(t, "beating")
		})
	})
}
func maxAge(age time.Duration) func(*rule) {
	return func(r *rule) { r.Spec.Conditions[0].MaxAge = &metav1.Duration{Duration: age} }
}
