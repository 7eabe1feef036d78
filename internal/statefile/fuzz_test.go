package statefile_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/fettle-dev/fettle/internal/statefile"
	"github.com/fettle-dev/fettle/test/must"
)

// Read either returns ErrDamaged or returns content that survives another Write and Read.
func FuzzRead(f *testing.F) {
	path := filepath.Join(f.TempDir(), "note.json")
	if err := statefile.Write(path, 1, note{"text"}); err != nil {
		f.Fatal(err)
	}
	good, err := os.ReadFile(path)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(good)
	f.Add(good[:len(good)/2])
	f.Add([]byte(`{"format": 1, "sha256": "", "content": null}`))
	f.Add([]byte(`{"format": 2}`))
	f.Fuzz(func(t *testing.T, content []byte) {
		path := filepath.Join(t.TempDir(), "note.json")
		must.NoError(t, os.WriteFile(path, content, 0o600))
		var got note
		if err := statefile.Read(path, 1, &got); err != nil {
			if !errors.Is(err, statefile.ErrDamaged) {
				t.Errorf("got %v, want ErrDamaged", err)
			}
			return
		}
		must.NoError(t, statefile.Write(path, 1, got))
		var again note
		must.NoError(t, statefile.Read(path, 1, &again))
		if got != again {
			t.Errorf("%+v became %+v", got, again)
		}
	})
}
