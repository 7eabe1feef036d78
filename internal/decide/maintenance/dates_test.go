package maintenance

import (
	"testing"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

func notBefore(d time.Duration) change {
	return func(in *Input) { in.Maintenance.Spec.NotBefore = ago(-d) }
}

func evictAfter(d time.Duration) change {
	return func(in *Input) { in.Maintenance.Spec.EvictAfter = ago(-d) }
}

func unadmitted(in *Input) {
	in.Maintenance.Status = fettlev1alpha1.MaintenanceStatus{Phase: fettlev1alpha1.MaintenanceWaiting, BootID: "first"}
}

func TestRequestWaitsForItsDate(t *testing.T) {
	granted := func(in *Input) { in.Granted = true }
	unevaluated := func(in *Input) { in.Evaluated = false }
	const scheduled = string(planner.Scheduled)
	for name, test := range map[string]struct {
		changes []change
		want    string
	}{
		"no pass has seen it":      {[]change{unadmitted, unevaluated}, scheduled},
		"a grant from before":      {[]change{unadmitted, granted}, scheduled},
		"the node has rebooted":    {[]change{unadmitted, afterReboot}, scheduled},
		"a window is closed":       {[]change{unadmitted, stopFor(planner.WindowClosed)}, scheduled},
		"admitted, and then moved": {nil, scheduled},
		"cancelled":                {[]change{unadmitted, cancelled}, Requested},
		"the date has come":        {[]change{unadmitted, notBefore(0), stopFor(planner.WindowClosed)}, string(planner.WindowClosed)},
		"rebooted after that date": {[]change{unadmitted, notBefore(-time.Minute), afterReboot}, AlreadyRebooted},
	} {
		step := Next(with(with(repairing(rebootStep), asRequest, notBefore(time.Hour)), test.changes...))
		got := step.Status.Reason
		if w := step.Status.WaitingFor; w != nil {
			got = w.Reason
		}
		if got != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
		if got == scheduled && (step.RequeueAfter != time.Hour || step.Status.StartTime != nil || step.Status.BootID != "") {
			t.Errorf("%s: got %+v", name, step)
		}
	}
	if in := with(repairing(rebootStep), asRequest, notBefore(time.Hour), afterAction); IsScheduled(in.Maintenance, in.Now) {
		t.Error("a reboot that has begun waits for its date")
	}
}

func TestDefaultExpiryCountsFromTheLaterDate(t *testing.T) {
	const day = 24 * time.Hour
	frozen := func(in *Input) { in.Frozen, in.Maintenance.Spec.Urgency = true, fettlev1alpha1.UrgencyPlanned }
	for name, test := range map[string]struct {
		changes []change
		want    time.Duration
	}{
		"not before":                  {[]change{notBefore(10 * day)}, 17 * day},
		"evict after":                 {[]change{evictAfter(20 * day)}, 27 * day},
		"both":                        {[]change{notBefore(10 * day), evictAfter(20 * day)}, 27 * day},
		"a date before the creation":  {[]change{notBefore(-10 * day)}, 7*day - time.Hour},
		"a freeze before these dates": {[]change{evictAfter(20 * day), frozen}, 27 * day},
	} {
		in := with(with(repairing(rebootStep), asRequest, unadmitted, stopFor(planner.WindowClosed)), test.changes...)
		in.Maintenance.Status = Next(in).Status
		if got := expiry(in.Maintenance).Sub(in.Now); got != test.want {
			t.Errorf("%s: it expires in %s, want %s", name, got, test.want)
		}
	}
}

func TestOnlyARebootRequestedAfterItsStartRunsDuringAHold(t *testing.T) {
	hold := with(repairing(holdStep), asRequest, notBefore(-time.Hour), afterAction).Maintenance
	hold.Status.StartTime = ago(30 * time.Minute)
	hold.Status.Phase = fettlev1alpha1.MaintenanceOnHold
	for age, want := range map[time.Duration]string{45 * time.Minute: "", 15 * time.Minute: hold.Name} {
		reboot := with(repairing(rebootStep), asRequest, unadmitted).Maintenance
		reboot.CreationTimestamp = *ago(age)
		if got := EnclosingHold(reboot, []*fettlev1alpha1.Maintenance{hold, reboot}); got != want {
			t.Errorf("requested %s ago: got the hold %q", age, got)
		}
	}
}
