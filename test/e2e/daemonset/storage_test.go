package daemonset

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
	"github.com/fettle-dev/fettle/test/vm"
)

const serviceTaint = "readiness.k8s.io/hardware-service"

// The NVMe disks of the VM, by their serial numbers.
const (
	imageDisk   = "IMAGES-7"
	mirrorDisk  = "MIRROR-A"
	mirrorDisk2 = "MIRROR-B"
)

// TestFailingStorage pulls disks from under the shipped agent, rules and policy, and then breaks the root filesystem.
func TestFailingStorage(t *testing.T) {
	tier.Full(t)
	s := startStorage(t)
	part := func(name string, test func(*testing.T)) {
		if !t.Run(name, test) {
			t.FailNow() // later parts depend on this one
		}
	}
	part("the Host lists the node's disks", s.moveDataToDisks)
	part("a mirror that loses a disk is for information", s.breakMirror)
	part("the pulled disk of the images gets a ticket", s.pullImageDisk)
	part("a reboot leaves the node closed until its release", s.rebootAndRelease)
	part("a root that rejects writes closes the node", s.breakRoot)
}

// storage is a node with NVMe disks that can be pulled.
type storage struct {
	*fixture
	// monitor is the socket of QEMU's monitor.
	monitor string
}

func startStorage(t *testing.T) *storage {
	must.NoError(t, programs.Make("image"))
	s := stack.ForTest(t, stack.Options{
		Scheduler: true, HostAliases: map[string]string{nodeName: "127.0.0.1"},
		HelmFlags: []string{
			"--set=exampleRules.enabled=true,repairPolicy.spec.mode=Automatic",
			`--set-json=repairPolicy.ruleOverrides={"service-filesystem":{"steps":[{"reboot":{},"timeout":"2m"}]}}`, // see breakRoot
		},
	})
	dir := t.TempDir()
	monitor := filepath.Join(dir, "monitor")
	devices := []string{"-monitor", "unix:" + monitor + ",server=on,wait=off"}
	for _, serial := range []string{imageDisk, mirrorDisk, mirrorDisk2} {
		file := filepath.Join(dir, serial)
		must.NoError(t, os.WriteFile(file, nil, 0o600))
		must.NoError(t, os.Truncate(file, 1<<30))
		devices = append(devices,
			"-drive", fmt.Sprintf("if=none,id=drive-%s,format=raw,cache=unsafe,file=%s", serial, file),
			"-device", fmt.Sprintf("nvme,id=%[1]s,serial=%[1]s,drive=drive-%[1]s", serial))
	}
	node := vm.ForTest(t, vm.Options{Name: nodeName, ControlPlane: s.ControlPlane, Images: []string{s.Path("bin/nodeagent-image.tar")}, Devices: devices})
	w := &fixture{Stack: s, vm: node}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(w.diagnostics(context.WithoutCancel(t.Context())))
		}
	})
	return &storage{fixture: w, monitor: monitor}
}

// pull removes a disk, and waits until the guest has lost it.
func (s *storage) pull(t *testing.T, serial string) {
	t.Helper()
	conn, err := new(net.Dialer).DialContext(t.Context(), "unix", s.monitor)
	must.NoError(t, err)
	defer conn.Close()
	_, err = fmt.Fprintln(conn, "device_del", serial)
	must.NoError(t, err)
	await.Within(waitTimeout).For(t, "the disk to vanish", func(ctx context.Context) error {
		_, err := s.vm.Exec(ctx, "sh", "-c", "! grep -s "+serial+" /sys/class/nvme/*/serial")
		return err
	})
}

// prints checks that the output of the plugin has all texts. Its exit status reports problems of the fleet.
func (s *storage) prints(t *testing.T, args string, texts ...string) assertion {
	plugin := programs.Path(t, "kubectl-fettle")
	return func(ctx context.Context) error {
		out, _ := exec.CommandContext(ctx, plugin, append(strings.Fields(args), "--kubeconfig="+s.ControlPlane.Kubeconfig())...).CombinedOutput()
		for _, text := range texts {
			if !strings.Contains(string(out), text) {
				return fmt.Errorf("%s does not print %q:\n%s", args, text, out)
			}
		}
		t.Logf("%s:\n%s", args, out)
		return nil
	}
}

func (s *storage) isClosedFor(reason string) assertion {
	return await.All(s.Says(nodeName, fettlev1alpha1.ConditionNoServiceNeeded, corev1.ConditionFalse, reason), s.Tainted(nodeName, serviceTaint, true))
}

