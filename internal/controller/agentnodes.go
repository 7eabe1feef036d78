package controller

import (
	"slices"
	"time"

	toolscache "k8s.io/client-go/tools/cache"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/liveness/publish"
	"github.com/fettle-dev/fettle/internal/controller/nodestore"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/ticket"
)

// agentNodes describes Nodes to the liveness monitor.
type agentNodes struct {
	store        toolscache.Store
	hasSynced    func() bool
	maintenances func(node string) []*fettlev1alpha1.Maintenance
}

// isSetAside reports whether a node is known to have been taken out of service on purpose.
func (a agentNodes) isSetAside(name string) bool {
	node := nodestore.Get(a.store, name)
	isScheduled := func(m *fettlev1alpha1.Maintenance) bool { return maintenance.IsScheduled(m, time.Now()) }
	return node != nil && ticket.IsSetAside(node, slices.DeleteFunc(slices.Clone(a.maintenances(name)), isScheduled)) && a.hasSynced()
}

// hasAgentConditions reports whether a node may have conditions that would change if its agent became silent.
func (a agentNodes) hasAgentConditions(name string) bool {
	if !a.hasSynced() {
		return true
	}
	node := nodestore.Get(a.store, name)
	return node != nil && publish.HasReportedConditions(node)
}
