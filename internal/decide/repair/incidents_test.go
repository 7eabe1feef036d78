package repair

import (
	"testing"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
)

func TestWhatIsAnIncident(t *testing.T) {
	for name, tc := range map[string]struct {
		prepare func(*world)
		// want is the number of selected nodes in the incident.
		want int32
	}{
		"three nodes at once":       {func(w *world) { w.breakHosts(3, transient) }, 3},
		"two nodes at once":         {func(w *world) { w.breakHosts(2, transient) }, 0},
		"three nodes an hour apart": {func(w *world) { w.breakSlowly(0, 3) }, 0},
		"wear on three nodes":       {func(w *world) { w.breakHosts(3, wear) }, 0},
		"two of three nodes are not selected": {func(w *world) {
			w.breakHosts(3, transient)
			w.deselect(1, 3)
		}, 1},
		"the policy was resumed since": {func(w *world) {
			w.breakHosts(3, transient)
			w.policy.Status = Resume(w.policy.Status, w.now)
		}, 0},
		"a user has resumed one repair": {func(w *world) {
			w.breakHosts(3, transient)
			w.createRepairs()
			w.repairOf(0).Annotations[fettlev1alpha1.ResumedAnnotation] = "true"
		}, 2},
	} {
		w := newSnapshot(t, 40, reboot)
		tc.prepare(w)
		if got := w.evaluate().Status.Rules[0].SharedCause; got != tc.want {
			t.Errorf("%s: %d nodes are in an incident, want %d", name, got, tc.want)
		}
	}
}

func TestIncidentKeepsJobs(t *testing.T) {
	for name, tc := range map[string]struct {
		in   *incident
		want bool
	}{
		"no incident":                           {nil, false},
		"nothing has been tried":                {&incident{result: untried}, false},
		"an earlier trial has drained in vain":  {&incident{result: untried, hasDrained: true}, true},
		"the node is the trial":                 {&incident{result: beingTried, hasDrained: true, trial: "node"}, false},
		"another node is the trial":             {&incident{result: beingTried, hasDrained: true, trial: "other"}, true},
		"another node was cured":                {&incident{result: cured, hasDrained: true, trial: "other"}, false},
		"the node's own trial has not cured it": {&incident{result: notCured, hasDrained: true, trial: "node"}, true},
	} {
		if got := tc.in.keepsJobsOn("node"); got != tc.want {
			t.Errorf("%s: got %t, want %t", name, got, tc.want)
		}
	}
}

func TestIncidentExplainsRelapse(t *testing.T) {
	const probation = 24 * time.Hour
	began := time.Date(2027, 1, 4, 0, 0, 0, 0, time.UTC)
	on := func(nodes ...string) *incident {
		in := &incident{Since: began}
		for _, name := range nodes {
			in.members = append(in.members, &occurrence{name: name})
		}
		return in
	}
	for name, tc := range map[string]struct {
		in   *incident
		age  time.Duration
		want bool
	}{
		"no incident":                          {nil, time.Hour, false},
		"it has moved on to a fourth node":     {on("a", "b", "c", "d"), time.Hour, true},
		"it only returns to the first three":   {on("a", "b", "c", "a"), time.Hour, false},
		"it has lasted as long as a probation": {on("a", "b", "c", "d"), probation, false},
	} {
		if got := tc.in.explainsRelapse(began.Add(tc.age), probation); got != tc.want {
			t.Errorf("%s: got %t, want %t", name, got, tc.want)
		}
	}
}

func TestLeastRestrictedFaultLimitsARule(t *testing.T) {
	// The names sort against the restrictions, so that the tie-break by name cannot pass the test.
	ordered := []*occurrence{
		alone:      {Onset: faults.Onset{Fault: faults.Fault{Reason: "d"}}},
		inIncident: {Onset: faults.Onset{Fault: faults.Fault{Reason: "c"}}, incident: &incident{}},
		inStorm:    {Onset: faults.Onset{Fault: faults.Fault{Reason: "b"}}, incident: &incident{}, storm: &storm{}},
		spared:     {Onset: faults.Onset{Fault: faults.Fault{Reason: "a"}}, storm: &storm{}, spared: true},
	}
	for _, want := range []restriction{alone, inIncident, inStorm, spared} {
		r := Result{matched: map[ruleOnNode][]*occurrence{{0, "node"}: ordered[want:]}}
		if got := r.occurrenceOf(0, "node").restriction(); got != want {
			t.Errorf("got the restriction %d, want %d", got, want)
		}
	}
}
