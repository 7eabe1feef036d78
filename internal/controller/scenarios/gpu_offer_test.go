package scenarios

import (
	"fmt"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

const eightGPUs, noGPUs = `"nvidia.com/gpu":"8"`, `"nvidia.com/gpu":"0"`

const dra = "gpu.nvidia.com"

var pluginDown = fleet.Failure("gpu-device-plugin", "DevicePluginDown")

// offer sets allocatable resources of a node, as the kubelet does. It may run in any goroutine.
func (p *pool) offer(node int, resources string) {
	patch := fmt.Appendf(nil, `{"status":{"capacity":{%s},"allocatable":{%s}}}`, eightGPUs, resources)
	if err := p.Client.Status().Patch(p.t.Context(), named("node/"+p.Name(node)), client.RawPatch(types.MergePatchType, patch)); err != nil && p.t.Context().Err() == nil {
		p.t.Error(err)
	}
}

func TestRolloutNeedsTheGPUsToBeOfferedAgain(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, tc := range map[string]struct {
		before, after       string
		draBefore, draAfter string
		fails               bool
	}{
		"the device plugin crashes":  {before: eightGPUs, after: noGPUs, fails: true},
		"only network cards remain":  {before: eightGPUs, after: noGPUs + `,"nvidia.com/hostdev":"8","rdma/gpu0":"1"`, fails: true},
		"AMD's plugin crashes":       {before: `"amd.com/gpu":"8"`, after: `"amd.com/gpu":"0"`, fails: true},
		"the DRA driver crashes":     {draBefore: dra, fails: true},
		"a change to MIG":            {before: eightGPUs, after: noGPUs + `,"nvidia.com/mig-1g.10gb":"56"`},
		"a change to sharing":        {before: eightGPUs, after: noGPUs + `,"nvidia.com/gpu.shared":"32"`},
		"shares with their own name": {before: eightGPUs, after: noGPUs + `,"nvidia.com/a100.shared":"32"`},
		"a change to passthrough":    {before: eightGPUs, after: noGPUs + `,"nvidia.com/GA102GL_A10":"8"`},
		"fewer shares":               {before: `"nvidia.com/gpu":"32"`, after: eightGPUs},
		"a change to DRA":            {before: eightGPUs, after: noGPUs, draAfter: dra},
		"none before":                {before: noGPUs, after: noGPUs},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				reboots := p.startHarmful(2, func(node, _ int) {
					p.offer(node, tc.after)
					_ = p.SetDRADriver(p.t.Context(), node, tc.draAfter) // the heartbeat retries
				})
				for node := range p.Size() {
					p.offer(node, tc.before)
					must.NoError(p.t, p.SetDRADriver(p.t.Context(), node, tc.draBefore))
					p.f.settle()
					p.rollOut(p.Name(node))
				}
				if !tc.fails {
					p.awaitState("the rollout", reboots.has(2), p.rolloutIs(nodewrightv1alpha1.StatusComplete))
					return
				}
				p.awaitState("the failure", p.rolloutIs(nodewrightv1alpha1.StatusErroring), p.TakesPods(p.Name(0), false), reboots.has(1))
				p.offer(0, eightGPUs)
				p.assertAfter(2*time.Minute, p.TakesPods(p.Name(0), true))
			}))
		})
	}
}

func TestDevicePluginThatCrashesAfterTheReturnHaltsTheRollout(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.startHarmful(harmedFleet, func(node, _ int) {
			if p.lasts(6 * time.Minute) {
				p.offer(node, noGPUs)
				_ = p.SetCheck(p.t.Context(), node, pluginDown) // the heartbeat retries
			}
		})
		for node := range p.Size() {
			p.offer(node, eightGPUs)
		}
		allPlannedWork["rollout"].start(p)
		p.awaitState("the halt", p.rolloutIsHalted(true))
	}))
}

func TestFanWhoseTaintKeepsTheDevicePluginOffFailsNoNode(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.gpus = 1
		p.enforceHardwareRules()
		p.startHarmful(1, func(node, _ int) {
			p.offer(node, noGPUs)
			_ = p.SetCheck(p.t.Context(), node, failedFan) // the heartbeat retries
		})
		p.offer(0, eightGPUs)
		p.rollOut(p.Name(0))
		p.awaitState("the rollout", p.rolloutIs(nodewrightv1alpha1.StatusComplete), p.Tainted(p.Name(0), serviceTaint, true))
	}))
}

func TestRepairIsNotVerifiedWithoutGPUs(t *testing.T) {
	t.Parallel()
	onServer(t, func(s *server) {
		s.offer(0, noGPUs) // the plugin has marked them unhealthy, and does not start after the reboot
		s.f.settle()
		s.begin(rebootXid)
		s.quarantine(rebootFailed)
	})
}

func TestOptOutLabelsEndBeforeTheVerification(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*pool){
		"rollout": func(p *pool) { p.rollOut(p.Name(0)) },
		"request": func(p *pool) { p.request(p.Name(0), reboot) },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.patch("fleetpolicy/default", `{optOutLabels: {plugin: "false"}}`)
				reboots := p.startHarmful(1, func(node, _ int) { p.offer(node, noGPUs) })
				node := p.Name(0)
				p.label(node, "plugin", "true")
				p.offer(0, eightGPUs)
				p.f.settle()
				start(p)
				p.awaitState("the reboot", reboots.has(1), p.shows("node/"+node, "{.metadata.labels.plugin}", "false"))
				p.assertAfter(6*time.Minute, p.shows("node/"+node, "{.metadata.labels.plugin}", "true"), p.TakesPods(node, false))
				p.offer(0, eightGPUs)
				p.assertAfter(3*time.Minute, p.inService(node))
			}))
		})
	}
}
