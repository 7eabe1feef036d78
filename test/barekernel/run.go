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

// limit bounds one run. It takes some ten seconds on an idle machine.
const limit = 10 * time.Minute

// passed is the line on the console by which a machine says that its tests passed.
const passed = "barekernel: all tests passed"

// Machine says what a machine has beside the test's own program.
type Machine struct {
	// Modules are the kernel modules that it loads, with those that they need.
	Modules []string
	// Files are files of this machine that it gets a copy of, which it may execute, by their path in there.
	Files map[string]string
	// Network : it has an interface eth0, and finds this machine's loopback address at 10.0.2.2, as those of test/vm do.
	Network bool
	// Devices are more arguments of QEMU, such as -device and what it is.
	Devices []string
}

// Run boots a machine in which the calling test runs again, with these kernel modules and those they need, and fails
// when it fails there. The output is logged.
func Run(t *testing.T, modules ...string) {
	t.Helper()
	RunOn(t, Machine{Modules: modules})
}

// RunOn is Run on a machine that has more.
func RunOn(t *testing.T, m Machine) {
	t.Helper()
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
		"nice", "-n", "-10", // like the VM of test/vm, the guest would be starved by the tests that run beside it
		"qemu-system-x86_64", "-nodefaults", "-no-user-config", "-display", "none", "-no-reboot",
		"-accel", cmp.Or(os.Getenv("FETTLE_VM_ACCELERATOR"), "tcg,thread=multi"), "-smp", "2", "-m", "512",
		"-kernel", kernel, "-initrd", initrd,
		"-append", "console=ttyS0 quiet panic=-1 mitigations=off no_timer_check -- " + name + " -test.v",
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
	said, _ := os.ReadFile(console) // a machine that said nothing did not pass
	t.Logf("%s%s", said, machine.LogTail())
	if !strings.Contains(string(said), passed) || !strings.Contains(string(said), "--- PASS: "+t.Name()) {
		t.Errorf("it did not pass on Debian's kernel (%v)", ctx.Err())
	}
}
