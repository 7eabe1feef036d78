package cluster

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/realnodes"
)

// rollOutBadDriver needs two nodes. It rolls out a good driver and then a bad one, and waits until that rollout fails. The bad
// driver fails a call that the device plugin and the DRA driver make, and the agent does not.
func (c cluster) rollOutBadDriver() (failed, spared *realnodes.Node) {
	c.applyDriver("1.0.0", "nvmlDeviceGetMinorNumber 0")
	c.logAndAwait("the good driver", c.rolloutIs("driver", nodewrightv1alpha1.StatusComplete), c.inService, c.offersAllGPUs)

	c.applyDriver("2.0.0", "nvmlDeviceGetMinorNumber 999")
	failed, spared = c.awaitOneOfTwo("a node to lose its GPUs", func(n *realnodes.Node) check { return c.Offers(n, 0) })
	c.logAndAwait("the rollout to fail", c.rolloutIs("driver", nodewrightv1alpha1.StatusErroring))
	c.expect(c.prints("kubectl fettle why "+failed.Name, "driver", "offers pods no GPUs"))
	c.expect(c.TakesPods(failed.Name, false))
	c.expect(c.only(spared).inService)
	return failed, spared
}

func (c cluster) rollBackDriver() {
	c.run("kubectl fettle rollback driver --yes")
	c.logAndAwait("the rollback", c.rolloutIs("driver", nodewrightv1alpha1.StatusComplete), c.inService, c.offersAllGPUs)
}

func (c cluster) offersAllGPUs(ctx context.Context) (err error) {
	for _, n := range c.Nodes {
		err = errors.Join(err, c.Offers(n, realnodes.GPUsPerNode)(ctx))
	}
	return err
}

// awaitOneOfTwo waits until a check holds for one of the two nodes. It returns that node first.
func (c cluster) awaitOneOfTwo(what string, holdsFor func(*realnodes.Node) check) (found, other *realnodes.Node) {
	c.t.Helper()
	c.logAndAwait(what, func(ctx context.Context) (err error) {
		for i, n := range c.Nodes {
			if err = holdsFor(n)(ctx); err == nil {
				found, other = n, c.Nodes[1-i]
				break
			}
		}
		return err
	})
	return found, other
}

// applyDriver rolls out a package that adds a line to the scenario of the simulated driver, and reboots.
func (c cluster) applyDriver(version, scenario string) {
	c.t.Helper()
	c.applyPackage("driver", version, fmt.Sprintf("{name: SCENARIO, value: %q}", scenario), "{type: reboot}")
}

// applyPackage rolls out a package of testdata with a NodeWright of the same name. variable and interrupt are YAML.
func (c cluster) applyPackage(name, version, variable, interrupt string) {
	c.t.Helper()
	image := realnodes.Registry + "/" + name
	files, archive := c.t.TempDir(), filepath.Join(c.t.TempDir(), "package.tar")
	c.run("cp -r test/e2e/cluster/testdata/" + name + "/. " + files + "; sed -i s/1.0.0/" + version + "/ " + files + "/config.json")
	c.run("bin/tools/image --output " + archive + " --tag " + image + ":" + version + " --folder " + files + "=/skyhook-package")
	must.NoError(c.t, c.Push(c.t.Context(), archive, image+":"+version))
	c.run("kubectl apply --filename=" + c.manifest(fmt.Sprintf(`apiVersion: nodewright.nvidia.com/v1alpha1
kind: NodeWright
metadata: {name: %[1]s}
spec:
  nodeSelectors: %[2]s
  packages:
    %[1]s:
      image: %[3]s
      version: %[4]s
      env: [%[5]s]
      interrupt: %[6]s
`, name, selectorOf(c.Nodes...), image, version, variable, interrupt)))
}
