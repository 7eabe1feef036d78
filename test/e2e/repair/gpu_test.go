package repair

import (
	"context"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
)

const (
	// addGPUs gives the machine a PCI bus with eight GPUs. They are passed through, so that they need no driver.
	addGPUs = `mkdir -p /srv/bus/pci/drivers/vfio-pci
for i in 0 1 2 3 4 5 6 7; do
	d=/srv/bus/pci/devices/0000:1$i:00.0; mkdir -p $d
	echo 0x10de > $d/vendor; echo 0x030200 > $d/class; echo responds > $d/config; ln -s ../../drivers/vfio-pci $d/driver
done
printf '[Unit]\nBefore=nodeagent.service\n[Service]\nType=oneshot\nExecStart=/bin/mount --bind /srv/bus /sys/bus\n[Install]\nWantedBy=multi-user.target\n' > /etc/systemd/system/bus.service
systemctl enable --now bus`
	// runChecks saves the wait for their interval.
	runChecks = "; systemctl restart " + stack.AgentUnit
)

// waitsFor checks that the machine is cordoned, and that its only Maintenance has all check results and misses GPUs.
func (m machine) waitsFor(gpus string) check {
	return func(ctx context.Context) error {
		all, err := m.maintenancesOf(ctx, m.node.Name)
		if err != nil || len(all) != 1 {
			return fmt.Errorf("got %d Maintenances: %w", len(all), err)
		}
		if all[0].Finished() {
			m.t.Fatalf("the Maintenance ended as %s with %s", describe(&all[0]), gpus)
		}
		wait := fmt.Sprint(all[0].Status.WaitingFor)
		if !strings.Contains(wait, gpus) || !strings.Contains(wait, "nodeagent inventory accept") || strings.Contains(wait, "waiting for") {
			return fmt.Errorf("%s: %s", describe(&all[0]), wait)
		}
		return m.TakesPods(m.node.Name, false)(ctx)
	}
}

func missesGPUs(m machine) {
	name := m.node.Name
	gpusAre := func(status corev1.ConditionStatus, reason string) {
		await.For(m.t, "the GPUs to be counted", m.Says(name, fettlev1alpha1.ConditionGPUReady, status, reason))
	}
	m.run(addGPUs + runChecks)
	gpusAre(corev1.ConditionTrue, "OK")

	// With a configured number, the check is fatal before and after the reboot, so only the count shows the second loss.
	m.run("echo FETTLE_CHECKS_GPU_PCI_GPUS=8 >> /etc/fettle/nodeagent.env; rm -r /srv/bus/pci/devices/0000:17:00.0" + runChecks)
	gpusAre(corev1.ConditionFalse, "GPUMissing")
	m.run("echo 'R! /srv/bus/pci/devices/0000:16:00.0' > /etc/tmpfiles.d/gpu.conf")
	m.apply(`
apiVersion: fettle.dev/v1alpha1
kind: Maintenance
metadata: {name: loses-a-gpu}
spec: {nodeName: %s, reason: test, steps: [{reboot: {}}]}`, name)
	await.For(m.t, "the gate of the request", m.waitsFor("6 of 8 GPUs"))
	m.run("sed -i /GPU_PCI/d /etc/fettle/nodeagent.env")
	m.run("nodeagent inventory accept" + runChecks)
	await.For(m.t, "the release", m.history(name, "Succeeded/Verified reboot=Succeeded"), m.inService(name))
	m.kubectl("delete", "maintenances", "--all")
	gpusAre(corev1.ConditionTrue, "OK")

	// Without one, a GPU that fell off the bus leaves only a degraded check after the reboot.
	m.run("rm -r /srv/bus/pci/devices/0000:15:00.0" + runChecks) // before the rule, whose reboot would cancel the restart
	m.patch("repairpolicy/runtime", "{mode: Automatic, verify: {soak: 0s}, rules: [{name: gpu, when: [{check: gpu-pci}], steps: [{reboot: {}}]}]}")
	await.For(m.t, "the reboot", m.Says(name, fettlev1alpha1.ConditionGPUReady, corev1.ConditionTrue, "GPUCountLow"))
	await.For(m.t, "the quarantine", m.history(name, "Quarantined/* reboot=NotVerified"), m.TakesPods(name, false))
	m.run("nodeagent inventory accept" + runChecks)
	gpusAre(corev1.ConditionTrue, "OK")
	m.patchOpen(name, "{released: true}")
	await.For(m.t, "the release", m.inService(name))
	m.assertBoots(2)
}
