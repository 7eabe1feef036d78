package server

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func TestNamedFileDoesNotModifyOtherFiles(t *testing.T) {
	dir := t.TempDir()
	host, _ := os.Hostname()
	theirs, name := filepath.Join(dir, "theirs"), filepath.Join(dir, filePrefix+host)
	for what, plant := range map[string]func() error{
		"a symbolic link": func() error { return os.Symlink(theirs, name) },
		"a hard link":     func() error { return os.Link(theirs, name) },
		"a file":          func() error { return os.WriteFile(name, []byte("left by a killed check"), 0o600) },
		"a pipe":          func() error { return unix.Mkfifo(name, 0o600) },
	} {
		if err := errors.Join(os.WriteFile(theirs, []byte("precious"), 0o600), plant()); err != nil {
			t.Fatal(err)
		}
		if _, err := writeNamed(dir); err != nil {
			t.Errorf("%s: %v", what, err)
		}
		if content, err := os.ReadFile(theirs); string(content) != "precious" {
			t.Errorf("%s: other file was modified: %q, %v", what, content, err)
		}
		if left, _ := os.ReadDir(dir); len(left) != 1 {
			t.Errorf("%s: the directory has %v", what, left)
		}
	}
}
