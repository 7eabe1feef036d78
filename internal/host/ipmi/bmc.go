package ipmi

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"time"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

// overdueAfter is how long a scan counts as pending.
const overdueAfter = 2 * time.Minute

var errOverdue = fmt.Errorf("the BMC has not returned all readings within %s", overdueAfter)

// BMC is the Source of a real host. It runs one scan at a time in the background, and a scan has one request at a time. A
// process has one BMC, which outlasts its checks and their configuration.
type BMC struct {
	host     *hostfs.Root
	scan     func() ([]Sensor, error)
	stop     context.CancelFunc
	finished chan struct{}

	mu sync.Mutex
	// current is the scan whose result has not been returned yet, or nil. Guarded by mu.
	current *backgroundScan
}

// backgroundScan has a result when done is closed.
type backgroundScan struct {
	started time.Time
	done    chan struct{}
	notify  sync.Once
	sensors []Sensor
	err     error
}

// New returns the BMC of a host, which need not have one. fallback may be nil.
//
//nolint:contextcheck // a scan outlives the run that started it, and ends with Close
func New(host *hostfs.Root, fallback OpenFunc) *BMC {
	ctx, stop := context.WithCancel(context.Background())
	a := &access{host: host, fallback: fallback}
	var s scanner
	scan := func() (sensors []Sensor, err error) {
		err = a.withDevice(ctx, func(d device) (err error) {
			sensors, err = s.scan(d, time.Now())
			return err
		})
		return sensors, err
	}
	return &BMC{host: host, scan: scan, stop: stop, finished: make(chan struct{}, 1)}
}

// Close ends any scan, and does not wait for it.
func (b *BMC) Close() { b.stop() }

// Finished implements Source.
func (b *BMC) Finished() <-chan struct{} { return b.finished }

// Sensors implements Source. It starts a scan, unless the result of an earlier one is outstanding.
func (b *BMC) Sensors(ctx context.Context) ([]Sensor, error) {
	if _, err := b.host.Stat(DevicePath); errors.Is(err, fs.ErrNotExist) {
		return nil, ErrNoBMC
	}
	s := b.joinScan()
	select {
	case <-s.done:
		b.forget(s)
		return s.sensors, s.err
	case <-ctx.Done():
	}
	s.notify.Do(func() { go b.notifyAfter(s) })
	if time.Since(s.started) >= overdueAfter {
		return nil, errOverdue
	}
	return nil, ErrPending
}

func (b *BMC) joinScan() *backgroundScan {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.current == nil {
		b.current = &backgroundScan{started: time.Now(), done: make(chan struct{})}
		go b.run(b.current)
	}
	return b.current
}

func (b *BMC) run(s *backgroundScan) {
	defer close(s.done)
	defer func() { // the scheduler recovers only its own goroutine
		if p := recover(); p != nil {
			s.err = fmt.Errorf("the scan panicked: %v", p)
		}
	}()
	s.sensors, s.err = b.scan()
}

func (b *BMC) forget(s *backgroundScan) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.current == s {
		b.current = nil
	}
}

func (b *BMC) notifyAfter(s *backgroundScan) {
	<-s.done
	select {
	case b.finished <- struct{}{}:
	default:
	}
}
