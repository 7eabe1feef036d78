package repair

import (
	"testing"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

func TestStoredHaltStopsThePolicyUntilItIsResumed(t *testing.T) {
	record := func(o *metav1.ObjectMeta) {
		metav1.SetMetaDataAnnotation(o, fettlev1alpha1.HaltRecordAnnotation, `{"policy":"policy","halt":{"reason":"TooManyQuarantined","message":"2 nodes"}}`)
	}
	for name, store := range map[string]func(*world){
		"in the condition": func(w *world) {
			w.policy.Status.Conditions = []metav1.Condition{{Type: "Halted", Status: metav1.ConditionTrue, Reason: "TooManyFailures", Message: "3 failed"}}
		},
		"in the policy's record": func(w *world) { record(&w.policy.ObjectMeta) },
		"in a repair's record":   func(w *world) { record(&w.all[0].ObjectMeta) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 20, newRule("Xid", reboot), newRule("Down", restart))
			w.breakHost(0, "Xid", "")
			w.run(time.Hour)
			store(w)
			w.breakHost(1, "Down", restarted)
			w.run(48 * time.Hour)
			w.expect(1, inService, nil)
			if got := w.quarantineWait(); got != planner.Halted || !Resumable(&w.policy.Status) {
				t.Errorf("the drain of the quarantine waits for %q, and the status is %+v", got, w.policy.Status)
			}

			w.policy.Status = Resume(w.policy.Status, w.now)
			w.run(time.Hour)
			w.expect(1, inService, did(restarted), verified)
			if got := w.quarantineWait(); got != "" || apimeta.IsStatusConditionTrue(w.policy.Status.Conditions, fettlev1alpha1.RepairPolicyRuleHalted) {
				t.Errorf("after the resume, the drain waits for %q, and the status is %+v", got, w.policy.Status)
			}
		})
	}
}

// quarantineWait returns why the first quarantine may evict no pod.
func (w *world) quarantineWait() planner.Reason {
	f, _ := w.fleets()
	return f.Quarantines(map[string]*Result{w.policy.Name: w.evaluate()})[0].Permit.KeepsPods.Reason
}
