package repair

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/taints"
)

// One fault may close four of the 20 nodes.
func TestWhichNodesAStormCloses(t *testing.T) {
	for name, tc := range map[string]struct {
		prepare func(*world)
		storm   bool
		spared  []int
	}{
		"four nodes are no storm":              {prepare: func(w *world) { w.breakSlowly(0, 4) }},
		"the nodes that broke last are spared": {prepare: func(w *world) { w.breakSlowly(0, 6) }, storm: true, spared: []int{4, 5}},
		"nodes that are not selected make a storm, but use no place while they are open": {prepare: func(w *world) {
			w.deselect(0, 3)
			w.breakSlowly(0, 6)
		}, storm: true},
		"nodes that another policy has quarantined use their places": {prepare: func(w *world) {
			w.breakSlowly(0, 3)
			w.createRepairs()
			for i := range 3 {
				w.failToCure(i)
				w.repairOf(i).Spec.Repair.Policy = "other"
			}
			w.deselect(0, 3)
			w.breakSlowly(3, 6)
		}, storm: true, spared: []int{4, 5}},
		"a tainted node uses its place although its Host reports late": {prepare: func(w *world) {
			node := w.hosts[9].node
			node.Spec.Taints = []corev1.Taint{{Key: "example.com/gpu", Effect: corev1.TaintEffectNoSchedule}}
			metav1.SetMetaDataAnnotation(&node.ObjectMeta, taints.RecordAnnotation, `[{"key":"example.com/gpu","effect":"NoSchedule","rules":["rule"]}]`)
			w.breakSlowly(0, 4)
			metav1.SetMetaDataAnnotation(&node.ObjectMeta, taints.TaintedForAnnotation, `{"rule":[{"reason":"`+w.evaluate().occurrenceOf(0, w.hosts[0].node.Name).Reason+`"}]}`)
		}, storm: true, spared: []int{3}},
		"no faulty node is selected": {prepare: func(w *world) {
			w.deselect(0, 6)
			w.breakSlowly(0, 6)
		}},
		"a node that a person cordoned before its fault does not count": {prepare: func(w *world) {
			w.cordonByHand(0)
			w.breakSlowly(0, 5)
		}},
		"such a node leaves its place to another": {prepare: func(w *world) {
			w.cordonByHand(0)
			w.breakSlowly(0, 6)
		}, storm: true, spared: []int{0, 5}},
		"a node that a person cordoned after its fault counts": {prepare: func(w *world) {
			w.breakSlowly(0, 5)
			w.cordonByHand(0)
		}, storm: true, spared: []int{4}},
		"a deleted node counts once while its Node is still listed": {prepare: func(w *world) {
			w.breakSlowly(0, 4)
			w.deleteInQuarantine(0)
		}},
		"it keeps its place beside its successor": {prepare: func(w *world) {
			w.breakSlowly(0, 4)
			w.deleteInQuarantine(0)
			w.hosts[0].node.UID = "successor"
		}, storm: true, spared: []int{3}},
		"the last node stays in the storm after the cooldown": {prepare: func(w *world) {
			w.breakSlowly(0, 5)
			w.endStorm(4)
		}, storm: true},
		"the storm ends with its last fault": {prepare: func(w *world) {
			w.breakSlowly(0, 5)
			w.endStorm(5)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newSnapshot(t, 20, reboot)
			tc.prepare(w)
			result := w.evaluate()
			var got []int
			for i, h := range w.hosts {
				if result.occurrenceOf(0, h.node.Name).spared {
					got = append(got, i)
				}
			}
			if storm := len(result.Status.Storms) > 0; storm != tc.storm || !slices.Equal(got, tc.spared) {
				t.Errorf("got storm=%t and the spared hosts %v, want %t and %v", storm, got, tc.storm, tc.spared)
			}
		})
	}
}

