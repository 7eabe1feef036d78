package realnodes

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"

	resourcev1 "k8s.io/api/resource/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/test/programs"
)

var draDriver = programs.Pinned{Name: "nvidia-dra-driver", Dir: "test/realnodes/dra/pinned", Module: "sigs.k8s.io/dra-driver-nvidia-gpu", LoadsNVML: true}

const (
	// DRARelease is the name of the DRA driver's chart, Helm release and namespace.
	DRARelease = "dra-driver-nvidia-gpu"

	draRepository = Registry + "/" + DRARelease
)

// draDriverFiles returns the paths of the driver's kubelet plugin and of its source. It needs the network unless they are cached.
func draDriverFiles(ctx context.Context) (plugin, source string, err error) {
	binaries, err := draDriver.Compile(ctx, os.Stderr, draDriver.Module+"/cmd/gpu-kubelet-plugin")
	if err != nil {
		return "", "", err
	}
	source, err = draDriver.Source(ctx)
	return filepath.Join(binaries, "gpu-kubelet-plugin"), source, err
}

func (c *Cluster) installDRADriver(ctx context.Context) error {
	plugin, source, err := draDriverFiles(ctx)
	if err != nil {
		return err
	}
	// The runtime calls this hook to link the driver's libraries in a container. No workload here loads them.
	hook := c.dir.Join("nvidia-cdi-hook")
	if err := os.WriteFile(hook, []byte("#!/bin/sh\n"), 0o700); err != nil {
		return fmt.Errorf("write the hook of the DRA driver: %w", err)
	}
	prestart := filepath.Join(source, "hack/kubelet-plugin-prestart.sh")
	usedByPrestart := []string{"bash", "basename", "date", "env", "find", "head", "ln", "ls", "sleep"}
	if err := c.pushLinked(ctx, draRepository+":1", append([]string{plugin, hook, prestart}, usedByPrestart...)...); err != nil {
		return err
	}
	if err := copyChart(filepath.Join(source, "deployments/helm", DRARelease), c.dir.Join(DRARelease)); err != nil {
		return fmt.Errorf("copy the chart of the DRA driver: %w", err)
	}
	return c.UpgradeDRADriver(ctx, "--install", "--create-namespace", "--set=image.repository="+draRepository, "--set-string=image.tag=1",
		"--set=gpuResourcesEnabledOverride=true", "--set=resources.computeDomains.enabled=false")
}

// copyChart leaves out the chart's required version of Kubernetes, because the compiled API server reports v0.0.0.
func copyChart(from, to string) error {
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		return err
	}
	path := filepath.Join(to, "Chart.yaml")
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return os.WriteFile(path, regexp.MustCompile(`(?m)^kubeVersion:.*$`).ReplaceAll(text, nil), 0o600)
}

// UpgradeDRADriver runs `helm upgrade` for the DRA driver with further flags. It keeps the other values, and does not wait for pods.
func (c *Cluster) UpgradeDRADriver(ctx context.Context, flags ...string) error {
	args := []string{"upgrade", DRARelease, c.dir.Join(DRARelease), "--namespace=" + DRARelease, "--reuse-values", "--kubeconfig=" + c.ControlPlane.Kubeconfig()}
	helm := exec.CommandContext(ctx, c.Program("tools/helm"), append(args, flags...)...)
	helm.Env = append(os.Environ(), "KUBECACHEDIR="+c.dir.Join("helm-cache"))
	if out, err := helm.CombinedOutput(); err != nil {
		return fmt.Errorf("helm upgrade %s: %w\n%s", DRARelease, err, out)
	}
	return nil
}

// publishedGPUs returns the number of devices in the ResourceSlices of a node.
func (c *Cluster) publishedGPUs(ctx context.Context, n *Node) (gpus int64, err error) {
	var list resourcev1.ResourceSliceList
	err = c.Client.List(ctx, &list, client.MatchingFields{resourcev1.ResourceSliceSelectorNodeName: n.Name})
	for _, slice := range list.Items {
		gpus += int64(len(slice.Spec.Devices))
	}
	return gpus, err
}
