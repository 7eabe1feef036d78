package plandir

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/internal/nodewright/manifest"
	"github.com/fettle-dev/fettle/internal/text"
)

// IsManifest reports whether a file with this name is read. Hidden files are not, because editors and atomic writes
// leave them behind.
func IsManifest(name string) bool {
	return !strings.HasPrefix(name, ".") && manifest.HasExtension(name)
}

// Read reads the manifests in a directory, sorted by file name. A rejected file becomes a Source with Err set. The
// returned error means that the directory itself is unreadable or unsafe. A missing directory counts as empty.
func Read(dir string) ([]plan.Source, []string, error) { return ReadFor(dir, nil) }

// ReadFor is like Read, for an update of stored. A file that has not changed gives the NodeWrights in stored.
func ReadFor(dir string, stored plan.Store) ([]plan.Source, []string, error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, fmt.Errorf("read the plan directory: %w", err)
	}
	if err := checkDir(dir); err != nil {
		return nil, nil, err
	}
	var all []plan.Source
	var warnings []string
	for _, e := range entries {
		if !IsManifest(e.Name()) || e.IsDir() {
			continue
		}
		source, warns := readFile(filepath.Join(dir, e.Name()), stored)
		all, warnings = append(all, source), append(warnings, warns...)
	}
	return all, warnings, nil
}

func readFile(path string, stored plan.Store) (plan.Source, []string) {
	content, err := readTrusted(path)
	if err != nil {
		return plan.Source{File: path, Err: err}, nil
	}
	found, err := manifest.Decode(path, content)
	if !bytes.HasSuffix(content, []byte("\n")) {
		keepUnterminated(found.Objects, path, content, stored)
	}
	return plan.Source{File: path, Objects: found.Objects, Err: err}, found.Warnings
}

// keepUnterminated replaces the last of objects if it was stored in the reading of manifest.DecodeUnterminated. Otherwise
// an upgrade of the agent could change the configuration of a package, and so interrupt the host.
func keepUnterminated(objects []*v1alpha1.NodeWright, path string, content []byte, stored plan.Store) {
	last := len(objects) - 1
	if last < 0 || stored[objects[last].Name].Object == nil {
		return
	}
	earlier, err := manifest.DecodeUnterminated(path, content)
	if err == nil && len(earlier.Objects) == len(objects) && equality.Semantic.DeepEqual(earlier.Objects[last].Spec, stored[objects[last].Name].Object.Spec) {
		objects[last] = earlier.Objects[last]
	}
}

// readTrusted reads a file that only root or the current user can write. It does not block on a named pipe.
func readTrusted(path string) ([]byte, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("read manifests: %w", err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, fmt.Errorf("read manifests: %w", err)
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("read manifests: %s is not a regular file (mode %s)", path, info.Mode())
	}
	if err := checkOwnerAndMode(path, info); err != nil {
		return nil, err
	}
	content, err := io.ReadAll(io.LimitReader(f, manifest.MaxFile+1))
	if err != nil {
		return nil, fmt.Errorf("read manifests: %w", err)
	}
	return content, nil
}

// checkDir returns an error if other users can write to dir, because they could then run commands as root.
func checkDir(dir string) error {
	info, err := os.Stat(dir)
	if err != nil {
		return fmt.Errorf("read the plan directory: %w", err)
	}
	return checkOwnerAndMode(dir, info)
}

func checkOwnerAndMode(path string, info fs.FileInfo) error {
	sys, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return nil
	}
	if uid := int(sys.Uid); uid != 0 && uid != os.Geteuid() {
		return fmt.Errorf("%s is owned by user %d, who could use it to run commands as root; fix with: chown root %s", path, uid, text.ShellWord(path))
	}
	if info.Mode().Perm()&0o022 != 0 {
		return fmt.Errorf("%s is writable by other users (mode %04o), who could use it to run commands as root; fix with: chmod go-w %s",
			path, info.Mode().Perm(), text.ShellWord(path))
	}
	return nil
}
