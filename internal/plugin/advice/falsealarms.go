package advice

import (
	"slices"
	"strings"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Silenceable returns the narrowest silence of each fault that keeps jobs off a node, needs a visit or has an urgent repair.
// Those of a repair come first. Only an agent that reports can obey a silence.
func Silenceable(health faults.Health, history []*fettlev1alpha1.Maintenance) []fettlev1alpha1.SilencedFault {
	if !health.Reporting {
		return nil
	}
	var repaired, others []fettlev1alpha1.SilencedFault
	for _, f := range unsilencedFaults(health.Host) {
		repairs := func(m *fettlev1alpha1.Maintenance) bool {
			fault := maintenance.FaultOf(m)
			return fleet.IsOpen(m) && maintenance.IsUrgentRepair(m) && fault != nil && fault.Reason == f.Reason
		}
		for _, s := range narrowestSilences(f, partAlone(health.Host, f)) {
			switch {
			case slices.Contains(repaired, s), slices.Contains(others, s):
			case slices.ContainsFunc(history, repairs):
				repaired = append(repaired, s)
			case f.Class.StopsJobs(), f.Class == reasons.NeedsVisit:
				others = append(others, s)
			}
		}
	}
	return append(repaired, others...)
}

// unsilencedFaults returns the open faults that a silence can overrule.
func unsilencedFaults(host *fettlev1alpha1.Host) []fettlev1alpha1.HostFault {
	return slices.DeleteFunc(slices.Clone(hoststatus.Record(host)), func(f fettlev1alpha1.HostFault) bool {
		// A node writes the reason, and an invalid one could pass for a flag of the command.
		return !f.IsOpen() || f.Silenced || !reasons.IsValidName(f.Reason) || isAboutPackages(f.Reason)
	})
}

// partAlone returns the name under which a silence covers the part of a fault, and not its replacement. That is its serial number,
// unless other devices or ports share that.
func partAlone(host *fettlev1alpha1.Host, f fettlev1alpha1.HostFault) string {
	lacksSerial := func(p fettlev1alpha1.Part) bool { return p.Serial != f.Serial }
	isPort := strings.Contains(f.Part, "/")
	if f.Serial == "" || isPort || len(slices.DeleteFunc(parts.Of(host.Status.Hardware), lacksSerial)) != 1 {
		return f.Part
	}
	return f.Serial
}

// narrowestSilences returns the silences that together cover a fault and nothing else: one for each code, or one for its reason.
func narrowestSilences(f fettlev1alpha1.HostFault, part string) (all []fettlev1alpha1.SilencedFault) {
	for _, code := range f.Codes {
		if reasons.IsCode(code) {
			all = append(all, fettlev1alpha1.SilencedFault{Reason: code, Part: part})
		}
	}
	if len(all) == 0 {
		all = append(all, fettlev1alpha1.SilencedFault{Reason: f.Reason, Part: part})
	}
	return all
}

// silenceOn returns the command that silences the first fault with a reason on a node, or "" if the node has none.
func silenceOn(o *fleet.Objects, node, reason string, hints Hints) string {
	host := fleet.Find(o.Hosts, node)
	for _, f := range unsilencedFaults(host) {
		if s := narrowestSilences(f, partAlone(host, f))[0]; f.Reason == reason {
			return hints.Silence([]string{node}, s.Reason, s.Part)
		}
	}
	return ""
}
