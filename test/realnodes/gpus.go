package realnodes

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/fakenvml"
	"github.com/fettle-dev/fettle/test/machines"
)

const (
	// GPUsPerNode is the number of slots of a GPU node.
	GPUsPerNode = 8
	// DriverDir is the directory of a node with the simulated library and its scenario.
	DriverDir = "/usr/local/lib"

	driverBranch  = 550
	driverVersion = "550.54.15"
)

// GPU is a simulated GPU. Its serial number and UUID are unique in the cluster.
type GPU struct{ Address, Serial, UUID string }

// GPUs is the simulated hardware of one node. A fault lasts until the next boot.
type GPUs struct {
	node       *Node
	host       *fakenvml.Host
	log        *fakenvml.KernelLog
	installed  []GPU // in the order of the driver's indexes
	lastSerial int
	// weak has the GPUs that fail under load, in every boot.
	weak map[GPU]bool
}

func newGPUs(t testing.TB, n *Node, number int) *GPUs {
	t.Helper()
	host := fakenvml.NewHost(t)
	g := &GPUs{node: n, host: host, log: host.NewKernelLog(), lastSerial: 1654922000000 + 100*number, weak: map[GPU]bool{}}
	for _, address := range fakenvml.EightGPUs {
		g.Install(address)
	}
	fakenvml.Compile(t, driverBranch, filepath.Join(host.Dir, "driver/libnvidia-ml.so.1"))
	fakenvml.CompileCUDA(t, filepath.Join(host.Dir, "driver/libcuda.so.1"))
	return g
}

// binds returns the mounts from which gpu-init builds the node's files.
func (g *GPUs) binds() []machines.Bind {
	return []machines.Bind{{Source: g.host.Dir, Target: "/srv/gpus"}, {Source: g.log.Path, Target: "/srv/kmsg"}}
}

// Installed returns the GPUs of the node.
func (g *GPUs) Installed() []GPU { return slices.Clone(g.installed) }

// Install puts a new GPU into an empty slot. The node finds it at its next boot.
func (g *GPUs) Install(address string) GPU {
	g.lastSerial++
	gpu := GPU{Address: address, Serial: fmt.Sprint(g.lastSerial), UUID: fmt.Sprintf("GPU-00000000-0000-0000-0000-%012x", g.lastSerial)}
	g.installed = append(g.installed, gpu)
	slices.SortFunc(g.installed, func(a, b GPU) int { return strings.Compare(a.Address, b.Address) })
	g.host.AddGPU(address)
	g.writeDriver()
	return gpu
}

// InstallWeak is Install for a GPU that passes every check, but calculates wrongly under load.
func (g *GPUs) InstallWeak(address string) GPU {
	gpu := g.Install(address)
	g.weak[gpu] = true
	g.writeDriver()
	return gpu
}

// Remove takes a GPU out of a node that is switched off.
func (g *GPUs) Remove(gpu GPU) {
	g.installed = slices.DeleteFunc(g.installed, func(other GPU) bool { return other == gpu })
	g.host.RemovePCI(gpu.Address)
	g.writeDriver()
}

func (g *GPUs) writeDriver() {
	var addresses, identities []string
	for i, gpu := range g.installed {
		addresses = append(addresses, gpu.Address)
		identities = append(identities, fmt.Sprintf("%d.serial %s", i, gpu.Serial), fmt.Sprintf("%d.uuid %s", i, gpu.UUID))
		if g.weak[gpu] {
			identities = append(identities, fmt.Sprintf("%d.cuda.wrong fp32", i))
		}
	}
	g.host.UnloadDriver()
	g.host.LoadDriver(driverVersion)
	g.host.Write("/driver/scenario", strings.Join(append(fakenvml.Healthy(addresses...), identities...), "\n")+"\n")
}

// Lose makes a GPU fall off the bus. Its workload fails.
func (g *GPUs) Lose(ctx context.Context, gpu GPU) error {
	return g.lose(ctx, gpu, slices.Index(g.installed, gpu))
}

// Destroy is Lose for a GPU that no boot finds again.
func (g *GPUs) Destroy(ctx context.Context, gpu GPU) error {
	index := slices.Index(g.installed, gpu)
	g.Remove(gpu)
	return g.lose(ctx, gpu, index)
}

func (g *GPUs) lose(ctx context.Context, gpu GPU, index int) error {
	const gpuIsLost = 15 // NVML's return code
	return g.reportXid(ctx, gpu, index, 79, "GPU has fallen off the bus.", fmt.Sprintf("%d.* %d", index, gpuIsLost), "unusable "+gpu.UUID)
}

// RequestDrainAndReset makes a GPU request a reset after the node's jobs. Its own workload fails.
func (g *GPUs) RequestDrainAndReset(ctx context.Context, gpu GPU) error {
	const recoveryAction, drainAndReset = 230, 4 // NVML's field and its value
	request := fmt.Sprintf("%d.field.%d %d", slices.Index(g.installed, gpu), recoveryAction, drainAndReset)
	return g.addToScenario(ctx, request, "unusable "+gpu.UUID)
}

// ReportContainedError reports Xid 94, after which the GPU still works.
func (g *GPUs) ReportContainedError(ctx context.Context, gpu GPU) error {
	return g.reportXid(ctx, gpu, slices.Index(g.installed, gpu), 94, "Contained: SM (0x1). RST: No, D-RST: No")
}

// reportXid sends an error to the kernel log, which the agent reads, and to NVML's events, which the device plugin reads.
// effects are further lines of the scenario.
func (g *GPUs) reportXid(ctx context.Context, gpu GPU, index, xid int, text string, effects ...string) error {
	err := g.addToScenario(ctx, append(effects, fmt.Sprintf("xid %d %d", index, xid))...)
	g.log.Print(fmt.Sprintf("NVRM: Xid (PCI:%s): %d, pid=4711, name=train, %s", strings.TrimSuffix(gpu.Address, ".0"), xid, text))
	return err
}

func (g *GPUs) addToScenario(ctx context.Context, lines ...string) error {
	_, err := g.node.Machine.Exec(ctx, "sh", "-c", `echo "$1" >>`+DriverDir+"/scenario", "sh", strings.Join(lines, "\n"))
	return err
}
