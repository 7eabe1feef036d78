package blockdev

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moby/sys/mountinfo"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/test/must"
)

func TestOwnerOfDisk(t *testing.T) {
	const volume = "/var/lib/kubelet/pods/1/volumes/kubernetes.io~csi/a/mount"
	mounted := func(root, at string) string { return "2 1 9:0 " + root + " " + at + " rw - xfs /dev/md0 rw\n" }
	whole := mounted("/", volume)
	for name, tc := range map[string]struct {
		mounts, fstab, configured string
		want                      Owner
	}{
		"nothing is mounted":               {want: NotMounted},
		"a pod's volume":                   {mounts: whole, want: OnePod},
		"its driver mounts it too":         {mounts: mounted("/", "/var/lib/osd/mounts/a") + whole, want: OnePod},
		"a pod's block volume":             {mounts: "2 1 0:5 /md0 /var/lib/kubelet/plugins/kubernetes.io/csi/volumeDevices/a/dev/1 rw - devtmpfs udev rw\n", want: OnePod},
		"a scratch array":                  {mounts: mounted("/", "/raid"), want: Node},
		"a pod has a directory of it":      {mounts: mounted("/", "/raid") + mounted("/a", volume), want: Node},
		"fstab names its mount point":      {mounts: mounted("/", "/raid") + whole, fstab: "LABEL=a /raid xfs nofail", want: Node},
		"fstab names its device":           {mounts: whole, fstab: "/dev/md0 /raid xfs noauto", want: Node},
		"a mount check names it":           {mounts: mounted("/", "/raid") + whole, configured: "/raid", want: Node},
		"it is a required disk":            {mounts: whole, configured: "/dev/md0", want: Node},
		"it holds the images":              {mounts: mounted("/images", "/var/lib/containerd") + whole, want: Node},
		"it has the volumes of other pods": {mounts: whole + "3 1 259:1 / " + volume + "2 rw - xfs /dev/md0p1 rw\n", want: SeveralPods},
	} {
		dir := t.TempDir()
		for _, name := range []string{"etc", "var/lib/kubelet", "sys/class/block/md0/md0p1"} {
			must.NoError(t, os.MkdirAll(filepath.Join(dir, name), 0o755))
		}
		must.NoError(t, os.WriteFile(dir+"/etc/fstab", []byte(tc.fstab), 0o600))
		host, err := hostfs.Open(dir)
		must.NoError(t, err)
		mounts, err := mountinfo.GetMountsFromReader(strings.NewReader("1 0 8:1 / / rw - ext4 /dev/sda1 rw\n"+tc.mounts), nil)
		must.NoError(t, err)
		if got := ReadStorage(host, mounts, []string{tc.configured}).OwnerOfDisk("md0"); got != tc.want {
			t.Errorf("%s: got the owner %d, want %d", name, got, tc.want)
		}
		must.NoError(t, host.Close())
	}
}
