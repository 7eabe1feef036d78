package statefile_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/fettle-dev/fettle/internal/statefile"
	"github.com/fettle-dev/fettle/test/must"
)

type note struct{ Text string }

func TestWriteReadRoundTrip(t *testing.T) {
	path := filepath.Join(t.TempDir(), "note.json")
	for i, text := range []string{"first", "second, longer than the first", "3"} {
		write := statefile.Write
		if i == 1 {
			write = statefile.WriteForBoot
		}
		if err := write(path, 1, note{text}); err != nil {
			t.Fatal(err)
		}
		var got note
		if err := statefile.Read(path, 1, &got); err != nil {
			t.Fatal(err)
		}
		if got.Text != text {
			t.Errorf("read %q, want %q", got.Text, text)
		}
	}
	entries, err := os.ReadDir(filepath.Dir(path))
	if err != nil {
		t.Fatal(err)
	}
	if len(entries) != 1 {
		t.Errorf("got %d directory entries after three writes, want 1: %v", len(entries), entries)
	}
}

func TestReadErrors(t *testing.T) {
	for _, tc := range []struct {
		name  string
		spoil func(t *testing.T, path string, content []byte)
		want  func(error) bool
	}{
		{
			name:  "a file that was never written",
			spoil: func(t *testing.T, path string, _ []byte) { must.NoError(t, os.Remove(path)) },
			want:  statefile.IsNotExist,
		},
		{
			name:  "an empty file",
			spoil: func(t *testing.T, path string, _ []byte) { must.NoError(t, os.WriteFile(path, nil, 0o600)) },
			want:  damaged,
		},
		{
			name: "a truncated file",
			spoil: func(t *testing.T, path string, content []byte) {
				must.NoError(t, os.WriteFile(path, content[:len(content)/2], 0o600))
			},
			want: damaged,
		},
		{
			name: "a changed byte in the content",
			spoil: func(t *testing.T, path string, content []byte) {
				i := len(content) - 6 // inside the text, before `"}}` and the newline
				content[i] ^= 1
				must.NoError(t, os.WriteFile(path, content, 0o600))
			},
			want: damaged,
		},
		{
			name: "a different format",
			spoil: func(t *testing.T, path string, _ []byte) {
				must.NoError(t, statefile.Write(path, 2, note{"from the future"}))
			},
			want: damaged,
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "note.json")
			must.NoError(t, statefile.Write(path, 1, note{"some text"}))
			content, err := os.ReadFile(path)
			must.NoError(t, err)
			tc.spoil(t, path, content)
			var got note
			if err := statefile.Read(path, 1, &got); !tc.want(err) {
				t.Errorf("Read returned %v and %+v", err, got)
			}
		})
	}
}

func TestWriteFailsInMissingDirectory(t *testing.T) {
	err := statefile.Write(filepath.Join(t.TempDir(), "absent", "note.json"), 1, note{})
	if !errors.Is(err, os.ErrNotExist) {
		t.Errorf("Write returned %v, want ErrNotExist", err)
	}
}

func damaged(err error) bool { return errors.Is(err, statefile.ErrDamaged) }
