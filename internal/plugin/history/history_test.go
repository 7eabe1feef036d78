package history

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

// logEntry takes minutes before now. An outage that ends at 0 is open.
func logEntry(from, to int64, cause capacity.Cause, reason string) string {
	if to != 0 {
		to = fleettest.Now.Unix() - 60*to
	}
	return fmt.Sprintf(`{"from":%d,"to":%d,"cause":%q,"reason":%q}`, fleettest.Now.Unix()-60*from, to, cause, reason)
}

func logged(entries ...string) string {
	return withLog(`{"entries":[` + strings.Join(entries, ",") + `]}`)
}

func withLog(value string) string {
	return `nodes: [{metadata: {annotations: {fettle.dev/outages: '` + value + `'}}}]`
}

// covered returns a complete coverage, in which the given JSON members replace others.
func covered(members string) string {
	return `watchdog: {metadata: {annotations: {fettle.dev/outage-coverage: '{"from":"2025-01-01T00:00:00Z","until":"2026-01-01T11:59:57Z"` + members + `}'}}}`
}

func TestRetrospective(t *testing.T) {
	type texts = []string
	const (
		trigger    = `maintenances: [{status: {trigger: {reason: GPULost, since: "2026-01-01T11:00:00Z"}}}]`
		sameFault  = `hosts: [{status: {health: {since: "2026-01-01T11:00:00Z"}}}]`
		rebooting  = `hostWorks: [{status: {work: [{interrupt: {type: reboot}}]}}]`
		longAgo    = `maintenances: [{status: {startTime: "2025-01-01T00:00:00Z", endTime: "2025-01-02T00:00:00Z"}}]`
		restart    = `maintenances: [{status: {attempts: [{action: restartUnits}]}}]`
		thenReboot = `maintenances: [{status: {attempts: [{}, {action: reboot, startTime: "2026-01-01T11:55:00Z"}]}}]`
		down       = `nodes: [{status: {conditions: [{status: Unknown, lastTransitionTime: "2026-01-01T11:40:00Z"}]}}]`
	)
	repaired := func(more ...string) texts {
		return append(texts{fleettest.Requested, fleettest.AsRepair, trigger, fleettest.Started, fleettest.Ended}, more...)
	}
	lost := func(from, to int64) string { return logEntry(from, to, capacity.Fault, "GPULost") }
	for name, test := range map[string]struct {
		changes texts
		want    string
	}{
		"nothing":                     {nil, "0s"},
		"waiting request":             {texts{fleettest.Requested}, "0s"},
		"waiting repair":              {texts{fleettest.Requested, fleettest.AsRepair, trigger}, "0s, 1 fault 0s, 1 GPULost 0s"},
		"dry run":                     {texts{fleettest.GPULost, sameFault}, "0s, 1 fault 0s, 1 GPULost 0s"},
		"ended in a dry run":          {texts{fleettest.PastFault}, "0s, 1 fault 0s, 1 GPULost 0s"},
		"recorded with its taint":     {texts{fleettest.PastFault, logged(lost(15, 5))}, "600s, 1 fault 600s, 1 GPULost 600s"},
		"only for information":        {texts{fleettest.PastFault, fleettest.WithEntry(`class: ForInformation`)}, "0s"},
		"repeats, one with a taint":   {texts{fleettest.PastFault, fleettest.WithEntry(`repeats: 2, firstStart: "2026-01-01T09:00:00Z"`), logged(lost(50, 49))}, "60s, 3 fault 60s, 3 GPULost 60s, 3 a 60s"},
		"repeats before the period":   {texts{fleettest.PastFault, fleettest.WithEntry(`repeats: 2, firstStart: "2025-01-01T09:00:00Z"`)}, "0s, 1 fault 0s, 1 GPULost 0s"},
		"taint only":                  {texts{logged(lost(5, 4))}, "60s, 1 fault 60s, 1 GPULost 60s"},
		"short faults and a long one": {texts{logged(logEntry(59, 40, capacity.Fault, "Long"), lost(30, 29), lost(5, 4))}, "1260s, 3 fault 1260s, 1 Long 1140s, 2 GPULost 120s, 3 a 1260s"},
		"faults and a long request":   {texts{logged(logEntry(59, 40, capacity.Request, "hold"), lost(30, 29), lost(5, 4))}, "1260s, 1 request 1140s, 2 fault 120s, 2 GPULost 120s, 2 a 120s"},
		"taint around a repair":       {repaired(logged(lost(30, 1))), "1740s, 1 fault 1740s, 1 GPULost 1740s"},
		"late taint for an old fault": {texts{fleettest.GPULost, sameFault, fleettest.Tainted, logged(lost(1, 0))}, "60s, 1 fault 60s, 1 GPULost 60s"},
		"repair without a log":        {repaired(), "480s, 1 fault 480s, 1 GPULost 480s"},
		"repair of a deleted Node":    {repaired(`nodes: []`), "480s, 1 fault 480s, 1 GPULost 480s"},
		"upgrade during a repair":     {repaired(logged(lost(5, 2))), "480s, 1 fault 480s, 1 GPULost 480s"},
		"cordon later than its step":  {repaired(covered(""), logged(lost(5, 2))), "180s, 1 fault 180s, 1 GPULost 180s"},
		"step without a cordon":       {repaired(restart), "0s, 1 fault 0s, 1 GPULost 0s"},
		"cordon at the second step":   {repaired(restart, thenReboot), "180s, 1 fault 180s, 1 GPULost 180s"},
		"quarantine":                  {repaired(fleettest.Isolated, fleettest.GPULost), "600s, 1 fault 600s, 1 GPULost 600s"},
		"released":                    {repaired(fleettest.Isolated, `maintenances: [{status: {releaseTime: "2026-01-01T11:59:00Z"}}]`), "540s, 1 fault 540s, 1 GPULost 540s"},
		"fault that stayed":           {repaired(fleettest.GPULost, sameFault), "480s, 1 fault 480s, 1 GPULost 480s"},
		"fault that returned":         {repaired(fleettest.GPULost, fleettest.Tainted, logged(lost(1, 0))), "540s, 2 fault 540s, 2 GPULost 540s, 2 a 540s"},
		"failed rollout":              {texts{fleettest.Admitted, fleettest.Erroring}, "0s, 1 rollout 0s"},
		"overlap":                     {texts{fleettest.Requested, fleettest.Started, fleettest.Admitted, rebooting}, "600s, 1 request 600s, 1 rollout 0s"},
		"request on a dead node":      {texts{fleettest.Requested, fleettest.Started, down}, "1200s, 1 fault 1200s, 1 request 0s, 1 NodeNotReady 1200s"},
		"joining node":                {texts{down, `nodes: [{metadata: {creationTimestamp: "2026-01-01T11:59:00Z"}}]`}, "0s"},
		"before the period":           {repaired(longAgo), "0s"},
		"longer than the period":      {repaired(longAgo, fleettest.Isolated), "2678400s, 1 fault 2678400s, 1 GPULost 2678400s"},
	} {
		r := OfFleet(fleettest.Cluster(t, test.changes...), time.Time{})
		got := fmt.Sprintf("%ds", r.Total.OutOfServiceSeconds)
		for _, tally := range slices.Concat(r.Activities, r.Faults, r.RepeatOffenders) {
			got += fmt.Sprintf(", %d %s %ds", tally.Count, tally.Name, tally.OutOfServiceSeconds)
		}
		if got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestHistorySince(t *testing.T) {
	o := fleettest.Cluster(t, fleettest.Requested, fleettest.Started, fleettest.Ended, logged(logEntry(50, 40, capacity.Fault, "GPULost"), logEntry(10, 2, capacity.Request, "reboot")),
		`maintenances: [{status: {changedParts: [{kind: GPU, old: A, new: B, time: "2026-01-01T11:56:00Z"}]}}]`)
	for ago, want := range map[time.Duration]string{
		time.Hour:       "1080s, 2 outages, 1 Maintenances, 1 parts",
		5 * time.Minute: "180s, 1 outages, 1 Maintenances, 1 parts",
		time.Minute:     "0s, 0 outages, 0 Maintenances, 0 parts",
	} {
		from := fleettest.Now.Add(-ago)
		h := OfNode(o, "a", nil, from)
		got := fmt.Sprintf("%ds, %d outages, %d Maintenances, %d parts", OfFleet(o, from).Total.OutOfServiceSeconds, len(h.Outages), len(h.Maintenances), len(h.ChangedParts))
		if got != want {
			t.Errorf("since %s: got %s, want %s", ago, got, want)
		}
	}
}

func TestRetrospectiveNamesItsGaps(t *testing.T) {
	const earlier = `"2026-01-01T11:30:00Z"`
	dropped := withLog(fmt.Sprintf(`{"lostUntil":%d}`, fleettest.Now.Unix()-1800))
	for name, test := range map[string]struct {
		change string
		ago    time.Duration
		want   string
	}{
		"all that is kept":   {"{}", capacity.MaxAge, ""},
		"more than is kept":  {"{}", capacity.MaxAge + time.Hour, gapRetention},
		"unreadable Lease":   {"watchdog: null", time.Hour, gapNotRecorded},
		"before the upgrade": {covered(`,"from":` + earlier), time.Hour, gapNotRecorded},
		"after the upgrade":  {covered(`,"from":` + earlier), time.Minute, ""},
		"controller is down": {covered(`,"until":` + earlier), time.Minute, gapNotRecorded},
		"deleted Node":       {covered(`,"deletedUntil":` + earlier), time.Hour, gapDeleted},
		"full log":           {dropped, time.Hour, gapDropped},
		"rest of a full log": {dropped, time.Minute, ""},
		"malformed log":      {withLog("x"), time.Minute, gapDropped},
		"unrecorded start":   {fleettest.Tainted, time.Minute, gapNotRecorded},
		"unrecorded end":     {logged(logEntry(5, 0, capacity.Fault, "GPULost")), time.Minute, gapNotRecorded},
	} {
		r := OfFleet(fleettest.Cluster(t, covered(""), test.change), fleettest.Now.Add(-test.ago))
		got := ""
		for _, gap := range r.Gaps {
			got += gap.Reason
		}
		if got != test.want || r.Complete != (got == "") {
			t.Errorf("%s: got %v and complete=%t, want %q", name, r.Gaps, r.Complete, test.want)
		}
	}
}

func TestOnlyNodesThatStoppedTakingPodsAreOutOfService(t *testing.T) {
	for change, want := range map[string]int{fleettest.GPULost: 0, fleettest.Tainted: 1, logged(logEntry(5, 4, capacity.Fault, "GPULost")): 1} {
		if got := OfFleet(fleettest.Cluster(t, change), time.Time{}).Total; got.OutOfServiceNodes != want || len(got.Nodes) != 1 {
			t.Errorf("%s: got %+v, want %d out of service", change, got, want)
		}
	}
}

func TestRollbackFollowsTheVersionThatItReplaces(t *testing.T) {
	admitted := time.Unix(1000, 0)
	h := NodeHistory{Rollouts: []Interruption{
		{NodeWright: "driver", Started: admitted.Add(time.Minute)},
		{NodeWright: "other", Started: admitted.Add(time.Hour)},
	}}
	h.addLastInterruption(Interruption{NodeWright: "driver", Started: admitted})
	if got := h.Rollouts[2].Started.Sub(admitted); got != time.Minute {
		t.Errorf("the rollback starts %s after the admission, want 1m", got)
	}
}
