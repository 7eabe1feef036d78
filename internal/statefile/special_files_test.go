package statefile_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/fettle-dev/fettle/internal/statefile"
	"github.com/fettle-dev/fettle/test/must"
)

// Read must neither block nor exhaust memory, whatever is at the path.
func TestReadRejectsSpecialAndHugeFiles(t *testing.T) {
	for _, tc := range []struct {
		name string
		put  func(path string) error
	}{
		{"a named pipe", func(path string) error { return syscall.Mkfifo(path, 0o600) }},
		{"an endless device", func(path string) error { return os.Symlink("/dev/zero", path) }},
		{"a directory", func(path string) error { return os.Mkdir(path, 0o700) }},
		{"a 1 TiB file", func(path string) error {
			if err := os.WriteFile(path, nil, 0o600); err != nil {
				return err
			}
			return os.Truncate(path, 1<<40)
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "note.json")
			must.NoError(t, tc.put(path))
			var got note
			if err := statefile.Read(path, 1, &got); !damaged(err) {
				t.Errorf("Read returned %v, want ErrDamaged", err)
			}
		})
	}
}

// An entry that a crash or a user left at the temporary path must not block a write. A symlink there must not be
// followed.
func TestWriteReplacesLeftoverTemporaryFile(t *testing.T) {
	for _, tc := range []struct {
		name string
		put  func(path, elsewhere string) error
	}{
		{"a partial file", func(path, _ string) error { return os.WriteFile(path, []byte(`{"for`), 0o400) }},
		{"a named pipe", func(path, _ string) error { return syscall.Mkfifo(path, 0o600) }},
		{"a link to another file", func(path, elsewhere string) error { return os.Symlink(elsewhere, path) }},
		{"a directory", func(path, _ string) error { return os.Mkdir(path, 0o700) }},
	} {
		t.Run(tc.name, func(t *testing.T) {
			dir := t.TempDir()
			path, elsewhere := filepath.Join(dir, "note.json"), filepath.Join(dir, "elsewhere")
			must.NoError(t, os.WriteFile(elsewhere, []byte("another's"), 0o600))
			must.NoError(t, tc.put(filepath.Join(dir, ".note.json.tmp"), elsewhere))
			must.NoError(t, statefile.Write(path, 1, note{"text"}))
			var got note
			must.NoError(t, statefile.Read(path, 1, &got))
			content, err := os.ReadFile(elsewhere)
			must.NoError(t, err)
			if got.Text != "text" || string(content) != "another's" {
				t.Errorf("read %q; the unrelated file contains %q", got.Text, content)
			}
		})
	}
}

// Write must not store a file that Read would reject.
func TestWriteRejectsOversizedContent(t *testing.T) {
	path := filepath.Join(t.TempDir(), "note.json")
	if err := statefile.Write(path, 1, note{strings.Repeat("x", 17<<20)}); err == nil {
		t.Error("Write accepted 17 MiB")
	}
	if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("Stat returned %v, want ErrNotExist", err)
	}
}

func mountTmpfs(t *testing.T, dir string) {
	t.Helper()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=64k"); err != nil {
		t.Fatalf("mount a tmpfs (this test needs root): %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
}

func TestReadPlain(t *testing.T) {
	dir := t.TempDir()
	file, link, pipe := filepath.Join(dir, "file"), filepath.Join(dir, "link"), filepath.Join(dir, "pipe")
	must.NoError(t, os.WriteFile(file, []byte("four"), 0o600))
	must.NoError(t, os.Symlink("file", link))
	must.NoError(t, syscall.Mkfifo(pipe, 0o600))
	for _, tc := range []struct {
		path string
		most int64
		want string
		is   error
	}{
		{file, 4, "four", nil},
		{link, 4, "four", nil},
		{file, 3, "", statefile.ErrUnsupportedFile},
		{dir, 9, "", statefile.ErrUnsupportedFile},
		{pipe, 9, "", statefile.ErrUnsupportedFile},
		{os.DevNull, 9, "", nil},
		{"/dev/zero", 9, "", statefile.ErrUnsupportedFile},
		{filepath.Join(dir, "none"), 9, "", os.ErrNotExist},
	} {
		got, err := statefile.ReadPlain(tc.path, tc.most)
		if string(got) != tc.want || !errors.Is(err, tc.is) || err != nil && !strings.Contains(err.Error(), tc.path) {
			t.Errorf("ReadPlain(%s, %d) = %q, %v", tc.path, tc.most, got, err)
		}
	}
}
