package image

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/packages/space"
)

// Limits restricts the size of an image.
type Limits struct {
	// Bytes is the maximum total size of the unpacked files.
	Bytes int64
	// Entries is the maximum number of entries in all layers.
	Entries int
}

// DefaultLimits are large enough for packages that contain drivers.
var DefaultLimits = Limits{Bytes: 20 << 30, Entries: 500_000}

// Hooks let the caller of Unpack decide about space and retries. Each may be nil.
type Hooks struct {
	// Fits returns an error unless more may be written to the store. total is the size of the image so far.
	Fits func(total, more space.Size) error
	// Retry is called when a layer has failed at every endpoint, for a cause that may pass. round counts these calls for the layer,
	// from 1. It waits, and returns true to fetch that layer again.
	Retry func(round int, f *Failure) bool
}

// Store keeps unpacked images in a dedicated directory. Only one process may use it at a time.
type Store struct {
	dir    string
	limits Limits

	// mu is held while an image is read by Get or removed by Collect.
	mu sync.Mutex
	// unpacking has a channel for every digest that is being unpacked. The channel is closed when the unpack finishes.
	// Guarded by mu.
	unpacking map[string]chan struct{}
}

// Names in the store's directory.
const (
	imagesDir    = "images"
	stagingDir   = "new"
	rootDir      = "root"
	metadataFile = "about.json"
)

// imageMetadata is stored with an unpacked image. Its file is written last.
type imageMetadata struct {
	Name        string   `json:"name"`
	Pinned      string   `json:"pinned"`
	Env         []string `json:"env,omitempty"`
	NoUninstall bool     `json:"noUninstall,omitempty"`
}

// Unpacked is an image on the host.
type Unpacked struct {
	// Root is the directory that the image was unpacked into. Callers must not modify it.
	Root string
	// Name is the reference by which the image was first pulled.
	Name string
	// Pinned and Digest have the same meaning as in Image.
	Pinned, Digest string
	// Env is the environment from the image's configuration, as NAME=value.
	Env []string
	// NoUninstall is true for an artifact that declares its uninstall unsupported.
	NoUninstall bool
}

// Open opens a store and removes temporary files left by a crashed process.
func Open(dir string, limits Limits) (*Store, error) {
	s := &Store{dir: dir, limits: limits, unpacking: map[string]chan struct{}{}}
	for _, subdir := range []string{imagesDir, stagingDir} {
		if err := os.MkdirAll(filepath.Join(dir, subdir), 0o700); err != nil {
			return nil, fmt.Errorf("open image store: %w", err)
		}
	}
	if err := os.Chmod(dir, 0o700); err != nil { // images may contain setuid binaries
		return nil, fmt.Errorf("open image store: %w", err)
	}
	left, err := os.ReadDir(filepath.Join(dir, stagingDir))
	if err != nil {
		return nil, fmt.Errorf("open image store: %w", err)
	}
	for _, entry := range left {
		if err := os.RemoveAll(filepath.Join(dir, stagingDir, entry.Name())); err != nil {
			return nil, fmt.Errorf("clean image store: %w", err)
		}
	}
	return s, nil
}

// Dir returns the store's directory.
func (s *Store) Dir() string { return s.dir }

func (s *Store) imagePath(digest string) string {
	return filepath.Join(s.dir, imagesDir, strings.ReplaceAll(digest, ":", "-"))
}

// Get returns the unpacked image with the given digest, if the store has it.
func (s *Store) Get(digest string) (*Unpacked, bool) {
	if _, err := v1.NewHash(digest); err != nil {
		return nil, false
	}
	s.mu.Lock()
	content, err := os.ReadFile(filepath.Join(s.imagePath(digest), metadataFile))
	s.mu.Unlock()
	var a imageMetadata
	if err != nil || json.Unmarshal(content, &a) != nil {
		return nil, false
	}
	return &Unpacked{Root: filepath.Join(s.imagePath(digest), rootDir), Name: a.Name, Pinned: a.Pinned, Digest: digest, Env: a.Env, NoUninstall: a.NoUninstall}, true
}

