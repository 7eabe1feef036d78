package clustersync

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"reflect"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/internal/nodewright"
)

// fixture is a fake API server with one HostWork, and a fake worker. It runs on the synctest clock.
type fixture struct {
	t *testing.T
	c *Syncer

	mu      sync.Mutex
	work    *fettlev1alpha1.HostWork
	version int
	watcher *watch.FakeWatcher
	configs map[string]map[string]string
	err     error // returned by every call except list and watch
	calls   []string
	node    types.UID

	delivered      []plan.Snapshot
	storedStatuses []fettlev1alpha1.HostWorkStatus
	status         *fettlev1alpha1.HostWorkStatus
}

func (f *fixture) ListHostWork(context.Context, string) ([]*fettlev1alpha1.HostWork, string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.work == nil {
		return nil, strconv.Itoa(f.version), nil
	}
	return []*fettlev1alpha1.HostWork{f.work.DeepCopy()}, strconv.Itoa(f.version), nil
}

func (f *fixture) WatchHostWork(context.Context, string, string, time.Duration) (watch.Interface, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.watcher = watch.NewFakeWithChanSize(100, false)
	return f.watcher, nil
}

func (f *fixture) recordCall(what string) error {
	f.calls = append(f.calls, what)
	return f.err
}

func (f *fixture) WriteHostWorkStatus(_ context.Context, _ string, uid types.UID, status fettlev1alpha1.HostWorkStatus) (string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.recordCall("write " + summarize(status)); err != nil {
		return "", err
	}
	if f.work == nil || f.work.UID != uid {
		return "", errors.New("UID mismatch")
	}
	f.version++
	f.work.Status, f.work.ResourceVersion = status, strconv.Itoa(f.version)
	f.watcher.Modify(f.work.DeepCopy())
	return f.work.ResourceVersion, nil
}

// summarize describes the first work entry of a status.
func summarize(s fettlev1alpha1.HostWorkStatus) string {
	if len(s.Work) == 0 {
		return "nothing"
	}
	text := string(s.Work[0].Status)
	if s.Work[0].NeedsDrain {
		text += " needsDrain"
	}
	if s.Work[0].Interrupt != nil {
		text += " interrupt"
	}
	return fmt.Sprintf("%s of %d packages", text, len(s.Work[0].Packages))
}

func (f *fixture) ConfigMap(_ context.Context, namespace, name string) (map[string]string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.recordCall("get configmap " + namespace + "/" + name); err != nil {
		return nil, err
	}
	data, exists := f.configs[name]
	if !exists {
		return nil, apierrors.NewNotFound(schema.GroupResource{Resource: "configmaps"}, name)
	}
	return data, nil
}

func (f *fixture) NodeMetadata(context.Context, string) (labels, annotations map[string]string, taints []string, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return map[string]string{"rack": "a3"}, nil, nil, f.recordCall("get node")
}

func (f *fixture) MissingConfigs(spec *fettlev1alpha1.HostWorkSpec) []fettlev1alpha1.PlannedConfig {
	return plan.CachedSpec{}.MissingConfigs(spec)
}

func (f *fixture) SetHostWork(d plan.Snapshot, stored fettlev1alpha1.HostWorkStatus) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.delivered, f.storedStatuses = append(f.delivered, d), append(f.storedStatuses, stored)
}

func (f *fixture) Status() (fettlev1alpha1.HostWorkStatus, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.status == nil {
		return fettlev1alpha1.HostWorkStatus{}, false
	}
	return *f.status, true
}

// setProgress applies change to the first work entry of the worker's status, and wakes the Syncer.
func (f *fixture) setProgress(change func(*fettlev1alpha1.WorkProgress)) {
	f.mu.Lock()
	next := fettlev1alpha1.HostWorkStatus{Work: []fettlev1alpha1.WorkProgress{{NodeWright: "gpu", Revision: "r1", AdmissionID: "one", Status: "in_progress"}}}
	if f.status != nil {
		next = *f.status.DeepCopy()
	}
	change(&next.Work[0])
	f.status = &next
	f.mu.Unlock()
	f.c.Wake()
	synctest.Wait()
}

// editHostWork changes the HostWork as the controller would.
func (f *fixture) editHostWork(change func(*fettlev1alpha1.HostWork)) {
	f.mu.Lock()
	change(f.work)
	f.version++
	f.work.ResourceVersion = strconv.Itoa(f.version)
	f.work.Generation++
	f.watcher.Modify(f.work.DeepCopy())
	f.mu.Unlock()
	synctest.Wait()
}

// takeCalls returns and clears the recorded API calls.
func (f *fixture) takeCalls() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	calls := f.calls
	f.calls = nil
	return calls
}

