package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/packages/authoring"
	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/packages/space"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/smalldisk"
)

// memoryRegistry is a registry without sockets, so that it works in simulated time. It counts the blobs that it has served.
type memoryRegistry struct {
	handler http.Handler
	blobs   atomic.Int64
	// throttledUntil is the time until which it responds with 429 to requests for the blob throttled.
	throttled      string
	throttledUntil time.Time
}

func newMemoryRegistry() *memoryRegistry {
	return &memoryRegistry{handler: registry.New(registry.Logger(log.New(io.Discard, "", 0)))}
}

func (m *memoryRegistry) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	if strings.HasSuffix(r.URL.Path, "/"+m.throttled) && time.Now().Before(m.throttledUntil) {
		w.WriteHeader(http.StatusTooManyRequests)
	} else {
		if r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/blobs/") {
			m.blobs.Add(1)
		}
		served := r.Clone(r.Context())
		served.Body = cmp.Or(r.Body, io.ReadCloser(http.NoBody))
		m.handler.ServeHTTP(w, served)
	}
	response := w.Result()
	response.Request = r
	return response, nil
}

// publish pushes a package that has a file of zeros. It returns the digest of its layer.
func (m *memoryRegistry) publish(t *testing.T, pkg, file string, mebibytes int64) string {
	t.Helper()
	dir := t.TempDir()
	must.Value(authoring.Scaffold{Name: pkg, Version: "1.0.0", Image: "registry.test/" + pkg}.Write(dir))
	at := filepath.Join(dir, file)
	must.NoError(t, errors.Join(os.MkdirAll(filepath.Dir(at), 0o755), os.WriteFile(at, nil, 0o644), os.Truncate(at, mebibytes<<20)))
	built := must.Value(authoring.Build(t.Context(), dir, authoring.BuildOptions{}))
	defer built.Close()
	must.NoError(t, remote.Write(must.Value(name.NewTag("registry.test/"+pkg+":1.0.0")), built.Image, remote.WithTransport(m)))
	return must.Value(built.Image.Manifest()).Layers[0].Digest.String()
}

// awaitingDrain returns work whose packages need a reboot, on a node that is not drained yet.
func awaitingDrain(packages ...string) execute.Work {
	w := execute.Work{NodeWright: "gpu", UID: "uid", Generation: 1, Admission: "first", Plan: stages.Plan{Admitted: true}, Packages: map[string]execute.Package{}}
	for _, pkg := range packages {
		w.Plan.Packages = append(w.Plan.Packages, stages.Package{Name: pkg, Version: "1.0.0", Interrupt: &stages.Disruption{Type: stages.Reboot}})
		w.Packages[pkg] = execute.Package{Image: image.Reference{Repository: "registry.test/" + pkg, Version: "1.0.0"}, ConfigMap: map[string]string{"message": ""}}
	}
	return w
}

// startRunner runs work until the end of the test.
func startRunner(t *testing.T, r *Runner, w execute.Work) {
	r.SetWork(w)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- r.Start(ctx) }()
	t.Cleanup(func() { cancel(); <-ended })
}

// leaveFree fills a file system until some mebibytes more than the kubelet's threshold are free.
func leaveFree(t *testing.T, disk string, mebibytes int64) {
	t.Helper()
	filler := must.Value(os.Create(filepath.Join(disk, "filler")))
	defer filler.Close()
	var st unix.Statfs_t
	must.NoError(t, errors.Join(unix.Syncfs(int(filler.Fd())), unix.Statfs(disk, &st)))
	must.NoError(t, unix.Fallocate(int(filler.Fd()), 0, 0, int64(st.Bavail-st.Blocks*15/100)*st.Bsize-mebibytes<<20))
}

