package scenarios

import (
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// Node 0 has had its work, node 1 is draining, node 2 waits, and node 3 has no work.
func TestGateOfADaemonSetWithADeadNode(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for work, start := range map[string]func(*pool, string){
		"rollout": (*pool).rollOut,
		"request": func(p *pool, node string) { p.request(node, reboot) },
	} {
		for name, tc := range map[string]struct {
			dead, wantBoots int
			ready           int32
			patch           string
		}{
			"an unrelated node":           {dead: 3, ready: 3, wantBoots: 1},
			"a node that had the work":    {dead: 0, ready: 3},
			"another pod is not ready":    {dead: 3, ready: 2},
			"a node that is not selected": {dead: 3, ready: 3, patch: `{"metadata":{"labels":{"pool":"other"}}}`},
			"a node that is not counted":  {dead: 3, ready: 3, patch: `{"spec":{"taints":[{"key":"reserved","effect":"NoSchedule"}]}}`},
		} {
			t.Run(work+"/"+name, func(t *testing.T) {
				simulate(t, onPool(func(p *pool) {
					p.start(fleet.Options{Nodes: 4, Work: &fleet.Work{}})
					setReady := p.gateOnDaemonSet()
					unblock := p.blockDrain(p.Name(1))
					for i := range 3 {
						start(p, p.Name(i))
						p.f.settle()
					}
					p.awaitState("the second node", p.evicting(p.Name(1)))
					if tc.patch != "" {
						p.f.patch(p.t, p.f.node(p.t, p.Name(tc.dead)), tc.patch)
					}
					must.NoError(p.t, p.KillNode(p.t.Context(), tc.dead))
					setReady(tc.ready)
					p.liftBudget()
					unblock()
					time.Sleep(5 * time.Minute)
					p.assertBoots(1, 1, tc.wantBoots)
				}))
			})
		}
	}
}

// gateOnDaemonSet adds a ready DaemonSet of the pool to the health gate.
func (p *pool) gateOnDaemonSet() (setReady func(pods int32)) {
	d := &appsv1.DaemonSet{Namespace: "default", Name: "driver"}
	d.Spec.Template.Spec.NodeSelector = map[string]string{"pool": p.name}
	d.Spec.Template.Spec.Tolerations = []corev1.Toleration{{Key: corev1.TaintNodeUnreachable, Operator: corev1.TolerationOpExists}}
	p.f.create(p.t, d)
	p.patch("fleetpolicy/default", "{healthGate: {objects: [{apiVersion: apps/v1, kind: DaemonSet, namespace: default, name: driver}]}}")
	all := int32(p.Size())
	setReady = func(pods int32) {
		d.Status = appsv1.DaemonSetStatus{
			ObservedGeneration: d.Generation, DesiredNumberScheduled: all, CurrentNumberScheduled: all, UpdatedNumberScheduled: all, NumberAvailable: pods, NumberReady: pods,
		}
		must.NoError(p.t, p.Client.Status().Update(p.t.Context(), d))
		p.f.settle()
	}
	setReady(all)
	return setReady
}

func TestGateObjectThatDoesNotExistIsReported(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		const warning = `{.status.conditions[?(@.type=="SpecWarning")].message}`
		p.patch("fleetpolicy/default", "{healthGate: {objects: [{apiVersion: apps/v1, kind: Deployment, namespace: inference, name: router}]}}")
		p.awaitState("the warning", p.shows("fleetpolicy/default", warning, "Deployment inference/router does not exist; check spec.healthGate.objects"))
		p.f.setRouter(p.t, 0)
		p.awaitState("the warning to end", p.shows("fleetpolicy/default", warning, ""))
	}))
}
