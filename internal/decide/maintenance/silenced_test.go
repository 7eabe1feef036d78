package maintenance

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
)

func TestSilenceEndsAQuarantine(t *testing.T) {
	silenced := func(in *Input) {
		in.Health.Host.Spec.Silences = []fettlev1alpha1.SilencedFault{{Reason: fanFault.Reason}}
	}
	reports := func(c fettlev1alpha1.HostCheck) change {
		return func(in *Input) {
			in.Health.Checks = []fettlev1alpha1.HostCheck{c}
			in.Health.Host.Status.Health = &fettlev1alpha1.HostHealth{Checks: in.Health.Checks}
		}
	}
	otherFault := reports(gpuFault)
	noNetwork := reports(fettlev1alpha1.HostCheck{Check: "cni-config", Status: "fatal", Reason: "CNIConfigInvalid", Condition: fettlev1alpha1.ConditionNetworkReady})
	withoutRule := reports(fettlev1alpha1.HostCheck{Check: "custom", Status: "fatal", Reason: "Custom", Condition: "example.com/Ready"})
	otherSavedFault := func(in *Input) {
		e := in.Maintenance.Status.Evidence
		e.Faults = append(e.Faults, gpuFault)
	}
	tainted := func(in *Input) {
		in.Health.Node.Spec.Taints = []corev1.Taint{{Key: "example.com/gpu", Effect: corev1.TaintEffectNoSchedule}}
		in.Health.Node.Annotations = map[string]string{"fettle.dev/taints": `[{"key":"example.com/gpu","effect":"NoSchedule","rules":["rule"]}]`}
	}
	otherFaultOfRule := func(in *Input) {
		r := in.Maintenance.Spec.Repair
		r.When = append(r.When, fettlev1alpha1.FaultMatch{Reasons: []string{gpuFault.Reason}})
		otherFault(in)
	}
	silentAgent := func(in *Input) { in.Health.Reporting = false }
	for name, tc := range map[string]struct {
		changes        []change
		ends, verifies bool
	}{
		"the fault is gone without a silence":        {changes: []change{withoutFault}},
		"the agent still reports the silenced fault": {changes: []change{silenced}},
		"the only fault is silenced":                 {changes: []change{silenced, withoutFault}, ends: true},
		"the node has another fault":                 {changes: []change{silenced, otherFault}, ends: true},
		"its rule matches that fault too":            {changes: []change{silenced, otherFaultOfRule}, ends: true},
		"the quarantine is also for another fault":   {changes: []change{silenced, otherFault, otherSavedFault}},
		"the agent is silent":                        {changes: []change{silenced, withoutFault, silentAgent}},
		"a user has requested the quarantine":        {changes: []change{silenced, withoutFault, asRequest}},
		"a rebooted node is verified first":          {changes: []change{silenced, withoutFault, afterReboot}, verifies: true},
		"a rebooted node has another fault":          {changes: []change{silenced, otherFault, afterReboot}},
		"a taint keeps jobs off that node":           {changes: []change{silenced, otherFault, afterReboot, tainted}, ends: true},
		"the taint is for its network":               {changes: []change{silenced, noNetwork, afterReboot, tainted}, ends: true},
		"the taint may be for the silenced fault":    {changes: []change{silenced, withoutRule, afterReboot, tainted}},
	} {
		s := Next(with(quarantined(), tc.changes...)).Status
		if ends := s.ReleaseReason == fettlev1alpha1.ReleasedSilenced; ends != tc.ends || isOpen(s.Recheck) != tc.verifies {
			t.Errorf("%s: got release reason %q and recheck %+v", name, s.ReleaseReason, s.Recheck)
		}
	}
}

func TestSilenceEndsTheFaultOfANodeThatCannotReport(t *testing.T) {
	trigger := &fettlev1alpha1.Trigger{Check: gpuFault.Check, Reason: gpuFault.Reason}
	for reason, want := range map[string]faultState{gpuFault.Reason: faultGone, fanFault.Reason: faultPresent} {
		host := &fettlev1alpha1.Host{Spec: fettlev1alpha1.HostSpec{Silences: []fettlev1alpha1.SilencedFault{{Reason: reason}}}}
		if got := stateOfFault((faults.Health{Node: &corev1.Node{}, Host: host}), nil, trigger); got != want {
			t.Errorf("with a silence for %s: got state %d, want %d", reason, got, want)
		}
	}
}

func TestEndOfASilencedQuarantineIsNoRecovery(t *testing.T) {
	was := &fettlev1alpha1.Maintenance{Status: fettlev1alpha1.MaintenanceStatus{Phase: fettlev1alpha1.MaintenanceQuarantined}}
	is := was.DeepCopy()
	is.Status.ReleaseTime = &metav1.Time{Time: time.Unix(1, 0)}
	is.Status.ReleaseReason = fettlev1alpha1.ReleasedSilenced
	if events := Events(was, is); len(events) != 1 || !strings.HasSuffix(events[0].Note, "is silenced") {
		t.Errorf("got %v", events)
	}
}
