package why

import (
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/silences"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// explainSilences adds the silences of the node. An expired one explains why a fault counts again.
func (e *nodeExplainer) explainSilences() {
	unexplained := slices.DeleteFunc(hoststatus.OpenFaults(e.host), func(f fettlev1alpha1.HostFault) bool { return !f.Silenced })
	for i := range e.Silences {
		object := &e.Silences[i]
		if !silences.Compile(object).Selects(e.node) {
			continue
		}
		s := fleet.Silence{Name: object.Name, SilenceSpec: object.Spec}
		s.Add(e.host)
		counts := slices.ContainsFunc(hoststatus.OpenFaults(e.host), func(f fettlev1alpha1.HostFault) bool { return !f.Silenced && s.Matches(f) })
		switch {
		case !s.IsActive(e.Now) && counts:
			e.link("silence", s.Name, "", "expired; %s was silenced %s", s.Fault(), s.Terms())
		case !s.IsActive(e.Now):
		default:
			e.link("silence", s.Name, "", "%s is silenced %s", s.FaultWithCodes(), s.Terms())
			unexplained = slices.DeleteFunc(unexplained, s.Matches)
		}
	}
	for _, f := range unexplained {
		e.link("silence", "", "", "%s is silenced on the host since %s", f.Describe(), f.Start.UTC().Format(time.DateOnly))
	}
}
