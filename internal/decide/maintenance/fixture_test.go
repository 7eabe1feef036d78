package maintenance

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

var testTime = metav1.NewTime(time.Date(2027, 1, 2, 0, 0, 0, 0, time.UTC))

func ago(d time.Duration) *metav1.Time { return new(metav1.NewTime(testTime.Add(-d))) }

var (
	rebootStep   = fettlev1alpha1.MaintenanceStep{Reboot: &fettlev1alpha1.EmptyStep{}}
	holdStep     = fettlev1alpha1.MaintenanceStep{Hold: &fettlev1alpha1.EmptyStep{}}
	replaceStep  = fettlev1alpha1.MaintenanceStep{Replace: &fettlev1alpha1.EmptyStep{}}
	packageStep  = fettlev1alpha1.MaintenanceStep{RunPackage: &fettlev1alpha1.MaintenancePackage{}}
	externalStep = fettlev1alpha1.MaintenanceStep{External: &fettlev1alpha1.ExternalStep{}}

	fanFault = fettlev1alpha1.HostCheck{Check: "fans", Status: faults.CheckFatal, Reason: "FanFailed"}
	gpuFault = fettlev1alpha1.HostCheck{Check: "gpu", Status: faults.CheckFatal, Reason: "GPULost"}
)

// repairing returns an urgent repair of fanFault that has begun the first of its steps, on a drained node that has the fault.
func repairing(steps ...fettlev1alpha1.MaintenanceStep) Input {
	m := &fettlev1alpha1.Maintenance{Name: "m", UID: "m", CreationTimestamp: *ago(time.Hour)}
	m.Spec = fettlev1alpha1.MaintenanceSpec{
		Steps: steps, Urgency: fettlev1alpha1.UrgencyUrgent, Repair: &fettlev1alpha1.Repair{When: []fettlev1alpha1.FaultMatch{{Check: fanFault.Check}}},
	}
	m.Status = fettlev1alpha1.MaintenanceStatus{
		Phase: fettlev1alpha1.MaintenanceWorking, NodeUID: "node", BootID: "first", StartTime: ago(time.Hour),
		Trigger:   &fettlev1alpha1.Trigger{Check: fanFault.Check, Reason: fanFault.Reason},
		Evidence:  &fettlev1alpha1.Evidence{Faults: []fettlev1alpha1.HostCheck{fanFault}},
		Admission: &fettlev1alpha1.Admission{ID: "m-1", Drained: true},
		Attempts:  []fettlev1alpha1.Attempt{{Action: actionAt(m, 0), StartTime: *ago(time.Hour)}},
	}
	node := &corev1.Node{UID: "node", Spec: corev1.NodeSpec{Unschedulable: true}}
	node.Status.NodeInfo.BootID = "first"
	node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
	health := faults.Health{
		Node: node, Host: &fettlev1alpha1.Host{}, Reporting: true, Checks: []fettlev1alpha1.HostCheck{fanFault},
		Agent: &fettlev1alpha1.HostAgent{},
	}
	return Input{Now: testTime.Time, Maintenance: m, Health: health, Cordoned: true, Evaluated: true}
}

// quarantined returns a quarantine for fanFault that has run no step.
func quarantined() Input {
	in := repairing()
	s := &in.Maintenance.Status
	s.Phase = fettlev1alpha1.MaintenanceQuarantined
	s.Reason = NeedsTechnician
	s.EndTime = ago(time.Hour)
	s.Attempts = nil
	s.Admission.Drained = false
	return in
}

// change modifies the input of a test case.
type change func(*Input)

func with(in Input, changes ...change) Input {
	for _, apply := range changes {
		apply(&in)
	}
	return in
}

func viewOf(in Input) *view { return &view{Input: in, m: in.Maintenance, now: testTime} }

func afterReboot(in *Input)  { in.Health.Node.Status.NodeInfo.BootID = "second" }
func withoutFault(in *Input) { in.Health.Checks = nil }
func asRequest(in *Input)    { in.Maintenance.Spec.Repair = nil }
func cancelled(in *Input)    { in.Maintenance.Spec.Cancelled = true }
func released(in *Input)     { in.Maintenance.Spec.Released = true }
func deleted(in *Input)      { in.Maintenance.DeletionTimestamp = &testTime }

func afterAction(in *Input) {
	a := Current(in.Maintenance)
	a.ActionTime = ago(time.Hour)
	a.BootIDBefore = "first"
}

func stopFor(reason planner.Reason) change {
	return func(in *Input) { in.Stop.Reason = reason }
}
