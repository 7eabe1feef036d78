package cluster

import (
	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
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

func packageCrashesPlugin(c cluster) {
	failed, spared := c.rollOutBadDriver()
	c.rollBackDriver()
	c.assertBoots(failed, 4)
	c.assertBoots(spared, 2)
}
