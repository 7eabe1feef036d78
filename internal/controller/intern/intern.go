// Package intern lets cached objects share equal values, which the decoder allocates for each of them. It knows no API types.
package intern

import "sync"

// maxValues limits the size of a Table.
const maxValues = 4096

// Table holds recent values. It starts again when it is full, so that unique values cannot crowd out common ones. The zero value
// is ready, and it is safe for concurrent use.
type Table[T any] struct {
	mu sync.Mutex
	// values is guarded by mu.
	values map[string]T
}

// Share returns an earlier value with the same key, or else value. Neither may be modified afterwards.
func (t *Table[T]) Share(key string, value T) T {
	t.mu.Lock()
	defer t.mu.Unlock()
	if shared, found := t.values[key]; found {
		return shared
	}
	if t.values == nil || len(t.values) >= maxValues {
		t.values = map[string]T{}
	}
	t.values[key] = value
	return value
}

var texts Table[string]

// String returns the shared copy of s.
func String[S ~string](s S) S { return S(texts.Share(string(s), string(s))) }
