package chart

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fettle-dev/fettle/test/helm"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

var removedNames = []string{"urgencyByClass", `storm"`, "storm:", "haltAfterFailures", "maxQuarantined", "soundNodesOnly"}

// TestRemovedValues covers helm template, which cannot see the cluster.
func TestRemovedValues(t *testing.T) {
	t.Parallel()
	tier.Integration(t) // it builds helm
	const switchesOn = "{hardwareService: {enabled: true}, repairPolicy: {spec: {urgencyByClass: true}}, fleetPolicy: {spec: {disruption: {soundNodesOnly: true}}}}"
	for name, tc := range map[string]struct{ values, advice string }{
		"switches that are false": {
			values: "{hardwareService: {enabled: false}, repairPolicy: {spec: {urgencyByClass: false}}, fleetPolicy: {spec: {disruption: {soundNodesOnly: false}}}}",
			advice: switchesOn,
		},
		"switches that are null": {
			values: "{hardwareService: {enabled: null}, repairPolicy: {spec: {urgencyByClass: null}}, fleetPolicy: {spec: {disruption: {soundNodesOnly: null}}}}",
			advice: switchesOn,
		},
		"limits": {
			values: "repairPolicy: {spec: {limits: {maxActive: 2, storm: {cooldown: 1h}, haltAfterFailures: 3, maxQuarantined: 0}}}",
			advice: "repairPolicy: {spec: {limits: {storm: false, haltAfterFailures: false, maxQuarantined: false}}}",
		},
		"empty limits and no budget": {
			values: "{repairPolicy: {spec: {limits: {storm: {}, haltAfterFailures: null}}}, fleetPolicy: {spec: {disruption: null}}}",
		},
		"a policy that the chart does not create": {values: "repairPolicy: {create: false, spec: {urgencyByClass: false}}"},
	} {
		t.Run(name, func(t *testing.T) {
			values := "--values=" + write(t, tc.values)
			out, err := render(t, values, "--show-only=templates/optional/*policy.yaml")
			advice := helm.AdviceIn(out).Values
			if diff := cmp.Diff(decode[object](t, tc.advice), decode[object](t, advice)); diff != "" {
				t.Fatalf("%s\n%.2000s", diff, out)
			}
			if advice != "" {
				out, err = render(t, values, "--values="+write(t, advice), "--show-only=templates/optional/*policy.yaml")
			}
			must.NoError(t, err)
			expectTexts(t, out, false, removedNames...)
		})
	}
}

func TestCopiesOfReleasedValuesNeedNoEdit(t *testing.T) {
	t.Parallel()
	tier.BeyondCI(t)
	for version, commit := range supportedReleases {
		for _, provider := range []string{"values-gke.yaml", "values-hyperpod.yaml"} {
			t.Run(version+" "+provider, func(t *testing.T) {
				out, err := render(t, append(copiesOf(t, commit, "values.yaml", "values-gpu-fleet.yaml", provider), "--show-only=templates/optional/*policy.yaml")...)
				must.NoError(t, err)
				expectTexts(t, out, true, "provider:", "volcano.sh/job-name", "drain: true")
				expectTexts(t, out, false, removedNames...)
			})
		}
	}
}

// ownPolicies has a policy with every removed field, and one whose fields equal the only behavior.
const ownPolicies = `apiVersion: fettle.dev/v1alpha1
kind: RepairPolicy
metadata: {name: limited}
spec:
  nodeSelector: {matchLabels: {pool: a}}
  rules: [{name: fan, when: [{reasons: [FanFailed]}], steps: [{quarantine: {}}]}]
  podNonInterruptLabels: {matchLabels: {job: mine}}
  urgencyByClass: false
  limits: {maxActive: 2, storm: {percent: 30}, haltAfterFailures: 3, maxQuarantined: 0}
---
apiVersion: fettle.dev/v1alpha1
kind: RepairPolicy
metadata: {name: unaffected}
spec:
  nodeSelector: {matchLabels: {pool: b}}
  rules: [{name: fan, when: [{reasons: [FanFailed]}], steps: [{quarantine: {}}]}]
  limits: {storm: {}}
`

