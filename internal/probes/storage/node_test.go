package storage

import (
	"context"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/kmsg"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/fsworker/server"
	"github.com/fettle-dev/fettle/internal/probes/inventory"
	"github.com/fettle-dev/fettle/test/must"
)

const (
	kubeletDir = "/var/lib/kubelet"
	imageDir   = "/var/lib/containerd"
)

// Linux 6.12 has logged these lines in a VM.
const (
	mediumError = "critical medium error, dev nvme1n1, sector 41392 op 0x1:(WRITE) flags 0x800 phys_seg 16 prio class 2"
	lostWrite   = "Buffer I/O error on dev nvme1n1, logical block 0, lost sync page write"
	ext4Error   = "EXT4-fs error (device nvme1n1): trigger_test_error:129: comm dash: test"
)

// diskHost is a node with the root on nvme0n1 and three more disks. Its sysfs has the layout of Linux 6.12.
type diskHost struct {
	sysfs
	// mounts has the rest of a line of the mount table, by mount point, and devices the directories of the block devices.
	mounts, devices map[string]string
	errors          map[string]error
	log             []string
	boots           int
	env             probes.Env
	probe           *nodeProbe
	last            health.Result
}

func newDiskHost(t *testing.T) *diskHost {
	h := &diskHost{sysfs: newSysfs(t), mounts: map[string]string{}, devices: map[string]string{}, errors: map[string]error{}}
	for _, dir := range []string{kubeletDir, imageDir, "/var/log/pods", "/run", "/sys/dev/block"} {
		must.NoError(t, os.MkdirAll(h.dir+dir, 0o755))
	}
	for slot := range 4 {
		h.insert(slot, fmt.Sprint("SERIAL-", slot))
	}
	h.link("/sys/fs/btrfs/root/devices/nvme0n1", h.devices["nvme0n1"])
	h.mounts["/"] = "0:1 / / rw - btrfs /dev/nvme0n1 rw" // the device number of Btrfs need not be the directory's
	h.mounts["/run"] = "0:2 / /run rw - tmpfs tmpfs rw"
	h.env = probes.Env{Host: h.host, StateDir: t.TempDir(), Replacements: &probes.Replacements{}}
	h.reboot()
	return h
}

func (h *diskHost) addDevice(name, dir string) {
	h.devices[name] = dir
	h.set(dir, "size", "655360", "ro", "0")
	for _, link := range []string{"/sys/block/" + name, "/sys/class/block/" + name, "/sys/dev/block/" + numberOf(name)} {
		h.remove(link)
		h.link(link, dir)
	}
}

func numberOf(device string) string {
	return fmt.Sprint("259:", slices.Index([]string{"nvme0n1", "nvme1n1", "nvme2n1", "nvme3n1", "nvme1n1p1", "md0", "dm-0", "dm-1"}, device))
}

func (h *diskHost) insert(slot int, serial string) {
	controller := fmt.Sprintf("/sys/devices/pci0000:00/0000:00:1%d.0/0000:0%d:00.0/nvme/nvme%d", slot, slot+1, slot)
	name := fmt.Sprintf("nvme%dn1", slot)
	h.set(controller, "serial", serial+"    ", "model", "QEMU NVMe Ctrl", "state", "live")
	h.set(fmt.Sprint("/sys/bus/pci/slots/", slot), "address", fmt.Sprintf("0000:0%d:00", slot+1))
	h.addDevice(name, controller+"/"+name)
	h.link(controller+"/"+name+"/device", controller)
}

// pull leaves the links of stacked devices dangling, as the kernel does.
func (h *diskHost) pull(name string) {
	h.remove(path.Dir(h.devices[name]))
	for _, link := range []string{"/sys/block/" + name, "/sys/class/block/" + name, "/sys/dev/block/" + numberOf(name)} {
		h.remove(link)
	}
}

// stack builds an array of a level, or a logical volume of a name.
func (h *diskHost) stack(name, kind string, lower ...string) {
	dir := "/sys/devices/virtual/block/" + name
	h.remove(dir)
	h.addDevice(name, dir)
	h.set(dir, map[bool]string{true: "md/level", false: "dm/name"}[name == "md0"], kind)
	for _, device := range lower {
		h.link(dir+"/slaves/"+device, h.devices[device])
		h.set(h.devices[device], "holders/"+name, "")
	}
}

