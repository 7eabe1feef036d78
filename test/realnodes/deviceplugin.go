package realnodes

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/programs"
)

var devicePlugin = programs.Pinned{Name: "nvidia-device-plugin", Dir: "test/realnodes/pinned", Module: "github.com/NVIDIA/k8s-device-plugin", LoadsNVML: true}

const (
	devicePluginImage = Registry + "/k8s-device-plugin:1"

	// devicePluginPatch adapts NVIDIA's manifest. The mount stands in for NVIDIA's container runtime.
	devicePluginPatch = `spec:
  template:
    spec:
      nodeSelector: {nvidia.com/gpu.present: "true"}
      containers:
      - name: nvidia-device-plugin-ctr
        image: ` + devicePluginImage + `
        env: [{name: LD_LIBRARY_PATH, value: /driver}]
        volumeMounts: [{name: driver, mountPath: /driver, readOnly: true}]
      volumes: [{name: driver, hostPath: {path: ` + DriverDir + `}}]`

	// packDevicePlugin packs the binary $1 into the tarball $2, with the libraries that it links.
	packDevicePlugin = `bin/tools/image --output "$2" --tag ` + devicePluginImage + ` --file "$1=/nvidia-device-plugin" --entrypoint /nvidia-device-plugin \
	$(for library in $(ldd "$1" | grep -o '/[^ ]*'); do echo "--file $(readlink -f $library)=$library"; done)`
)

// devicePluginFiles returns the paths of the plugin and of its DaemonSet. It needs the network unless they are cached.
func devicePluginFiles(ctx context.Context) (binary, manifest string, err error) {
	binaries, err := devicePlugin.Compile(ctx, os.Stderr, devicePlugin.Module+"/cmd/nvidia-device-plugin")
	if err != nil {
		return "", "", err
	}
	source, err := devicePlugin.Source(ctx)
	return filepath.Join(binaries, "nvidia-device-plugin"), filepath.Join(source, "deployments/static/nvidia-device-plugin.yml"), err
}

// startDevicePlugin installs the plugin, and waits until all GPUs are allocatable.
func (c *Cluster) startDevicePlugin(ctx context.Context) error {
	binary, manifest, err := devicePluginFiles(ctx)
	if err != nil {
		return err
	}
	archive := c.dir.Join("device-plugin.tar")
	pack := exec.CommandContext(ctx, "sh", "-ec", packDevicePlugin, "sh", binary, archive)
	pack.Dir = c.Path(".")
	if out, err := pack.CombinedOutput(); err != nil {
		return fmt.Errorf("pack the device plugin: %w\n%s", err, out)
	}
	if err := c.Push(ctx, archive, devicePluginImage); err != nil {
		return err
	}
	patched, err := c.ControlPlane.Kubectl(ctx, "patch", "--local", "--filename="+manifest, "--patch="+devicePluginPatch, "--output=yaml")
	if err != nil {
		return err
	}
	manifest = c.dir.Join("device-plugin.yaml")
	if err := os.WriteFile(manifest, []byte(patched), 0o600); err != nil {
		return fmt.Errorf("write the manifest of the device plugin: %w", err)
	}
	if err := c.ControlPlane.Apply(ctx, manifest); err != nil {
		return err
	}
	var offers []func(context.Context) error
	for _, n := range c.Nodes {
		if n.GPUs != nil {
			offers = append(offers, c.Offers(n, GPUsPerNode))
		}
	}
	return await.Poll(ctx, "the device plugin", offers...)
}

// Offers returns a check that the node has this many allocatable GPUs.
func (c *Cluster) Offers(n *Node, gpus int64) func(context.Context) error {
	return func(ctx context.Context) error {
		node, err := c.GetNode(ctx, n.Name)
		if err != nil {
			return err
		}
		if got := node.Status.Allocatable["nvidia.com/gpu"]; got.Value() != gpus {
			return fmt.Errorf("node %s has %d allocatable GPUs, want %d", n.Name, got.Value(), gpus)
		}
		return nil
	}
}
