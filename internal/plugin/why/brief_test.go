package why

import (
	"fmt"
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func TestBrief(t *testing.T) {
	type texts = []string
	const (
		passes   = `hosts: [{status: {health: {status: Healthy, checks: []}}}]`
		degraded = `hosts: [{status: {health: {status: Degraded, reason: CNIConfigMissing, checks: [{check: cni, status: degraded, reason: CNIConfigMissing}]}}}]`
		replaced = `maintenances: [{status: {changedParts: [{kind: GPU, address: "0000:10:00.0", old: GPU-THEN, new: GPU-NOW, faulty: true}]}}]`
		onlyNode = `nodes: [{status: {conditions: [{}, {}, {type: repair.fettle.dev/Quarantined, status: "True", reason: Quarantined, message: a fan}]}}]`
	)
	for name, test := range map[string]struct{ changes, want texts }{
		"healthy":                         {nil, texts{"{}"}},
		"waits for its turn in a rollout": {texts{fleettest.Idle}, texts{"!findings", "has not started", "other nodes"}},
		"fault without a repair":          {texts{fleettest.WithHardware, fleettest.GPULost, fleettest.NamesGPU}, texts{"[{verdict:Unhealthy,reason:GPULost", "serial GPU-NOW"}},
		"policy in dry run":               {texts{fleettest.GPULost, fleettest.RepairPolicy, `repairPolicies: [{spec: {mode: DryRun}}]`}, texts{"GPULost", "dry run"}},
		"quarantine names its fault once": {fleettest.InQuarantine(fleettest.Emptied), texts{"GPULost", "!},{verdict", "reboot: NotVerified", "technician", "safe to switch off: only"}},
		"reboot hides the fault":          {fleettest.InQuarantine(fleettest.WithEvidence, passes), texts{"GPULost", "it is gone", "GPU-THEN"}},
		"part was replaced":               {fleettest.InQuarantine(fleettest.WithEvidence, passes, replaced), texts{"!findings", "label:Parts"}},
		"quarantined and down":            {fleettest.InQuarantine(fleettest.WithEvidence, fleettest.Silent, fleettest.KubeletSilent), texts{"GPULost", "verdict:NotReady", "!check old"}},
		"quarantined but uncordoned":      {fleettest.InQuarantine(fleettest.Emptied, `nodes: [{spec: {unschedulable: false}}]`), texts{"pods can run", "!safe to switch off: only"}},
		"unreadable Maintenances":         {texts{onlyNode}, texts{"verdict:Quarantined", "a fan"}},
		"successor of a faulty node":      {fleettest.InQuarantine(fleettest.WithEvidence, fleettest.LostItsNode, fleettest.NewNode, passes), texts{"!GPULost"}},
		"silent agent":                    {texts{fleettest.Silent}, texts{"[{verdict:Silent", "!check old"}},
		"down with a lesser fault":        {texts{degraded, fleettest.KubeletSilent}, texts{"[{verdict:NotReady"}},
		"tainted by a rule":               {texts{fleettest.Tainted, fleettest.NetworkDown}, texts{"CNIConfigMissing", "requires fettle.dev/NetworkReady"}},
		"tainted for a check":             {texts{fleettest.Tainted, fleettest.NetworkDown, degraded}, texts{"check cni", "!},{verdict"}},
		"failing condition, no taint":     {texts{fleettest.NetworkDown}, texts{"reason:CNIConfigMissing"}},
		"tested":                          {texts{fleettest.GPUsPassed}, texts{"!findings", "label:GPU test,text:Passed at 2025-12-24"}},
		"cordoned":                        {texts{`nodes: [{spec: {unschedulable: true}}]`}, texts{"!findings", "not set by Fettle"}},
		"planned reboot":                  {texts{fleettest.Requested, `maintenances: [{status: {waitingFor: {reason: Scheduled}}}]`}, texts{"{}"}},
		"requested reboot":                {texts{fleettest.Requested, fleettest.Started, fleettest.OwnCordon}, texts{"!findings", "Working", "firmware"}},
	} {
		t.Run(name, func(t *testing.T) {
			o := fleettest.Cluster(t, test.changes...)
			why, _ := Node(o, "a", fleettest.Hints)
			fleettest.InOrder(t, fleettest.AsJSON(t, BriefOf(o, &o.Summarize()[0], &why)), test.want...)
		})
	}
}

func TestFailingConditions(t *testing.T) {
	o := fleettest.Cluster(t, `rules: [{spec: {conditions: [{type: KernelDeadlock, requiredStatus: "False"}]}}]`, `nodes: [{status: {conditions: [
  {status: Unknown}, {}, {type: fettle.dev/Healthy, status: "False"}, {type: MemoryPressure, status: "False"}, {type: DiskPressure, status: "True"},
  {type: KernelDeadlock, status: "True"}, {type: Drained, status: "True"}, {type: nodewright.nvidia.com/w/Erroring, status: "True"},
  {type: nodewright.nvidia.com/v/Erroring, status: "False"}]}}]`)
	fleettest.InOrder(t, fmt.Sprint(FailingConditions(o, &o.Nodes[0])), "[Ready fettle.dev/Healthy DiskPressure KernelDeadlock nodewright.nvidia.com/w/Erroring]")
}

func TestWhyDoesNotAdviseTheStepThatRuns(t *testing.T) {
	why, _ := Node(fleettest.Cluster(t, fleettest.GPULost, fleettest.RepairPolicy, fleettest.Requested, fleettest.AsRepair, fleettest.Started, fleettest.OwnCordon), "a", fleettest.Hints)
	fleettest.InOrder(t, why.flat(), "search dmesg", "!power-cycle")
}
