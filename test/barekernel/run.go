package barekernel

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/process"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// limit is the timeout of one run, which takes about ten seconds on an idle host.
const limit = 10 * time.Minute

// passed is the console line that the VM prints when its tests have passed.
const passed = "barekernel: all tests passed"

// Machine describes what the VM contains in addition to the test binary.
type Machine struct {
	// Modules are the kernel modules to load. Their dependencies are loaded too.
	Modules []string
	// Files maps paths in the VM to host files. The copies are executable.
	Files map[string]string
	// Network adds the interface eth0. As in test/vm, the host's loopback address is reachable at 10.0.2.2.
	Network bool
	// Devices are extra QEMU arguments, such as -device and its value.
	Devices []string
}

// Run boots a VM with the given kernel modules and their dependencies, and reruns the calling test in it. It logs the
// output, and fails the test if it fails in the VM.
func Run(t *testing.T, modules ...string) {
	t.Helper()
	RunOn(t, Machine{Modules: modules})
}

// RunOn is like Run, but takes a full description of the VM.
func RunOn(t *testing.T, m Machine) {
	t.Helper()
	tier.Full(t)
	tier.Root(t)
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	var network []string
	if m.Network {
		m.Modules = append([]string{"virtio_pci", "virtio_net"}, m.Modules...)
		network = []string{"-netdev", "user,id=net", "-device", "virtio-net-pci,netdev=net,romfile="}
	}
	kernel, found, err := fetch(ctx, m.Modules)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	program, initrd, console := filepath.Join(dir, "init"), filepath.Join(dir, "initrd"), filepath.Join(dir, "console")
	// Tests run in the directory of their package.
	if err := programs.Go(ctx, "", "test", "-c", "-vet=off", "-o", program, "."); err != nil {
		t.Fatal(err)
	}
	if err := writeInitrd(initrd, program, found, m.Files); err != nil {
		t.Fatal(err)
	}
	name := "-test.run=^" + strings.ReplaceAll(t.Name(), "/", "$/^") + "$"
	machine, err := process.Start(process.Spec{Command: slices.Concat([]string{
		"chrt", "--other", "0", "nice", "-n", "-10", // as in test/vm: parallel tests would otherwise starve the guest
		"qemu-system-x86_64", "-nodefaults", "-no-user-config", "-display", "none", "-no-reboot",
		"-accel", cmp.Or(os.Getenv("FETTLE_VM_ACCELERATOR"), "tcg,thread=multi"), "-smp", "2", "-m", "512",
		"-kernel", kernel, "-initrd", initrd,
		"-append", "console=ttyS0 quiet panic=-1 mitigations=off init_on_alloc=0 cryptomgr.notests no_timer_check -- " + name + " -test.v",
		"-serial", "file:" + console,
	}, network, m.Devices), Log: filepath.Join(dir, "qemu")})
	if err != nil {
		t.Fatal(err)
	}
	defer machine.Kill()
	select {
	case <-machine.Done():
	case <-ctx.Done():
	}
	output, _ := os.ReadFile(console) // missing output fails the test below
	t.Logf("%s%s", output, machine.LogTail())
	if !strings.Contains(string(output), passed) || !strings.Contains(string(output), "--- PASS: "+t.Name()) {
		t.Errorf("test failed on Debian's kernel (%v)", ctx.Err())
	}
}
