package history

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

func minutesAgo(minutes int) string {
	return fleettest.Now.Add(-time.Duration(minutes) * time.Minute).Format(time.RFC3339)
}

// recordEntry takes minutes before now, as logEntry does.
func recordEntry(from, to int, reason, more string) string {
	if to != 0 {
		more += fmt.Sprintf(", end: %q", minutesAgo(to))
	}
	class := "NotHardware"
	if (capacity.Why{Reason: reason}).OfHardware() {
		class = "Broken"
	} else if builtin.Reason(reason).Class == reasons.NeedsVisit {
		class = "NeedsVisit"
	}
	return fmt.Sprintf(`{check: c, reason: %s, class: %s, start: %q%s}`, reason, class, minutesAgo(from), more)
}

func withRecord(entries ...string) string {
	return `hosts: [{status: {faults: [` + strings.Join(entries, ", ") + `]}}]`
}

func describeTallies(lists ...[]Tally) string {
	var all []string
	for _, t := range slices.Concat(lists...) {
		all = append(all, fmt.Sprintf("%d %s %dm", t.Count, t.Name, t.OutOfServiceSeconds/60))
	}
	return strings.Join(all, ", ")
}

func TestVictimsOfARolloutAreNoOffenders(t *testing.T) {
	type texts = []string
	work := func(from, to int64) string { return logEntry(from, to, capacity.Rollout, "WorkInProgress") }
	failed := strings.Replace(logEntry(50, 30, capacity.Rollout, "WorkFailed"), "}", `,"work":"driver 1.1.0"}`, 1)
	rolledBack := logged(work(60, 50), failed, work(30, 20))
	unloaded := recordEntry(55, 22, "DriverNotLoaded", "")
	for name, test := range map[string]struct {
		changes texts
		want    string
	}{
		"rolled back":        {texts{rolledBack, withRecord(unloaded)}, "1 rollout 40m, 1 driver 1.1.0 40m"},
		"recorded by 0.5.0":  {texts{logged(work(60, 50), logEntry(50, 30, capacity.Fault, "WorkFailed"), work(30, 20)), withRecord(unloaded)}, "1 rollout 40m, 1 (not recorded) 40m"},
		"driver loses GPUs":  {texts{rolledBack, withRecord(unloaded, recordEntry(54, 22, "GPULost", ""))}, "1 rollout 40m, 1 driver 1.1.0 40m"},
		"GPU stays lost":     {texts{rolledBack, withRecord(recordEntry(54, 0, "GPULost", ""))}, "1 rollout 40m, 1 fault 0m, 1 driver 1.1.0 40m, 1 a 0m"},
		"GPU fails later":    {texts{rolledBack, withRecord(recordEntry(40, 25, "GPULost", ""))}, "1 rollout 40m, 1 fault 0m, 1 driver 1.1.0 40m, 1 a 0m"},
		"fault from before":  {texts{rolledBack, withRecord(recordEntry(70, 22, "DriverNotLoaded", ""))}, "1 rollout 40m, 1 fault 0m, 1 driver 1.1.0 40m, 1 a 0m"},
		"sound rollout":      {texts{logged(work(60, 20)), withRecord(unloaded)}, "1 rollout 40m"},
		"GPU fails in drain": {texts{logged(work(60, 20)), withRecord(recordEntry(55, 22, "GPULost", ""))}, "1 rollout 40m, 1 fault 0m, 1 a 0m"},
		"fan fails in drain": {texts{logged(work(60, 20)), withRecord(recordEntry(55, 22, "FanRedundancyLost", ""))}, "1 rollout 40m, 1 fault 0m, 1 a 0m"},
		"uncordoned with the damage": {
			texts{logged(work(60, 50), failed, logEntry(30, 10, capacity.Fault, "DriverNotLoaded")), withRecord(recordEntry(55, 10, "DriverNotLoaded", ""))},
			"1 rollout 50m, 1 driver 1.1.0 50m",
		},
		"same fault later": {
			texts{rolledBack, withRecord(recordEntry(5, 4, "DriverNotLoaded", fmt.Sprintf(", repeats: 1, firstStart: %q", minutesAgo(55))))},
			"1 rollout 40m, 1 fault 0m, 1 driver 1.1.0 40m, 1 a 0m",
		},
		"failed without a cordon": {texts{fleettest.Admitted, fleettest.Erroring, withRecord(recordEntry(1, 0, "DriverNotLoaded", ""))}, "1 rollout 0m, 1 w 0m"},
		"failed request": {
			texts{fleettest.Requested, fleettest.Started, fleettest.Ended, fleettest.Isolated, logged(logEntry(2, 1, capacity.Fault, "WorkFailed"))}, "1 fault 9m, 1 a 9m",
		},
	} {
		r := OfFleet(fleettest.Cluster(t, test.changes...), time.Time{})
		if got := describeTallies(r.Activities, r.BadRollouts, r.FaultyNodes); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestLateFaultsCountAsThoseThatHaltARollout(t *testing.T) {
	fault := logEntry(40, 30, capacity.Fault, "GPULost")
	late := logged(logEntry(60, 50, capacity.Rollout, "WorkInProgress"), fault)
	for name, test := range map[string]struct {
		logs []string
		want string
	}{
		"two nodes":           {[]string{late, late}, "2 fault 20m, 2 rollout 20m"},
		"three nodes":         {[]string{late, late, late}, "3 rollout 60m"},
		"untouched nodes too": {[]string{late, late, late, logged(fault), logged(fault)}, "5 fault 50m, 3 rollout 30m"},
	} {
		o := &fleet.Objects{Now: fleettest.Now}
		for i, log := range test.logs {
			o.Nodes = append(o.Nodes, fleettest.Cluster(t, log, fmt.Sprintf(`nodes: [{metadata: {name: n%d}}]`, i)).Nodes...)
		}
		if got := describeTallies(OfFleet(o, time.Time{}).Activities); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

const twoGPUs = `hosts: [{status: {hardware: {gpus: [{model: H100, devices: [{address: g0, serial: new}, {address: g1, serial: S1}]}]}}}]`

func TestGPUHoursAreDividedAtMidnight(t *testing.T) {
	const day = 24 * 60
	o := fleettest.Cluster(t, twoGPUs, covered(`,"from":"2025-12-29T06:00:00Z"`),
		logged(logEntry(day+13*60, day+10*60, capacity.Fault, "GPULost"), logEntry(60, 30, capacity.Request, "reboot")))
	r := OfFleet(o, time.Time{})
	got := map[string]map[capacity.Cause]int64{}
	for _, d := range r.Days {
		got[d.Date] = d.GPUSeconds
	}
	want := map[string]map[capacity.Cause]int64{"2025-12-29": {}, "2025-12-30": {"fault": 2 * 3600}, "2025-12-31": {"fault": 4 * 3600}, "2026-01-01": {"request": 3600}}
	if diff := cmp.Diff(want, got); diff != "" || r.Total.GPUSeconds != 7*3600 || fleet.Timestamp(r.RecordedSince) != "2025-12-29T06:00:00Z" {
		t.Errorf("%d seconds since %s (-want +got):\n%s", r.Total.GPUSeconds, r.RecordedSince, diff)
	}
	if short := OfFleet(o, fleettest.Now.Add(-45*time.Minute)); len(short.Days) != 1 || short.Days[0].GPUSeconds["request"] != 1800 || !short.RecordedSince.Equal(r.RecordedSince) {
		t.Errorf("the last 45 minutes: got %+v", short)
	}
}

func TestPartsAndNodesThatFailMostOften(t *testing.T) {
	r := OfFleet(fleettest.Cluster(t, twoGPUs, withRecord(
		recordEntry(300, 290, "GPULost", ", part: g0, serial: old"),
		recordEntry(299, 290, "GPUFellOffTheBus", ", part: g0, serial: old"),
		recordEntry(200, 190, "XidFatal", fmt.Sprintf(", part: g1, serial: S1, repeats: 2, firstStart: %q", minutesAgo(500))),
		recordEntry(100, 90, "FanFailed", ", part: FAN1"),
		recordEntry(50, 40, "FanFailed", ", part: FAN3, endedBy: Silenced"),
		recordEntry(20, 10, "DriverNotLoaded", ", part: nvidia"),
	)), time.Time{})
	var got []string
	for _, p := range slices.Concat(r.Parts, r.PartModels) {
		got = append(got, fmt.Sprint(p.Count, " ", p.Name, " ", p.Reasons))
	}
	want := []string{
		"3 GPU S1 [XidFatal]", "1 FAN1 [FanFailed]", "1 GPU old [GPUFellOffTheBus GPULost]",
		"4 GPU: H100 [GPUFellOffTheBus GPULost XidFatal]", "1 other parts [FanFailed]",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("parts (-want +got):\n%s", diff)
	}
	if got := describeTallies(r.RepeatOffenders); got != "6 a 0m" {
		t.Errorf("got %q, want 6 failures, because two faults began together, and one was silenced", got)
	}
}

func TestFailedPartsCountAlthoughTheNodeStaysOpen(t *testing.T) {
	type texts = []string
	spare := func(from, to int, more string) string {
		return recordEntry(from, to, "FanRedundancyLost", ", part: "+more)
	}
	for name, test := range map[string]struct {
		record      texts
		node, parts string
	}{
		"a replaced fan":        {texts{spare(300, 100, "FAN1")}, "1 a 0m", "1 FAN1"},
		"a fan that waits":      {texts{spare(300, 0, "FAN1")}, "1 a 0m", "1 FAN1"},
		"one fan after another": {texts{spare(300, 200, "FAN1"), spare(100, 50, "FAN2")}, "2 a 0m", "1 FAN2, 1 FAN1"},
		"the same slot again":   {texts{spare(100, 50, fmt.Sprintf("FAN1, repeats: 2, firstStart: %q", minutesAgo(900)))}, "3 a 0m", "3 FAN1"},
		"a false alarm":         {texts{spare(300, 100, "FAN1, endedBy: Silenced")}, "", ""},
		"a disk of a mirror":    {texts{recordEntry(300, 100, "ArrayDegraded", ", part: md0")}, "1 a 0m", "1 md0"},
		"a second fan fails later": {
			texts{spare(300, 50, "FAN1"), recordEntry(100, 50, "FanFailed", ", part: FAN1"), recordEntry(100, 50, "FanFailed", ", part: FAN2")}, "2 a 0m", "1 FAN1, 1 FAN2",
		},
	} {
		r := OfFleet(fleettest.Cluster(t, withRecord(test.record...)), time.Time{})
		var parts []string
		for _, p := range r.Parts {
			parts = append(parts, fmt.Sprint(p.Count, " ", p.Name))
		}
		if node := describeTallies(r.FaultyNodes); node != test.node || strings.Join(parts, ", ") != test.parts || r.Total.OutOfServiceNodes > 0 {
			t.Errorf("%s: got %q, %q and %d nodes out of service, want %q and %q", name, node, parts, r.Total.OutOfServiceNodes, test.node, test.parts)
		}
	}
}
