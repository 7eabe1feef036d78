package vm

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/port"
	"github.com/fettle-dev/fettle/test/process"
	"github.com/fettle-dev/fettle/test/scratch"
	"github.com/fettle-dev/fettle/test/tier"
)

// Options configures a VM.
type Options struct {
	// Name is the host name and the Node name. The default is vm1. For kubectl exec and logs, the control plane must be
	// able to resolve it: controlplane.Options.HostAliases{Name: "127.0.0.1"}.
	Name string

	// ControlPlane is the cluster that the kubelet and kube-proxy join. If it is nil, the VM is standalone.
	ControlPlane *controlplane.ControlPlane

	// Images are tarballs (see Image) that are imported before the kubelet starts. The sandbox image is added
	// automatically. There is no registry, so pods must use imagePullPolicy Never or IfNotPresent.
	Images []string

	// Kubelet holds KubeletConfiguration fields that override the defaults, for example registerWithTaints.
	Kubelet map[string]any

	// Files are written into the guest before containerd, kubelet and kube-proxy start.
	Files []File

	// Forward forwards a host address to a guest port, for example "127.0.0.1:40000-:9443".
	Forward string

	// Devices are further arguments of QEMU, such as those of test/bmcsim.
	Devices []string

	// CPUs and MemoryMiB are the guest's resources. The defaults are 1 and 2048. On a busy host a second emulated CPU
	// slows the guest down, because one CPU spins while the other is not scheduled.
	CPUs, MemoryMiB int
}

// File is a file in the guest. Missing parent directories are created.
type File struct {
	Path    string // absolute
	Content []byte
	Mode    os.FileMode // permission bits; 0 means 0644
}

// VM is a virtual machine that may be running or off. Boot, Reboot, Kill and Close must not be called concurrently. The
// other methods may be called from any goroutine.
type VM struct {
	opts        Options
	disk        disk
	dir         *scratch.Dir
	kubeletPort *port.Port
	agent       *guestAgent
	qemu        *process.Process // nil before the first Boot
}

// The timeout is generous, because it only stops a test that hangs. An emulated boot takes about a minute on a busy
// two-core host.
const (
	waitLimit    = 10 * time.Minute
	pollInterval = 250 * time.Millisecond
)

// ForTest creates and boots a VM, and removes it at the end of the test. If there is a control plane, it waits until
// the Node is Ready. If the test failed, it logs the end of the console output and the journal.
func ForTest(t testing.TB, opts Options) *VM {
	t.Helper()
	tier.Root(t)
	start := time.Now()
	took := func(what string) {
		t.Logf("%s: %s", what, time.Since(start).Round(time.Second))
		start = time.Now()
	}
	v, err := New(t.Context(), opts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(v.Diagnosis(context.WithoutCancel(t.Context())))
		}
		if err := v.Close(); err != nil {
			t.Error(err)
		}
	})
	took("VM prepared")
	if err := v.Boot(t.Context()); err != nil {
		t.Fatal(err)
	}
	took("booted")
	if opts.ControlPlane != nil {
		if err := v.AwaitNodeReady(t.Context()); err != nil {
			t.Fatal(err)
		}
		took("Node became Ready")
	}
	return v
}

// New creates a VM without booting it. The caller must call Close. If the caller is killed, QEMU dies too, and the next
// New removes the VM's directory.
func New(ctx context.Context, opts Options) (*VM, error) {
	if opts.Name == "" {
		opts.Name = "vm1"
	}
	if opts.CPUs == 0 {
		opts.CPUs = 1
	}
	if opts.MemoryMiB == 0 {
		opts.MemoryMiB = 2048
	}
	dir, err := scratch.New("vm")
	if err != nil {
		return nil, err
	}
	v := &VM{opts: opts, dir: dir, agent: &guestAgent{socket: dir.Join("agent.sock")}}
	if err := v.prepare(ctx); err != nil {
		return nil, errors.Join(err, v.Close())
	}
	return v, nil
}

