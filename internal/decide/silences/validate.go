package silences

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
	"github.com/fettle-dev/fettle/internal/strictyaml"
)

// Validate returns an error unless a built-in check declares the fault of a silence, or it is among those that nodes have reported.
func Validate(s fettlev1alpha1.SilencedFault, reported []fettlev1alpha1.HostFault) error {
	var known, checks []string
	if reasons.IsCode(s.Reason) {
		checks = append(checks, reasons.XidCheck)
	}
	for _, f := range slices.Concat(declared(), reported) {
		known = append(known, f.Reason)
		if f.Reason == s.Reason {
			checks = append(checks, f.Check)
		}
	}
	slices.Sort(known)
	slices.Sort(checks)
	switch {
	case s.Reason == fettlev1alpha1.ReasonFlapping:
		return fmt.Errorf("%s is no fault of its own; silence the reason that its message names", s.Reason)
	case !IsFault(s.Reason):
		return fmt.Errorf("%s cannot be silenced, because it is not a fault that a check has found", s.Reason)
	case len(checks) == 0:
		if similar := cmp.Or(reasons.ParseCode(s.Reason), strictyaml.Closest(s.Reason, slices.Compact(known))); similar != "" {
			return fmt.Errorf("unknown reason %q; did you mean %s?", s.Reason, similar)
		}
		return fmt.Errorf("unknown reason %q; use one that the commands faults and why show", s.Reason)
	case s.Check != "" && !slices.Contains(checks, s.Check) && !slices.Contains(checks, ""):
		return fmt.Errorf("check %q does not report %s; these do: %s", s.Check, s.Reason, strings.Join(slices.Compact(checks), ", "))
	}
	return nil
}

// IsFault reports whether a reason can be silenced. One that a user has named can.
func IsFault(reason string) bool {
	return builtin.Reason(reason).Name == "" || slices.ContainsFunc(declared(), func(f fettlev1alpha1.HostFault) bool { return f.Reason == reason })
}

// declared returns the faults of the built-in checks. Those of a template have no check, because users name it.
func declared() (faults []fettlev1alpha1.HostFault) {
	for _, kind := range builtin.Kinds() {
		check := kind.Name
		if kind.Template {
			check = ""
		}
		for _, r := range kind.Reasons {
			if kind.Name != "" && r.Urgency() > 0 {
				faults = append(faults, fettlev1alpha1.HostFault{Check: check, Reason: r.Name})
			}
		}
	}
	return faults
}
