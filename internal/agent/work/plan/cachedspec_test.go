package plan_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"pgregory.net/rapid"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/internal/interrupts"
	"github.com/fettle-dev/fettle/internal/nodewright"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/property"
)

const node = types.UID("node-1")

// plannedWork returns work with one package, "tuning", and the open admission "one".
func plannedWork(name string, change ...func(*fettlev1alpha1.PlannedWork)) fettlev1alpha1.PlannedWork {
	p := fettlev1alpha1.PlannedWork{
		NodeWright: name, UID: types.UID("uid-of-" + name), Generation: 3, Revision: "r1",
		Packages:  []fettlev1alpha1.PlannedPackage{{Name: "tuning", Desired: fettlev1alpha1.DesiredApplied, Spec: v1alpha1.Package{Version: "1.0.0", Image: "registry.example/tuning"}}},
		Admission: &fettlev1alpha1.Admission{ID: "one", NotAfter: metav1.NewTime(start.Add(time.Hour))},
	}
	for _, c := range change {
		c(&p)
	}
	return p
}

func interrupting(p *fettlev1alpha1.PlannedWork) {
	p.Packages[0].Spec.Interrupt = &v1alpha1.Interrupt{Type: v1alpha1.InterruptService, Services: []string{"x"}}
}

func rebooting(p *fettlev1alpha1.PlannedWork) {
	p.Packages[0].Spec.Interrupt = &v1alpha1.Interrupt{Type: v1alpha1.InterruptReboot}
}

func drained(p *fettlev1alpha1.PlannedWork) { p.Admission.Drained = true }

func held(why string) func(*fettlev1alpha1.PlannedWork) {
	return func(p *fettlev1alpha1.PlannedWork) { p.Hold = why }
}

func configuredBy(name, hash string) func(*fettlev1alpha1.PlannedWork) {
	return func(p *fettlev1alpha1.PlannedWork) {
		p.Packages[0].Config = &fettlev1alpha1.PlannedConfig{ConfigMap: name, Hash: hash}
	}
}

func revised(to string) func(*fettlev1alpha1.PlannedWork) {
	return func(p *fettlev1alpha1.PlannedWork) { p.Revision = to }
}

func snapshotOf(work ...fettlev1alpha1.PlannedWork) plan.Snapshot {
	return plan.Snapshot{Node: node, Spec: &fettlev1alpha1.HostWorkSpec{NodeUID: node, FormatVersion: 1, Work: work}}
}

// describeStates formats the state of each NodeWright, and what its package would run or wait for.
func describeStates(o plan.CachedSpec, progress map[string]plan.Progress, at time.Duration) string {
	now := start.Add(at)
	var all []string
	for _, n := range o.Compile(plan.Facts{Node: "rack1-a"}, plan.DefaultOptions(), progress, now).NodeWrights {
		choice := stages.Next(n.Work.Plan, stages.Reconcile(n.Work.Plan, progress[n.Name].Host, now), now)
		actions := ""
		for _, task := range choice.Tasks {
			actions += " runs " + string(task.Stage)
		}
		for _, w := range choice.Waits {
			actions += " waits " + string(w.Reason)
		}
		all = append(all, strings.TrimSpace(n.Name+" "+string(n.State)+" "+n.Reason)+actions)
	}
	return strings.Join(all, ", ")
}

func progressAt(name string, stage stages.Stage, state stages.State) map[string]plan.Progress {
	return map[string]plan.Progress{name: {Host: stages.Host{Records: []stages.Record{{Name: "tuning", Version: "1.0.0", Stage: stage, State: state, Configured: true, LastFailure: start}}}}}
}

