package execute

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/statefile"
)

// copyMarkerFile is a file in the package directory. Its first line is the digest of the image that was copied there,
// and each further line names a configuration file. It is written after the image's files are synced to disk.
const copyMarkerFile = ".fettle-laid"

// HostFiles accesses files by their host paths.
type HostFiles struct{ host *hostfs.Root }

// Resolve returns the path through which this process writes to a host path. Symlinks in the parent directories are
// resolved as on the host.
func (h HostFiles) Resolve(p string) (string, error) {
	dir, err := h.host.Resolve(path.Dir(p))
	if err != nil {
		return "", err
	}
	return filepath.Join(h.host.Writable(dir), path.Base(p)), nil
}

// write atomically writes a file and creates its parent directories.
func (h HostFiles) write(p string, content []byte) error {
	at, err := h.Resolve(p)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(at), 0o755); err != nil {
		return err
	}
	return statefile.ReplaceForBoot(at, content, 0o644)
}

// writeDurable is like write, but also syncs to disk. Use it for files that later runs depend on.
func (h HostFiles) writeDurable(p string, content []byte) error {
	at, err := h.Resolve(p)
	if err != nil {
		return err
	}
	if err := statefile.MkdirAll(filepath.Dir(at), 0o755); err != nil {
		return err
	}
	return statefile.Replace(at, content, 0o644)
}

func (h HostFiles) read(p string) ([]byte, error) { return h.host.ReadFile(p) }

// exists reports whether a file exists. After an error that is unknown.
func (h HostFiles) exists(p string) (bool, error) {
	_, err := h.host.Stat(p)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) {
		return false, nil
	}
	return err == nil, err
}

// remove durably removes a file if it exists.
func (h HostFiles) remove(p string) error {
	at, err := h.Resolve(p)
	if err != nil {
		return err
	}
	return statefile.Remove(at)
}

// writePackageDir prepares the directory in which the steps expect the package. It restores the image's files, and
// writes the configuration and node metadata. Files that steps added are kept. Configuration files that are no longer in
// the plan are removed.
func (s *execution) writePackageDir(dir string, resource format.Resource) error {
	if err := s.store.SetCopy(s.work.NodeWright, PackageCopy{Resource: resource, Digest: s.unpacked.Digest, Pinned: s.unpacked.Pinned, Repository: s.work.Packages[s.task.Name].Image.Repository}); err != nil {
		return err
	}
	digest, oldKeys, err := s.Files().readCopyMarker(dir)
	if err != nil {
		return err
	}
	policy := restoreChanged
	if digest != s.unpacked.Digest {
		policy = replaceAll
	}
	if err := s.copyImage(dir, policy); err != nil {
		return fmt.Errorf("copy package to the host: %w", err)
	}
	if policy == replaceAll {
		if err := s.writeCopyMarker(dir, oldKeys); err != nil {
			return fmt.Errorf("write package directory marker: %w", err)
		}
		s.Reach(Marked)
	}
	if err := s.writeConfig(dir, oldKeys); err != nil {
		return fmt.Errorf("write package configuration: %w", err)
	}
	for name, content := range s.work.Metadata {
		if err := s.Files().write(path.Join(dir, format.MetadataDir, name), content); err != nil {
			return fmt.Errorf("write node metadata: %w", err)
		}
	}
	s.Reach(PackageDirReady)
	return nil
}

// readCopyMarker reads the marker file of a package directory. The digest is "" if there is none.
func (h HostFiles) readCopyMarker(dir string) (digest string, keys []string, err error) {
	content, err := h.read(path.Join(dir, copyMarkerFile))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil, nil
	}
	if err != nil {
		return "", nil, fmt.Errorf("read package directory marker: %w", err)
	}
	lines := strings.Split(string(content), "\n")
	return lines[0], lines[1:], nil
}

func (s *execution) writeCopyMarker(dir string, keys []string) error {
	return s.Files().writeDurable(path.Join(dir, copyMarkerFile), []byte(strings.Join(append([]string{s.unpacked.Digest}, keys...), "\n")))
}

// copyImage copies the package from the image, and syncs what it has changed.
func (s *execution) copyImage(dir string, policy copyPolicy) error {
	to, err := s.Files().Resolve(dir)
	if err != nil {
		return err
	}
	if err := statefile.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	_, absent := os.Lstat(to)
	changed, err := copyTree(filepath.Join(s.unpacked.Root, format.ImageDir), to, policy)
	if err != nil && errors.Is(absent, fs.ErrNotExist) { // no step has used it, and it may have filled the disk
		err = errors.Join(err, os.RemoveAll(to))
	}
	if err != nil || !changed && policy != replaceAll { // an interrupted first copy may have written everything without syncing
		return err
	}
	if err := syncFileSystem(to); err != nil {
		return err
	}
	s.Reach(Copied)
	return nil
}

// writeConfig writes the configuration files and removes obsolete ones. It lists new files in the marker first, so that
// it always knows which files it owns.
func (s *execution) writeConfig(dir string, oldKeys []string) error {
	keys := slices.Sorted(maps.Keys(s.pkg.ConfigMap))
	allKeys := slices.Compact(slices.Sorted(slices.Values(slices.Concat(oldKeys, keys))))
	if !slices.Equal(allKeys, oldKeys) {
		if err := s.writeCopyMarker(dir, allKeys); err != nil {
			return err
		}
	}
	for _, key := range keys {
		if err := s.Files().write(path.Join(dir, format.ConfigMapDir, key), []byte(s.pkg.ConfigMap[key])); err != nil {
			return err
		}
	}
	if slices.Equal(allKeys, keys) {
		return nil
	}
	for _, key := range allKeys {
		if _, wanted := s.pkg.ConfigMap[key]; !wanted {
			if err := s.Files().remove(path.Join(dir, format.ConfigMapDir, key)); err != nil {
				return err
			}
		}
	}
	return s.writeCopyMarker(dir, keys)
}

// syncFileSystem syncs the file system that contains a directory.
func syncFileSystem(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	return unix.Syncfs(int(f.Fd()))
}

// pruneLogs removes all but the newest logs of a step. The given log is always kept, even if the clock was set back.
func (h HostFiles) pruneLogs(log string) error {
	at, err := h.Resolve(log)
	if err != nil {
		return err
	}
	// The name ends in a timestamp of fixed length.
	stem := at[:len(at)-len("-2006-01-02-150405.log")]
	logs, err := filepath.Glob(escapeGlob(stem) + "-????-??-??-??????.log")
	if err != nil || len(logs) <= format.KeepLogs {
		return err
	}
	logs = slices.DeleteFunc(logs, func(p string) bool { return p == at })
	slices.Sort(logs)
	for _, old := range logs[:max(len(logs)-(format.KeepLogs-1), 0)] {
		if err := errors.Join(RemoveIfExists(old), RemoveIfExists(old+".err")); err != nil {
			return err
		}
	}
	return nil
}

// RemoveIfExists removes a file by its path in this process. A missing file is not an error.
func RemoveIfExists(p string) error { return ignoreMissing(os.Remove(p)) }

// escapeGlob escapes the glob metacharacters in a path.
func escapeGlob(p string) string {
	var out []byte
	for i := range len(p) {
		if strings.IndexByte(`*?[\`, p[i]) >= 0 {
			out = append(out, '\\')
		}
		out = append(out, p[i])
	}
	return string(out)
}
