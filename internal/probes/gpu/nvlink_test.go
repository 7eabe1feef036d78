package gpu_test

import (
	"fmt"
	"testing"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
	"github.com/fettle-dev/fettle/test/fakenvml"
)

// unlinked returns the scenario lines for the first GPUs to have a fabric state and no active link.
func unlinked(gpus, fabricState int) (lines []string) {
	for i := range gpus {
		lines = append(lines, fmt.Sprintf("%d.fabric %d", i, fabricState))
		for link := range 18 {
			lines = append(lines, fmt.Sprintf("%d.link.%d 0", i, link))
		}
	}
	return lines
}

func (a *nvmlFixture) removeSwitches() {
	for _, address := range fakenvml.FourSwitches {
		a.RemovePCI(address)
	}
}

func TestNVLinksMayTrainAfterBoot(t *testing.T) {
	a := newNVMLFixture(t, 550)
	c := build[gpu.NVLinkOptions](a.fixture, gpu.NVLink, nil)
	for _, step := range []struct{ name, uptime, line, want string }{
		{"training", "60.00", "3.link.9 0", gpu.NVLinkTraining},
		{"trained, with recoveries", "70.00", "3.field.162 9", health.ReasonOK},
		{"lost after it was active", "80.00", "3.link.9 0", gpu.NVLinkDown},
		{"the driver is replaced", "900.00", "nvmlInit_v2 9", gpu.GPUNotSampled},
		{"training again", "960.00", "3.link.9 0", gpu.NVLinkTraining},
	} {
		a.Write("/proc/uptime", step.uptime+" 1.00\n")
		a.setScenario(step.line)
		c.expect(step.name, step.want, "")
	}
	build[gpu.NVLinkOptions](a.fixture, gpu.NVLink, nil).expect("never active, long after the boot", gpu.NVLinkDown, "")
}

func TestNVLinkKeepsRecovering(t *testing.T) {
	a := newNVMLFixture(t, 550)
	c := build[gpu.NVLinkOptions](a.fixture, gpu.NVLink, nil)
	a.setScenario("0.field.215.4 200", "0.field.162.4 200")
	c.expect("old recoveries", health.ReasonOK, "")
	a.setScenario("0.field.215.4 202", "0.field.162.4 202")
	c.expect("two, each in two counters", health.ReasonOK, "")
	a.setScenario("0.field.215.4 203", "0.field.162.4 202")
	c.expect("a third", gpu.NVLinkRecovering, fakenvml.EightGPUs[0])
}

func TestSharedNVSwitchMode(t *testing.T) {
	const config, shared, ok = "/usr/share/nvidia/nvswitch/fabricmanager.cfg", "FABRIC_MODE=1\n", health.ReasonOK
	const unsupported, inProgress, completed = 0, 2, 3
	a := newNVMLFixture(t, 550)
	idle := unlinked(8, inProgress)
	for _, prepare := range []func(){func() {}, a.removeSwitches} {
		prepare()
		for _, tc := range []struct {
			name, host, container string
			lines                 []string
			fabric, links         string
		}{
			{"no fabric manager", "", "", idle, gpu.FabricNotReady, gpu.FabricNotReady},
			{"the container overrides the host", shared, "FABRIC_MODE=0", idle, gpu.FabricNotReady, gpu.FabricNotReady},
			{"idle, configured in the container", "FABRIC_MODE=0", shared, idle, ok, ok},
			{"idle, configured on the host", shared, "", idle, ok, ok},
			{"one partition is active", shared, "", unlinked(4, inProgress), ok, ok},
			{"idle GPUs without a fabric state", shared, "", unlinked(4, unsupported), ok, ok},
			{"a partition of one GPU", shared, "", unlinked(1, completed), ok, ok},
			{"a partition lacks a link", shared, "", append(unlinked(4, inProgress), "6.link.2 0"), ok, gpu.NVLinkDown},
			{"a registration has failed", shared, "", append(unlinked(4, inProgress), "6.fabric.status 999"), gpu.FabricFailed, ok},
		} {
			for file, content := range map[string]string{config: tc.host, "/run/nvidia/driver" + config: tc.container} {
				a.Remove(file)
				if content != "" {
					a.Write(file, content)
				}
			}
			a.setScenario(tc.lines...)
			build[gpu.NoOptions](a.fixture, gpu.Fabric, nil).expect(tc.name, tc.fabric, "")
			build[gpu.NVLinkOptions](a.fixture, gpu.NVLink, nil).expect(tc.name, tc.links, "")
		}
	}
	a.setScenario(idle...)
	a.env.RecordedUnits = unitsInState("failed")
	build[gpu.NoOptions](a.fixture, gpu.Fabric, nil).expect("the fabric manager has failed", gpu.FabricNotReady, "")
}

func TestUnusedOrUnreadLinksNeedNoService(t *testing.T) {
	a := newNVMLFixture(t, 550)
	a.removeSwitches()
	c := build[gpu.NVLinkOptions](a.fixture, gpu.NVLink, nil)
	a.setScenario(withoutFabric()...)
	c.expect("bridged", health.ReasonOK, "")
	a.setScenario(withoutFabric("0.nvmlDeviceGetNvLinkState 10")...)
	c.expect("the links cannot be read", gpu.GPUNotSampled, "")
	a.setScenario(withoutFabric(append(unlinked(2, 0), "0.mig 1")...)...)
	c.expect("the peer changes to MIG mode", health.ReasonOK, "")
}
