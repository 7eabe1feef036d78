package tickets

import (
	"slices"
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func TestTicket(t *testing.T) {
	type texts = []string
	saved := func(more ...string) texts {
		return append(texts{"cloud://then", "HOST-THEN", "reason:GPULost", "saved line", "GPU-THEN", "action:reboot"}, more...)
	}
	const passes = `hosts: [{status: {health: {status: Healthy, checks: []}}}]`
	for name, test := range map[string]struct{ changes, want texts }{
		"quarantine": {fleettest.InQuarantine(fleettest.WithEvidence, fleettest.Emptied),
			slices.Concat(texts{"waitsFor:technician,safeToSwitchOff:{status:True"}, saved("current:", "live line", "release a --wait", "!autoRelease"))},
		"dead node":               {fleettest.InQuarantine(fleettest.WithEvidence, fleettest.Silent, fleettest.KubeletSilent), saved("ready:false,reporting:false", "release a")},
		"deleted node":            {fleettest.InQuarantine(fleettest.WithEvidence, fleettest.Emptied, fleettest.LostItsNode, fleettest.NoNode), slices.Concat(texts{"state:Deleted,open:false,safeToSwitchOff:{status:Unknown"}, saved("!Command"))},
		"replaced by a step":      {fleettest.InQuarantine(fleettest.WithEvidence, fleettest.NoNode, `maintenances: [{status: {phase: Succeeded, reason: NodeReplaced}}]`), saved("earlierFaults:[]")},
		"healthy successor":       {fleettest.InQuarantine(fleettest.WithEvidence, fleettest.LostItsNode, fleettest.NewNode, passes), saved("another Node now has this name", "!-NOW")},
		"faulty successor":        {fleettest.InQuarantine(fleettest.WithEvidence, fleettest.LostItsNode, fleettest.NewNode), texts{"HOST-NOW", "GPU-NOW", "earlierFaults:", "GPU-THEN"}},
		"no evidence":             {fleettest.InQuarantine(), texts{"status:Unknown", "cloud://now", "live line", "GPU-NOW", "earlierFaults", "!evidenceTime"}},
		"no evidence and no node": {fleettest.InQuarantine(fleettest.LostItsNode, fleettest.NoNode), texts{"checks:[{check:gpu", "0000:10:00.0"}},
		"dry run":                 {texts{fleettest.WithHardware, fleettest.GPULost, fleettest.NamesGPU}, texts{"status:False", "HOST-NOW", "live line", "GPU-NOW", "earlierFaults", "hold a --reason=GPULost", "!release"}},
		"dead without a repair":   {texts{fleettest.WithHardware, fleettest.KubeletSilent}, texts{"HOST-NOW", "reason:NotReady"}},
		"tainted":                 {texts{fleettest.Tainted}, texts{"status:False", "keeps new pods off", "!pods can run"}},
		"tainted and dead":        {texts{fleettest.Tainted, fleettest.KubeletSilent}, texts{"status:False", "not Ready", "!pods can run"}},
		"back in service":         {fleettest.InQuarantine(fleettest.WithEvidence, fleettest.UserReleased, passes), texts{"faults:[],earlierFaults:[{reason:GPULost", "!Command"}},
		"two quarantines":         {fleettest.InQuarantine(fleettest.WithEvidence, fleettest.Emptied, fleettest.FanQuarantine), texts{"ns/job remains", "GPULost", "FanFailed", "earlierFaults:[]"}},
		"uncordoned":              {fleettest.InQuarantine(fleettest.Emptied, `nodes: [{spec: {unschedulable: false}}]`), texts{"status:False", "faults:"}},
		"released":                {fleettest.InQuarantine(`maintenances: [{spec: {released: true}}]`), texts{"waitsFor:verification"}},
		"drain timed out":         {fleettest.InQuarantine(fleettest.DrainTimedOut), texts{"waitsFor:pods"}},
		"automatic release":       {fleettest.InQuarantine(fleettest.WithEvidence, fleettest.AutoRelease), texts{"autoRelease:true"}},
		"requested load test":     {fleettest.InQuarantine(fleettest.WithEvidence, fleettest.AsGPUTest, `maintenances: [{spec: {repair: null}}]`), texts{"autoRelease:true"}},
		"part without a serial":   {fleettest.InQuarantine(fleettest.WithEvidence, fleettest.AutoRelease, `maintenances: [{status: {evidence: {faultyParts: [{serial: ""}]}}}]`), texts{"!autoRelease"}},
		"on hold":                 {texts{fleettest.Requested, fleettest.Started, fleettest.Acted, fleettest.AsHold, fleettest.OwnCordon, `maintenances: [{status: {phase: OnHold, admission: {drained: true}}}]`, fleettest.Emptied}, texts{"status:True", "release a"}},
	} {
		t.Run(name, func(t *testing.T) {
			fleettest.InOrder(t, fleettest.AsJSON(t, Of(fleettest.Cluster(t, test.changes...), "a", "", fleettest.Hints)), test.want...)
		})
	}
}

func TestTicketsListTheLongestWaitFirst(t *testing.T) {
	const needsService = `nodes: [{}, {}, {metadata: {name: c}, status: {conditions: [{type: fettle.dev/NoServiceNeeded, status: "False"}]}}]`
	list := List(fleettest.Cluster(t, fleettest.InQuarantine(fleettest.FanQuarantine, fleettest.SecondOnB, needsService)...), fleettest.Hints)
	fleettest.InOrder(t, fleettest.AsJSON(t, list), "{node:b,", "{node:a,", "notQuarantined:[c]")
}

func TestOpenFaults(t *testing.T) {
	type texts = []string
	const (
		replaced = `maintenances: [{status: {changedParts: [{kind: GPU, old: GPU-THEN, new: GPU-NOW, faulty: true}]}}]`
		passes   = `hosts: [{status: {health: {checks: []}}}]`
		power    = `{hosts: [{status: {health: {checks: [{check: bmc, status: degraded, reason: PowerSupplyFailed, subjects: [PSU2]}]}}}],
  nodes: [{status: {conditions: [{}, {type: fettle.dev/NoServiceNeeded, status: "False", reason: PowerSupplyFailed}]}}]}`
	)
	for name, test := range map[string]struct{ changes, want texts }{
		"hidden by a reboot":           {texts{passes}, texts{"GPULost", "GPU-THEN"}},
		"second fault":                 {texts{power}, texts{"GPU-THEN", "PSU2"}},
		"replaced":                     {texts{replaced, passes}, texts{"null"}},
		"replaced, with another fault": {texts{replaced, power}, texts{"PowerSupplyFailed", "PSU2", "!GPU"}},
		"reseated, with another fault": {texts{`maintenances: [{status: {failedReleases: 1}}]`, power}, texts{"PSU2", "!GPU"}},
		"the new part is faulty":       {texts{replaced}, texts{"GPULost", "GPU-NOW", "!GPU-THEN", "!},{"}},
		"one of two is replaced":       {texts{replaced, passes, `maintenances: [{status: {evidence: {faultyParts: [{}, {kind: GPU, serial: SECOND}]}}}]`}, texts{"null"}},
	} {
		t.Run(name, func(t *testing.T) {
			list := List(fleettest.Cluster(t, slices.Concat(fleettest.InQuarantine(fleettest.WithEvidence), test.changes)...), fleettest.Hints)
			fleettest.InOrder(t, fleettest.AsJSON(t, list.Tickets[0].OpenFaults), test.want...)
		})
	}
}
