package inspect

import (
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
	"github.com/fettle-dev/fettle/internal/plugin/history"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

func TestSince(t *testing.T) {
	now := time.Date(2020, 3, 2, 0, 0, 0, 0, time.UTC)
	for text, hours := range map[string]float64{"90m": 1.5, "1.5h": 1.5, "1d12h": 36, "1w": 168, "2020-03-01": 24, "2020-03-01T08:00:00+02:00": 18,
		"Sun 06:00 UTC": 18, "1 Mar 2020 06:00:00 GMT": 18, now.Add(-time.Hour).Local().Format("2006-01-02 15:04"): 1} {
		var s since
		if err := s.Set(text); err != nil || now.Sub(s.from(now)).Hours() != hours {
			t.Errorf("%s: got %s and error %v", text, s.from(now), err)
		}
	}
	for _, text := range []string{"", "0", "7", "-1h", "1ms", "yesterday", "9999-01-01", "0001-01-01", "99999999999d"} {
		if new(since).Set(text) == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}

func TestHistoryOfTheFleetCovers31DaysByDefault(t *testing.T) {
	now := time.Date(2020, 3, 2, 0, 0, 0, 0, time.FixedZone("CET", 3600))
	if r := history.OfFleet(&fleet.Objects{Now: now}, new(since).from(now)); now.Sub(r.From) != 31*24*time.Hour {
		t.Errorf("the period starts at %s", r.From)
	}
}

func TestOnlyACompleteSumIsATotal(t *testing.T) {
	for _, complete := range []bool{true, false} {
		var out strings.Builder
		printRetrospective(session.New(session.DefaultProgram, strings.NewReader(""), &out, &out), &history.Retrospective{Complete: complete, Total: history.Tally{Count: 1}})
		if strings.Contains(out.String(), "total") != complete {
			t.Errorf("complete=%t: got %s", complete, &out)
		}
	}
}

func TestHistoryShowsHowAndWhenAQuarantineEnded(t *testing.T) {
	const ended = `status: {startTime: "2026-01-01T00:00:00Z", releaseTime: "2026-01-01T05:00:00Z", releaseReason: Released}`
	for change, want := range map[string]string{
		`spec: {released: true}`:                         "5h Quarantined (released)",
		`spec: {released: true, cancelled: true}`:        "5h Quarantined (released by force)",
		`status: {releaseReason: PartReplaced}`:          "5h Quarantined (part replaced)",
		`status: {releaseReason: Recovered}`:             "5h Quarantined (recovered)",
		`status: {releaseTime: null, releaseReason: ""}`: "9h Quarantined",
	} {
		var out strings.Builder
		history := history.NodeHistory{Maintenances: []fleet.Maintenance{fleet.SummarizeMaintenance(fleettest.Maintenance("m", quarantinedReboot, ended, change))}}
		printHistory(session.New(session.DefaultProgram, strings.NewReader(""), &out, &out), "a", history, time.Date(2026, 1, 1, 9, 0, 0, 0, time.UTC))
		if got := strings.Join(strings.Fields(out.String()), " "); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", change, got, want)
		}
	}
}