// mount also lists the mount in fstab, with nofail.
func (h *diskHost) mount(device, dir string) {
	h.mounts[dir] = fmt.Sprintf("%s / %s rw,relatime - ext4 /dev/%s rw", numberOf(device), dir, device)
	h.set("/etc", "fstab", "LABEL=data "+dir+" ext4 nofail 0 0")
	delete(h.errors, dir)
	h.run()
}

func (h *diskHost) reboot() {
	h.boots++
	h.set("/proc/sys/kernel/random", "boot_id", fmt.Sprint(h.boots))
	maps.DeleteFunc(h.mounts, func(dir, _ string) bool { return dir != "/" && dir != "/run" })
	clear(h.errors)
	h.log = nil
}

// run starts a new agent each time, so that every step also tests the stored state.
func (h *diskHost) run() {
	var table string
	for _, dir := range slices.Sorted(maps.Keys(h.mounts)) {
		table += "1 1 " + h.mounts[dir] + "\n"
	}
	h.set("/proc/1", "mountinfo", strings.TrimSpace(table))
	saved, err := kmsg.ReadSaved(strings.NewReader("[    1.000000] " + strings.Join(append([]string{"Linux version 6.12"}, h.log...), "\n[    2.000000] ") + "\n"))
	must.NoError(h.t, err)
	defer saved.Close()
	log := slog.New(slog.DiscardHandler)
	h.env.KernelLog = kmsg.Replay(saved, log)
	defer h.env.KernelLog.Close()
	h.env.Inventory = inventory.Open(h.env.StateDir, h.host, log)
	h.probe = newNodeProbe(h.env)
	h.probe.tester.write = func(_ probes.Env, dir string) (writeState, error) {
		if err := h.errors[path.Join("/", strings.TrimPrefix(dir, h.dir))]; err != nil {
			return stateAfter(err), err
		}
		return writable, nil
	}
	h.last = h.probe.Run(h.t.Context())
	must.NoError(h.t, Node.ValidateResult(h.last))
}

// expect takes the reason and the subjects, and "remembered" if a release can end the fault.
func (h *diskHost) expect(want string) {
	h.t.Helper()
	h.run()
	got := strings.Join(append([]string{h.last.Reason}, h.last.Subjects.List()...), " ")
	if h.last.Remembered {
		got += " remembered"
	}
	if got != want {
		h.t.Fatalf("got %q, want %q: %s", got, want, h.last.Message)
	}
}

const (
	healthy        = health.ReasonOK
	dataDisk       = DataDiskFailed + " 0000:02:00.0"
	rememberedDisk = dataDisk + " remembered"
)

