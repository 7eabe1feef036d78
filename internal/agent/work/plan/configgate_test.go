package plan_test

import (
	"maps"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// configured returns a NodeWright with one package, whose configMap has one key with this value.
func configured(value string, change ...func(*v1alpha1.NodeWright)) *v1alpha1.NodeWright {
	nw := object("a", "1.0.0")
	p := nw.Spec.Packages["tuning"]
	p.ConfigMap, p.Interrupt = map[string]string{"key": value}, &v1alpha1.Interrupt{Type: v1alpha1.InterruptReboot}
	nw.Spec.Packages["tuning"] = p
	for _, c := range change {
		c(nw)
	}
	return nw
}

func at(stage stages.Stage, state stages.State, change ...func(*stages.Record)) plan.Progress {
	r := stages.Record{Name: "tuning", Version: "1.0.0", Stage: stage, State: state, InterruptPending: stage == stages.Apply || stage == stages.Config}
	for _, c := range change {
		c(&r)
	}
	return plan.Progress{Host: stages.Host{Records: []stages.Record{r}}}
}

func TestConfigChangeIsDeferredUntilSafe(t *testing.T) {
	runs := func(r *stages.Record) { r.Running = true }
	failed := func(r *stages.Record) { r.Failures = 1 }
	paused := func(nw *v1alpha1.NodeWright) { nw.Annotations = map[string]string{v1alpha1.PauseAnnotation: "true"} }
	newer := func(nw *v1alpha1.NodeWright) {
		p := nw.Spec.Packages["tuning"]
		p.Version = "2.0.0"
		nw.Spec.Packages["tuning"] = p
	}
	for _, tc := range []struct {
		name     string
		progress plan.Progress
		edit     func(*v1alpha1.NodeWright)
		held     string // part of the deferral message; empty if not deferred
	}{
		{name: "not started"},
		{name: "complete", progress: at(stages.PostInterrupt, stages.Complete)},
		{name: "during apply", progress: at(stages.Apply, stages.InProgress, runs), held: "until the package completes, or fails"},
		{name: "between two stages", progress: at(stages.Apply, stages.Complete), held: "until the package completes, or fails"},
		{name: "during config", progress: at(stages.Config, stages.InProgress, runs), held: "until the package completes, or fails"},
		{name: "before the interrupt", progress: at(stages.Config, stages.Complete), held: "until the package completes, or fails"},
		{name: "during the reboot", progress: at(stages.Interrupt, stages.InProgress, runs), held: "until the package completes, or fails"},
		{name: "config failed once", progress: at(stages.Config, stages.InProgress, failed)},
		{name: "config is being retried", progress: at(stages.Config, stages.InProgress, failed, runs)},
		{name: "config failed permanently", progress: at(stages.Config, stages.Erroring, failed)},
		{name: "interrupt failed permanently", progress: at(stages.Interrupt, stages.Erroring, failed)},
		{name: "post-interrupt failed permanently", progress: at(stages.PostInterrupt, stages.Erroring, failed)},
		{name: "apply failed permanently", progress: at(stages.Apply, stages.Erroring, failed), held: "stage apply is retried with the old one; to retry with the new one, run: nodeagent retry tuning --nodewright a --current-config"},
		{name: "apply failed once", progress: at(stages.Apply, stages.InProgress, failed), held: "--current-config"},
		{name: "uninstall failed", progress: at(stages.Uninstall, stages.Erroring, failed), held: "--current-config"},
		{name: "apply failed permanently, new version", progress: at(stages.Apply, stages.Erroring, failed), edit: newer},
		{name: "during config, new version", progress: at(stages.Config, stages.InProgress, runs), edit: newer},
		{name: "during uninstall", progress: at(stages.Uninstall, stages.InProgress, runs), held: "until the package is uninstalled"},
		{name: "while the NodeWright is paused", progress: at(stages.PostInterrupt, stages.Complete), edit: paused, held: "while the NodeWright is paused"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			progress := map[string]plan.Progress{"a": tc.progress}
			l, _ := plan.Store{}.Update([]plan.Source{file("a.yaml", configured("1"))}, nil)
			cur := configured("2")
			if tc.edit != nil {
				tc.edit(cur)
			}
			l, _ = l.Update([]plan.Source{file("a.yaml", cur)}, progress)
			l, _ = l.Advance(progress, func() string { return "id" })
			want := "2"
			if tc.held != "" {
				want = "1"
			}
			n := plan.Compile(l.Entries(), plan.Facts{}, plan.DefaultOptions(), progress, start).NodeWrights[0]
			if got := n.Work.Packages["tuning"].ConfigMap["key"]; got != want || !strings.Contains(n.Held["tuning"], tc.held) || (n.Held["tuning"] == "") != (tc.held == "") {
				t.Errorf("got active value %s, deferred %v", got, n.Held)
			}
			if l["a"].Generation != 2 {
				t.Errorf("got generation %d, want 2", l["a"].Generation)
			}
		})
	}
}

