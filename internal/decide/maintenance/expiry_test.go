package maintenance

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

func TestPausesExtendTheDefaultExpiry(t *testing.T) {
	const day = 24 * time.Hour
	start := time.Unix(1e9, 0)
	budget := planner.Wait{Reason: planner.BudgetSpent}
	for name, tc := range map[string]struct {
		// during applies from day 2 to day 22.
		during   Input
		spec     fettlev1alpha1.MaintenanceSpec
		restored bool
		want     int
	}{
		"a spent budget":         {during: Input{Wait: budget}, want: 7},
		"a closed window":        {during: Input{Wait: planner.Wait{Reason: planner.WindowClosed}}, want: 7},
		"a freeze":               {during: Input{Wait: budget, Frozen: true}, want: 27},
		"a freeze and a restore": {during: Input{Wait: budget, Frozen: true}, restored: true, want: 27},
		"a freeze, but urgent":   {during: Input{Wait: budget, Frozen: true}, spec: fettlev1alpha1.MaintenanceSpec{Urgency: fettlev1alpha1.UrgencyUrgent}, want: 7},
		"an explicit expiry":     {during: Input{Wait: budget, Frozen: true}, spec: fettlev1alpha1.MaintenanceSpec{Expires: new(metav1.NewTime(start.Add(9 * day)))}, want: 9},
		"a paused fleet":         {during: Input{Pause: planner.RecheckPause("incident")}, want: 27},
		"a stopped fleet":        {during: Input{FleetStop: "Suspended"}, want: 27},
		"a paused policy":        {during: Input{Stop: planner.Wait{Reason: planner.PolicyPaused}}, want: 27},
		"a halt behind a window": {during: Input{Stop: planner.Wait{Reason: planner.WindowClosed}, Wait: planner.Wait{Reason: planner.Halted}}, want: 27},
	} {
		node := &corev1.Node{UID: "node"}
		m := &fettlev1alpha1.Maintenance{UID: "first", CreationTimestamp: metav1.NewTime(start), Spec: tc.spec}
		m.Spec.Steps = []fettlev1alpha1.MaintenanceStep{{Hold: &fettlev1alpha1.EmptyStep{}}}
		days := 0
		for ; days < 40; days++ {
			in := Input{Wait: budget}
			if days >= 2 && days < 22 {
				in = tc.during
			}
			in.Now = start.Add(time.Duration(days) * day)
			if tc.restored && days == 15 {
				m.UID = "second"
				m.Status = fettlev1alpha1.MaintenanceStatus{}
				m, _ = Restore(m, node, in.Now, in.Now)
			}
			in.Maintenance = m
			in.Health.Node = node
			for _, in.Evaluated = range []bool{false, true} { // each day has a new leader
				m.Status = Next(in).Status
				m.Annotations = map[string]string{fettlev1alpha1.RecordAnnotation: Annotation(m, &m.Status)}
			}
			if m.Status.Reason == Expired {
				break
			}
		}
		if days != tc.want {
			t.Errorf("%s: the request expired after %d days, want %d", name, days, tc.want)
		}
	}
}
