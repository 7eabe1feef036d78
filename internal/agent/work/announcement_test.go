package work

import (
	"testing"
	"testing/synctest"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

func TestRebootOfANodeWrightWaitsForItsStatus(t *testing.T) {
	const writeTime = 3 * time.Second
	for name, tc := range map[string]struct {
		joined bool
		stored string
		want   time.Duration
	}{
		"until it is stored":                  {true, "second", writeTime},
		"an earlier admission does not count": {true, "first", announceLimit},
		"not without a cluster":               {false, "first", 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := &Worker{o: Options{Joined: tc.joined}}
				reboot := &fettlev1alpha1.InterruptProgress{Type: nodewrightv1alpha1.InterruptReboot, AdmissionID: tc.stored}
				time.AfterFunc(writeTime, func() {
					w.StatusStored(fettlev1alpha1.HostWorkStatus{Work: []fettlev1alpha1.WorkProgress{{NodeWright: "kernel", Interrupt: reboot}}})
				})
				start := time.Now()
				w.beforeReboot(t.Context(), "kernel", "second")
				if got := time.Since(start).Truncate(time.Second); got != tc.want {
					t.Errorf("waited for %s, want %s", got, tc.want)
				}
			})
		})
	}
}
