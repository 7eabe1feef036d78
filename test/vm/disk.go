package vm

import (
	"context"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/fettle-dev/fettle/test/cache"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/debian"
)

// guestFiles are copied unchanged into the Debian root.
//
//go:embed all:guest
var guestFiles embed.FS

// diskSize is the disk size in the guest, in bytes. The file is sparse.
const diskSize = 8 << 30

// packages are installed in addition to Debian's minimal base. The cloud kernel has neither IPMI nor soft RoCE.
var packages = []string{
	"systemd", "systemd-sysv", "udev", "dbus", "kmod", "procps", "iproute2", "mount", "util-linux", "e2fsprogs", "mdadm", "ca-certificates",
	"linux-image-amd64", "initramfs-tools", "qemu-guest-agent",
	"containerd", "runc", "containernetworking-plugins", "iptables", "nftables", "conntrack", "ipset",
}

// installArguments keep the kernel's package from building an initramfs with all modules. finishScript builds a small one.
var installArguments = append(debian.Arguments(packages), "--dpkgopt=path-exclude=/etc/kernel/postinst.d/initramfs-tools")

// nodeBinaries are the Kubernetes binaries that run in the guest.
var nodeBinaries = []string{"kubelet", "kube-proxy"}

// finishScript runs in the new root.
const finishScript = `
systemctl --quiet enable systemd-networkd nftables containerd vm-seed vm-images kubelet kube-proxy
systemctl --quiet mask apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer e2scrub_all.timer e2scrub_reap.service fstrim.timer getty@tty1.service
update-initramfs -c -k "$(ls /lib/modules)"
mkdir -p /var/log/journal # kept over reboots
rm -rf /etc/machine-id /var/lib/dbus/machine-id
: > /etc/machine-id
`

// disk holds the paths of the cached, read-only files of a VM.
type disk struct{ root, kernel, initrd string }

// BuildDisk builds the disk that all VMs share, unless it is cached. New does the same on first use.
func BuildDisk(ctx context.Context) error {
	_, err := findDisk(ctx)
	return err
}

// findDisk returns the disk, and builds it if it is not cached.
func findDisk(ctx context.Context) (disk, error) {
	if err := requirePrograms(); err != nil {
		return disk{}, err
	}
	binaries, err := controlplane.Binaries(ctx, os.Stderr)
	if err != nil {
		return disk{}, err
	}
	key, err := diskKey(binaries)
	if err != nil {
		return disk{}, err
	}
	dir, err := cache.Get(ctx, "vm", key, func(ctx context.Context, dir string) error {
		fmt.Fprintf(os.Stderr, "building the VM disk, %s (first use only; about a minute)\n", key)
		return writeDisk(ctx, dir, binaries)
	})
	if err != nil {
		return disk{}, err
	}
	return diskIn(dir), nil
}

func diskIn(dir string) disk {
	return disk{root: filepath.Join(dir, "root.ext4"), kernel: filepath.Join(dir, "vmlinuz"), initrd: filepath.Join(dir, "initrd")}
}

// diskKey returns the cache key: the versions in the name of binaries, and a hash of all other inputs of the disk.
func diskKey(binaries string) (string, error) {
	recipe := fmt.Sprintln(installArguments, nodeBinaries, finishScript, diskSize)
	err := fs.WalkDir(guestFiles, "guest", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := guestFiles.ReadFile(path)
		recipe += fmt.Sprintf("%s %q\n", path, content)
		return err
	})
	if err != nil {
		return "", fmt.Errorf("read guest files: %w", err)
	}
	hash := sha256.Sum256([]byte(recipe))
	return debian.Release + "-" + filepath.Base(binaries) + "-" + hex.EncodeToString(hash[:6]), nil
}

func writeDisk(ctx context.Context, dir, binaries string) error {
	root, made := filepath.Join(dir, "root"), diskIn(dir)
	if err := debian.Install(ctx, root, installArguments...); err != nil {
		return err
	}
	guest, err := fs.Sub(guestFiles, "guest")
	if err != nil {
		return fmt.Errorf("read guest files: %w", err)
	}
	if err := copyInto(guest, root); err != nil {
		return err
	}
	for _, name := range nodeBinaries {
		if err := command(ctx, "install", filepath.Join(binaries, name), filepath.Join(root, "usr/local/bin", name)); err != nil {
			return err
		}
	}
	if err := command(ctx, "chroot", root, "sh", "-euc", finishScript); err != nil {
		return err
	}
	for pattern, target := range map[string]string{"vmlinuz-*": made.kernel, "initrd.img-*": made.initrd} {
		found, err := filepath.Glob(filepath.Join(root, "boot", pattern))
		if err != nil || len(found) != 1 {
			return fmt.Errorf("find guest kernel: %d files match boot/%s, want 1", len(found), pattern)
		}
		if err := os.Rename(found[0], target); err != nil {
			return fmt.Errorf("extract guest kernel: %w", err)
		}
	}
	if err := createSparseFile(made.root, diskSize); err != nil {
		return err
	}
	if err := command(ctx, "mkfs.ext4", "-q", "-L", "root", "-d", root, made.root); err != nil {
		return err
	}
	if err := os.RemoveAll(root); err != nil {
		return fmt.Errorf("remove unpacked root: %w", err)
	}
	return nil
}

// copyInto copies files into root. It replaces existing files and symlinks (/etc/resolv.conf may be a symlink).
func copyInto(files fs.FS, root string) error {
	return fs.WalkDir(files, ".", func(path string, entry fs.DirEntry, err error) error {
		target := filepath.Join(root, path)
		switch {
		case err != nil:
			return err
		case entry.IsDir():
			return os.MkdirAll(target, 0o755)
		}
		content, err := fs.ReadFile(files, path)
		if err != nil {
			return err
		}
		if err := os.RemoveAll(target); err != nil {
			return err
		}
		return os.WriteFile(target, content, 0o644)
	})
}

func createSparseFile(path string, size int64) error {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
	if err != nil {
		return fmt.Errorf("create %s: %w", path, err)
	}
	if err := errors.Join(file.Truncate(size), file.Close()); err != nil {
		return fmt.Errorf("create %s: %w", path, err)
	}
	return nil
}

// command runs a binary and waits for it. If it fails, the error includes the end of its output.
func command(ctx context.Context, name string, args ...string) error {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Env = append(os.Environ(), "DEBIAN_FRONTEND=noninteractive", "LC_ALL=C", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin")
	printed, err := cmd.CombinedOutput()
	if err != nil {
		const limit = 4096
		return fmt.Errorf("%s: %w\n%s", name, errors.Join(err, ctx.Err()), printed[max(0, len(printed)-limit):])
	}
	return nil
}

// debianPackages maps each required binary to the Debian package that provides it.
var debianPackages = map[string]string{
	"mmdebstrap": "mmdebstrap", "unshare": "util-linux", "mkfs.ext4": "e2fsprogs",
	"qemu-system-x86_64": "qemu-system-x86", "qemu-img": "qemu-utils",
}

func requirePrograms() error {
	var errs []error
	if os.Geteuid() != 0 {
		errs = append(errs, errors.New("virtual machines need root, because mmdebstrap uses chroot"))
	}
	for _, name := range slices.Sorted(maps.Keys(debianPackages)) {
		if _, err := exec.LookPath(name); err != nil {
			errs = append(errs, fmt.Errorf("virtual machines need %s: apt-get install %s: %w", name, debianPackages[name], err))
		}
	}
	return errors.Join(errs...)
}
