package planner

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
)

func TestKnownFaultsAtAReturn(t *testing.T) {
	for name, tc := range map[string]struct {
		before fettlev1alpha1.FailingCheck
		after  []fettlev1alpha1.HostCheck
		want   []fettlev1alpha1.KnownFault
	}{
		"a fatal fault that the work has ended": {
			before: fettlev1alpha1.FailingCheck{Check: "gpu", Status: faults.CheckFatal, Reason: "DriverNotLoaded"},
			want:   []fettlev1alpha1.KnownFault{{Check: "gpu", Reason: "DriverNotLoaded"}},
		},
		"a check that had no result before": {before: fettlev1alpha1.FailingCheck{Check: "gpu", Status: faults.CheckUnknown, Reason: "Pending"}},
		"a reason for information":          {before: fettlev1alpha1.FailingCheck{Check: "updates", Status: faults.CheckDegraded, Reason: "RebootRequired"}},
		"a check that still has no result": {
			before: fettlev1alpha1.FailingCheck{Check: "gpu", Status: faults.CheckUnknown, Reason: "Pending"},
			after:  []fettlev1alpha1.HostCheck{{Check: "gpu", Status: faults.CheckUnknown, Reason: "Pending"}, {Check: "updates", Status: faults.CheckDegraded, Reason: "RebootRequired"}},
			want:   []fettlev1alpha1.KnownFault{{Check: "gpu"}},
		},
	} {
		before := &fettlev1alpha1.HostBefore{Failing: []fettlev1alpha1.FailingCheck{tc.before}}
		admission := &fettlev1alpha1.Admission{Before: []fettlev1alpha1.ConditionBefore{{Host: before}}}
		host := &fettlev1alpha1.Host{Status: fettlev1alpha1.HostStatus{Health: &fettlev1alpha1.HostHealth{Checks: tc.after}}}
		if got := KnownFaults(admission, &corev1.Node{}, host); !slices.Equal(got, tc.want) {
			t.Errorf("%s: got %v, want %v", name, got, tc.want)
		}
	}
}