func (v *VM) prepare(ctx context.Context) (err error) {
	if v.disk, err = findDisk(ctx); err != nil {
		return err
	}
	if err := command(ctx, "qemu-img", "create", "-q", "-f", "qcow2", "-F", "raw", "-b", v.disk.root, v.overlay()); err != nil {
		return err
	}
	if v.kubeletPort, err = port.Reserve(port.ReuseAddress); err != nil {
		return err
	}
	files, err := v.seedFiles(ctx)
	if err != nil {
		return err
	}
	return writeSeed(v.seed(), files)
}

// Boot starts the VM and returns as soon as the guest agent responds. Other services are still starting at that point.
func (v *VM) Boot(ctx context.Context) error {
	if v.running() {
		return errors.New("boot VM: already running")
	}
	var err error
	if v.qemu, err = process.Start(process.Spec{Command: v.qemuCommand(), Log: v.dir.Join("qemu.log")}); err != nil {
		return err
	}
	_, err = v.awaitBoot(ctx, "")
	return err
}

// BootID returns the guest's current boot ID, as in Node.status.nodeInfo.bootID.
func (v *VM) BootID(ctx context.Context) (string, error) {
	id, err := v.ReadFile(ctx, "/proc/sys/kernel/random/boot_id")
	return trimLine(id), err
}

// Reboot reboots the guest through systemd, and returns the new boot ID once the guest agent responds again.
func (v *VM) Reboot(ctx context.Context) (string, error) {
	before, err := v.BootID(ctx)
	if err != nil {
		return "", err
	}
	if err := v.spawn(ctx, "systemctl", "reboot"); err != nil {
		return "", fmt.Errorf("reboot: %w", err)
	}
	return v.AwaitReboot(ctx, before)
}

// AwaitReboot waits until the guest has a boot ID other than before, and returns it.
func (v *VM) AwaitReboot(ctx context.Context, before string) (string, error) {
	return v.awaitBoot(ctx, before)
}

func (v *VM) awaitBoot(ctx context.Context, before string) (id string, err error) {
	err = v.pollWhileRunning(ctx, "boot", func(ctx context.Context) (bool, error) {
		id, err = v.BootID(ctx)
		return err == nil && id != before, err
	})
	return id, err
}

// Kill simulates a power failure, so the guest loses its unsynced data. Boot starts the VM again.
func (v *VM) Kill() {
	if v.qemu != nil {
		v.qemu.Kill()
	}
	v.agent.close()
}

// Close kills the VM and removes its files.
func (v *VM) Close() error {
	v.Kill()
	v.kubeletPort.Release()
	return v.dir.Remove()
}

// Name returns the host name, which is also the Node name.
func (v *VM) Name() string { return v.opts.Name }

// PID returns QEMU's process ID.
func (v *VM) PID() int { return v.qemu.PID() }

// Console returns the path of the serial console log, which covers all boots. Close removes it.
func (v *VM) Console() string { return v.dir.Join("console.log") }

func (v *VM) overlay() string { return v.dir.Join("root.qcow2") }

func (v *VM) seed() string { return v.dir.Join("seed.tar") }

func (v *VM) running() bool {
	if v.qemu == nil {
		return false
	}
	select {
	case <-v.qemu.Done():
		return false
	default:
		return true
	}
}

// pollWhileRunning polls check until it returns true, QEMU exits, or waitLimit expires. An error from check does not stop the wait; it
// explains why the condition is not met yet.
func (v *VM) pollWhileRunning(ctx context.Context, what string, check func(ctx context.Context) (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, waitLimit)
	defer cancel()
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		holds, last := check(ctx)
		if holds {
			return nil
		}
		select {
		case <-v.qemu.Done():
			return fmt.Errorf("wait for %s of %s: %w", what, v.opts.Name, v.qemu.Failure())
		case <-ctx.Done():
			return fmt.Errorf("wait for %s of %s: %w; last error: %w", what, v.opts.Name, ctx.Err(), last)
		case <-tick.C:
		}
	}
}
