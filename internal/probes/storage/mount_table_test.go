package storage

import (
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/host/blockdev"
	"github.com/fettle-dev/fettle/test/must"
)

func TestMountOfAPath(t *testing.T) {
	for _, tc := range []struct {
		name, fixture, path string
		major, minor        uint32
		own                 bool
		want                mount
		err                 bool
	}{
		{name: "the root", fixture: "mountinfo-6.1-debian-vm", path: "/", major: 254, minor: 1, want: mount{fsType: "ext4"}},
		{name: "a path on the root", fixture: "mountinfo-6.1-debian-vm", path: "/var/lib", major: 254, minor: 1, want: mount{fsType: "ext4"}},
		{name: "name that only shares a prefix with a mount point", fixture: "mountinfo-6.1-debian-vm", path: "/runner", major: 254, minor: 1, want: mount{fsType: "ext4"}},
		{name: "a path on another mount", fixture: "mountinfo-6.1-debian-vm", path: "/run/lock", minor: 25, want: mount{fsType: "tmpfs"}},
		{name: "a mount point with a space", fixture: "mountinfo-6.1-debian-vm", path: "/mnt/with space/x", major: 254, minor: 32, want: mount{fsType: "xfs"}},
		{name: "later mount hides the earlier one", fixture: "mountinfo-6.1-debian-vm", path: "/data", major: 254, minor: 49, want: mount{fsType: "xfs"}},
		{name: "table of a different root", fixture: "mountinfo-6.1-debian-vm", path: "/", major: 8, minor: 1, err: true},
		{name: "remounted read-only", fixture: "mountinfo-6.1-ro-remount", path: "/", major: 254, minor: 1, want: mount{fsType: "ext4", readOnly: "ro"}},
		{name: "remounted read-only, in the agent's namespace", fixture: "mountinfo-6.1-ro-remount", path: "/", major: 254, minor: 1, own: true, want: mount{fsType: "ext4", readOnly: "ro"}},
		{name: "ext4 after an error, on a kernel that omits ro", fixture: "mountinfo-6.18-ext4-after-error", path: "/", major: 254, minor: 1, own: true, want: mount{fsType: "ext4", readOnly: "emergency_ro"}},
		{name: "host mounted read-only into the agent's container", fixture: "mountinfo-6.1-container-host-ro", path: "/host", major: 254, minor: 1, own: true, want: mount{fsType: "ext4"}},
		{name: "same option in the host's namespace", fixture: "mountinfo-6.1-container-host-ro", path: "/host", major: 254, minor: 1, want: mount{fsType: "ext4", readOnly: "ro"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			read, err := readTable(tc.fixture, func() ([]byte, error) { return os.ReadFile("testdata/" + tc.fixture) })
			must.NoError(t, err)
			read.selfNamespace = tc.own
			m := blockdev.Innermost(read.mounts, tc.path)
			if hasDevice(m, unix.Mkdev(tc.major, tc.minor)) == tc.err || !tc.err && (m.FSType != tc.want.fsType || read.readOnlyOption(m) != tc.want.readOnly) {
				t.Errorf("got %+v; want %+v", m, tc.want)
			}
		})
	}
}

func TestOnlyChangesOfItsMountsTriggerACheck(t *testing.T) {
	const (
		root    = "1 0 8:1 / / rw - ext4 /dev/sda1 rw\n"
		images  = "2 1 8:16 / /var/lib/my\\040images rw shared:1 - xfs /dev/sdb rw\n"
		scratch = "3 1 8:32 / /raid rw - xfs /dev/sdc rw\n"
		ofPod   = "4 1 8:48 / /var/lib/kubelet/pods/1/volumes/a/b rw - xfs /dev/sdd rw\n5 1 0:9 / /run/containerd/1/rootfs rw - overlay overlay rw\n"
	)
	var triggered []string
	var subscribers []*subscriber
	for _, name := range []string{"disks", "path"} {
		subscribers = append(subscribers, &subscriber{mountWatch: &mountWatch{}, trigger: func() { triggered = append(triggered, name) }})
	}
	subscribers[0].matters = isOwnStorage
	subscribers[1].follow("/var/lib/my images/snapshots")
	for _, step := range []struct{ name, table, want string }{
		{"the first change", root, "disks path"},
		{"a pod starts", root + ofPod, ""},
		{"a scratch disk is mounted", root + ofPod + scratch, "disks"},
		{"the images are mounted", root + scratch + images, "disks path"},
		{"they become read-only", root + scratch + strings.Replace(images, "sdb rw", "sdb ro", 1), "disks path"},
	} {
		triggered = nil
		notifyChanged(strings.NewReader(step.table), subscribers)
		if got := strings.Join(triggered, " "); got != step.want {
			t.Errorf("%s: triggered %q, want %q", step.name, got, step.want)
		}
	}
}
