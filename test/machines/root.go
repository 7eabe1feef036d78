package machines

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/fettle-dev/fettle/test/cache"
	"github.com/fettle-dev/fettle/test/debian"
)

// The definition of the root file system. Any change creates a new cache entry.
var (
	packages = []string{"systemd", "systemd-sysv", "dbus", "procps", "iproute2", "ca-certificates", "kmod"}
	// masked lists the units that would start background work or use the network at unpredictable times.
	masked = []string{"apt-daily.timer", "apt-daily-upgrade.timer", "dpkg-db-backup.timer", "e2scrub_all.timer", "fstrim.timer"}
	// removed lists the files that must differ between machines or are not needed.
	removed = []string{"etc/machine-id", "var/lib/dbus/machine-id", "etc/hostname"}
	// dirs lists the directories to create. This one makes the journal persistent.
	dirs = []string{"var/log/journal"}
)

// Root returns the directory of the root file system with the extra packages, which is shared and must not be modified. If
// it is not cached, Root writes a message to log and builds it from the Debian archive.
func Root(ctx context.Context, log io.Writer, extra ...string) (string, error) {
	arguments := debian.Arguments(slices.Concat(packages, extra))
	return cache.Get(ctx, "machines", rootKey(arguments), func(ctx context.Context, dir string) error {
		if err := requirePrograms("mmdebstrap"); err != nil {
			return err
		}
		_, _ = fmt.Fprintf(log, "building a root file system for machines, Debian %s (first use only)\n", debian.Release)
		if err := debian.Install(ctx, dir, arguments...); err != nil {
			return err
		}
		return finishRoot(dir)
	})
}

func rootKey(arguments []string) string {
	recipe := strings.Join(slices.Concat(arguments, masked, removed, dirs), ",")
	return fmt.Sprintf("debian-%s-%.4x", debian.Release, sha256.Sum256([]byte(recipe)))
}

func finishRoot(dir string) error {
	for _, pattern := range removed {
		paths, err := filepath.Glob(filepath.Join(dir, pattern))
		if err != nil {
			return fmt.Errorf("remove files from root file system: %w", err)
		}
		for _, path := range paths {
			if err := os.RemoveAll(path); err != nil {
				return fmt.Errorf("remove files from root file system: %w", err)
			}
		}
	}
	for _, unit := range masked {
		if err := os.Symlink("/dev/null", filepath.Join(dir, "etc/systemd/system", unit)); err != nil {
			return fmt.Errorf("mask unit in root file system: %w", err)
		}
	}
	for _, name := range dirs {
		if err := os.MkdirAll(filepath.Join(dir, name), 0o755); err != nil {
			return fmt.Errorf("create directory in root file system: %w", err)
		}
	}
	return nil
}

// debianPackages maps each required binary to the Debian package that provides it.
var debianPackages = map[string]string{
	"mmdebstrap": "mmdebstrap", "systemd-nspawn": "systemd-container",
	"unshare": "util-linux", "nsenter": "util-linux",
}

func requirePrograms(names ...string) error {
	var errs []error
	if os.Geteuid() != 0 {
		errs = append(errs, errors.New("machines need root"))
	}
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			errs = append(errs, fmt.Errorf("machines need %s: apt-get install %s: %w", name, debianPackages[name], err))
		}
	}
	return errors.Join(errs...)
}
