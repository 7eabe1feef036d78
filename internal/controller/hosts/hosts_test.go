package hosts

import (
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

func TestHardwareIsNotCached(t *testing.T) {
	host := &fettlev1alpha1.Host{Status: fettlev1alpha1.HostStatus{Hardware: &fettlev1alpha1.HostHardware{}}}
	if cached, err := Trim(host); err != nil || cached.(*fettlev1alpha1.Host).Status.Hardware != nil {
		t.Errorf("got %+v, error %v", cached, err)
	}
}
