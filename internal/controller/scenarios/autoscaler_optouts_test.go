package scenarios

import (
	"context"
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

const karpenterOptOut, scaleDownOptOut = "karpenter.sh/do-not-disrupt", "cluster-autoscaler.kubernetes.io/scale-down-disabled"

// optOutsAre checks the annotations of the autoscalers on the first node.
func (p *pool) optOutsAre(karpenter, scaleDown string) check {
	return func(ctx context.Context) error {
		n, err := p.GetNode(ctx, p.Name(0))
		if err == nil && (n.Annotations[karpenterOptOut] != karpenter || n.Annotations[scaleDownOptOut] != scaleDown) {
			return fmt.Errorf("got the annotations %v, want the opt-outs %q and %q", n.Annotations, karpenter, scaleDown)
		}
		return err
	}
}

func TestOptOutsComeWithTheCordon(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*pool){
		"rollout": func(p *pool) { p.rollOut(p.Name(0)) },
		"request": func(p *pool) { p.request(p.Name(0), reboot) },
	} {
		for _, own := range []string{"true", "false"} {
			t.Run(name+" on a node with the value "+own, func(t *testing.T) {
				simulate(t, onPool(func(p *pool) {
					p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
					node := p.Name(0)
					p.f.patch(p.t, p.f.node(p.t, node), fmt.Sprintf(`{"metadata":{"annotations":{%q:%q}}}`, scaleDownOptOut, own))
					changes, err := p.f.Watch(p.t.Context(), &corev1.NodeList{})
					must.NoError(p.t, err)
					go func() {
						for e := range changes.ResultChan() {
							if n, ok := e.Object.(*corev1.Node); ok && n.Spec.Unschedulable && n.Annotations[karpenterOptOut] != "true" {
								p.t.Errorf("the node is cordoned without the opt-out: %v", n.Annotations)
							}
						}
					}()
					unblock := p.blockDrain(node)
					start(p)
					p.awaitState("the drain", p.evicting(node), p.optOutsAre("true", "true"))
					unblock()
					p.awaitState("the earlier values", p.inService(node), p.optOutsAre("", own))
				}))
			})
		}
	}
}

func TestOptOutsEndWithQuarantine(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
		node := p.Name(0)
		p.policy(rebootsGPUs)
		p.breakCheck(0, gpuCheck)
		p.awaitState("the repair", p.optOutsAre("true", "true"))
		p.awaitState("the quarantine", p.history(node, "Quarantined/*"), p.TakesPods(node, false), p.optOutsAre("", ""))
		p.request(node, "[{hold: {}}]")
		p.awaitState("the hold", p.history(node, "Quarantined/*", "OnHold/*"), p.optOutsAre("true", "true"))
	}))
}
