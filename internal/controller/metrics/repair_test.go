package metrics

import (
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

func minute(n int) *metav1.Time {
	return new(metav1.NewTime(epoch.Add(time.Duration(n) * time.Minute)))
}

// maintenanceIn returns a Maintenance that was created at the epoch.
func maintenanceIn(phase fettlev1alpha1.MaintenancePhase, wait string, attempts ...fettlev1alpha1.Attempt) *fettlev1alpha1.Maintenance {
	m := &fettlev1alpha1.Maintenance{CreationTimestamp: *minute(0), Status: fettlev1alpha1.MaintenanceStatus{Phase: phase, Attempts: attempts}}
	if wait != "" {
		m.Status.WaitingFor = &fettlev1alpha1.WaitingFor{Reason: wait}
	}
	if len(attempts) > 0 {
		m.Status.StartTime, m.Status.Admission = &attempts[0].StartTime, &fettlev1alpha1.Admission{}
	}
	if slices.Contains(finalPhases, phase) {
		m.Status.EndTime = minute(50)
	}
	return m
}

func someRepairs() Repairs {
	policy := &fettlev1alpha1.RepairPolicy{Name: "gpus", Status: fettlev1alpha1.RepairPolicyStatus{
		Conditions: []metav1.Condition{{Type: "Ready", Reason: "Paused"}},
		Rules: []fettlev1alpha1.RepairRuleStatus{
			{Name: "xid", Storm: true, Matching: 5, Waiting: 4, Active: 3, Quarantined: 2, WouldRepair: 1}, {Name: "runtime"},
		},
	}}
	repairs := Repairs{Policies: []*fettlev1alpha1.RepairPolicy{policy}, Open: []*fettlev1alpha1.Maintenance{
		maintenanceIn("", ""), maintenanceIn("Waiting", "Approval"), maintenanceIn("Waiting", "Approval"), maintenanceIn("Quarantined", ""),
		maintenanceIn("Draining", "", fettlev1alpha1.Attempt{StartTime: *minute(10)}),
		maintenanceIn("Draining", "", fettlev1alpha1.Attempt{StartTime: *minute(1)}, fettlev1alpha1.Attempt{StartTime: *minute(20)}),
		maintenanceIn("Working", "", fettlev1alpha1.Attempt{StartTime: *minute(10), ActionTime: minute(30)}),
		maintenanceIn("Verifying", "AwaitsHealth", fettlev1alpha1.Attempt{StartTime: *minute(10), ActionTime: minute(30), VerifyTime: minute(40)}),
	}}
	for _, m := range repairs.Open[2:] {
		m.Spec.Repair = &fettlev1alpha1.Repair{}
		m.Spec.Urgency = fettlev1alpha1.UrgencyUrgent
	}
	return repairs
}

// observeEscalation records a repair whose second step works, and a later write that changes nothing.
func (r *fixture) observeEscalation() {
	restart := fettlev1alpha1.Attempt{Action: "restartUnits", EndTime: minute(5), Result: "NotVerified"}
	versions := []*fettlev1alpha1.Maintenance{
		maintenanceIn("Working", "", fettlev1alpha1.Attempt{Action: "restartUnits"}),
		maintenanceIn("Draining", "", restart, fettlev1alpha1.Attempt{Action: "reboot"}),
		maintenanceIn("Succeeded", "", restart, fettlev1alpha1.Attempt{Action: "reboot", EndTime: minute(50), Result: "Succeeded"}),
	}
	for i, m := range versions {
		m.Spec.Repair = &fettlev1alpha1.Repair{}
		r.ObserveMaintenance(versions[max(i-1, 0)], m)
		r.ObserveMaintenance(m, m)
	}
}

func TestUrgentWaitsOmitOtherMaintenances(t *testing.T) {
	got := map[string]float64{}
	repairs := someRepairs()
	repairs.Open = slices.DeleteFunc(repairs.Open, func(m *fettlev1alpha1.Maintenance) bool { return m.Status.Phase == "Draining" })
	readUrgentWaits(clusterState{repairs: repairs, now: minute(60).Time}, func(seconds float64, labels ...string) { got[labels[0]] = seconds })
	if len(got) != 1 || got["Approval"] != 3600 {
		t.Errorf("got %v, want only an hour for Approval", got)
	}
}

func TestFinishingJobsIsNoUrgentWait(t *testing.T) {
	m := maintenanceIn("Waiting", "NonInterruptPodsRunning")
	m.Spec = fettlev1alpha1.MaintenanceSpec{Urgency: fettlev1alpha1.UrgencyUrgent, Repair: &fettlev1alpha1.Repair{FinishJobs: true}}
	state := clusterState{repairs: Repairs{Open: []*fettlev1alpha1.Maintenance{m}}, now: minute(60).Time}
	var got []string
	put := func(_ float64, labels ...string) { got = append(got, labels...) }
	readUrgentWaits(state, put)
	readMaintenanceAges(state, put)
	if !slices.Equal(got, []string{"Waiting", "FinishingJobs"}) {
		t.Errorf("got the labels %q", got)
	}
}

func TestRepairValues(t *testing.T) {
	r := newFixture(t)
	r.repairs, r.now = someRepairs(), func() time.Time { return minute(60).Time }
	r.observeEscalation()
	r.ObserveMaintenance(maintenanceIn("Waiting", ""), maintenanceIn("Cancelled", ""))
	samples := r.scrape(t)
	for _, want := range []string{
		`fettle_repair_policy_state{repair_policy="gpus",state="Paused"} 1`,
		`fettle_repair_policy_state{repair_policy="gpus",state="Automatic"} 0`,
		`fettle_repair_nodes{repair_policy="gpus",repair_rule="xid",state="matching"} 5`,
		`fettle_repair_nodes{repair_policy="gpus",repair_rule="xid",state="waiting"} 4`,
		`fettle_repair_nodes{repair_policy="gpus",repair_rule="xid",state="active"} 3`,
		`fettle_repair_nodes{repair_policy="gpus",repair_rule="xid",state="quarantined"} 2`,
		`fettle_repair_nodes{repair_policy="gpus",repair_rule="xid",state="would_repair"} 1`,
		`fettle_repair_storm{repair_policy="gpus",repair_rule="xid"} 1`,
		`fettle_repair_storm{repair_policy="gpus",repair_rule="runtime"} 0`,
		`fettle_maintenances{phase="Waiting"} 3`,
		`fettle_maintenances{phase="OnHold"} 0`,
		`fettle_maintenances{phase="Quarantined"} 1`,
		`fettle_urgent_repair_wait_seconds{reason=""} 3600`,
		`fettle_maintenances_waiting{reason="Approval"} 2`,
		`fettle_maintenance_phase_age_seconds{phase="Waiting",reason="Approval"} 3600`,
		`fettle_maintenance_phase_age_seconds{phase="Draining",reason=""} 3000`,
		`fettle_maintenance_phase_age_seconds{phase="Working",reason=""} 1800`,
		`fettle_maintenance_phase_age_seconds{phase="Verifying",reason="AwaitsHealth"} 1200`,
		`fettle_maintenance_phase_age_seconds{phase="Quarantined",reason=""} 600`,
		`fettle_maintenances_finished_total{origin="repair",phase="Succeeded"} 1`,
		`fettle_maintenances_finished_total{origin="repair",phase="Quarantined"} 0`,
		`fettle_maintenances_finished_total{origin="request",phase="Cancelled"} 1`,
		`fettle_maintenance_steps_total{action="restartUnits",result="NotVerified"} 1`,
		`fettle_maintenance_steps_total{action="reboot",result="Succeeded"} 1`,
		`fettle_maintenance_duration_seconds_sum{origin="repair"} 3000`,
	} {
		if !slices.Contains(samples, want) {
			t.Errorf("missing sample: %s", want)
		}
	}

	r.repairs = Repairs{}
	for _, sample := range r.scrape(t) {
		if strings.Contains(sample, "gpus") || strings.Contains(sample, "Approval") {
			t.Errorf("a sample outlives its object: %s", sample)
		}
	}
}

func TestPhaseAgeLeavesOutWhatTheDatesAllow(t *testing.T) {
	const jobs = "NonInterruptPodsRunning"
	for name, test := range map[string]struct {
		wait                  string
		notBefore, evictAfter *metav1.Time
		want                  time.Duration
	}{
		"no date":                     {jobs, nil, nil, 60 * time.Minute},
		"scheduled":                   {"Scheduled", minute(90), nil, 0},
		"after its start":             {"BudgetSpent", minute(50), nil, 10 * time.Minute},
		"jobs before the eviction":    {jobs, nil, minute(90), 0},
		"an obstacle before it":       {"PodDisruptionBudget", nil, minute(90), 60 * time.Minute},
		"an obstacle since that time": {"PodDisruptionBudget", nil, minute(40), 0},
	} {
		m := maintenanceIn(fettlev1alpha1.MaintenanceWaiting, test.wait)
		m.Spec.NotBefore = test.notBefore
		m.Spec.EvictAfter = test.evictAfter
		if got := max(phaseAge(m, minute(60).Time), 0); got != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
	}
}