func TestNodeStorage(t *testing.T) {
	loseImageDisk := func(h *diskHost) {
		h.mount("nvme1n1", imageDir)
		h.pull("nvme1n1")
		h.errors[imageDir] = unix.EIO
		h.expect(dataDisk)
	}
	for name, test := range map[string]func(*diskHost){
		"a filesystem fails while the table shows rw": func(h *diskHost) {
			h.mount("nvme1n1", kubeletDir)
			h.errors[kubeletDir] = unix.EROFS
			h.log = []string{ext4Error}
			h.expect(DataFilesystemFailed + " " + kubeletDir)
			h.mount("nvme1n1", kubeletDir)
			h.expect(healthy)
		},
		"a failed filesystem does not mount after the reboot": func(h *diskHost) {
			h.mount("nvme1n1", imageDir)
			h.errors[imageDir] = unix.EIO
			h.run()
			h.reboot()
			h.expect(DataFilesystemFailed + " " + imageDir + " remembered")
			h.env.Replacements.Add(probes.ReleasedPart(imageDir))
			h.expect(healthy)
		},
		"the images have moved, and their old filesystem is read-only": func(h *diskHost) {
			h.remove(imageDir)
			h.set("/old", "meta.db", "")
			h.link(imageDir, "/old")
			h.mount("nvme1n1", "/old")
			h.mounts["/old"] = strings.ReplaceAll(h.mounts["/old"], "rw", "ro")
			h.expect(DataFilesystemFailed + " /old")
			h.remove(imageDir)
			h.mount("nvme2n1", imageDir)
			h.expect(healthy)
		},
		"an unused directory of another runtime is read-only": func(h *diskHost) {
			h.set("/var/lib/docker", "old", "")
			h.mounts["/var/lib/docker"] = "259:2 / /var/lib/docker ro - ext4 /dev/nvme2n1 ro"
			h.expect(healthy)
		},
		"a mirror of Btrfs loses one disk, and then the other": func(h *diskHost) {
			h.set("/sys/fs/btrfs/images/allocation/data/raid1", "used_bytes", "1")
			h.link("/sys/fs/btrfs/images/devices/nvme1n1", h.devices["nvme1n1"])
			h.link("/sys/fs/btrfs/images/devices/nvme2n1", h.devices["nvme2n1"])
			h.mounts[imageDir] = "0:7 / " + imageDir + " rw - btrfs /dev/nvme2n1 rw"
			h.run()
			h.pull("nvme2n1")
			h.expect(healthy)
			h.pull("nvme1n1")
			h.errors[imageDir] = unix.EIO
			h.expect(dataDisk + " nvme2n1")
		},
		"a root that holds the data fails": func(h *diskHost) {
			h.errors["/"] = unix.EIO
			h.expect(DataFilesystemFailed + " /")
		},
		"a root without data fails": func(h *diskHost) {
			h.mount("nvme1n1", "/var")
			h.mounts["/"] = "0:1 / / rw - btrfs /dev/nvme0n1 ro"
			h.expect(SystemFilesystemFailed + " /")
		},
		"a root is read-only by design": func(h *diskHost) {
			h.mounts["/"] = "0:1 / / ro - btrfs /dev/nvme0n1 ro"
			h.errors["/"] = unix.EROFS
			h.mount("nvme1n1", "/var")
			h.expect(healthy)
		},
		"the disk of the logs fails": func(h *diskHost) {
			h.mount("nvme1n1", "/var/log")
			h.pull("nvme1n1")
			h.expect(SystemDiskFailed + " 0000:02:00.0")
		},
		"the runtime's state is full": func(h *diskHost) {
			h.errors["/run"] = unix.ENOSPC
			h.expect(SystemFilesystemFull + " /run")
		},
		"the kubelet manages its space, also through another mount": func(h *diskHost) {
			h.mount("nvme1n1", kubeletDir)
			h.mount("nvme1n1", "/var/log/pods")
			h.errors[kubeletDir] = unix.ENOSPC
			h.errors["/var/log/pods"] = unix.EDQUOT
			h.expect(healthy)
		},
		"the agent has no file handles": func(h *diskHost) {
			h.errors["/"] = unix.ENFILE
			h.expect(Unreadable + " /")
		},
		"a pod's volume and a scratch disk fail": func(h *diskHost) {
			h.mount("nvme1n1", kubeletDir+"/pods/1/volumes/a/b")
			h.mount("nvme2n1", "/scratch")
			h.pull("nvme1n1")
			h.pull("nvme2n1")
			h.expect(healthy)
		},
		"a file server holds the images": func(h *diskHost) {
			h.mounts[imageDir] = "0:9 / " + imageDir + " rw - nfs4 filer:/images rw"
			h.errors[imageDir] = unix.EIO
			h.expect(healthy)
		},
		"a disk fails writes": func(h *diskHost) {
			h.mount("nvme1n1", imageDir)
			h.log = []string{mediumError}
			h.expect(healthy)
			h.errors[imageDir] = unix.EIO
			h.expect(dataDisk)
			if !strings.Contains(string(h.last.KernelLog), mediumError) {
				h.t.Errorf("the evidence is %q", h.last.KernelLog)
			}
			h.reboot()
			h.expect(rememberedDisk)
			h.mount("nvme1n1", imageDir)
			h.expect(healthy)
		},
		"a disk vanishes for good": func(h *diskHost) {
			loseImageDisk(h)
			h.reboot()
			h.expect(rememberedDisk)
			h.reboot()
			h.expect(rememberedDisk)
			if d := h.env.Inventory.Disks()[1]; d.Serial != "SERIAL-1" || d.Slot != "1" || d.Failure != inventory.Vanished {
				h.t.Errorf("the inventory has %+v", d)
			}
		},
		"a new disk is not enough until it is mounted": func(h *diskHost) {
			loseImageDisk(h)
			h.reboot()
			h.insert(1, "NEW")
			h.expect(rememberedDisk)
			h.mount("nvme1n1", imageDir)
			h.expect(healthy)
		},
		"the filesystem moves to another disk": func(h *diskHost) {
			loseImageDisk(h)
			h.mount("nvme2n1", imageDir)
			h.expect(healthy)
		},
		"a release": func(h *diskHost) {
			loseImageDisk(h)
			h.reboot()
			h.env.Replacements.Add(probes.ReleasedPart("0000:02:00.0"))
			h.expect(healthy)
			h.expect(healthy)
		},
		"the disk of a partition vanishes": func(h *diskHost) {
			h.addDevice("nvme1n1p1", h.devices["nvme1n1"]+"/nvme1n1p1")
			h.set(h.devices["nvme1n1p1"], "partition", "1")
			h.mount("nvme1n1p1", imageDir)
			h.pull("nvme1n1")
			h.expect(dataDisk)
		},
		"a disk vanishes before the agent starts": func(h *diskHost) {
			h.pull("nvme1n1")
			h.mount("nvme1n1", imageDir)
			h.expect(DataDiskFailed + " nvme1n1")
		},
		"a disk does not return from a reboot": func(h *diskHost) {
			h.mount("nvme1n1", imageDir)
			h.reboot()
			h.pull("nvme1n1")
			h.expect(rememberedDisk)
		},
		"a disk is taken out with its line in fstab": func(h *diskHost) {
			h.mount("nvme1n1", imageDir)
			h.reboot()
			h.remove("/etc/fstab")
			h.pull("nvme1n1")
			h.expect(healthy)
		},
		"a cloud gives the host new local disks": func(h *diskHost) {
			h.mount("nvme1n1", imageDir)
			h.reboot()
			h.pull("nvme1n1")
			h.insert(1, "NEW")
			h.expect(DataFilesystemMissing + " " + imageDir + " remembered")
			h.mount("nvme1n1", imageDir)
			h.expect(healthy)
		},
		"the filesystem of the images does not mount at boot": func(h *diskHost) {
			h.mount("nvme1n1", imageDir)
			for range 2 {
				h.reboot()
				h.expect(DataFilesystemMissing + " " + imageDir + " remembered")
			}
			h.env.Replacements.Add(probes.ReleasedPart(imageDir))
			h.expect(healthy)
			h.expect(healthy)
		},
		"it does not mount in the first boot": func(h *diskHost) {
			h.env.StateDir = h.t.TempDir()
			h.set("/etc", "fstab", "/dev/nvme1n1 "+kubeletDir+" ext4 nofail\n/dev/nvme2n1 /scratch ext4 nofail")
			h.expect(DataFilesystemMissing + " " + kubeletDir + " remembered")
			h.env.Replacements.Add(probes.ReleasedPart(kubeletDir))
			h.expect(healthy)
			h.expect(healthy)
		},
		"a new host is a model without that disk": func(h *diskHost) {
			h.env.StateDir = h.t.TempDir()
			h.set("/etc", "fstab", "/dev/nvme9n1 "+kubeletDir+" ext4 nofail")
			h.expect(healthy)
		},
		"its mount unit fails at boot": func(h *diskHost) {
			h.mount("nvme1n1", imageDir)
			h.remove("/etc/fstab")
			h.set("/etc/systemd/system", "var-lib-containerd.mount", "[Mount]")
			h.reboot()
			h.expect(DataFilesystemMissing + " " + imageDir + " remembered")
		},
		"a filesystem that did not mount leaves fstab": func(h *diskHost) {
			h.mount("nvme1n1", imageDir)
			h.reboot()
			h.run()
			h.remove("/etc/fstab")
			h.expect(healthy)
		},
		"a thin pool is full, which also stops the filesystem": func(h *diskHost) {
			h.stack("dm-0", "pool", "nvme1n1")
			h.stack("dm-1", "thin", "dm-0")
			h.mount("dm-1", kubeletDir)
			h.log = []string{"device-mapper: thin: " + numberOf("dm-0") + ": switching pool to out-of-data-space (queue IO) mode"}
			h.expect(SystemFilesystemFull + " " + kubeletDir)
			h.errors[kubeletDir] = unix.EROFS
			h.expect(SystemFilesystemFull + " " + kubeletDir)
			delete(h.errors, kubeletDir)
			h.log = append(h.log, "device-mapper: thin: "+numberOf("dm-0")+": switching pool to write mode")
			h.expect(healthy)
		},
		"the thin pool of a pod's volume is full": func(h *diskHost) {
			h.stack("dm-0", "pool", "nvme1n1")
			h.mount("dm-0", kubeletDir+"/pods/1/volumes/a/b")
			h.log = []string{"device-mapper: thin: " + numberOf("dm-0") + ": switching pool to out-of-data-space (queue IO) mode"}
			h.expect(healthy)
		},
		"a disk leaves use without errors": func(h *diskHost) {
			h.mount("nvme1n1", imageDir)
			delete(h.mounts, imageDir)
			h.pull("nvme1n1")
			h.expect(healthy)
			h.reboot()
			h.expect(healthy)
		},
		"systemd unmounts a disk that has vanished": func(h *diskHost) {
			h.mount("nvme1n1", imageDir)
			delete(h.mounts, imageDir)
			h.pull("nvme1n1")
			h.log = []string{lostWrite}
			h.expect(rememberedDisk)
		},
		"a volume loses one of its disks, and still takes the test's write": func(h *diskHost) {
			h.stack("dm-0", "data-kubelet", "nvme1n1", "nvme2n1")
			h.mount("dm-0", kubeletDir)
			h.set(path.Dir(h.devices["nvme1n1"]), "state", "resetting")
			h.expect(healthy)
			h.set(path.Dir(h.devices["nvme1n1"]), "state", "dead")
			h.expect(dataDisk)
			h.pull("nvme1n1")
			h.expect(dataDisk)
		},
		"a mirror under a volume loses one disk, and then the other": func(h *diskHost) {
			h.stack("md0", "raid1", "nvme1n1", "nvme2n1")
			h.stack("dm-0", "data-images", "md0")
			h.mount("dm-0", imageDir)
			h.pull("nvme2n1")
			h.expect(healthy)
			h.pull("nvme1n1")
			h.errors[imageDir] = unix.EIO
			h.expect(dataDisk + " nvme2n1")
		},
		"a mirror of LVM loses a disk": func(h *diskHost) {
			h.stack("dm-1", "data-images_rimage_0", "nvme1n1")
			h.stack("dm-0", "data-images", "dm-1")
			h.mount("dm-0", imageDir)
			h.pull("nvme1n1")
			h.expect(healthy)
		},
		"a stripe is rebuilt": func(h *diskHost) {
			h.stack("md0", "raid0", "nvme1n1", "nvme2n1")
			h.mount("md0", kubeletDir)
			h.pull("nvme1n1")
			h.expect(dataDisk)
			delete(h.mounts, kubeletDir)
			h.insert(1, "NEW")
			h.expect(rememberedDisk)
			h.stack("md0", "raid0", "nvme1n1", "nvme2n1")
			h.expect(healthy)
		},
		"a runtime that has stopped no longer shows its directory": func(h *diskHost) {
			h.set("/etc/containerd", "config.toml", "root = '/data/images'")
			h.set("/data/images", "meta.db", "")
			h.mount("nvme1n1", "/data")
			h.remove("/etc/containerd")
			h.errors["/data"] = unix.EIO
			h.expect(DataFilesystemFailed + " /data")
		},
	} {
		t.Run(name, func(t *testing.T) { test(newDiskHost(t)) })
	}
}

