package conflict

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
)

// leaseLister lists rules and one Lease with the given version. Version 0 means no Lease.
type leaseLister struct {
	client.Reader
	version int
	seconds *int32 // the Lease duration
	rules   []readinessv1alpha1.NodeReadinessRule
}

func (l *leaseLister) List(_ context.Context, list client.ObjectList, _ ...client.ListOption) error {
	if rules, ok := list.(*readinessv1alpha1.NodeReadinessRuleList); ok {
		rules.Items = l.rules
		return nil
	}
	if l.version == 0 {
		return nil
	}
	lease := coordinationv1.Lease{Namespace: "nrr-system", Name: upstreamLease, ResourceVersion: fmt.Sprint(l.version)}
	lease.Spec.HolderIdentity, lease.Spec.LeaseDurationSeconds = new("pod-1"), l.seconds
	list.(*coordinationv1.LeaseList).Items = []coordinationv1.Lease{lease}
	return nil
}

func TestYieldsWhileUpstreamRenewsLease(t *testing.T) {
	api := &leaseLister{}
	var yields []string
	r := &Detector{Leases: api, Rules: api, Log: logr.Discard(), Yield: func(_ context.Context, why string) { yields = append(yields, why) }}
	now := time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC)
	check := func(version int, after time.Duration) {
		t.Helper()
		api.version, now = version, now.Add(after)
		if err := r.check(t.Context(), now); err != nil {
			t.Fatal(err)
		}
	}
	check(0, 0)
	check(1, 5*time.Second)
	check(1, 5*time.Second)
	if len(yields) > 0 {
		t.Fatalf("Lease that was not renewed: got yields %q, want none", yields)
	}
	check(2, 5*time.Second)
	check(3, 5*time.Second)
	if len(yields) != 1 || !strings.Contains(yields[0], "holds Lease nrr-system/"+upstreamLease+" as pod-1") {
		t.Fatalf("renewed Lease: got yields %q, want one that names the Lease", yields)
	}
	check(3, 31*time.Second)
	if !slices.Equal(yields[1:], []string{""}) {
		t.Errorf("expired Lease: got yields %q, want a resume", yields)
	}
	api.seconds = new(int32(2_000_000_000))
	check(4, 5*time.Second)
	check(4, 10*time.Minute+time.Second)
	if len(yields) != 4 || yields[3] != "" {
		t.Errorf("Lease with a duration of decades: got yields %q, want a resume", yields)
	}
}

func TestYieldsWhileUpstreamWritesRuleStatus(t *testing.T) {
	now := time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC)
	api := &leaseLister{rules: make([]readinessv1alpha1.NodeReadinessRule, 2)}
	var yields []string
	r := &Detector{Leases: api, Rules: api, Log: logr.Discard(), Yield: func(_ context.Context, why string) { yields = append(yields, why) }}
	write := func(i int, manager, subresource string) {
		api.rules[i].Name = fmt.Sprint("r", i)
		api.rules[i].ManagedFields = []metav1.ManagedFieldsEntry{{Manager: manager, Subresource: subresource, Time: &metav1.Time{Time: now}}}
	}
	check := func(after time.Duration, want ...string) {
		t.Helper()
		now = now.Add(after)
		if err := r.check(t.Context(), now); err != nil {
			t.Fatal(err)
		}
		if !slices.EqualFunc(yields, want, func(got, want string) bool { return strings.Contains(got, want) && (want != "" || got == "") }) {
			t.Fatalf("unexpected yields %q", yields)
		}
	}
	write(0, UpstreamFieldManager, "status")
	check(0) // the write may be from long ago
	check(5 * time.Second)
	write(1, "kubectl-edit", "status")
	check(5 * time.Second)
	write(1, UpstreamFieldManager, "") // an unrelated client with the same name created the rule
	check(5 * time.Second)
	write(0, "fettle-controller", "status") // Fettle has taken over the fields
	check(5 * time.Second)
	write(1, UpstreamFieldManager, "status")
	check(5*time.Second, "rule r1, field manager manager")
	write(0, UpstreamFieldManager, "status")
	check(9*time.Minute, "r1")
	check(9*time.Minute, "r1")
	check(2*time.Minute, "r1", "")
	check(time.Hour, "r1", "")
}
