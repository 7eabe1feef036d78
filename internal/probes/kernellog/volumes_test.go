package kernellog

import (
	"maps"
	"testing"

	"github.com/fettle-dev/fettle/internal/probes"
)

func TestIsNonCriticalDevice(t *testing.T) {
	const (
		root   = "1 0 8:1 / / rw - ext4 /dev/sda1 rw\n"
		volume = "/var/lib/kubelet/plugins/kubernetes.io/csi/a.example.com/1/globalmount"
	)
	sys := map[string]string{
		"sys/class/scsi_device/2:0:0:1/device/block/sdb/dev": "8:16\n",
		"sys/class/block/sdb/dev":                            "8:16\n",
		"sys/class/block/sdb/sdb1/dev":                       "8:17\n",
		"sys/class/block/sdb1/holders/dm-3":                  "",
		"sys/class/block/dm-3/dev":                           "253:3\n",
		"sys/class/block/dm-3/dm/name":                       "vg-data\n",
		"sys/fs/btrfs/a/devices/nvme5n1":                     "",
		"sys/fs/btrfs/a/allocation/data/raid1/used_bytes":    "",
		"sys/class/nvme/nvme3/nvme3n1/size":                  "",
		"sys/class/block/nvme3n1/holders/md0":                "",
		"sys/class/block/md0/md/level":                       "raid1\n",
		"sys/class/nvme/nvme4/nvme4n1/size":                  "",
		"sys/class/block/nvme4n1/holders/md1":                "",
		"sys/class/block/md1/md/level":                       "raid0\n",
		"sys/class/nvme/nvme1/nvme7c1n1/size":                "",
	}
	mounted := func(number, at, source string) string {
		return "2 1 " + number + " / " + at + " rw - xfs " + source + " rw\n"
	}
	for _, tc := range []struct {
		name, reason, object, mounts string
		want                         bool
	}{
		{"a pod's disk", DeviceLost, "2:0:0:1", root + mounted("8:16", volume, "/dev/longhorn/pvc"), true},
		{"a pod's filesystem", FilesystemShutDown, "sdb", root + mounted("8:16", volume, "/dev/sdb"), true},
		{"a disk with nothing mounted", DeviceLost, "2:0:0:1", root, true},
		{"a detached NVMe volume", DeviceLost, "nvme2", root + mounted("259:9", "/var", "/dev/nvme20n1"), true},
		{"a disk of the node's mirror", DeviceLost, "nvme3", root + mounted("9:0", "/var", "/dev/md0"), true},
		{"a disk of a mirrored Btrfs", DeviceLost, "nvme5", root + mounted("0:40", "/var", "/dev/nvme5n1"), true},
		{"a mirrored Btrfs that has shut down", FilesystemShutDown, "nvme5n1", root + mounted("0:40", "/var", "/dev/nvme5n1"), false},
		{"a disk of the node's stripe", DeviceLost, "nvme4", root + mounted("9:1", "/var", "/dev/md1"), false},
		{"a disk under the node's LVM volume", DeviceLost, "2:0:0:1", root + mounted("253:3", "/var", "/dev/vg/data"), false},
		{"a disk under the node's Btrfs", DeviceLost, "2:0:0:1", root + mounted("0:40", "/var", "/dev/mapper/vg-data"), false},
		{"the node's NVMe disk, which is gone", DeviceLost, "nvme2", root + mounted("259:4", "/var/lib/containerd", "/dev/nvme2n1p1"), false},
		{"the node's NVMe disk with native multipath", DeviceLost, "nvme1", root + mounted("259:4", "/var", "/dev/nvme7n1"), false},
		{"a host disk that a local volume also uses", FilesystemShutDown, "sdb", root + mounted("8:16", "/data", "/dev/sdb") + "3 1 8:16 /a " + volume + " rw - xfs /dev/sdb rw\n", false},
		{"a filesystem that is not in the table", FilesystemShutDown, "sdc", root, false},
		{"a SCSI device that is not in /sys", DeviceLost, "9:0:0:0", root, false},
		{"no mount table", DeviceLost, "nvme1", "", false},
		{"no mount table, and the controller is gone", DeviceLost, "nvme2", "", true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			files := maps.Clone(sys)
			if tc.mounts != "" {
				files["proc/1/mountinfo"] = tc.mounts
			}
			if got := isNonCriticalDevice(probes.Env{Host: hostWithFiles(t, files)}, tc.reason, tc.object); got != tc.want {
				t.Errorf("got %t, want %t", got, tc.want)
			}
		})
	}
}
