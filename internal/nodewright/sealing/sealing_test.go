package sealing

import (
	"bytes"
	"encoding/base64"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/fettle-dev/fettle/internal/statefile"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/property"
)

var binding = Binding{NodeUID: "5f1c", Work: "gpu-driver", Name: "PULL_TOKEN"}

func newKey(t testing.TB) *Key {
	t.Helper()
	key, err := LoadOrCreate(t.TempDir())
	must.NoError(t, err)
	return key
}

func seal(t testing.TB, key *Key, plaintext string, to Binding) string {
	t.Helper()
	sealed, err := Seal(key.PublicKey(), []byte(plaintext), to)
	must.NoError(t, err)
	return sealed
}

func TestOpenRequiresMatchingKeyAndBinding(t *testing.T) {
	key := newKey(t)
	sealed := seal(t, key, "s3cret", binding)
	if strings.Contains(sealed, base64.StdEncoding.EncodeToString([]byte("s3cret"))) {
		t.Fatal("sealed value contains the plaintext")
	}
	for _, tc := range []struct {
		name string
		key  *Key
		at   Binding
		ok   bool
	}{
		{"matching key and binding", key, binding, true},
		{"another key", newKey(t), binding, false},
		{"another node", key, Binding{NodeUID: "5f1d", Work: binding.Work, Name: binding.Name}, false},
		{"another work", key, Binding{NodeUID: binding.NodeUID, Work: "other", Name: binding.Name}, false},
		{"another name", key, Binding{NodeUID: binding.NodeUID, Work: binding.Work, Name: "LOG_LEVEL"}, false},
		{"same bytes split differently between fields", key, Binding{NodeUID: binding.NodeUID, Work: binding.Work + binding.Name}, false},
		{"nowhere", key, Binding{}, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			got, err := tc.key.Open(sealed, tc.at)
			switch {
			case tc.ok && (err != nil || string(got) != "s3cret"):
				t.Errorf("got %q, %v", got, err)
			case !tc.ok && (!errors.Is(err, ErrNotOpened) || got != nil):
				t.Errorf("got %q, %v, want ErrNotOpened", got, err)
			}
		})
	}
}

func TestSealOpenRoundTrip(t *testing.T) {
	key := newKey(t)
	property.Check(t, func(r *rapid.T) {
		text := func(name string) string { return rapid.String().Draw(r, name) }
		plaintext, at := rapid.SliceOf(rapid.Byte()).Draw(r, "plaintext"), Binding{text("node"), text("work"), text("name")}
		sealed, err := Seal(key.PublicKey(), plaintext, at)
		if err != nil {
			r.Fatal(err)
		}
		if got, err := key.Open(sealed, at); err != nil || !bytes.Equal(got, plaintext) {
			r.Fatalf("got %q, %v", got, err)
		}
		if again, err := Seal(key.PublicKey(), plaintext, at); err != nil || again == sealed {
			r.Fatalf("sealing the same value twice gave the same result: %s, %v", again, err)
		}
	})
}

func TestOpenRejectsModifiedValue(t *testing.T) {
	key := newKey(t)
	sealed := seal(t, key, "s3cret", binding)
	raw, err := decode(sealedPrefix, sealed)
	must.NoError(t, err)
	for i := range raw {
		altered := bytes.Clone(raw)
		altered[i] ^= 1
		if got, err := key.Open(encode(sealedPrefix, altered), binding); !errors.Is(err, ErrNotOpened) {
			t.Errorf("with byte %d altered: got %q, %v", i, got, err)
		}
	}
	for _, text := range []string{"", sealedPrefix, sealed[:len(sealed)-8], sealed + "AAAA", sealed[:60] + "\n" + sealed[60:], keyPrefix + sealed[len(sealedPrefix):], sealedPrefix + "?"} {
		if got, err := key.Open(text, binding); err == nil {
			t.Errorf("%q opened to %q", text, got)
		}
	}
}

