package controller

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/relay"
)

// reporter renews the heartbeat of a node's condition until it is stopped, as well as it can.
func (w *world) reporter(t *testing.T, node, conditionType string) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	var done sync.WaitGroup
	done.Go(func() {
		tick := time.NewTicker(300 * time.Millisecond)
		defer tick.Stop()
		for beat := time.Unix(0, 0).UTC(); ; beat = beat.Add(time.Second) {
			patch := fmt.Sprintf(`{"status":{"conditions":[{"type":%q,"status":"True","reason":"Test","message":"test","lastHeartbeatTime":%q}]}}`, conditionType, beat.Format(time.RFC3339))
			bounded, end := context.WithTimeout(ctx, 5*time.Second)
			_ = w.Status().Patch(bounded, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: node}}, client.RawPatch(types.StrategicMergePatchType, []byte(patch)))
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

// afterAnOutage leaves what a controller finds that begins after one: a canary from before it, and a node whose kubelet has posted
// since, and whose reporter has not yet.
func (w *world) afterAnOutage(t *testing.T, node string, lasted time.Duration) {
	t.Helper()
	now := time.Now().UTC()
	w.patch(t, w.node(t, node, node), fmt.Sprintf(`{"status":{"conditions":[{"type":%q,"status":"True","lastHeartbeatTime":%q},{"type":"Ready","status":"True","lastHeartbeatTime":%q}]}}`,
		network, now.Add(-lasted).Format(time.RFC3339), now.Format(time.RFC3339)), "status")
	if err := w.Create(t.Context(), &coordinationv1.Lease{
		ObjectMeta: metav1.ObjectMeta{Namespace: fettlev1alpha1.LeaseNamespace, Name: fettlev1alpha1.CanaryLease},
		Spec:       coordinationv1.LeaseSpec{RenewTime: &metav1.MicroTime{Time: now.Add(-lasted)}},
	}); err != nil {
		t.Fatal(err)
	}
}

// TestAnAPIServerOutOfReachAgesNoCondition takes the API server away from the controller for longer than conditions may be old,
// though not for so long that it calls itself blind.
func TestAnAPIServerOutOfReachAgesNoCondition(t *testing.T) {
	t.Parallel()
	const age, away = 8 * time.Second, 12 * time.Second // after 25 it would be blind
	w := newWorld(t)
	cfg := w.controllerConfig(t)
	between := relay.ForTest(t, strings.TrimPrefix(cfg.Host, "https://"))
	cfg.Host = "https://" + between.Address()
	w.afterAnOutage(t, "slow", 20*time.Minute)
	w.rule(t, "slow", "slow", maxAge(15*time.Minute))
	runAs(t, cfg, testOptions(t))
	t.Run("it was before the controller began", func(t *testing.T) {
		w.eventually(t, "the node is judged", func() (bool, string) {
			counts := w.getRule(t, "slow").Status.Nodes
			return counts != nil && counts.Selected == 1, fmt.Sprint(counts)
		})
		if got := taintsOf(w.getNode(t, "slow")); got != "" {
			t.Errorf("held with %s: its reporter had no time to say anything", got)
		}
	})

	held := func(node string) string { return "r.example.com/" + node + "=pending:NoSchedule" }
	for _, node := range []string{"beating", "dying"} {
		w.node(t, node, node)
		w.rule(t, node, node, maxAge(age))
		w.tainted(t, node, held(node))
	}
	w.reporter(t, "beating", network)
	die := w.reporter(t, "dying", network)
	w.tainted(t, "beating")
	w.tainted(t, "dying")

	t.Run("the controller alone is cut off", func(t *testing.T) {
		versions := w.versions(t, "beating")
		between.Cut(true)
		time.Sleep(away) // the time is what is tested
		between.Cut(false)
		w.node(t, "after", "beating")
		w.tainted(t, "after", held("beating")) // it sees again
		w.patch(t, w.getNode(t, "beating"), `{"metadata":{"annotations":{"test":"over"}}}`)
		for _, n := range until(t, versions, "the end", func(n *corev1.Node) bool { return n.Annotations["test"] == "over" }) {
			if got := taintsOf(n); got != "" {
				t.Errorf("held with %s though its reporter beat all the time", got)
			}
		}
	})
	t.Run("everybody is", func(t *testing.T) {
		die()
		w.StopAPIServer()
		time.Sleep(away) // the time is what is tested
		back := time.Now()
		if err := w.StartAPIServer(t.Context()); err != nil {
			t.Fatal(err)
		}
		w.tainted(t, "dying", held("dying"))
		if took := time.Since(back); took < age {
			t.Errorf("held %s after the API server came back: its reporter had no time to say anything", took)
		}
		w.tainted(t, "beating")
	})
}
