package storage

import (
	"context"
	"path"
	"slices"
	"sync"
	"time"

	"github.com/moby/sys/mountinfo"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/blockdev"
	"github.com/fettle-dev/fettle/internal/host/fstab"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/inventory"
	"github.com/fettle-dev/fettle/internal/probes/kernellog"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the node-storage check. Data is that of the kubelet and the images.
const (
	DataDiskFailed         = "DataDiskFailed"
	DataFilesystemFailed   = "DataFilesystemFailed"
	DataFilesystemMissing  = "DataFilesystemMissing"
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
	{Name: DataDiskFailed, Severity: reasons.Fatal, Class: reasons.Broken, Description: "a disk under the kubelet's directory or the images has vanished, or fails reads or writes; the fault lasts until the filesystem is mounted and writable again, or until a release", Diagnosis: diskDiagnosis, Action: diskAction},
	{Name: DataFilesystemFailed, Severity: reasons.Fatal, Class: reasons.NotHardware, Closes: true, Description: "the filesystem of the kubelet's directory or the images rejects writes or is shut down; the fault lasts until it is mounted and writable again, or until a release", Diagnosis: fsDiagnosis, Remedy: reasons.Reboot(fsRemedy), Action: fsAction},
	{Name: SystemDiskFailed, Severity: reasons.Fatal, Class: reasons.NeedsService, Description: "a disk under the root, the pods' logs or the runtime's state has vanished, or fails reads or writes, but holds neither the kubelet's directory nor the images", Diagnosis: diskDiagnosis, Action: diskAction},
	{Name: SystemFilesystemFailed, Severity: reasons.Fatal, Class: reasons.NotHardware, Closes: true, Description: "the filesystem of the root, the pods' logs or the runtime's state rejects writes or is shut down, or a write to any of the node's filesystems hangs for five minutes", Diagnosis: fsDiagnosis, Remedy: reasons.Reboot(fsRemedy), Action: fsAction},
	{Name: SystemFilesystemFull, Severity: reasons.Fatal, Class: reasons.NotHardware, Closes: true, Description: "the filesystem of the root, the pods' logs or the runtime's state has no space or inodes left, and the kubelet does not manage it; or any of the node's filesystems shows free space that its thin pool or disk lacks", Action: "find what fills the filesystem (du -x) and remove it, or extend the thin pool"},
	{Name: DataFilesystemMissing, Severity: reasons.Fatal, Class: reasons.NotHardware, Closes: true, Description: "the filesystem of the kubelet's directory or the images is in fstab or has a mount unit, but has not been mounted since the boot", Action: "find the cause in the journal of its mount unit, and mount it; or delete its line in fstab"},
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
	Costs:       "on each filesystem, a synchronous write and a read of 4 KiB, in a child process; none on a host with kernel.hung_task_panic",
	Reasons:     nodeReasons,
	Interval:    60 * time.Second,
	Timeout:     10 * time.Second,
	Thresholds:  health.Thresholds{Failure: 2, Success: 1},
	Replaceable: true,
}, func() struct{} { return struct{}{} }, func(env probes.Env, _ struct{}) probes.Probe { return newNodeProbe(env) })

type nodeProbe struct {
	env    probes.Env
	log    kernellog.DiskErrors
	tester *tester
	// known is the result of the last run, or of the last agent.
	known  []inventory.Filesystem
	hasRun bool
	watch  mountWatch
}

func newNodeProbe(env probes.Env) *nodeProbe {
	return &nodeProbe{
		env: env, log: kernellog.NewDiskErrors(env.KernelLog, nodeCheck), known: env.Inventory.Filesystems(),
		tester: &tester{env: env, write: tryWriting},
	}
}

// Watch triggers a run when the kernel logs a failure, and when the node's mounts change.
func (p *nodeProbe) Watch(ctx context.Context, trigger func()) {
	var wg sync.WaitGroup
	wg.Go(func() { p.log.Watch(ctx, trigger) })
	p.watch.run(ctx, p.env.Host, trigger)
	wg.Wait()
}

func (p *nodeProbe) Run(ctx context.Context) health.Result {
	t, err := hostMountTable(p.env.Host)
	if err != nil {
		return probes.ResultFor(nodeReasons, Unreadable, "%v", err)
	}
	p.forgetReleased()
	dirs := hostlayout.ReadDirs(p.env.Host)
	if len(p.known) == 0 && !p.hasRun {
		p.known = failedMounts(p.env.Host, t, dirs)
	}
	p.hasRun = true
	own, paths := findOwnMounts(p.env.Host, t, dirs, p.known)
	p.watch.follow(paths...)
	mounted := p.tester.test(ctx, own, p.known)
	p.markStarved(ctx, mounted)
	facts := p.readFacts(ctx, mounted)
	p.known = rememberDisks(p.known, mounted, facts)
	p.env.Inventory.SetFilesystems(p.known)
	if len(mounted) == 0 && len(p.known) == 0 {
		return probes.NotApplicable("the node has no writable local filesystem")
	}
	return evaluateNode(p.known, mounted, facts.ioErrors)
}

// markStarved sets the state of the mounts on devices that the kernel reports as out of space. The test's write can succeed there,
// because it gets the same block each time. It can also hang or fail, which no reboot would cure.
func (p *nodeProbe) markStarved(ctx context.Context, mounted []ownMount) {
	p.log.OutOfSpace(ctx, func(device string) (isUsed bool) {
		if dir, err := p.env.Host.Resolve("/sys/dev/block/" + device); err == nil { // a pool is named by its number
			device = path.Base(dir)
		}
		for i, m := range mounted {
			if len(blockdev.MountedFrom(p.env.Host, []*mountinfo.Info{m.Info}, device)) > 0 {
				mounted[i].state = starved
				mounted[i].detail = starvedDetail
				isUsed = true
			}
		}
		return isUsed
	})
}

func (p *nodeProbe) forgetReleased() {
	released := p.env.Replacements.Take(nodeCheck)
	p.known = slices.DeleteFunc(slices.Clone(p.known), func(f inventory.Filesystem) bool {
		return !slices.ContainsFunc(f.Disks, hasFailed) && slices.Contains(released, probes.ReleasedPart(f.Mountpoint))
	})
	for i, f := range p.known {
		p.known[i].Disks = slices.DeleteFunc(slices.Clone(f.Disks), func(d inventory.Disk) bool {
			return d.Failure != "" && slices.Contains(released, probes.ReleasedPart(d.Address))
		})
		if len(p.known[i].Disks) < len(f.Disks) { // the node runs without this filesystem
			p.known[i].HoldsData = slices.ContainsFunc(p.known[i].Disks, hasFailed) && f.HoldsData
		}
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
		facts.fstab = append(fstab.Read(host), mountUnits(host, unmounted)...)
	}
	facts.ioErrors = p.log.ByDevice(ctx, func(device string) bool {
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
