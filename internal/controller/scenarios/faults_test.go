package scenarios

import (
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

const hardwareTaint, serviceTaint = "readiness.k8s.io/gpu-hardware", "readiness.k8s.io/hardware-service"

func (p *pool) enforceHardwareRules() {
	p.f.createExampleRule(p.t, "gpu-hardware", enforce)
	p.f.createExampleRule(p.t, "hardware-service", enforce)
}

func (s *server) rebootByHand() {
	must.NoError(s.t, s.Reboot(s.t.Context(), 0, time.Minute, fatalXid.Check))
}

// releaseFaults writes what `kubectl fettle release` writes for a node without a quarantine.
func (s *server) releaseFaults() {
	host, err := s.GetHost(s.t.Context(), s.node)
	must.NoError(s.t, err)
	must.NoError(s.t, s.Client.Patch(s.t.Context(), host, client.RawPatch(types.MergePatchType, hoststatus.ReleasePatch(host))))
}

func TestHiddenFaultKeepsItsNodeClosedWithoutAQuarantine(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, tc := range map[string]struct{ hide, end func(*server) }{
		"a reboot by hand, then a release":  {(*server).rebootByHand, (*server).releaseFaults},
		"a reboot by hand, then a new part": {(*server).rebootByHand, func(s *server) { s.replaceGPU(1) }},
		"a new Node, then the command on the host": {
			hide: func(s *server) {
				s.rebootByHand()
				s.remove("node/" + s.node)
				time.Sleep(time.Minute)
				must.NoError(s.t, s.Rejoin(s.t.Context(), 0))
			},
			end: func(s *server) { must.NoError(s.t, s.ClearFaults(s.t.Context(), 0)) },
		},
	} {
		for _, mode := range []string{"DryRun", "Approve"} {
			t.Run(name+" in the mode "+mode, func(t *testing.T) {
				onServer(t, func(s *server) {
					s.enforceHardwareRules()
					s.patch("repairpolicy/default", "{mode: "+mode+"}")
					s.f.settle()
					s.begin(fatalXid)
					s.after(time.Minute, s.Tainted(s.node, hardwareTaint, true))
					tc.hide(s)
					s.after(10*time.Minute, s.Tainted(s.node, hardwareTaint, true))
					tc.end(s)
					s.after(time.Minute, s.Tainted(s.node, hardwareTaint, false), s.inService(s.node), s.shows("repairpolicy/default", "{.status.waiting}", "0"))
				})
			})
		}
	}
}

func TestRolloutDoesNotEraseARememberedFault(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for _, mode := range []string{"DryRun", "Approve", "Automatic"} {
		t.Run(mode, func(t *testing.T) {
			onServer(t, func(s *server) {
				s.enforceHardwareRules()
				s.patch("repairpolicy/default", "{mode: "+mode+"}")
				s.reportFatalXidDuringDrain(s.rollOut)
				s.after(15*time.Minute, s.Tainted(s.node, hardwareTaint, true), s.hasBooted(0, map[string]int{"DryRun": 1}[mode]))
				if mode == "Automatic" { // the quarantine has kept the rollout off the node
					q := s.quarantine(needsPart)
					s.request(s.node, reboot)
					s.after(10*time.Minute, s.hasBooted(0, 1), s.Tainted(s.node, hardwareTaint, true))
					s.patch(q, "{released: true}")
				} else {
					must.NoError(s.t, s.Reboot(s.t.Context(), 0, time.Minute, gpuCheck))
					s.after(5 * time.Minute)
					s.releaseFaults()
				}
				s.awaitState("the return", s.rolloutIs(nodewrightv1alpha1.StatusComplete), s.Tainted(s.node, hardwareTaint, false), s.inService(s.node))
			})
		})
	}
}

func TestReleaseOfAQuarantineEndsItsHiddenFault(t *testing.T) {
	t.Parallel()
	for name, spec := range map[string]string{"verified": "{released: true}", "forced": "{released: true, cancelled: true}"} {
		t.Run(name, func(t *testing.T) {
			onServer(t, func(s *server) {
				s.enforceHardwareRules()
				s.begin(fatalXid)
				quarantine := s.quarantine(needsPart)
				s.rebootByHand()
				s.after(5*time.Minute, s.Tainted(s.node, hardwareTaint, true))
				s.Silence(0) // the agent is slow to receive the release
				s.patch(quarantine, spec)
				time.Sleep(10 * time.Second)
				s.Revive(0)
				s.returns(quarantine, fettlev1alpha1.ReleasedByUser)
				s.after(5*time.Minute, s.Tainted(s.node, hardwareTaint, false), s.history(s.node, needsPart))
			})
		})
	}
}

func TestReleaseBeforeTheRebootEndsNothing(t *testing.T) {
	t.Parallel()
	onServer(t, func(s *server) {
		s.begin(fatalXid)
		quarantine := s.quarantine(needsPart)
		s.patch(quarantine, "{released: true}")
		s.awaitState("the failure", s.contains(quarantine, "{.status.message}", "only after a reboot"))
		s.rebootByHand()
		s.after(5*time.Minute, s.shows("host/"+s.node, "{.status.faults[0].remembered}", "true"))
	})
}

func TestFailedDiskOrFabricClosesItsNode(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		fault   fettlev1alpha1.HostCheck
		history []string
	}{
		{fleet.Failure("raid-arrays", "ArrayFailed"), []string{needsPart}},
		{fleet.Failure("storage-log", "StorageDeviceLost"), []string{needsPart}},
		{fleet.Failure("gpu-fabric", "FabricManagerDown"), nil},
	} {
		t.Run(tc.fault.Reason, func(t *testing.T) {
			onServer(t, func(s *server) {
				s.enforceHardwareRules()
				s.begin(tc.fault)
				s.after(6*time.Minute, s.Tainted(s.node, serviceTaint, true), s.history(s.node, tc.history...))
			})
		})
	}
}