func TestSlowWriteCountsAfterFiveMinutes(t *testing.T) {
	h := newDiskHost(t)
	h.run()
	synctest.Test(t, func(t *testing.T) {
		p := newNodeProbe(probes.Env{Host: h.host})
		thawed := make(chan struct{})
		p.tester.write = func(probes.Env, string) (writeState, error) {
			<-thawed
			return writable, nil
		}
		expectAfter := func(wait time.Duration, want string) {
			t.Helper()
			time.Sleep(wait)
			ctx, cancel := context.WithTimeout(t.Context(), Node.Timeout)
			defer cancel()
			if got := p.Run(ctx); got.Reason != want {
				t.Errorf("got %+v, want %s", got, want)
			}
		}
		expectAfter(0, healthy)
		expectAfter(4*time.Minute, healthy)
		expectAfter(time.Minute, SystemFilesystemFailed)
		close(thawed)
		expectAfter(time.Minute, healthy)
	})
}

// writingFiles is a prober whose write checks end with err.
type writingFiles struct {
	probes.Files
	err   func(dir string) error
	calls int
}

func (f *writingFiles) WriteCheck(_ context.Context, dir string) error {
	f.calls++
	return f.err(dir)
}

func TestResultsOfTheWriteTest(t *testing.T) {
	fails := func(step string, errno error) func(string) error {
		return func(dir string) error { return &fs.PathError{Op: step, Path: dir, Err: errno} }
	}
	for name, tc := range map[string]struct {
		err  func(string) error
		want writeState
	}{
		"it passes":                     {func(string) error { return nil }, writable},
		"the sync fails":                {fails("sync a file in", unix.EIO), dead},
		"the read fails":                {fails(server.ReadStep, unix.EIO), readFailed},
		"the agent may not write":       {fails(server.CreateStep, unix.EACCES), writable},
		"no process can start":          {func(string) error { return unix.EAGAIN }, writable},
		"no space, although df has it":  {fails("sync a file in", unix.ENOSPC), starved},
		"the directory's quota is used": {fails("write a file in", unix.EDQUOT), full},
	} {
		s := newSysfs(t)
		if got, err := tryWriting(probes.Env{Host: s.host, Files: &writingFiles{err: tc.err}}, "/dev"); got != tc.want {
			t.Errorf("%s: got the state %d and %v, want %d", name, got, err, tc.want)
		}
	}
}

