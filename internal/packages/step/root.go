package step

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// imageRoot builds a root file system from an unpacked image. Writes go to a tmpfs, the host is mounted at /root, and
// /proc, /sys, /dev and /run are the host's. The mounts are in a new namespace of the calling thread and its children,
// so the thread must be locked. remove deletes the temporary directory from the host, and must be called even after an
// error.
func imageRoot(image string) (root string, remove func(), err error) {
	nothing := func() {}
	if err := unix.Unshare(unix.CLONE_FS | unix.CLONE_NEWNS); err != nil {
		return "", nothing, fmt.Errorf("set up image root: unshare mounts: %w", err)
	}
	// The step sees what the host mounts later, such as a driver container that it waits for. Its own mounts stay private.
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, ""); err != nil {
		return "", nothing, fmt.Errorf("set up image root: make mounts private: %w", err)
	}
	scratch, err := os.MkdirTemp("/run", "fettle-step-")
	if err != nil {
		return "", nothing, fmt.Errorf("set up image root: %w", err)
	}
	remove = func() {
		_ = unix.Unmount(scratch, unix.MNT_DETACH) // mounted only in this namespace
		_ = os.Remove(scratch)                     // empty, in RAM, and not shared
	}
	root = filepath.Join(scratch, "root")
	if err := mountRoot(image, scratch, root); err != nil {
		return "", remove, fmt.Errorf("set up image root: %w", err)
	}
	return root, remove, nil
}

func mountRoot(image, scratch, root string) error {
	if err := unix.Mount("tmpfs", scratch, "tmpfs", 0, "mode=0700"); err != nil {
		return fmt.Errorf("mount tmpfs: %w", err)
	}
	upper, work := filepath.Join(scratch, "upper"), filepath.Join(scratch, "work")
	for _, dir := range []string{upper, work, root} {
		if err := os.Mkdir(dir, 0o755); err != nil {
			return err
		}
	}
	if err := copyNetworkFiles(upper); err != nil {
		return err
	}
	if err := unix.Mount("overlay", root, "overlay", 0, "lowerdir="+image+",upperdir="+upper+",workdir="+work); err != nil {
		return fmt.Errorf("mount overlay: %w", err)
	}
	for _, bind := range []struct{ from, at string }{{"/", "root"}, {"/proc", "proc"}, {"/sys", "sys"}, {"/dev", "dev"}, {"/run", "run"}} {
		target := filepath.Join(root, bind.at)
		if err := os.MkdirAll(target, 0o755); err != nil {
			return err
		}
		if err := unix.Mount(bind.from, target, "", unix.MS_BIND|unix.MS_REC, ""); err != nil {
			return fmt.Errorf("bind %s: %w", bind.from, err)
		}
	}
	return nil
}

// copyNetworkFiles gives an image the files that a container runtime provides to a pod in the host's network. It writes
// them to the upper directory of the overlay, where no symlink of the image can redirect them.
func copyNetworkFiles(upper string) error {
	if err := os.Mkdir(filepath.Join(upper, "etc"), 0o755); err != nil {
		return err
	}
	for _, name := range []string{"/etc/resolv.conf", "/etc/hosts", "/etc/hostname"} {
		content, err := os.ReadFile(name)
		if err == nil {
			err = os.WriteFile(filepath.Join(upper, name), content, 0o644)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