func TestLoweredSeverityEvictsNoJob(t *testing.T) {
	t.Parallel()
	onServer(t, func(s *server) {
		s.selectJobs()
		s.runPod("job", "Job")
		link := fleet.Failure("gpu-nvlink", "NVLinkDown")
		link.Status = "degraded"
		s.begin(link)
		s.after(20*time.Minute, s.runs("job"), s.history(s.node))
		s.patch("repairpolicy/default", "{rules: [{name: own, finishJobs: true, when: [{check: gpu-nvlink, reasons: [NVLinkDown]}], steps: [{reboot: {}}]}]}")
		s.awaitState("a rule that names the check", s.history(s.node, waitsForJobs))
	})
}

func TestWorkThatMakesNodesNeedServiceHalts(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, work := range allPlannedWork {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.gpus = 1
				reboots := p.startHarmful(harmedFleet, func(node, _ int) {
					if p.lasts(time.Minute) {
						_ = p.SetCheck(p.t.Context(), node, fleet.Failure("infiniband", "RoCEGIDMissing")) // the heartbeat retries
					}
				})
				work.start(p)
				p.awaitState("the halt", work.halted(p, true))
				p.assertAfter(5*time.Minute, reboots.has(3))
				must.NoError(p.t, p.ClearCheck(p.t.Context(), reboots.list()[0], "infiniband"))
				p.awaitState("the next node after a recovery", reboots.has(4))
			}))
		})
	}
}

func TestFansDoNotStopARollout(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	simulate(t, onPool(func(p *pool) {
		p.gpus = 1
		const hadFailedBefore = 3
		p.startHarmful(harmedFleet, func(node, _ int) {
			if node <= hadFailedBefore && p.lasts(time.Minute) { // after a boot, an old fault has a new time too
				_ = p.ClearCheck(p.t.Context(), node, failedFan.Check) // the heartbeat retries
				_ = p.SetCheck(p.t.Context(), node, failedFan)
			}
		})
		for node := range hadFailedBefore {
			must.NoError(p.t, p.SetCheck(p.t.Context(), node, failedFan))
		}
		time.Sleep(15 * time.Minute) // or they would excuse each other
		allPlannedWork["rollout"].start(p)
		p.awaitState("all nodes", p.rolloutIs(nodewrightv1alpha1.StatusComplete), p.hasBooted(harmedFleet-1, 1))
	}))
}

func TestNodeThatWasRebootedThreeTimesIsHarmedOnce(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.startHarmful(2, func(int, int) {})
		for n := range 3 {
			p.apply(`{apiVersion: fettle.dev/v1alpha1, kind: Maintenance, metadata: {name: r%d}, spec: {nodeName: %s, reason: test, steps: %s}}`, n, p.Name(0), reboot)
			p.awaitState("the reboot", p.hasBooted(0, n+1), p.inService(p.Name(0)))
		}
		p.failsLater(0, time.Minute)
		p.f.settle()
		p.request(p.Name(1), reboot)
		p.awaitState("the next node", p.hasBooted(1, 1))
	}))
}