// lockDigest waits until no other goroutine is unpacking the digest, and locks it until release is called.
func (s *Store) lockDigest(ctx context.Context, digest string) (release func(), err error) {
	for {
		s.mu.Lock()
		other, busy := s.unpacking[digest]
		if !busy {
			own := make(chan struct{})
			s.unpacking[digest] = own
			s.mu.Unlock()
			return func() {
				s.mu.Lock()
				delete(s.unpacking, digest)
				s.mu.Unlock()
				close(own)
			}, nil
		}
		s.mu.Unlock()
		select {
		case <-other:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// Unpack unpacks an image into the store, unless it is already there. The layers are streamed once, even with
// concurrent calls for the same image.
func (s *Store) Unpack(ctx context.Context, image *Image, hooks Hooks) (*Unpacked, error) {
	release, err := s.lockDigest(ctx, image.Digest.String())
	if err != nil {
		return nil, err
	}
	defer release()
	if result, ok := s.Get(image.Digest.String()); ok {
		return result, nil
	}
	if err := s.unpackFromAny(ctx, image, hooks); err != nil {
		if ctx.Err() != nil {
			err = ctx.Err()
		}
		return nil, newFailure(image.Name, err)
	}
	result, ok := s.Get(image.Digest.String())
	if !ok {
		return nil, newFailure(image.Name, reasonErrorf(NotStored, "missing from the store after unpacking"))
	}
	return result, nil
}

// unpackFromAny starts over at the next endpoint if one has the manifest, but fails to serve the configuration or serves wrong
// content. A layer whose transfer fails tries the other endpoints by itself.
func (s *Store) unpackFromAny(ctx context.Context, image *Image, hooks Hooks) error {
	var tried []error
	for {
		err := s.unpack(ctx, image, hooks)
		if err == nil {
			return nil
		}
		tried = append(tried, err)
		_, triedAll := errors.AsType[*combinedError](err)
		if triedAll || image.fallback == nil || ctx.Err() != nil || !slices.Contains([]string{Unreachable, Unauthorized, NotFound, WrongDigest}, reasonOf(err)) {
			return combine(tried)
		}
		if image, err = image.fallback(ctx); err != nil {
			return combine(append(tried, err))
		}
	}
}

func (s *Store) unpack(ctx context.Context, image *Image, hooks Hooks) error {
	dir, err := os.MkdirTemp(filepath.Join(s.dir, stagingDir), "")
	if err != nil {
		return reasonError{NotStored, err}
	}
	defer func() { _ = os.RemoveAll(dir) }() // a no-op after commit; on failure, the next Open retries
	unpackInto := s.unpackImage
	if image.artifact != nil {
		unpackInto = s.unpackArtifact
	}
	from := source{image, hooks, newRoom(dir, image, hooks)}
	a, err := unpackInto(ctx, from, filepath.Join(dir, rootDir))
	if err := from.room.result(err); err != nil {
		return err
	}
	a.Name, a.Pinned = image.Name, image.Pinned
	return s.commit(dir, image, a)
}

// source is an image that is being unpacked.
type source struct {
	*Image
	hooks Hooks
	room  *room
}

// unpackImage unpacks the layers of a container image into the new directory root.
func (s *Store) unpackImage(ctx context.Context, image source, root string) (imageMetadata, error) {
	layers, env, err := image.layers()
	if err != nil {
		return imageMetadata{}, err
	}
	if err := s.checkSize(layers, image.hooks); err != nil {
		return imageMetadata{}, err
	}
	u, err := newUnpacker(root, s.limits, image)
	if err != nil {
		return imageMetadata{}, err
	}
	defer u.close()
	for i, l := range layers {
		if err := u.unpackLayer(ctx, l, i > 0); err != nil {
			return imageMetadata{}, fmt.Errorf("layer %d of %d: %w", i+1, len(layers), err)
		}
	}
	return imageMetadata{Env: env}, nil
}

// commit syncs an unpacked image to disk and then moves it into the store.
func (s *Store) commit(dir string, image *Image, a imageMetadata) error {
	content, err := json.Marshal(a)
	if err != nil {
		return reasonError{NotStored, err}
	}
	if err := os.WriteFile(filepath.Join(dir, metadataFile), content, 0o600); err != nil {
		return reasonError{NotStored, err}
	}
	if err := syncAll(dir); err != nil {
		return err
	}
	target := s.imagePath(image.Digest.String())
	if err := os.RemoveAll(target); err != nil { // remains of an interrupted removal
		return reasonError{NotStored, err}
	}
	if err := os.Rename(dir, target); err != nil {
		return reasonError{NotStored, err}
	}
	return syncAll(filepath.Dir(target))
}

// syncAll flushes the file system that contains dir to disk.
func syncAll(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return reasonError{NotStored, err}
	}
	defer f.Close()
	if err := unix.Syncfs(int(f.Fd())); err != nil {
		return reasonErrorf(NotStored, "sync %s: %w", dir, err)
	}
	return nil
}

// checkSize checks the size limit and the free space before the layers are read. An image is almost never smaller
// unpacked than compressed.
func (s *Store) checkSize(layers []layer, hooks Hooks) error {
	var compressed int64
	for _, l := range layers {
		size, err := l.Size()
		if err != nil {
			return reasonErrorf(Malformed, "get layer size: %w", err)
		}
		compressed += max(size, 0)
	}
	return s.checkCompressedSize(compressed, hooks)
}

func (s *Store) checkCompressedSize(compressed int64, hooks Hooks) error {
	if compressed > s.limits.Bytes {
		return reasonErrorf(TooLarge, "compressed size is %d bytes, the limit is %d", compressed, s.limits.Bytes)
	}
	if hooks.Fits == nil {
		return nil
	}
	size := space.Size{Bytes: compressed}
	known := room{measured: TooLittleSpace{Image: size, err: hooks.Fits(size, size)}}
	return known.result(nil)
}

// Collect removes the images for which keep returns false, and returns their digests. Get blocks while keep runs, so an
// image that a caller marks to keep before calling Get is never removed after Get returns it. keep must not call the
// store.
func (s *Store) Collect(keep func(digest string) bool) (removed []string, err error) {
	entries, err := os.ReadDir(filepath.Join(s.dir, imagesDir))
	if err != nil {
		return nil, fmt.Errorf("collect images: %w", err)
	}
	var errs []error
	for _, entry := range entries {
		digest := strings.Replace(entry.Name(), "-", ":", 1)
		staged, err := s.moveToStaging(entry.Name(), func() bool { return keep(digest) })
		if err == nil && staged != "" {
			if err = os.RemoveAll(staged); err == nil {
				removed = append(removed, digest)
			}
		}
		errs = append(errs, err)
	}
	if err := errors.Join(errs...); err != nil {
		return removed, fmt.Errorf("collect images: %w", err)
	}
	return removed, nil
}

// moveToStaging moves an image to the staging directory and returns the new location, or "" if the image is kept. If
// the caller does not remove it, the next Open does.
func (s *Store) moveToStaging(name string, keep func() bool) (staged string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if keep() {
		return "", nil
	}
	target := filepath.Join(s.dir, imagesDir, name)
	// Remove the metadata first, so that the image counts as absent even if a later step fails.
	err = os.Remove(filepath.Join(target, metadataFile))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) {
		err = nil
	}
	if err != nil {
		return "", err
	}
	if staged, err = os.MkdirTemp(filepath.Join(s.dir, stagingDir), ""); err != nil {
		return "", err
	}
	if err := os.Rename(target, filepath.Join(staged, name)); err != nil {
		return "", errors.Join(err, os.Remove(staged))
	}
	return staged, nil
}
