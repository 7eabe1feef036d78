package repair

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
)

func TestFirstStepOfANewRepair(t *testing.T) {
	const none, restarts, reboots, quarantines = -1, 0, 1, 2
	// cures cures a fault of host 0 several times, and lets it return after each.
	cures := func(times int, returnsAfter time.Duration) func(*world) {
		return func(w *world) {
			for range times {
				w.createRepairs()
				w.cure(0)
				w.now = w.now.Add(returnsAfter)
				w.breakHosts(1, transient)
			}
		}
	}
	cancelled := func(reason string, ago time.Duration) func(*world) {
		return func(w *world) {
			w.createRepairs()
			w.finish(0, fettlev1alpha1.MaintenanceCancelled, reason)
			w.now = w.now.Add(ago)
		}
	}
	for name, tc := range map[string]struct {
		planned bool
		history func(*world)
		want    int32
	}{
		"the first fault":                          {history: cures(0, 0), want: restarts},
		"a relapse":                                {history: cures(1, time.Hour), want: reboots},
		"a relapse after the last step":            {history: cures(2, time.Hour), want: quarantines},
		"a fault after the probation":              {history: cures(1, 25*time.Hour), want: restarts},
		"the fourth fault in a month":              {history: cures(3, 25*time.Hour), want: quarantines},
		"a Planned relapse after the last step":    {planned: true, history: cures(2, time.Hour), want: none},
		"the fourth Planned fault in a month":      {planned: true, history: cures(3, 25*time.Hour), want: restarts},
		"a user cancelled the repair days ago":     {history: cancelled(maintenance.Requested, 48*time.Hour), want: none},
		"a user cancelled a Planned one today":     {planned: true, history: cancelled(maintenance.Requested, time.Hour), want: none},
		"a user cancelled a Planned one days ago":  {planned: true, history: cancelled(maintenance.Requested, 48*time.Hour), want: restarts},
		"the repair could not start a minute ago":  {history: cancelled(maintenance.NotStarted, time.Minute), want: none},
		"the repair could not start two hours ago": {history: cancelled(maintenance.NotStarted, 2*time.Hour), want: restarts},
	} {
		t.Run(name, func(t *testing.T) {
			w := newSnapshot(t, 10, restart, reboot)
			if tc.planned {
				w.policy.Spec.Rules[0].Urgency = fettlev1alpha1.UrgencyPlanned
			}
			w.breakHosts(1, transient)
			tc.history(w)
			got := int32(none)
			for _, m := range w.evaluate().Repairs {
				got = m.Spec.Repair.FirstStep
			}
			if got != tc.want {
				t.Errorf("got the first step %d, want %d", got, tc.want)
			}
		})
	}
}

func TestRelapseIsExcusedOnlyForTheTrailOfOneWorkload(t *testing.T) {
	for name, tc := range map[string]struct {
		faulty int
		reason string
		// first and second had the GPU of the first node, unless they are empty. The Job a had the others.
		first, second string
		want          int32
	}{
		"one Job on four nodes":           {4, untilReboot, "a", "a", 0},
		"one Job on three nodes":          {3, untilReboot, "a", "a", 1},
		"a transient fault on four nodes": {4, transient, "a", "a", 1},
		"a Job of its own":                {4, untilReboot, "b", "b", 1},
		"two Jobs":                        {4, untilReboot, "a", "b", 1},
		"no Job the first time":           {4, untilReboot, "", "a", 1},
		"no Job the second time":          {4, untilReboot, "a", "", 1},
	} {
		w := newSnapshot(t, 40, reboot)
		report := &fettlev1alpha1.Host{}
		w.hosts[0].report = report
		hadGPU := func(job string, at time.Time) {
			if job != "" {
				report.Status.Workloads = append(report.Status.Workloads, fettlev1alpha1.FaultWorkload{
					Workload: fettlev1alpha1.Workload{Kind: "Job", Name: job}, Check: "check-" + tc.reason, Start: metav1.NewTime(at),
				})
			}
		}
		hadGPU("a", w.now)
		for _, other := range w.hosts[1:tc.faulty] {
			other.report = report.DeepCopy()
		}
		report.Status.Workloads = nil
		hadGPU(tc.first, w.now)
		w.breakHosts(tc.faulty, tc.reason)
		w.createRepairs()
		w.cure(0)
		w.now = w.now.Add(time.Hour)
		w.breakHosts(1, tc.reason)
		w.createRepairs() // the workload is recorded after the fault
		hadGPU(tc.second, w.now)
		w.now = w.now.Add(workloadDelay)
		w.createRepairs()
		if m := w.repairOf(0); m.Finished() || m.Spec.Repair.FirstStep != tc.want {
			t.Errorf("%s: got finished=%t and the first step %d, want a new repair from %d", name, m.Finished(), m.Spec.Repair.FirstStep, tc.want)
		}
	}
}
