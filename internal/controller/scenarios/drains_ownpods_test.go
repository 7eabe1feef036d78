package scenarios

import (
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

// slowEviction is how long the API server takes for an eviction under load.
const slowEviction = 15 * time.Second

func systemCritical(pod *corev1.Pod) { pod.Spec.Priority = new(int32(2_000_000_000)) }

// delayEviction makes the eviction of a pod slow. It fails the test if a controller is evicted meanwhile, and returns a channel
// that is closed when the eviction has reached the API server.
func (p *pool) delayEviction(pod *corev1.Pod) <-chan struct{} {
	started := make(chan struct{})
	var seen, inFlight atomic.Bool
	p.f.sim.ControllerConn.SetFaults(memapi.Faults{Intercept: func(r memapi.Request) error {
		switch {
		case r.Subresource != "eviction":
		case r.Name == pod.Name && !seen.Swap(true):
			inFlight.Store(true)
			close(started)
			time.Sleep(slowEviction)
			inFlight.Store(false)
		case r.Name == "controller" && inFlight.Load():
			p.t.Errorf("the controller was evicted during the eviction of pod %s", pod.Name)
		}
		return nil
	}})
	return started
}

func TestOwnPodsAreEvictedLast(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*pool){
		"a request": func(p *pool) { p.request(p.Name(0), reboot) },
		"a rollout": func(p *pool) { p.rollOut(p.Name(0)) },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{}})
				own := p.runOnFirstNode("controller", systemCritical)
				web := p.runOnFirstNode("web")
				vital := p.runOnFirstNode("vital", systemCritical)
				allow := p.forbidEviction(vital)
				start(p)
				p.awaitState("the first eviction", p.podRuns(web, false))
				p.stays(p.podRuns(own, true))
				allow()
				p.awaitState("the drain", p.podRuns(vital, false), p.podRuns(own, false))
				time.Sleep(10 * time.Minute)
				p.assertBoots(1)
			}))
		})
	}
}

func TestOwnPodsWaitForEvictionsOnOtherNodes(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.liftBudget()
		p.start(fleet.Options{Nodes: 3, Work: &fleet.Work{}})
		own := p.runOnFirstNode("controller")
		web := p.runOnFirstNode("web", func(pod *corev1.Pod) { pod.Spec.NodeName = p.Name(1) })
		started := p.delayEviction(web)
		p.request(p.Name(1), holdStep)
		<-started
		p.request(p.Name(0), holdStep)
		p.awaitState("both holds", p.history(p.Name(0), "OnHold/*"), p.history(p.Name(1), "OnHold/*"), p.podRuns(own, false))
	}))
}

func TestOwnPodsKeepTheirGracePeriod(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{}})
		own := p.runOnFirstNode("controller", endsAfter(time.Hour))
		p.request(p.Name(0), holdStep+", drainConfig: {gracePeriod: 0s}")
		p.awaitState("the hold", p.history(p.Name(0), "OnHold/*"))
		must.NoError(p.t, p.Client.Get(p.t.Context(), client.ObjectKeyFromObject(own), own))
		if got := ptr.Deref(own.DeletionGracePeriodSeconds, 0); got != 3600 {
			p.t.Errorf("the controller has %d seconds to stop, want 3600", got)
		}
	}))
}

func TestShutdownFinishesEvictionsInFlight(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		p := &pool{Stack: &stack.Stack{Client: f}, t: t, f: f, name: "gpus"}
		leader := f.startController(t)
		p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{}})
		web := p.runOnFirstNode("web")
		started := p.delayEviction(web)
		p.request(p.Name(0), holdStep)
		<-started
		leader.Stop()
		must.NoError(p.t, p.podRuns(web, false)(t.Context()))
	})
}
