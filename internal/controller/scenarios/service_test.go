package scenarios

import (
	"testing"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestServiceLetsTheJobsFinish(t *testing.T) {
	t.Parallel()
	onServer(t, func(s *server) {
		s.selectJobs()
		s.runPod("job", "Job")
		s.runPod("web", "ReplicaSet")
		s.begin(eccErrors)
		s.after(time.Hour, s.history(s.node, waitsForJobs), s.TakesPods(s.node, false), s.runs("job", "web"))
		s.endPod("job")
		s.awaitState("the repair", s.history(s.node, rebooted), s.inService(s.node), s.runs())
	})
}

func TestServiceWithoutAJobSelectorWaitsForUnnamedJobs(t *testing.T) {
	t.Parallel()
	onServer(t, func(s *server) {
		s.runPod("exporter", "DaemonSet")
		s.runPod("trainer", "Workflow")
		s.runPod("web", "ReplicaSet")
		s.begin(eccErrors)
		s.after(time.Hour, s.history(s.node, waitsForJobs), s.runs("exporter", "trainer", "web"))
		s.after(0, s.contains(s.only(s.node), "{.status.waitingFor.message}", "default/trainer (may be a job"))
		s.endPod("trainer")
		s.awaitState("the repair", s.history(s.node, rebooted), s.runs("exporter"))
	})
}

func TestServiceFaultThatEndsReturnsTheNode(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	lostPort := fleet.Failure("infiniband", "InfiniBandPortLost", "mlx5_1/1")
	for pattern, fault := range map[string]fettlev1alpha1.HostCheck{waitsForJobs: eccErrors, needsPart: failedFan, rebootFailed: lostPort} {
		t.Run(fault.Reason, func(t *testing.T) {
			onServer(t, func(s *server) {
				if pattern != rebootFailed {
					s.runPod("job", "Job")
				}
				s.begin(fault)
				s.awaitState("the cordon", s.history(s.node, pattern), s.TakesPods(s.node, false))
				s.end(fault)
				s.awaitState("the return", s.inService(s.node))
			})
		})
	}
}

func TestServiceFaultThatARebootErasesKeepsItsQuarantine(t *testing.T) {
	t.Parallel()
	onServer(t, func(s *server) {
		s.begin(fleet.Failure(eccErrors.Check, "TooManyRowsRemapped"))
		s.quarantine(needsPart)
		s.request(s.node, reboot)
		s.after(20*time.Minute, s.history(s.node, needsPart, rebooted), s.TakesPods(s.node, false))
	})
}

func TestMachineCheckThatExpiresKeepsItsQuarantine(t *testing.T) {
	t.Parallel()
	onServer(t, func(s *server) {
		machineCheck := fleet.Failure("kernel-log", "HardwareError")
		s.selectJobs()
		s.runPod("job", "Job")
		s.begin(machineCheck)
		s.quarantine(needsPart)
		s.end(machineCheck)
		s.after(10*time.Minute, s.TakesPods(s.node, false), s.runs("job"))
	})
}

func TestServiceFaultThatKeepsReturningNeedsAPerson(t *testing.T) {
	t.Parallel()
	onServer(t, func(s *server) {
		for range 4 {
			s.begin(failedFan)
			s.after(20*time.Minute, s.TakesPods(s.node, false))
			s.end(failedFan)
			time.Sleep(10 * time.Minute)
		}
		s.quarantine(needsPart, needsPart, needsPart, relapsed)
	})
}

func TestBrokenGPUDoesNotWaitBehindService(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, tc := range map[string]struct {
		service, broken fettlev1alpha1.HostCheck
		want            []string
	}{
		"a reboot that waits": {eccErrors, rebootXid, []string{"SelfHealed/FaultGone", rebooted}},
		"a quarantine":        {failedFan, rebootXid, []string{needsPart, rebooted}},
		"a second quarantine": {failedFan, fatalXid, []string{needsPart, needsPart}},
	} {
		t.Run(name, func(t *testing.T) {
			onServer(t, func(s *server) {
				s.selectJobs()
				s.runPod("job", "Job")
				s.begin(tc.service)
				s.after(10*time.Minute, s.TakesPods(s.node, false))
				s.begin(tc.broken)
				s.after(10*time.Minute, s.history(s.node, tc.want...))
			})
		})
	}
}

func TestQuarantineIsDrainedAfterItsJobs(t *testing.T) {
	t.Parallel()
	onServer(t, func(s *server) {
		s.runPod("exporter", "DaemonSet")
		s.runPod("job", "Job")
		s.runPod("web", "ReplicaSet")
		s.begin(failedFan)
		q := s.quarantine(needsPart)
		all := s.runs("exporter", "job", "web")
		s.after(2*time.Minute, all, s.switchOff(q, "False", "FanFailed", "default/job (may be a job", "default/web"))
		s.selectJobs()
		s.after(2*time.Minute, all, s.switchOff(q, "False", "default/job (protected", "default/web"))

		s.apply("{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {namespace: default, name: web}, spec: {maxUnavailable: 0, selector: {matchLabels: {app: web}}}}")
		s.endPod("job")
		s.after(2*time.Minute, s.runs("exporter", "web"), s.switchOff(q, "False", "PodDisruptionBudget"))
		s.restart(0)
		s.remove("pdb/default/web")
		s.awaitState("the drain", s.runs("exporter"), s.switchOff(q, "True"))

		s.runPod("job", "Job")
		s.awaitState("the new pod", s.switchOff(q, "False", "default/job"))
		must.NoError(s.t, s.KillNode(s.t.Context(), 0))
		s.awaitState("the doubt", s.switchOff(q, "Unknown", "default/job"))
	})
}

func TestQuarantineDrainObeysTheGuards(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, stop := range map[string]func(*server){
		"a paused fleet":     func(s *server) { s.patch("fleetpolicy/default", "{pause: {reason: incident}}") },
		"a paused policy":    func(s *server) { s.patch("repairpolicy/default", "{paused: true}") },
		"a dry run":          func(s *server) { s.patch("repairpolicy/default", "{mode: DryRun}") },
		"no drain":           func(s *server) { s.patch("repairpolicy/default", "{quarantine: null}") },
		"an ignored node":    func(s *server) { s.label(s.node, "nodewright.nvidia.com/ignore", "true") },
		"another controller": func(s *server) { s.label(s.node, "nvidia.com/mig.config.state", "pending") },
	} {
		t.Run(name, func(t *testing.T) {
			onServer(t, func(s *server) {
				s.runPod("job", "Job")
				s.runPod("web", "ReplicaSet")
				s.begin(fatalXid)
				q := s.quarantine(needsPart)
				stop(s)
				s.after(3*time.Minute, s.runs("job", "web"))
				s.endPod("job")
				s.after(3*time.Minute, s.runs("web"), s.switchOff(q, "False", "default/web"))
			})
		})
	}
}

func TestRequestedQuarantineStaysUndrained(t *testing.T) {
	t.Parallel()
	onServer(t, func(s *server) {
		s.selectJobs()
		s.runPod("web", "ReplicaSet")
		q := s.request(s.node, "[{quarantine: {}}]")
		s.after(3*time.Minute, s.runs("web"), s.switchOff(q, "False", "default/web"))
	})
}

func TestHoldKeepsRolloutsOffAQuarantinedNode(t *testing.T) {
	t.Parallel()
	onServer(t, func(s *server) {
		s.begin(fatalXid)
		q := s.quarantine(needsPart)
		hold := s.request(s.node, "[{hold: {}}]")
		s.awaitState("the hold", s.history(s.node, needsPart, "OnHold/*"))
		s.rollOut(s.node)
		s.after(10*time.Minute, s.switchOff(q, "True"))
		s.assertBoots(0)

		s.end(fatalXid)
		s.replaceGPU(1)
		s.patch(hold, "{released: true}")
		s.returns(q, fettlev1alpha1.ReleasedPartReplaced)
	})
}
