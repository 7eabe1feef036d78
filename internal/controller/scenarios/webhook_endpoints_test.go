package scenarios

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/controller/work/drain"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/tier"
)

// probeDelay is how long the chart's readiness probe takes to fail.
const probeDelay = 6 * time.Second

// runControllerPod creates a ready pod of the controller that tolerates every taint.
func (p *pool) runControllerPod(name string, node int) *corev1.Pod {
	return p.runOnFirstNode(name, func(pod *corev1.Pod) {
		pod.Labels = map[string]string{"app.kubernetes.io/name": "controller"}
		pod.Spec.NodeName = p.Name(node)
		pod.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}}
	})
}

// probeReadiness reports the result of the controller's readiness check in a pod, as a kubelet does.
func (p *pool) probeReadiness(pod *corev1.Pod, ready *atomic.Bool) {
	ctx := p.t.Context()
	check := drain.New(p.f, p.f, p.f)
	for ctx.Err() == nil {
		withdraws, err := check.Withdraws(ctx, pod.Spec.NodeName)
		select {
		case <-ctx.Done():
		case <-time.After(probeDelay):
		}
		if err != nil || ready.Swap(!withdraws) != withdraws {
			continue
		}
		status := metav1.ConditionTrue
		if withdraws {
			status = metav1.ConditionFalse
		}
		patch := fmt.Appendf(nil, `{"status":{"conditions":[{"type":"Ready","status":%q}]}}`, status)
		if err := p.f.Status().Patch(ctx, pod.DeepCopy(), client.RawPatch(types.MergePatchType, patch)); err != nil && ctx.Err() == nil {
			p.t.Error(err)
		}
	}
}

// startWithStandbyReadiness starts two nodes. ready starts as true, and is copied to readyAtReboot when a node reboots.
func (p *pool) startWithStandbyReadiness() (ready, readyAtReboot *atomic.Bool) {
	ready = &atomic.Bool{}
	readyAtReboot = &atomic.Bool{}
	ready.Store(true)
	p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{Cures: curedByAnyStep, Takes: func(_ int, task stages.Task) time.Duration {
		if task.Stage != stages.Interrupt {
			return 0
		}
		readyAtReboot.Store(ready.Load())
		return time.Minute
	}}})
	return ready, readyAtReboot
}

func TestStandbyStopsServingBeforeItsNodeReboots(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for work, start := range map[string]func(*pool){
		"rollout": func(p *pool) { p.rollOut(p.Name(0)) },
		"request": func(p *pool) { p.request(p.Name(0), reboot) },
	} {
		for name, test := range map[string]struct{ replica, probed, readyAtReboot bool }{
			"a replica serves":     {replica: true, probed: true},
			"it is the only pod":   {probed: true, readyAtReboot: true},
			"it does not withdraw": {replica: true, readyAtReboot: true},
		} {
			t.Run(work+"/"+name, func(t *testing.T) {
				simulate(t, onPool(func(p *pool) {
					ready, readyAtReboot := p.startWithStandbyReadiness()
					standby := p.runControllerPod("standby", 0)
					if test.replica {
						p.runControllerPod("replica", 1)
					}
					if test.probed {
						go p.probeReadiness(standby, ready)
					}
					start(p)
					p.assertAfter(3*time.Minute, p.hasBooted(0, 1), p.inService(p.Name(0)), p.podRuns(standby, true))
					if got := readyAtReboot.Load(); got != test.readyAtReboot {
						p.t.Errorf("ready at the reboot: %v, want %v", got, test.readyAtReboot)
					}
					if !ready.Load() {
						p.t.Error("the standby is not ready after the reboot")
					}
				}))
			})
		}
	}
}

func TestStandbyServesWhileItsNodeWaitsForAJob(t *testing.T) {
	t.Parallel()
	forEachRebootingWork(t, func(p *pool, work rebootingWork) {
		ready, readyAtReboot := p.startWithStandbyReadiness()
		finishJob := p.runJob(p.Name(0))
		go p.probeReadiness(p.runControllerPod("standby", 0), ready)
		p.runControllerPod("replica", 1)
		work.protected(p, p.Name(0))
		p.assertAfter(3*time.Minute, p.hasCordon(p.Name(0)), work.waitsFor(p, p.Name(0), "NonInterruptPodsRunning"))
		if !ready.Load() {
			p.t.Error("the standby is not ready, although the job can run for days")
		}
		finishJob()
		p.assertAfter(3*time.Minute, p.hasBooted(0, 1))
		if readyAtReboot.Load() {
			p.t.Error("the standby was ready at the reboot")
		}
	})
}
