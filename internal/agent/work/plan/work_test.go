package plan_test

import (
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/internal/nodewright"
	"github.com/fettle-dev/fettle/internal/nodewright/sealing"
	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// packaged returns an option that changes the package "tuning".
func packaged(change func(*v1alpha1.Package)) func(*plan.Entry) {
	return func(e *plan.Entry) {
		p := e.Object.Spec.Packages["tuning"]
		change(&p)
		e.Object.Spec.Packages["tuning"] = p
	}
}

func duration(d time.Duration) *metav1.Duration { return &metav1.Duration{Duration: d} }

func compiled(t *testing.T, e plan.Entry, o plan.Options) plan.NodeWright {
	t.Helper()
	return plan.Compile([]plan.Entry{e}, plan.Facts{Node: "rack1-a", Labels: map[string]string{"gpu": "true"}}, o, nil, start).NodeWrights[0]
}

func TestCompilePackageWithDefaults(t *testing.T) {
	o := plan.DefaultOptions()
	o.Resources = execute.Resources{MemoryLimit: 1 << 30}
	n := compiled(t, entry("a", 0), o)
	want := execute.Package{Image: image.Reference{Repository: "registry.example/tuning", Version: "1.0.0"}, Env: map[string]string{},
		Resources: o.Resources, StageTimeout: time.Hour}
	if diff := cmp.Diff(want, n.Work.Packages["tuning"]); diff != "" {
		t.Error(diff)
	}
	if w := n.Work; w.NodeWright != "a" || w.Generation != 1 || w.Admission != "admitted" || w.UID != nodewright.UIDOf("a") || w.Order != 0 {
		t.Errorf("got %+v", w)
	}
	if p := n.Work.Plan; !p.Admitted || !p.Drained || p.Hold || p.Serial || p.Limits != (stages.Limits{Retries: 3, FailedTTL: 24 * time.Hour}) {
		t.Errorf("got %+v", p)
	}
}

func TestCompilePackageWithAllFields(t *testing.T) {
	e := entry("a", 0, annotated(nodewright.ImageFileAnnotation+"tuning", "/srv/tuning.tar"), annotated(nodewright.InhibitAnnotation+"tuning", "true"), packaged(func(p *v1alpha1.Package) {
		p.ContainerSHA = "sha256:" + strings.Repeat("0", 64)
		p.AgentImageOverride = "agent:1"
		p.Interrupt = &v1alpha1.Interrupt{Type: v1alpha1.InterruptService, Services: []string{"x", "y"}}
		p.DependsOn = map[string]v1alpha1.PackageVersion{"base": "2.0.0"}
		p.ConfigMap = map[string]string{"a.conf": "1", "b.conf": "1", "c.conf": "2"}
		p.ConfigInterrupts = map[string]v1alpha1.Interrupt{"a.*": {Type: v1alpha1.InterruptReboot}}
		p.Env = []v1alpha1.EnvVar{{Name: "A", Value: "1"}}
		p.Resources = &v1alpha1.PackageResources{CPURequest: new(resource.MustParse("100m")), CPULimit: new(resource.MustParse("1.5")),
			MemoryRequest: new(resource.MustParse("128Mi")), MemoryLimit: new(resource.MustParse("1G"))}
		p.GracefulShutdown, p.StageTimeout = duration(5*time.Minute), duration(0)
		p.Uninstall = &v1alpha1.Uninstall{Enabled: true}
	}), func(e *plan.Entry) {
		e.Object.Spec.Serial = true
		e.Requests = map[string]plan.Request{"tuning": {Rerun: stages.Rerun{ID: "7", Stage: stages.Config}, Retry: "8"}}
	})
	w := compiled(t, e, plan.DefaultOptions()).Work
	want := execute.Package{
		Image: image.Reference{Repository: "registry.example/tuning", Version: "1.0.0", Digest: "sha256:" + strings.Repeat("0", 64)},
		File:  "/srv/tuning.tar", Env: map[string]string{"A": "1"}, ConfigMap: e.Object.Spec.Packages["tuning"].ConfigMap,
		Resources:        execute.Resources{CPURequest: 100, CPULimit: 1500, MemoryRequest: 128 << 20, MemoryLimit: 1e9},
		GracefulShutdown: 5 * time.Minute, Inhibit: true,
	}
	if diff := cmp.Diff(want, w.Packages["tuning"]); diff != "" {
		t.Error(diff)
	}
	p := w.Plan.Packages[0]
	if p.Config["a.conf"] != p.Config["b.conf"] || p.Config["a.conf"] == p.Config["c.conf"] || len(p.Config) != 3 {
		t.Errorf("got %v", p.Config)
	}
	p.Config = nil
	planned := stages.Package{Name: "tuning", Version: "1.0.0", DependsOn: map[string]string{"base": "2.0.0"},
		Interrupt:        &stages.Disruption{Type: stages.Service, Services: []string{"x", "y"}},
		ConfigInterrupts: map[string]stages.Disruption{"a.*": {Type: stages.Reboot}}, Rerun: stages.Rerun{ID: "7", Stage: stages.Config}, Reopen: "agent:1 8"}
	if diff := cmp.Diff(planned, p); diff != "" {
		t.Error(diff)
	}
	if !w.Plan.Serial {
		t.Error("not serial")
	}
}

func TestUninstallNeedsEnabledAndApply(t *testing.T) {
	for _, tc := range []struct {
		u    *v1alpha1.Uninstall
		want bool
	}{{nil, false}, {&v1alpha1.Uninstall{Enabled: true}, false}, {&v1alpha1.Uninstall{Apply: true}, false}, {&v1alpha1.Uninstall{Enabled: true, Apply: true}, true}} {
		e := entry("a", 0, packaged(func(p *v1alpha1.Package) { p.Uninstall = tc.u }))
		if got := compiled(t, e, plan.DefaultOptions()).Work.Plan.Packages[0].Uninstall; got != tc.want {
			t.Errorf("%+v: %t", tc.u, got)
		}
	}
}

func TestMetadata(t *testing.T) {
	e := entry("a", 0, packaged(func(p *v1alpha1.Package) { p.Interrupt = &v1alpha1.Interrupt{Type: v1alpha1.InterruptNoop} }))
	o := plan.DefaultOptions()
	o.Agent = "v1"
	files := compiled(t, e, o).Work.Metadata
	for name, want := range map[string]string{
		"annotations.json": `{}`, "taints.json": `[]`, "labels.json": `{"gpu":"true"}`,
		"packages.json": `{"agentVersion":"v1","packages":[{"name":"tuning","version":"1.0.0","image":"registry.example/tuning","interrupt":{"type":"noop"}}]}`,
	} {
		var got, wanted any
		if err := errors.Join(json.Unmarshal(files[name], &got), json.Unmarshal([]byte(want), &wanted)); err != nil || !reflect.DeepEqual(got, wanted) {
			t.Errorf("%s: %s", name, files[name])
		}
	}
	if len(files) != 4 {
		t.Errorf("got %d files", len(files))
	}
}

func secret(optional bool) *v1alpha1.EnvVarSource {
	return &v1alpha1.EnvVarSource{SecretKeyRef: &v1alpha1.KeySelector{Key: "k", Optional: &optional}}
}

func TestEnvironment(t *testing.T) {
	for _, tc := range []struct {
		name    string
		env     []v1alpha1.EnvVar
		want    map[string]string
		wantErr string // part of the rejection message
	}{
		{name: "later ones win", env: []v1alpha1.EnvVar{{Name: "A", Value: "1"}, {Name: "A", Value: "2"}}, want: map[string]string{"A": "2"}},
		{name: "reference to an earlier variable", env: []v1alpha1.EnvVar{{Name: "A", Value: "1"}, {Name: "B", Value: "<$(A)>"}}, want: map[string]string{"A": "1", "B": "<1>"}},
		{name: "reference to a later variable", env: []v1alpha1.EnvVar{{Name: "B", Value: "$(A)"}, {Name: "A", Value: "1"}}, want: map[string]string{"A": "1", "B": "$(A)"}},
		{name: "dollars", env: []v1alpha1.EnvVar{{Name: "A", Value: "1"}, {Name: "B", Value: "$$(A) $A $(A $$ 5$"}}, want: map[string]string{"A": "1", "B": "$(A) $A $(A $ 5$"}},
		{name: "node name", env: []v1alpha1.EnvVar{{Name: "A", ValueFrom: &v1alpha1.EnvVarSource{FieldRef: &v1alpha1.ObjectFieldSelector{FieldPath: "spec.nodeName"}}}}, want: map[string]string{"A": "rack1-a"}},
		{name: "optional secret", env: []v1alpha1.EnvVar{{Name: "A", ValueFrom: secret(true)}}, want: map[string]string{}},
		{name: "required secret", env: []v1alpha1.EnvVar{{Name: "A", ValueFrom: secret(false)}}, wantErr: "package tuning: env A: Secrets and ConfigMaps are not available without a cluster"},
		{name: "unsupported field", env: []v1alpha1.EnvVar{{Name: "A", ValueFrom: &v1alpha1.EnvVarSource{FieldRef: &v1alpha1.ObjectFieldSelector{FieldPath: "status.podIP"}}}}, wantErr: `pod field "status.podIP" does not exist on a host`},
	} {
		t.Run(tc.name, func(t *testing.T) {
			n := compiled(t, entry("a", 0, packaged(func(p *v1alpha1.Package) { p.Env = tc.env })), plan.DefaultOptions())
			if (n.State == plan.Refused) != (tc.wantErr != "") || !strings.Contains(n.Message, tc.wantErr) {
				t.Fatalf("%s: %s", n.State, n.Message)
			}
			if diff := cmp.Diff(tc.want, n.Work.Packages["tuning"].Env); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestSealedValuesAreOpened(t *testing.T) {
	key, err := sealing.LoadOrCreate(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	e := entry("a", 0, packaged(func(p *v1alpha1.Package) {
		p.Env = []v1alpha1.EnvVar{{Name: "TOKEN", ValueFrom: secret(false)}, {Name: "URL", Value: "https://$(TOKEN)@registry.example"}}
	}))
	place := sealing.Binding{NodeUID: "node", Work: e.UID, Name: nodewright.ValueName("tuning", "TOKEN")}
	text, err := sealing.Seal(key.PublicKey(), []byte("s3cr3t"), place)
	if err != nil {
		t.Fatal(err)
	}
	o := plan.DefaultOptions()
	sealed := plan.Sealed{Key: key, NodeUID: "node", Texts: map[string]map[string]string{e.UID: {place.Name: text}}}
	o.Values = sealed
	n := compiled(t, e, o)
	if env := n.Work.Packages["tuning"].Env; env["TOKEN"] != "s3cr3t" || env["URL"] != "https://s3cr3t@registry.example" {
		t.Errorf("%s %s: %v", n.State, n.Message, env)
	}
	sealed.NodeUID = "another"
	o.Values = sealed
	if n := compiled(t, e, o); n.State != plan.Refused || !strings.Contains(n.Message, "package tuning: env TOKEN: open sealed value: the value was sealed for another key, node, work or name") {
		t.Errorf("%s: %s", n.State, n.Message)
	}
	o.Values = plan.Sealed{Key: key, NodeUID: "node"}
	if n := compiled(t, e, o); n.State != plan.Refused || !strings.Contains(n.Message, "the HostWork has no value for it") {
		t.Errorf("%s: %s", n.State, n.Message)
	}
}

// A rejected NodeWright blocks later ones. It is not passed to the runner, which keeps the previous work.
func TestRejectedWorkIsNotSubmitted(t *testing.T) {
	bad := entry("a", 1, packaged(func(p *v1alpha1.Package) { p.Env = []v1alpha1.EnvVar{{Name: "A", ValueFrom: secret(false)}} }))
	result := plan.Compile([]plan.Entry{bad, entry("b", 2)}, plan.Facts{}, plan.DefaultOptions(), nil, start)
	if works := result.Works(); len(works) != 1 || works[0].NodeWright != "b" || works[0].Plan.Admitted || result.NodeWrights[1].After != "a" {
		t.Errorf("got %+v", result)
	}
}

func TestUnsettledWorkIsNotComplete(t *testing.T) {
	e := entry("a", 1)
	p := complete(e)
	p.Unsettled = "the host is not as healthy as it was"
	result := plan.Compile([]plan.Entry{e, entry("b", 2)}, plan.Facts{}, plan.DefaultOptions(), map[string]plan.Progress{"a": p}, start)
	if a, b := result.NodeWrights[0], result.NodeWrights[1]; a.State != plan.Active || a.Message != p.Unsettled || b.State != plan.Waiting {
		t.Errorf("got %+v", result)
	}
}

func TestNotes(t *testing.T) {
	e := entry("a", 0, func(e *plan.Entry) {
		e.Object.Spec.Sequencing, e.Object.Spec.DeploymentPolicy, e.Object.Spec.RuntimeRequired = v1alpha1.SequencingAll, "p", true
		e.Object.Spec.PodNonInterruptLabels.MatchLabels = map[string]string{"a": "b"}
	}, packaged(func(p *v1alpha1.Package) { p.Version = "1.2" }))
	notes := strings.Join(compiled(t, e, plan.DefaultOptions()).Notes, "\n")
	for _, want := range []string{"sequencing all", "budgets and policies", "runtimeRequired", "drainConfig and podNonInterruptLabels are ignored", `"1.2" is not a strict semantic version`} {
		if !strings.Contains(notes, want) {
			t.Errorf("missing %q in: %s", want, notes)
		}
	}
	if notes := compiled(t, entry("b", 0), plan.DefaultOptions()).Notes; len(notes) > 0 {
		t.Errorf("got %q", notes)
	}
}
