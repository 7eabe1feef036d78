package inspect

import (
	"os"
	"strings"
	"testing"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/history"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/test/pty"
)

func TestFaultListIsCompleteOnEveryTerminal(t *testing.T) {
	t.Setenv("NO_COLOR", "1")
	now := time.Date(2026, 1, 8, 0, 0, 0, 0, time.UTC)
	start := now.Add(-5 * time.Hour)
	rule := func(outcome history.RuleOutcome) []history.RuleMatch {
		return []history.RuleMatch{{Policy: "default", Rule: "gpu-reboot", Steps: []fettlev1alpha1.StepAction{fettlev1alpha1.StepReboot}, ForSeconds: 600, Outcome: outcome}}
	}
	repair := &fleet.Maintenance{Policy: "default", Rule: "gpu-broken", Phase: fettlev1alpha1.MaintenanceQuarantined}
	list := &history.FaultList{From: now.AddDate(0, 0, -7), Until: now, RecordedSince: now.AddDate(0, 0, -3), Omitted: 2, Faults: []*history.Fault{
		{Node: "gpu-1", Reason: "XidFatal", Parts: []string{"0000:1b:00.0"}, Start: start, DurationSeconds: 60, UnknownSince: now, Repair: repair, OutOfServiceSeconds: 600},
		{Node: "gpu-2", Reason: "FanFailed", Parts: []string{"a\t\x1b[2J"}, Start: start, Repeats: 2, Silenced: true},
		{Node: "gpu-3", Reason: "NVLinkDown", Start: start, Incident: 1, DurationSeconds: 60, End: now, Rules: rule(history.RuleNotDue)},
		{Node: "gpu-4", Reason: "NVLinkDown", Start: start, Incident: 1, DurationSeconds: 900, Rules: rule(history.RuleWouldRepair)},
		{Node: "gpu-5", Reason: "NVLinkDown", Start: start, Incident: 1, DurationSeconds: 900, Rules: rule(history.RuleWouldRepair)},
	}}
	var piped strings.Builder
	printFaultList(session.New(session.DefaultProgram, strings.NewReader(""), &piped, &piped), list)
	for _, want := range []string{
		"gpu-1 XidFatal 0000:1b:00.0 5h 60s Unknown default/gpu-broken: Quarantined; no new pods for 10m",
		`gpu-2 FanFailed (x3) a \u001b[2J 5h 0s Open silenced`,
		"3 nodes NVLinkDown - 5h 15m 2 open incident on gpu-3, gpu-4, gpu-5:", "only after 10m on 1 node; would reboot (default/gpu-reboot) on 2 nodes",
		"5 faults on 5 nodes in the last 7d; 4 open", "--all adds 2 faults", "back to 2026-01-05T00:00:00Z (3d)",
	} {
		if !strings.Contains(session.OneLine(piped.String()), want) {
			t.Errorf("no %q in:\n%s", want, &piped)
		}
	}
	list.Faults[0].Workloads = fleet.Workloads{{Workload: fettlev1alpha1.Workload{Kind: "Deployment", Namespace: "research", Name: "inference"}}}
	piped.Reset()
	printFaultList(session.New(session.DefaultProgram, strings.NewReader(""), &piped, &piped), list)
	for _, width := range []int{60, 80, 120} {
		shown := pty.Capture(t, width, func(terminal *os.File) {
			printFaultList(session.New(session.DefaultProgram, strings.NewReader(""), terminal, terminal), list)
		})
		pty.AssertFits(t, shown, piped.String(), width)
	}
}
