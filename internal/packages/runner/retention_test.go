package runner

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fettle-dev/fettle/internal/packages/authoring"
	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/must"
)

// skipDays lets time pass between two agents, of which each runs for a moment.
func skipDays(t *testing.T, r *Runner, w execute.Work, days int) {
	t.Helper()
	for range days {
		time.Sleep(24 * time.Hour)
		r.store = must.Value(openStore(r.StateDir))
		r.SetWork(w)
		must.Value(r.reconcile(t.Context()))
		r.done.Wait()
	}
}

func TestImagesAndLogsExpire(t *testing.T) {
	for name, remove := range map[string]func(execute.Work) execute.Work{
		"with their NodeWright": func(w execute.Work) execute.Work { w.Removed = true; return w },
		"with their package":    func(w execute.Work) execute.Work { w.Plan.Packages, w.Packages = nil, nil; return w },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r, w := withPermanentPackage(t, false)
				w.Plan.Packages = []stages.Package{{Name: "tuning", Version: "1.0.0", Interrupt: &stages.Disruption{Type: stages.Reboot}}}
				copied, _ := r.store.Copy("gpu", "tuning", "1.0.0")
				const logs, log = "/var/log/skyhook/", "/run.sh-2000-01-01-000000.log"
				files := map[string]string{
					"image":           "/images/images/sha256-" + copied.Digest[len("sha256:"):] + "/about.json",
					"directory":       r.Dirs(w).Copy(copied.Resource) + "/config.json",
					"current log":     logs + "gpu/tuning/1.0.0" + log,
					"log of its name": logs + "gpu/inner/7.0.0" + log,
					"old log":         logs + "gpu/tuning/0.9.0" + log + ".err",
					"step's file":     logs + "gpu/tuning/0.9.0/report.txt",
					"other agent's":   logs + "unknown/tuning/0.9.0" + log,
				}
				must.Value(authoring.Scaffold{Name: "inner", Version: "7.0.0", Image: "registry.test/inner"}.Write(r.Host.Path(r.Dirs(w).Copy(copied.Resource))))
				for _, file := range files {
					if at := r.Host.Path(file); strings.HasPrefix(file, logs) {
						must.NoError(t, errors.Join(os.MkdirAll(filepath.Dir(at), 0o755), os.WriteFile(at, nil, 0o644),
							os.Chtimes(at, time.Time{}, time.Now()), os.Chtimes(filepath.Dir(at), time.Time{}, time.Now())))
					}
				}
				wantGone := func(gone ...string) {
					t.Helper()
					for what, file := range files {
						if _, err := r.Host.Stat(file); (err != nil) != slices.Contains(gone, what) {
							t.Errorf("on %s, the %s: %v", time.Now().Format(time.DateOnly), what, err)
						}
					}
				}
				skipDays(t, r, w, 29)
				wantGone()
				skipDays(t, r, w, 2)
				wantGone("old log")
				installed := r.store.get("gpu")
				skipDays(t, r, remove(w), 6)
				skipDays(t, r, w, 1) // it has returned
				skipDays(t, r, remove(w), 1)
				must.NoError(t, r.markRemoved(map[string]execute.Work{"gpu": remove(w)}, time.Unix(0, 0))) // the host boots with a wrong clock
				skipDays(t, r, remove(w), 6)
				wantGone("old log")
				skipDays(t, r, remove(w), 1)
				wantGone("old log", "image")
				skipDays(t, r, remove(w), 30)
				wantGone("old log", "image", "current log", "log of its name")
				if k := r.store.get("gpu"); !reflect.DeepEqual(k.Host, installed.Host) || !reflect.DeepEqual(k.Copies, installed.Copies) {
					t.Errorf("the records have changed to %+v", k)
				}
			})
		})
	}
}
