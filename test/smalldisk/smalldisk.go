// Package smalldisk mounts file systems that a test can fill.
package smalldisk

import (
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/test/tier"
)

// Ext4 returns the mount point of a new ext4 file system, with a size such as 16M. Its unused and its preallocated blocks take no
// space on the host.
func Ext4(t testing.TB, size string) string {
	t.Helper()
	tier.Root(t)
	image, dir := filepath.Join(t.TempDir(), "disk"), t.TempDir()
	const script = `truncate --size="$1" "$2"; mkfs.ext4 -q -b 4096 -E lazy_journal_init=1 "$2"; mount -o loop,noinit_itable "$2" "$3"`
	if out, err := exec.CommandContext(t.Context(), "sh", "-ec", script, "sh", size, image, dir).CombinedOutput(); err != nil {
		t.Fatalf("mount ext4: %v: %s", err, out)
	}
	unmountAtEnd(t, dir)
	return dir
}

// Tmpfs returns the mount point of a new tmpfs with options such as size=1g. It takes memory only for what is written.
func Tmpfs(t testing.TB, options string) string {
	t.Helper()
	tier.Root(t)
	dir := t.TempDir()
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, options); err != nil {
		t.Fatalf("mount tmpfs: %v", err)
	}
	unmountAtEnd(t, dir)
	return dir
}

func unmountAtEnd(t testing.TB, dir string) {
	t.Cleanup(func() {
		if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
}
