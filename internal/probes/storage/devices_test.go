package storage

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/internal/probes/kernellog"
	"github.com/fettle-dev/fettle/test/tier"
)

// sysfs is a fake host root that contains only the files that a test writes.
type sysfs struct {
	t    *testing.T
	dir  string
	host *hostfs.Root
}

func newSysfs(t *testing.T) sysfs {
	t.Helper()
	s := sysfs{t: t, dir: t.TempDir()}
	var err error
	if s.host, err = hostfs.Open(s.dir); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.host.Close() })
	return s
}

// set writes files in dir. files holds pairs of name and content.
func (s sysfs) set(dir string, files ...string) {
	s.t.Helper()
	for i := 0; i < len(files); i += 2 {
		file := filepath.Join(s.dir, dir, files[i])
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			s.t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(files[i+1]+"\n"), 0o644); err != nil {
			s.t.Fatal(err)
		}
	}
}

func (s sysfs) link(from, to string) {
	s.t.Helper()
	from = filepath.Join(s.dir, from)
	if err := os.MkdirAll(filepath.Dir(from), 0o755); err != nil {
		s.t.Fatal(err)
	}
	if err := os.Symlink(to, from); err != nil {
		s.t.Fatal(err)
	}
}

func (s sysfs) remove(path string) {
	s.t.Helper()
	if err := os.RemoveAll(filepath.Join(s.dir, path)); err != nil {
		s.t.Fatal(err)
	}
}

func (s sysfs) expectRun(p probes.Probe, verdict health.Verdict, reason, message string) {
	s.t.Helper()
	got := p.Run(s.t.Context())
	if got != (health.Result{Verdict: verdict, Reason: reason, Message: message, Subjects: got.Subjects, Hidden: got.Hidden, NoVisit: strings.Contains(message, "snapshot")}) {
		s.t.Errorf("got  %+v\nwant %s %s %s", got, verdict, reason, message)
	}
	if failed := verdict == health.Degraded || verdict == health.Fatal; verdict != health.Unknown && failed != (got.Subjects != "") {
		s.t.Errorf("got %+v, want subjects exactly if the check failed", got)
	}
	for _, subject := range got.Subjects.List() {
		if !strings.Contains(message, subject) {
			s.t.Errorf("the subject %q is not in the message %q", subject, message)
		}
	}
}

func TestArrays(t *testing.T) {
	s := newSysfs(t)
	p := Arrays.Build(probes.Env{Host: s.host}, Arrays.NewOptions())
	const none, okMessage = "the host has no software RAID array", "all software RAID arrays are complete"
	s.expectRun(p, health.NotApplicable, health.ReasonNotApplicable, none)
	s.set("sys/block/md0/md", "array_state", "clear", "level", "", "raid_disks", "", "degraded", "0")
	s.set("sys/block/mdx/md", "array_state", "inactive", "level", "")
	s.expectRun(p, health.NotApplicable, health.ReasonNotApplicable, none)
	s.set("sys/block/md0/md", "array_state", "active", "level", "raid1", "degraded", "0", "raid_disks", "2", "sync_action", "idle")
	s.set("sys/block/md127/md", "array_state", "clean", "level", "raid0", "raid_disks", "4")
	s.expectRun(p, health.OK, health.ReasonOK, okMessage)
	s.set("sys/block/md0/md", "degraded", "1")
	s.expectRun(p, health.Degraded, ArrayDegraded, "md0 (raid1) is missing disks")
	s.set("sys/block/md0/md", "sync_action", "recover")
	s.expectRun(p, health.Degraded, ArrayDegraded, "md0 (raid1) is missing disks and is rebuilding")
	s.set("sys/block/md127/md", "array_state", "broken")
	s.expectRun(p, health.Fatal, ArrayFailed, "md127 (raid0) has failed")
	p = Arrays.Build(probes.Env{Host: s.host}, Arrays.NewOptions())
	s.set("sys/block/md127/md", "array_state", "inactive")
	s.set("sys/block/md0/md", "degraded", "0", "sync_action", "idle")
	s.expectRun(p, health.Degraded, ArrayInactive, "md127 is inactive")
	s.set("sys/block/md127/md", "metadata_version", "external:/md126/0") // an array in a container
	s.expectRun(p, health.Degraded, ArrayInactive, "md127 is inactive")
	s.set("sys/block/md127/md", "metadata_version", "external:imsm") // a container
	s.expectRun(p, health.OK, health.ReasonOK, okMessage)
	s.set("sys/block/md0/md", "raid_disks", "3 (2)", "sync_action", "reshape")
	s.expectRun(p, health.OK, health.ReasonOK, okMessage)
	s.remove("sys/block/md127")
	s.expectRun(p, health.OK, health.ReasonOK, okMessage)
	s.set("sys/block/md0/md", "degraded", "x")
	s.expectRun(p, health.Unknown, ArrayUnreadable, `/sys/block/md0/md/degraded: "x" is not a number`)
}

