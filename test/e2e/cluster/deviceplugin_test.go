package cluster

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/realnodes"
)

func withheldGPU(c cluster) {
	n := c.Nodes[0]
	pods := c.startJobs("long", 1, corev1.RestartPolicyNever)
	must.NoError(c.t, n.GPUs.ReportContainedError(c.t.Context(), c.gpuOf(pods[0])))
	c.logAndAwait("the shortage", c.Offers(n, realnodes.GPUsPerNode-1))
	c.logAndAwait("the repair to wait", c.maintenanceIs(n, fettlev1alpha1.MaintenanceWaiting))
	c.logAndAwait("status to show the shortage", c.prints("kubectl fettle status", n.Name, "7 of 8"))
	c.expect(c.Offers(n, realnodes.GPUsPerNode-1))
	c.expect(c.inService)
	c.expect(c.undisturbed(pods))

	c.finishJobs(pods)
	c.logAndAwait("the repair", c.maintenanceIs(n, fettlev1alpha1.MaintenanceSucceeded), c.Offers(n, realnodes.GPUsPerNode), c.inService)
	c.assertBoots(n, 1)
}

// packageCrashesPlugin needs two nodes. The bad driver fails a call that the plugin makes and the agent does not.
func packageCrashesPlugin(c cluster) {
	c.applyDriver("1.0.0", "nvmlDeviceGetMinorNumber 0")
	c.logAndAwait("the good driver", c.rolloutIs("driver", nodewrightv1alpha1.StatusComplete), c.inService)

	c.applyDriver("2.0.0", "nvmlDeviceGetMinorNumber 999")
	var failed, spared *realnodes.Node
	c.logAndAwait("a node to lose its GPUs", func(ctx context.Context) error {
		for i, n := range c.Nodes {
			if c.Offers(n, 0)(ctx) == nil {
				failed, spared = n, c.Nodes[1-i]
				return nil
			}
		}
		return errors.New("every node offers GPUs")
	})
	c.logAndAwait("the rollout to fail", c.rolloutIs("driver", nodewrightv1alpha1.StatusErroring))
	c.expect(c.prints("kubectl fettle why "+failed.Name, "driver", "device plugin"))
	c.expect(c.TakesPods(failed.Name, false))
	c.expect(c.only(spared).inService)

	c.run("kubectl fettle rollback driver --yes")
	c.logAndAwait("the rollback", c.rolloutIs("driver", nodewrightv1alpha1.StatusComplete), c.inService, c.Offers(failed, realnodes.GPUsPerNode))
	c.assertBoots(failed, 4)
	c.assertBoots(spared, 2)
}

// applyDriver rolls out a package that adds a line to the scenario of the simulated driver, and reboots.
func (c cluster) applyDriver(version, scenario string) {
	c.t.Helper()
	const image = realnodes.Registry + "/driver"
	files, archive := c.t.TempDir(), filepath.Join(c.t.TempDir(), "driver.tar")
	c.run("cp -r test/e2e/cluster/testdata/driver/. " + files + "; sed -i s/1.0.0/" + version + "/ " + files + "/config.json")
	c.run("bin/tools/image --output " + archive + " --tag " + image + ":" + version + " --folder " + files + "=/skyhook-package")
	must.NoError(c.t, c.Push(c.t.Context(), archive, image+":"+version))
	c.run("kubectl apply --filename=" + c.manifest(fmt.Sprintf(`apiVersion: nodewright.nvidia.com/v1alpha1
kind: NodeWright
metadata: {name: driver}
spec:
  nodeSelectors: %s
  packages:
    driver:
      image: %s
      version: %s
      env: [{name: SCENARIO, value: %q}]
      interrupt: {type: reboot}
`, selectorOf(c.Nodes...), image, version, scenario)))
}
