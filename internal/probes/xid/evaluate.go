package xid

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/kmsg/tally"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/kernellog"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// interpret returns what faults mean according to the log alone. The policy starts with the given number of configured
// rules, which no recovery action overrules. The indexes of driverRules follow those of the policy, and then come
// those of repeatRules.
func (p policy) interpret(faults []tally.Fault, configured int) (findings []finding) {
	for _, fault := range faults {
		if fault.Rule >= len(p)+len(driverRules) {
			findings = append(findings, repeatFinding(fault))
			continue
		}
		if fault.Rule >= len(p) {
			findings = append(findings, finding{Fault: fault, reason: driverRules[fault.Rule-len(p)].Reason, description: fmt.Sprintf("the driver logged %q", fault.Text)})
			continue
		}
		rule := p[fault.Rule]
		f := rule.interpret(fault, fault.Rule >= configured)
		isCatchAll := f.requested != nil && rule.Text == ""
		if isCatchAll && slices.ContainsFunc(findings, func(other finding) bool { return other.requested != nil && other.Object == f.Object }) {
			continue
		}
		findings = append(findings, f)
	}
	followLoggedActions(findings)
	return blameDriver(findings)
}

func (r Rule) interpret(fault tally.Fault, builtin bool) finding {
	if len(fault.Recent) > 0 && fault.Recent[0] != fault.Text {
		fault.Text = fault.Recent[0]
		fault.TextAt = fault.Last
	}
	f := finding{Fault: fault, reason: r.reason(), description: r.describe(fault)}
	e, ok := parse(fault.Text)
	if !ok || !builtin {
		return f
	}
	if !r.Switch && (e.code == codeRemapPending || e.code == codeRemapFailed) {
		f.remap = e.code
	}
	f.followsDriver = r.followsDriver(e.code)
	f.requested = e.requestedAction()
	if f.requested != nil {
		f.follow(*f.requested)
	}
	return f
}

// evaluate returns the most severe reason, with every device and code that causes it.
func evaluate(findings []finding) health.Result {
	findings = withoutBystanders(withoutUnexcusedRepeats(findings))
	var all health.Result
	for _, reason := range xidReasons {
		if message, faults := withReason(findings, reason.Name); len(faults) > 0 {
			result := probes.ResultFor(xidReasons, reason.Name, "%s", message)
			result.Codes = codesOf(faults)
			all = health.First(all, kernellog.WithEvidence(result, faults))
		}
	}
	if all.Verdict != "" {
		return all
	}
	if message, faults := withReason(findings, health.ReasonOK); len(faults) > 0 {
		return probes.OK("the driver requests no recovery after %s", message)
	}
	return probes.OK("the driver has logged no GPU faults")
}

// codesOf returns the codes of each device. A device has none if they are not all known, so that a silence of one hides no other.
func codesOf(faults []tally.Fault) health.Codes {
	byPart := map[string]fettlev1alpha1.FaultCodes{}
	var incomplete []string
	for i, f := range faults {
		part := cmp.Or(kernellog.SubjectsOf(faults[i : i+1])...)
		e, ok := parse(f.Text)
		if !ok || len(f.Codes) == tally.MaxCodes {
			incomplete = append(incomplete, part)
			continue
		}
		if followsError(f, faults) {
			continue
		}
		for _, code := range codesIn(f) {
			byPart[part] = append(byPart[part], reasons.XidCode(e.isSwitch, code))
		}
	}
	for _, part := range incomplete {
		delete(byPart, part)
	}
	return health.NewCodes(byPart)
}

// codesIn returns the codes of a fault's messages.
func codesIn(f tally.Fault) []int {
	if e, ok := parse(f.Text); ok {
		return append(slices.Clone(f.Codes), e.code)
	}
	return nil
}

// followsError reports whether a fault is the Xid 154 that belongs to one of the others. A silence of that error covers it too.
func followsError(request tally.Fault, faults []tally.Fault) bool {
	isRequest := func(f tally.Fault) bool { return slices.Contains(codesIn(f), codeRecoveryAction) }
	return isRequest(request) && slices.ContainsFunc(faults, func(f tally.Fault) bool {
		return f.Object == request.Object && !isRequest(f) && f.TextAt <= request.Last && request.Last <= f.Last+requestDelay
	})
}

func withReason(findings []finding, reason string) (message string, faults []tally.Fault) {
	var descriptions []string
	for _, f := range findings {
		if f.reason == reason {
			descriptions = append(descriptions, f.description)
			faults = append(faults, f.Fault)
		}
	}
	slices.Sort(descriptions)
	return strings.Join(slices.Compact(descriptions), "; "), faults
}

// describe formats a fault, including the code from its log message.
func (r Rule) describe(f tally.Fault) string {
	what := "Xid"
	if r.Switch {
		what = "SXid"
	}
	message := f.Object
	if e, ok := parse(f.Text); ok {
		message += fmt.Sprintf(" %s %d", what, e.code)
	}
	if r.Says != "" {
		message += " (" + r.Says + ")"
	}
	return message
}
