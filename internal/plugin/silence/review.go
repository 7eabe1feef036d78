package silence

import (
	"fmt"
	"slices"
	"strings"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/decide/silences"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

// maxNamed limits the nodes and parts that a warning names.
const maxNamed = 5

// validate rejects a fault that neither a built-in check declares nor a node has reported.
func validate(s fettlev1alpha1.SilencedFault, hosts []fettlev1alpha1.Host) error {
	var reported []fettlev1alpha1.HostFault
	for i := range hosts {
		reported = append(reported, hoststatus.Record(&hosts[i])...)
	}
	return silences.Validate(s, reported)
}

// resolvePart returns the part as agents match it. A ticket also has the name of a card, and a UUID, which stands for the serial number.
func resolvePart(s *fettlev1alpha1.SilenceSpec, hosts []*fettlev1alpha1.Host) string {
	if s.Part == "" {
		return s.Part
	}
	var meant []string
	for _, host := range hosts {
		for _, p := range parts.Of(host.Status.Hardware) {
			if p.Serial != "" && (strings.EqualFold(p.Serial, s.Part) || strings.EqualFold(p.UUID, s.Part)) {
				return p.Serial
			}
		}
		for _, f := range host.Status.Faults {
			if f.Serial != "" && strings.EqualFold(f.Serial, s.Part) { // the part has left the host
				return f.Serial
			}
			if isAbout(s, host, f) {
				meant = append(meant, f.Part)
			}
		}
	}
	if meant = distinct(meant); len(meant) == 1 {
		return meant[0]
	}
	return s.Part
}

// isAbout reports whether a silence matches a fault, or names its part by another of the part's names.
func isAbout(s *fettlev1alpha1.SilenceSpec, host *fettlev1alpha1.Host, f fettlev1alpha1.HostFault) bool {
	names := []string{f.Part}
	for _, p := range parts.Named(host.Status.Hardware, names) {
		names = append(names, p.Name, p.Address)
		if s.NodeName != "" { // with a selector, the place of one part would also cover the parts of other nodes
			names = append(names, p.UUID)
		}
	}
	return slices.ContainsFunc(names, func(name string) bool {
		f.Part = name
		return s.Matches(f)
	})
}

func distinct(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

// effects is what a user may not expect of new Silences.
type effects struct {
	matches int
	// otherParts have the reason, and are not silenced.
	otherParts []string
	// staying are the nodes with a silenced fault that do not return.
	staying []string
	// remembering are the nodes with a silenced fault that counts again afterwards.
	remembering []string
}

// add adds a host with its new silences, which have one reason.
func (e *effects) add(o *fleet.Objects, host *fettlev1alpha1.Host, added []fettlev1alpha1.SilencedFault) {
	reason := added[0].Reason
	active := slices.Concat(host.Spec.Silences, added)
	var matches, stays bool
	for _, f := range hoststatus.OpenFaults(host) {
		hidden, left := f.Split(func(one fettlev1alpha1.HostFault) bool { return silences.Covers(added, one) })
		if hidden != nil {
			matches = true
		}
		if hidden != nil && f.Remembered {
			e.remembering = append(e.remembering, host.Name)
		}
		if left == nil {
			continue
		}
		stays = stays || f.Class.StopsJobs()
		if isSimilar := f.Reason == reason || reasons.IsCode(reason) && f.Check == reasons.XidCheck; isSimilar && !f.Silenced {
			e.otherParts = append(e.otherParts, left.Describe())
		}
	}
	if !matches {
		return
	}
	e.matches++
	keepsNode := func(m *fettlev1alpha1.Maintenance) bool { return m.Quarantines() && !maintenance.IsSilenced(m, active) }
	if stays || slices.ContainsFunc(o.HistoryOf(host.Name), keepsNode) {
		e.staying = append(e.staying, host.Name)
	}
}

// review returns the warnings for new Silences.
func review(o *fleet.Objects, wanted []fettlev1alpha1.Silence, hints advice.Hints) (warnings []string) {
	var hosts []*fettlev1alpha1.Host
	added := map[*fettlev1alpha1.Host][]fettlev1alpha1.SilencedFault{}
	for i := range wanted {
		for _, host := range o.SelectedHosts(silences.Compile(&wanted[i])) {
			if added[host] == nil {
				hosts = append(hosts, host)
			}
			added[host] = append(added[host], wanted[i].Spec.SilencedFault)
		}
	}
	var e effects
	for _, host := range hosts {
		e.add(o, host, added[host])
	}
	if len(hosts) == 0 {
		warnings = append(warnings, "no node has these labels yet")
	}
	if reason := wanted[0].Spec.Reason; strings.HasPrefix(reason, "Xid") && builtin.Reason(reason).Name != "" {
		warnings = append(warnings, reason+" stands for many codes, and this hides them all; to hide only one, name it in place of the reason, such as Xid119")
	}
	if e.matches == 0 && len(e.otherParts) > 0 {
		warnings = append(warnings, "the silence matches no open fault; these still count: "+session.Some(distinct(e.otherParts), maxNamed))
	}
	if nodes := distinct(e.remembering); len(nodes) > 0 {
		warnings = append(warnings, "the fault is remembered, and counts again when the silence ends; if it is false, end it for good with: "+hints.ReleaseFaults(nodes...))
	}
	if len(e.staying) > 0 {
		warnings = append(warnings, fmt.Sprintf("another fault or a quarantine remains on %s; see: %s", session.Some(e.staying, maxNamed), hints.Plugin("why", e.staying[0])))
	}
	return warnings
}
