package probes

import "sync"

// Cables stands for the cables of all RDMA ports in Replacements.
const Cables = "cables"

// Released stands in Replacements for `nodeagent clear-faults CHECK`. The check then forgets the parts that it can no longer observe,
// because those may have been removed on purpose.
func Released(check string) string { return "cleared " + check }

// ReleasedPart stands in Replacements for the release of a remembered fault; see health.Result.Remembered.
func ReleasedPart(part string) string { return "released " + part }

// Replacements lists the parts that were replaced, so that checks discard their history. A nil value lists none. It is safe
// for concurrent use.
type Replacements struct {
	mu    sync.Mutex
	parts []string
	// taken is the number of parts that each check has received.
	taken map[string]int
}

// Add records the PCI address of a replaced part, Cables, Released or a ReleasedPart.
func (r *Replacements) Add(part string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.parts = append(r.parts, part)
}

// Take returns the parts that were added since the last call for a check.
func (r *Replacements) Take(check string) []string {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.taken == nil {
		r.taken = map[string]int{}
	}
	parts := r.parts[r.taken[check]:]
	r.taken[check] = len(r.parts)
	return parts
}
