package e2e

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
)

// TestSteadyStateWritesLeasesOnly counts the API requests of the agents and the controller in an idle cluster.
func TestSteadyStateWritesLeasesOnly(t *testing.T) {
	t.Parallel()
	const watched = time.Minute
	ctx := t.Context()
	nodes := []string{"one", "two", "three"}
	s := stack.ForTest(t, stack.Options{Nodes: nodes, Audit: true})
	must.NoError(t, s.ControlPlane.Apply(ctx, s.Path("deploy/examples")))
	for _, n := range nodes {
		await.For(t, n+" to be healthy",
			s.Says(n, fettlev1alpha1.ConditionHealthy, corev1.ConditionTrue, "OK"),
			s.HostReady(n, metav1.ConditionTrue, fettlev1alpha1.ReasonHeartbeatReceived),
		)
	}
	awaitQuiet(t, s, 15*time.Second)

	mark, err := s.ControlPlane.Mark()
	must.NoError(t, err)
	select {
	case <-time.After(watched): // the measurement period
	case <-ctx.Done():
	}
	requests, err := s.ControlPlane.RequestsSince(mark)
	must.NoError(t, err)
	ours := requests.Where(isFromFettle)
	t.Logf("requests of the agents and the controller in %s with %d nodes:\n%s", watched, len(nodes), ours)

	for what, n := range ours.Writes().Counts() {
		if !strings.Contains(what, "leases") {
			t.Errorf("got %d × %s, want only Lease writes", n, what)
		}
	}
	renewals := map[string]int{}
	for _, r := range ours.Writes() {
		if r.Namespace == fettlev1alpha1.LeaseNamespace && r.Name != fettlev1alpha1.CanaryLease {
			renewals[r.Name]++
		}
	}
	if got := slices.Sorted(maps.Keys(renewals)); !slices.Equal(got, slices.Sorted(slices.Values(nodes))) {
		t.Errorf("leases renewed: %v, want those of %v", got, nodes)
	}
	for node, n := range renewals {
		if n < 4 || n > 7 {
			t.Errorf("the Lease of %s was renewed %d times in %s, want once every 10s", node, n, watched)
		}
	}
}

func isFromFettle(r controlplane.Request) bool {
	return strings.HasPrefix(r.User, "system:serviceaccount:fettle-system:")
}

// awaitQuiet waits until the agents and the controller have written only Leases for the duration quiet.
func awaitQuiet(t *testing.T, s *stack.Stack, quiet time.Duration) {
	t.Helper()
	ctx := t.Context()
	for range 20 {
		mark, err := s.ControlPlane.Mark()
		must.NoError(t, err)
		select {
		case <-time.After(quiet):
		case <-ctx.Done():
			t.Fatal(ctx.Err())
		}
		requests, err := s.ControlPlane.RequestsSince(mark)
		must.NoError(t, err)
		noisy := requests.Where(isFromFettle).Writes().Where(func(r controlplane.Request) bool { return r.Resource != "leases" })
		if len(noisy) == 0 {
			return
		}
	}
	t.Fatal("agents and controller keep writing")
}