func TestHostWorkDeterminesWhatRuns(t *testing.T) {
	done := progressAt("a", stages.Config, stages.Complete)
	closed := func(p *fettlev1alpha1.PlannedWork) { p.Admission.Outcome = fettlev1alpha1.AdmissionSucceeded }
	for _, tc := range []struct {
		name     string
		work     []fettlev1alpha1.PlannedWork
		progress map[string]plan.Progress
		at       time.Duration
		want     string
	}{
		{name: "without an admission", work: []fettlev1alpha1.PlannedWork{plannedWork("a", func(p *fettlev1alpha1.PlannedWork) { p.Admission = nil })}, want: "a NotAdmitted NotAdmitted waits Held"},
		{name: "admitted", work: []fettlev1alpha1.PlannedWork{plannedWork("a")}, want: "a Active runs apply"},
		{name: "closed admission", work: []fettlev1alpha1.PlannedWork{plannedWork("a", closed)}, want: "a NotAdmitted NotAdmitted waits Held"},
		{name: "package with an interrupt waits for the drain before its first stage", work: []fettlev1alpha1.PlannedWork{plannedWork("a", interrupting)}, want: "a Active waits NotDrained"},
		{name: "drained", work: []fettlev1alpha1.PlannedWork{plannedWork("a", interrupting, drained)}, want: "a Active runs apply"},
		{name: "drained, at the expiry time", work: []fettlev1alpha1.PlannedWork{plannedWork("a", interrupting, drained)}, at: time.Hour, want: "a Active runs apply"},
		{name: "drained, admission expired", work: []fettlev1alpha1.PlannedWork{plannedWork("a", interrupting, drained)}, at: time.Hour + 1, want: "a Active AdmissionExpired waits NotDrained"},
		{name: "work that needs no drain starts after expiry", work: []fettlev1alpha1.PlannedWork{plannedWork("a")}, at: 2 * time.Hour, want: "a Active runs apply"},
		{name: "paused", work: []fettlev1alpha1.PlannedWork{plannedWork("a", held("Paused"))}, want: "a Paused Paused waits Held"},
		{name: "halted", work: []fettlev1alpha1.PlannedWork{plannedWork("a", held("Halted"))}, want: "a Held Halted waits Held"},
		{name: "done", work: []fettlev1alpha1.PlannedWork{plannedWork("a")}, progress: done, want: "a Complete"},
		{name: "done, and held", work: []fettlev1alpha1.PlannedWork{plannedWork("a", held("Paused"))}, progress: done, want: "a Complete"},
		{name: "two NodeWrights run in order", work: []fettlev1alpha1.PlannedWork{plannedWork("a"), plannedWork("b")}, want: "a Active runs apply, b Waiting waits NotAdmitted"},
		{name: "next starts after the first completes", work: []fettlev1alpha1.PlannedWork{plannedWork("a"), plannedWork("b")}, progress: done, want: "a Complete, b Active runs apply"},
		{name: "held work does not block later work", work: []fettlev1alpha1.PlannedWork{plannedWork("a", held("Halted")), plannedWork("b")}, want: "a Held Halted waits Held, b Active runs apply"},
		{name: "permanently failed work does not block later work", work: []fettlev1alpha1.PlannedWork{plannedWork("a"), plannedWork("b")}, progress: progressAt("a", stages.Apply, stages.Erroring), want: "a Active waits GivenUp, b Active runs apply"},
		{name: "name is too long for a directory", work: []fettlev1alpha1.PlannedWork{plannedWork(strings.Repeat("a", 129))}, want: strings.Repeat("a", 129) + " Refused NotCarriedOut waits NotAdmitted"},
		{name: "ConfigMap is missing", work: []fettlev1alpha1.PlannedWork{plannedWork("a", configuredBy("none", "x"))}, want: "a Held ConfigMapMissing waits Held"},
		{name: "ConfigMap does not match the hash", work: []fettlev1alpha1.PlannedWork{plannedWork("a", configuredBy("there", "x"))}, want: "a Held ConfigMapOutdated waits Held"},
		{name: "ConfigMap is unreadable", work: []fettlev1alpha1.PlannedWork{plannedWork("a", configuredBy("refused", "x"))}, want: "a Held ConfigMapMissing waits Held"},
		{name: "ConfigMap matches the hash", work: []fettlev1alpha1.PlannedWork{plannedWork("a", configuredBy("there", nodewright.ConfigHash(map[string]string{"k": "v"})))}, want: "a Active runs apply"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			d := snapshotOf(tc.work...)
			d.Configs = map[string]plan.Config{"there": {Data: map[string]string{"k": "v"}}, "refused": {ReadError: "forbidden"}}
			o := plan.CachedSpec{}.Update(d).Advance(tc.progress)
			if got := describeStates(o, tc.progress, tc.at); got != tc.want {
				t.Errorf("got  %s\nwant %s", got, tc.want)
			}
			if again := o.Update(d).Advance(tc.progress); !again.Equal(o) {
				t.Error("applying the same snapshot again changed the cached spec")
			}
		})
	}
}

