package repair

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

const (
	rebooted  = fettlev1alpha1.StepReboot
	restarted = fettlev1alpha1.StepRestartUnits
	ran       = fettlev1alpha1.StepRunPackage

	cordoned, inService = true, false
	verified            = "Succeeded Verified"
)

func did(actions ...fettlev1alpha1.StepAction) []fettlev1alpha1.StepAction { return actions }

func TestFirstStepThatWorksEndsTheRepair(t *testing.T) {
	w := newWorld(t, 1, newRule("Down", restart, reboot))
	w.breakHost(0, "Down", restarted)
	w.run(time.Minute)
	w.expect(0, inService, did(restarted), "Verifying AwaitsHealth")
	w.run(2 * time.Minute)
	w.expect(0, inService, did(restarted), verified)
}

func TestFaultClearsDuringTheDrain(t *testing.T) {
	w := newWorld(t, 3, newRule("Xid", reboot))
	h := w.breakHost(0, "Xid", rebooted)
	h.pods = -1
	w.run(time.Minute)
	w.expect(0, cordoned, nil, "Draining Draining")
	h.checks, h.pods = nil, 0
	w.run(time.Minute)
	w.expect(0, inService, nil, "SelfHealed FaultGone")
}

func TestUselessStepsEndInQuarantine(t *testing.T) {
	w := newWorld(t, 3, newRule("Xid", restart, reboot))
	h := w.breakHost(0, "Xid", "")
	w.run(3 * time.Hour)
	w.run(30 * 24 * time.Hour)
	w.expect(0, cordoned, did(restarted, rebooted), "Quarantined StepsFailed")
	h.checks = nil
	w.all[0].Spec.Released = true
	w.all[0].Spec.Cancelled = true
	w.run(time.Minute)
	w.expect(0, inService, did(restarted, rebooted), "Quarantined StepsFailed")
}

func TestFaultThatReturnsDuringTheSoakRestartsIt(t *testing.T) {
	w := newWorld(t, 3, newRule("Xid", reboot))
	h := w.breakHost(0, "Xid", rebooted)
	w.run(90 * time.Second)
	w.breakHost(0, "Xid", "")
	w.run(10 * time.Second)
	h.checks = nil
	w.run(time.Minute)
	w.expect(0, cordoned, did(rebooted), "Verifying AwaitsHealth")
	w.run(2 * time.Minute)
	w.expect(0, inService, did(rebooted), verified)
}

func TestStepThatBreaksSomethingElseHasNotWorked(t *testing.T) {
	w := newWorld(t, 3, newRule("Xid", reboot))
	h := w.breakHost(0, "Xid", rebooted)
	w.run(time.Minute)
	w.setReady(h, corev1.ConditionFalse)
	w.run(time.Hour)
	w.expect(0, cordoned, did(rebooted), "Quarantined StepsFailed")
}

func TestRelapseStartsOneStepHigher(t *testing.T) {
	w := newWorld(t, 3, newRule("Xid", restart, reboot))
	for _, cure := range did(restarted, rebooted, rebooted) {
		w.breakHost(0, "Xid", cure)
		w.run(time.Hour)
	}
	w.expect(0, cordoned, did(restarted, rebooted), verified, verified, "Quarantined Relapse")
}

func TestRepeatOffenderIsQuarantinedUntilReleased(t *testing.T) {
	w := newWorld(t, 3, newRule("Xid", reboot))
	for range 4 {
		w.breakHost(0, "Xid", rebooted)
		w.run(time.Hour)
		w.run(25 * time.Hour)
	}
	w.expect(0, cordoned, did(rebooted, rebooted, rebooted), verified, verified, verified, "Quarantined Relapse")
	w.all[3].Spec.Released = true
	w.all[3].Spec.Cancelled = true
	w.run(time.Hour)
	w.expect(0, inService, did(rebooted, rebooted, rebooted, rebooted), verified, verified, verified, "Quarantined Relapse", verified)
}

func TestDeadKubeletGetsTheExternalStep(t *testing.T) {
	w := newWorld(t, 3, fettlev1alpha1.RepairRule{
		Name: "dead", When: []fettlev1alpha1.FaultMatch{{Condition: "Ready", Status: "Unknown", For: &metav1.Duration{Duration: 5 * time.Minute}}},
		Steps: []fettlev1alpha1.MaintenanceStep{reboot, external},
	})
	h := w.hosts[0]
	h.silent = true
	w.setReady(h, corev1.ConditionUnknown)
	w.run(4 * time.Minute)
	w.expect(0, inService, nil)
	w.run(10 * time.Minute)
	w.expect(0, cordoned, nil, "Working AgentSilent")
	w.run(25 * time.Minute)
	w.expect(0, cordoned, nil, "Working AwaitsRemediator")
	w.setReady(h, corev1.ConditionFalse) // booting
	w.run(5 * time.Minute)
	w.expect(0, cordoned, nil, "Working AwaitsRemediator")
	h.silent = false
	w.setReady(h, corev1.ConditionTrue)
	w.run(5 * time.Minute)
	w.expect(0, inService, nil, verified)
}