func TestFilesMustFitBeforeTheDrain(t *testing.T) {
	registry := newMemoryRegistry()
	registry.publish(t, "driver", "payload", 20)
	registry.publish(t, "firmware", "payload", 20)
	registry.publish(t, "tool", "root_dir/usr/bin/tool", 20)
	registry.publish(t, "fix", "root_dir/usr/bin/fix", 15)
	downgrade := func(r *Runner, _ *execute.Work) {
		r.store.states["gpu"] = nodeWrightState{UID: "uid", Host: stages.Host{Records: []stages.Record{
			{Name: "driver", Version: "2.0.0", Stage: stages.PostInterrupt, State: stages.Complete},
		}}}
	}
	uninstall := func(r *Runner, w *execute.Work) {
		downgrade(r, w)
		r.store.states["gpu"].Host.Records[0].Version, w.Plan.Packages[0].Uninstall = "1.0.0", true
	}
	for _, tc := range []struct {
		name     string
		packages []string
		// free is the space above the kubelet's threshold, and missing what the error must name, in MiB.
		free    int64
		missing string
		change  func(*Runner, *execute.Work)
	}{
		{name: "the image and its copy fit", packages: []string{"driver"}, free: 45},
		{name: "the image does not fit", packages: []string{"driver"}, free: 10, missing: "31 MiB"},
		{name: "its copy does not fit", packages: []string{"driver"}, free: 30, missing: "11 MiB"},
		{name: "root_dir does not fit", packages: []string{"tool"}, free: 45, missing: "16 MiB"},
		{name: "two packages do not fit together", packages: []string{"driver", "firmware"}, free: 70, missing: "11 MiB"},
		{name: "a small package", packages: []string{"fix"}, free: -100},
		{name: "a rollback", packages: []string{"driver"}, free: -100, change: func(_ *Runner, w *execute.Work) { w.Rollback = true }},
		{name: "a downgrade", packages: []string{"driver"}, free: -100, change: downgrade},
		{name: "an uninstall", packages: []string{"driver"}, free: -100, change: uninstall},
		{name: "a small package has at most the default reserve", packages: []string{"fix"}, free: 45, change: func(r *Runner, _ *execute.Work) { r.Reserve = 20 << 30 }},
		{name: "the uninstall of a copied package has no reserve", packages: []string{"driver"}, free: -1000, change: func(r *Runner, w *execute.Work) {
			uninstall(r, w)
			must.NoError(t, r.store.SetCopy("gpu", execute.PackageCopy{Resource: w.Resource(stages.Task{Name: "driver", Version: "1.0.0"})}))
		}},
		{name: "a rollback keeps the reserve", packages: []string{"driver"}, free: -675, missing: "(work.images.reserve)", change: downgrade},
	} {
		t.Run(tc.name, func(t *testing.T) {
			disk := smalldisk.Ext4(t, "8G")
			leaveFree(t, disk, tc.free)
			synctest.Test(t, func(t *testing.T) {
				r, w := newIdleRunner(t, idleUnits{}, registry), awaitingDrain(tc.packages...)
				r.Host, r.Images = must.Value(hostfs.Open(disk)), must.Value(image.Open(filepath.Join(disk, "store"), image.DefaultLimits))
				t.Cleanup(func() { _ = r.Host.Close() })
				r.Reserve, r.WatchedDirs = space.DefaultReserve, func() []string { return []string{disk} }
				if tc.change != nil {
					tc.change(r, &w)
				}
				registry.blobs.Store(0)
				startRunner(t, r, w)
				time.Sleep(20 * time.Minute)
				if fetched, want := registry.blobs.Load(), int64(2*len(tc.packages)); fetched != want { // the configuration and the layer
					t.Errorf("%d blobs were fetched, want %d", fetched, want)
				}
				if pulls := r.Progress("gpu").Pulls; tc.missing != "" {
					if len(pulls) != 1 || pulls[0].Note.Reason != image.NoSpace || pulls[0].Failed || !strings.Contains(pulls[0].Note.Message, tc.missing) {
						t.Fatalf("the drain waits for %+v", pulls)
					}
					if stored := must.Value(filepath.Glob(disk + "/store/*/*")); len(stored) != len(tc.packages)-1 {
						t.Errorf("the store has %q", stored)
					}
					must.NoError(t, os.Remove(filepath.Join(disk, "filler")))
					time.Sleep(2 * time.Second)
				}
				if pulls := r.Progress("gpu").Pulls; len(pulls) > 0 {
					t.Errorf("the drain waits for %+v", pulls)
				}
			})
		})
	}
}

