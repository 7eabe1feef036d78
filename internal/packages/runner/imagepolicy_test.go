package runner

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/packages/image/nodeconfig"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

const (
	rejectRegistry = `{"docker": {"registry.test": [{"type": "reject"}]}}`
	rejectFile     = `{"oci-archive": {"/tuning.tar": [{"type": "reject"}]}}`
)

// withPolicy returns a runner on a host with CRI-O, and work whose package tuning is installed and cached. No registry is
// reachable. The runner panics if it starts a unit.
func withPolicy(t *testing.T, transports string) (*Runner, execute.Work) {
	t.Helper()
	r, w := withPermanentPackage(t, false)
	w.Plan.Packages = []stages.Package{{Name: "tuning", Version: "1.0.0", Interrupt: &stages.Disruption{Type: stages.Reboot}}}
	r.executor.Registry.Node = nodeconfig.Node{Host: r.Host, Namespace: "ours"}
	r.executor.Registry.Transport = fakeRegistry(func(*http.Request) (int, string, error) { return 0, "", errors.New("no route to host") })
	file := r.Host.Path("/etc/crio/policies/ours.json")
	policy := `{"default": [{"type": "insecureAcceptAnything"}], "transports": ` + transports + `}`
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(policy), 0o644)); err != nil {
		t.Fatal(err)
	}
	return r, w
}

func pullReason(err error) string {
	if failure, ok := errors.AsType[*image.Failure](err); ok {
		return failure.Reason
	}
	return ""
}

func TestRejectedImageBlocksTheDrain(t *testing.T) {
	for _, transports := range []string{rejectRegistry, rejectFile} {
		synctest.Test(t, func(t *testing.T) {
			r, w := withPolicy(t, transports)
			w.NodeWright = "new"
			w.Plan.Drained = false
			if p := progressAfter(t, r, w); len(p.Pulls) != 1 || p.Pulls[0].Note.Reason != image.PolicyRejected || p.Pulls[0].Failed {
				t.Errorf("%s: %+v", transports, p)
			}
		})
	}
}

func TestInstalledPackageWithARejectedImageStaysComplete(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, w := withPolicy(t, rejectRegistry)
		if p := progressAfter(t, r, w); !p.Complete || p.Notes["tuning"].Reason != "" {
			t.Errorf("%+v", p)
		}
		if _, err := r.Recheck(t.Context(), w.NodeWright, "tuning"); pullReason(err) != image.PolicyRejected {
			t.Errorf("recheck: %v", err)
		}
	})
}

func TestPolicyAppliesToCachedImages(t *testing.T) {
	for name, tc := range map[string]struct {
		stage                              stages.Stage
		drained, edited, renamed, byDigest bool
		want                               string
	}{
		"apply again":                   {stage: stages.Apply, drained: true, want: image.PolicyRejected},
		"by digest":                     {stage: stages.Apply, byDigest: true, want: image.PolicyRejected},
		"uninstall":                     {stage: stages.Uninstall, drained: true, want: image.PolicyRejected},
		"new configuration":             {stage: stages.Config, drained: true, edited: true, want: image.PolicyRejected},
		"node in service":               {stage: stages.Config, want: image.PolicyRejected},
		"drained node finishes config":  {stage: stages.Config, drained: true},
		"drained node after its reboot": {stage: stages.PostInterrupt, drained: true},
		"allowed name":                  {stage: stages.Apply, edited: true, renamed: true, want: image.Unreachable},
		"allowed name and old digest":   {stage: stages.Apply, edited: true, renamed: true, byDigest: true, want: image.Unreachable},
	} {
		t.Run(name, func(t *testing.T) {
			r, w := withPolicy(t, rejectRegistry)
			ref := w.Packages["tuning"].Image
			w.Plan.Drained = tc.drained
			if tc.edited {
				w.Generation++
			}
			if tc.renamed {
				ref.Repository = "allowed.test/tuning"
			}
			if copied, _ := r.store.Copy(w.NodeWright, "tuning", "1.0.0"); tc.byDigest {
				ref.Digest = copied.Digest
			}
			w.Packages["tuning"] = execute.Package{Image: ref}
			if _, _, err := r.executor.Prefetch(t.Context(), w, stages.Task{Name: "tuning", Version: "1.0.0", Stage: tc.stage}, nil); pullReason(err) != tc.want {
				t.Errorf("got %v, want reason %q", err, tc.want)
			}
		})
	}
}
