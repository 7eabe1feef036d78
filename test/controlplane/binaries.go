package controlplane

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"

	"github.com/fettle-dev/fettle/test/cache"
	"github.com/fettle-dev/fettle/test/programs"
)

// components are the packages of the binaries, which are built in the module in binaries/.
var components = []string{
	"go.etcd.io/etcd/server/v3",
	"k8s.io/kubernetes/cmd/kube-apiserver",
	"k8s.io/kubernetes/cmd/kube-controller-manager",
	"k8s.io/kubernetes/cmd/kube-scheduler",
	"k8s.io/kubernetes/cmd/kubelet",
	"k8s.io/kubernetes/cmd/kube-proxy",
	"k8s.io/kubernetes/cmd/kubectl",
}

// Binaries returns the directory that contains etcd and the Kubernetes binaries (kube-apiserver,
// kube-controller-manager, kube-scheduler, kubelet, kube-proxy, kubectl). If the pinned versions are not cached, it
// builds them and writes a message to log.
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
		_, _ = fmt.Fprintf(log, "building etcd and the Kubernetes binaries, %s (first use only; several minutes)\n", key)
		if err := programs.Go(ctx, module, "build", append([]string{"-o", dir}, components...)...); err != nil {
			return err
		}
		return os.Rename(filepath.Join(dir, "server"), filepath.Join(dir, "etcd")) // go names a binary after its package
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