func TestSealRejectsInvalidKey(t *testing.T) {
	good := newKey(t).PublicKey()
	if len(good) != 56 {
		t.Errorf("%q has %d characters, want 56", good, len(good))
	}
	// A key of order 1 would make the shared secret predictable.
	for _, key := range []string{"", good[:40], "hpke-mlkem:" + good[len(keyPrefix):], keyPrefix + "????", encode(keyPrefix, make([]byte, 32)), encode(keyPrefix, make([]byte, 33))} {
		if sealed, err := Seal(key, []byte("s3cret"), binding); err == nil {
			t.Errorf("sealed to %q: %s", key, sealed)
		}
	}
}

func TestKeyIsCreatedOnce(t *testing.T) {
	dir := t.TempDir()
	if _, err := Load(dir); !statefile.IsNotExist(err) {
		t.Fatalf("got %v, want a missing-file error", err)
	}
	first, err := LoadOrCreate(dir)
	must.NoError(t, err)
	sealed := seal(t, first, "s3cret", binding)
	second, err := LoadOrCreate(dir)
	must.NoError(t, err)
	if got, err := second.Open(sealed, binding); err != nil || string(got) != "s3cret" || second.PublicKey() != first.PublicKey() {
		t.Errorf("after a restart: got %q, %v", got, err)
	}
	file, err := os.Stat(filepath.Join(dir, "sealing.key"))
	must.NoError(t, err)
	if file.Mode().Perm() != 0o600 {
		t.Errorf("got key mode %04o, want 0600", file.Mode().Perm())
	}
}

func TestUnreadableKeyIsNotReplaced(t *testing.T) {
	for _, tc := range []struct {
		name     string
		spoil    func(t *testing.T, path string)
		wantText string
	}{
		{"truncated", func(t *testing.T, path string) { must.NoError(t, os.Truncate(path, 40)) }, "restore the file, or remove it"},
		{"empty", func(t *testing.T, path string) { must.NoError(t, os.Truncate(path, 0)) }, "restore the file, or remove it"},
		{"newer format", func(t *testing.T, path string) { must.NoError(t, statefile.Write(path, keyFormat+1, keyFile{})) }, "format 2"},
		{"another suite", func(t *testing.T, path string) {
			must.NoError(t, statefile.Write(path, keyFormat, keyFile{Suite: "x", Private: make([]byte, 32)}))
		}, "restore the file, or remove it"},
		{"too short", func(t *testing.T, path string) {
			must.NoError(t, statefile.Write(path, keyFormat, keyFile{Suite: keyPrefix, Private: []byte("short")}))
		}, "restore the file, or remove it"},
		{"readable by others", func(t *testing.T, path string) { must.NoError(t, os.Chmod(path, 0o644)) }, "mode 0644"},
		{"directory", func(t *testing.T, path string) {
			must.NoError(t, os.Remove(path))
			must.NoError(t, os.Mkdir(path, 0o700))
		}, "not a regular file"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			dir := t.TempDir()
			_, err := LoadOrCreate(dir)
			must.NoError(t, err)
			path := filepath.Join(dir, "sealing.key")
			tc.spoil(t, path)
			before, _ := os.ReadFile(path)
			_, err = LoadOrCreate(dir)
			if err == nil || !strings.Contains(err.Error(), tc.wantText) || !strings.Contains(err.Error(), path) {
				t.Errorf("got %v, want an error with %q and the path", err, tc.wantText)
			}
			if after, _ := os.ReadFile(path); !bytes.Equal(before, after) {
				t.Error("the file was changed")
			}
		})
	}
}

func TestLoadOrCreateReportsWriteError(t *testing.T) {
	_, err := LoadOrCreate(filepath.Join(t.TempDir(), "absent"))
	if !errors.Is(err, os.ErrNotExist) || !strings.Contains(err.Error(), "store sealing key") {
		t.Errorf("got %v", err)
	}
}

// FuzzOpen checks that only the sealed value opens and that Open never panics.
func FuzzOpen(f *testing.F) {
	key := newKey(f)
	sealed := seal(f, key, "s3cret", binding)
	f.Add(sealed)
	f.Add(sealedPrefix)
	f.Add(encode(sealedPrefix, make([]byte, 48)))
	f.Fuzz(func(t *testing.T, text string) {
		if got, err := key.Open(text, binding); err == nil && (text != sealed || string(got) != "s3cret") {
			t.Errorf("%q opened to %q", text, got)
		}
	})
}
