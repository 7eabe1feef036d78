package chart

import (
	"regexp"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/manual"
	"github.com/fettle-dev/fettle/test/tier"
)

const (
	fleetGuide  = "../../docs/guides/gpu-fleet.md"
	fleetFile   = "../../deploy/chart/values-gpu-fleet.yaml"
	fleetValues = "--values=" + fleetFile
	setRule     = "--set=exampleRules.ruleOverrides."
	gpuRule     = "nodereadinessrule/gpu-hardware"
	serviceRule = "nodereadinessrule/hardware-service"
	ruleLimits  = "{.spec.maxTainted}/{.spec.limitPerFault}"
	enforceAll  = "--set=exampleRules.enabled=true,repairPolicy.spec.mode=Automatic"
)

func (c *cluster) expectGPUFleet(t *testing.T) {
	t.Helper()
	c.expect(t, "nodereadinessrules", "{.items[*].spec.dryRun}", "false false false false")
	expectTexts(t, c.get(t, bothPolicies, "{.items[*].spec}"), true, `"mode":"Automatic"`, "service-part", `"autoRelease":true`, "volcano.sh/job-name")
	c.helm.ExpectSpecsOfTemplate(t, fleetValues)
}

// TestGPUFleetGuide runs the Helm commands of the guide.
func TestGPUFleetGuide(t *testing.T) {
	tier.Full(t)
	onEachHelm(t, func(t *testing.T, c *cluster) {
		page := strings.NewReplacer("\\\n", "", " deploy/chart", " "+c.helm.Chart).Replace(read(t, fleetGuide))
		commands := regexp.MustCompile(`(?m)^    helm (.*)$`).FindAllStringSubmatch(page, -1)
		if len(commands) != 2 {
			t.Fatalf("want commands to install and to turn on, got %q", commands)
		}
		c.runHelm(t, strings.Fields(commands[0][1])...)
		c.createSilence(t)
		c.runHelm(t, strings.Fields(commands[1][1])...)
		c.expectGPUFleet(t)
		c.expect(t, fanSilence, "{.spec.reason}", "FanFailed")

		testRuleOverrides(t, c, c.upgrade)
		c.upgrade(t, setRule+"gpu-hardware=null", setRule+"hardware-service.maxTainted=null", setRule+"network-ready=null", setRule+"storage-bootstrap=null")
		c.expectGPUFleet(t)
	})
}

// testRuleOverrides applies the example of the manual, and the settings that it lacks.
func testRuleOverrides(t *testing.T, c *cluster, apply func(t *testing.T, flags ...string)) {
	apply(t, "--values="+write(t, manual.YAML(t, "docs/install/kubernetes.md", "Change the policies and example rules")),
		setRule+"hardware-service.maxTainted=0", setRule+"network-ready.nodeSelector.matchLabels.pool=a", setRule+"storage-bootstrap.enforcementMode=continuous")
	c.expect(t, gpuRule, ruleLimits, "40%/false")
	c.expect(t, serviceRule, ruleLimits, "0/true")
	c.expect(t, networkRule, "{.spec.conditions[0].for.removing} {.spec.nodeSelector.matchExpressions[*].values[0]}", "5m windows fargate virtual-kubelet a gpu-17")
	c.expect(t, "nodereadinessrule/storage-bootstrap", "{.spec.enforcementMode} {.spec.regateOnReboot} "+ruleLimits, "continuous true /true")
}

func TestGPUFleetValuesInFirstInstall(t *testing.T) {
	tier.Full(t)
	onEachHelm(t, func(t *testing.T, c *cluster) {
		c.upgrade(t, fleetValues)
		c.expectGPUFleet(t)
	})
}

// The tests of the schedulers use the example.
func TestGPUFleetProtectsTheJobsOfTheExample(t *testing.T) {
	policyIn := func(file string) string { return encode(t, decode[object](t, read(t, file))["fleetPolicy"]) }
	if got, want := policyIn(fleetFile), policyIn("../../examples/jobs/values.yaml"); got != want {
		t.Errorf("%s has\n%s\nwant\n%s", fleetFile, got, want)
	}
}
