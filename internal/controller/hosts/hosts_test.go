package hosts

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

func TestHardwareIsNotCached(t *testing.T) {
	host := &fettlev1alpha1.Host{Status: fettlev1alpha1.HostStatus{Hardware: &fettlev1alpha1.HostHardware{}}}
	if cached, err := Trim(host); err != nil || cached.(*fettlev1alpha1.Host).Status.Hardware != nil {
		t.Errorf("got %+v, error %v", cached, err)
	}
}

func TestEndedFaultsAreNotCached(t *testing.T) {
	host := &fettlev1alpha1.Host{Status: fettlev1alpha1.HostStatus{Faults: []fettlev1alpha1.HostFault{{Reason: "Open"}, {End: new(metav1.Now())}}}}
	if _, err := Trim(host); err != nil || cap(host.Status.Faults) != 1 || host.Status.Faults[0].Reason != "Open" {
		t.Errorf("got %+v, error %v", host.Status.Faults, err)
	}
}

func TestTrimSharesConditionTypes(t *testing.T) {
	trim := func(names ...string) []string {
		host := &fettlev1alpha1.Host{Status: fettlev1alpha1.HostStatus{ConditionTypes: names}}
		_, _ = Trim(host)
		return host.Status.ConditionTypes
	}
	if a, other, b := trim("A", "B"), trim("A"), trim("A", "B"); &a[0] != &b[0] || len(other) != 1 {
		t.Errorf("got %q, %q and %q, want that only the equal lists are shared", a, other, b)
	}
}
