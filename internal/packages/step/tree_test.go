package step_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/packages/step"
	"github.com/fettle-dev/fettle/test/tier"
)

// makeTree creates a tree from a map of paths to contents. The content "-> x" creates a symlink. A path that ends in
// "/" creates a directory, and its content is the mode for chmod(1). Everything else is a file.
func makeTree(t *testing.T, entries map[string]string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	for name, content := range entries {
		at := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(at), 0o755); err != nil {
			t.Fatal(err)
		}
		var err error
		target, isLink := strings.CutPrefix(content, "-> ")
		switch {
		case isLink:
			err = os.Symlink(target, at)
		case strings.HasSuffix(name, "/"):
			err = errors.Join(os.MkdirAll(at, 0o755), exec.CommandContext(t.Context(), "chmod", content, at).Run())
		default:
			err = os.WriteFile(at, []byte(content), 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func copyOver(t *testing.T, tree, root string) error {
	t.Helper()
	host, err := hostfs.Open(root)
	if err != nil {
		t.Fatal(err)
	}
	defer host.Close()
	return step.CopyTree(t.Context(), step.Tree{Dir: tree}, host)
}

func assertContent(t *testing.T, root, name, want string) {
	t.Helper()
	if got, err := os.ReadFile(filepath.Join(root, name)); err != nil || string(got) != want {
		t.Errorf("%s contains %q: %v", name, got, err)
	}
}

func assertSymlink(t *testing.T, root, name, want string) {
	t.Helper()
	if got, err := os.Readlink(filepath.Join(root, name)); err != nil || got != want {
		t.Errorf("%s points to %q: %v", name, got, err)
	}
}

func assertMode(t *testing.T, root, name string, want os.FileMode) {
	t.Helper()
	if info, err := os.Stat(filepath.Join(root, name)); err != nil || info.Mode() != want {
		t.Errorf("%s: %v %v", name, info.Mode(), err)
	}
}

func TestCopyTreePreservesHostStructure(t *testing.T) {
	tier.Root(t)
	tree := makeTree(t, map[string]string{
		"bin/tool": "a tool", "sbin/admin": "an admin's tool", "tmp/left": "x", "root/.profile": "p", "new/deep/file": "new",
		"etc/linked.conf": "-> ../shared/conf", "shared/conf": "shared", "linked": "-> shared", "etc/resolv.conf": "nameserver", "etc/mode": "m",
	})
	root := makeTree(t, map[string]string{
		"bin": "-> usr/bin", "sbin": "-> /usr/sbin", "usr/bin/other": "stays", "usr/sbin/": "0755", "tmp/": "1777", "root/": "0700",
		"etc/resolv.conf": "-> /run/resolv.conf", "run/resolv.conf": "old", "etc/mode": "old",
	})
	if err := os.Chmod(filepath.Join(tree, "etc/mode"), os.ModeSetuid|0o751); err != nil {
		t.Fatal(err)
	}
	if err := os.Chown(filepath.Join(root, "root"), 7, 8); err != nil {
		t.Fatal(err)
	}
	for range 2 { // the second copy has nothing to do
		if err := copyOver(t, tree, root); err != nil {
			t.Fatal(err)
		}
	}
	assertSymlink(t, root, "bin", "usr/bin")
	assertSymlink(t, root, "sbin", "/usr/sbin")
	assertSymlink(t, root, "etc/resolv.conf", "/run/resolv.conf")
	for name, content := range map[string]string{
		"usr/bin/tool": "a tool", "usr/bin/other": "stays", "usr/sbin/admin": "an admin's tool", "tmp/left": "x", "root/.profile": "p",
		"new/deep/file": "new", "etc/linked.conf": "shared", "linked/conf": "shared", "run/resolv.conf": "nameserver",
	} {
		assertContent(t, root, name, content)
	}
	assertMode(t, root, "tmp", os.ModeDir|os.ModeSticky|0o777)
	assertMode(t, root, "root", os.ModeDir|0o700)
	assertMode(t, root, "new", os.ModeDir|0o755)
	assertMode(t, root, "etc/mode", os.ModeSetuid|0o751)
	owned, err := os.Stat(filepath.Join(root, "root"))
	if err != nil {
		t.Fatal(err)
	}
	if stat, ok := owned.Sys().(*syscall.Stat_t); !ok || stat.Uid != 7 || stat.Gid != 8 {
		t.Errorf("the owner of a directory changed: %+v", stat)
	}
}

// An interrupted copy may leave files and directories that are up to date but not synced. The next copy must sync them.
func TestCopyTreeSyncsUnchangedFiles(t *testing.T) {
	for name, entries := range map[string]map[string]string{"a file": {"a": "x"}, "a file in a directory": {"etc/a": "x"}, "a directory": {"etc/": "0755"}} {
		t.Run(name, func(t *testing.T) {
			tree, root := makeTree(t, entries), t.TempDir()
			host, err := hostfs.Open(root)
			if err != nil {
				t.Fatal(err)
			}
			defer host.Close()
			for _, pass := range []string{"the first", "the second"} {
				var synced []string
				err := step.CopyTreeWithSync(t.Context(), step.Tree{Dir: tree}, host, func(name string) error { synced = append(synced, name); return nil })
				if err != nil || len(synced) != 1 || !strings.HasPrefix(synced[0], root+"/") {
					t.Errorf("%s copy synced %q, want one path below the root: %v", pass, synced, err)
				}
			}
			errSync := errors.New("input/output error")
			if err := step.CopyTreeWithSync(t.Context(), step.Tree{Dir: tree}, host, func(string) error { return errSync }); !errors.Is(err, errSync) {
				t.Errorf("got error %v, want the sync error", err)
			}
		})
	}
}

// Services that watch their files must not see a change.
func TestCopyTreeDoesNotRewriteUnchangedFile(t *testing.T) {
	tree, root := makeTree(t, map[string]string{"etc/a": "same"}), makeTree(t, map[string]string{"etc/a": "same"})
	past, err := os.Stat(filepath.Join(root, "etc/a"))
	if err != nil {
		t.Fatal(err)
	}
	if err := copyOver(t, tree, root); err != nil {
		t.Fatal(err)
	}
	if now, err := os.Stat(filepath.Join(root, "etc/a")); err != nil || !now.ModTime().Equal(past.ModTime()) {
		t.Errorf("%v %v", now.ModTime(), err)
	}
}

func TestCopyTreeReplacesRunningBinary(t *testing.T) {
	tree, root := makeTree(t, map[string]string{"bin/daemon": "another version"}), t.TempDir()
	sleep, err := exec.LookPath("sleep")
	if err != nil {
		t.Fatal(err)
	}
	binary, err := os.ReadFile(sleep)
	if err != nil {
		t.Fatal(err)
	}
	at := filepath.Join(root, "bin/daemon")
	if err := errors.Join(os.Mkdir(filepath.Dir(at), 0o755), os.WriteFile(at, binary, 0o755)); err != nil { //nolint:gosec // the file must be executable
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	running := exec.CommandContext(ctx, at, "infinity")
	if err := running.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { cancel(); _ = running.Wait() }()
	if err := copyOver(t, tree, root); err != nil {
		t.Fatal(err)
	}
	assertContent(t, root, "bin/daemon", "another version")
	if left, err := os.ReadDir(filepath.Dir(at)); err != nil || len(left) != 1 {
		t.Errorf("%v %v", left, err)
	}
}

func TestCopyTreeErrors(t *testing.T) {
	for _, tc := range []struct {
		name       string
		tree, root map[string]string
		want       string
	}{
		{name: "a directory where the host has a file", tree: map[string]string{"a/b": "x"}, root: map[string]string{"a": "file"}, want: "create directory /a: path exists on the host with a different"},
		{name: "a file where the host has a directory", tree: map[string]string{"a": "x"}, root: map[string]string{"a/b": "file"}, want: "path exists on the host with a different file type"},
		{name: "a dangling symlink", tree: map[string]string{"a": "-> /no/such"}, want: "no such file"},
		{name: "a symlink to a parent directory", tree: map[string]string{"a/b": "-> .."}, want: "points to one of its parent directories"},
		{name: "a host symlink that points to itself", tree: map[string]string{"a": "x"}, root: map[string]string{"a": "-> a"}, want: "too many levels"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			err := copyOver(t, makeTree(t, tc.tree), makeTree(t, tc.root))
			if err == nil || !strings.Contains(err.Error(), tc.want) {
				t.Errorf("%v", err)
			}
		})
	}
	// A symlink on the host cannot escape the root.
	outside := t.TempDir()
	root := makeTree(t, map[string]string{"up": "-> ../../../../.." + outside})
	if err := copyOver(t, makeTree(t, map[string]string{"up/a": "x"}), root); err == nil {
		t.Error("got no error, but the symlink's target does not exist below the root")
	}
	if left, err := os.ReadDir(outside); err != nil || len(left) > 0 {
		t.Errorf("%v %v", left, err)
	}
	// A FIFO without a reader does not block the copy.
	piped := t.TempDir()
	if err := syscall.Mkfifo(filepath.Join(piped, "a"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := copyOver(t, makeTree(t, map[string]string{"a": "x"}), piped); err == nil || !strings.Contains(err.Error(), "a different file type") {
		t.Errorf("%v", err)
	}
}

func TestTreeOrderErrors(t *testing.T) {
	o := shellOrder(t, "")
	o.Argv, o.Tree = nil, filepath.Join(o.Dir, "no-such-tree")
	v, _ := run(t, o)
	if v.Succeeded || v.Exit != 1 || !strings.Contains(v.Tail, "no such file") {
		t.Errorf("%+v", v)
	}
	o = shellOrder(t, "")
	o.Tree = o.Dir
	if err := o.Validate(); err == nil {
		t.Error("Validate accepted an order with both a command and a tree")
	}
}
