package controlplane

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"

	"github.com/fettle-dev/fettle/test/cache"
)

// components lists the binaries and their packages, which are built in the module in binaries/.
var components = []struct{ name, pkg string }{
	{"etcd", "go.etcd.io/etcd/server/v3"},
	{"kube-apiserver", "k8s.io/kubernetes/cmd/kube-apiserver"},
	{"kube-controller-manager", "k8s.io/kubernetes/cmd/kube-controller-manager"},
	{"kube-scheduler", "k8s.io/kubernetes/cmd/kube-scheduler"},
	{"kubelet", "k8s.io/kubernetes/cmd/kubelet"},
	{"kube-proxy", "k8s.io/kubernetes/cmd/kube-proxy"},
	{"kubectl", "k8s.io/kubernetes/cmd/kubectl"},
}

// Binaries returns the directory that contains etcd and the Kubernetes binaries (kube-apiserver,
// kube-controller-manager, kube-scheduler, kubelet, kube-proxy, kubectl). If the pinned versions are not cached, it
// builds them and writes its progress to log. The build takes about 11 minutes on two cores.
func Binaries(ctx context.Context, log io.Writer) (string, error) {
	root, err := RepoRoot()
	if err != nil {
		return "", err
	}
	module := filepath.Join(root, "test", "controlplane", "binaries")
	key, err := versionKey(filepath.Join(module, "go.mod"))
	if err != nil {
		return "", err
	}
	return cache.Get(ctx, "controlplane", key, func(ctx context.Context, dir string) error {
		_, _ = fmt.Fprintf(log, "building etcd and the Kubernetes binaries, %s (first use only; about 11 minutes on two cores)\n", key)
		for _, program := range components {
			_, _ = fmt.Fprintf(log, "  %s\n", program.name)
			// As in the Makefile, -dwarf=false and GOGC shorten the build.
			cmd := exec.CommandContext(ctx, "go", "build", "-trimpath", "-gcflags=all=-dwarf=false", "-ldflags=-s -w", "-o", filepath.Join(dir, program.name), program.pkg)
			cmd.Dir, cmd.Stdout, cmd.Stderr = module, log, log
			cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOWORK=off", "GOFLAGS=", "GOGC=400")
			if err := cmd.Run(); err != nil {
				return fmt.Errorf("build %s in %s: %w", program.pkg, module, errors.Join(err, ctx.Err()))
			}
		}
		return nil
	})
}

var (
	kubernetesVersion = regexp.MustCompile(`(?m)^(?:require)?\s*k8s\.io/kubernetes (v\S+)`)
	etcdVersion       = regexp.MustCompile(`(?m)^(?:require)?\s*go\.etcd\.io/etcd/server/v3 (v\S+)`)
)

func versionKey(gomod string) (string, error) {
	text, err := os.ReadFile(gomod)
	if err != nil {
		return "", fmt.Errorf("read pinned versions: %w", err)
	}
	kubernetes, etcd := kubernetesVersion.FindSubmatch(text), etcdVersion.FindSubmatch(text)
	if kubernetes == nil || etcd == nil {
		return "", fmt.Errorf("read pinned versions: %s must require k8s.io/kubernetes and go.etcd.io/etcd/server/v3", gomod)
	}
	return fmt.Sprintf("kubernetes-%s-etcd-%s", kubernetes[1], etcd[1]), nil
}
