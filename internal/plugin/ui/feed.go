package ui

import "sync"

// feed passes the latest value to any number of readers. A slow reader skips values, and does not delay the others. The zero value is
// ready for use.
type feed[T any] struct {
	mu       sync.Mutex
	value    T
	replaced chan struct{}
}

func (f *feed[T]) publish(value T) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.replaced != nil {
		close(f.replaced)
	}
	f.value, f.replaced = value, nil
}

// latest returns the value, and a channel that is closed when there is a newer one.
func (f *feed[T]) latest() (T, <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.replaced == nil {
		f.replaced = make(chan struct{})
	}
	return f.value, f.replaced
}
