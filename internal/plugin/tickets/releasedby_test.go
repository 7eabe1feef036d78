package tickets

import (
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func TestUnchangedParts(t *testing.T) {
	type texts = []string
	const (
		forgotten = `hosts: [{status: {faults: []}}]`
		newGPU    = `hosts: [{status: {hardware: {gpus: [{devices: [{serial: S2}]}]}}}]`
		same      = "GPU 0000:1b:00.0 has not changed since XidFatal: it has the same serial number, S1"
	)
	saved := func(reason string) texts {
		return texts{forgotten, fleettest.Requested, fleettest.Started, fleettest.AsRepair, fleettest.Ended, `maintenances: [{status: {phase: Quarantined, trigger: {check: gpu-xid, reason: ` + reason + `},
  evidence: {faultyParts: [{kind: GPU, address: "0000:1b:00.0", serial: S1}]}}}]`}
	}
	for name, test := range map[string]struct {
		changes texts
		want    string
	}{
		"the same part":                    {nil, same},
		"a new part":                       {texts{newGPU}, ""},
		"a silent agent":                   {texts{fleettest.Silent}, ""},
		"only the quarantine has it":       {saved("XidFatal"), same},
		"both have it":                     {saved("XidFatal")[1:], same},
		"a new part during the quarantine": {append(saved("XidFatal"), newGPU), ""},
		"moved to another slot":            {append(saved("XidFatal"), `hosts: [{status: {hardware: {gpus: [{devices: [{address: "0000:2b:00.0"}]}]}}}]`), strings.Replace(same, "1b", "2b", 1)},
		"a fault that reseating cures":     {saved("GPULost"), ""},
	} {
		if got := strings.Join(UnchangedParts(fleettest.Cluster(t, append(texts{fleettest.RememberedXid}, test.changes...)...), "a"), "; "); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
