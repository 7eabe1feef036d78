package storage

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/blockdev"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/inventory"
	"github.com/fettle-dev/fettle/internal/probes/kernellog"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the node-storage check. Data is that of the kubelet and the images.
const (
	DataDiskFailed         = "DataDiskFailed"
	DataFilesystemFailed   = "DataFilesystemFailed"
	SystemDiskFailed       = "SystemDiskFailed"
	SystemFilesystemFailed = "SystemFilesystemFailed"
	SystemFilesystemFull   = "SystemFilesystemFull"
)

const (
	diskDiagnosis = "check whether the disk is detected (lsblk, nvme list)"
	diskAction    = "reseat or replace the disk, and mount the filesystem again"
	fsDiagnosis   = "search the kernel log for the filesystem's first error"
	fsRemedy      = "reboot the host, which checks the filesystem and mounts it again"
	fsAction      = "unmount and repair the filesystem (fsck, xfs_repair)"
)

// nodeReasons is part of the public API. It is ordered by priority.
var nodeReasons = reasons.Table{
	{Name: DataDiskFailed, Severity: reasons.Fatal, Class: reasons.Broken, Description: "a disk under the kubelet's directory or the images has vanished or fails writes; the fault lasts until the filesystem is mounted and writable again, or until a release", Diagnosis: diskDiagnosis, Action: diskAction},
	{Name: DataFilesystemFailed, Severity: reasons.Fatal, Class: reasons.NotHardware, Closes: true, Description: "the filesystem of the kubelet's directory or the images rejects writes or is shut down; the fault lasts until it is mounted and writable again, or until a release", Diagnosis: fsDiagnosis, Remedy: reasons.Reboot(fsRemedy), Action: fsAction},
	{Name: SystemDiskFailed, Severity: reasons.Fatal, Class: reasons.NeedsService, Description: "a disk under the root, the pods' logs or the runtime's state has vanished or fails writes, but holds neither the kubelet's directory nor the images", Diagnosis: diskDiagnosis, Action: diskAction},
	{Name: SystemFilesystemFailed, Severity: reasons.Fatal, Class: reasons.NotHardware, Closes: true, Description: "the filesystem of the root, the pods' logs or the runtime's state rejects writes or is shut down, or a write to any of the node's filesystems hangs for five minutes", Diagnosis: fsDiagnosis, Remedy: reasons.Reboot(fsRemedy), Action: fsAction},
	{Name: SystemFilesystemFull, Severity: reasons.Fatal, Class: reasons.NotHardware, Closes: true, Description: "the filesystem of the root, the pods' logs or the runtime's state has no space or inodes left, and the kubelet does not manage it", Action: "find what fills the filesystem (du -x), and remove it"},
	unreadable,
}

const nodeCheck = "node-storage"

// Node is the "node-storage" check. It verifies that the filesystems that a node needs accept writes, and remembers their disks.
//
// The mount table is not enough: kernels 6.1 and 6.12 leave "rw" there after an error. The kernel log only names the disk, and
// causes an early run.
var Node = probes.Define(probes.Kind{
	Name:        nodeCheck,
	Condition:   "fettle.dev/StorageReady",
	Description: "Checks that the local filesystems of the root, the kubelet, the pods' logs, and the runtime's images and state accept writes. Remembers the disks under them, also through RAID and LVM.",
	Reads:       "the mount table, the disks in /sys, and the kernel log",
	Needs:       "the host's root, /proc and /sys",
	Costs:       "on each filesystem, one synchronous write of 4 KiB to a file without a name",
	Reasons:     nodeReasons,
	Interval:    60 * time.Second,
	Timeout:     10 * time.Second,
	Thresholds:  health.Thresholds{Failure: 2, Success: 1},
	Replaceable: true,
}, func() struct{} { return struct{}{} }, func(env probes.Env, _ struct{}) probes.Probe { return newNodeProbe(env) })

