package controlplane

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/fettle-dev/fettle/test/cache"
	"github.com/fettle-dev/fettle/test/tier"
)

// The oldest versions that the README claims.
const (
	OldestKubernetes = "1.32"
	OldestHelm       = "3.19"
)

// OldestBinaries returns a directory for Options.Binaries with the oldest supported Kubernetes. It also holds the oldest
// supported helm. Both come from conda-forge, because a second build of Kubernetes would take several minutes. The test
// is skipped if micromamba is not installed.
func OldestBinaries(t testing.TB) string {
	t.Helper()
	tier.Integration(t)
	if _, err := exec.LookPath("micromamba"); err != nil {
		t.Skipf("needs micromamba to install Kubernetes %s and Helm %s", OldestKubernetes, OldestHelm)
	}
	current, err := Binaries(t.Context(), os.Stderr)
	if err != nil {
		t.Fatal(err)
	}
	key := fmt.Sprintf("kubernetes-%s-helm-%s-with-%s", OldestKubernetes, OldestHelm, filepath.Base(current))
	dir, err := cache.Get(t.Context(), "oldest", key, func(ctx context.Context, dir string) error {
		env := filepath.Join(dir, "env")
		out, err := exec.CommandContext(ctx, "micromamba", "create", "--quiet", "--yes", "--prefix", env, "--channel", "conda-forge",
			"kubernetes-server="+OldestKubernetes, "kubernetes-helm="+OldestHelm).CombinedOutput()
		if err != nil {
			return fmt.Errorf("micromamba create: %w\n%s", err, out)
		}
		for _, program := range []string{"etcd", "kubectl"} {
			if err := os.Symlink(filepath.Join(current, program), filepath.Join(env, "bin", program)); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "env", "bin")
}
