package tickets

import (
	"fmt"
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

// UnchangedParts describes the parts of a node that had a fault which a reboot or a passed test only hides, and that are still
// installed. A verification can miss such a fault.
func UnchangedParts(o *fleet.Objects, node string) (all []string) {
	health := o.HealthOf(node)
	if health.Node == nil || !health.Reporting { // the last report can be older than the new part
		return nil
	}
	installed := parts.Present(health.Hardware())
	var described []fettlev1alpha1.Part
	add := func(faulty fettlev1alpha1.Part, reason string) {
		at := slices.IndexFunc(installed, func(p fettlev1alpha1.Part) bool { return parts.Same(p, faulty) })
		if at < 0 || parts.Contains(described, faulty) {
			return
		}
		described = append(described, faulty)
		identity := "serial number"
		if faulty.Serial == "" {
			identity = "UUID"
		}
		all = append(all, fmt.Sprintf("%s %s has not changed since %s: it has the same %s, %s",
			parts.Noun(faulty.Kind), installed[at].Address, reason, identity, parts.ID(faulty)))
	}
	for _, f := range hoststatus.Faults(health.Host, func(f fettlev1alpha1.HostFault) bool { return f.Remembered && !f.Silenced }) {
		for _, p := range parts.Named(health.Hardware(), []string{f.Part}) {
			if f.Serial == "" || f.Serial == p.Serial { // the agent ends a remembered fault when its part changes
				add(p, f.Reason)
			}
		}
	}
	// After a failed release, the agent has forgotten the fault, and only the quarantine has it.
	for _, m := range fleet.QuarantinesOf(health.Node, o.HistoryOf(node)) {
		in := incidentOf(o, m, health)
		for _, f := range in.byCheck() {
			if !builtin.Reason(f.Reason).OutlivesReboot {
				continue
			}
			for _, p := range f.Parts {
				add(p, f.Reason)
			}
		}
	}
	return all
}
