package builtin

import (
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// ClassOf returns what a check means for jobs, or "" if it has no result. Checks that were stored before 0.5.0 have no class.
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
	return d.reason.ClosingCondition(d.kind.Condition) == fettlev1alpha1.ConditionGPUHardwareHealthy
}

// ClosingCondition returns the condition that a check sets to False besides its own, or "".
func ClosingCondition(c fettlev1alpha1.HostCheck) string {
	d := declarations()[c.Reason]
	d.reason.Closes = kindOf(c.Check).Reasons.Find(c.Reason).Closes // it depends on what the check examines
	if !d.reason.ClosesAs(ClassOf(c)) {
		return ""
	}
	return d.reason.ClosingCondition(d.kind.Condition)
}

// FalseConditions returns the node conditions that a check sets to False.
func FalseConditions(c fettlev1alpha1.HostCheck) (types []string) {
	if reasons.Severity(c.Status) == reasons.Fatal {
		types = append(types, fettlev1alpha1.ConditionHealthy, c.Condition)
	}
	return slices.DeleteFunc(append(types, ClosingCondition(c)), func(name string) bool { return name == "" })
}

// CheckDuring returns what the check of a recorded fault has reported. A record has neither the verdict nor the condition, so they
// are the defaults for its reason and class.
func CheckDuring(f fettlev1alpha1.HostFault) fettlev1alpha1.HostCheck {
	d := declarations()[f.Reason]
	if kind := kindOf(f.Check); kind.Name != "" {
		d.kind = kind
	}
	verdict := reasons.Fatal
	if !f.Class.StopsJobs() || d.reason.Severity == reasons.Degraded {
		verdict = reasons.Degraded
	}
	return fettlev1alpha1.HostCheck{Check: f.Check, Status: string(verdict), Reason: f.Reason, Class: f.Class, Since: f.Start, Condition: d.kind.Condition}
}

// kindOf returns the kind that has the name of a check, or the zero value.
func kindOf(check string) Kind {
	if i := slices.IndexFunc(Kinds(), func(k Kind) bool { return k.Name == check }); i >= 0 {
		return Kinds()[i]
	}
	return Kind{}
}
