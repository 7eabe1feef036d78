package tickets

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func TestTicketHasTheLatestLocation(t *testing.T) {
	o := fleettest.Cluster(t, fleettest.InQuarantine(fleettest.WithEvidence, `maintenances: [{status: {evidence: {location: {tray: "0"}}}}]`, `hosts: [{status: {hardware: {location: {tray: "5"}}}}]`)...)
	if got := Of(o, "a", "", fleettest.Hints).Location.Tray; got != "5" {
		t.Errorf("a host that was moved is in tray %q", got)
	}
	o.Nodes = nil
	if got := Of(o, "a", "", fleettest.Hints).Location.Tray; got != "0" {
		t.Errorf("a deleted node is in tray %q", got)
	}
}

func TestRackDoesNotCountUnknownNodesAsUnsafe(t *testing.T) {
	for want, statuses := range map[string][]metav1.ConditionStatus{
		"1 of 2 nodes in this ticket": {metav1.ConditionTrue, metav1.ConditionUnknown},
		"0 of 1 nodes in this ticket": {metav1.ConditionFalse},
		"unknown: the cause":          {metav1.ConditionFalse, metav1.ConditionUnknown},
	} {
		var r RackTicket
		for _, status := range statuses {
			r.Nodes = append(r.Nodes, Ticket{SafeToSwitchOff: fleet.Safety{Status: status, Message: "the cause"}})
		}
		if got := r.describeSafe(); got != want {
			t.Errorf("%v: got %q, want %q", statuses, got, want)
		}
	}
}
