package systemd_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/fakenvml"
	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// The unit's restrictions also apply to nvmlprobe, which must still be able to load and call a library.
func TestNVMLWorksInShippedUnit(t *testing.T) {
	tier.Root(t)
	t.Parallel()
	const library = "/usr/lib64/libnvidia-ml.so.1"
	program := programs.Path(t, "nvmlprobe")
	// The test machine has no GPU, so the agent's hostRoot is a directory that simulates a GPU host.
	host := fakenvml.NewDGX(t, "550.54.15")
	card := fakenvml.ConnectX(0)
	host.AddCard(card)
	host.SetSystem("PowerEdge XE9680", "J7QX4Z3")
	for _, rootOnly := range []string{"/sys/class/dmi/id/product_serial", "/sys/bus/pci/devices/" + card.Address + "/vpd"} {
		if err := os.Chmod(host.Dir+rootOnly, 0o400); err != nil {
			t.Fatal(err)
		}
	}
	host.Write(library, "")
	fakenvml.Compile(t, 550, filepath.Join(host.Dir, library))
	scenario := func(more ...string) {
		host.Write("/usr/lib64/scenario", strings.Join(append(fakenvml.Healthy(fakenvml.EightGPUs...), more...), "\n")+"\n")
	}
	scenario()
	f := &fixture{Machine: machines.ForTest(t, machines.Options{
		Name: "gpus",
		Binds: []machines.Bind{
			{Source: programs.Path(t, "nodeagent"), Target: "/usr/bin/nodeagent"}, {Source: program, Target: "/usr/bin/nvmlprobe"}, {Source: host.Dir, Target: "/srv/host"},
		},
		Files: []machines.File{
			{Path: "/etc/systemd/system/nodeagent.service", Text: read(t, "nodeagent.service")},
			{Path: "/etc/fettle/nodeagent.yaml", Mode: 0o600, Text: `
hostRoot: /srv/host
checks:
- {name: gpu-nvml, interval: 25s, failureThreshold: 1, successThreshold: 1}
- {name: gpu-devices, interval: 21s, failureThreshold: 1, successThreshold: 1}
`},
		},
	})}
	f.exec(t, "systemctl", "start", "nodeagent.service")
	f.awaitVerdict(t, "gpu-nvml", "ok")
	f.awaitVerdict(t, "gpu-devices", "ok")
	scenario("3.* 15")
	f.awaitVerdict(t, "gpu-devices", "fatal")
	if out := f.exec(t, "sh", "-c", "nodeagent status --output=json || true"); !strings.Contains(out, "lost: GPU 0000:61:00.0") {
		t.Errorf("the status does not name the lost GPU:\n%s", out)
	}
	status := f.exec(t, "sh", "-c", "nodeagent status || true")
	for part, serial := range map[string]string{"the system": "J7QX4Z3", "the card": card.Serial, "the lost GPU": "1654923000003"} {
		if !strings.Contains(status, serial) {
			t.Errorf("the status lacks the serial of %s:\n%s", part, status)
		}
	}
	if out := f.exec(t, "nodeagent", "release-gpus", "--for=1m"); !strings.Contains(out, "released for 1m0s") {
		t.Errorf("%s", out)
	}
	f.awaitVerdict(t, "gpu-nvml", "unknown")
	f.exec(t, "nodeagent", "release-gpus", "--for=0s")
	scenario()
	f.awaitVerdict(t, "gpu-nvml", "ok")
	f.awaitVerdict(t, "gpu-devices", "ok")
}

// The agent's own unit may neither load nvidia-uvm, nor open it if it is loaded later. The command stores its result for that agent.
func TestCUDAStartsOutsideTheShippedUnit(t *testing.T) {
	tier.Root(t)
	t.Parallel()
	host := fakenvml.NewServer(t, fakenvml.EightGPUs[:2]...)
	host.Library.Add("cuda.cgroup /run/cuda-cgroup")
	f := &fixture{Machine: machines.ForTest(t, machines.Options{
		Name: "cuda",
		Binds: []machines.Bind{
			{Source: programs.Path(t, "nodeagent"), Target: "/usr/bin/nodeagent"}, {Source: programs.Path(t, "nvmlprobe"), Target: "/usr/bin/nvmlprobe"},
			{Source: host.Dir, Target: "/srv/host"},
		},
		Files: []machines.File{
			{Path: "/etc/systemd/system/nodeagent.service", Text: read(t, "nodeagent.service")},
			// The unit has a /proc of its own.
			{Path: "/etc/systemd/system/nodeagent.service.d/driver.conf", Text: "[Service]\nBindReadOnlyPaths=/srv/host/proc/driver:/proc/driver\n"},
		},
	})}
	f.exec(t, "sh", "-euc", `cd /srv/host
mount -t tmpfs none /sys/block; for d in sys/bus sys/devices sys/module proc/driver; do mkdir -p /$d; mount --bind $d /$d; done
cp dev/nvidia* /dev; cp usr/lib64/* /usr/lib64; systemctl restart nodeagent.service`)
	f.awaitVerdict(t, "gpu-cuda", "ok")
	if cgroup := f.exec(t, "cat", "/run/cuda-cgroup"); !strings.Contains(cgroup, "/fettle-command-") {
		t.Errorf("CUDA has started in %s", cgroup)
	}

	f.exec(t, "sh", "-c", "echo 1.cuda.wrong fp64 >>/usr/lib64/scenario")
	if out := f.exec(t, "sh", "-c", "nodeagent test-gpus --duration=1s; echo status $?"); !strings.Contains(out, "status 1") {
		t.Errorf("test-gpus printed:\n%s", out)
	}
	f.awaitVerdict(t, "gpu-load-test", "fatal")
	f.exec(t, "nodeagent", "clear-faults")
	f.awaitVerdict(t, "gpu-load-test", "ok")
	if failed := f.exec(t, "systemctl", "list-units", "--failed", "--no-legend", "fettle-*"); failed != "" {
		t.Errorf("failed units:\n%s", failed)
	}
}
