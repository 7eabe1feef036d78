package ledger

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

func TestGrantProtocol(t *testing.T) {
	waiting := &fettlev1alpha1.Maintenance{Name: "m", UID: "uid", ResourceVersion: "1"}
	waiting.Spec.NodeName = "n0"
	active := waiting.DeepCopy()
	active.ResourceVersion = "2"
	active.Status.StartTime = new(metav1.Now())
	for kind, key := range map[string]Key{"NodeWright": {Node: "n0", NodeWright: "loud"}, "Maintenance": KeyOf(waiting)} {
		for _, tc := range []struct {
			steps     string
			keepsSlot bool
		}{
			{"grant", true},
			{"grant revoke", false},
			{"grant revoke accept", false},
			{"grant accept revoke", true},
			{"grant accept release revoke", false},
			{"grant accept send release revoke", true},
			{"grant accept send release accept release revoke", true},
			{"grant accept decline", false},
			{"grant accept send decline grant revoke", false},
			{"grant accept send observe", false},
			{"observe grant", false},
		} {
			t.Run(kind+"/"+tc.steps, func(t *testing.T) {
				l := New()
				l.ObserveMaintenance(waiting)
				l.Observe("n0", "loud", Observation{Startable: true}, nil)
				var acceptance *Acceptance
				steps := map[string]func(){
					"grant":   func() { l.Grant(key, &Grant{ID: "a1"}) },
					"revoke":  func() { l.Revoke(key) },
					"accept":  func() { acceptance, _ = l.Accept(key, "a1") },
					"send":    func() { acceptance.MarkSent() },
					"release": func() { acceptance.ReleaseUnlessSent() },
					"decline": func() { l.Decline(key) },
					"observe": func() {
						l.UpdateMaintenance(active)
						l.ObserveMaintenance(waiting) // a late watch event
						l.Observe("n0", "loud", Observation{Observed: planner.NodeSummary{State: planner.Working}}, nil)
					},
				}
				for step := range strings.FieldsSeq(tc.steps) {
					steps[step]()
				}
				if _, ok := l.Accept(key, "another"); ok {
					t.Error("accepted a grant with another ID")
				}
				if _, ok := l.Accept(key, "a1"); ok != tc.keepsSlot {
					t.Errorf("grant is valid: %t, want %t", ok, tc.keepsSlot)
				}
			})
		}
	}
}
