package execute

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/packages/space"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// The limits of the delay between image pulls, which doubles after each failure.
const (
	InitialPullBackoff = 5 * time.Second
	MaxPullBackoff     = 5 * time.Minute
)

// A layer whose transfer fails is fetched again layerRetries times, after a delay that doubles. Together they outlast a rate limit of
// one minute.
const (
	layerRetries      = 5
	initialLayerDelay = 2 * time.Second
)

// Prefetch pulls the image of a task, validates its package and checks that its files fit, without changing the host. The image stays
// in the store until release is called. onRetry is called with each failure of a layer that does not end the pull.
func (e *Executor) Prefetch(ctx context.Context, w Work, task stages.Task, onRetry func(*image.Failure)) (digest string, release func(), err error) {
	s := &execution{Executor: e, work: w, task: task, pkg: w.Packages[task.Name], onRetry: onRetry}
	release, err = s.pull(ctx)
	if err != nil {
		return "", nil, err
	}
	if err := s.validateImage(); err != nil {
		release()
		return "", nil, err
	}
	return s.unpacked.Digest, release, nil
}

// pullWithRetry ensures that the package's image is in the store, and keeps it there until release is called. It
// retries until it succeeds or the task is canceled, because an unavailable registry or disk is not a failure of the
// package. A problem with the image itself is, and ends the attempt with an *image.Failure.
func (s *execution) pullWithRetry(ctx context.Context) (release func(), err error) {
	s.onRetry = func(f *image.Failure) { s.setNote(Note{Reason: f.Reason, Message: f.Error(), At: time.Now()}) }
	for delays := backoff.Doubling(InitialPullBackoff, MaxPullBackoff); ; {
		wait := delays.Step()
		if release, err = s.pull(ctx); err == nil {
			s.clearPullNote()
			return release, nil
		}
		var retryAfter time.Duration
		if f, ok := errors.AsType[*image.Failure](err); ok {
			if f.CausedByImage() {
				return func() {}, f
			}
			retryAfter = f.RetryAfter
			s.onRetry(f)
		}
		if !s.awaitRetry(ctx, max(wait, retryAfter), err) {
			return func() {}, context.Cause(ctx)
		}
	}
}

// awaitRetry waits for a delay, until the space is free that a pull has lacked, or until the plan pins the image differently, and then
// uses that pin. It returns false if the context is done first.
func (s *execution) awaitRetry(ctx context.Context, delay time.Duration, pullErr error) bool {
	for ; delay > 0; delay -= time.Second {
		if !backoff.Sleep(ctx, min(delay, time.Second)) {
			return false
		}
		if HasRoomNow(pullErr) {
			s.clearPullNote()
			break
		}
		planned := s.scheduler.PlannedPackage(s.work, s.task)
		changed := planned.Image != s.pkg.Image || planned.LearnedDigest != s.pkg.LearnedDigest
		sameTag := planned.Image.Repository == s.pkg.Image.Repository && planned.Image.Version == s.pkg.Image.Version
		if changed && sameTag && !s.resumed {
			s.pkg.Image = planned.Image
			s.pkg.LearnedDigest = planned.LearnedDigest
			break
		}
	}
	return true
}

// pull puts the image into the store, and books the space for its copies. It removes an image whose copies do not fit.
func (s *execution) pull(ctx context.Context) (release func(), err error) {
	unpin, err := s.obtainImage(ctx)
	if err != nil || s.resumed {
		return unpin, err
	}
	needs, err := s.bookSpace()
	if err != nil {
		size := storedSize(s.unpacked.Root)
		unpin()
		s.scheduler.CollectImages()
		return nil, s.rejectImage(s.unpacked.Digest, size, needs, err)
	}
	return func() { s.releaseSpace(); unpin() }, nil
}

// obtainImage selects the task's image, and keeps it in the store until release is called.
func (s *execution) obtainImage(ctx context.Context) (release func(), err error) {
	if s.resumed { // the image file may have changed since the attempt started
		digest, _ := s.previousDigest(image.Reference{})
		if release, ok := s.useStoredImage(digest); ok {
			return release, nil
		}
	}
	ref, planned := s.pkg.Image, s.isPlannedVersion()
	ref.Version = s.task.Version
	learned := s.pkg.LearnedDigest
	if !planned { // the digests belong to the planned version
		ref.Digest = ""
		learned = ""
	}
	if err := s.checkImagePolicy(ref); err != nil {
		if release, ok := s.useImageToFinish(); ok {
			return release, nil
		}
		return nil, err
	}
	if release, ok := s.useAcceptedImage(ref.Digest); ok {
		return release, nil
	}
	before, same := s.previousDigest(ref)
	confirmed := learned != "" && learned == before
	if same || confirmed || !planned { // uninstall with the image that was installed
		if release, ok := s.useStoredImage(before); ok {
			return release, nil
		}
	}
	if release, ok := s.useStoredImage(s.scheduler.PrefetchedDigest(s.work, s.task)); ok { // the drain may have evicted the registry
		return release, nil
	}
	found, err := s.findImage(ctx, ref, planned)
	if err == nil {
		err = found.Confirm(learned)
	}
	if err != nil {
		if learned != "" {
			return nil, err
		}
		if release, ok := s.useAcceptedImage(before); ok && ctx.Err() == nil {
			s.TaskLog(s.work, s.task).Warn("cannot look up image, using the cached one", "digest", before, "error", err)
			return release, nil
		}
		return nil, err
	}
	return s.unpack(ctx, found)
}

