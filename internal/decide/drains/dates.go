package drains

import (
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
)

// RulesAt is RulesFor with spec.evictAfter applied.
func RulesAt(fleet *eviction.JobSelector, m *fettlev1alpha1.Maintenance, keepsJobs bool, now time.Time) Rules {
	if maintenance.IsEvictionDue(m, now) {
		return NewRules(m.Spec.DrainConfig)
	}
	rules := RulesFor(fleet, m, keepsJobs)
	if m.Spec.EvictAfter != nil {
		rules.limit = jobLimit{eviction.MayBeEvicted, maintenance.DescribeEviction(m)}
	}
	return rules
}
