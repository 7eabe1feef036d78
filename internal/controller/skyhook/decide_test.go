package skyhook

import (
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

const pause = nodewrightv1alpha1.PauseAnnotation

// parse returns an object named tuning. fields are its top-level fields in YAML flow style.
func parse(t *testing.T, fields string) *unstructured.Unstructured {
	t.Helper()
	text, err := yaml.YAMLToJSON([]byte("{apiVersion: v1, kind: Test, " + fields + "}"))
	object := &unstructured.Unstructured{}
	if err != nil || object.UnmarshalJSON(text) != nil {
		t.Fatalf("cannot parse %s: %v", fields, err)
	}
	object.SetName("tuning")
	return object
}

func TestSpecOf(t *testing.T) {
	for name, tc := range map[string]struct{ from, want string }{
		"what the operator's updates store": {
			`{deploymentPolicy: p, interruptionBudget: {}, nodeSelectors: {}, packages: {ab: {name: ab, resources: {cpuLimit: "0", memoryLimit: 0}}}}`,
			`{deploymentPolicy: p, packages: {ab: {}}}`},
		"the version as a tag": {`{packages: {ab: {image: "host:5000/a:1.0.0", version: 1.0.0}}}`, `{packages: {ab: {image: "host:5000/a", version: 1.0.0}}}`},
		"pause":                {`{pause: true}`, `{}`},
		"another tag":          {from: `{packages: {ab: {image: "a:2.0.0", version: 1.0.0}}}`},
		"another name":         {from: `{packages: {ab: {name: cd}}}`},
		"some resources":       {from: `{packages: {ab: {resources: {cpuLimit: "0", memoryLimit: 1Gi}}}}`},
		"a budget":             {from: `{interruptionBudget: {count: 0}}`},
		"an unknown field":     {from: `{nodeSelector: {}}`},
		"wrong types":          {from: `{interruptionBudget: 1, packages: {ab: 1, cd: {name: [], image: 1, version: {}, resources: {a: []}}}}`},
	} {
		if tc.want == "" {
			tc.want = tc.from
		}
		if diff := cmp.Diff(parse(t, "spec: "+tc.want).Object["spec"], specOf(parse(t, "spec: "+tc.from))); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestAnnotationsOf(t *testing.T) {
	for fields, want := range map[string]map[string]string{
		`spec: {pause: true}`: {pause: "true"},
		`metadata: {annotations: {skyhook.nvidia.com/pause: "true", nodewright.nvidia.com/pause: "false"}}`:     {pause: "true"},
		`metadata: {annotations: {skyhook.nvidia.com/pause: "True", skyhook.nvidia.com/disable: "true"}}`:       {pause: "True", nodewrightv1alpha1.DisableAnnotation: "true"},
		`metadata: {annotations: {argocd.argoproj.io/tracking-id: a, fettle.dev/imported: b, fettle.dev/c: d}}`: {"fettle.dev/c": "d"},
	} {
		if got := annotationsOf(parse(t, fields)); !maps.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", fields, got, want)
		}
	}
}

// pair is a Skyhook and its NodeWright, changed as the API server would.
type pair struct{ source, target *unstructured.Unstructured }

func setPriority(object *unstructured.Unstructured, priority int64) {
	object.Object["spec"].(map[string]any)["priority"] = priority
	object.SetGeneration(object.GetGeneration() + 1)
}

func annotate(object *unstructured.Unstructured, key string, set bool) {
	all := map[string]string{key: "true"}
	maps.Copy(all, object.GetAnnotations())
	if !set {
		delete(all, key)
	}
	object.SetAnnotations(all)
}

func (p *pair) write(c *content) {
	if p.target == nil {
		p.target = &unstructured.Unstructured{Object: map[string]any{}}
		p.target.SetName(p.source.GetName())
	}
	p.target.SetAnnotations(c.annotations)
	if c.spec == nil {
		return
	}
	c.spec["sequencing"] = "node" // a default that the legacy schema lacks
	if !cmp.Equal(p.target.Object["spec"], any(c.spec)) {
		p.target.Object["spec"] = c.spec
		p.target.SetGeneration(p.target.GetGeneration() + 1)
	}
}

// sync runs passes until one writes nothing, and returns the outcome.
func (p *pair) sync(t *testing.T) outcome {
	t.Helper()
	for range 3 {
		d := decide(skyhooks, p.source, p.target)
		p.source.Object["status"] = map[string]any{"conditions": []any{map[string]any{"type": conditionImported, "reason": d.reason}}}
		if d.write == nil {
			return d.outcome
		}
		p.write(d.write)
	}
	t.Fatal("every pass writes")
	return outcome{}
}

func TestDecide(t *testing.T) {
	type step = func(*pair)
	var (
		editSource   = func(priority int64) step { return func(p *pair) { setPriority(p.source, priority) } }
		editTarget   = func(p *pair) { setPriority(p.target, 9) }
		pauseSource  = func(p *pair) { annotate(p.source, nodewrightv1alpha1.LegacyPauseAnnotation, true) }
		resumeSource = func(p *pair) { annotate(p.source, nodewrightv1alpha1.LegacyPauseAnnotation, false) }
		pauseTarget  = func(p *pair) { annotate(p.target, pause, true) }
		resumeTarget = func(p *pair) { annotate(p.target, pause, false) }
		spellDefault = func(p *pair) { p.source.Object["spec"].(map[string]any)["sequencing"] = "node" }
		detach       = func(p *pair) { annotate(p.target, recordAnnotation, false) }
		terminate    = func(p *pair) { p.target.SetDeletionTimestamp(&metav1.Time{Time: time.Unix(1, 0)}) }
		deleteTarget = func(p *pair) { p.target = nil }
		recreate     = func(p *pair) { delete(p.source.Object, "status") }
	)
	for name, tc := range map[string]struct {
		steps []step
		// want has the reason, and the NodeWright's priority and pause.
		want string
	}{
		"a new Skyhook":                           {nil, "Imported 1 false"},
		"edits are passed on":                     {[]step{editSource(2), editSource(3)}, "Imported 3 false"},
		"an edit that changes only a default":     {[]step{spellDefault, editTarget, editSource(2)}, "Superseded 9 false"},
		"an edited NodeWright keeps its spec":     {[]step{editTarget, editSource(2)}, "Superseded 9 false"},
		"equal specs resume the import":           {[]step{editTarget, spellDefault, editSource(9), editSource(2)}, "Imported 2 false"},
		"a pause":                                 {[]step{pauseSource}, "Imported 1 true"},
		"a pause ends":                            {[]step{pauseSource, resumeSource}, "Imported 1 false"},
		"a pause reaches an edited NodeWright":    {[]step{editTarget, pauseSource}, "Superseded 9 true"},
		"an edit keeps the NodeWright's pause":    {[]step{pauseTarget, editSource(2)}, "Imported 2 true"},
		"the NodeWright can be resumed":           {[]step{pauseSource, resumeTarget, editSource(2)}, "Imported 2 false"},
		"another NodeWright is not changed":       {[]step{detach, editSource(2), pauseSource}, "NameTaken 1 false"},
		"a terminating NodeWright is not changed": {[]step{terminate, editSource(2)}, "NodeWrightDeleted 1 false"},
		"a deleted NodeWright stays deleted":      {[]step{deleteTarget, editSource(2)}, "NodeWrightDeleted"},
		"so does one that was not imported":       {[]step{detach, deleteTarget}, "NodeWrightDeleted"},
		"a new Skyhook continues the import":      {[]step{recreate, editSource(2)}, "Imported 2 false"},
		"a new Skyhook waits for a deletion":      {[]step{terminate, recreate, editSource(2), deleteTarget}, "Imported 2 false"},
	} {
		t.Run(name, func(t *testing.T) {
			p := &pair{source: parse(t, "spec: {priority: 1}")}
			got := p.sync(t).reason
			for _, step := range tc.steps {
				step(p)
				got = p.sync(t).reason
			}
			if p.target != nil {
				got += fmt.Sprint(" ", priorityOf(p.target), nodewrightv1alpha1.IsPaused(p.target.GetAnnotations()))
			}
			if got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

func TestRejectedEditPausesButDoesNotResume(t *testing.T) {
	p := &pair{source: parse(t, "spec: {priority: 1}")}
	p.sync(t)
	setPriority(p.source, 2)
	annotate(p.source, nodewrightv1alpha1.LegacyPauseAnnotation, true)
	p.write(decide(skyhooks, p.source, p.target).stop)
	if priorityOf(p.target) != 1 || !nodewrightv1alpha1.IsPaused(p.target.GetAnnotations()) {
		t.Errorf("the NodeWright is %v", p.target)
	}
	annotate(p.source, nodewrightv1alpha1.LegacyPauseAnnotation, false)
	if d := decide(skyhooks, p.source, p.target); d.stop != nil || d.write.spec == nil || d.write.annotations[pause] != "" {
		t.Errorf("got write %v and stop %v, want a resume only together with the edit", d.write, d.stop)
	}
}

func TestHaltedSkyhookIsImportedPaused(t *testing.T) {
	for _, halted := range []bool{true, false} {
		p := &pair{source: parse(t, fmt.Sprintf("spec: {}, status: {compartmentStatuses: {a: {}, b: {batchState: {shouldStop: %t}}}}", halted))}
		if p.sync(t); nodewrightv1alpha1.IsPaused(p.target.GetAnnotations()) != halted {
			t.Errorf("halted = %t, but the NodeWright has the annotations %v", halted, p.target.GetAnnotations())
		}
	}
}

func TestStatusIsNeverAheadOfTheNodeWright(t *testing.T) {
	const complete = `status: {observedGeneration: 2, status: complete, completeNodes: 3/3, conditions: [{type: Ready, status: "True", observedGeneration: 2}]}`
	source, ok := parse(t, "metadata: {generation: 7}"), imported(skyhooks, "tuning")
	for name, tc := range map[string]struct {
		target  *unstructured.Unstructured
		outcome outcome
		want    nodewrightv1alpha1.Status
	}{
		"the NodeWright is complete": {parse(t, "metadata: {generation: 2}, "+complete), ok, "complete"},
		"its status is outdated":     {parse(t, "metadata: {generation: 3}, "+complete), ok, "unknown"},
		"it has no status":           {parse(t, "metadata: {generation: 1}"), ok, "unknown"},
		"it has another spec":        {parse(t, "metadata: {generation: 2}, "+complete), outcome{reason: reasonEditRejected}, "blocked"},
		"it does not exist":          {nil, outcome{reason: reasonRejected}, "blocked"},
	} {
		s := desiredStatus(source, tc.target, tc.outcome, time.Unix(1, 0))
		if s.Status != tc.want || apimeta.IsStatusConditionTrue(s.Conditions, "Ready") != (tc.want == "complete") || s.Conditions[0].ObservedGeneration != 7 {
			t.Errorf("%s: got %+v, want the status %s", name, s, tc.want)
		}
	}
}

func TestGuideListsEveryReason(t *testing.T) {
	page, err := os.ReadFile("../../../docs/migrate/skyhook.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, reason := range []string{reasonImported, reasonWaiting, reasonRejected, reasonEditRejected, reasonSuperseded, reasonNameTaken, reasonDeleted, reasonReleased} {
		if !strings.Contains(string(page), "\n| `"+reason+"` | ") {
			t.Errorf("the guide does not list %s", reason)
		}
	}
}
