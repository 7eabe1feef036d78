package why

import (
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func TestWhyWithAGPUTest(t *testing.T) {
	type texts = []string
	onHold := func(more ...string) texts {
		return append(texts{
			fleettest.CanTestGPUs, fleettest.Requested, fleettest.Started, fleettest.AsHold, fleettest.OwnCordon,
			fleettest.WaitsWith("OnHold", "AwaitsRelease", "on hold"), `maintenances: [{status: {admission: {drained: true}, attempts: [{actionTime: "2026-01-01T11:51:00Z"}]}}]`,
		}, more...)
	}
	testSince := func(created string) string {
		return `maintenances: [{}, {metadata: {name: t, creationTimestamp: "2026-01-01T` + created + `:00Z"},
  spec: {nodeName: a, reason: jobs, steps: [{testGPUs: {duration: 10m}}]}, status: {nodeUID: a, phase: Waiting}}]`
	}
	for name, test := range map[string]struct{ changes, want texts }{
		"no GPUs":          {nil, texts{"!test"}},
		"never tested":     {texts{fleettest.CanTestGPUs}, texts{"If jobs fail", "fettle test a '--reason=jobs fail' --wait", "!gpu test"}},
		"cannot be tested": {texts{`hosts: [{status: {gpuTest: {unavailable: MIG}}}]`}, texts{"!fettle test"}},
		"passed":           {texts{fleettest.GPUsPassed}, texts{"gpu test", "Passed at 2025-12-24T10:00:00Z: 1 of 1 GPU passed"}},
		"failed":           {fleettest.FailedGPUTest(), texts{"slot SXM4", "Failed at 2026-01-01T11:55:00Z", "replace the GPU", "release a", "!reboot", "!fettle test"}},
		"due":              {texts{fleettest.CanTestGPUs, fleettest.FailingCheck("weekly", "GPUTestDue")}, texts{"fettle test a --reason=GPUTestDue", "!nodeagent test"}},
		"CUDA fails":       {texts{fleettest.FailingCheck("gpu-cuda", "CUDAFailed")}, texts{"For CUDAFailed: reboot", "install a driver", "nvidia-uvm"}},
		"expired": {texts{fleettest.Requested, fleettest.AsGPUTest, fleettest.ExpiredRequest},
			texts{`the test for "firmware" has not run`, "fettle test a --reason=firmware --duration=10m0s"}},
		"on hold":                   {onHold(), texts{"fettle release a", "fettle test a"}},
		"requested during the hold": {onHold(testSince("11:55")), texts{"Wait for the test", "!fettle release", "!fettle test"}},
		"requested before the hold": {onHold(testSince("10:00")), texts{"fettle test a --reason=jobs --duration=10m0s", "!fettle release"}},
		"ended without a test": {texts{fleettest.Requested, fleettest.AsGPUTest, fleettest.Started, `maintenances: [{status: {attempts: [{action: testGPUs, actionTime: "2026-01-01T11:51:00Z", verifyTime: "2026-01-01T11:52:00Z"}]}}]`},
			texts{"testGPUs: ended, verifying"}},
		"down under load": {texts{fleettest.Requested, fleettest.AsGPUTest, fleettest.Started, fleettest.Acted, fleettest.OwnCordon, fleettest.Workloads, fleettest.Unreachable, `maintenances: [{status: {attempts: [{action: testGPUs}]}}]`},
			texts{"State: NotReady (DownDuringWork", "step testGPUs", "!planned"}},
	} {
		t.Run(name, func(t *testing.T) {
			x, _ := Node(fleettest.Cluster(t, test.changes...), "a", fleettest.Hints)
			checkedCommands(t, &x)
			fleettest.InOrder(t, x.flat(), test.want...)
		})
	}
}
