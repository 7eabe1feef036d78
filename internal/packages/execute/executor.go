package execute

import (
	"context"
	"errors"
	"sync"

	"github.com/fettle-dev/fettle/internal/packages/space"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// Store is the part of the runner's durable state that attempts use. A change is on disk when its method returns, and
// has no effect after an error. It must be safe for concurrent use.
type Store interface {
	// Attempt returns the unfinished attempt of a package.
	Attempt(nodeWright, name string) (Attempt, bool)
	SetAttempt(nodeWright string, a Attempt) error
	// Copy returns the latest directory of a package version.
	Copy(nodeWright, name, version string) (PackageCopy, bool)
	SetCopy(nodeWright string, c PackageCopy) error
	// HasHigherVersion reports whether the host has, or has begun to install, a higher version of a package.
	HasHigherVersion(nodeWright, name, version string) bool
	// Note returns the note of a package, which is zero if there is none.
	Note(nodeWright, name string) Note
	SetNote(nodeWright, name string, n Note) error
	ClearNote(nodeWright, name string) error
	// Interruption returns the current interrupt, or nil.
	Interruption(nodeWright string) *stages.Interruption
	// LiveAttemptIDs returns the IDs of all attempts in progress.
	LiveAttemptIDs() map[string]bool
	// SetRecheckLive sets whether a recheck counts as such an attempt. This is kept only in memory.
	SetRecheckLive(attemptID string, live bool)
}

// Scheduler coordinates an attempt with the other work on the host.
type Scheduler interface {
	// AwaitGate waits until a stage may work on the host. It returns false if the context is done first.
	AwaitGate(ctx context.Context, w Work, task stages.Task) bool
	// ShuttingDown reports whether the host is known to be shutting down.
	ShuttingDown() bool
	// PrefetchedDigest returns the digest of the image that was pulled for a task before the drain, or "".
	PrefetchedDigest(w Work, task stages.Task) string
	// PlannedPackage returns the settings of a task's package in the newest plan.
	PlannedPackage(w Work, task stages.Task) Package
	// NoteChanged is called when an attempt that is still running has changed its note.
	NoteChanged(w Work)
	// CollectImages removes the images that nothing uses.
	CollectImages()
}

// ErrCanceled is the cause with which a task's context is canceled when the task is no longer scheduled.
var ErrCanceled = errors.New("canceled")

// Executor runs attempts, and holds what concurrent attempts share. It is safe for concurrent use.
type Executor struct {
	*Environment
	store     Store
	scheduler Scheduler
	orphans   orphanTracker
	bookings  spaceBookings
	// historyMu serializes updates of history files, which packages from the same image share.
	historyMu sync.Mutex

	pinsMu sync.Mutex
	// pins counts the attempts that use an image, by digest. Guarded by pinsMu.
	pins map[string]int
}

// NewExecutor returns an Executor. Its first attempt stops the orphans of earlier processes. The caller may
// complete env later, before the first attempt that needs the missing fields.
func NewExecutor(env *Environment, store Store, scheduler Scheduler) *Executor {
	return &Executor{
		Environment: env, store: store, scheduler: scheduler, orphans: orphanTracker{scanNeeded: true}, pins: map[string]int{},
		bookings: spaceBookings{byPackage: map[bookingKey]booking{}, unfit: map[string][]space.Need{}},
	}
}
