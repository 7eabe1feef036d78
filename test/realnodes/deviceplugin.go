package realnodes

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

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

func (c *Cluster) installDevicePlugin(ctx context.Context) error {
	binary, manifest, err := devicePluginFiles(ctx)
	if err != nil {
		return err
	}
	if err := c.pushLinked(ctx, devicePluginImage, binary); err != nil {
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
	return c.ControlPlane.Apply(ctx, manifest)
}

// allocatableGPUs returns the number of GPUs that the plugin offers on a node.
func (c *Cluster) allocatableGPUs(ctx context.Context, n *Node) (int64, error) {
	node, err := c.GetNode(ctx, n.Name)
	if err != nil {
		return 0, err
	}
	gpus := node.Status.Allocatable["nvidia.com/gpu"]
	return gpus.Value(), nil
}
