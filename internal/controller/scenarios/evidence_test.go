package scenarios

import (
	"testing"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

// startWithGPUFault starts one node whose tasks take a minute and cure its fault.
func (p *pool) startWithGPUFault() {
	p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{Cures: curedByAnyStep, Takes: func(int, stages.Task) time.Duration { return time.Minute }}})
	p.failIn(fettlev1alpha1.ConditionGPUReady, gpuCheck)
}

func (p *pool) failIn(condition, check string) {
	must.NoError(p.t, p.SetCheck(p.t.Context(), 0, fettlev1alpha1.HostCheck{Check: check, Reason: "Simulated", Condition: condition}))
	time.Sleep(time.Second)
}

func TestRolloutFailsOnANewFaultInAFalseCondition(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.startWithGPUFault()
		p.failIn(fettlev1alpha1.ConditionGPUReady, "gpu-memory")
		p.rollOut(p.Name(0))
		p.awaitState("the cordon", p.TakesPods(p.Name(0), false))
		p.failIn(fettlev1alpha1.ConditionGPUReady, "gpu-driver")
		time.Sleep(20 * time.Minute)
		p.awaitState("the failure", p.rolloutIs(nodewrightv1alpha1.StatusErroring), p.TakesPods(p.Name(0), false))
		must.NoError(p.t, p.ClearCheck(p.t.Context(), 0, "gpu-driver"))
		p.awaitState("the release", p.TakesPods(p.Name(0), true))
	}))
}

func TestRepairNeedsEvidence(t *testing.T) {
	t.Parallel()
	const failed = "*/* reboot=NotVerified reboot=NotVerified"
	for name, tc := range map[string]struct {
		// otherFaultIn is the condition of a second fault from before the repair.
		otherFaultIn string
		losesGPU     bool
		want         string
	}{
		"a fault remains in the repaired condition": {otherFaultIn: fettlev1alpha1.ConditionGPUReady, want: failed},
		"a fault remains in another condition":      {otherFaultIn: fettlev1alpha1.ConditionStorageReady, want: "Succeeded/Verified reboot=Succeeded"},
		"the node returns without a GPU":            {losesGPU: true, want: failed},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.startWithGPUFault()
				if tc.otherFaultIn != "" {
					p.failIn(tc.otherFaultIn, "other")
				}
				p.policy("rules: [{name: gpu, when: [{check: " + gpuCheck + "}], steps: [{reboot: {}}, {reboot: {}}]}]")
				p.awaitState("the cordon", p.TakesPods(p.Name(0), false))
				if tc.losesGPU {
					must.NoError(p.t, p.SetCheck(p.t.Context(), 0, fettlev1alpha1.HostCheck{Check: "gpu-pci", Status: "degraded", Reason: "GPUCountLow"}))
				}
				time.Sleep(40 * time.Minute)
				p.awaitState("the result", p.history(p.Name(0), tc.want), p.TakesPods(p.Name(0), tc.want != failed))
			}))
		})
	}
}
