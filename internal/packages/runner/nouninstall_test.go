package runner

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-containerregistry/pkg/name"

	"github.com/fettle-dev/fettle/internal/imagebuild"
	"github.com/fettle-dev/fettle/internal/packages/artifact"
	"github.com/fettle-dev/fettle/internal/packages/authoring"
	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/must"
)

// withPermanentPackage returns a runner on whose host base and tuning are complete, and work that uninstalls both. tuning
// depends on base, and is an artifact that does not support uninstalling. The runner panics if it starts a unit.
func withPermanentPackage(t *testing.T, adopted bool) (*Runner, execute.Work) {
	t.Helper()
	r, dir := newIdleRunner(t, idleUnits{}, nil), t.TempDir()
	must.Value(authoring.Scaffold{Name: "tuning", Version: "1.0.0", Image: "registry.test/tuning"}.Write(dir))
	built := must.Value(authoring.Build(t.Context(), dir, authoring.BuildOptions{Artifact: true, Uninstall: artifact.Unsupported}))
	defer built.Close()
	file := r.Host.Path("/tuning.tar")
	if err := imagebuild.WriteFile(t.Context(), file, func(w io.Writer) error {
		return imagebuild.WriteOCIArchive(w, must.Value(name.NewTag("registry.test/tuning:1.0.0")), built.Image)
	}); err != nil {
		t.Fatal(err)
	}
	ref := image.Reference{Repository: "registry.test/tuning", Version: "1.0.0"}
	w := execute.Work{
		NodeWright: "gpu", UID: "uid", Generation: 1, Admission: "first", Packages: map[string]execute.Package{"tuning": {Image: ref, File: "/tuning.tar"}},
		Plan: stages.Plan{Admitted: true, Drained: true, Limits: stages.Limits{Retries: 3}, Packages: []stages.Package{
			{Name: "base", Version: "1.0.0", Uninstall: true},
			{Name: "tuning", Version: "1.0.0", Uninstall: true, DependsOn: map[string]string{"base": "1.0.0"}, Interrupt: &stages.Disruption{Type: stages.Reboot}},
		}},
	}
	copies := map[string]execute.PackageCopy{}
	if !adopted {
		copies[versionKey("tuning", "1.0.0")] = execute.PackageCopy{
			Resource: w.Resource(stages.Task{Name: "tuning", Version: "1.0.0"}), Digest: must.Value(r.Images.Unpack(t.Context(), must.Value(image.FromFile(file, ref)), image.Hooks{})).Digest,
		}
	}
	if err := r.store.update("gpu", func(k nodeWrightState) nodeWrightState {
		k.UID, k.Copies, k.Host = w.UID, copies, stages.Host{Records: []stages.Record{
			{Name: "base", Version: "1.0.0", Stage: stages.Config, State: stages.Complete},
			{Name: "tuning", Version: "1.0.0", Stage: stages.PostInterrupt, State: stages.Complete},
		}}
		return k
	}); err != nil {
		t.Fatal(err)
	}
	return r, w
}

// progressAfter runs the work for an hour of fake time.
func progressAfter(t *testing.T, r *Runner, w execute.Work) Progress {
	t.Helper()
	r.SetWork(w)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- r.Start(ctx) }()
	time.Sleep(time.Hour)
	p := r.Progress(w.NodeWright)
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
	return p
}

func TestUnsupportedUninstallNeverStarts(t *testing.T) {
	for _, adopted := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			r, w := withPermanentPackage(t, adopted)
			p := progressAfter(t, r, w)
			record, _ := p.Host.Record("tuning", "1.0.0")
			if p.Complete || record.Stage != stages.Uninstall || record.State != stages.Erroring || p.Notes["tuning"].Reason != execute.UninstallUnsupported {
				t.Errorf("adopted %v: %+v", adopted, p)
			}
			if _, err := os.Stat(filepath.Join(r.Host.Path(r.Root), "gpu")); err == nil {
				t.Errorf("adopted %v: the host was changed", adopted)
			}
		})
	}
}

func TestUnsupportedUninstallNeedsNoDrain(t *testing.T) {
	for _, adopted := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			r, w := withPermanentPackage(t, adopted)
			w.Plan.Drained, w.Plan.Packages = false, w.Plan.Packages[1:]
			p := progressAfter(t, r, w)
			blocked := len(p.Pulls) == 1 && strings.Contains(p.Pulls[0].Note.Message, "uninstall unsupported")
			if (stages.Decision{Waits: p.Waits}).AwaitsDrain() && !blocked {
				t.Errorf("adopted %v: %+v", adopted, p)
			}
		})
	}
}

func TestWithdrawingAnUnsupportedUninstallRunsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, w := withPermanentPackage(t, false)
		before := r.store.get("gpu").Host
		progressAfter(t, r, w)
		w.Plan.Packages[0].Uninstall, w.Plan.Packages[1].Uninstall = false, false
		if p := progressAfter(t, r, w); !p.Complete || !reflect.DeepEqual(p.Host, before) || p.Notes["tuning"].Reason != "" {
			t.Errorf("%+v", p)
		}
	})
}