func TestWaitingRolloutTakesNoSpaceFromARepair(t *testing.T) {
	registry, disk := newMemoryRegistry(), smalldisk.Tmpfs(t, "size=70m")
	registry.publish(t, "driver", "payload", 20)
	registry.publish(t, "repair", "payload", 20)
	r := newIdleRunner(t, idleUnits{}, registry)
	r.Host, r.Images = must.Value(hostfs.Open(disk)), must.Value(image.Open(filepath.Join(disk, "store"), image.DefaultLimits))
	defer r.Host.Close()
	prefetch := func(nodeWright, pkg string) error {
		w := awaitingDrain(pkg)
		w.NodeWright = nodeWright
		_, _, err := r.executor.Prefetch(t.Context(), w, stages.Task{Name: pkg, Version: "1.0.0", Stage: stages.Apply}, nil)
		return err
	}
	must.NoError(t, prefetch("gpu", "driver"))
	if err := prefetch("other", "repair"); pullReason(err) != image.NoSpace {
		t.Errorf("a second rollout: %v", err)
	}
	must.NoError(t, prefetch(maintenance, "repair"))
}

func TestLayerOutlastsARateLimitOfAMinute(t *testing.T) {
	registry := newMemoryRegistry()
	registry.throttled = registry.publish(t, "driver", "payload", 1)
	synctest.Test(t, func(t *testing.T) {
		registry.throttledUntil = time.Now().Add(time.Minute)
		r := newIdleRunner(t, idleUnits{}, registry)
		startRunner(t, r, awaitingDrain("driver"))
		time.Sleep(10 * time.Second)
		if pulls := r.Progress("gpu").Pulls; len(pulls) != 1 || !strings.Contains(pulls[0].Note.Message, "429") {
			t.Errorf("the drain waits for %+v", pulls)
		}
		time.Sleep(2 * time.Minute)
		if pulls := r.Progress("gpu").Pulls; len(pulls) > 0 || registry.blobs.Load() != 2 {
			t.Errorf("%d blobs were fetched, and the drain waits for %+v", registry.blobs.Load(), pulls)
		}
	})
}

func TestCopyThatFailsIsRemoved(t *testing.T) {
	registry, disk := newMemoryRegistry(), smalldisk.Tmpfs(t, "size=8m")
	registry.publish(t, "driver", "payload", 4)
	r, w := newIdleRunner(t, idleUnits{}, registry), awaitingDrain("driver")
	r.Host = must.Value(hostfs.Open(disk))
	defer r.Host.Close()
	r.Reached = func(p execute.Point) {
		if p == execute.Attempted { // a pod fills the disk after the check
			must.NoError(t, os.WriteFile(filepath.Join(disk, "filler"), make([]byte, 6<<20), 0o600))
		}
	}
	result, n := r.executor.RunStage(t.Context(), w, stages.Task{Name: "driver", Version: "1.0.0", Stage: stages.Apply})
	if left := must.Value(r.Host.ReadDir(r.Dirs(w).State())); result != stages.Failed || !strings.Contains(n.Message, "no space left") || len(left) > 0 {
		t.Errorf("got %v with %+v, and %v is left", result, n, left)
	}
}

func TestFailureCountsOnceItCanBeStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, w := newIdleRunner(t, idleUnits{}, newMemoryRegistry()), awaitingDrain("absent")
		w.Plan.Drained = true
		attempts := 0
		r.OnTaskStart = func(context.Context, string, stages.Task) (done func()) {
			attempts++
			return func() { must.NoError(t, os.Rename(r.StateDir, r.StateDir+".away")) }
		}
		startRunner(t, r, w)
		time.Sleep(time.Hour)
		if err := r.StoreError(); !strings.Contains(fmt.Sprint(err), "package absent of gpu has failed") {
			t.Errorf("got the error %v", err)
		}
		must.NoError(t, os.Rename(r.StateDir+".away", r.StateDir))
		time.Sleep(time.Minute)
		if p := r.Progress("gpu"); attempts != 1 || p.Host.Records[0].Failures != 1 || r.StoreError() != nil {
			t.Errorf("after %d attempts: %+v, %v", attempts, p.Host, r.StoreError())
		}
	})
}