func TestFailedArrayStaysFailedWhileItIsInactive(t *testing.T) {
	s := newSysfs(t)
	file := filepath.Join(t.TempDir(), "baselines.json")
	inBoot := func(id string, verdict health.Verdict, reason, message string) {
		store := baselines.Open(file, id, slog.New(slog.DiscardHandler))
		defer store.Close()
		s.expectRun(Arrays.Build(probes.Env{Host: s.host, Baselines: store}, Arrays.NewOptions()), verdict, reason, message)
	}
	s.set("sys/block/md9/md", "array_state", "inactive", "level", "")
	s.set("sys/block/md0/md", "array_state", "broken", "level", "raid0")
	inBoot("1", health.Fatal, ArrayFailed, "md0 (raid0) has failed")
	s.remove("sys/block/md0")
	s.set("sys/block/md127/md", "array_state", "inactive", "level", "")
	inBoot("2", health.Fatal, ArrayFailed, "md127 is inactive after a failure")
	inBoot("3", health.Fatal, ArrayFailed, "md127 is inactive after a failure")
	s.set("sys/block/md127/md", "array_state", "clean")
	inBoot("3", health.Degraded, ArrayInactive, "md9 is inactive")
}

func TestExceedsRedundancy(t *testing.T) {
	for _, tc := range []struct {
		level          string
		disks, missing int
		want           bool
	}{
		{"raid1", 2, 1, false}, {"raid1", 2, 2, true}, {"raid1", 0, 0, false},
		{"raid5", 3, 1, false}, {"raid5", 3, 2, true}, {"raid4", 3, 2, true},
		{"raid6", 4, 2, false}, {"raid6", 4, 3, true}, {"raid10", 4, 2, false}, {"raid0", 4, 0, false},
	} {
		if got := (array{level: tc.level, disks: tc.disks, missing: tc.missing}).exceedsRedundancy(); got != tc.want {
			t.Errorf("%+v", tc)
		}
	}
}

// A path that existed before an agent restart is still expected after it.
func TestPathCountSurvivesRestart(t *testing.T) {
	s, file := newSysfs(t), filepath.Join(t.TempDir(), "baselines.json")
	s.set("sys/block/dm-1/dm", "name", "mpatha", "uuid", "mpath-360", "suspended", "0")
	for _, disk := range []string{"sda", "sdb"} {
		s.set("sys/block/"+disk, "device/state", "running")
		s.link("sys/block/dm-1/slaves/"+disk, "../../"+disk)
	}
	run := func(boot string, minPaths int, verdict health.Verdict, reason, message string) {
		t.Helper()
		store := baselines.Open(file, boot, slog.New(slog.DiscardHandler))
		defer store.Close()
		o := Mappings.NewOptions().(*MappingsOptions)
		o.MinPaths = minPaths
		s.expectRun(Mappings.Build(probes.Env{Host: s.host, Baselines: store}, o), verdict, reason, message)
	}
	const okMessage = "all device mapper devices accept I/O"
	run("one", 0, health.OK, health.ReasonOK, okMessage)
	s.remove("sys/block/dm-1/slaves/sdb")
	run("one", 0, health.Degraded, MultipathDegraded, "1 of 2 paths of mpatha work")
	run("one", 1, health.OK, health.ReasonOK, okMessage)
	run("two", 0, health.OK, health.ReasonOK, okMessage)
}

