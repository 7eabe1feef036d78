package view

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/spread"
	"github.com/fettle-dev/fettle/internal/decide/taints"
)

// HealthForRules returns what rules with limitPerFault need to know about a node. host may be nil. The repairs are those that the
// Node records, because a new leader sets taints before it has read the Maintenances.
func HealthForRules(node *corev1.Node, host *fettlev1alpha1.Host, now time.Time) taints.Health {
	if !hoststatus.BelongsTo(host, node) {
		host = nil
	}
	return taints.Health{
		GPUPool:  spread.InGPUPool(node, host),
		TakenOut: maintenance.TakenOutSince(node, now),
		Checks:   ChecksForRules(host),
		Host:     host,
		Repairs:  maintenance.RecordedRepairs(node),
	}
}

// ChecksForRules returns taints.Health.Checks. A check reports only one of its open faults. host may be nil.
func ChecksForRules(host *fettlev1alpha1.Host) []fettlev1alpha1.HostCheck {
	if host == nil {
		return nil
	}
	checks := slices.Clip(hoststatus.Checks(host))
	for _, f := range hoststatus.Faults(host, func(f fettlev1alpha1.HostFault) bool { return f.IsOpen() && !f.Silenced }) {
		checks = append(checks, fettlev1alpha1.HostCheck{Check: f.Check, Reason: f.Reason, Class: f.Class, Since: f.Start})
	}
	return checks
}
