package work

import (
	"slices"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/health"
)

func TestInterruptWaitsForItsStatusForALimitedTime(t *testing.T) {
	showing := func(attempt types.UID) fettlev1alpha1.HostWorkStatus {
		return fettlev1alpha1.HostWorkStatus{Work: []fettlev1alpha1.WorkProgress{{NodeWright: fettlev1alpha1.MaintenanceWork, UID: attempt, Interrupt: &fettlev1alpha1.InterruptProgress{}}}}
	}
	var a announcement
	now := time.Now()
	if a.setStored(showing("1")); a.await("2", now) == nil {
		t.Error("the status of an earlier attempt released the interrupt")
	}
	if !a.setStored(showing("2")) || a.await("2", now) != nil {
		t.Error("the interrupt waits although its status is stored")
	}
	if a.await("3", now) == nil || a.await("3", now.Add(announceLimit)) != nil {
		t.Error("without the API server, the interrupt must wait for exactly the limit")
	}
}

func TestFailingOmitsPassingAndDryRunChecks(t *testing.T) {
	got := failing(health.Report{Checks: []health.CheckState{
		{Name: "fine", Verdict: health.OK},
		{Name: "clock", Verdict: health.Degraded, Reason: "Drift"},
		{Name: "trial", Verdict: health.Fatal, DryRun: true},
		{Name: "xid", Verdict: health.Fatal, Reason: "Xid"},
	}})
	if want := []fettlev1alpha1.FailingCheck{{Check: "xid", Status: "fatal", Reason: "Xid"}, {Check: "clock", Status: "degraded", Reason: "Drift"}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
