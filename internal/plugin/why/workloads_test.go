package why

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
	"github.com/fettle-dev/fettle/internal/plugin/history"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
)

func TestWorkloadOfAFaultIsNamed(t *testing.T) {
	type texts = []string
	const (
		job      = "Job team/train"
		recorded = `hosts: [{status: {workloads: [{workload: {kind: Job, namespace: team, name: train}, check: gpu, reason: GPULost, part: g0, start: "2026-01-01T11:45:00Z"}]}}]`
		trigger  = `maintenances: [{status: {trigger: {check: gpu, reason: GPULost, subjects: [g0], since: "2026-01-01T11:45:00Z"}}}]`
	)
	open := fleettest.WithEntry(`end: null, endedBy: ""`)
	relapse := fleettest.WithEntry(`start: "2026-01-01T11:59:00Z", firstStart: "2026-01-01T11:45:00Z", repeats: 1, pods: []`)
	next := func(part string) string {
		return `hosts: [{status: {faults: [{}, {check: gpu, reason: GPUMissing, part: ` + part + `, class: Broken, start: "2026-01-01T11:58:00Z"}],
  health: {checks: [{reason: GPUMissing, subjects: [` + part + `], since: "2026-01-01T11:58:00Z"}]}}}]`
	}
	for name, test := range map[string]struct {
		changes texts
		// rows has the workloads of each listed fault.
		current, earlier, rows string
	}{
		"open":                       {texts{recorded, fleettest.GPULost, open}, job, "", job},
		"inferred":                   {texts{recorded, `hosts: [{status: {workloads: [{inferred: true}]}}]`, fleettest.GPULost, open}, job + " (possibly)", "", job + " (possibly)"},
		"only the pod is known":      {texts{fleettest.GPULost, open}, "Pod team/train-x", "", "Pod team/train-x"},
		"cured":                      {texts{recorded}, "", job, job},
		"cured by a repair":          {texts{recorded, fleettest.Requested, fleettest.AsRepair, fleettest.Started, fleettest.Ended, trigger}, "", job, job},
		"hidden by a reboot":         {texts{recorded, fleettest.Requested, fleettest.AsRepair, fleettest.Started, trigger}, job, "", job},
		"back within its repair":     {texts{recorded, fleettest.Requested, fleettest.AsRepair, fleettest.Started, trigger, open, relapse}, job, "", job},
		"back after its repair":      {texts{recorded, fleettest.Requested, fleettest.AsRepair, fleettest.Started, fleettest.Ended, trigger, open, relapse}, "", job, job + ";"},
		"back without a repair":      {texts{recorded, open, relapse}, "", job, ""},
		"a new reason":               {texts{recorded, fleettest.GPULost, next("g0")}, job, job, job + ";"},
		"a fault of another GPU":     {texts{recorded, fleettest.GPULost, next("g1")}, "", job, job + ";"},
		"a fault of the new part":    {texts{recorded, fleettest.GPULost, fleettest.WithEntry(`endedBy: PartReplaced`), next("g0")}, "", job, job + ";"},
		"a much later fault":         {texts{recorded, fleettest.GPULost, fleettest.WithEntry(`end: "2026-01-01T11:46:00Z"`), next("g0")}, "", job, job + ";"},
		"the Host of a deleted Node": {texts{recorded, fleettest.GPULost, open, `hosts: [{spec: {nodeUID: old}}]`}, "", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			o := fleettest.Cluster(t, append(texts{fleettest.PastFault, fleettest.WithEntry(`pods: [team/train-x]`)}, test.changes...)...)
			names := func(incidents []tickets.Incident) (all string) {
				for _, in := range incidents {
					all += strings.Join(in.Workloads.Names(), ",")
				}
				return all
			}
			if ticket := tickets.Of(o, "a", "", advice.Hints{}); names(ticket.Faults) != test.current || names(ticket.EarlierFaults) != test.earlier {
				t.Errorf("the ticket has %q, and earlier %q", names(ticket.Faults), names(ticket.EarlierFaults))
			}
			var rows []string
			for _, f := range history.OfNode(o, "a", nil, time.Time{}).Faults {
				rows = append(rows, strings.Join(f.Workloads.Names(), ","))
			}
			if strings.Join(rows, ";") != test.rows {
				t.Errorf("the history has %q", rows)
			}
			why, _ := Node(o, "a", advice.Hints{})
			line := test.current + " had the GPU during GPULost on g0"
			facts := BriefOf(o, &o.Summarize()[0], &why).Progress
			if want := test.current != ""; strings.Contains(why.flat(), line) != want || slices.Contains(facts, fleet.Fact{Label: "Workload", Text: line}) != want {
				t.Errorf("the brief has %v, and why is %s", facts, why.flat())
			}
		})
	}
}
