package tickets

import (
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/text"
)

// addProviderWait makes the fault of a Maintenance that waits for the provider the open fault of its node.
func (t *Ticket) addProviderWait(m *fettlev1alpha1.Maintenance, in Incident) {
	t.WithProviderSince = maintenance.Current(m).LabelTime.Time
	t.WaitsFor = awaitsProvider
	t.OpenFaults = in.byCheck()
	if !slices.ContainsFunc(t.Faults, func(known Incident) bool { return known.Maintenance != nil && known.Maintenance.Name == m.Name }) {
		t.Faults = append(t.Faults, in) // a request, which has no fault of its own
	}
}

// providerAdvice replaces the advice for a technician, who cannot reach a rented host.
func (t *Ticket) providerAdvice() string {
	const ask = "ask the provider about the request, which is over a day old"
	if t.Current.Ready {
		return ask
	}
	return "start the instance if the provider has repaired it and left it stopped; otherwise " + ask
}

// WorkFinding describes a node that has a ticket and a Maintenance, but reports no fault. m may be nil.
func WorkFinding(n fleet.Node, m *fettlev1alpha1.Maintenance) fleet.Node {
	if m != nil && maintenance.IsWithProvider(m) {
		n.Reason = maintenance.AwaitsProvider
		n.Message = text.Join("; ", n.Message, "the provider has had the request for over a day")
	}
	return n
}