func TestHostWorkIsCompiledToRunnerWork(t *testing.T) {
	digest := "sha256:" + strings.Repeat("a", 64)
	d := snapshotOf(plannedWork("a", configuredBy("there", nodewright.ConfigHash(map[string]string{"k": "v"})), func(p *fettlev1alpha1.PlannedWork) {
		p.Serial, p.NodeOrder, p.Adopted = true, 7, `{"tuning|1.0.0":{}}`
		p.Packages[0].Digest, p.Packages[0].Retry = digest, "again"
		p.Packages[0].Rerun = &fettlev1alpha1.StageRerun{ID: "9", Stage: v1alpha1.Stage(stages.Config)}
	}), plannedWork("b", func(p *fettlev1alpha1.PlannedWork) {
		p.Packages[0].Desired = fettlev1alpha1.DesiredUninstalled
	}))
	d.Labels, d.Annotations = map[string]string{"gpu": "true"}, map[string]string{"x": "y"}
	d.Taints = []string{"a=b:NoSchedule"}
	d.Configs = map[string]plan.Config{"there": {Data: map[string]string{"k": "v"}}}
	o := plan.CachedSpec{}.Update(d).Advance(nil)
	result := o.Compile(plan.Facts{Node: "rack1-a"}, plan.DefaultOptions(), nil, start)
	w := result.NodeWrights[0].Work
	runnerPkg, p := w.Packages["tuning"], w.Plan.Packages[0]
	if w.UID != "uid-of-a" || w.Generation != 3 || w.Admission != "one" || w.Node != string(node) || w.Order != 7 || !w.Plan.Serial || w.Adopt.NodeState != `{"tuning|1.0.0":{}}` {
		t.Errorf("got %+v", w)
	}
	if runnerPkg.LearnedDigest != digest || runnerPkg.Image.Digest != "" || runnerPkg.ConfigMap["k"] != "v" || p.Rerun != (stages.Rerun{ID: "9", Stage: stages.Config}) || !strings.Contains(p.Reopen, "again") || p.Uninstall || len(p.Config) != 1 {
		t.Errorf("got %+v, %+v", runnerPkg, p)
	}
	if got := string(w.Metadata["labels.json"]) + string(w.Metadata["annotations.json"]) + string(w.Metadata["taints.json"]); got != `{"gpu":"true"}{"x":"y"}["a=b:NoSchedule"]` {
		t.Error(got)
	}
	if !result.NodeWrights[1].Work.Plan.Packages[0].Uninstall {
		t.Error("the package is not marked for uninstall")
	}
	if due := o.NextExpiry(start); !due.Equal(start.Add(time.Hour)) {
		t.Error(due)
	}
	if due := o.NextExpiry(start.Add(time.Hour)); !due.IsZero() {
		t.Error(due)
	}
}

// A rejected spec leaves the previous one active, and nothing starts.
func TestRejectedSpecKeepsPreviousWork(t *testing.T) {
	good := nodewright.ConfigHash(map[string]string{"k": "v"})
	prev := snapshotOf(plannedWork("a", configuredBy("there", good)))
	prev.Configs = map[string]plan.Config{"there": {Data: map[string]string{"k": "v"}}}
	before := plan.CachedSpec{}.Update(prev).Advance(nil)

	next := snapshotOf(plannedWork("a", configuredBy("there", "another"), revised("r2"), func(p *fettlev1alpha1.PlannedWork) { p.Admission.ID = "two" }))
	if missing := before.MissingConfigs(next.Spec); len(missing) != 1 || missing[0].Hash != "another" {
		t.Errorf("got missing configs %v", missing)
	}
	if missing := before.MissingConfigs(prev.Spec); len(missing) != 0 {
		t.Errorf("got missing configs %v, want none", missing)
	}
	next.Configs = prev.Configs
	o := before.Update(next)
	w := o.Work[0]
	if w.Planned.Revision != "r1" || w.Planned.Admission.ID != "two" || w.Configs["tuning"]["k"] != "v" || w.Rejection.Reason != plan.ConfigMapOutdated {
		t.Errorf("got %+v", w)
	}
	if got := describeStates(o, progressAt("a", stages.Config, stages.Complete), 0); got != "a Held ConfigMapOutdated waits Held" {
		t.Error(got) // the configuration key is still to be applied, but the work is held
	}
	for name, d := range map[string]plan.Snapshot{
		plan.UnknownPlanFormat: {Node: node, Spec: &fettlev1alpha1.HostWorkSpec{NodeUID: node, FormatVersion: plan.Format + 1, Work: next.Spec.Work}},
		plan.ForeignHostWork:   {Node: node, Spec: &fettlev1alpha1.HostWorkSpec{NodeUID: "another", FormatVersion: 1, Work: next.Spec.Work}},
		"":                     {Node: node},
	} {
		o := before.Update(d)
		if o.Rejection.Reason != name || len(o.Work) != 1 || !o.Work[0].Gone || o.Work[0].Planned.Revision != "r1" {
			t.Errorf("%s: %+v", name, o)
		}
		if got := describeStates(o, nil, 0); got != "a Gone waits Held" {
			t.Errorf("%s: %s", name, got)
		}
		if work := o.Compile(plan.Facts{}, plan.DefaultOptions(), nil, start).Works()[0]; work.Removed != (name == "") {
			t.Errorf("%s: removed is %t", name, work.Removed)
		}
		if back := o.Update(prev); back.Work[0].Gone || back.Rejection.Reason != "" {
			t.Errorf("%s: a valid spec does not restore the work: %+v", name, back)
		}
	}
}