// deleteInQuarantine records in the repair of a host that its Node was deleted.
func (w *world) deleteInQuarantine(i int) {
	w.createRepairs()
	w.failToCure(i)
	s := &w.repairOf(i).Status
	s.ReleaseTime = s.EndTime
	s.ReleaseReason = fettlev1alpha1.ReleasedNodeDeleted
}

// endStorm ends the faults of the first hosts of a storm, and lets its cooldown pass.
func (w *world) endStorm(hosts int) {
	w.evaluate()
	for _, h := range w.hosts[:hosts] {
		h.checks = nil
	}
	w.evaluate()
	w.now = w.now.Add(time.Hour)
}

func TestOneIdleSparedNodeIsRepairedWhileTheClosedOnesHaveJobs(t *testing.T) {
	closed := []string{"n00", "n01", "n02", "n03"}
	for name, tc := range map[string]struct {
		step fettlev1alpha1.MaintenanceStep
		idle []string
		// want has the spared nodes that get a repair.
		want []string
	}{
		"two spared nodes are idle": {reboot, []string{"n04", "n05"}, []string{"n04"}},
		"a closed node is idle too": {reboot, []string{"n00", "n04"}, nil},
		"no node is idle":           {reboot, nil, nil},
		"the rule only quarantines": {quarantine, []string{"n04"}, nil},
	} {
		w := newSnapshot(t, 20, tc.step)
		w.breakSlowly(0, 6)
		f, _ := w.fleets()
		f.HasJobs = func(_ *metav1.LabelSelector, node string) bool { return !slices.Contains(tc.idle, node) }
		var got []string
		for _, m := range Evaluate(w.policy, f).Repairs {
			got = append(got, m.Spec.NodeName)
		}
		if want := slices.Concat(closed, tc.want); !slices.Equal(got, want) {
			t.Errorf("%s: %v get a repair, want %v", name, got, want)
		}
	}
}

func TestRepairLetsTheTaintsChooseFirst(t *testing.T) {
	w := newSnapshot(t, 20, reboot)
	w.breakHosts(2, transient)
	tainted := w.hosts[1].node
	tainted.Spec.Taints = []corev1.Taint{{Key: "example.com/broken", Effect: corev1.TaintEffectNoSchedule}}
	tainted.Annotations = map[string]string{taints.RecordAnnotation: `[{"key":"example.com/broken","effect":"NoSchedule","rules":["uid"]}]`}
	if got := w.evaluate().Repairs; len(got) != 1 || got[0].Spec.NodeName != tainted.Name {
		t.Errorf("got %d repairs at once, want only that of the tainted node", len(got))
	}
	w.now = w.now.Add(taintTime)
	if got := w.evaluate().Repairs; len(got) != 2 {
		t.Errorf("got %d repairs later, want 2", len(got))
	}
}

func TestQuarantineKeepsJobsWhileItsNodeIsNotSelected(t *testing.T) {
	for _, selected := range []bool{true, false} {
		w := newSnapshot(t, 20, reboot)
		w.breakSlowly(0, 1)
		w.createRepairs()
		w.failToCure(0)
		if !selected {
			w.deselect(0, 1)
		}
		f, _ := w.fleets()
		quarantines := f.Quarantines(map[string]*Result{w.policy.Name: w.evaluate()})
		if len(quarantines) != 1 || (quarantines[0].Permit.KeepsJobs.Reason == "") != selected {
			t.Errorf("selected is %t: got %+v", selected, quarantines)
		}
	}
}

func TestRepairInANewStormWaitsForTaintsThatItCannotSeeYet(t *testing.T) {
	w := newSnapshot(t, 20, reboot)
	w.breakHosts(5, transient)
	if got := w.evaluate().Repairs; len(got) != 0 {
		t.Errorf("got %d repairs at once, want none", len(got))
	}
	w.now = w.now.Add(taintTime)
	if got := w.evaluate().Repairs; len(got) != 4 {
		t.Errorf("got %d repairs later, want 4", len(got))
	}
}