func TestRepairPassesTheBudgetThatARolloutSpends(t *testing.T) {
	w := newWorld(t, 3, newRule("Xid", reboot))
	w.budget = &planner.Budget{Max: 1}
	w.hosts[0].rollout, w.hosts[1].rollout, w.hosts[2].rollout = planner.Working, planner.Idle, planner.Idle
	w.breakHost(1, "Xid", rebooted)
	w.request(0, reboot)
	w.run(time.Minute)
	w.expect(0, inService, nil, "Waiting RolloutInProgress")
	w.expect(1, cordoned, did(rebooted), "Verifying AwaitsHealth")
	if w.hosts[1].rollout != planner.Idle || w.hosts[2].rollout != planner.Idle {
		t.Error("the rollout took a second node")
	}
}

func TestRepairAfterFailedRolloutNeedsApproval(t *testing.T) {
	w := newWorld(t, 3, newRule("Xid", reboot))
	w.breakHost(0, "Xid", rebooted).rollout = planner.Failed
	w.run(time.Hour)
	w.expect(0, cordoned, nil, "Waiting RolloutFailed")
	w.all[0].Spec.Approved = true
	w.run(time.Hour)
	w.expect(0, inService, did(rebooted), verified)
}

func TestModes(t *testing.T) {
	w := newWorld(t, 3, newRule("Xid", reboot))
	w.policy.Spec.Mode = fettlev1alpha1.RepairDryRun
	w.breakHost(1, "Xid", rebooted)
	w.run(time.Hour)
	if w.expect(1, inService, nil); w.policy.Status.WouldRepair != 1 || !slices.Equal(w.policy.Status.Rules[0].WouldRepairNodes, []string{"n01"}) {
		t.Errorf("got the status %+v", w.policy.Status)
	}
	w.policy.Spec.Mode = fettlev1alpha1.RepairApprove
	w.run(time.Hour)
	w.expect(1, inService, nil, "Waiting Approval")
	w.policy.Spec.Mode = fettlev1alpha1.RepairDryRun
	w.run(time.Hour)
	w.policy.Spec.Mode = fettlev1alpha1.RepairApprove
	w.run(time.Hour)
	w.all[1].Spec.Approved = true
	w.run(time.Hour)
	w.expect(1, inService, did(rebooted), "Cancelled PolicyChanged", verified)
}

func TestCancelledRepairIsNotRepeatedForTheSameFault(t *testing.T) {
	w := newWorld(t, 3, newRule("Xid", reboot))
	h := w.breakHost(0, "Xid", rebooted)
	h.pods = -1
	w.run(time.Minute)
	w.all[0].Spec.Cancelled, h.pods = true, 0
	w.run(48 * time.Hour)
	w.expect(0, inService, nil, "Cancelled Requested")
	h.checks = nil
	w.breakHost(0, "Xid", rebooted)
	w.run(time.Hour)
	w.expect(0, inService, did(rebooted), "Cancelled Requested", verified)
}

func TestCancelledPlannedRepairIsPostponed(t *testing.T) {
	rule := newRule("RebootRequired", reboot)
	rule.Urgency = fettlev1alpha1.UrgencyPlanned
	w := newWorld(t, 3, rule)
	h := w.breakHost(0, "RebootRequired", rebooted)
	h.pods = -1
	w.run(time.Minute)
	w.all[0].Spec.Cancelled, h.pods = true, 0
	w.run(23 * time.Hour)
	w.expect(0, inService, nil, "Cancelled Requested")
	w.run(2 * time.Hour)
	w.expect(0, inService, did(rebooted), "Cancelled Requested", verified)
}

func TestOpenRepairFollowsEditsOfItsPolicy(t *testing.T) {
	const changed = "Cancelled PolicyChanged"
	for name, tc := range map[string]struct {
		edit    func(*fettlev1alpha1.RepairPolicySpec)
		actions []fettlev1alpha1.StepAction
		history []string
	}{
		"another reason": {func(s *fettlev1alpha1.RepairPolicySpec) { s.Rules[0].When[0].Reasons = []string{"Other"} }, nil, []string{changed}},
		"other steps":    {func(s *fettlev1alpha1.RepairPolicySpec) { s.Rules[0].Steps[0] = restart }, did(restarted), []string{changed, "Quarantined StepsFailed"}},
		"protected pods": {func(s *fettlev1alpha1.RepairPolicySpec) {
			s.PodNonInterruptLabels = &metav1.LabelSelector{MatchLabels: map[string]string{"app": "training"}}
		}, did(rebooted), []string{changed, verified}},
		"a limit": {func(s *fettlev1alpha1.RepairPolicySpec) { s.Limits.MaxActive = count(2) }, did(rebooted), []string{verified}},
	} {
		for _, phase := range []string{"waiting", "draining"} {
			t.Run(name+" while "+phase, func(t *testing.T) {
				w := newWorld(t, 3, newRule("Xid", reboot))
				if phase == "waiting" {
					w.policy.Spec.Mode = fettlev1alpha1.RepairApprove
				}
				h := w.breakHost(0, "Xid", rebooted)
				h.pods = -1
				w.run(time.Minute)
				tc.edit(&w.policy.Spec)
				w.policy.Spec.Mode, h.pods = fettlev1alpha1.RepairAutomatic, 0
				w.run(time.Hour)
				w.expect(0, slices.Contains(tc.history, "Quarantined StepsFailed"), tc.actions, tc.history...)
			})
		}
	}
}

