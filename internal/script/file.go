package script

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// View describes how a process sees files.
type View struct {
	// Dir is the absolute working directory of the process.
	Dir string
	// Path is its PATH variable.
	Path string
	// Locate converts an absolute path of the process to a path that the caller can open. It is nil if both have the
	// same root directory.
	Locate func(name string) (string, error)
}

// Explain returns an error that names the file and its problem, or nil if it finds none. execErr is the error of
// execve(2), or nil if the file was executed: env reports a missing interpreter only through its exit status. Explain
// reads files, so it blocks on an unresponsive mount.
func (v View) Explain(name string, execErr error) error {
	head, err := v.head(name)
	if err != nil {
		return nil //nolint:nilerr // the caller's own error describes a file that is missing or unreadable
	}
	problem := Diagnose(head, v.exists)
	switch {
	case problem != nil && (problem.Kind != NoShebang || errors.Is(execErr, syscall.ENOEXEC)): // binfmt_misc runs other formats
		return fmt.Errorf("%s %w", name, problem)
	case IsBinary(head) && errors.Is(execErr, syscall.ENOENT) && v.exists(v.Dir): // a failed chdir has the same error
		return fmt.Errorf("%s needs a dynamic loader (ELF interpreter) that does not exist; link it statically or for this system's C library", name)
	case IsBinary(head) && errors.Is(execErr, syscall.ENOEXEC):
		return fmt.Errorf("%s is damaged or was built for another CPU architecture: %w", name, execErr)
	}
	return nil
}

// stat returns the caller's path of a file, and its attributes.
func (v View) stat(name string) (at string, info fs.FileInfo, err error) {
	if at = name; !path.IsAbs(name) {
		at = path.Join(v.Dir, name)
	}
	if v.Locate != nil {
		if at, err = v.Locate(at); err != nil {
			return "", nil, err
		}
	}
	info, err = os.Stat(at)
	return at, info, err
}

func (v View) head(name string) ([]byte, error) {
	at, info, err := v.stat(name)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() { // opening a FIFO would block
		return nil, fs.ErrInvalid
	}
	f, err := os.Open(at)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, HeadSize))
}

func (v View) exists(interpreter string) bool {
	if !strings.Contains(interpreter, "/") {
		return v.isInPath(interpreter)
	}
	_, _, err := v.stat(interpreter)
	return !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR)
}

// isInPath skips the directories that it cannot search, because no command can run from them.
func (v View) isInPath(command string) bool {
	return slices.ContainsFunc(filepath.SplitList(v.Path), func(dir string) bool {
		_, info, err := v.stat(path.Join(dir, command))
		return err == nil && !info.IsDir()
	})
}
