package repair

import (
	"cmp"
	"testing"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

func TestLimitsThatHaltThePolicy(t *testing.T) {
	twoFailures := fettlev1alpha1.RepairLimits{HaltAfterFailures: new(int32(2))}
	oneQuarantine := fettlev1alpha1.RepairLimits{MaxQuarantined: count(1)}
	fails := (*world).failToCure
	works := (*world).cure
	resume := func(w *world, _ int) { w.policy.Status = Resume(w.policy.Status, w.now) }
	for name, tc := range map[string]struct {
		limits fettlev1alpha1.RepairLimits
		// events happen to one host each.
		events []func(*world, int)
		want   string
	}{
		"no limit is set":                     {fettlev1alpha1.RepairLimits{}, []func(*world, int){fails, fails, fails}, ""},
		"two failures in a row":               {twoFailures, []func(*world, int){works, fails, fails}, TooManyFailures},
		"a success between the failures":      {twoFailures, []func(*world, int){fails, works, fails}, ""},
		"a resume between the failures":       {twoFailures, []func(*world, int){fails, resume, fails}, ""},
		"as many quarantines as allowed":      {oneQuarantine, []func(*world, int){fails, works}, ""},
		"one quarantine more":                 {oneQuarantine, []func(*world, int){fails, works, fails}, TooManyQuarantined},
		"a resume after the quarantines":      {oneQuarantine, []func(*world, int){fails, fails, resume}, ""},
		"a further quarantine after a resume": {oneQuarantine, []func(*world, int){fails, resume, fails}, TooManyQuarantined},
	} {
		w := newSnapshot(t, 40, reboot)
		w.policy.Spec.Limits = &tc.limits
		w.breakSlowly(0, len(tc.events))
		w.createRepairs()
		for i, event := range tc.events {
			event(w, i)
		}
		halted := apimeta.FindStatusCondition(w.evaluate().Status.Conditions, fettlev1alpha1.RepairPolicyHalted)
		if got := cmp.Or(halted, &metav1.Condition{}).Reason; got != tc.want {
			t.Errorf("%s: got the halt %q, want %q", name, got, tc.want)
		}
	}
}

func TestStormLimitPausesARuleUntilItsCooldownEnds(t *testing.T) {
	w := newSnapshot(t, 10, reboot)
	w.policy.Spec.Limits.Storm = &fettlev1alpha1.StormLimit{AtLeast: new(int32(4))}
	for _, step := range []struct {
		name   string
		after  time.Duration
		faulty int
		want   bool
	}{
		{"below the limit", 0, 3, false},
		{"at the limit", time.Hour, 4, true},
		{"below the limit again", time.Hour, 1, true},
		{"during the cooldown", 9 * time.Minute, 1, true},
		{"after the cooldown", time.Minute, 1, false},
	} {
		w.now = w.now.Add(step.after)
		for _, h := range w.hosts {
			h.checks = nil
		}
		w.breakHosts(step.faulty, transient)
		if got := w.evaluate().isPaused(0); got != step.want {
			t.Errorf("%s: paused is %t, want %t", step.name, got, step.want)
		}
	}
}
