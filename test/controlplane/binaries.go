package controlplane

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/cache"
	"github.com/fettle-dev/fettle/test/conda"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

const (
	// packagedKubernetes is the newest version in conda-forge.
	packagedKubernetes = "1.34.3"

	// OldestKubernetes is the oldest version that the README claims.
	OldestKubernetes = "1.32"
	// OldestHelm is the oldest version that the README claims.
	OldestHelm = "3.19"
)

// components are the Kubernetes binaries that the tests use.
var components = []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kube-proxy", "kubectl"}

// Binaries returns the directory that contains etcd and the Kubernetes components. Outside the full tier, Kubernetes comes
// from conda-forge if possible. Otherwise it is the newest version, which binaries/go.mod pins. Before it compiles
// anything, Binaries writes a message to log.
func Binaries(ctx context.Context, log io.Writer) (string, error) {
	if tier.FullSelected() {
		return newestBinaries(ctx, log)
	}
	packaged, err := conda.Install(ctx, "kubernetes-server="+packagedKubernetes, "kubernetes-client="+packagedKubernetes)
	if err != nil {
		if !errors.Is(err, conda.ErrNoMicromamba) {
			fmt.Fprintf(log, "using the compiled Kubernetes instead: %v\n", err)
		}
		return newestBinaries(ctx, log)
	}
	return withEtcd(ctx, log, packaged)
}

// NeedsNewest skips the test unless Binaries returns the newest Kubernetes.
func NeedsNewest(t testing.TB) {
	t.Helper()
	tier.Integration(t)
	dir, err := Binaries(t.Context(), os.Stderr)
	if err != nil {
		t.Fatal(err)
	}
	if !isNewest(dir) {
		t.Skipf("needs a newer Kubernetes than %s; run it with: make test-full", packagedKubernetes)
	}
}

// IsNewest reports whether the control plane runs the newest Kubernetes.
func (c *ControlPlane) IsNewest() bool { return isNewest(c.binaries) }

func isNewest(binaries string) bool {
	return strings.HasPrefix(filepath.Base(binaries), compiledPrefix)
}

// OldestBinaries returns a directory for Options.Binaries with the oldest supported Kubernetes. It also holds the oldest
// supported helm. The test is skipped if micromamba is not installed.
func OldestBinaries(t testing.TB) string {
	t.Helper()
	packaged := conda.ForTest(t, "kubernetes-server="+OldestKubernetes, "kubernetes-client="+packagedKubernetes, "kubernetes-helm="+OldestHelm)
	dir, err := withEtcd(t.Context(), os.Stderr, packaged)
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// compiledPrefix starts the name of a directory with the compiled Kubernetes.
const compiledPrefix = "compiled-"

func newestBinaries(ctx context.Context, log io.Writer) (string, error) {
	var packages []string
	for _, component := range components {
		packages = append(packages, "k8s.io/kubernetes/cmd/"+component)
	}
	compiled, err := compile(ctx, log, "kubernetes", "k8s.io/kubernetes", packages...)
	if err != nil {
		return "", err
	}
	return link(ctx, log, compiledPrefix+filepath.Base(compiled), compiled)
}

// withEtcd is link for the result of conda.Install.
func withEtcd(ctx context.Context, log io.Writer, packaged string) (string, error) {
	return link(ctx, log, filepath.Base(filepath.Dir(filepath.Dir(packaged))), packaged)
}

// link returns a directory with links to etcd and to the binaries in kubernetes. etcd is always compiled: the versions of
// Debian and conda-forge lack the progress notifications that the API server needs for consistent lists from its cache.
func link(ctx context.Context, log io.Writer, name, kubernetes string) (string, error) {
	const etcdModule = "go.etcd.io/etcd/server/v3"
	etcd, err := compile(ctx, log, "etcd", etcdModule, etcdModule)
	if err != nil {
		return "", err
	}
	return cache.Get(ctx, "controlplane", name+"_"+filepath.Base(etcd), func(_ context.Context, dir string) error {
		entries, err := os.ReadDir(kubernetes)
		if err != nil {
			return fmt.Errorf("list the Kubernetes binaries: %w", err)
		}
		targets := map[string]string{"etcd": filepath.Join(etcd, "server")} // go names a binary after its package
		for _, entry := range entries {
			targets[entry.Name()] = filepath.Join(kubernetes, entry.Name())
		}
		for name, target := range targets {
			relative, err := filepath.Rel(dir, target) // the cache may be moved, or restored at another path
			if err != nil {
				return err
			}
			if err := os.Symlink(relative, filepath.Join(dir, name)); err != nil {
				return err
			}
		}
		return nil
	})
}

// compile returns a directory with the binaries of a module, in the version that binaries/go.mod pins.
func compile(ctx context.Context, log io.Writer, name, module string, packages ...string) (string, error) {
	return programs.Pinned{Name: name, Dir: "test/controlplane/binaries", Module: module}.Compile(ctx, log, packages...)
}