func TestMappings(t *testing.T) {
	s, now := newSysfs(t), time.Now()
	l := &mappingsProbe{host: s.host, storage: probes.Env{Host: s.host}.Storage, now: func() time.Time { return now }, suspended: map[string]time.Time{}, paths: map[string]int{}}
	const none, okMessage = "the host has no device mapper devices", "all device mapper devices accept I/O"
	s.expectRun(l, health.NotApplicable, health.ReasonNotApplicable, none)
	s.set("sys/block/dm-0/dm", "name", "vg-root", "uuid", "LVM-abc", "suspended", "0")
	s.set("sys/block/dm-1/dm", "name", "mpatha", "uuid", "mpath-360", "suspended", "0")
	for _, disk := range []string{"sda", "sdb"} {
		s.set("sys/block/"+disk, "device/state", "running")
		s.link("sys/block/dm-1/slaves/"+disk, "../../"+disk)
	}
	s.expectRun(l, health.OK, health.ReasonOK, okMessage)

	s.set("sys/block/dm-0/dm", "suspended", "1")
	s.expectRun(l, health.OK, health.ReasonOK, okMessage) // a brief suspension is normal
	now = now.Add(maxSuspension)
	s.expectRun(l, health.Fatal, MappingSuspended, "vg-root is suspended")
	s.set("sys/block/dm-0/dm", "suspended", "0")
	s.expectRun(l, health.OK, health.ReasonOK, okMessage)
	s.set("sys/block/dm-0/dm", "suspended", "1")
	s.expectRun(l, health.OK, health.ReasonOK, okMessage)
	s.set("sys/block/dm-0/dm", "suspended", "0")

	s.set("sys/block/sdb", "device/state", "transport-offline")
	s.expectRun(l, health.Degraded, MultipathDegraded, "1 of 2 paths of mpatha work")
	s.set("sys/block/sda", "device/state", "offline")
	s.expectRun(l, health.Fatal, MultipathDead, "no path of mpatha works")
	s.set("sys/block/sda", "device/state", "running")
	s.remove("sys/block/dm-1/slaves/sdb") // the kernel removed the path
	s.expectRun(l, health.Degraded, MultipathDegraded, "1 of 2 paths of mpatha work")
	s.link("sys/block/dm-1/slaves/sdb", "../../sdb")
	s.set("sys/block/sdb", "device/state", "running")
	s.expectRun(l, health.OK, health.ReasonOK, okMessage)
	l.MinPaths = 4
	s.expectRun(l, health.Degraded, MultipathDegraded, "2 of 4 paths of mpatha work")
	s.remove("sys/block/dm-1")
	s.expectRun(l, health.OK, health.ReasonOK, okMessage)
	if len(l.paths) != 0 || len(l.suspended) != 0 {
		t.Errorf("%v, %v", l.paths, l.suspended)
	}
}

func TestDisks(t *testing.T) {
	s := newSysfs(t)
	o := Disks.NewOptions().(*DisksOptions)
	p := Disks.Build(probes.Env{Host: s.host}, o)
	s.expectRun(p, health.NotApplicable, health.ReasonNotApplicable, "no disk on this host reports its state")
	const okMessage = "all disks are present and online"
	s.set("sys/class/nvme/nvme0", "state", "live")
	s.set("sys/block/vda", "size", "1")
	s.set("sys/block/sda", "device/state", "running")
	s.expectRun(p, health.OK, health.ReasonOK, okMessage)
	s.set("sys/class/nvme/nvme0", "state", "dead")
	s.set("sys/block/sda", "device/state", "offline")
	s.expectRun(p, health.Degraded, DiskOffline, "nvme0 is dead; sda is offline")
	s.set("sys/class/nvme/nvme0", "state", "live")
	s.set("sys/block/dm-1/dm", "uuid", "mpath-360")
	s.set("sys/block/sda/holders", "dm-1", "") // a multipath member, covered by device-mapper
	s.expectRun(p, health.OK, health.ReasonOK, okMessage)

	o.Required = []string{"/dev/disk/by-id/one"}
	p = Disks.Build(probes.Env{Host: s.host}, o)
	s.expectRun(p, health.Fatal, DiskMissing, "/dev/disk/by-id/one does not exist")
	s.link("dev/disk/by-id/one", "../../one")
	s.expectRun(p, health.Fatal, DiskMissing, "/dev/disk/by-id/one does not exist")
	s.set("dev", "one", "")
	s.expectRun(p, health.Fatal, DiskMissing, "/dev/disk/by-id/one is not a block device")
}

