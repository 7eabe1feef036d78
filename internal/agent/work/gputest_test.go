package work

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/internal/health"
)

// gpuTestWorker has a load test that takes its duration, and ten seconds to stop.
type gpuTestWorker struct {
	*Worker
	t       *testing.T
	tests   sync.WaitGroup
	started []string
}

func newGPUTestWorker(t *testing.T) *gpuTestWorker {
	w := &gpuTestWorker{t: t, Worker: &Worker{env: &runnerEnv{cache: &specCache{}}}}
	w.o.TestGPUs = func(ctx context.Context, id string, duration time.Duration) fettlev1alpha1.GPUTestResult {
		w.started = append(w.started, id)
		select {
		case <-time.After(duration):
			return fettlev1alpha1.GPUTestResult{Result: fettlev1alpha1.GPUTestPassed}
		case <-ctx.Done():
			<-time.After(10 * time.Second)
			return fettlev1alpha1.GPUTestResult{Result: fettlev1alpha1.GPUNotTested}
		}
	}
	return w
}

// after lets time pass, and returns the progress of a pass with the test of an attempt whose admission has an outcome.
func (w *gpuTestWorker) after(wait time.Duration, attempt, outcome string) fettlev1alpha1.WorkProgress {
	synctest.Sleep(wait)
	snapshot := delivered(func(p *fettlev1alpha1.PlannedWork) {
		p.NodeWright, p.UID, p.Packages = fettlev1alpha1.MaintenanceWork, "u"+types.UID(attempt), nil
		p.Maintenance = &fettlev1alpha1.PlannedMaintenance{TestGPUs: &fettlev1alpha1.GPUTest{}}
		p.Admission.Outcome = outcome
	})
	w.env.cache.active = plan.CachedSpec{}.Update(*snapshot)
	w.syncGPUTest(w.t.Context(), &w.tests)
	synctest.Wait()
	work := []fettlev1alpha1.WorkProgress{{NodeWright: fettlev1alpha1.MaintenanceWork, UID: snapshot.Spec.Work[0].UID, Status: v1alpha1.StatusComplete, Ended: outcome != ""}}
	w.reportGPUTest(work)
	return work[0]
}

func isTesting(p fettlev1alpha1.WorkProgress) bool {
	return p.Status == v1alpha1.StatusInProgress && p.Reason == fettlev1alpha1.ReasonTestingGPUs && !p.Ended && p.GPUTest == nil
}

func TestEntryIsCompleteOnlyWithTheResultOfItsGPUTest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newGPUTestWorker(t)
		for _, wait := range []time.Duration{0, 59 * time.Second} {
			if p := w.after(wait, "1", ""); !isTesting(p) {
				t.Errorf("after %s: %+v", wait, p)
			}
		}
		for _, wait := range []time.Duration{time.Second, time.Hour} {
			if p := w.after(wait, "1", ""); p.Status != v1alpha1.StatusComplete || p.GPUTest.Result != fettlev1alpha1.GPUTestPassed || len(w.started) != 1 {
				t.Errorf("got %+v after the tests %v", p, w.started)
			}
		}
	})
}

func TestGPUsAreFreeBeforeATestEndsOrTheNextStarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newGPUTestWorker(t)
		w.after(0, "1", "")
		if p := w.after(time.Second, "1", fettlev1alpha1.AdmissionWithdrawn); !isTesting(p) {
			t.Errorf("while it stops: %+v", p)
		}
		if p := w.after(10*time.Second, "1", fettlev1alpha1.AdmissionWithdrawn); !p.Ended || p.GPUTest.Result != fettlev1alpha1.GPUNotTested {
			t.Errorf("after it has stopped: %+v", p)
		}
		w.after(0, "2", "")
		if p := w.after(0, "3", ""); !isTesting(p) || len(w.started) != 2 {
			t.Errorf("while the last one stops: %+v after %v", p, w.started)
		}
		if p := w.after(10*time.Second, "3", ""); !isTesting(p) || len(w.started) != 3 {
			t.Errorf("afterwards: %+v after %v", p, w.started)
		}
		w.tests.Wait()
	})
}

func TestFreshFaultsWaitsForNewRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &Worker{}
		w.verifier.setChecks([]health.Check{{Name: "gpu-xid", DefaultCondition: "gpus"}, {Name: "bmc", DefaultCondition: "others"}})
		w.CheckRan("gpu-xid", time.Now(), true)
		synctest.Sleep(time.Second)
		w.o.RunCheck = func(check string) {
			time.AfterFunc(5*time.Second, func() {
				w.verifier.setReport(health.Report{Faults: []fettlev1alpha1.HostFault{{Check: check, Reason: "XidFatal"}, {Check: check, Silenced: true}, {Check: "bmc"}}})
				w.CheckRan(check, time.Now(), true)
			})
		}
		if got := w.FreshFaults(t.Context(), "gpus"); len(got) != 1 || got[0].Reason != "XidFatal" {
			t.Errorf("got %+v", got)
		}
	})
}
