package work

import (
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/systemd"
	"github.com/fettle-dev/fettle/internal/nodewright"
	"github.com/fettle-dev/fettle/internal/nodewright/sealing"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/internal/statefile"
)

const nodeUID = types.UID("node-1")

// delivered returns a snapshot of an admitted HostWork with one package.
func delivered(change ...func(*fettlev1alpha1.PlannedWork)) *plan.Snapshot {
	p := fettlev1alpha1.PlannedWork{
		NodeWright: "gpu", UID: "u", Generation: 1, Revision: "r1",
		Packages:  []fettlev1alpha1.PlannedPackage{{Name: "tuning", Desired: fettlev1alpha1.DesiredApplied, Spec: v1alpha1.Package{Version: "1.0.0", Image: "ghcr.io/org/tuning"}}},
		Admission: &fettlev1alpha1.Admission{ID: "one", NotAfter: metav1.NewTime(time.Now().Add(time.Hour))},
	}
	for _, c := range change {
		c(&p)
	}
	return &plan.Snapshot{Node: nodeUID, Spec: &fettlev1alpha1.HostWorkSpec{NodeUID: nodeUID, FormatVersion: 1, Work: []fettlev1alpha1.PlannedWork{p}}}
}

// The cached spec survives an agent restart, and completion is stored before it is reported.
func TestSpecCacheSurvivesRestart(t *testing.T) {
	dir := t.TempDir()
	now := delivered()
	var progress plan.Progress
	start := func() *specCache {
		o := &specCache{dir: dir, latest: func() *plan.Snapshot { return now }, progress: func(_, _ string) plan.Progress { return progress }, key: noKey{}}
		if err := o.load(); err != nil {
			t.Fatal(err)
		}
		return o
	}
	o := start()
	if o.IsEmpty() {
		t.Error("IsEmpty is true for a HostWork with work")
	}
	hostPlan, err := o.Plan(plan.Facts{Node: "n"}, plan.DefaultOptions())
	if err != nil || hostPlan.NodeWrights[0].State != plan.Active || !hostPlan.NodeWrights[0].Work.Plan.Admitted {
		t.Fatalf("got %v %+v", err, hostPlan)
	}
	now = nil // the API server is unreachable
	o = start()
	if hostPlan, err = o.Plan(plan.Facts{Node: "n"}, plan.DefaultOptions()); err != nil || len(hostPlan.NodeWrights) != 1 || !hostPlan.NodeWrights[0].Work.Plan.Admitted || o.IsEmpty() {
		t.Fatalf("got %v %+v", err, hostPlan)
	}
	progress.Host = stages.Host{Records: []stages.Record{{Name: "tuning", Version: "1.0.0", Stage: stages.Config, State: stages.Complete, Configured: true}}}
	if hostPlan, err = o.Plan(plan.Facts{Node: "n"}, plan.DefaultOptions()); err != nil || hostPlan.NodeWrights[0].State != plan.Complete || hostPlan.NodeWrights[0].Work.Plan.Admitted {
		t.Fatalf("got %v %+v", err, hostPlan)
	}
	progress.Host = stages.Host{}
	if hostPlan, err = start().Plan(plan.Facts{Node: "n"}, plan.DefaultOptions()); err != nil || hostPlan.NodeWrights[0].State != plan.NotAdmitted {
		t.Fatalf("work restarted under an admission that was reported as used: %v %+v", err, hostPlan)
	}
	if wait := o.untilExpiry(time.Now()); wait < 50*time.Minute || wait > time.Hour {
		t.Errorf("got next expiry in %s, want about an hour", wait)
	}

	file := filepath.Join(dir, SpecCacheFile)
	if err := os.WriteFile(file, []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := (&specCache{dir: dir}).load(); !errors.Is(err, statefile.ErrDamaged) {
		t.Errorf("got %v, want ErrDamaged", err)
	}
}

// In a cluster, the worker reports why it is not running, and keeps the stored progress until it has its own.
func TestStatusWhenWorkIsNotRunning(t *testing.T) {
	out := fettlev1alpha1.HostWorkStatus{Work: []fettlev1alpha1.WorkProgress{{NodeWright: "gpu", UID: "u", Status: v1alpha1.StatusInProgress}}}
	newer := delivered()
	newer.Spec.FormatVersion = plan.Format + 1
	foreign := delivered()
	foreign.Spec.NodeUID = "another"
	lost := func(t *testing.T, dir string) {
		if err := os.WriteFile(filepath.Join(dir, SpecCacheFile), []byte("{"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	emptyHost, err := hostfs.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = emptyHost.Close() })
	withoutRunnerState := func(t *testing.T, dir string) {
		if err := statefile.Write(filepath.Join(dir, SpecCacheFile), specCacheFormat, plan.CachedSpec{NodeUID: nodeUID}); err != nil {
			t.Fatal(err)
		}
	}
	for _, tc := range []struct {
		name      string
		change    func(*Options)
		before    func(t *testing.T, dir string)
		delivered *plan.Snapshot
		state     string
		reason    string // in the local Work
		published string // in the HostWork status
		lost      bool
	}{
		{name: "without systemd", change: func(o *Options) { o.Systemd = nil }, delivered: delivered(), state: api.WorkOff, reason: NoSystemd, published: NoSystemd},
		{name: "without D-Bus", change: func(o *Options) { o.Host = emptyHost }, delivered: delivered(), state: api.WorkOff, reason: NoDBus, published: NoDBus},
		{name: "disabled", change: func(o *Options) { o.Config.Disabled = true }, delivered: delivered(), state: api.WorkOff, reason: Disabled, published: Disabled},
		{name: "newer format version", delivered: newer, state: api.WorkBlocked, reason: plan.UnknownPlanFormat, published: plan.UnknownPlanFormat},
		{name: "HostWork of another Node", delivered: foreign, state: api.WorkIdle, reason: plan.ForeignHostWork},
		{name: "nothing to do", delivered: &plan.Snapshot{Node: nodeUID}, state: api.WorkIdle, reason: NothingToDo},
		{name: "cached spec is damaged", before: lost, delivered: delivered(), state: api.WorkStateLost, reason: StateLost, published: StateLost, lost: true},
		{name: "runner state is missing", before: withoutRunnerState, delivered: delivered(), state: api.WorkStateLost, reason: StateLost, published: StateLost, lost: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			reported := 0
			o := Options{Config: config.DefaultWork(), Joined: true, Boot: "boot", Systemd: systemd.NewBus("/nowhere"), Log: slog.New(slog.DiscardHandler), OnStatusChange: func() { reported++ }}
			o.Config.PlanDir, o.Config.StateDir = t.TempDir(), filepath.Join(t.TempDir(), "work")
			if tc.before != nil {
				if err := os.MkdirAll(o.Config.StateDir, 0o700); err != nil {
					t.Fatal(err)
				}
				tc.before(t, o.Config.StateDir)
			}
			if tc.change != nil {
				tc.change(&o)
			}
			w := New(o)
			pass := func() {
				w.applyConfig()
				d := w.latestSnapshot()
				w.reconcile(t.Context())
				w.publish()
				w.updateStatus(d)
			}
			pass()
			if _, ok := w.Status(); ok {
				t.Error("got a status before the first snapshot")
			}
			w.SetHostWork(*tc.delivered, out)
			pass()
			defer func() {
				if w.env != nil {
					w.env.close(t.Context())
				}
			}()
			if cur := w.Work(); cur.State != tc.state || cur.Reason != tc.reason || cur.Message == "" {
				t.Errorf("got %+v", cur)
			}
			status, ok := w.Status()
			if !ok || status.Reason != tc.published || status.StateLost != tc.lost || status.BootID != "boot" || (status.Message == "") != (tc.published == "") || reported != 1 {
				t.Errorf("got ok %t, %d notifications, status %+v", ok, reported, status)
			}
			if d := tc.delivered.Spec; d != nil && status.ObservedFormatVersion != d.FormatVersion {
				t.Errorf("got %+v", status)
			}
			if tc.published != "" && tc.reason != plan.UnknownPlanFormat && (len(status.Work) != 1 || status.Work[0].Status != v1alpha1.StatusInProgress) {
				t.Errorf("stored progress was dropped: %+v", status)
			}
			pass()
			if reported != 1 {
				t.Error("notified again without a change")
			}
			if err := w.requireStandalone(t.Context()); err == nil {
				t.Error("local requests are accepted in a cluster")
			}
		})
	}
}

func TestSealedPullCredentials(t *testing.T) {
	key, err := sealing.LoadOrCreate(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	content := fmt.Sprintf(`{"auths": {"ghcr.io": {"auth": %q}}}`, base64.StdEncoding.EncodeToString([]byte("user:secret")))
	sealed := func(to sealing.Binding) func(*fettlev1alpha1.PlannedWork) {
		text, err := sealing.Seal(key.PublicKey(), []byte(content), to)
		if err != nil {
			t.Fatal(err)
		}
		return func(p *fettlev1alpha1.PlannedWork) { p.Sealed = map[string]string{nodewright.PullSecretName: text} }
	}
	right := sealing.Binding{NodeUID: string(nodeUID), Work: "u", Name: nodewright.PullSecretName}
	elsewhere := right
	elsewhere.NodeUID = "another"
	for _, tc := range []struct {
		name     string
		key      plan.Opener
		change   []func(*fettlev1alpha1.PlannedWork)
		registry string
		user     string
		fails    string
	}{
		{name: "none", key: key, registry: "ghcr.io"},
		{name: "theirs", key: key, change: []func(*fettlev1alpha1.PlannedWork){sealed(right)}, registry: "ghcr.io", user: "user"},
		{name: "different registry", key: key, change: []func(*fettlev1alpha1.PlannedWork){sealed(right)}, registry: "quay.io"},
		{name: "sealed for another node", key: key, change: []func(*fettlev1alpha1.PlannedWork){sealed(elsewhere)}, registry: "ghcr.io", fails: "another key, node, work or name"},
		{name: "agent has no key", key: noKey{}, change: []func(*fettlev1alpha1.PlannedWork){sealed(right)}, registry: "ghcr.io", fails: "has no key"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			o := &specCache{key: tc.key, active: plan.CachedSpec{}.Update(*delivered(tc.change...))}
			repository, err := name.NewRepository(tc.registry + "/org/tuning")
			if err != nil {
				t.Fatal(err)
			}
			auth, err := newRegistry(config.Images{}, nil, nil, "v1", o).Credentials.Lookup(repository)
			if tc.fails != "" {
				if err == nil || !strings.Contains(err.Error(), tc.fails) || strings.Contains(err.Error(), "secret") {
					t.Errorf("got %v", err)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			cur, err := append(auth, authn.Anonymous)[0].Authorization()
			if err != nil || cur.Username != tc.user || (len(auth) == 0) != (tc.user == "") {
				t.Errorf("got %+v %v", cur, err)
			}
		})
	}
}