// The test requires a real block device of the test host.
func TestRequiredDiskOnTestHost(t *testing.T) {
	tier.Root(t)
	root, err := hostfs.Open("/")
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	const disk = "/dev/loop0"
	if _, err := os.Stat(disk); err != nil {
		t.Skip("this host has no loop device: ", err)
	}
	o := Disks.NewOptions().(*DisksOptions)
	o.Required = []string{disk}
	if r := Disks.Build(probes.Env{Host: root}, o).Run(t.Context()); r.Verdict != health.OK && r.Reason != DiskOffline {
		t.Errorf("%+v", r)
	}
}

// A directory that cannot be listed is not treated as empty.
func TestDevicesThatCannotBeListedAreUnknown(t *testing.T) {
	for _, tc := range []struct {
		kind      probes.Kind
		dir, name string
		reason    string
	}{
		{Disks, "sys/class", "nvme", DiskUnreadable},
		{Arrays, "sys", "block", ArrayUnreadable},
		{Mappings, "sys", "block", MappingUnreadable},
		{ISCSI, "sys/class", "iscsi_session", ISCSIUnreadable},
		{ISCSI, "etc/iscsi", "nodes", ISCSIUnreadable},
		{CSI, "var/lib/kubelet", "plugins_registry", CSIDriverUnreadable},
	} {
		t.Run(tc.kind.Name+" in "+tc.dir+"/"+tc.name, func(t *testing.T) {
			s := newSysfs(t)
			p := tc.kind.Build(probes.Env{Host: s.host}, tc.kind.NewOptions())
			s.set(tc.dir, tc.name, "not a directory")
			if r := p.Run(t.Context()); r.Verdict != health.Unknown || r.Reason != tc.reason {
				t.Errorf("got %+v, want %s", r, tc.reason)
			}
			s.remove(tc.dir)
			if r := p.Run(t.Context()); r.Verdict != health.NotApplicable {
				t.Errorf("after removal: %+v", r)
			}
		})
	}
}

func TestUnparsableDeviceStateIsUnknown(t *testing.T) {
	s := newSysfs(t)
	s.set("sys/block/dm-0/dm", "name", "vg-root", "uuid", "LVM-abc", "suspended", "")
	s.expectRun(Mappings.Build(probes.Env{Host: s.host}, Mappings.NewOptions()), health.Unknown, MappingUnreadable, `/sys/block/dm-0/dm/suspended: "" is neither 0 nor 1`)
	s.set("sys/block/md0/md", "array_state", "", "level", "raid1")
	s.expectRun(Arrays.Build(probes.Env{Host: s.host}, Arrays.NewOptions()), health.Unknown, ArrayUnreadable, "/sys/block/md0/md/array_state is empty")
}

func TestFailedArrayOfOnePodIsInformation(t *testing.T) {
	const (
		root   = "1 0 8:1 / / rw - ext4 /dev/sda1 rw\n"
		volume = "2 1 9:0 / /var/lib/kubelet/pods/1/volumes/csi/a/mount rw - ext4 /dev/md0 rw"
		other  = "3 1 9:0 / /mnt/a rw - ext4 /dev/md0 rw"
	)
	s := newSysfs(t)
	p := Arrays.Build(probes.Env{Host: s.host}, Arrays.NewOptions())
	for _, step := range []struct{ state, mounts, want string }{
		{"broken", "", ArrayFailed},
		{"broken", volume + "\n" + other, kernellog.VolumeFailed},
		{"broken", other, kernellog.VolumeFailed},
		{"broken", "", kernellog.VolumeFailed},
		{"clean", other, health.ReasonOK},
		{"broken", other, ArrayFailed},
	} {
		s.set("sys/block/md0/md", "array_state", step.state, "level", "raid0")
		s.set("proc/1", "mountinfo", strings.TrimSpace(root+step.mounts))
		if got := p.Run(t.Context()); got.Reason != step.want {
			t.Errorf("with the mount %q: got %+v, want %s", step.mounts, got, step.want)
		}
	}
}
