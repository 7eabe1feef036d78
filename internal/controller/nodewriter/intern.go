package nodewriter

import (
	"sync"
	"sync/atomic"
)

// interner deduplicates strings that most nodes share, such as label keys and condition types. The decoder allocates
// them for every node, and the copies would take a third of the cache's memory. It is safe for concurrent use.
type interner struct {
	mu      sync.RWMutex
	strings map[string]string // guarded by mu
	// lastLabels is the last result of internLabels.
	lastLabels atomic.Pointer[map[string]string]
}

// maxInterned limits the number of strings, which are never evicted, in case nodes have unique keys.
const maxInterned = 10_000

// intern returns the shared copy of s.
func (n *interner) intern(s string) string {
	n.mu.RLock()
	interned, ok := n.strings[s]
	n.mu.RUnlock()
	if ok {
		return interned
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.strings) < maxInterned {
		if n.strings == nil {
			n.strings = map[string]string{}
		}
		n.strings[s] = s
	}
	return s
}

// internLabels returns a copy of labels with shared keys. A value is shared if the previous call had the same one, because most
// values are common to a pool, and the rest are unique.
func (n *interner) internLabels(labels map[string]string) map[string]string {
	if labels == nil {
		return nil
	}
	var previous map[string]string
	if last := n.lastLabels.Load(); last != nil {
		previous = *last
	}
	out := make(map[string]string, len(labels))
	for key, value := range labels {
		if shared := previous[key]; shared == value {
			value = shared
		}
		out[n.intern(key)] = value
	}
	n.lastLabels.Store(&out)
	return out
}
