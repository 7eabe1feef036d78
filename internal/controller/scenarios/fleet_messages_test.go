package scenarios

import (
	"encoding/json"
	"fmt"
	"regexp"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	plugin "github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/status"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
	"github.com/fettle-dev/fettle/internal/plugin/why"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// messagesAbout returns what the API objects and the plugin state about a node now, and whether the node is Ready.
func (g *gpuFleet) messagesAbout(i int) (all string, ready bool) {
	g.f.deliverWrites()
	o, err := g.loader.Load(g.t.Context(), plugin.All)
	must.NoError(g.t, err)
	g.loader.LoadDrains(g.t.Context(), o, "")
	o.NodePods = g.loader.LoadNodePods(g.t.Context(), o, g.Name(i))
	why, _ := why.Node(o, g.Name(i), advice.Hints{})
	outputs := []any{why, status.Of(o, advice.Hints{}), tickets.Of(o, g.Name(i), "", advice.Hints{}), o.ListMaintenances(false)}
	for n := range o.Nodes {
		if node := &o.Nodes[n]; node.Name == g.Name(i) {
			outputs = append(outputs, node.Status.Conditions)
			ready = conditionOf(node, "Ready").Status == corev1.ConditionTrue
		}
	}
	for _, m := range o.HistoryOf(g.Name(i)) {
		outputs = append(outputs, m.Status)
	}
	encoded, err := json.Marshal(outputs)
	must.NoError(g.t, err)
	return string(encoded), ready
}

var waitsForJob = regexp.MustCompile(`(?i)[^"]*(wait\w* for (it|the jobs|(the )?protected pods?)|lets the jobs finish)[^"]*`)

func TestNoMessageWaitsForAJobThatIsAboutToBeEvicted(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fatal := func(g *gpuFleet) { g.fail(fatalXid, 0) }
	queued := func(g *gpuFleet) { // the repair waits for that of another node
		g.fail(rebootXid, 1)
		g.after(time.Minute)
		g.fail(lostGPU, 0)
	}
	fan := func(g *gpuFleet) { g.fail(failedFan, 0) }
	remap := func(g *gpuFleet) { g.fail(pendingRemap, 0) }
	for name, test := range map[string]struct{ waits, breaks func(*gpuFleet) }{
		"a quarantine":                       {nil, fatal},
		"a queued repair":                    {nil, queued},
		"a quarantine after a quarantine":    {fan, fatal},
		"a quarantine after a mild repair":   {remap, fatal},
		"a quarantine after a request":       {func(g *gpuFleet) { g.request(g.Name(0), reboot) }, fatal},
		"a quarantine after a rollout":       {func(g *gpuFleet) { g.rollOutDriver("1.0.0"); g.after(2 * time.Hour) }, fatal},
		"a request after a quarantine":       {nil, func(g *gpuFleet) { fatal(g); g.after(5 * time.Second); g.request(g.Name(0), reboot) }},
		"a queued repair after a quarantine": {fan, queued},
		"a queued repair after a mild one":   {remap, queued},
		"a queued repair after a request":    {func(g *gpuFleet) { g.request(g.Name(0), reboot) }, queued},
		"a queued repair after a rollout":    {func(g *gpuFleet) { g.rollOutDriver("1.0.0"); g.after(2 * time.Hour) }, queued},
	} {
		fleetSetup{gpuNodes: 8}.runAs(t, name, func(g *gpuFleet) {
			g.startJobs(0)
			events := 0
			if test.waits != nil {
				test.waits(g)
				g.after(15 * time.Minute)
				events = 1
				if all, _ := g.messagesAbout(0); !waitsForJob.MatchString(all) {
					g.t.Fatalf("nothing waits for the job on a node that works: %s", all)
				}
			}
			test.breaks(g)
			for began := time.Now(); g.evicted().are(0)(g.t.Context()) != nil; {
				g.after(10 * time.Second)
				if all, _ := g.messagesAbout(0); waitsForJob.MatchString(all) {
					g.t.Fatalf("after %s: %q", time.Since(began), waitsForJob.FindAllString(all, -1))
				}
				if time.Since(began) > 7*time.Minute {
					g.t.Fatal("the job was not evicted")
				}
			}
			g.after(0, g.jobHas("training-0", events, maintenance.EventPodAwaited))
		})
	}
}

func TestNodeThatHasReturnedIsNotRebooting(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	rebooting := regexp.MustCompile(`"Rebooting"`)
	for name, start := range map[string]func(*gpuFleet){
		"a repair":  func(g *gpuFleet) { g.failUntilReboot(lostGPU, 0) },
		"a request": func(g *gpuFleet) { g.request(g.Name(0), reboot) },
		"a rollout": func(g *gpuFleet) { g.rollOutDriver("1.0.0") },
	} {
		fleetSetup{gpuNodes: 1}.runAs(t, name, func(g *gpuFleet) {
			start(g)
			var seen []string
			wasDown := false
			for range 60 {
				g.after(10 * time.Second)
				all, ready := g.messagesAbout(0)
				seen = append(seen, fmt.Sprint(ready, rebooting.MatchString(all)))
				if ready && wasDown && rebooting.MatchString(all) {
					g.t.Fatalf("the node runs: %s", all)
				}
				wasDown = wasDown || !ready && rebooting.MatchString(all)
			}
			if !wasDown {
				g.t.Fatalf("the node was never down and Rebooting: %v", seen)
			}
		})
	}
}