func TestUpgradeStopsForRemovedSettings(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		commit, reuse string
		tier          func(testing.TB)
	}{
		"0.6.0":                   {release060, resetThenReuse, tier.Integration},
		"0.6.0 with its defaults": {release060, "--reuse-values", tier.Full},
		"0.5.0":                   {release050, resetThenReuse, tier.Full},
		"0.5.0 with its defaults": {release050, "--reuse-values", tier.BeyondCI},
	} {
		t.Run(name, func(t *testing.T) {
			tc.tier(t)
			onEachHelm(t, func(t *testing.T, c *cluster) { testRemovedSettings(t, c, tc.commit, tc.reuse) })
		})
	}
}

func testRemovedSettings(t *testing.T, c *cluster, commit, reuse string) {
	c.installRelease(t, commit, append(copiesOf(t, commit, "values-gpu-fleet.yaml"), "--values="+write(t, `
hardwareService: {enabled: false}
repairPolicy: {spec: {urgencyByClass: null, limits: {maxActive: 3, storm: {percent: 30}, haltAfterFailures: 2}}}
`))...)
	c.create(t, ownPolicies)
	c.editSpec(t, repairPolicy, "limits: {maxQuarantined: 5%}")
	c.editSpec(t, fleetPolicy, "disruption: {soundNodesOnly: false}, podNonInterruptLabels: {matchLabels: {job: other}}")
	const protection = "{.items[*].spec.protectedPods} {.items[*].spec.podNonInterruptLabels}"
	protected := c.get(t, bothPolicies, protection)
	generations := c.get(t, bothPolicies+",crds", "{.items[*].metadata.generation}")

	out, err := c.helm.Run(t.Context(), "upgrade", "fettle", c.helm.Chart, reuse)
	if err == nil {
		t.Fatal("the upgrade did not stop")
	}
	expectTexts(t, out, true, "3 in RepairPolicy limited, and 2 in the values of repairPolicy", "hardwareService is off", "mode is DryRun")
	c.expect(t, bothPolicies+",crds", "{.items[*].metadata.generation}", generations)
	want := helm.Advice{
		Values: "hardwareService:\n  enabled: true\nrepairPolicy:\n  spec:\n    limits:\n      haltAfterFailures: false\n      storm: false\n    urgencyByClass: true",
		Commands: [][]string{
			{"patch", "fleetpolicy", "default", "--type=merge", `--patch={"spec":{"disruption":{"soundNodesOnly":null}}}`},
			{"patch", "repairpolicy", "default", "--type=merge", `--patch={"spec":{"limits":{"maxQuarantined":null}}}`},
			{"patch", "repairpolicy", "limited", "--type=merge", `--patch={"spec":{"limits":{"haltAfterFailures":null,"maxQuarantined":null,"storm":null},"urgencyByClass":null}}`},
		},
	}
	if diff := cmp.Diff(want, helm.AdviceIn(out)); diff != "" {
		t.Fatalf("%s\n%s", diff, out)
	}

	for _, command := range want.Commands {
		c.kubectl(t, command...)
	}
	c.upgradeWithCRDs(t, reuse, "--values="+write(t, want.Values))
	c.expect(t, bothPolicies, protection, protected)
	c.expect(t, "repairpolicies", "{.items[*].spec.limits}", `{"maxActive":3} {"maxActive":2} {}`)
	c.expectHardwareService(t)
}

func (c *cluster) expectHardwareService(t *testing.T) {
	t.Helper()
	c.expect(t, repairPolicy, "{.spec.quarantine} {.spec.rules[?(@.name=='service-part')].finishJobs}", `{"autoRelease":true,"drain":true} true`)
	c.expect(t, serviceRule, "{.spec.dryRun}", "false")
}

// The values of these upgrades do not show that the switches were off.
func TestUpgradeStopsForSwitchesThatWereOff(t *testing.T) {
	tier.BeyondCI(t)
	onEachHelm(t, func(t *testing.T, c *cluster) {
		c.installRelease(t, release060, enforceAll, "--set=hardwareService.enabled=false,repairPolicy.spec.urgencyByClass=null,fleetPolicy.spec.disruption.soundNodesOnly=null")
		out, err := c.helm.Run(t.Context(), "upgrade", "fettle", c.helm.Chart, enforceAll)
		if err == nil {
			t.Fatal("the upgrade did not stop")
		}
		expectTexts(t, out, true, "hardwareService is off", "urgencyByClass is unset", "soundNodesOnly is unset")

		c.upgradeWithCRDs(t, enforceAll, "--values="+write(t, helm.AdviceIn(out).Values))
		c.runHelm(t, "upgrade", "fettle", c.helm.Chart, enforceAll) // the advised values are needed only once
		c.expectHardwareService(t)
	})
}
