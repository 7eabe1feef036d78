package builtin

import (
	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// ClassOf returns what a check means for jobs, or "" if it has no result. Agents before 0.5.0 publish no class.
func ClassOf(c fettlev1alpha1.HostCheck) reasons.Class {
	if c.Class != "" {
		return c.Class
	}
	r := Reason(c.Reason)
	return r.ClassAt(reasons.Severity(c.Status), r.Grace)
}

// StopsJobs reports whether a node with this check should take no new job.
func StopsJobs(c fettlev1alpha1.HostCheck) bool { return ClassOf(c).StopsJobs() }

// IsLowered reports whether the operator has turned a fatal reason of a built-in check into information, with its severity.
func IsLowered(c fettlev1alpha1.HostCheck) bool {
	d := declarations()[c.Reason]
	return !d.kind.Template && d.reason.Severity == reasons.Fatal && ClassOf(c) == reasons.ForInformation
}

// IsGPUHardware reports whether a reason shows a broken GPU, which no driver can explain.
func IsGPUHardware(reason string) bool {
	d := declarations()[reason]
	return d.reason.HardwareCondition(d.kind.Condition) == fettlev1alpha1.ConditionGPUHardwareHealthy
}

// HardwareCondition returns the condition for hardware that a check sets to False, or "".
func HardwareCondition(c fettlev1alpha1.HostCheck) string {
	if !ClassOf(c).OfHardware() {
		return ""
	}
	d := declarations()[c.Reason]
	return d.reason.HardwareCondition(d.kind.Condition)
}