func TestEditOfThePolicyAfterAStep(t *testing.T) {
	for name, tc := range map[string]struct {
		curedBy  fettlev1alpha1.StepAction
		ready    corev1.ConditionStatus
		cordoned bool
		actions  []fettlev1alpha1.StepAction
		history  []string
	}{
		"the step worked":          {restarted, corev1.ConditionTrue, inService, did(restarted), []string{verified}},
		"the fault is still there": {rebooted, corev1.ConditionTrue, inService, did(restarted, restarted, rebooted), []string{"Cancelled PolicyChanged", verified}},
		"the node is less healthy": {rebooted, corev1.ConditionFalse, cordoned, did(restarted), []string{"Quarantined StepsFailed"}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 3, newRule("Down", restart, reboot))
			h := w.breakHost(0, "Down", tc.curedBy)
			w.run(time.Minute)
			w.expect(0, inService, did(restarted), "Verifying AwaitsHealth")
			w.setReady(h, tc.ready)
			w.policy.Spec.Rules[0].Steps = append(w.policy.Spec.Rules[0].Steps, external)
			w.run(2 * time.Hour)
			w.expect(0, tc.cordoned, tc.actions, tc.history...)
		})
	}
}

func TestRepairsThatWereCancelledBeforeActingDoNotQuarantine(t *testing.T) {
	w := newWorld(t, 3, newRule("Xid", reboot))
	w.policy.Spec.Limits.PerNode = &fettlev1alpha1.PerNodeLimit{Count: new(int32(1))}
	h := w.breakHost(0, "Xid", rebooted)
	h.pods = -1
	w.run(time.Minute)
	w.policy.Spec.Rules[0].Steps, h.pods = append(w.policy.Spec.Rules[0].Steps, external), 0
	w.run(time.Hour)
	w.expect(0, inService, did(rebooted), "Cancelled PolicyChanged", verified)
}

func TestWindowClosesDuringTheDrain(t *testing.T) {
	w := newWorld(t, 3, newRule("Xid", reboot))
	w.request(0, reboot)
	w.hosts[0].pods = -1
	w.run(time.Minute)
	w.closed, w.hosts[0].pods = "closed", 0
	w.breakHost(1, "Xid", rebooted)
	w.run(time.Hour)
	w.expect(0, inService, nil, "Waiting WindowClosed")
	w.expect(1, inService, did(rebooted), verified)
	w.closed = ""
	w.run(time.Hour)
	w.expect(0, inService, did(rebooted), verified)
}

func TestFlagThatSurvivesTheRebootDoesNotLoop(t *testing.T) {
	rule := newRule("RebootRequired", reboot)
	rule.Urgency = fettlev1alpha1.UrgencyPlanned
	w := newWorld(t, 4, rule)
	for i := range 4 {
		w.breakHost(i, "RebootRequired", rebooted).checks[0].Status = "degraded"
	}
	w.hosts[0].curedBy = ""
	w.run(time.Hour)
	w.run(20 * 24 * time.Hour)
	w.expect(0, inService, did(rebooted), "Cancelled FaultPersists")
	w.expect(3, inService, did(rebooted), verified)
}

func TestAnyRebootSatisfiesEarlierRequests(t *testing.T) {
	w := newWorld(t, 3)
	w.request(0, reboot)
	w.request(0, reboot)
	w.request(1, reboot)
	w.hosts[1].pods = -1
	w.run(time.Minute)
	w.expect(0, inService, did(rebooted), verified, "Succeeded AlreadyRebooted")
	w.hosts[1].node.Status.NodeInfo.BootID = "by hand"
	w.run(time.Minute)
	w.expect(1, inService, nil, "Succeeded AlreadyRebooted")
}