// disk returns a disk that the Host lists.
func (s *storage) disk(ctx context.Context, serial string) (*fettlev1alpha1.HostDevice, error) {
	host, err := s.GetHost(ctx, nodeName)
	if err != nil || host.Status.Hardware == nil {
		return nil, fmt.Errorf("the Host has no hardware: %w", err)
	}
	for _, d := range fettlev1alpha1.DevicesIn(host.Status.Hardware.Disks) {
		if d.Serial == serial {
			return d, nil
		}
	}
	return nil, fmt.Errorf("the Host lists the disks %+v, want %s", host.Status.Hardware.Disks, serial)
}

func (s *storage) lists(serial string) assertion {
	return func(ctx context.Context) error {
		_, err := s.disk(ctx, serial)
		return err
	}
}

// moveDataToDisks copies the images, so that the agent can also start without their disk.
func (s *storage) moveDataToDisks(t *testing.T) {
	await.Within(waitTimeout).For(t, "the agent", s.Says(nodeName, fettlev1alpha1.ConditionStorageReady, corev1.ConditionTrue, "OK"))
	s.guest(t, "sh", "-euc", fmt.Sprintf(`disk() { ls /dev/disk/by-id/nvme-*_$1; }
		systemctl stop kubelet containerd
		mdadm --create /dev/md0 --run --assume-clean --level=1 --raid-devices=2 $(disk %s) $(disk %s)
		mkfs.ext4 -q -L kubelet /dev/md0
		mkfs.ext4 -q -L images -d /var/lib/containerd $(disk %s)
		mount /dev/md0 /mnt; cp -ax /var/lib/kubelet/. /mnt; umount /mnt
		echo 'LABEL=kubelet /var/lib/kubelet ext4 nofail,x-systemd.before=kubelet.service 0 0' >>/etc/fstab
		echo 'LABEL=images /var/lib/containerd ext4 nofail,x-systemd.before=containerd.service,x-systemd.device-timeout=60 0 0' >>/etc/fstab`,
		mirrorDisk, mirrorDisk2, imageDisk))
	_, err := s.vm.Reboot(t.Context())
	must.NoError(t, err)
	await.Within(waitTimeout).For(t, "the disks", s.lists(imageDisk), s.lists(mirrorDisk), s.lists(mirrorDisk2), s.TakesPods(nodeName, true))
}

func (s *storage) breakMirror(t *testing.T) {
	s.pull(t, mirrorDisk)
	await.Within(waitTimeout).For(t, "the information", s.Says(nodeName, fettlev1alpha1.ConditionStorageReady, corev1.ConditionTrue, "ArrayDegraded"),
		func(ctx context.Context) error {
			if s.lists(mirrorDisk)(ctx) == nil {
				return fmt.Errorf("the Host still lists %s", mirrorDisk)
			}
			return nil
		})
	must.NoError(t, s.TakesPods(nodeName, true)(t.Context()))
	if repairs := s.kubectl(t, "get", "maintenances", "--output=name"); repairs != "" {
		t.Errorf("the node has the repairs %s", repairs)
	}
}

func (s *storage) pullImageDisk(t *testing.T) {
	disk, err := s.disk(t.Context(), imageDisk)
	must.NoError(t, err)
	s.pull(t, imageDisk)
	await.Within(waitTimeout).For(t, "the taint", s.isClosedFor("DataDiskFailed"))
	await.Within(waitTimeout).For(t, "the ticket", s.prints(t, "ticket "+nodeName, "Quarantined since", "DataDiskFailed", imageDisk, disk.Address, "slot "+disk.Slot))
}

func (s *storage) rebootAndRelease(t *testing.T) {
	before := s.agent(t)
	_, err := s.vm.Reboot(t.Context())
	must.NoError(t, err)
	await.Within(waitTimeout).For(t, "the new agent", s.newAgentReported(before.ID, s.node(t)), s.isClosedFor("DataDiskFailed"),
		s.prints(t, "ticket "+nodeName, "Quarantined since", imageDisk))
	must.NoError(t, s.prints(t, "release "+nodeName+" --yes", "released")(t.Context()))
	await.Within(waitTimeout).For(t, "the node to return", s.TakesPods(nodeName, true))
}

// breakRoot leaves the mount table at "rw". The pod may not write to the host's root, which now holds the images. The agent
// cannot record a reboot there either, so that step times out.
func (s *storage) breakRoot(t *testing.T) {
	s.guest(t, "sh", "-c", "echo test >/sys/fs/ext4/vda/trigger_fs_error; grep /dev/vda /proc/mounts")
	await.Within(waitTimeout).For(t, "the taint", s.isClosedFor("DataFilesystemFailed"))
	await.Within(2*waitTimeout).For(t, "the ticket", s.prints(t, "ticket "+nodeName, "Quarantined since", "rule default/service-filesystem"))
}
