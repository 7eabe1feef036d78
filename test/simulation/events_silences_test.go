package simulation

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/fettle-dev/fettle/test/simulation/promises"
)

// silenceFault usually silences a fault that a node has. The silence expires, or a person deletes it.
func (w *world) silenceFault(d dice) {
	w.aim(d, func(m *machine) {
		names := slices.DeleteFunc(slices.Sorted(maps.Keys(m.currentFaults())), func(name string) bool { return promises.BuiltInChecks[name] == "" })
		if len(names) == 0 {
			names = slices.Sorted(maps.Keys(promises.BuiltInChecks))
		}
		end := w.silence(pick(d, names...), pick(d, m, m, nil), d.between(5*time.Minute, 40*time.Minute))
		if d.oneIn(2) {
			w.after(d.between(3*time.Minute, 20*time.Minute), end)
		}
	})
}

// silence silences a fault on one machine, or on all if that is nil. It returns a function that deletes the Silence.
func (w *world) silence(name string, only *machine, length time.Duration) (end func()) {
	machines := slices.Collect(maps.Values(w.machines))
	node, selector := "", "nodeSelector: {}"
	if only != nil {
		machines = []*machine{only}
		node = only.name
		selector = "nodeName: " + node
	}
	count := func(change int) {
		for _, m := range machines {
			m.changeFault(name, func() { m.silences[name] += change })
		}
	}
	w.checker.Note(node, "%s is silenced for %s", name, length)
	count(1)
	expire := sync.OnceFunc(func() {
		w.checker.Note(node, "the silence of %s ends", name)
		count(-1)
	})
	time.AfterFunc(length-time.Second, expire) // before Fettle can act, because the Silence has whole seconds
	manifest := fmt.Sprintf(`{apiVersion: fettle.dev/v1alpha1, kind: Silence, metadata: {name: %s},
  spec: {%s, reason: %s, expires: %q, author: on-call, comment: false alarm}}`,
		w.newName("silence"), selector, name, time.Now().Add(length).UTC().Format(time.RFC3339))
	w.create(manifest)
	return func() {
		expire()
		w.remove(w.parse(manifest))
	}
}

// silenceFalseAlarms silences one fault before it begins, and another one after its quarantines. One of those nodes has a new fault by then.
func (w *world) silenceFalseAlarms(dice) {
	w.silence(promises.GPULost, nil, 15*time.Minute)
	w.fail(promises.XidFatal, byPerson, 0, 2)
	w.pass(2 * noticeTime)
	w.fail(promises.GPULost, byReboot, 1)
	w.fail(promises.NoNetwork, byPerson, 2)
	w.pass(noticeTime)
	w.silence(promises.XidFatal, w.nthMachine(0), 10*time.Minute)
	w.after(10*time.Minute, w.silence(promises.XidFatal, w.nthMachine(2), time.Hour))
}
