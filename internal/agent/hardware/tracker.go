package hardware

import (
	"cmp"
	"context"
	"log/slog"
	"path/filepath"
	"reflect"
	"sync/atomic"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/identity"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/probes/inventory"
	"github.com/fettle-dev/fettle/internal/statefile"
)

const (
	// StateFile holds the last known parts.
	StateFile   = "hardware.json"
	stateFormat = 1
	// scanInterval is the time between scans, unless Refresh is called.
	scanInterval = time.Minute
)

// state is the content of StateFile.
type state struct {
	Host *identity.Host `json:"host,omitempty"`
	// Model is that of the system. It is only read, from files that have no Host.
	Model      string `json:"model,omitempty"`
	Acceptance string `json:"acceptance,omitempty"`
	// GPUDriver is the last known version, because a driver does not load without its GPU.
	GPUDriver string `json:"gpuDriver,omitempty"`
	Parts     []part `json:"parts,omitempty"`
	// Location is the last known one, because a faulty GPU or fabric reports none.
	Location fettlev1alpha1.HostLocation `json:"location,omitzero"`
}

// FilesWithoutHost returns StateFile if it does not record its host, so that a Tracker cannot recognize a copy.
func FilesWithoutHost(stateDir string) []string {
	var s state
	if err := statefile.Read(filepath.Join(stateDir, StateFile), stateFormat, &s); err == nil && s.Host == nil {
		return []string{StateFile}
	}
	return nil
}

// next returns the state after a scan. A new acceptance forgets the parts that have vanished.
func (s state) next(found []part, acceptance string) state {
	present, vanished := merge(s.Parts, found)
	if acceptance != "" && acceptance != s.Acceptance {
		s.Acceptance = acceptance
		vanished = nil
	}
	s.Parts = sortByAddress(append(present, vanished...))
	for i := range s.Parts {
		s.Parts[i].awaitsSample = false
	}
	return s
}

// Options configures a Tracker.
type Options struct {
	Host *hostfs.Root
	GPUs *nvidia.System
	// StateDir is empty if there is no state directory.
	StateDir string
	// Acceptance returns a text that changes whenever an operator accepts the inventory, or "" if it is unknown.
	Acceptance func() string
	// Inventory has the disks. It may be nil.
	Inventory *inventory.Store
	// OnChange receives the first identity and each change. It must neither block nor modify its argument.
	OnChange func(*fettlev1alpha1.HostHardware)
	// OnReplace, if set, receives the parts that others have replaced.
	OnReplace func(context.Context, []fettlev1alpha1.HostDevice)
	Log       *slog.Logger
}

// Tracker keeps the identity of a host up to date. Only Run blocks.
type Tracker struct {
	o       Options
	wake    chan struct{}
	current atomic.Pointer[fettlev1alpha1.HostHardware]

	// Only Run accesses the following fields.
	scanner      *scanner
	system       fettlev1alpha1.HostSystem
	state, saved state
	failing      bool
}

// NewTracker returns a Tracker. Run starts it.
func NewTracker(o Options) *Tracker {
	return &Tracker{o: o, wake: make(chan struct{}, 1), scanner: newScanner(o.Host, o.GPUs)}
}

// Current returns the latest identity, or nil before the first scan. The caller must not modify it.
func (t *Tracker) Current() *fettlev1alpha1.HostHardware { return t.current.Load() }

// Refresh requests a scan.
func (t *Tracker) Refresh() {
	select {
	case t.wake <- struct{}{}:
	default:
	}
}

// Run scans until ctx is canceled.
func (t *Tracker) Run(ctx context.Context) {
	t.load()
	for ctx.Err() == nil {
		err := t.refresh(ctx)
		if err != nil && !t.failing && ctx.Err() == nil {
			t.o.Log.Warn("cannot update hardware identity, retrying", "error", err)
		}
		t.failing = err != nil
		select {
		case <-ctx.Done():
		case <-t.wake:
		case <-time.After(backoff.UntilAligned(scanInterval)):
		}
	}
}

// load restores and publishes the last known parts, because the first scan may be slow.
func (t *Tracker) load() {
	t.system = t.scanner.readSystem()
	if t.o.StateDir != "" {
		if err := statefile.Read(filepath.Join(t.o.StateDir, StateFile), stateFormat, &t.saved); err != nil && !statefile.IsNotExist(err) {
			t.o.Log.Warn("saved hardware identity unusable, vanished parts are not listed", "error", err)
			t.saved = state{}
		}
	}
	host := identity.Read(t.o.Host)
	if host.Continues(*cmp.Or(t.saved.Host, &identity.Host{Model: t.saved.Model})) {
		t.state = t.saved
	}
	t.state.Host = &host
	t.state.Model = ""
	if len(t.state.Parts) > 0 {
		t.publish()
	}
}

func (t *Tracker) refresh(ctx context.Context) error {
	acceptance := t.o.Acceptance()
	var found []part
	var driver string
	var location fettlev1alpha1.HostLocation
	scanned := make(chan error, 1)
	go func() { // a read that hangs in a driver must not delay the shutdown
		var err error
		sample := t.o.GPUs.LastSample()
		location = locate(t.state.Location, sample)
		found, err = t.scanner.scan(t.state.Parts, sample, time.Now())
		driver = t.scanner.readGPUDriver(found)
		scanned <- err
	}()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case err := <-scanned:
		if err != nil {
			return err
		}
	}
	known := t.state.Parts
	t.state = t.state.next(found, acceptance)
	t.state.GPUDriver = cmp.Or(driver, t.state.GPUDriver)
	t.state.Location = location
	if old := replaced(known, t.state.Parts); len(old) > 0 && t.o.OnReplace != nil {
		t.o.OnReplace(ctx, old) // before the new identity starts a verification
	}
	t.publish()
	return t.save()
}

func (t *Tracker) publish() {
	now := describe(t.system, t.state.Parts)
	now.GPUDriver = t.state.GPUDriver
	now.Location = t.state.Location
	now.Disks = describeDisks(t.o.Inventory.Disks())
	if !reflect.DeepEqual(now, t.Current()) {
		t.current.Store(now)
		t.o.OnChange(now)
	}
}

func (t *Tracker) save() error {
	nothingToKeep := len(t.state.Parts) == 0 && len(t.saved.Parts) == 0
	if t.o.StateDir == "" || nothingToKeep || reflect.DeepEqual(t.state, t.saved) {
		return nil
	}
	if err := statefile.Write(filepath.Join(t.o.StateDir, StateFile), stateFormat, t.state); err != nil {
		return err
	}
	t.saved = t.state
	return nil
}
