package runner

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fettle-dev/fettle/internal/interrupts"
	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

func TestOnTaskStartHookSpansTheStage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var working, meanwhile atomic.Int32
		r := newIdleRunner(t, idleUnits{}, fakeRegistry(func(*http.Request) (int, string, error) {
			meanwhile.Store(working.Load())
			return 0, "", errors.New("no route to host")
		}))
		r.OnTaskStart = func(context.Context, string, stages.Task) func() {
			working.Add(1)
			return func() { working.Add(-1) }
		}
		r.SetWork(execute.Work{
			NodeWright: "a", UID: "uid", Generation: 1, Admission: "first",
			Plan:     stages.Plan{Admitted: true, Packages: []stages.Package{{Name: "driver", Version: "1.0.0"}}},
			Packages: map[string]execute.Package{"driver": {Image: image.Reference{Repository: "registry.test/driver"}}},
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := r.Start(ctx); err != nil || meanwhile.Load() != 1 || working.Load() != 0 {
			t.Errorf("got %d active tasks during the stage and %d after it, want 1 and 0: %v", meanwhile.Load(), working.Load(), err)
		}
	})
}

func TestRebootIsNotRequestedBeforeItsHookReturns(t *testing.T) {
	r := newIdleRunner(t, idleUnits{}, nil)
	r.IgnoreInhibitors = true
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	r.BeforeReboot = func(context.Context, string, string) { cancel() }
	result, _ := r.reboot(ctx, execute.Work{NodeWright: "a", Admission: "first"}, stages.Task{Name: "driver"})
	if record := r.store.get("a").Reboot; result != stages.Stopped || record.Phase != interrupts.Intended {
		t.Errorf("got %v and %+v, want a stopped reboot that was only intended", result, record)
	}
}
