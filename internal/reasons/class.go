package reasons

import (
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// Class states what a fault means for jobs. The API describes its values.
type Class = fettlev1alpha1.FaultClass

// The classes of reasons.
const (
	Broken         = fettlev1alpha1.ClassBroken
	NeedsService   = fettlev1alpha1.ClassNeedsService
	NotHardware    = fettlev1alpha1.ClassNotHardware
	NeedsVisit     = fettlev1alpha1.ClassNeedsVisit
	ForInformation = fettlev1alpha1.ClassForInformation
)

// Driver states how a driver, or a service that comes with it, can explain a reason. A pod may provide them, so a taint must not
// keep that pod off the node.
type Driver string

const (
	// DriverFaulty means that the driver runs, and can be the cause. The fault taints its node only while its check can run.
	DriverFaulty Driver = "faulty"
	// DriverStarting is DriverFaulty for a reason that a sound node also reports while its driver is installed.
	DriverStarting Driver = "starting"
	// DriverAbsent is DriverStarting for a reason that shows that the driver does not run. The faults that it hides no longer
	// taint the node.
	DriverAbsent Driver = "absent"
)

// Lifetime states how long a fault stays after its cause has ended.
type Lifetime string

const (
	// UntilReboot means that only a reboot or a reset of the device ends the fault.
	UntilReboot Lifetime = "untilReboot"
	// ForLife means that the part records the fault as wear, so that only a new part ends it.
	ForLife Lifetime = "forLife"
)

// Reach states which running jobs a fault breaks. Without one, those are the jobs of the GPUs that it names, or else all.
type Reach string

const (
	// AllJobs means that the fault is one of the whole node, even if it names GPUs.
	AllJobs Reach = "allJobs"
	// NoJobs means that only new jobs fail.
	NoJobs Reach = "noJobs"
)

// Values of Reason.StaysOpen that several checks share.
const (
	PodMayFix  = "a pod may bring the fix, and a taint would keep it off the node"
	AnyStorage = "it can be any mount or device, and `node-storage` closes a node whose own storage fails"
	Configured = "it depends on what you have configured, so add a rule for its condition"
)

// DriverPending reports whether a sound node has the reason until its drivers, and the services that need them, are installed.
func (r Reason) DriverPending() bool { return r.Driver == DriverStarting || r.Driver == DriverAbsent }

// ClassAt returns the class of a fault that has lasted for some time. verdict is that of its check, which is milder than the
// reason's Severity if the operator has lowered it. The result is empty if the verdict is no fault.
func (r Reason) ClassAt(verdict Severity, lasted time.Duration) Class {
	applies := lasted >= r.Grace
	switch {
	case verdict != Fatal && verdict != Degraded:
		return ""
	case applies && r.Class == NeedsService:
		return NeedsService
	case applies && r.Driver == DriverAbsent && r.Severity == Degraded: // not fatal only because that would taint the node
		return NotHardware
	case r.Class == NeedsVisit:
		return NeedsVisit
	case verdict == Degraded:
		return ForInformation
	case applies && r.Class == Broken:
		return Broken
	}
	return NotHardware
}

// ClosesAs reports whether a fault with this reason and class sets ClosingCondition to False.
func (r Reason) ClosesAs(class Class) bool {
	return class.OfHardware() || r.Closes && class.StopsJobs()
}

// ClosingCondition returns the condition with which a fault with this reason closes a node in service, or "". It is set
// besides own, the default condition of its check.
func (r Reason) ClosingCondition(own string) string {
	switch {
	case !r.Class.OfHardware() && !r.Closes:
		return ""
	case r.Class == Broken && r.Driver == "" && own == fettlev1alpha1.ConditionGPUReady:
		return fettlev1alpha1.ConditionGPUHardwareHealthy
	}
	return fettlev1alpha1.ConditionNoServiceNeeded
}

// Urgency orders the faults of a check, which can report only one. It is 0 unless the reason is fatal or degraded.
func (r Reason) Urgency() int {
	switch {
	case r.Severity == Fatal:
		return 3
	case r.Severity != Degraded:
		return 0
	case r.Class == NeedsService:
		return 2
	default:
		return 1
	}
}

// OfClass returns the names of the reasons of a class.
func (t Table) OfClass(class Class) (names []string) {
	for _, r := range t {
		if r.Class == class {
			names = append(names, r.Name)
		}
	}
	return names
}