func TestHoldLastsUntilReleasedAndVerified(t *testing.T) {
	w := newWorld(t, 3)
	m, h := w.request(0, hold), w.hosts[0]
	w.run(40 * 24 * time.Hour)
	if w.expect(0, cordoned, nil, "OnHold AwaitsRelease"); !apimeta.IsStatusConditionTrue(m.Status.Conditions, fettlev1alpha1.MaintenanceDrained) {
		t.Errorf("got the conditions %+v", m.Status.Conditions)
	}
	h.node.Spec.Unschedulable, h.pods = false, -1
	w.run(time.Minute)
	if w.expect(0, cordoned, nil, "Draining Draining"); apimeta.IsStatusConditionTrue(m.Status.Conditions, fettlev1alpha1.MaintenanceDrained) {
		t.Error("the node counts as drained after it was uncordoned")
	}
	h.pods, m.DeletionTimestamp = 0, new(metav1.NewTime(w.now))
	w.setReady(h, corev1.ConditionFalse)
	w.run(24 * time.Hour)
	w.expect(0, cordoned, nil, "Verifying AwaitsHealth")
	w.setReady(h, corev1.ConditionTrue)
	w.run(time.Minute)
	w.expect(0, inService, nil, verified)
}

func TestFailedActiveTestEscalates(t *testing.T) {
	rule := newRule("Xid", restart, reboot)
	rule.Verify = &fettlev1alpha1.RepairVerification{}
	rule.Verify.Package = &fettlev1alpha1.MaintenancePackage{Image: "example.com/burn-in", Version: "1.0.0"}
	w := newWorld(t, 20, rule)
	w.breakHost(0, "Xid", restarted).fails = ran
	w.breakHost(1, "Xid", restarted)
	w.run(time.Hour)
	w.expect(0, cordoned, did(restarted, ran, rebooted, ran), "Quarantined StepsFailed")
	w.expect(1, inService, did(restarted, ran), verified)
}

func TestBlockedDrainQuarantinesOnlyABrokenNode(t *testing.T) {
	planned := newRule("RebootRequired", reboot)
	planned.Urgency = fettlev1alpha1.UrgencyPlanned
	w := newWorld(t, 3, newRule("Xid", reboot), planned)
	w.breakHost(0, "Xid", rebooted).pods = -1
	w.breakHost(1, "RebootRequired", rebooted).pods = -1
	w.run(90 * time.Minute)
	w.expect(0, cordoned, nil, "Quarantined DrainTimedOut")
	w.expect(1, inService, nil, "Cancelled NotStarted")
}

func TestRecreatedNodeIsLeftAlone(t *testing.T) {
	w := newWorld(t, 3)
	w.request(0, reboot)
	h := w.hosts[0]
	h.pods = -1
	w.run(time.Minute)
	h.node.UID, h.node.Annotations, h.node.Spec.Unschedulable, h.pods = "new", map[string]string{}, false, 0
	w.run(time.Minute)
	w.expect(0, inService, nil, "Cancelled NodeGone")
}

func TestControlPlaneNeedsItsLabelAndGoesOneAtATime(t *testing.T) {
	w := newWorld(t, 3, newRule("Xid", reboot))
	w.hosts[2].node.Labels[planner.ControlPlaneLabel] = ""
	w.policy.Spec.Limits.MaxActive = count(2)
	for i := range 2 {
		w.breakHost(i, "Xid", rebooted).node.Labels[planner.ControlPlaneLabel] = ""
	}
	w.run(time.Hour)
	if len(w.all) > 0 {
		t.Fatal("an empty selector selects control plane nodes")
	}
	w.policy.Spec.NodeSelector.MatchLabels = map[string]string{planner.ControlPlaneLabel: ""}
	w.run(time.Minute)
	if phases := []fettlev1alpha1.MaintenancePhase{w.all[0].Status.Phase, w.all[1].Status.Phase}; !slices.Contains(phases, fettlev1alpha1.MaintenanceWaiting) || !slices.Contains(phases, fettlev1alpha1.MaintenanceVerifying) {
		t.Errorf("got the phases %v", phases)
	}
}

func TestNothingStartsWhileTheFleetIsStopped(t *testing.T) {
	w := newWorld(t, 3)
	w.fleetStop = "Blind"
	w.request(0, reboot)
	w.run(time.Hour)
	w.expect(0, inService, nil, "Waiting FleetStopped")
	w.run(8 * 24 * time.Hour)
	w.expect(0, inService, nil, "Waiting FleetStopped")
}

func TestRequestedRebootsHaveADefaultLimit(t *testing.T) {
	w := newWorld(t, 20)
	for i, h := range w.hosts {
		w.request(i, reboot)
		h.pods = -1
	}
	w.run(time.Minute)
	if draining := slices.DeleteFunc(slices.Clone(w.all), func(m *fettlev1alpha1.Maintenance) bool { return !m.Active() }); len(draining) != 2 {
		t.Errorf("%d of 20 nodes are being drained, want 2", len(draining))
	}
}
