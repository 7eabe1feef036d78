package repair

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/fakenvml"
	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

const (
	driverVersion = "550.54.15"
	systemSerial  = "J7QX4Z3"
	// simulatedDevices shows the agent the simulated hardware, while its root stays that of the machine.
	simulatedDevices = `mkdir -p /etc/systemd/system/nodeagent.service.d
printf '[Service]\nBindReadOnlyPaths=/srv/host/sys:/sys /srv/host/proc/driver:/proc/driver /srv/kmsg:/dev/kmsg\n' > /etc/systemd/system/nodeagent.service.d/gpus.conf
for node in /srv/host/dev/nvidia*; do echo "f /dev/${node##*/}"; done > /etc/tmpfiles.d/gpus.conf
systemd-tmpfiles --create gpus.conf; systemctl enable boots; systemctl daemon-reload`
)

// gpuServer is a machine with eight simulated GPUs.
type gpuServer struct {
	machine
	host    *fakenvml.Host
	library *fakenvml.Library
	log     *fakenvml.KernelLog
}

func serialOf(gpu int) string { return fmt.Sprint(1654922006500 + gpu) }

// report makes the driver find the GPUs with these numbers in the first slots.
func (s gpuServer) report(gpus ...int) {
	lines := fakenvml.Healthy(fakenvml.EightGPUs[:len(gpus)]...)
	for slot, gpu := range gpus {
		lines = append(lines, fmt.Sprintf("%d.serial %s", slot, serialOf(gpu)), fmt.Sprintf("%d.uuid GPU-%d", slot, gpu))
	}
	s.library.Set(lines...)
}

// newGPUServer starts a healthy node under the shipped rules and the shipped policy, whose verification is shortened.
func newGPUServer(t *testing.T) gpuServer {
	c := newCluster(t, stack.Options{})
	must.NoError(c.t, c.ControlPlane.Apply(t.Context(), c.Path("deploy/repair"), c.Path("deploy/examples/gpu-hardware.yaml"), c.Path("deploy/examples/hardware-service.yaml")))
	// With a timeout below a minute, a rebooted node also counts as late, and is verified again in its quarantine.
	c.patch("repairpolicy/default", "{mode: Automatic, verify: {soak: 1s, timeout: "+tier.Scale("20s", "90s")+"}}")
	return c.addGPUServer("gpu-17")
}

func (c cluster) addGPUServer(name string) gpuServer {
	t := c.t
	host := fakenvml.NewDGX(t, driverVersion)
	host.SetSystem("PowerEdge XE9680", systemSerial)
	s := gpuServer{host: host, library: fakenvml.NewLibrary(t, 550), log: host.NewKernelLog()}
	s.report(0, 1, 2, 3, 4, 5, 6, 7)
	s.machine = machine{c, c.NodeForTest(t, stack.NodeOptions{Name: name, Binds: []machines.Bind{
		{Source: programs.Path(t, "nvmlprobe"), Target: "/usr/bin/nvmlprobe"},
		{Source: filepath.Dir(s.library.Path), Target: "/home/kubernetes/bin/nvidia/lib64"},
		{Source: host.Dir, Target: "/srv/host"},
		{Source: s.log.Path, Target: "/srv/kmsg"},
	}})}
	must.NoError(c.t, s.node.Machine.WriteFile(t.Context(), "/etc/systemd/system/boots.service", bootLogUnit, 0o644))
	s.run(simulatedDevices + runChecks)
	await.For(s.t, "healthy GPUs", s.hostHas(serialOf(7)), s.Says(s.node.Name, fettlev1alpha1.ConditionGPUReady, corev1.ConditionTrue, "OK"))
	return s
}

// hostHas checks that the status of the Host contains a text.
func (s gpuServer) hostHas(text string) check {
	return func(ctx context.Context) error {
		host, err := s.GetHost(ctx, s.node.Name)
		if err != nil {
			return err
		}
		if status, _ := json.Marshal(host.Status); !strings.Contains(string(status), text) {
			return fmt.Errorf("no %q in %s", text, status)
		}
		return nil
	}
}

// fettle runs the plugin, and checks its exit status and its output.
func (s gpuServer) fettle(args string, status int, texts ...string) {
	s.t.Helper()
	cmd := exec.CommandContext(s.t.Context(), programs.Path(s.t, "kubectl-fettle"), strings.Fields(args)...)
	cmd.Env = []string{"KUBECONFIG=" + s.ControlPlane.Kubeconfig(), "HOME=" + s.t.TempDir()}
	out, err := cmd.CombinedOutput()
	s.t.Logf("kubectl fettle %s\n%s", args, out)
	if cmd.ProcessState.ExitCode() != status {
		s.t.Errorf("got %v, want the exit status %d", err, status)
	}
	for _, text := range texts {
		if !strings.Contains(string(out), text) {
			s.t.Errorf("the output lacks %q", text)
		}
	}
}

func (s gpuServer) whileSwitchedOff(work func()) {
	must.NoError(s.t, s.node.StopAgent(s.t.Context()))
	s.node.Machine.Kill()
	work()
	must.NoError(s.t, s.node.Machine.PowerOn(s.t.Context()))
}

func TestFromALostGPUToTheTechnicianAndBack(t *testing.T) {
	t.Parallel()
	const (
		xid         = "NVRM: Xid (PCI:0000:df:00): 79, pid=4711, GPU has fallen off the bus."
		quarantined = "Quarantined/* reboot=NotVerified"
	)
	s := newGPUServer(t)
	name := s.node.Name
	address := fakenvml.EightGPUs[7]

	unblock := s.blockDrain(name)
	s.log.Print(xid)
	await.For(s.t, "the drain", s.hostHas(xid), s.evicting(name))
	s.host.RemovePCI(address)
	s.report(0, 1, 2, 3, 4, 5, 6)
	unblock()
	await.For(s.t, "the reboot to fail", s.history(name, quarantined), s.Tainted(name, "readiness.k8s.io/hardware-service", true))
	s.assertBoots(1)
	s.fettle("ticket", 0, name, tier.Scale("XidRebootRequired", "technician"))

	s.whileSwitchedOff(func() {
		s.fettle("ticket "+name, 0, systemSerial, address, serialOf(7), driverVersion, xid, "reboot", "kubectl fettle release "+name)
		s.report(0, 1, 2, 3, 4, 5, 16) // the technician replaces the wrong GPU
	})
	await.For(s.t, "the new GPU", s.hostHas(serialOf(16)))
	s.fettle("release "+name+" --yes --wait --timeout=5m", 2, "7 of 8 GPUs", serialOf(16), "has not changed")
	await.For(s.t, "the quarantine to continue", s.history(name, quarantined), s.TakesPods(name, false))

	s.whileSwitchedOff(func() {
		s.host.AddGPU(address)
		s.report(0, 1, 2, 3, 4, 5, 16, 17)
	})
	await.For(s.t, "the node to return", s.inService(name), s.TakesPods(name, true), s.Tainted(name, "readiness.k8s.io/hardware-service", false))
	got := s.kubectl("get", "maintenances", "--output=jsonpath={..releaseReason} {..changedParts[?(@.faulty)].new}")
	if want := "PartReplaced " + serialOf(17); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	s.assertBoots(2)
}
