package storage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/kmsg"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/fsworker"
	"github.com/fettle-dev/fettle/internal/probes/kernellog"
	"github.com/fettle-dev/fettle/test/barekernel"
)

func TestMain(m *testing.M) { barekernel.Main(m) }

// The test uses a real kernel with RAM disks and NVMe controllers emulated by QEMU. It covers a RAID array whose disk
// is replaced, a suspended volume, a thin pool that fills up, and a disk on which every read fails.
func TestDevicesOnRealKernel(t *testing.T) {
	if !barekernel.Inside() {
		barekernel.RunOn(t, barekernel.Machine{
			Modules: []string{"brd", "raid1", "dm-mod", "dm-thin-pool"},
			Devices: []string{"-device", "nvme,serial=healthy,addr=10", "-device", "nvme,serial=failing,addr=11,smart_critical_warning=4"},
		})
		return
	}
	root, err := hostfs.Open("/")
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	t.Run("raid-arrays", func(t *testing.T) { testRAIDDiskFailure(t, root) })
	t.Run("device-mapper", func(t *testing.T) { testSuspendedVolume(t, root) })
	files := fsworker.New(slog.New(slog.DiscardHandler))
	defer files.Close()
	t.Run("nvme-health", func(t *testing.T) { testNVMeCriticalWarning(t, probes.Env{Host: root, Files: files}) })
	t.Run("lvm", func(t *testing.T) { testThinPoolFills(t, probes.Env{Host: root, Files: files}) })
	t.Run("storage-log", func(t *testing.T) { testFailingDisk(t, root) })
	t.Run("storm", func(t *testing.T) { testKernelLogOverrun(t, root) })
}

func set(t *testing.T, file, text string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(text), 0o200); err != nil {
		t.Fatal(err)
	}
}

// runUntilReason runs the probe until it reports the reason.
func runUntilReason(t *testing.T, p probes.Probe, reason string) health.Result {
	t.Helper()
	return runUntil(t, p, reason, func(r health.Result) bool { return r.Reason == reason })
}

func runUntil(t *testing.T, p probes.Probe, what string, done func(health.Result) bool) health.Result {
	t.Helper()
	for started := time.Now(); ; time.Sleep(10 * time.Millisecond) {
		r := p.Run(t.Context())
		if done(r) {
			return r
		}
		if time.Since(started) > 2*time.Minute {
			t.Fatalf("timed out waiting for %s: %+v", what, r)
		}
	}
}

func testRAIDDiskFailure(t *testing.T, root *hostfs.Root) {
	p := Arrays.Build(probes.Env{Host: root}, Arrays.NewOptions())
	runUntilReason(t, p, health.ReasonNotApplicable)
	set(t, "/sys/module/md_mod/parameters/new_array", "md0")
	const md = "/sys/block/md0/md/"
	runUntilReason(t, p, health.ReasonNotApplicable) // an md device without an array
	set(t, md+"metadata_version", "none")
	set(t, md+"level", "raid1")
	set(t, md+"raid_disks", "2")
	set(t, md+"component_size", "4096")
	for slot, disk := range []string{"ram0", "ram1"} {
		set(t, md+"new_dev", fmt.Sprintf("1:%d", slot))
		set(t, md+"dev-"+disk+"/size", "4096")
		set(t, md+"dev-"+disk+"/slot", fmt.Sprint(slot))
	}
	set(t, md+"array_state", "active")
	runUntilReason(t, p, health.ReasonOK)
	set(t, md+"dev-ram0/state", "faulty")
	if r := runUntilReason(t, p, ArrayDegraded); !strings.HasPrefix(r.Message, "md0 (raid1) is missing disks") {
		t.Errorf("%+v", r)
	}
	for started := time.Now(); ; time.Sleep(10 * time.Millisecond) { // retry until the disk is no longer in use
		err := os.WriteFile(md+"dev-ram0/state", []byte("remove"), 0o200)
		if err == nil {
			break
		}
		if time.Since(started) > time.Minute {
			t.Fatal(err)
		}
	}
	set(t, md+"new_dev", "1:2")
	set(t, md+"dev-ram2/size", "4096")
	if err := os.WriteFile(md+"sync_action", []byte("recover"), 0o200); err != nil && !errors.Is(err, unix.EBUSY) { // EBUSY means that recovery has already started
		t.Fatal(err)
	}
	runUntilReason(t, p, health.ReasonOK)
	set(t, md+"array_state", "clear")
	runUntilReason(t, p, health.ReasonNotApplicable)
}

