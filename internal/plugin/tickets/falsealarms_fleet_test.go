package tickets

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

func TestTicketExcusesOnlyAPartWithoutOtherFaults(t *testing.T) {
	host := &fettlev1alpha1.Host{Status: fettlev1alpha1.HostStatus{FaultsSince: &metav1.Time{}, Faults: []fettlev1alpha1.HostFault{
		{Reason: "Alarm", Part: "gpu0", Codes: []string{"Xid119"}, Silenced: true},
		{Reason: "Alarm", Part: "gpu0", Codes: []string{"Xid48"}, Class: fettlev1alpha1.ClassBroken},
		{Reason: "Alarm", Part: "gpu1", Codes: []string{"Xid119"}, Silenced: true},
	}}}
	var ticket Ticket
	ticket.addSilenced(host)
	want := []string{
		"Alarm (Xid119) on gpu0 is silenced as a false alarm, but Alarm (Xid48) on gpu0 counts",
		"Alarm (Xid119) on gpu1 is silenced as a false alarm, and needs no repair",
	}
	if diff := cmp.Diff(want, ticket.Warnings); diff != "" {
		t.Error(diff)
	}
}
