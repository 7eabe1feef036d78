package fleet

import (
	"fmt"
	"testing"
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
		"waits for its turn in a rollout": {texts{idle}, texts{"!findings", "has not started", "other nodes"}},
		"fault without a repair":          {texts{withHardware, gpuLost, namesGPU}, texts{"[{verdict:Unhealthy,reason:GPULost", "serial GPU-NOW"}},
		"policy in dry run":               {texts{gpuLost, repairPolicy, `repairPolicies: [{spec: {mode: DryRun}}]`}, texts{"GPULost", "dry run"}},
		"quarantine names its fault once": {inQuarantine(emptied), texts{"GPULost", "!},{verdict", "reboot: NotVerified", "technician", "no pod remains"}},
		"reboot hides the fault":          {inQuarantine(withEvidence, passes), texts{"GPULost", "it is gone", "GPU-THEN"}},
		"part was replaced":               {inQuarantine(withEvidence, passes, replaced), texts{"!findings", "label:Parts"}},
		"quarantined and down":            {inQuarantine(withEvidence, silent, kubeletSilent), texts{"GPULost", "verdict:NotReady", "!check old"}},
		"quarantined but uncordoned":      {inQuarantine(emptied, `nodes: [{spec: {unschedulable: false}}]`), texts{"pods can run", "!no pod remains"}},
		"unreadable Maintenances":         {texts{onlyNode}, texts{"verdict:Quarantined", "a fan"}},
		"successor of a faulty node":      {inQuarantine(withEvidence, lostItsNode, newNode, passes), texts{"!GPULost"}},
		"silent agent":                    {texts{silent}, texts{"[{verdict:Silent", "!check old"}},
		"down with a lesser fault":        {texts{degraded, kubeletSilent}, texts{"[{verdict:NotReady"}},
		"tainted by a rule":               {texts{tainted, networkDown}, texts{"CNIConfigMissing", "requires fettle.dev/NetworkReady"}},
		"tainted for a check":             {texts{tainted, networkDown, degraded}, texts{"check cni", "!},{verdict"}},
		"failing condition, no taint":     {texts{networkDown}, texts{"reason:CNIConfigMissing"}},
		"cordoned":                        {texts{`nodes: [{spec: {unschedulable: true}}]`}, texts{"!findings", "not set by Fettle"}},
		"requested reboot":                {texts{requested, started, ownCordon}, texts{"!findings", "Working", "firmware"}},
	} {
		t.Run(name, func(t *testing.T) {
			o := cluster(t, test.changes...)
			why, _ := o.WhyNode("a", hints)
			inOrder(t, asJSON(t, o.Brief(&o.Summarize()[0], &why)), test.want...)
		})
	}
}

func TestFailingConditions(t *testing.T) {
	o := cluster(t, `rules: [{spec: {conditions: [{type: KernelDeadlock, requiredStatus: "False"}]}}]`, `nodes: [{status: {conditions: [
  {status: Unknown}, {}, {type: fettle.dev/Healthy, status: "False"}, {type: MemoryPressure, status: "False"}, {type: DiskPressure, status: "True"},
  {type: KernelDeadlock, status: "True"}, {type: Drained, status: "True"}, {type: nodewright.nvidia.com/w/Erroring, status: "True"},
  {type: nodewright.nvidia.com/v/Erroring, status: "False"}]}}]`)
	inOrder(t, fmt.Sprint(o.FailingConditions(&o.Nodes[0])), "[Ready fettle.dev/Healthy DiskPressure KernelDeadlock nodewright.nvidia.com/w/Erroring]")
}

func TestWhyDoesNotAdviseTheStepThatRuns(t *testing.T) {
	why, _ := cluster(t, gpuLost, repairPolicy, requested, asRepair, started, ownCordon).WhyNode("a", hints)
	inOrder(t, why.flat(), "search dmesg", "!power-cycle")
}
