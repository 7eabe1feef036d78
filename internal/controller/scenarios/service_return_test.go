package scenarios

import (
	"context"
	"errors"
	"testing"
	"time"

	eventsv1 "k8s.io/api/events/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// faultySerial is that of GPU 1 of the first server, after its name.
const faultySerial = "-part-3"

func TestEvidenceOutlastsTheRebootAndTheNode(t *testing.T) {
	t.Parallel()
	onServer(t, func(s *server) {
		fault := lostGPU
		fault.KernelLog = []string{"NVRM: Xid 79"}
		s.begin(fault)
		s.awaitState("the reboot", s.history(s.node, "Verifying/*"))
		s.begin(fleet.Failure(lostGPU.Check, "GPUUnknownError"))
		q := s.quarantine(rebootFailed)
		s.after(time.Minute, s.switchOff(q, "True", "GPULost"), s.contains(q, "{.metadata.annotations}", "Xid 79"), s.lacks("node/"+s.node, "{.metadata.annotations}", "Xid 79"))
		s.remove("node/" + s.node)
		s.awaitState("the evidence", s.shows(q, "{.status.releaseReason} {..evidence.providerID} {..faultyParts[*].serial} {..faults[*].kernelLog[*]}",
			"NodeDeleted metal://"+s.node+" "+s.node+faultySerial+" NVRM: Xid 79"))
	})
}

func TestReleaseIsVerified(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	onServer(t, func(s *server) {
		s.packagesFail.Store(true)
		s.begin(lostGPU)
		q := s.quarantine(rebootFailed)
		s.patch("repairpolicy/default", "{quarantine: null, verify: "+burnIn+"}")
		allowUncordon := s.forbidUncordon(s.node)
		fails := func(count, why string) {
			s.t.Helper()
			s.after(3*time.Minute, s.shows(q, "{.status.failedReleases}", count), s.contains(q, "{.status.message}", why))
		}
		s.patch(q, "{released: true}")
		fails("1", "still there: gpu-devices reports GPULost")
		fails("1", faultySerial+") has not changed")

		s.end(lostGPU)
		must.NoError(s.t, s.SetShortages(s.t.Context(), 0, fettlev1alpha1.DeviceShortage{Kind: "GPUs", Condition: fettlev1alpha1.ConditionGPUReady, Present: 1, Expected: 2}))
		s.patch(q, "{releaseRequests: 2}")
		fails("2", "1 of 2 GPUs")

		must.NoError(s.t, s.SetShortages(s.t.Context(), 0))
		s.replaceGPU(1)
		s.restart(0)
		fails("2", "1 of 2 GPUs")
		s.patch(q, "{releaseRequests: 3}")
		s.awaitState("the test to fail", s.shows(q, "{.status.failedReleases} {.status.recheck.action}", "3 verifyPackage"))

		allowUncordon()
		s.packagesFail.Store(false)
		s.patch(q, "{releaseRequests: 4}")
		s.returns(q, fettlev1alpha1.ReleasedByUser)
		s.after(0, s.contains(q, "{.status.message}", "changed from "+s.node+faultySerial))
	})
}

func TestReleaseOfARequestedQuarantineNeedsAFitNode(t *testing.T) {
	t.Parallel()
	for _, fault := range []fettlev1alpha1.HostCheck{lostGPU, failedFan} {
		t.Run(fault.Reason, func(t *testing.T) {
			onServer(t, func(s *server) {
				s.remove("repairpolicy/default")
				s.after(time.Minute)
				s.begin(fault)
				q := s.request(s.node, "[{quarantine: {}}]")
				s.awaitState("the fault", s.switchOff(q, "True", fault.Reason))
				s.patch(q, "{released: true}")
				s.after(3*time.Minute, s.contains(q, "{.status.recheck.message}", fault.Reason), s.TakesPods(s.node, false))
				s.patch(q, "{cancelled: true}")
				s.returns(q, fettlev1alpha1.ReleasedByUser)
			})
		})
	}
}

func TestPendingUpdateIsNotTheFaultOfItsQuarantine(t *testing.T) {
	t.Parallel()
	onServer(t, func(s *server) {
		s.patch("repairpolicy/default", "{rules: [{name: update, urgency: Planned, when: [{reasons: [RebootRequired]}], steps: [{reboot: {}}]}]}")
		s.begin(fleet.Failure("reboot-required", "RebootRequired"))
		s.awaitState("the reboot", s.history(s.node, "Verifying/*"))
		s.begin(lostGPU)
		q := s.quarantine(rebootFailed)
		s.after(0, s.shows(q, "{..faults[*].reason}", "GPULost"))
		s.end(lostGPU)
		s.patch(q, "{released: true}")
		s.awaitState("the release", s.shows(q, "{.status.releaseReason}", "Released"))
	})
}

func TestReplacedPartReturnsTheNode(t *testing.T) {
	t.Parallel()
	onServer(t, func(s *server) {
		s.begin(fatalXid)
		q := s.quarantine(needsPart)
		allowUncordon := s.forbidUncordon(s.node)
		s.end(fatalXid) // the technician's power cycle erases it
		s.replaceGPU(0)
		s.after(10*time.Minute, s.shows(q, "{.status.changedParts[*].address}{.status.recheck}", fleet.GPUAddress(0)))

		s.begin(fatalXid)
		s.replaceGPU(1)
		s.awaitState("the failure", s.shows(q, "{.status.recheck.result}", "Failed"))
		s.end(fatalXid)
		s.restart(0)
		s.after(10 * time.Minute)

		s.begin(failedFan)
		s.replaceGPU(1)
		s.awaitState("the other fault", s.contains(q, "{.status.recheck.message}", "FanFailed"))
		allowUncordon()
		s.end(failedFan)
		s.returns(q, fettlev1alpha1.ReleasedPartReplaced)
	})
}

func TestNewPartWithAWarningSoaksLonger(t *testing.T) {
	t.Parallel()
	onServer(t, func(s *server) {
		hot := fleet.Failure("gpu-temperature", "GPUTooHot", fleet.GPUAddress(1))
		overheating := fleet.Failure(hot.Check, "GPUOverheating", hot.Subjects...)
		s.begin(overheating)
		q := s.quarantine(needsPart)
		allowUncordon := s.forbidUncordon(s.node)
		s.begin(hot)
		s.replaceGPU(1)
		s.after(6 * time.Minute)
		s.begin(overheating)
		s.awaitState("the failure", s.shows(q, "{.status.recheck.result}", "Failed"))

		allowUncordon()
		s.begin(hot)
		s.replaceGPU(1)
		s.returns(q, fettlev1alpha1.ReleasedPartReplaced)
	})
}

func TestSecondBrokenGPUKeepsTheNodeOut(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	failedRemap := fleet.Failure("gpu-memory", "RowRemapFailed", fleet.GPUAddress(1))
	for pattern, first := range map[string]fettlev1alpha1.HostCheck{rebootFailed: lostGPU, needsPart: failedRemap} {
		t.Run(first.Reason, func(t *testing.T) {
			onServer(t, func(s *server) {
				s.begin(first)
				s.quarantine(pattern)
				second := fleet.Failure(fatalXid.Check, fatalXid.Reason, fleet.GPUAddress(0))
				s.begin(second)
				s.after(5*time.Minute, s.history(s.node, pattern, needsPart), s.shows("repairpolicy/default", "{.status.quarantined}", "1"))
				s.end(first)
				s.end(second)
				s.replaceGPU(1)
				s.after(10*time.Minute, s.TakesPods(s.node, false))
				s.replaceGPU(0)
				s.awaitState("the return", s.inService(s.node))
			})
		})
	}
}

func TestPartThatFailedAReleaseDoesNotReturnByItself(t *testing.T) {
	t.Parallel()
	onServer(t, func(s *server) {
		s.begin(lostGPU)
		q := s.quarantine(rebootFailed)
		missing := fleet.Failure("gpu-pci", "GPUCountLow", fleet.GPUAddress(1))
		s.begin(missing)
		s.end(lostGPU)
		s.patch(q, "{released: true}")
		s.awaitState("the failure", s.shows(q, "{.status.failedReleases}", "1"))
		s.end(missing)
		s.after(10*time.Minute, s.TakesPods(s.node, false))
	})
}

func TestReleaseContinuesWithoutARemovedPackage(t *testing.T) {
	t.Parallel()
	onServer(t, func(s *server) {
		s.runPod("job", "Job")
		s.begin(fatalXid)
		q := s.quarantine(needsPart)
		s.patch("repairpolicy/default", "{verify: "+burnIn+"}")
		s.end(fatalXid)
		s.patch(q, "{released: true}")
		s.awaitState("the test to wait", s.history(s.node, "Quarantined/AwaitsEmptyNode"))
		s.patch("repairpolicy/default", "{verify: null}")
		s.returns(q, fettlev1alpha1.ReleasedByUser)
	})
}

func TestUnchangedPartGoesBackToTheTechnician(t *testing.T) {
	t.Parallel()
	onServer(t, func(s *server) {
		s.begin(lostGPU)
		q := s.quarantine(rebootFailed)
		s.end(lostGPU)
		s.patch(q, "{released: true}")
		s.returns(q, fettlev1alpha1.ReleasedByUser)

		s.begin(lostGPU)
		q = s.quarantine(rebootFailed, relapsed)
		s.after(0, s.contains(q, "{.status.message}", faultySerial+" has not been replaced"))
		s.assertBoots(1)

		s.end(lostGPU)
		s.replaceGPU(1)
		s.returns(q, fettlev1alpha1.ReleasedPartReplaced)
		s.begin(rebootXid)
		s.awaitState("the reboot of the new part", s.history(s.node, rebootFailed, relapsed, rebooted))
	})
}

func TestPartReplacedInServiceStartsANewHistory(t *testing.T) {
	t.Parallel()
	onServer(t, func(s *server) {
		s.begin(rebootXid)
		s.awaitState("the repair", s.history(s.node, rebooted), s.inService(s.node))
		s.replaceGPU(1)
		s.begin(rebootXid)
		s.awaitState("another reboot", s.history(s.node, rebooted, rebooted))
	})
}

func TestNewPartSoaksForLongerThanARebootHidTheFault(t *testing.T) {
	t.Parallel()
	onServer(t, func(s *server) {
		const hidden = 20 * time.Minute
		s.begin(rebootXid)
		s.awaitState("the repair", s.history(s.node, rebooted))
		time.Sleep(hidden)
		s.begin(rebootXid)
		q := s.quarantine(rebooted, relapsed)
		s.end(rebootXid)
		s.replaceGPU(1)
		s.after(hidden+10*time.Minute, s.switchOff(q, "False", "being verified"), s.TakesPods(s.node, false))
		s.patch(q, "{released: true}")
		s.after(3*time.Minute, s.inService(s.node))
	})
}

func TestFailedPartOnAnotherNodeIsOnlyAWarning(t *testing.T) {
	t.Parallel()
	onServer(t, func(s *server) {
		s.begin(fatalXid)
		s.quarantine(needsPart)
		must.NoError(s.t, s.ChangeHardware(s.t.Context(), 1, func(h *fettlev1alpha1.HostHardware) { h.GPUs[0].Devices[0].Serial = s.node + faultySerial }))
		s.awaitState("the warning", func(ctx context.Context) error {
			var events eventsv1.EventList
			must.NoError(s.t, s.Client.List(ctx, &events))
			for i := range events.Items {
				if e := &events.Items[i]; e.Reason == "FailedPartInstalled" && e.Regarding.Name == s.Name(1) {
					return nil
				}
			}
			return errors.New("no such event")
		})
		s.after(5*time.Minute, s.history(s.Name(1)), s.inService(s.Name(1)))
	})
}