// volume is a device mapper device that is managed through ioctls; see linux/dm-ioctl.h.
type volume struct {
	t       *testing.T
	control *os.File
	name    string
}

const (
	dmDevCreate, dmDevRemove, dmDevSuspend, dmTableLoad = 3, 4, 6, 9
	dmTargetMessage                                     = 14
	dmSuspendFlag                                       = 1 << 1
	dmHeader                                            = 312
)

func (v volume) ioctl(command uintptr, flags uint32, table string) {
	v.t.Helper()
	buffer := make([]byte, dmHeader+1024)
	order := binary.NativeEndian
	order.PutUint32(buffer[0:], 4) // ioctl interface version
	order.PutUint32(buffer[12:], uint32(len(buffer)))
	order.PutUint32(buffer[16:], dmHeader)
	order.PutUint32(buffer[28:], flags)
	copy(buffer[48:], v.name)
	if command == dmDevCreate {
		copy(buffer[176:], "LVM-"+v.name) // the UUID
	}
	if command == dmTargetMessage {
		copy(buffer[dmHeader+8:], table)
	} else if table != "" {
		order.PutUint32(buffer[20:], 1)
		target := buffer[dmHeader:]
		order.PutUint64(target[8:], 2048) // sectors
		kind, arguments, _ := strings.Cut(table, " ")
		copy(target[24:], kind)
		copy(target[40:], arguments)
	}
	request := 3<<30 | dmHeader<<16 | 0xfd<<8 | command // _IOWR
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, v.control.Fd(), request, uintptr(unsafe.Pointer(&buffer[0]))); errno != 0 {
		v.t.Fatalf("device mapper, command %d: %v", command, errno)
	}
}

// newVolume creates and resumes a device with one target.
func newVolume(t *testing.T, name, table string) volume {
	t.Helper()
	control, err := os.OpenFile("/dev/mapper/control", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = control.Close() })
	v := volume{t: t, control: control, name: name}
	v.ioctl(dmDevCreate, 0, "")
	v.ioctl(dmTableLoad, 0, table)
	v.ioctl(dmDevSuspend, 0, "")
	return v
}

func testSuspendedVolume(t *testing.T, root *hostfs.Root) {
	now := time.Now()
	l := &mappingsProbe{host: root, storage: probes.Env{Host: root}.Storage, now: func() time.Time { return now }, suspended: map[string]time.Time{}, paths: map[string]int{}}
	runUntilReason(t, l, health.ReasonNotApplicable)
	v := newVolume(t, "vg-data", "linear 1:3 0")
	runUntilReason(t, l, health.ReasonOK)
	v.ioctl(dmDevSuspend, dmSuspendFlag, "")
	runUntilReason(t, l, health.ReasonOK)
	now = now.Add(maxSuspension)
	if r := l.Run(t.Context()); r.Reason != MappingSuspended || r.Message != "vg-data is suspended" {
		t.Errorf("%+v", r)
	}
	v.ioctl(dmDevSuspend, 0, "")
	runUntilReason(t, l, health.ReasonOK)
	v.ioctl(dmDevRemove, 0, "")
	runUntilReason(t, l, health.ReasonNotApplicable)
}

func testNVMeCriticalWarning(t *testing.T, env probes.Env) {
	p := NVMe.Build(env, NVMe.NewOptions())
	if r := runUntilReason(t, p, NVMeFailing); !strings.HasSuffix(r.Message, " is no longer reliable") || strings.Contains(r.Message, ";") {
		t.Errorf("%+v", r)
	}
	set(t, "/sys/bus/pci/devices/0000:00:11.0/remove", "1")
	runUntilReason(t, p, health.ReasonOK)
	set(t, "/sys/bus/pci/devices/0000:00:10.0/remove", "1")
	runUntilReason(t, p, health.ReasonNotApplicable)
}