func TestHostThatPanicsForHungTasksGetsNoWrite(t *testing.T) {
	for setting, want := range map[string]int{"0": 2, "1": 0} {
		s := newSysfs(t)
		s.set("proc/sys/kernel", "hung_task_panic", setting)
		s.set("proc/1", "mountinfo", "1 0 0:1 / / rw - btrfs /dev/sda1 rw")
		files := &writingFiles{Files: failingStatfs{}, err: func(string) error { return nil }}
		env := probes.Env{Host: s.host, Files: files}
		Node.Build(env, Node.NewOptions()).Run(t.Context())
		Mount.Build(env, &MountOptions{Path: "/", WriteCheck: true}).Run(t.Context())
		if files.calls != want {
			t.Errorf("with hung_task_panic=%s: %d writes, want %d", setting, files.calls, want)
		}
	}
}

func TestFailedReadsCountOnlyIfTheyLast(t *testing.T) {
	h := newDiskHost(t)
	h.run()
	synctest.Test(t, func(t *testing.T) {
		p := newNodeProbe(probes.Env{Host: h.host})
		for _, step := range []struct {
			after time.Duration
			state writeState
			want  string
		}{
			{0, readFailed, healthy}, {15 * time.Second, readFailed, healthy}, {15 * time.Second, writable, healthy},
			{time.Minute, readFailed, healthy}, {time.Minute, readFailed, DataFilesystemFailed}, {time.Minute, writable, healthy},
		} {
			time.Sleep(step.after)
			p.tester.write = func(probes.Env, string) (writeState, error) { return step.state, unix.EIO }
			if got := p.Run(t.Context()); got.Reason != step.want {
				t.Errorf("%+v: got %+v", step, got)
			}
		}
	})
}
