package step_test

import (
	"bufio"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/packages/step"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/smalldisk"
)

func inShell(t *testing.T, dir, script string) string {
	t.Helper()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
	return strings.TrimSpace(string(out))
}

// mountInPod bind-mounts tool over other in a new mount namespace, and returns the path at which that namespace shows it.
func mountInPod(t *testing.T, root string) string {
	t.Helper()
	pod := exec.CommandContext(t.Context(), "unshare", "--mount", "sh", "-ec", "touch other; mount --bind tool other; echo /proc/$$/root$PWD/other; exec sleep infinity")
	pod.Dir = root
	out := must.Value(pod.StdoutPipe())
	must.NoError(t, pod.Start())
	t.Cleanup(func() { _ = pod.Wait() })
	return strings.TrimSpace(must.Value(bufio.NewReader(out).ReadString('\n')))
}

func TestHostFileIsReplacedWholeOrNotAtAll(t *testing.T) {
	// Each function returns another path that must show the file's content.
	for name, share := range map[string]func(t *testing.T, root string) string{
		"an ordinary file": func(_ *testing.T, root string) string { return filepath.Join(root, "tool") },
		"a hard link": func(t *testing.T, root string) string {
			inShell(t, root, "ln tool other")
			return filepath.Join(root, "other")
		},
		"a mount point": func(t *testing.T, root string) string {
			inShell(t, root, "cp -a tool other; mount --bind other tool")
			return filepath.Join(root, "other")
		},
		"a file that a pod mounts": mountInPod,
	} {
		t.Run(name, func(t *testing.T) {
			root := smalldisk.Ext4(t, "16M")
			inShell(t, root, "printf 'the old program' >tool; chown 7:8 tool")
			must.NoError(t, unix.Setxattr(filepath.Join(root, "tool"), "trusted.label", []byte("bin_t"), 0))
			other := share(t, root)
			const state = "ls -A; stat -c '%u:%g %b' tool"
			before := inShell(t, root, state)
			for _, tooLarge := range []string{"tool", "new"} {
				if err := copyOver(t, makeTree(t, map[string]string{tooLarge: strings.Repeat("x", 20<<20)}), root); !errors.Is(err, unix.ENOSPC) {
					t.Errorf("got %v for a file that does not fit", err)
				}
			}
			assertContent(t, root, "tool", "the old program")
			if after := inShell(t, root, state); after != before {
				t.Errorf("the failure has changed\n%s\nto\n%s", before, after)
			}
			must.NoError(t, copyOver(t, makeTree(t, map[string]string{"tool": "a new one"}), root))
			assertContent(t, other, "", "a new one")
			label := make([]byte, len("bin_t"))
			if _, err := unix.Getxattr(other, "trusted.label", label); err != nil || string(label) != "bin_t" || inShell(t, root, state) != before {
				t.Errorf("label %q, error %v, files:\n%s", label, err, inShell(t, root, state))
			}
		})
	}
}

func TestReplacedHostFileKeepsItsACL(t *testing.T) {
	// The kernel's format: a version, and a tag, permissions and an ID each for the owner, one user, the group, the mask and others.
	aclFor := func(user byte) []byte {
		const none = 0xff
		return []byte{2, 0, 0, 0, 1, 0, 6, 0, none, none, none, none, 2, 0, 4, 0, user, 0, 0, 0, 4, 0, 4, 0, none, none, none, none,
			0x10, 0, 4, 0, none, none, none, none, 0x20, 0, 4, 0, none, none, none, none}
	}
	const access = "system.posix_acl_access"
	root := smalldisk.Ext4(t, "16M")
	inShell(t, root, "touch with without")
	must.NoError(t, unix.Setxattr(filepath.Join(root, "with"), access, aclFor(7), 0))
	must.NoError(t, unix.Setxattr(root, "system.posix_acl_default", aclFor(9), 0))
	must.NoError(t, copyOver(t, makeTree(t, map[string]string{"with": "x", "without": "x", "new": "x"}), root))
	for name, want := range map[string]byte{"with": 7, "without": 0, "new": 9} {
		acl := make([]byte, len(aclFor(0)))
		_, _ = unix.Getxattr(filepath.Join(root, name), access, acl) // a file without an ACL leaves zeros
		if got := acl[16]; got != want {
			t.Errorf("the ACL of %s names user %d, want %d", name, got, want)
		}
	}
}

func TestReaderOfAHostFileKeepsItsOldContent(t *testing.T) {
	root := makeTree(t, map[string]string{"script": "old"})
	reader := must.Value(os.Open(filepath.Join(root, "script")))
	defer reader.Close()
	tree := makeTree(t, map[string]string{"script": "new"})
	must.NoError(t, os.MkdirAll(filepath.Join(step.StagingDir(step.Tree{Dir: tree}, root), "script"), 0o700)) // left by a crash
	must.NoError(t, copyOver(t, tree, root))
	if got, _ := bufio.NewReader(reader).ReadString(0); got != "old" || inShell(t, root, "ls -A") != "script" {
		t.Errorf("the reader got %q, and the host has %q", got, inShell(t, root, "ls -A"))
	}
	assertContent(t, root, "script", "new")
}

func TestHostFilesGetTheModesOfTheImage(t *testing.T) {
	dir, root := t.TempDir(), t.TempDir()
	inShell(t, dir, `mkdir -p image/spool; touch image/spool/open image/spool/changed; chmod 1777 image/spool; chmod 666 image/spool/*
		cp -a image copy; chmod -R go-w copy; chmod 600 copy/spool/changed; touch copy/added; chmod 640 copy/added`)
	host := must.Value(hostfs.Open(root))
	defer host.Close()
	must.NoError(t, step.CopyTree(t.Context(), step.Tree{Dir: filepath.Join(dir, "copy"), Original: filepath.Join(dir, "image")}, host))
	if got := inShell(t, root, "echo $(stat -c %a spool spool/open spool/changed added)"); got != "1777 666 600 640" {
		t.Errorf("got the modes %s", got)
	}
}
