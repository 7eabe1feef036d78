package scenarios

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/test/manual"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// detector stands in for another project's reporter of one condition.
type detector struct{ condition, healthy, faulty string }

var (
	nvSentinel = detector{"SysLogsXIDError", "False", "True"}
	eksAgent   = detector{"AcceleratedHardwareReady", "True", "False"}
)

// reports returns a function that sets the condition of a node.
func (d detector) reports(g *gpuFleet, status string) func(int) error {
	return func(i int) error {
		patch := fmt.Appendf(nil, `{"status":{"conditions":[{"type":%q,"status":%q,"lastTransitionTime":%q}]}}`,
			d.condition, status, time.Now().UTC().Format(time.RFC3339))
		return g.Client.Status().Patch(g.t.Context(), named("node/"+g.Name(i)), client.RawPatch(types.StrategicMergePatchType, patch))
	}
}

// withDetectors runs a scenario for each detector, on nodes that do not have its condition yet.
func withDetectors(t *testing.T, scenario func(*gpuFleet, detector)) {
	for _, d := range []detector{nvSentinel, eksAgent} {
		fleetSetup{gpuNodes: 4}.runAs(t, d.condition, func(g *gpuFleet) {
			g.useDetectorRecipe()
			scenario(g, d)
		})
	}
}

// useDetectorRecipe applies the guide's values, after replacing pairs of old and new strings.
func (g *gpuFleet) useDetectorRecipe(replace ...string) {
	replace = append(replace, "mode: DryRun", "mode: Automatic")
	replace = append(replace, "fettle.dev/AgentReady,", "") // simulated agents do not check themselves
	g.setValues(strings.NewReplacer(replace...).Replace(manual.YAML(g.t, "docs/guides/repair.md", "Use another detector")))
}

func rebootCuresDetectedFault(g *gpuFleet, d detector) {
	g.startJobs(0, 1)
	g.onNextBoot([]int{0}, d.reports(g, d.healthy))
	must.NoError(g.t, d.reports(g, d.healthy)(1))
	must.NoError(g.t, d.reports(g, d.faulty)(0))
	g.within(30*time.Minute, g.history(g.Name(0), "Succeeded/*"), g.rebooted().are(0), g.evicted().are(0), g.closed().none())

	must.NoError(g.t, d.reports(g, d.faulty)(0))
	g.within(30*time.Minute, g.tickets().are(0), g.closed().are(0), g.hasBooted(0, 1))
}

func TestDetectorRecipeRebootsOnce(t *testing.T) {
	t.Parallel()
	withDetectors(t, rebootCuresDetectedFault)
}

func TestDetectorRecipeServesAnUnknownCondition(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		d := detector{"example.com/Broken", "False", "True"}
		g.useDetectorRecipe(nvSentinel.condition, d.condition)
		rebootCuresDetectedFault(g, d)
	})
}

func TestDetectorRecipeWaitsForADetectorThatStartsSlowly(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		g.useDetectorRecipe()
		g.onNextBoot([]int{0}, nvSentinel.reports(g, nvSentinel.healthy))
		must.NoError(g.t, nvSentinel.reports(g, nvSentinel.faulty)(0))
		g.within(bootTime+time.Minute, g.history(g.Name(0), "Verifying/*"))
		g.after(4*time.Minute, g.closed().are(0))
	})
}

func TestDetectorRecipeQuarantinesUntilTheFaultEnds(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	withDetectors(t, func(g *gpuFleet, d detector) {
		must.NoError(g.t, d.reports(g, d.faulty)(0))
		g.within(time.Hour, g.tickets().are(0), g.hasBooted(0, 1))
		g.release(0)
		g.after(30*time.Minute, g.closed().are(0))
		must.NoError(g.t, d.reports(g, d.healthy)(0))
		repairs, err := g.maintenancesOf(g.t.Context(), g.Name(0))
		must.NoError(g.t, err)
		g.patch("maintenance/"+repairs[0].Name, "{releaseRequests: 2}")
		g.within(30*time.Minute, g.closed().none(), g.tickets().none())
	})
}

func TestDetectorRecipePassesARolloutThatDoesNoHarm(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	withDetectors(t, func(g *gpuFleet, d detector) {
		g.patch("repairpolicy/default", "{mode: DryRun}")
		must.NoError(g.t, d.reports(g, d.faulty)(0))
		must.NoError(g.t, d.reports(g, d.healthy)(1))
		g.onNextBoot(span(0, 3), d.reports(g, d.healthy)) // the last node never has the condition
		g.rollOutDriver("2.0.0")
		g.within(time.Hour, g.rolloutIsComplete(), g.closed().none())
	})
}

func TestDetectorRecipeStopsAHarmfulRollout(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, reported := range map[string][]int{"healthy before": span(0, 4), "absent before": nil} {
		t.Run(name, func(t *testing.T) {
			withDetectors(t, func(g *gpuFleet, d detector) {
				for _, i := range reported {
					must.NoError(g.t, d.reports(g, d.healthy)(i))
				}
				g.onNextBoot(g.all(), d.reports(g, d.faulty))
				g.rollOutDriver("2.0.0")
				g.after(2*time.Hour, g.updatedTo("2.0.0").number(1), g.closed().number(1))
			})
		})
	}
}