// unpack unpacks an image, unless it is known not to fit.
func (s *execution) unpack(ctx context.Context, found *image.Image) (release func(), err error) {
	digest := found.Digest.String()
	if err := s.stillUnfit(digest); err != nil {
		return nil, err
	}
	retry := func(round int, f *image.Failure) bool {
		if round > layerRetries || f.RetryAfter > MaxPullBackoff {
			return false
		}
		if s.onRetry != nil {
			s.onRetry(f)
		}
		return backoff.Sleep(ctx, max(backoff.After(round-1, initialLayerDelay, MaxPullBackoff), f.RetryAfter))
	}
	release = s.pinImage(digest)
	if s.unpacked, err = s.Images.Unpack(ctx, found, image.Hooks{Fits: s.imageFits, Retry: retry}); err == nil {
		return release, nil
	}
	release()
	if short, is := errors.AsType[*image.TooLittleSpace](err); is {
		err = s.rejectImage(digest, short.Image, []space.Need{{Dir: s.packageDirPath(), Size: short.Package}}, short)
	}
	return nil, err
}

// isPlannedVersion reports whether the task is for the version in the plan. Any other version is one that is being
// removed from the host.
func (s *execution) isPlannedVersion() bool {
	return slices.ContainsFunc(s.work.Plan.Packages, func(p stages.Package) bool { return p.Name == s.task.Name && p.Version == s.task.Version })
}

// findImage looks up an image in the file or registry that the plan names. The file holds the planned version. Another
// version is taken from the file only if it is named there, and otherwise from the registry.
func (s *execution) findImage(ctx context.Context, ref image.Reference, planned bool) (*image.Image, error) {
	switch {
	case s.pkg.File == "":
		return s.Registry.Find(ctx, ref)
	case planned:
		return image.FromFile(s.Host.Path(s.pkg.File), ref)
	}
	found, missing := image.NamedInFile(s.Host.Path(s.pkg.File), ref)
	if missing == nil {
		return found, nil
	}
	found, err := s.Registry.Find(ctx, ref)
	if f, ok := errors.AsType[*image.Failure](err); ok {
		f.Err = fmt.Errorf("%w; not in the plan's image file either: %w", f.Err, missing)
	}
	return found, err
}

// useStoredImage pins and selects an image if it is in the store.
func (s *execution) useStoredImage(digest string) (release func(), ok bool) {
	release = s.pinImage(digest)
	s.unpacked, ok = s.Images.Get(digest)
	if !ok {
		release()
	}
	return release, ok
}

// previousDigest returns the digest of the image that the version was last copied from, or "" if the reference pins
// another. same is true if that image must be used even if the tag has moved, because all stages of a generation use
// one image.
func (s *execution) previousDigest(ref image.Reference) (digest string, same bool) {
	prev, ok := s.store.Copy(s.work.NodeWright, s.task.Name, s.task.Version)
	if !ok || ref.Digest != "" && ref.Digest != prev.Pinned {
		return "", false
	}
	return prev.Digest, s.pkg.File == "" && prev.Resource == s.work.Resource(s.task)
}

// clearPullNote removes the package's note if it reports a failed pull.
func (s *execution) clearPullNote() {
	if !image.Reasons.Has(s.store.Note(s.work.NodeWright, s.task.Name).Reason) {
		return
	}
	err := s.store.ClearNote(s.work.NodeWright, s.task.Name)
	if err != nil {
		s.Log.Warn("cannot clear image pull error", "package", s.task.Name, "error", err)
	}
	s.scheduler.NoteChanged(s.work)
}

// pinImage keeps an image in the store until release is called.
func (e *Executor) pinImage(digest string) (release func()) {
	e.pinsMu.Lock()
	e.pins[digest]++
	e.pinsMu.Unlock()
	return func() {
		e.pinsMu.Lock()
		defer e.pinsMu.Unlock()
		e.pins[digest]--
		if e.pins[digest] == 0 {
			delete(e.pins, digest)
		}
	}
}

// UsesImage reports whether a running attempt or a prefetch uses an image.
func (e *Executor) UsesImage(digest string) bool {
	e.pinsMu.Lock()
	defer e.pinsMu.Unlock()
	return e.pins[digest] > 0
}
