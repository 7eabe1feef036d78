package scenarios

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/manual"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

const upgradeState = "nvidia.com/gpu-driver-upgrade-state"

var wrongDriver = fleet.Failure("gpu-nvml", "DriverLibraryMismatch")

func (s *server) skipsUpgrade(want string) check {
	return s.shows("node/"+s.node, `{.metadata.labels.nvidia\.com/gpu-driver-upgrade\.skip}`, want)
}

// requireWithCordon fails the test if any version of a cordoned node lacks the GPU Operator's opt-out, or a text in Slurm's reason.
func (s *server) requireWithCordon(reason string) {
	changes, err := s.f.Watch(s.t.Context(), &corev1.NodeList{})
	must.NoError(s.t, err)
	go func() {
		for e := range changes.ResultChan() {
			n, ok := e.Object.(*corev1.Node)
			if !ok || !n.Spec.Unschedulable {
				continue
			}
			skip := n.Labels[nodemeta.SkipDriverUpgradeLabel]
			if got := n.Annotations[nodemeta.SlurmReasonAnnotation]; skip != "true" || !strings.Contains(got, reason) {
				s.t.Errorf("the node is cordoned with the opt-out %q and the reason %q, want true and %q", skip, got, reason)
			}
		}
	}()
}

func TestEveryCordonHasTheOptOutAndAReason(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, tc := range map[string]struct {
		start  func(*server)
		reason string
	}{
		"rollout":        {func(s *server) { s.rollOut(s.node) }, "NodeWright gpus"},
		"failed rollout": {func(s *server) { s.rollOutWith(s.node, "podNonInterruptConfig: {timeout: 1m}") }, "NodeWright gpus"},
		"request":        {func(s *server) { s.request(s.node, reboot) }, "Maintenance gpus-"},
		"repair":         {func(s *server) { s.begin(eccErrors) }, "ECCErrors"},
		"quarantine":     {func(s *server) { s.begin(failedFan) }, "FanFailed"},
	} {
		t.Run(name, func(t *testing.T) {
			onServer(t, func(s *server) {
				s.selectJobs()
				s.runPod("job", "Job")
				s.label(s.node, nodemeta.SkipDriverUpgradeLabel, "false")
				s.requireWithCordon(tc.reason)
				tc.start(s)
				s.after(10*time.Minute, s.hasCordon(s.node))
				s.f.patch(s.t, s.f.node(s.t, s.node), fmt.Sprintf(`{"metadata":{"annotations":{%q:"true"}}}`, nodemeta.FoundCordonedAnnotation))
				s.label(s.node, upgradeState, "upgrade-required")
				s.restart(0)
				s.endPod("job")
				s.end(failedFan)
				s.awaitState("the return", s.inService(s.node), s.skipsUpgrade("false"), s.shows("node/"+s.node, slurmReasonPath, ""),
					s.lacks("node/"+s.node, "{.metadata.annotations}", nodemeta.FoundCordonedAnnotation))
			})
		})
	}
}

func TestDriverUpgradeOptOutCanBeTurnedOff(t *testing.T) {
	t.Parallel()
	for name, turnOff := range map[string]func(*server){
		"in the values": func(s *server) { s.setValues(manual.YAML(s.t, schedulersGuide, "GPU Operator")) },
		"on the node": func(s *server) {
			s.f.patch(s.t, s.f.node(s.t, s.node), fmt.Sprintf(`{"metadata":{"labels":{%q:null}}}`, nodemeta.SkipDriverUpgradeLabel))
		},
	} {
		t.Run(name, func(t *testing.T) {
			onServer(t, func(s *server) {
				s.request(s.node, "[{hold: {}}]")
				s.after(time.Minute, s.skipsUpgrade("true"))
				turnOff(s)
				s.after(time.Minute, s.skipsUpgrade(""), s.hasCordon(s.node))
			})
		})
	}
}

func TestRepairOfTheDriverGetsItsUpgrade(t *testing.T) {
	t.Parallel()
	onServer(t, func(s *server) {
		s.label(s.node, upgradeState, "upgrade-required")
		unblock := s.blockDrain(s.node)
		s.begin(wrongDriver)
		s.after(35*time.Minute, s.evicting(s.node), s.skipsUpgrade("true"))
		unblock()
		s.after(2*time.Minute, s.history(s.node, "Verifying/*"), s.skipsUpgrade(""))
		s.label(s.node, upgradeState, "pod-restart-required")
		time.Sleep(5 * time.Minute)
		s.end(wrongDriver)
		s.label(s.node, upgradeState, "upgrade-done")
		s.awaitState("the return", s.history(s.node, "Succeeded/*"), s.inService(s.node), s.skipsUpgrade(""))
	})
}

func TestQuarantineAllowsOnlyAnUpgradeThatMayCure(t *testing.T) {
	t.Parallel()
	onServer(t, func(s *server) {
		s.patch("repairpolicy/default", "{mode: DryRun}")
		s.runPod("job", "Job")
		s.begin(wrongDriver)
		s.request(s.node, "[{quarantine: {}}]")
		s.after(5*time.Minute, s.skipsUpgrade("true"))
		s.endPod("job")
		s.after(5*time.Minute, s.skipsUpgrade(""), s.hasCordon(s.node))
		s.begin(lostGPU)
		s.after(5*time.Minute, s.skipsUpgrade("true"))
	})
}

func TestRolloutThatBreaksTheDriverAllowsTheUpgrade(t *testing.T) {
	t.Parallel()
	onServer(t, func(s *server) {
		unblock := s.blockDrain(s.node)
		s.rollOut(s.node)
		s.awaitState("the drain", s.evicting(s.node))
		s.begin(wrongDriver)
		unblock()
		s.after(2*time.Minute, s.skipsUpgrade("true"))
		s.after(15*time.Minute, s.skipsUpgrade(""), s.hasCordon(s.node))
	})
}
