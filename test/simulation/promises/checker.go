// Package promises checks the safety promises of docs/safety.md against everything that happens in a simulated cluster.
//
// Its inputs are all writes to the API and the truth about the machines: what is broken, and what they run. Its output is a list
// of violations, and a count of how often each guard and limit was decisive.
// It must not import anything in internal, so that a mistake in the controller is not repeated here.
package promises

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Violation is a broken promise.
type Violation struct {
	At      time.Time
	Promise string
	// Node is empty if the violation concerns no single node.
	Node, Message string
}

// A promise reports the violations that an event reveals. events.go lists the events.
type promise interface {
	observe(h *history, e event, fail failFunc)
}

type failFunc func(node, format string, args ...any)

// The promises that have protections.
const (
	guardsPromise   = "1 (one set of guards)"
	evidencePromise = "3 (success needs evidence)"
	memoryPromise   = "5 (failures are remembered)"
	harmPromise     = "8 (harmful work stops)"
)

// Checker checks all promises. It is safe for concurrent use.
type Checker struct {
	mu         sync.Mutex
	history    history
	tally      tally
	promises   map[string][]promise
	violations []Violation
	reported   sets.Set[string] // the formats of the violations
	timeline   []entry
}

// NewChecker returns a Checker for an empty cluster.
func NewChecker() *Checker {
	progress := newProgress()
	return &Checker{
		history:  newHistory(),
		tally:    tally{counts: map[Protection]int{}},
		reported: sets.New[string](),
		promises: map[string][]promise{
			guardsPromise:                    {enforcement(guardsPromise), guards{}, budget{}, &domains{}, wholeRacks{}, cordons{}, faultyNodes{}},
			"2 (drained means drained)":      {drained{}, handover{}},
			evidencePromise:                  {enforcement(evidencePromise), newEvidence(), takeBack{}},
			"4 (at most once)":               {newAtMostOnce(), newReplacements()},
			memoryPromise:                    {enforcement(memoryPromise), newRemembered()},
			"6 (progress)":                   {progress, crashes{progress}, tickets{}, writeLoops{}, handoverLoops{}, keptRequests{}},
			"7 (only its own faults)":        {newBlame(), returns{}, silencing{}},
			harmPromise:                      {enforcement(harmPromise), erasedFaults{progress, map[string]time.Time{}}, spreading{}},
			"9 (a faulty node takes no job)": {closing{}},
		},
	}
}

// Write checks one change of an object. old is nil for a creation, and object is nil for a deletion.
func (c *Checker) Write(by Writer, old, object client.Object) {
	c.mu.Lock()
	defer c.mu.Unlock()
	before := c.history.now()
	after := before.with(old, object)
	if after == nil {
		return
	}
	c.history.add(after)
	c.noteChange(old, object)
	for _, e := range eventsOf(written{by, old, object}, before, after) {
		c.dispatch(e)
	}
}

// SetMachine records the real state of a node's machine. Call it before the agent reports that state.
func (c *Checker) SetMachine(node string, m Machine) {
	c.mu.Lock()
	defer c.mu.Unlock()
	next := *c.history.now()
	for fault, since := range m.Faults {
		if !next.machines[node].Faults[fault].Equal(since) {
			c.history.addOnset(onset{node, fault, since})
		}
	}
	next.machines = withEntry(next.machines, node, m, true)
	c.history.add(&next)
}

// SetConditions records what limits the controller.
func (c *Checker) SetConditions(conditions Conditions) {
	c.mu.Lock()
	defer c.mu.Unlock()
	next := *c.history.now()
	next.Conditions = conditions
	c.history.add(&next)
}

// Observe checks one of the exported events.
func (c *Checker) Observe(e any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if harm, is := e.(Harmed); !is || c.history.isNew(harm) {
		c.dispatch(e)
	}
}

// Unfinished describes what keeps the cluster from being at rest, or returns "".
func (c *Checker) Unfinished() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, what := unfinished(c.history.now())
	return what
}

// Violations returns the first violation of each rule, oldest first.
func (c *Checker) Violations() []Violation {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.violations)
}

// Decisive returns how often each protection alone has kept work from going on, or made it go on.
func (c *Checker) Decisive() map[Protection]int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.tally.counts)
}

func (c *Checker) dispatch(e event) {
	c.history.record(e)
	c.tally.observe(&c.history, e)
	for name, parts := range c.promises {
		fail := func(node, format string, args ...any) {
			if !c.reported.Has(format) {
				c.reported.Insert(format)
				c.violations = append(c.violations, Violation{At: time.Now(), Promise: name, Node: node, Message: fmt.Sprintf(format, args...)})
			}
		}
		for _, p := range parts {
			p.observe(&c.history, e, fail)
		}
	}
}
