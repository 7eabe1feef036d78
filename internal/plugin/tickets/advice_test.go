package tickets

import (
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func TestTasksOfATicket(t *testing.T) {
	type texts = []string
	const (
		lost = `{check: gpu, status: fatal, reason: GPULost, subjects: ["0000:10:00.0"]}`
		worn = `{check: memory, status: fatal, reason: RowRemapFailed, subjects: ["0000:10:00.0"]}`
		fan  = `{check: bmc, status: degraded, reason: FanFailed, subjects: [FAN3]}`
	)
	for name, test := range map[string]struct{ changes, want texts }{
		"nothing tried":        {texts{fleettest.GPULost}, texts{"action:drain the node and reboot", "replace the GPU", "diagnosis:search dmesg"}},
		"a reboot waits":       {fleettest.ClosedFor("MaxActive"), texts{"action:wait for", "replace the GPU"}},
		"a reboot has failed":  {fleettest.InQuarantine(), texts{"action:reseat or replace", "GPU-NOW"}},
		"deleted node":         {fleettest.InQuarantine(fleettest.WithEvidence, fleettest.LostItsNode, fleettest.NoNode), texts{"action:reseat or replace", "GPU-THEN"}},
		"verification":         {fleettest.InQuarantine(`maintenances: [{spec: {released: true}}]`), texts{"null"}},
		"incident":             {fleettest.InQuarantine(fleettest.InIncident), texts{"action:look for a common cause"}},
		"dead node":            {texts{fleettest.Silent, fleettest.LongDead}, texts{"action:check the host's power"}},
		"two checks, one part": {texts{fleettest.Reporting(lost + "," + worn)}, texts{"action:replace the GPU", "!GPULost"}},
		"two parts":            {texts{fleettest.WithHardware, fleettest.Reporting(fan + "," + lost)}, texts{"GPU-NOW", "action:replace the fan,reason:FanFailed,subjects:[FAN3]"}},
	} {
		t.Run(name, func(t *testing.T) {
			fleettest.InOrder(t, fleettest.AsJSON(t, Of(fleettest.Cluster(t, test.changes...), "a", "", fleettest.Hints).Tasks), test.want...)
		})
	}
}

func TestTicketOfARememberedFaultEndsWithARelease(t *testing.T) {
	o := fleettest.Cluster(t, fleettest.Reporting(`{check: gpu-xid, status: fatal, reason: XidFatal}`), fleettest.Recording(`{reason: XidFatal, class: Broken, remembered: true, releaseID: x}`))
	fleettest.InOrder(t, Of(o, "a", "", fleettest.Hints).ReturnCommand, "release a")
}

func TestEarlierFaultsComeFromTheAgentsRecord(t *testing.T) {
	type texts = []string
	lost := func(fields string) string {
		return fleettest.Recording(`{check: gpu, reason: GPULost, part: "0000:10:00.0", class: Broken, ` + fields + `}`)
	}
	const (
		yesterday = `start: "2025-12-31T10:00:00Z", end: "2025-12-31T10:05:00Z", endedBy: Rebooted`
		began     = `maintenances: [{status: {trigger: {since: "2026-01-01T11:50:00Z"}}}]`
		today     = `start: "2026-01-01T11:50:00Z"`
	)
	for name, test := range map[string]struct{ changes, want texts }{
		"cured in a dry run":   {texts{lost(yesterday)}, texts{"GPULost,since:2025-12-31T10:00", "0000:10:00.0", "ended:2025-12-31T10:05:00Z,endedBy:Rebooted"}},
		"open":                 {texts{lost(today)}, texts{"!GPULost"}},
		"open again":           {texts{lost(today + `, repeats: 2, firstStart: "2025-12-30T10:00:00Z"`)}, texts{"since:2025-12-30", "times:2"}},
		"before a Maintenance": {fleettest.InQuarantine(began, fleettest.UserReleased, lost(yesterday)), texts{"Rebooted", "name:m"}},
		"of a Maintenance":     {fleettest.InQuarantine(began, fleettest.UserReleased, lost(today+`, end: "2026-01-01T11:58:00Z", endedBy: Rebooted`)), texts{"name:m", "!Rebooted"}},
	} {
		t.Run(name, func(t *testing.T) {
			fleettest.InOrder(t, fleettest.AsJSON(t, Of(fleettest.Cluster(t, test.changes...), "a", "", fleettest.Hints).EarlierFaults), test.want...)
		})
	}
}
