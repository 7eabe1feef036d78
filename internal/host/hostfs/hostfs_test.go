package hostfs_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// newHostTree creates and opens a host root whose parent directory contains a secret. A value "-> x" creates a link to
// x.
func newHostTree(t *testing.T, files map[string]string) (host *hostfs.Root, dir string) {
	t.Helper()
	outside := t.TempDir()
	dir = filepath.Join(outside, "host")
	must.NoError(t, os.Mkdir(dir, 0o755))
	must.NoError(t, os.WriteFile(filepath.Join(outside, "secret"), []byte("outside"), 0o600))
	for name, content := range files {
		path := filepath.Join(dir, name)
		must.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		if target, link := strings.CutPrefix(content, "-> "); link {
			must.NoError(t, os.Symlink(target, path))
			continue
		}
		must.NoError(t, os.WriteFile(path, []byte(content), 0o644))
	}
	host, err := hostfs.Open(dir)
	must.NoError(t, err)
	t.Cleanup(func() { must.NoError(t, host.Close()) })
	return host, dir
}

func TestReadFileResolvesLinksFromHostRoot(t *testing.T) {
	host, dir := newHostTree(t, map[string]string{
		"etc/real":            "content",
		"etc/relative":        "-> real",
		"etc/absolute":        "-> /etc/real",
		"etc/up":              "-> ../etc/real",
		"etc/far-up":          "-> ../../../../etc/real",
		"opt":                 "-> /usr/opt",
		"usr/opt/file":        "behind a directory link",
		"etc/chain":           "-> /etc/absolute",
		"etc/through":         "-> /opt/file",
		"etc/dots":            "-> ./../etc/./real",
		"etc/loop":            "-> loop2",
		"etc/loop2":           "-> loop",
		"etc/dangling":        "-> /nowhere",
		"etc/outside":         "-> ../../secret",
		"etc/empty-component": "-> //etc//real",
	})
	must.NoError(t, os.Symlink(filepath.Join(filepath.Dir(dir), "secret"), filepath.Join(dir, "etc/outside-absolute")))
	for path, want := range map[string]string{
		"/etc/real": "content", "etc/real": "content", "/etc/../etc/real": "content", "/../../etc/real": "content",
		"/etc/relative": "content", "/etc/absolute": "content", "/etc/up": "content", "/etc/far-up": "content",
		"/opt/file": "behind a directory link", "/etc/chain": "content", "/etc/through": "behind a directory link",
		"/etc/dots": "content", "/etc/empty-component": "content",
	} {
		got, err := host.ReadFile(path)
		if err != nil || string(got) != want {
			t.Errorf("%s: got %q, %v; want %q", path, got, err, want)
		}
	}
	for path, want := range map[string]error{
		"/etc/loop": syscall.ELOOP, "/etc/dangling": fs.ErrNotExist, "/etc/missing": fs.ErrNotExist, "/missing/deep/file": fs.ErrNotExist,
		"/etc/real/below-a-file": syscall.ENOTDIR, "/etc/outside": fs.ErrNotExist, "/etc/outside-absolute": fs.ErrNotExist, "/etc": hostfs.ErrNotRegular,
	} {
		_, err := host.ReadFile(path)
		if !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", path, err, want)
		}
		at, ok := errors.AsType[*fs.PathError](err)
		if !ok || at.Path != path || strings.Contains(err.Error(), dir) {
			t.Errorf("%s: error %q does not name the host path", path, err)
		}
	}
}

func TestResolveAndPath(t *testing.T) {
	host, dir := newHostTree(t, map[string]string{"var/lib/x/file": "", "var/alias": "-> /var/lib", "other": "-> var/alias/x"})
	for path, want := range map[string]string{"/": "/", "": "/", "/other/file": "/var/lib/x/file", "/var/alias/": "/var/lib", "/var/alias/x/missing/deeper": "/var/lib/x/missing/deeper"} {
		if got, err := host.Resolve(path); err != nil || got != want {
			t.Errorf("%s resolves to %q, %v; want %q", path, got, err, want)
		}
	}
	if got, want := host.Path("/var/../../etc"), filepath.Join(dir, "etc"); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got := host.Path("/"); got != dir {
		t.Errorf("got %s, want %s", got, dir)
	}
	if host.IsProcessRoot() {
		t.Error("IsProcessRoot is true for a subdirectory")
	}
	own, err := hostfs.Open("/")
	must.NoError(t, err)
	defer own.Close()
	if !own.IsProcessRoot() || own.Path("/etc") != "/etc" {
		t.Errorf("root /: got IsProcessRoot %t and path %s, want true and /etc", own.IsProcessRoot(), own.Path("/etc"))
	}
}