func (f *fixture) expect(calls ...string) {
	f.t.Helper()
	synctest.Wait()
	if got := f.takeCalls(); len(got)+len(calls) > 0 && !reflect.DeepEqual(got, calls) {
		f.t.Errorf("calls %q, want %q", got, calls)
	}
}

// run calls f with a fixture whose HostWork references a ConfigMap.
func run(t *testing.T, f func(*fixture)) {
	synctest.Test(t, func(t *testing.T) {
		data := map[string]string{"k": "v"}
		w := &fixture{t: t, version: 1, node: "node-1", configs: map[string]map[string]string{"c": data}}
		w.work = &fettlev1alpha1.HostWork{Name: "n", UID: "work-1", ResourceVersion: "1", Generation: 1, Spec: fettlev1alpha1.HostWorkSpec{
			NodeUID: "node-1", FormatVersion: 1, Work: []fettlev1alpha1.PlannedWork{{NodeWright: "gpu", UID: "u", Revision: "r1", Packages: []fettlev1alpha1.PlannedPackage{
				{Name: "tuning", Config: &fettlev1alpha1.PlannedConfig{ConfigMap: "c", Hash: nodewright.ConfigHash(data)}},
			}}},
		}}
		w.c = New(w, Options{Node: "n", NodeUID: func() types.UID { return w.node }, Namespace: "fettle-system", Worker: w, Log: slog.New(slog.DiscardHandler)})
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() { defer close(ended); w.c.Run(ctx) }()
		synctest.Wait()
		f(w)
		stop()
		<-ended
	})
}

// A fast package with an interrupt causes only the writes that the controller needs.
func TestFastPackageNeedsThreeWrites(t *testing.T) {
	run(t, func(w *fixture) {
		w.expect("get node", "get configmap fettle-system/c")
		w.setProgress(func(p *fettlev1alpha1.WorkProgress) { p.NeedsDrain = true })
		w.expect("write in_progress needsDrain of 0 packages")
		w.setProgress(func(p *fettlev1alpha1.WorkProgress) { p.NeedsDrain = false })
		time.Sleep(time.Second)
		w.setProgress(func(p *fettlev1alpha1.WorkProgress) { p.Packages = []fettlev1alpha1.PackageProgress{{}} })
		time.Sleep(time.Second)
		w.expect()
		w.setProgress(func(p *fettlev1alpha1.WorkProgress) {
			p.Interrupt = &fettlev1alpha1.InterruptProgress{Type: "service", State: "in_progress"}
		})
		w.expect("write in_progress interrupt of 1 packages")
		w.setProgress(func(p *fettlev1alpha1.WorkProgress) { p.Interrupt = nil })
		time.Sleep(time.Second)
		w.setProgress(func(p *fettlev1alpha1.WorkProgress) { p.Status = "complete" })
		w.expect("write complete of 1 packages")
		time.Sleep(24 * time.Hour)
		w.expect()
	})
}

func TestProgressIsBatched(t *testing.T) {
	run(t, func(w *fixture) {
		w.setProgress(func(*fettlev1alpha1.WorkProgress) {})
		w.takeCalls()
		for range 4 {
			time.Sleep(time.Second)
			w.setProgress(func(p *fettlev1alpha1.WorkProgress) {
				p.Packages = append(p.Packages, fettlev1alpha1.PackageProgress{})
			})
		}
		w.expect()
		time.Sleep(2 * time.Second)
		w.expect("write in_progress of 4 packages")
	})
}

func TestSnapshotsFollowSpecChanges(t *testing.T) {
	run(t, func(w *fixture) {
		if d := w.delivered; len(d) != 1 || d[0].Node != "node-1" || d[0].Spec.Work[0].Revision != "r1" || d[0].Configs["c"].Data["k"] != "v" || d[0].Labels["rack"] != "a3" {
			t.Fatalf("got %+v", d)
		}
		w.takeCalls()
		w.setProgress(func(*fettlev1alpha1.WorkProgress) {})
		w.editHostWork(func(h *fettlev1alpha1.HostWork) { h.Spec.Work[0].Hold = "Paused" })
		if d := w.delivered; len(d) != 2 || d[1].Spec.Work[0].Hold != "Paused" || d[1].Labels["rack"] != "a3" || summarize(w.storedStatuses[1]) != "in_progress of 0 packages" {
			t.Fatalf("got %+v", d)
		}
		w.expect("write in_progress of 0 packages", "get configmap fettle-system/c") // no Node read, because the admission is the same
		w.editHostWork(func(h *fettlev1alpha1.HostWork) { h.Spec.Work[0].Admission = &fettlev1alpha1.Admission{ID: "one"} })
		w.expect("get node", "get configmap fettle-system/c")
		w.mu.Lock()
		w.work = nil
		w.version++
		w.watcher.Delete(&fettlev1alpha1.HostWork{ResourceVersion: strconv.Itoa(w.version)})
		w.mu.Unlock()
		synctest.Wait()
		if d := w.delivered; len(d) != 4 || d[3].Spec != nil {
			t.Fatalf("got %+v", d)
		}
		w.setProgress(func(p *fettlev1alpha1.WorkProgress) { p.Status = "complete" })
		w.expect()
	})
}