// testThinPoolFills uses a pool of 16 blocks.
func testThinPoolFills(t *testing.T, env probes.Env) {
	const block = 64 << 10
	p := LVM.Build(env, LVM.NewOptions())
	runUntilReason(t, p, health.ReasonNotApplicable)
	pool := newVolume(t, "vg-pool", "thin-pool 1:4 1:5 128 0")
	pool.ioctl(dmTargetMessage, 0, "create_thin 0")
	thin := newVolume(t, "vg-thin", "thin /dev/dm-0 0")
	runUntilReason(t, p, health.ReasonOK)
	set(t, "/dev/dm-1", strings.Repeat("x", 15*block))
	if r := runUntilReason(t, p, PoolLow); r.Message != "vg-pool: less than 10% of the space for data is free" {
		t.Errorf("%+v", r)
	}
	set(t, "/dev/dm-1", strings.Repeat("x", 16*block))
	runUntilReason(t, p, PoolFull)
	thin.ioctl(dmDevRemove, 0, "")
	pool.ioctl(dmTargetMessage, 0, "delete 0")
	runUntilReason(t, p, health.ReasonOK)
	pool.ioctl(dmDevRemove, 0, "")
	runUntilReason(t, p, health.ReasonNotApplicable)
}

// testFailingDisk causes I/O errors that the kernel itself logs.
func testFailingDisk(t *testing.T, root *hostfs.Root) {
	log := kmsg.New(root, slog.New(slog.DiscardHandler))
	defer log.Close()
	p := kernellog.Storage.Build(probes.Env{Host: root, KernelLog: log}, kernellog.Storage.NewOptions())
	if r := p.Run(t.Context()); r.Verdict != health.OK {
		t.Fatalf("before: %+v", r)
	}
	newVolume(t, "broken", "error")
	device, err := os.Readlink("/sys/class/block/dm-0")
	if err != nil {
		t.Fatal(err)
	}
	number, err := os.ReadFile("/sys/class/block/dm-0/dev")
	if err != nil {
		t.Fatal(device, err)
	}
	var major, minor uint32
	if _, err := fmt.Sscanf(string(bytes.TrimSpace(number)), "%d:%d", &major, &minor); err != nil {
		t.Fatal(err)
	}
	if err := unix.Mknod("/tmp/broken", unix.S_IFBLK|0o600, int(unix.Mkdev(major, minor))); err != nil {
		t.Fatal(err)
	}
	file, err := os.Open("/tmp/broken")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	for i := range 3 {
		if _, err := file.ReadAt(make([]byte, 512), int64(i)*4096); err == nil {
			t.Fatal("read succeeded, want an I/O error")
		}
	}
	if r := runUntilReason(t, p, kernellog.IOErrors); !strings.HasPrefix(r.Message, "dm-0: the kernel logged ") {
		t.Errorf("%+v", r)
	}
}

// stall is a follower that blocks the log reader while do runs.
type stall struct {
	kmsg.Follower
	do func()
}

func (s stall) HandleRecord(kmsg.Record) bool { s.do(); return false }
func (stall) HandleLoss(time.Duration) bool   { return false }

// testKernelLogOverrun verifies that lost records are counted and that later faults are still detected.
func testKernelLogOverrun(t *testing.T, root *hostfs.Root) {
	log := kmsg.New(root, slog.New(slog.DiscardHandler))
	defer log.Close()
	p := kernellog.Storage.Build(probes.Env{Host: root, KernelLog: log}, &kernellog.ProcessesOption{FromProcesses: true})
	p.Run(t.Context())
	stalled, resumed := make(chan struct{}), make(chan struct{})
	resume := sync.OnceFunc(func() { close(resumed) })
	defer resume()
	log.Follow("stall", kmsg.Filter{Texts: []string{"log flood marker"}, Processes: true}, stall{do: func() { close(stalled); <-resumed }})
	set(t, "/dev/kmsg", "<7>log flood marker\n")
	<-stalled
	size, err := unix.Klogctl(unix.SYSLOG_ACTION_SIZE_BUFFER, nil)
	if err != nil {
		t.Fatal(err)
	}
	const length = 512
	for range 2 * size / length {
		set(t, "/dev/kmsg", "<7>"+strings.Repeat("x", length)+"\n")
	}
	set(t, "/dev/kmsg", "<7>nvme nvme9: Disabling device after reset failure: -19\n")
	resume()
	// Nothing is mounted from nvme9, so its fault does not outrank the earlier I/O errors.
	runUntil(t, p, "the fault of nvme9", func(r health.Result) bool {
		return r.Reason == kernellog.VolumeFailed || strings.Contains(r.Message, kernellog.VolumeFailed+" on nvme9")
	})
	if lost := log.LostRecords(); lost < uint64(size/length) || lost >= uint64(2*size/length) {
		t.Errorf("got %d lost records, want at least half but not all of %d", lost, 2*size/length)
	}
}
