// Package debian installs a minimal Debian system into a directory, for the machines and VMs of the tests. It needs
// root, mmdebstrap and the Debian archive.
package debian

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
)

// Release is the Debian release that Install uses.
const Release = "bookworm"

// Arguments returns the options of mmdebstrap that determine the content of a system with these packages. A cache key
// must include them.
func Arguments(packages []string) []string {
	return []string{
		"--variant=minbase", "--include=" + strings.Join(packages, ","),
		"--hook-dir=/usr/share/mmdebstrap/hooks/merged-usr", // without it, Perl is installed to merge /usr
		"--dpkgopt=force-unsafe-io",
		`--customize-hook=rm "$1/etc/dpkg/dpkg.cfg.d/99mmdebstrap"`, // tests get dpkg's default options
	}
}

// Install runs mmdebstrap with the arguments. dir must be empty or absent.
func Install(ctx context.Context, dir string, arguments ...string) error {
	// In a private mount namespace, the mounts of mmdebstrap disappear even if it is killed.
	command := slices.Concat([]string{"--mount", "mmdebstrap", "--mode=root", "--format=directory"}, arguments, []string{Release, dir})
	out, err := exec.CommandContext(ctx, "unshare", command...).CombinedOutput()
	if err != nil {
		const limit = 4096
		return fmt.Errorf("install Debian %s in %s: %w\n%s", Release, dir, errors.Join(err, ctx.Err()), out[max(0, len(out)-limit):])
	}
	return nil
}