func TestMissingConfigMapIsRetried(t *testing.T) {
	run(t, func(w *fixture) {
		w.mu.Lock()
		delete(w.configs, "c")
		w.mu.Unlock()
		w.editHostWork(func(h *fettlev1alpha1.HostWork) { h.Spec.Work[0].Revision = "r2" })
		if d := w.delivered[1]; len(d.Configs) != 0 {
			t.Errorf("got %+v", d)
		}
		w.mu.Lock()
		w.configs["c"] = map[string]string{"k": "other"}
		w.mu.Unlock()
		time.Sleep(time.Minute)
		synctest.Wait()
		if d := w.delivered[len(w.delivered)-1]; d.Configs["c"].Data["k"] != "other" {
			t.Errorf("got %+v", d)
		}
		if tries := len(w.takeCalls()); tries > 12 {
			t.Errorf("got %d calls in a minute", tries)
		}
		w.mu.Lock()
		w.configs["c"] = map[string]string{"k": "v"}
		w.mu.Unlock()
		time.Sleep(time.Minute)
		w.takeCalls()
		time.Sleep(time.Hour)
		w.expect()
	})
}

func TestFailedWritesAreRetried(t *testing.T) {
	run(t, func(w *fixture) {
		w.takeCalls()
		for name, apiErr := range map[string]error{
			"outage":       errors.New("no route to host"),
			"throttled":    apierrors.NewTooManyRequests("later", 20),
			"forbidden":    apierrors.NewForbidden(schema.GroupResource{Resource: "hostworks"}, "n", errors.New("by policy")),
			"server error": &apierrors.StatusError{ErrStatus: metav1.Status{Code: http.StatusInternalServerError}},
		} {
			w.mu.Lock()
			w.err = apiErr
			w.mu.Unlock()
			w.setProgress(func(p *fettlev1alpha1.WorkProgress) { p.Status, p.Message = "erroring", name })
			time.Sleep(10 * time.Minute)
			if tries := len(w.takeCalls()); tries < 10 || tries > 45 {
				t.Errorf("%s: %d attempts in ten minutes", name, tries)
			}
			w.mu.Lock()
			w.err = nil
			w.mu.Unlock()
			time.Sleep(time.Minute)
			w.expect("write erroring of 0 packages")
			w.setProgress(func(p *fettlev1alpha1.WorkProgress) { p.Status = "in_progress" })
			w.takeCalls()
		}
	})
}

// A stale watch event causes no write, and a status from another client is overwritten.
func TestStaleEventsAreIgnoredAndForeignWritesReverted(t *testing.T) {
	run(t, func(w *fixture) {
		old := w.work.DeepCopy()
		w.setProgress(func(p *fettlev1alpha1.WorkProgress) { p.Status = "complete" })
		w.takeCalls()
		w.watcher.Modify(old)
		synctest.Wait()
		w.expect()
		w.editHostWork(func(h *fettlev1alpha1.HostWork) {
			h.Generation--
			h.Status = fettlev1alpha1.HostWorkStatus{}
		})
		w.expect("write complete of 0 packages")
	})
}

func TestForeignHostWorkIsNotWritten(t *testing.T) {
	run(t, func(w *fixture) {
		w.takeCalls()
		w.mu.Lock()
		w.node = "node-2"
		w.mu.Unlock()
		w.c.Wake()
		synctest.Wait()
		if d := w.delivered[len(w.delivered)-1]; d.Node != "node-2" || d.Spec.NodeUID != "node-1" {
			t.Errorf("got %+v", d)
		}
		w.setProgress(func(p *fettlev1alpha1.WorkProgress) { p.Status = "complete" })
		w.expect()
		w.mu.Lock()
		w.node = ""
		w.mu.Unlock()
		w.editHostWork(func(h *fettlev1alpha1.HostWork) { h.Spec.Work[0].Hold = "x" })
		w.expect()
	})
}

func (*fixture) StatusStored(fettlev1alpha1.HostWorkStatus) {}
