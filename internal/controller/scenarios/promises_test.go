package scenarios

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/must"
)

// shortScenarios has a scenario for each promise and each rule of repair in docs/safety.md. They stay in make test even if they are slow.
var shortScenarios = map[string]string{
	"One set of guards":                                          "TestMaintenancesAndRepairs",
	"Drained means drained":                                      "TestQuarantineIsDrainedAfterItsJobs",
	"Success needs evidence":                                     "TestRepairNeedsEvidence",
	"At most once":                                               "TestRecreatedRequestRunsAgainOnlyAfterAnHour",
	"Failures are remembered":                                    "TestHaltForLateFaultsSurvivesTheRecreationOfItsNodeWright",
	"Progress":                                                   "TestBlockedDrainDelaysTheUrgentRepairOfItsNodeOnlyForAWhile",
	"A node is blamed only for its own faults":                   "TestUnobservedTimeAbortsNoRollout",
	"Harmful work stops":                                         "TestWorkThatKillsNodesHaltsUntilItIsResumed",
	"A known fault gets no new job":                              "TestFailedDiskOrFabricClosesItsNode",
	"Closing a faulty node needs no budget":                      "TestFleetClosesANodeWhoseRepairWaitsForASlot",
	"One fault cannot close a whole pool":                        "TestFleetKeepsHalfOfASmallGPUPoolOpen",
	"One fault on three nodes within ten minutes is an incident": "TestFleetTriesAnIdleNodeFirstAndThenTheOthers",
	"Limits protect running jobs":                                "TestFleetRepairsABrokenNodeWhileOthersWaitForJobs",
	"A quarantined node is left to the technician":               "TestFleetLeavesANodeAloneThatTheTechnicianBoots",
}

func TestShortTierHasAScenarioForEachPromiseAndRule(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile(repoRoot + "docs/safety.md")
	must.NoError(t, err)
	titles := regexp.MustCompile(`(?m)^\d+\. \*\*(.+?)\.\*\*`).FindAllStringSubmatch(string(page), -1)
	if len(titles) != len(shortScenarios) {
		t.Errorf("the page has %d promises and rules, and shortScenarios %d", len(titles), len(shortScenarios))
	}
	sources := readSources(t)
	for _, title := range titles {
		name := shortScenarios[title[1]]
		_, rest, exists := strings.Cut(sources, "\nfunc "+name+"(")
		if body, _, _ := strings.Cut(rest, "\n}\n"); !exists || strings.Contains(body, "tier.") {
			t.Errorf("%q needs a scenario that does not leave the short tier; it has %q", title[1], name)
		}
	}
}

func readSources(t *testing.T) string {
	files, err := filepath.Glob("*_test.go")
	must.NoError(t, err)
	var all strings.Builder
	for _, file := range files {
		source, err := os.ReadFile(file)
		must.NoError(t, err)
		all.Write(source)
	}
	return all.String()
}
