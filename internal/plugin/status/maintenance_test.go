package status

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func TestStatusProblemsOfRepairs(t *testing.T) {
	type texts = []string
	second := `maintenances: [{}, {metadata: {name: other}, spec: {nodeName: b}, status: {waitingFor: {reason: Approval}}}]`
	for name, test := range map[string]struct {
		changes texts
		want    string
	}{
		"a node in repair":  {texts{fleettest.GPULost, fleettest.RepairPolicy, fleettest.Requested, fleettest.AsRepair, fleettest.Started}, ""},
		"a node on hold":    {texts{fleettest.Requested, fleettest.Started, fleettest.AsHold, fleettest.OwnCordon, fleettest.Silent, fleettest.WaitsWith("OnHold", "AwaitsRelease", "")}, ""},
		"a closed window":   {texts{fleettest.Frozen, fleettest.Requested, fleettest.WaitsWith("Waiting", "WindowClosed", "")}, ""},
		"terminating pods":  {texts{fleettest.Requested, fleettest.Started, fleettest.WaitsWith("Draining", "Draining", "")}, ""},
		"a protected pod":   {texts{fleettest.Requested, fleettest.Started, fleettest.WaitsWith("Draining", "NonInterruptPodsRunning", "")}, ""},
		"a blocked drain":   {texts{fleettest.Requested, fleettest.Started, fleettest.WaitsWith("Draining", "PodDisruptionBudget", "")}, "maintenance/m PodDisruptionBudget"},
		"approval":          {texts{fleettest.GPULost, fleettest.Requested, fleettest.AsRepair, fleettest.WaitsWith("Waiting", "Approval", "")}, "maintenance/m Approval, node a GPULost"},
		"just approved":     {texts{fleettest.Requested, fleettest.WaitsWith("Waiting", "Approval", ""), `maintenances: [{spec: {approved: true}}]`}, ""},
		"two approvals":     {texts{fleettest.Requested, fleettest.WaitsWith("Waiting", "Approval", ""), second}, "2 Maintenances Approval"},
		"a spent budget":    {texts{fleettest.Requested, fleettest.WaitsWith("Waiting", "BudgetSpent", "")}, "maintenance/m BudgetSpent"},
		"a budget in use":   {texts{fleettest.Requested, fleettest.Started, `maintenances: [{}, {status: {waitingFor: {reason: BudgetSpent}}}]`}, ""},
		"a halt":            {texts{fleettest.RepairPolicy, fleettest.RuleHalted, fleettest.Requested, fleettest.Started, fleettest.Ended, fleettest.Isolated}, "repairpolicy/p RuleHalted, node a StepsFailed"},
		"a released node":   {texts{fleettest.Requested, fleettest.Started, fleettest.Ended, fleettest.Isolated, `maintenances: [{status: {releaseTime: "2026-01-01T11:59:00Z"}}]`}, ""},
		"a storm":           {texts{fleettest.RepairPolicy, fleettest.PoolStorm}, "repairpolicy/p Storm"},
		"a storm in a test": {texts{fleettest.RepairPolicy, fleettest.PoolStorm, `repairPolicies: [{spec: {mode: DryRun}}]`}, ""},
		"an invalid window": {texts{`policy: {spec: {windows: [{name: w, start: "22:00", timeZone: Mars/Olympus}]}}`}, "window/w Invalid"},
	} {
		var got []string
		for _, p := range Of(fleettest.Cluster(t, test.changes...), fleettest.Hints).Problems {
			got = append(got, p.Subject+" "+p.Reason)
		}
		if strings.Join(got, ", ") != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestUnreadableRepairsDoNotHideAMissingLeader(t *testing.T) {
	o := fleettest.Cluster(t, `leader: null`)
	if o.RepairsUnread = errors.New("forbidden"); ControllerProblem(o, fleettest.Hints) == nil {
		t.Error("no problem is reported")
	}
}

func TestWindowsGroupTheNodes(t *testing.T) {
	o := fleettest.Cluster(t, `nodes: [{}, {metadata: {name: b}}, {metadata: {name: c}}]`, `policy: {spec: {windows: [
  {name: day, start: "10:00", duration: 4h, nodeSelector: {matchLabels: {pool: gpu}}},
  {name: night, start: "22:00", duration: 4h, timeZone: Europe/Berlin}]}}`)
	const want = "[closed for 2 nodes: the window night opens at 2026-01-01T21:00:00Z open for 1 node, at least until 2026-01-01T14:00:00Z]"
	if got := fmt.Sprint(Windows(o)); got != want {
		t.Errorf("got %s", got)
	}
}

func TestStatusNamesExpiredRequests(t *testing.T) {
	type texts = []string
	const rebooted = `nodes: [{status: {nodeInfo: {bootID: second}}}]`
	later := func(reason string) string {
		return `maintenances: [{}, {metadata: {name: later, creationTimestamp: "2026-01-01T11:59:00Z"}, spec: {nodeName: a, reason: ` + reason + `, steps: [{reboot: {}}]}}]`
	}
	const onTwoNodes = `{nodes: [{}, {metadata: {name: b, uid: b}}], maintenances: [{}, {spec: {nodeName: b, reason: firmware, steps: [{reboot: {}}]},
  status: {nodeUID: b, reason: Expired, endTime: "2026-01-01T11:58:00Z"}}]}`
	const listed = `the reboot for "firmware" expired without running on a`
	for name, test := range map[string]struct {
		changes texts
		want    string
	}{
		"expired":               {nil, listed},
		"on two nodes":          {texts{onTwoNodes}, listed + ", b"},
		"rebooted since":        {texts{rebooted}, ""},
		"a hold, then a reboot": {texts{fleettest.AsHold, rebooted}, `the hold for "firmware" expired without running on a`},
		"repeated":              {texts{later("firmware")}, ""},
		"another request":       {texts{later("kernel")}, listed},
		"a week ago":            {texts{`maintenances: [{status: {endTime: "2025-12-25T12:00:00Z"}}]`}, ""},
		"a new Node":            {texts{fleettest.NewNode}, ""},
		"a repair":              {texts{fleettest.AsRepair}, ""},
		"cancelled":             {texts{`maintenances: [{status: {reason: Requested}}]`}, ""},
	} {
		got := ""
		for _, p := range Of(fleettest.Cluster(t, append(texts{fleettest.Requested, fleettest.ExpiredRequest}, test.changes...)...), fleettest.Hints).Problems {
			if p.Reason == "Expired" {
				got += p.Message
			}
		}
		if got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
