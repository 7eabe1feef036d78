package chart

import (
	"testing"

	"github.com/fettle-dev/fettle/test/tier"
)

const (
	// beforeLimitPerFault is the last release whose rules have maxTainted.
	beforeLimitPerFault = "704b3b14"
	ruleLimits          = "{.spec.maxTainted}/{.spec.limitPerFault}"
	newDefaults         = "{..spec.disruption.soundNodesOnly}/{..spec.urgencyByClass}"
)

// expectLimitAfterAdoption checks a rule that the last upgrade has adopted. Helm 3 changes its limit only in the next one.
func (c *cluster) expectLimitAfterAdoption(t *testing.T) {
	t.Helper()
	want := "/true"
	if c.helm.V3 {
		want = "30%/"
	}
	c.expect(t, networkRule, ruleLimits, want)
}

func TestUpgradeKeepsAnEditedMaxTainted(t *testing.T) {
	tier.Full(t)
	onEachHelm(t, func(t *testing.T, c *cluster) {
		c.installRelease(t, beforeLimitPerFault)
		c.editSpec(t, networkRule, "maxTainted: 7")
		c.upgradeWithCRDs(t)
		c.expect(t, networkRule, "{.spec.maxTainted}", "7")
		c.upgrade(t) // Helm 3 has only adopted the rules so far
		c.expect(t, networkRule, ruleLimits, "7/true")
		c.expect(t, serviceRule, ruleLimits, "/true")
	})
}

func TestRulesKeepMaxTaintedUnderAnOlderCRD(t *testing.T) {
	tier.Full(t)
	onEachHelm(t, func(t *testing.T, c *cluster) {
		c.installRelease(t, beforeLimitPerFault)
		c.upgrade(t, "--set=crds.enabled=false")
		c.expect(t, networkRule, ruleLimits, "30%/")
		c.expect(t, serviceRule, ruleLimits, "10%/")

		c.kubectl(t, "apply", "--server-side", "--force-conflicts", "--filename=../../deploy/crds")
		c.upgrade(t)
		c.expect(t, networkRule, ruleLimits, "/true")
		c.expect(t, bothPolicies, newDefaults, "true/true")
	})
}
