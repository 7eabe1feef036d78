package ledger

import (
	"slices"
	"strconv"
	"testing"

	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/work/worktest"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

const digest = "sha256:0123456789012345678901234567890123456789012345678901234567890123"

func TestHasOrphanedWork(t *testing.T) {
	b := New()
	b.entry("n0", "tuning").Observed.State = planner.Working
	b.entry("n0", "drivers").Observed.State = planner.Idle
	none := func(string) bool { return false }
	if !b.HasOrphanedWork("n0", none) {
		t.Error("n0 has no orphaned work, want some")
	}
	if b.HasOrphanedWork("n0", func(name string) bool { return name == "tuning" }) {
		t.Error("selected work on n0 counts as orphaned")
	}
	b.entry("n0", "tuning").Observed.State = planner.Complete
	if b.HasOrphanedWork("n0", none) || b.HasOrphanedWork("n1", none) {
		t.Error("a node without work in progress has orphaned work")
	}
}

// A halted rollout stays halted until the new leader has evaluated it.
func TestHaltSurvivesLeaderChange(t *testing.T) {
	plan := func(hold string) *fettlev1alpha1.PlannedWork {
		return &fettlev1alpha1.PlannedWork{Hold: hold, Admission: &fettlev1alpha1.Admission{}}
	}
	halted := planner.Wait{Reason: planner.Halted}
	for _, tc := range []struct {
		name    string
		entry   Entry
		planned *fettlev1alpha1.PlannedWork
		want    bool
	}{
		{"not evaluated, plan halted", Entry{}, plan("Halted"), true},
		{"not evaluated, plan not halted", Entry{}, plan(""), false},
		{"not evaluated, no plan", Entry{}, nil, false},
		{"evaluated as halted", Entry{Evaluated: true, Wait: halted}, plan(""), true},
		{"evaluated as not halted", Entry{Evaluated: true}, plan("Halted"), false},
	} {
		l := New()
		*l.entry("n0", "loud") = tc.entry
		entry := l.SyncHold("n0", "loud", tc.planned)
		if got := entry.HoldReason() == planner.Halted; got != tc.want {
			t.Errorf("%s: halted = %v, want the opposite", tc.name, got)
		}
	}
}

// A new leader knows the pinned digests before it reconciles any node. A digest in a plan takes precedence over one
// that was only reported.
func TestPinnedDigestsSurviveLeaderChange(t *testing.T) {
	const other = "sha256:1111111111111111111111111111111111111111111111111111111111111111"
	image := view.ImageVersion{Image: "example.com/tuning", Version: "1.0.0"}
	host := func(planned, reported string) fettlev1alpha1.HostWork {
		base := view.NodePlan(worktest.BasePlan(worktest.NodeWright("a")), nil, map[view.ImageVersion]string{image: planned}, nil)
		base.UID = "uid-1"
		var work fettlev1alpha1.HostWork
		work.Spec.Work = []fettlev1alpha1.PlannedWork{base}
		work.Status.Work = []fettlev1alpha1.WorkProgress{{NodeWright: "a", UID: "uid-1", Packages: []fettlev1alpha1.PackageProgress{
			{Name: "tuning", Version: image.Version, Image: image.Image, Digest: reported}}}}
		return work
	}
	b := New()
	b.RecordAllDigests([]fettlev1alpha1.HostWork{host("", other), host(digest, digest)})
	if got := b.PinnedDigests("uid-1")[image]; got != digest {
		t.Errorf("pinned digest = %s, want the planned one", got)
	}
	b = New()
	b.RecordAllDigests([]fettlev1alpha1.HostWork{host("", ""), host("", other)})
	if got := b.PinnedDigests("uid-1")[image]; got != other {
		t.Errorf("pinned digest = %s, want the reported %s", got, other)
	}
}

func TestUnappliedRequests(t *testing.T) {
	first := worktest.BasePlan(worktest.NodeWright("a"))
	rerun := map[string]view.PackageRequest{"tuning": {Rerun: &fettlev1alpha1.StageRerun{ID: "1", Stage: "apply"}}}
	requested := view.NodePlan(first, &first, nil, rerun)
	if unappliedRequests(rerun, &requested) != nil || unappliedRequests(rerun, &first) == nil {
		t.Error("unappliedRequests does not distinguish applied from pending requests")
	}
}

// A node that was admitted for an interrupt keeps its admission if the version changes before the drain.
func TestExistingInterruptKeepsAdmission(t *testing.T) {
	wanted := view.NodePlan(worktest.BasePlan(worktest.NodeWright("loud", worktest.WithInterrupt)), nil, nil, nil)
	work := &fettlev1alpha1.HostWork{Spec: fettlev1alpha1.HostWorkSpec{Work: []fettlev1alpha1.PlannedWork{*wanted.DeepCopy()}}}
	planned := &work.Spec.Work[0]
	planned.Revision, planned.Admission = "before", &fettlev1alpha1.Admission{ID: "a"}
	if _, err := Trim(work); err != nil {
		t.Fatal(err)
	}
	if next := planner.Next(planner.Input{Wanted: &wanted, Planned: planned}); next.Action != planner.Update {
		t.Errorf("got action %s %s, want an update", next.Action, next.Outcome)
	}
}

func TestDigestsOfDeletedNodeWrightsAreDropped(t *testing.T) {
	nw := worktest.NodeWright("a")
	nw.UID = "uid-1"
	recreated := nw.DeepCopy()
	recreated.UID = "uid-2"
	planned := worktest.BasePlan(nw)
	planned.Packages[0].Digest = digest
	policy := &fettlev1alpha1.FleetPolicySpec{}
	for _, tc := range []struct {
		name     string
		snapshot *view.Snapshot
		want     int
	}{
		{"exists", view.NewSnapshot(policy, []*view.NodeWright{{Object: nw}}), 1},
		{"not known while rollouts are off", &view.Snapshot{}, 1},
		{"deleted", view.NewSnapshot(policy, nil), 0},
		{"recreated", view.NewSnapshot(policy, []*view.NodeWright{{Object: recreated}}), 0},
	} {
		l := New()
		l.RecordDigests(&planned, nil)
		l.SetSnapshot(tc.snapshot)
		kept := len(l.pins)
		l.RecordDigests(&planned, nil) // a plan outlasts its NodeWright
		if kept != tc.want || len(l.pins) != tc.want {
			t.Errorf("%s: got digests of %d NodeWrights and then of %d, want %d", tc.name, kept, len(l.pins), tc.want)
		}
	}
}

func TestOnlyAReportOnThePlannedTagPins(t *testing.T) {
	type report = fettlev1alpha1.PackageProgress
	for name, change := range map[string]func(*report){
		"as planned":         nil,
		"another version":    func(r *report) { r.Version = "2.0.0" },
		"another image":      func(r *report) { r.Image = "example.com/other" },
		"another package":    func(r *report) { r.Name = "other" },
		"a malformed digest": func(r *report) { r.Digest = "sha256:x" },
		"pulled by digest":   func(r *report) { r.ContainerSHA = digest },
	} {
		planned := worktest.BasePlan(worktest.NodeWright("a"))
		r := report{Name: "tuning", Version: "1.0.0", Image: "example.com/tuning", Digest: digest}
		if change != nil {
			change(&r)
		}
		l := New()
		l.RecordDigests(&planned, &fettlev1alpha1.WorkProgress{UID: planned.UID, Packages: []report{r}})
		if pins := l.PinnedDigests(planned.UID); (len(pins) > 0) != (change == nil) {
			t.Errorf("%s: got the pins %v", name, pins)
		}
	}
}

func TestPassReadsHistoryWithoutAllocatingPerNode(t *testing.T) {
	const nodes = 500
	l := New()
	for i := range 2 * nodes {
		m := &fettlev1alpha1.Maintenance{Spec: fettlev1alpha1.MaintenanceSpec{NodeName: strconv.Itoa(i % nodes)}}
		m.Name = strconv.Itoa(i)
		m.UID = types.UID(m.Name)
		l.ObserveMaintenance(m)
	}
	for node, history := range l.MaintenancesForPass().History {
		if !slices.Equal(history, l.HistoryOf(node)) || cap(history) != 2 {
			t.Fatalf("node %s has the history %v with the capacity %d, want only its own", node, history, cap(history))
		}
	}
	if got := testing.AllocsPerRun(5, func() { l.MaintenancesForPass() }); got > nodes/10 {
		t.Errorf("got %.0f allocations for %d nodes", got, nodes)
	}
}