func TestRunnerLearnsOfARollback(t *testing.T) {
	o := plan.CachedSpec{}.Update(snapshotOf(plannedWork("a"), plannedWork("b", func(p *fettlev1alpha1.PlannedWork) { p.Rollback = true })))
	if works := o.Compile(plan.Facts{}, plan.DefaultOptions(), nil, start).Works(); works[0].Rollback || !works[1].Rollback {
		t.Errorf("got %+v", works)
	}
}

func TestRemovedWorkIsDroppedWhenNothingRemains(t *testing.T) {
	o := plan.CachedSpec{}.Update(snapshotOf(plannedWork("a"))).Update(snapshotOf())
	if kept := o.Advance(progressAt("a", stages.Config, stages.Complete)); len(kept.Work) != 1 {
		t.Errorf("got %+v", kept)
	}
	if kept := o.Advance(nil); len(kept.Work) != 0 {
		t.Errorf("got %+v", kept)
	}
}

// An interrupt finishes under the admission that it started under. Otherwise a requested reboot would be followed by a
// second one.
func TestInterruptKeepsItsAdmission(t *testing.T) {
	second := func(p *fettlev1alpha1.PlannedWork) { p.Admission.ID = "two" }
	under := map[string]plan.Progress{"a": {Host: stages.Host{Interruption: &stages.Interruption{Running: true}}, Reboot: interrupts.Reboot{Admission: "one", Phase: interrupts.Asked}}}
	o := plan.CachedSpec{}.Update(snapshotOf(plannedWork("a", rebooting, drained))).Advance(nil)
	o = o.Update(snapshotOf(plannedWork("a", rebooting, drained, second))).Advance(under)
	if o.Work[0].ActiveAdmission != "one" {
		t.Errorf("got %+v", o.Work[0])
	}
	if o = o.Advance(nil); o.Work[0].ActiveAdmission != "two" {
		t.Errorf("got %+v", o.Work[0])
	}
}

// Work that was reported as complete starts nothing until the revision or the admission changes.
func TestCompletedWorkDoesNotRestartUnderSameAdmission(t *testing.T) {
	o := plan.CachedSpec{}.Update(snapshotOf(plannedWork("a", interrupting, drained))).Advance(nil)
	progress := progressAt("a", stages.PostInterrupt, stages.Complete)
	o = o.MarkComplete(o.Compile(plan.Facts{}, plan.DefaultOptions(), progress, start))
	if got := describeStates(o, progress, 0); got != "a Complete" {
		t.Fatal(got)
	}
	if got := describeStates(o, nil, 0); got != "a NotAdmitted AdmissionUsed waits NotAdmitted" {
		t.Error(got)
	}
	if got := describeStates(o.Update(snapshotOf(plannedWork("a", interrupting, drained))), nil, 0); got != "a NotAdmitted AdmissionUsed waits NotAdmitted" {
		t.Error(got)
	}
	if got := describeStates(o.Update(snapshotOf(plannedWork("a", interrupting, drained, revised("r2")))), nil, 0); got != "a Active runs apply" {
		t.Error(got)
	}
	other := func(p *fettlev1alpha1.PlannedWork) { p.Admission.ID = "two" }
	if got := describeStates(o.Update(snapshotOf(plannedWork("a", interrupting, drained, other))), nil, 0); got != "a Active runs apply" {
		t.Error(got)
	}
}

