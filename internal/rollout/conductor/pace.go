package conductor

import (
	"cmp"
	"maps"
	"slices"
	"sync"
)

// workersPerStart is for how many workers there is one that may write an admission. Some five requests follow from each, so
// that the others keep up with them.
const workersPerStart = 8

// pace lets nodes begin a few at a time. Were all of a large batch written at once, each further step of a node would wait behind
// that step of all others, and nodes would be cordoned for as long as the batch takes. A place is held for one look at a node, so
// the pace is that at which the API server answers, however long the work takes. Each NodeWright has its line, and the shortest
// goes first: a repair does not wait behind a fleet.
//
// It may be used concurrently.
type pace struct {
	places int
	// call has a node be looked at that has got a place.
	call func(node string)

	mu sync.Mutex
	// inside are the nodes that have a place. Guarded by mu.
	inside map[string]bool
	// lines have those that wait for one, by NodeWright, and waiting the same as a set. Guarded by mu.
	lines   map[string][]string
	waiting map[asker]bool
}

type asker struct{ nodeWright, node string }

func newPace(workers int, call func(node string)) *pace {
	return &pace{places: max(workers/workersPerStart, 1), call: call, inside: map[string]bool{}, lines: map[string][]string{}, waiting: map[asker]bool{}}
}

// enter reports whether a node may begin now. If not, it is called once it may.
func (p *pace) enter(nodeWright, node string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch who := (asker{nodeWright, node}); {
	case p.inside[node], p.waiting[who]:
	case len(p.inside) < p.places:
		p.inside[node] = true
	default:
		p.lines[nodeWright], p.waiting[who] = append(p.lines[nodeWright], node), true
	}
	return p.inside[node]
}

// leave hands on the place of a node, if it has one, whether it made use of it or not.
func (p *pace) leave(node string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.inside, node)
	for len(p.inside) < p.places && len(p.lines) > 0 {
		shortest := slices.MinFunc(slices.Sorted(maps.Keys(p.lines)), func(a, b string) int { return cmp.Compare(len(p.lines[a]), len(p.lines[b])) })
		next := p.lines[shortest][0]
		if p.lines[shortest] = p.lines[shortest][1:]; len(p.lines[shortest]) == 0 {
			delete(p.lines, shortest)
		}
		delete(p.waiting, asker{shortest, next})
		p.inside[next] = true
		p.call(next)
	}
}
