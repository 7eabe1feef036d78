package promises

import (
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// maxWritesPerMinute is far more than any work needs on one object.
const maxWritesPerMinute = 200

// writeLoops checks that no two decisions keep undoing each other. It has the times of the controller's recent writes by object.
type writeLoops map[types.UID][]time.Time

func (l writeLoops) observe(_ *history, e event, fail failFunc) {
	w, isWrite := e.(written)
	if !isWrite || !w.Controller || w.object == nil {
		return
	}
	times := l[w.object.GetUID()]
	times = append(times, time.Now())
	for time.Since(times[0]) > time.Minute {
		times = times[1:]
	}
	l[w.object.GetUID()] = times
	if len(times) > maxWritesPerMinute {
		fail("", "the controller wrote the %T %s %d times in a minute", w.object, w.object.GetName(), len(times))
	}
}

// maxLosses is how often work may lose one node without an outside event.
const maxLosses = 2

// handoverLoops finds the loops that are too slow for writeLoops. It counts the admissions since the last outside event.
type handoverLoops map[workKey]int

func (l handoverLoops) observe(_ *history, e event, fail failFunc) {
	switch e := e.(type) {
	case outsideEvent:
		clear(l)
	case admitted:
		if l[e.workKey]++; l[e.workKey] > maxLosses+1 {
			fail(e.node, "%s has lost the node %d times without an outside event", e.Source, l[e.workKey]-1)
		}
	}
}
