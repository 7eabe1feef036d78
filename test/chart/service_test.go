package chart

import (
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

const (
	serviceRule = "nodereadinessrule/hardware-service"
	setService  = "--set=hardwareService.enabled="
	enforceAll  = "--set=exampleRules.enabled=true,repairPolicy.spec.mode=Automatic"
	ownRules    = `--set-json=repairPolicy.spec.rules=[{"name":"mine","when":[{"reasons":["FanFailed"]}],"steps":[{"reboot":{}}]}]`
	// beforeService is the last chart without hardwareService.
	beforeService = "9134dd70"
)

func TestRenderedHardwareService(t *testing.T) {
	t.Parallel()
	tier.Integration(t) // it builds helm
	for name, tc := range map[string]struct{ flags, with, without []string }{
		// If this fails, add the hash of the new default rules to fettle.applyHardwareService.
		"needs the value": {[]string{enforceAll}, []string{"dryRun: true", "urgency: Planned"}, []string{"finishJobs", "autoRelease", "drain:", "PageRetirement", "service-disk"}},
		"is enforced with it": {
			[]string{enforceAll, setService + "true"}, []string{"limitPerFault: true", "service-disk", "service-part", "autoRelease: true", "drain: true"}, []string{"dryRun: true"},
		},
		"only counts with the value alone": {[]string{setService + "true"}, []string{"dryRun: true", "mode: DryRun"}, nil},
		"yields to the user's quarantine":  {[]string{setService + "true", "--set=repairPolicy.spec.quarantine.drain=false"}, []string{"drain: false"}, nil},
		"is not needed for the user's own settings": {
			[]string{ownRules, "--set=repairPolicy.spec.rules[0].finishJobs=true,repairPolicy.spec.quarantine.drain=true"},
			[]string{"finishJobs: true", "drain: true"}, []string{"autoRelease"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			out, err := render(t, append(tc.flags, "--show-only=templates/optional/repairpolicy.yaml", "--show-only=templates/optional/hardware-service.yaml")...)
			must.NoError(t, err)
			expectTexts(t, out, true, tc.with...)
			expectTexts(t, out, false, tc.without...)
		})
	}
}

func (c *cluster) expectHardwareService(t *testing.T, want bool) {
	t.Helper()
	expectTexts(t, c.get(t, repairPolicy, "{.spec}"), want, "finishJobs", "autoRelease")
	expectTexts(t, c.get(t, serviceRule, "dryRun={.spec.dryRun}"), want, "dryRun=false")
}

func TestFirstInstallKeepsHardwareService(t *testing.T) {
	tier.Full(t)
	onEachHelm(t, func(t *testing.T, c *cluster) {
		c.upgrade(t, enforceAll)
		c.expectHardwareService(t, true)
		c.upgrade(t)
		c.expectHardwareService(t, true)
		c.upgrade(t, setService+"false")
		c.expectHardwareService(t, false)

		c.runHelm(t, "uninstall", "fettle", "--no-hooks")
		c.upgrade(t, enforceAll)
		c.expectHardwareService(t, false)
	})
}

// withoutNewReasons removes the reasons and the field that the policy has gained since beforeService. The upgrade page lists them.
var withoutNewReasons = strings.NewReplacer(`,"GPUMemoryUnrepairable"`, "", `,"InfiniBandDriverMissing"`, "", `,"GPUNeedsDrainAndReset"`, "",
	`,"urgencyByClass":true`, "").Replace

func TestUpgradeEnforcesNothingNew(t *testing.T) {
	tier.BeyondCI(t)
	t.Parallel()
	for name, tc := range map[string]struct {
		flags []string
		edit  string
		full  bool
	}{
		"a mode in the values": {flags: []string{enforceAll}},
		"an edited mode":       {flags: []string{"--set=exampleRules.enabled=true"}, edit: "mode: Approve", full: true},
		"the user's rules":     {flags: []string{enforceAll, ownRules}, full: true},
	} {
		t.Run(name, func(t *testing.T) {
			if tc.full {
				tier.Full(t)
			}
			onEachHelm(t, func(t *testing.T, c *cluster) {
				c.runHelm(t, append([]string{"install", "fettle", c.helm.ChartAt(t, beforeService)}, tc.flags...)...)
				c.editSpec(t, repairPolicy, tc.edit)
				before := c.get(t, repairPolicy, "{.spec}")
				c.upgradeAsAdvised(t)
				for _, flag := range []string{"--reuse-values", "--reset-then-reuse-values"} {
					notes := c.runHelm(t, "upgrade", "fettle", c.helm.Chart, flag)
					expectTexts(t, notes, true, "--set hardwareService.enabled=true")
					if got := withoutNewReasons(c.get(t, repairPolicy, "{.spec}")); got != before {
						t.Errorf("the policy has changed from\n%s\nto\n%s", before, got)
					}
					c.expectHardwareService(t, false)
				}

				c.upgrade(t, setService+"true")
				if strings.Contains(before, `"mine"`) {
					c.expect(t, repairPolicy, "{.spec.rules[*].name} {.spec.quarantine.drain}", "mine true")
					expectTexts(t, c.runHelm(t, "get", "notes", "fettle"), true, "no rule with finishJobs")
				} else {
					c.expectHardwareService(t, true)
				}
			})
		})
	}
}