func TestReadDirIsSortedAndStatFollows(t *testing.T) {
	host, dir := newHostTree(t, map[string]string{"d/b": "", "d/a": "12345", "d/c": "-> /d/a", "link": "-> d"})
	entries, err := host.ReadDir("/link")
	must.NoError(t, err)
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	if !slices.Equal(names, []string{"a", "b", "c"}) {
		t.Errorf("%q", names)
	}
	if st, err := host.Stat("/link/c"); err != nil || st.Size() != 5 || !st.Mode().IsRegular() {
		t.Errorf("Stat returned %v, error %v", st, err)
	}
	if _, err := host.ReadDir("/d/a"); !errors.Is(err, syscall.ENOTDIR) {
		t.Errorf("listing a file: %v", err)
	}
	must.NoError(t, os.Chmod(filepath.Join(dir, "d/a"), 0o755))
	if st, err := host.Stat("/d/a"); err != nil || st.Mode().Perm() != 0o755 {
		t.Errorf("Stat returned %v, error %v", st, err)
	}
}

func TestReadFileRejectsPipesAndLargeFiles(t *testing.T) {
	host, dir := newHostTree(t, map[string]string{"large": ""})
	must.NoError(t, unix.Mkfifo(filepath.Join(dir, "pipe"), 0o644))
	must.NoError(t, os.Truncate(filepath.Join(dir, "large"), hostfs.MaxFile+1))
	done := make(chan error, 1)
	go func() {
		_, err := host.ReadFile("/pipe")
		done <- err
	}()
	select {
	case err := <-done:
		if !errors.Is(err, hostfs.ErrNotRegular) {
			t.Errorf("pipe: %v", err)
		}
	case <-time.After(10 * time.Second):
		t.Fatal("ReadFile blocks on a pipe without a writer")
	}
	if _, err := host.ReadFile("/large"); !errors.Is(err, hostfs.ErrTooLarge) {
		t.Errorf("large: %v", err)
	}
	must.NoError(t, os.Truncate(filepath.Join(dir, "large"), hostfs.MaxFile))
	if content, err := host.ReadFile("/large"); err != nil || len(content) != hostfs.MaxFile {
		t.Errorf("file of the maximum size: got %d bytes, error %v", len(content), err)
	}
}

func TestPermissionDenied(t *testing.T) {
	tier.Root(t)
	host, dir := newHostTree(t, map[string]string{"closed/file": "x", "file": "x"})
	must.NoError(t, os.Chmod(filepath.Join(dir, "closed"), 0))
	must.NoError(t, os.Chmod(filepath.Join(dir, "file"), 0))
	asUnprivilegedUser(t, func() {
		for _, path := range []string{"/closed/file", "/file"} {
			if _, err := host.ReadFile(path); !errors.Is(err, fs.ErrPermission) {
				t.Errorf("%s: %v", path, err)
			}
		}
		if _, err := host.Stat("/closed/file"); !errors.Is(err, fs.ErrPermission) {
			t.Errorf("stat: %v", err)
		}
	})
}

// asUnprivilegedUser runs f with the file permissions of an unprivileged user. They apply only to the locked thread,
// which exits afterwards.
func asUnprivilegedUser(t *testing.T, f func()) {
	t.Helper()
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread()
		if err := unix.Setfsuid(65534); err != nil {
			t.Error(err)
			return
		}
		f()
	}()
	<-done
}

func TestOpen(t *testing.T) {
	if _, err := hostfs.Open(filepath.Join(t.TempDir(), "missing")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("missing root: %v", err)
	}
	file := filepath.Join(t.TempDir(), "file")
	must.NoError(t, os.WriteFile(file, nil, 0o600))
	if _, err := hostfs.Open(file); err == nil || !strings.Contains(err.Error(), file) {
		t.Errorf("a file as root: %v", err)
	}
}

// In a container, the host's root is read-only and writable directories are also mounted at their host paths.
func TestWritable(t *testing.T) {
	shared, root := t.TempDir(), t.TempDir()
	below := filepath.Join(root, filepath.Dir(shared))
	if err := os.MkdirAll(below, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(shared, filepath.Join(root, shared)); err != nil { // simulates a bind mount
		t.Fatal(err)
	}
	container := openRoot(t, root)
	onHostRoot := openRoot(t, "/")
	for _, tc := range []struct{ path, inContainer string }{
		{path: shared, inContainer: shared},
		{path: shared + "/not/there", inContainer: shared + "/not/there"},
		{path: filepath.Dir(shared), inContainer: below},
		{path: "/etc", inContainer: root + "/etc"},
		{path: "/", inContainer: root},
	} {
		if got := container.Writable(tc.path); got != tc.inContainer {
			t.Errorf("Writable(%s) = %s, want %s", tc.path, got, tc.inContainer)
		}
		if got := onHostRoot.Writable(tc.path); got != tc.path {
			t.Errorf("on the host, Writable(%s) = %s, want it unchanged", tc.path, got)
		}
	}
}

func openRoot(t *testing.T, dir string) *hostfs.Root {
	t.Helper()
	r, err := hostfs.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close() })
	return r
}
