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

func TestDiskOfEachBusIsIdentified(t *testing.T) {
	const (
		pci       = "/sys/devices/pci0000:00/0000:00:02.0/0000:18:00.0"
		scsi      = pci + "/host2/target2:0:3/2:0:3:0"
		subsystem = "/sys/devices/virtual/nvme-subsystem/nvme-subsys0"
	)
	for name, tc := range map[string]struct {
		dir string
		// files has links as "->TARGET".
		files map[string]string
		want  Disk
	}{
		"SCSI in an enclosure": {
			scsi + "/block/sdb",
			map[string]string{scsi + "/block/sdb/device": "->" + scsi, scsi + "/vpd_pg80": "\x00\x80\x00\x0c    ZC1A2B3C", scsi + "/enclosure_device:Slot 03": ""},
			Disk{Name: "sdb", Address: "2:0:3:0", Slot: "Slot 03", Serial: "ZC1A2B3C"},
		},
		"virtio": {
			pci + "/virtio1/block/vda",
			map[string]string{pci + "/virtio1/block/vda/device": "->" + pci + "/virtio1", pci + "/virtio1/block/vda/serial": "vol-77"},
			Disk{Name: "vda", Address: "0000:18:00.0", Serial: "vol-77"},
		},
		"NVMe with native multipath": {
			subsystem + "/nvme0n1",
			map[string]string{
				subsystem + "/nvme0n1/device": "->" + subsystem, subsystem + "/serial": "S6CKNT0W\n", subsystem + "/nvme0": "->" + pci + "/nvme/nvme0",
				pci + "/nvme/nvme0/state": "live", "/sys/bus/pci/slots/7/address": "0000:18:00\n",
			},
			Disk{Name: "nvme0n1", Address: "0000:18:00.0", Slot: "7", Serial: "S6CKNT0W"},
		},
		"a loop device is no disk": {"/sys/devices/virtual/block/loop0", map[string]string{"/sys/devices/virtual/block/loop0/size": "8"}, Disk{}},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			tc.files["/sys/dev/block/8:16"] = "->" + tc.dir
			for file, content := range tc.files {
				must.NoError(t, os.MkdirAll(filepath.Dir(root+file), 0o755))
				if target, isLink := strings.CutPrefix(content, "->"); isLink {
					must.NoError(t, os.Symlink(target, root+file))
				} else {
					must.NoError(t, os.WriteFile(root+file, []byte(content), 0o644))
				}
			}
			host, err := hostfs.Open(root)
			must.NoError(t, err)
			defer host.Close()
			var got Disk
			for _, m := range Under(host, &mountinfo.Info{Major: 8, Minor: 16}, nil) {
				got = m.Disk
			}
			if got != tc.want {
				t.Errorf("got %+v, want %+v", got, tc.want)
			}
		})
	}
}

func TestDiskHasOnlyItsOwnPartitions(t *testing.T) {
	for pair, want := range map[string]bool{
		"sda sda": true, "sda sda12": true, "sda sdaa1": false, "nvme0n1 nvme0n1p2": true, "nvme0n1 nvme0n12": false, "nvme0n1 nvme0n12p1": false,
	} {
		disk, device, _ := strings.Cut(pair, " ")
		if got := (Disk{Name: disk}).Has(device); got != want {
			t.Errorf("%s: got %t", pair, got)
		}
	}
}