type nodeProbe struct {
	env    probes.Env
	log    kernellog.WriteErrors
	tester *tester
	// known is the result of the last run, or of the last agent.
	known []inventory.Filesystem
	// mountsChanged and kernelLogged are the causes of the next run.
	mountsChanged, kernelLogged atomic.Bool
}

func newNodeProbe(env probes.Env) *nodeProbe {
	return &nodeProbe{
		env: env, log: kernellog.NewWriteErrors(env.KernelLog, nodeCheck), known: env.Inventory.Filesystems(),
		tester: &tester{host: env.Host, stateDir: env.StateDir, write: tryWriting},
	}
}

// Watch triggers a run when the kernel logs a failed write, and when the mounts change.
func (p *nodeProbe) Watch(ctx context.Context, trigger func()) {
	because := func(cause *atomic.Bool) func() {
		return func() {
			cause.Store(true)
			trigger()
		}
	}
	var wg sync.WaitGroup
	wg.Go(func() { p.log.Watch(ctx, because(&p.kernelLogged)) })
	watchMounts(ctx, p.env.Host, because(&p.mountsChanged))
	wg.Wait()
}

// recentTest is how long a passing test counts for the runs that mounts cause, because every pod has some.
const recentTest = 30 * time.Second

func (p *nodeProbe) Run(ctx context.Context) health.Result {
	t, err := hostMountTable(p.env.Host)
	if err != nil {
		return probes.ResultFor(nodeReasons, Unreadable, "%v", err)
	}
	p.forgetReleased()
	p.tester.maxAge = 0
	if mounts, logged := p.mountsChanged.Swap(false), p.kernelLogged.Swap(false); mounts && !logged {
		p.tester.maxAge = recentTest
	}
	mounted := p.tester.test(ctx, findOwnMounts(p.env.Host, t, p.known), p.known)
	facts := p.readFacts(ctx, mounted)
	p.known = rememberDisks(p.known, mounted, facts)
	p.env.Inventory.SetFilesystems(p.known)
	if len(mounted) == 0 && len(p.known) == 0 {
		return probes.NotApplicable("the node has no writable local filesystem")
	}
	return evaluateNode(p.known, mounted, facts.writeErrors)
}

func (p *nodeProbe) forgetReleased() {
	released := p.env.Replacements.Take(nodeCheck)
	p.known = slices.Clone(p.known)
	for i, f := range p.known {
		p.known[i].Failed = f.Failed && !slices.Contains(released, probes.ReleasedPart(f.Mountpoint))
		p.known[i].Disks = slices.DeleteFunc(slices.Clone(f.Disks), func(d inventory.Disk) bool {
			return d.Failure != "" && slices.Contains(released, probes.ReleasedPart(d.Address))
		})
	}
}

func (p *nodeProbe) readFacts(ctx context.Context, mounted []ownMount) diskFacts {
	host := p.env.Host
	facts := diskFacts{}
	facts.bootID, _ = readSysfs(host, "/proc/sys/kernel/random/boot_id") // all runs then count as one boot
	isUnmounted := func(f inventory.Filesystem) bool { return findMount(mounted, f.Mountpoint) == nil }
	unmounted := slices.DeleteFunc(slices.Clone(p.known), func(f inventory.Filesystem) bool { return !isUnmounted(f) })
	if len(unmounted) > 0 {
		facts.present = blockdev.Present(host)
		fstab, _ := host.ReadFile("/etc/fstab") // no mount is then expected
		facts.fstab = parseFstab(string(fstab))
	}
	facts.writeErrors = p.log.ByDevice(ctx, func(device string) bool {
		wasInUse := func(f inventory.Filesystem) bool {
			return slices.ContainsFunc(f.Disks, func(d inventory.Disk) bool { return d.Has(device) })
		}
		isUnderDead := func(m ownMount) bool {
			return m.state == dead && slices.ContainsFunc(m.disks, func(d blockdev.Member) bool { return d.Has(device) })
		}
		return !slices.ContainsFunc(unmounted, wasInUse) && !slices.ContainsFunc(mounted, isUnderDead)
	})
	return facts
}
