package scenarios

import (
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/tier"
)

const twoSlots = "interruptionBudget: {count: 2}"

// parkTwoOfFour starts a rollout on four busy nodes, of which the first two get its slots.
func (p *pool) parkTwoOfFour(disruption, spec string) (finishJob []func()) {
	p.patch("fleetpolicy/default", "{disruption: {"+disruption+"}}")
	p.start(fleet.Options{Nodes: 4, LeaseInterval: time.Minute, Work: &fleet.Work{Takes: bootsIn(time.Minute)}})
	for i := range p.Size() {
		finishJob = append(finishJob, p.runJob(p.Name(i)))
	}
	policy := batchedPolicy("pairs")
	policy.Spec.Default.Strategy.Fixed.InitialBatch = 2
	p.f.create(p.t, policy)
	p.installKernel(p.name, rebootInterrupt, protectsJobs+", "+spec)
	p.awaitState("the wait for the jobs", p.hasCordon(p.Name(0)), p.hasCordon(p.Name(1)))
	return finishJob
}

func (p *pool) keepsAdmission(i int) check {
	return p.shows("hostwork/"+p.Name(i), "{.spec.work[0].admission.id}", p.f.admissionOf(p.t, p.Name(i), p.name).ID)
}

func TestNodeThatWaitsForJobsGivesItsSlotToAnIdleOne(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, c := range map[string]struct {
		disruption, spec string
		bothYield        bool
	}{
		"the budget of the fleet": {disruption: "maxUnavailable: 2"},
		"an interruptionBudget":   {disruption: "maxUnavailable: 4", spec: twoSlots},
		"batches":                 {disruption: "maxUnavailable: 4", spec: "deploymentPolicy: pairs", bothYield: true},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				finishJob := p.parkTwoOfFour(c.disruption, c.spec)
				kept := []check{p.keepsAdmission(0), p.keepsAdmission(1)}
				finishJob[3]()
				p.assertAfter(55*time.Minute, p.hasBooted(3, 0))
				p.assertAfter(15*time.Minute, p.hasBooted(3, 1), p.inService(p.Name(3)))
				if !c.bothYield && kept[0](p.t.Context()) != nil && kept[1](p.t.Context()) != nil {
					p.t.Error("two nodes gave up their slots for one")
				}
				for _, finish := range finishJob[:3] {
					finish()
				}
				p.assertAfter(15*time.Minute, p.isCompleteOn(p.name, "4/4"))
				p.assertBoots(1, 1, 1, 1)
				if c.spec == "" {
					p.assertAtMostCordoned(2)
				}
			}))
		})
	}
}

func TestNodeThatWaitsForJobsKeepsItsSlot(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ spec, idleNode string }{
		"its wait has a timeout":     {"podNonInterruptConfig: {timeout: 3h}", "{}"},
		"the idle node cannot start": {"", `{"spec":{"taints":[{"key":"other","effect":"NoSchedule"}]}}`},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				finishJob := p.parkTwoOfFour("maxUnavailable: 2", c.spec)
				p.f.patch(p.t, p.f.node(p.t, p.Name(3)), c.idleNode)
				finishJob[3]()
				p.assertAfter(70*time.Minute, p.keepsAdmission(0), p.keepsAdmission(1), p.hasCordon(p.Name(0)), p.hasCordon(p.Name(1)), p.hasBooted(3, 0))
			}))
		})
	}
}
