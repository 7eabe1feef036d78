package conductor

import "sync"

// workersPerStart is for how many workers there is one that may write an admission. Some five requests follow from each, so
// that the others keep up with them.
const workersPerStart = 8

// pace lets nodes begin a few at a time, in the order in which they ask. Were all of a large batch written at once, each further
// step of a node would wait behind that step of all others, and nodes would be cordoned for as long as the batch takes. A place is
// held for one look at a node, so the pace is that at which the API server answers, however long the work takes.
//
// It may be used concurrently.
type pace struct {
	places int
	// call has a node be looked at that has got a place.
	call func(node string)

	mu sync.Mutex
	// inside are the nodes that have a place; line has those that wait for one, and waiting the same by name. Guarded by mu.
	inside, waiting map[string]bool
	line            []string
}

func newPace(workers int, call func(node string)) *pace {
	return &pace{places: max(workers/workersPerStart, 1), call: call, inside: map[string]bool{}, waiting: map[string]bool{}}
}

// enter reports whether a node may begin now. If not, it is called once it may.
func (p *pace) enter(node string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.inside[node], p.waiting[node]:
	case len(p.inside) < p.places:
		p.inside[node] = true
	default:
		p.line, p.waiting[node] = append(p.line, node), true
	}
	return p.inside[node]
}

// leave hands on the place of a node, if it has one, whether it made use of it or not.
func (p *pace) leave(node string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.inside[node] {
		return
	}
	delete(p.inside, node)
	if len(p.line) == 0 {
		return
	}
	next := p.line[0]
	p.line, p.inside[next] = p.line[1:], true
	delete(p.waiting, next)
	p.call(next)
}
