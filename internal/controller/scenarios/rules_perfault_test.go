package scenarios

import (
	"os"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/controller/readiness"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// limitedPool is a pool of GPU nodes under the shipped continuous rules.
type limitedPool struct {
	*pool
	stopController func()
}

func onLimitedPool(nodes int, scenario func(*limitedPool)) func(*testing.T, *fixture) {
	return func(t *testing.T, f *fixture) {
		p := &limitedPool{pool: &pool{Stack: &stack.Stack{Client: f}, t: t, f: f, name: "gpus", gpus: 2}}
		p.stopController = f.startController(t).Stop
		p.start(fleet.Options{Nodes: nodes, Work: &fleet.Work{}})
		for _, name := range []string{"network-ready", "gpu-hardware", "hardware-service"} {
			rule, err := os.ReadFile(repoRoot + "deploy/examples/" + name + ".yaml")
			must.NoError(p.t, err)
			p.apply("%s", rule)
		}
		p.expectTainted("network")
		scenario(p)
	}
}

// fail gives the nodes a fault, one after the other.
func (p *limitedPool) fail(check, reason string, nodes ...int) {
	for _, i := range nodes {
		must.NoError(p.t, p.SetCheck(p.t.Context(), i, fleet.Failure(check, reason)))
		time.Sleep(2 * time.Second)
	}
}

func (p *limitedPool) expectTainted(taint string, want ...int) {
	p.t.Helper()
	time.Sleep(3 * time.Minute)
	var got []int
	for i := range p.Size() {
		if slices.ContainsFunc(p.f.node(p.t, p.Name(i)).Spec.Taints, func(t corev1.Taint) bool { return t.Key == "readiness.k8s.io/"+taint }) {
			got = append(got, i)
		}
	}
	if !slices.Equal(got, want) {
		p.t.Fatalf("nodes %v have the taint %s, want %v", got, taint, want)
	}
}

func (p *limitedPool) changeLeader() {
	p.stopController()
	p.stopController = p.f.startController(p.t).Stop
}

func TestLimitPerFault(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	const service = "hardware-service"
	for name, scenario := range map[string]func(*limitedPool){
		"a storm delays no other fault": func(p *limitedPool) {
			p.fail("bmc", "FanFailed", 7, 6, 5, 4, 3, 2)
			p.expectTainted(service, 5, 6, 7)
			p.f.waitForRuleCondition(p.t, service, readiness.ConditionAtBound, "limitPerFault")
			p.fail("infiniband", "InfiniBandPortLost", 0, 2)
			p.expectTainted(service, 0, 2, 5, 6, 7)
			p.changeLeader()
			must.NoError(p.t, p.ClearCheck(p.t.Context(), 2, "infiniband"))
			p.expectTainted(service, 0, 5, 6, 7)
			must.NoError(p.t, p.ClearCheck(p.t.Context(), 6, "bmc"))
			p.expectTainted(service, 0, 4, 5, 7)
		},
		"a node that is switched off neither loses a slot nor gains one": func(p *limitedPool) {
			p.fail("bmc", "FanFailed", 7, 6, 5, 4, 3)
			must.NoError(p.t, p.KillNode(p.t.Context(), 7))
			p.expectTainted(service, 5, 6, 7)
			must.NoError(p.t, p.KillNode(p.t.Context(), 3))
			p.expectTainted(service, 3, 5, 6, 7)
			p.changeLeader()
			p.fail("gpu-devices", "GPULost", 0, 1, 2)
			p.expectTainted("gpu-hardware", 0, 1, 2, 3, 7)
			must.NoError(p.t, p.RestoreNode(p.t.Context(), 3))
			must.NoError(p.t, p.RestoreNode(p.t.Context(), 7))
			p.expectTainted(service, 5, 6, 7)
		},
		"two rules choose the same nodes": func(p *limitedPool) {
			must.NoError(p.t, p.Each(func(i int) error {
				return p.SetCheck(p.t.Context(), i, fleet.Failure("infiniband", "InfiniBandPortLost"))
			}))
			time.Sleep(time.Minute)
			var closed []int
			for i := range p.Size() {
				if len(p.f.node(p.t, p.Name(i)).Spec.Taints) > 0 {
					closed = append(closed, i)
				}
			}
			if len(closed) != 3 {
				p.t.Fatalf("nodes %v are closed, want three", closed)
			}
			p.expectTainted(service, closed...)
			p.expectTainted("network", closed...)
		},
		"a dry run names the nodes that are then spared": func(p *limitedPool) {
			p.f.editRule(p.t, service, dryRun)
			p.expectTainted(service)
			p.fail("bmc", "FanFailed", 7, 6, 5, 4, 3)
			p.f.waitForRuleCondition(p.t, service, readiness.ConditionAtBound, "untainted: 2 nodes ("+p.Name(3)+", "+p.Name(4)+")")
			p.f.editRule(p.t, service, func(r *rule) { r.Spec.DryRun = false })
			p.expectTainted(service, 5, 6, 7)
		},
		"a quarantine counts while its fault is hidden": func(p *limitedPool) {
			p.policy("rules: [{name: fan, when: [{reasons: [FanFailed]}], steps: [{quarantine: {}}]}]")
			p.fail("bmc", "FanFailed", 7)
			p.expectTainted(service, 7)
			time.Sleep(incidentGap) // the end of an incident would release the node
			for i := range 7 {
				p.label(p.Name(i), "pool", "unrepaired")
			}
			must.NoError(p.t, p.ClearCheck(p.t.Context(), 7, "bmc"))
			p.stopController()
			p.fail("bmc", "FanFailed", 4, 3, 2, 1)
			p.f.startController(p.t)
			p.expectTainted(service, 3, 4)
		},
	} {
		t.Run(name, func(t *testing.T) { simulate(t, onLimitedPool(12, scenario)) })
	}
}