func TestConfigHash(t *testing.T) {
	seen := map[string]string{}
	for _, data := range []map[string]string{nil, {"": ""}, {"a": ""}, {"a": "b"}, {"ab": ""}, {"a": "b", "c": "d"}, {"a": "bc", "": "d"}, {"a": "b1c", "d": ""}} {
		hash := nodewright.ConfigHash(data)
		if before, exists := seen[hash]; exists || len(hash) != 64 {
			t.Errorf("%v has hash %s, the same as %s", data, hash, before)
		}
		seen[hash] = fmt.Sprint(data)
	}
	if nodewright.ConfigHash(nil) != nodewright.ConfigHash(map[string]string{}) {
		t.Error("nil and empty data have different hashes")
	}
}

// For any sequence of snapshots: work that leads to an interrupt starts only under an admission that is open, drained,
// not expired and not used. Held work starts nothing. The cached spec survives a JSON round trip.
func TestCachedSpecInvariants(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		var o plan.CachedSpec
		now := start
		host := map[string]plan.Progress{}
		for range rapid.IntRange(1, 8).Draw(t, "deliveries") {
			now = now.Add(time.Duration(rapid.IntRange(0, 45).Draw(t, "minutes")) * time.Minute)
			d := snapshotOf()
			for _, name := range []string{"a", "b"} {
				if !rapid.Bool().Draw(t, name) {
					continue
				}
				p := plannedWork(name, revised(rapid.SampledFrom([]string{"r1", "r2"}).Draw(t, "revision")), held(rapid.SampledFrom([]string{"", "", "Paused", "Halted"}).Draw(t, "hold")))
				if rapid.Bool().Draw(t, "interrupts") {
					interrupting(&p)
				}
				p.Admission.ID = rapid.SampledFrom([]string{"one", "two"}).Draw(t, "admission")
				p.Admission.Drained = rapid.Bool().Draw(t, "drained")
				p.Admission.Outcome = rapid.SampledFrom([]string{"", "", fettlev1alpha1.AdmissionSucceeded}).Draw(t, "outcome")
				if rapid.IntRange(0, 4).Draw(t, "no admission") == 0 {
					p.Admission = nil
				}
				d.Spec.Work = append(d.Spec.Work, p)
			}
			o = o.Update(d).Advance(host)
			result := o.Compile(plan.Facts{}, plan.DefaultOptions(), host, now)
			o = o.MarkComplete(result)
			written, err := json.Marshal(o)
			if err != nil {
				t.Fatal(err)
			}
			var read plan.CachedSpec
			if err := json.Unmarshal(written, &read); err != nil || !read.Equal(o) {
				t.Fatalf("%v: %s", err, written)
			}
			result = o.Compile(plan.Facts{}, plan.DefaultOptions(), host, now)
			for _, n := range result.NodeWrights {
				followed := stages.Reconcile(n.Work.Plan, host[n.Name].Host, now)
				choice := stages.Next(n.Work.Plan, followed, now)
				var by *fettlev1alpha1.PlannedWork
				for i := range d.Spec.Work {
					if d.Spec.Work[i].NodeWright == n.Name {
						by = &d.Spec.Work[i]
					}
				}
				for _, task := range choice.Tasks {
					needsDrain := n.Work.Plan.Packages[0].Interrupt != nil && followed.Records == nil || task.Members != nil
					switch {
					case by == nil, by.Admission == nil, by.Admission.Outcome != "", by.Hold != "":
						t.Fatalf("%s started without permission: %+v", task, by)
					case needsDrain && (!by.Admission.Drained || now.After(by.Admission.NotAfter.Time)):
						t.Fatalf("%s started without a drain: %+v", task, by)
					}
					followed = stages.Start(n.Work.Plan, followed, task)
					followed = stages.Finish(n.Work.Plan, followed, task, stages.Succeeded, now)
				}
				next := maps.Clone(host)
				next[n.Name] = plan.Progress{Host: followed}
				host = next
			}
		}
	})
}