// A client that waits for completion must also wait for the deferred configuration.
func TestWorkIsIncompleteWhileConfigIsDeferred(t *testing.T) {
	running, done := map[string]plan.Progress{"a": at(stages.Apply, stages.InProgress)}, map[string]plan.Progress{"a": at(stages.PostInterrupt, stages.Complete)}
	l, _ := plan.Store{}.Update([]plan.Source{file("a.yaml", configured("1"))}, nil)
	l, _ = l.Update([]plan.Source{file("a.yaml", configured("2"))}, running)
	if n := plan.Compile(l.Entries(), plan.Facts{}, plan.DefaultOptions(), done, start).NodeWrights[0]; n.State != plan.Active {
		t.Errorf("got %+v", n)
	}
}

// When the gate opens, the newest configuration becomes active. An edit that restores the active configuration defers
// nothing.
func TestDeferredConfigBecomesActive(t *testing.T) {
	running, done := map[string]plan.Progress{"a": at(stages.Config, stages.InProgress, func(r *stages.Record) { r.Running = true })}, map[string]plan.Progress{"a": at(stages.PostInterrupt, stages.Complete)}
	newID := func() string { return "id" }
	l, _ := plan.Store{}.Update([]plan.Source{file("a.yaml", configured("1"))}, nil)
	active := func(value string, progress map[string]plan.Progress) {
		t.Helper()
		n := plan.Compile(l.Entries(), plan.Facts{}, plan.DefaultOptions(), progress, start).NodeWrights[0]
		if got := n.Work.Packages["tuning"].ConfigMap; !maps.Equal(got, map[string]string{"key": value}) {
			t.Errorf("got active config %v, want value %s", got, value)
		}
	}
	for _, value := range []string{"2", "3"} {
		l, _ = l.Update([]plan.Source{file("a.yaml", configured(value))}, running)
		active("1", running)
	}
	if next, changed := l.Advance(running, newID); !changed { // issues the admission
		t.Error("no admission was issued")
	} else {
		l = next
	}
	if _, changed := l.Advance(running, newID); changed {
		t.Error("Advance reported a change without new progress")
	}
	l, changed := l.Advance(done, newID)
	if !changed || len(l["a"].Held) > 0 {
		t.Errorf("got %+v", l["a"].Held)
	}
	active("3", done)
	l, _ = l.Update([]plan.Source{file("a.yaml", configured("4"))}, running)
	l, _ = l.Update([]plan.Source{file("a.yaml", configured("3"))}, running)
	if len(l["a"].Held) > 0 {
		t.Errorf("got %+v", l["a"].Held)
	}
}

func TestActivatedConfigStaysActive(t *testing.T) {
	failed := map[string]plan.Progress{"a": at(stages.Apply, stages.Erroring)}
	l, _ := plan.Store{}.Update([]plan.Source{file("a.yaml", configured("1"))}, nil)
	l, _ = l.Update([]plan.Source{file("a.yaml", configured("2"))}, failed)
	next := l.ActivateConfig("a", "tuning")
	if len(l["a"].Held) != 1 {
		t.Error("ActivateConfig modified its receiver")
	}
	next, _ = next.Update([]plan.Source{file("a.yaml", configured("2"))}, failed)
	next, _ = next.Advance(failed, func() string { return "id" })
	n := plan.Compile(next.Entries(), plan.Facts{}, plan.DefaultOptions(), failed, start).NodeWrights[0]
	if got := n.Work.Packages["tuning"].ConfigMap["key"]; got != "2" || len(n.Held) > 0 {
		t.Errorf("got active value %s, deferred %v", got, n.Held)
	}
}
