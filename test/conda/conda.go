// Package conda installs programs from conda-forge with micromamba. A download takes seconds, and compiling the same
// programs takes minutes. Users may lack micromamba, so every caller needs another way, or reports a skipped test.
package conda

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/cache"
	"github.com/fettle-dev/fettle/test/tier"
)

// ErrNoMicromamba is the error of Install on a host without micromamba.
var ErrNoMicromamba = errors.New("micromamba is not installed")

// Install returns the directory with the binaries of the packages, which are given as NAME=VERSION. It is cached, and the
// caller must not change it.
func Install(ctx context.Context, packages ...string) (string, error) {
	if _, err := exec.LookPath("micromamba"); err != nil {
		return "", ErrNoMicromamba
	}
	key := strings.ReplaceAll(strings.Join(packages, "_"), "=", "-")
	dir, err := cache.Get(ctx, "conda", key, func(ctx context.Context, dir string) error {
		args := []string{"create", "--quiet", "--yes", "--prefix", filepath.Join(dir, "env"), "--override-channels", "--channel", "conda-forge"}
		if out, err := exec.CommandContext(ctx, "micromamba", append(args, packages...)...).CombinedOutput(); err != nil {
			return fmt.Errorf("install %s from conda-forge: %w\n%s", strings.Join(packages, ", "), err, out)
		}
		return nil
	})
	if err != nil {
		return "", err
	}
	return filepath.Join(dir, "env", "bin"), nil
}

// ForTest is Install for a test that has no other source of the programs. It skips the test on a host without micromamba.
func ForTest(t testing.TB, packages ...string) string {
	t.Helper()
	tier.Integration(t)
	dir, err := Install(t.Context(), packages...)
	if errors.Is(err, ErrNoMicromamba) {
		t.Skipf("needs micromamba to install %s", strings.Join(packages, ", "))
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}
