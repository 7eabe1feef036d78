package plan_test

import (
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/internal/nodewright"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

var start = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// entry returns a NodeWright with one package, "tuning".
func entry(name string, priority int32, change ...func(*plan.Entry)) plan.Entry {
	e := plan.Entry{UID: nodewright.UIDOf(name), Generation: 1, Admission: plan.Admission{ID: "admitted", Generation: 1}, File: name + ".yaml",
		Object: &v1alpha1.NodeWright{Name: name, Annotations: map[string]string{}, Spec: v1alpha1.NodeWrightSpec{
			Priority: priority, Packages: map[string]v1alpha1.Package{"tuning": {Version: "1.0.0", Image: "registry.example/tuning"}},
		}}}
	for _, c := range change {
		c(&e)
	}
	return e
}

func annotated(key, value string) func(*plan.Entry) {
	return func(e *plan.Entry) { e.Object.Annotations[key] = value }
}

func selecting(key, value string) func(*plan.Entry) {
	return func(e *plan.Entry) { e.Object.Spec.NodeSelectors.MatchLabels = map[string]string{key: value} }
}

// complete returns the progress of an entry whose work is all done.
func complete(e plan.Entry) plan.Progress {
	w := plan.Compile([]plan.Entry{e}, plan.Facts{Labels: map[string]string{"gpu": "true"}}, plan.DefaultOptions(), nil, start).NodeWrights[0].Work
	w.Plan.Admitted, w.Plan.Hold = true, false
	return plan.Progress{Host: plan.Simulate(w.Plan, stages.Host{}, start).End}
}

func TestCompileStates(t *testing.T) {
	paused, disabled := annotated(v1alpha1.PauseAnnotation, "true"), annotated(v1alpha1.DisableAnnotation, "true")
	for _, tc := range []struct {
		name    string
		entries []plan.Entry
		labels  map[string]string
		done    []string // names of the complete entries
		want    string   // name, state and blocker, in order
	}{
		{name: "one", entries: []plan.Entry{entry("a", 0)}, want: "a Active"},
		{name: "one complete", entries: []plan.Entry{entry("a", 0)}, done: []string{"a"}, want: "a Complete"},
		{name: "lower priorities first, equal ones by name", entries: []plan.Entry{entry("a", 0), entry("c", 100), entry("b", 200)},
			want: "c Active, a Waiting c, b Waiting c"},
		{name: "next starts after the first completes", entries: []plan.Entry{entry("a", 1), entry("b", 2), entry("c", 3)}, done: []string{"a"},
			want: "a Complete, b Active, c Waiting b"},
		{name: "complete entry waits behind an incomplete one", entries: []plan.Entry{entry("a", 1), entry("b", 2)}, done: []string{"b"},
			want: "a Active, b Waiting a"},
		{name: "paused blocks later entries", entries: []plan.Entry{entry("a", 1), entry("b", 2, paused), entry("c", 3)}, done: []string{"a", "b"},
			want: "a Complete, b Paused, c Waiting b"},
		{name: "pause annotation must be exactly true", entries: []plan.Entry{entry("a", 1, annotated(v1alpha1.PauseAnnotation, "True"))}, want: "a Active"},
		{name: "disabled is skipped", entries: []plan.Entry{entry("a", 1, disabled, paused), entry("b", 2)}, want: "a Disabled, b Active"},
		{name: "not selected is skipped", entries: []plan.Entry{entry("a", 1, selecting("gpu", "true")), entry("b", 2)}, want: "a NotSelected, b Active"},
		{name: "selected", entries: []plan.Entry{entry("a", 1, selecting("gpu", "true"))}, labels: map[string]string{"gpu": "true"}, want: "a Active"},
		{name: "ignored host", entries: []plan.Entry{entry("a", 1), entry("b", 2, disabled)}, labels: map[string]string{v1alpha1.IgnoreLabel: "true"}, want: "a Ignored, b Disabled"},
		{name: "legacy ignore label", entries: []plan.Entry{entry("a", 1)}, labels: map[string]string{v1alpha1.LegacyIgnoreLabel: "true"}, want: "a Ignored"},
		{name: "ignore label must be exactly true", entries: []plan.Entry{entry("a", 1)}, labels: map[string]string{v1alpha1.IgnoreLabel: "1"}, want: "a Active"},
		{name: "gone", entries: []plan.Entry{entry("a", 1, func(e *plan.Entry) { e.Gone = true }), entry("b", 2)}, want: "a Gone, b Active"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			progress := map[string]plan.Progress{}
			for _, e := range tc.entries {
				for _, name := range tc.done {
					if e.Object.Name == name {
						progress[name] = complete(e)
					}
				}
			}
			result := plan.Compile(tc.entries, plan.Facts{Labels: tc.labels}, plan.DefaultOptions(), progress, start)
			var got []string
			for _, n := range result.NodeWrights {
				got = append(got, strings.TrimSpace(n.Name+" "+string(n.State)+" "+n.After))
				if n.Work.Removed != (n.State == plan.Gone || n.State == plan.NotSelected) {
					t.Errorf("%s: removed is %t", n.Name, n.Work.Removed)
				}
				mayStart := n.State == plan.Active || n.State == plan.Complete
				if choice := stages.Next(n.Work.Plan, stages.Host{}, start); (len(choice.Tasks) > 0) != mayStart {
					t.Errorf("%s: tasks %v", n.Name, choice.Tasks)
				}
			}
			if s := strings.Join(got, ", "); s != tc.want {
				t.Errorf("got  %s\nwant %s", s, tc.want)
			}
		})
	}
}
