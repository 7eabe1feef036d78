package kernellog

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/kmsg"
	"github.com/fettle-dev/fettle/internal/host/kmsg/tally"
)

// hostWithFiles returns a temporary host root that contains the given files.
func hostWithFiles(t *testing.T, files map[string]string) *hostfs.Root {
	t.Helper()
	dir := t.TempDir()
	for file, content := range files {
		file = filepath.Join(dir, file)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(content), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	host, err := hostfs.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = host.Close() })
	return host
}

func TestVolumeFaultClearsWhenVolumeIsRemoved(t *testing.T) {
	const (
		xfs     = "XFS (sdb): Filesystem has been shut down due to log error (0x2)."
		btrfs   = "BTRFS info (device sdb state EA): forced readonly"
		offline = "sd 7:0:0:1: rejecting I/O to offline device"
		device  = "sys/class/scsi_device/7:0:0:1/device/"
	)
	heldBy := func(uuid string) map[string]string {
		return map[string]string{device + "state": "offline\n", device + "block/sdb/dev": "", "sys/block/sdb/holders/dm-3": "", "sys/block/dm-3/dm/uuid": uuid}
	}
	for _, tc := range []struct {
		name, text string
		files      map[string]string
		over       bool
	}{
		{name: "XFS is still mounted", text: xfs, files: map[string]string{"sys/fs/xfs/sdb/stats/stats": ""}},
		{name: "XFS was shut down by its unmount", text: xfs, files: map[string]string{"sys/fs/xfs/sda/stats/stats": ""}, over: true},
		{name: "XFS without /sys", text: xfs},
		{name: "Btrfs is still mounted", text: btrfs, files: map[string]string{"sys/fs/btrfs/7d2b/devices/sdb": ""}},
		{name: "Btrfs was unmounted", text: btrfs, files: map[string]string{"sys/fs/btrfs/1c3e/devices/sda": "", "sys/fs/btrfs/features/raid56": ""}, over: true},
		{name: "Btrfs was unloaded", text: btrfs, files: map[string]string{"sys/fs/ext4/sda/errors_count": ""}, over: true},
		{name: "Btrfs without /sys", text: btrfs},
		{name: "a disk was detached", text: offline, files: map[string]string{"sys/class/scsi_device/0:0:0:0/device/state": "running\n"}, over: true},
		{name: "disk is one path of a multipath device", text: offline, files: heldBy("mpath-3600a\n"), over: true},
		{name: "disk backs a logical volume", text: offline, files: heldBy("LVM-x\n")},
	} {
		t.Run(tc.name, func(t *testing.T) {
			log := NewLog(nil, "test", storageRules, false)
			log.take(kmsg.Record{Text: tc.text})
			if resolved := isResolved(hostWithFiles(t, tc.files), log.faultsAt(0)[0]); resolved != tc.over {
				t.Errorf("got resolved %t, want the opposite", resolved)
			}
		})
	}
}

func TestAttachingManyDisksIsNotAFault(t *testing.T) {
	log := NewLog(nil, "test", storageRules, false)
	for target := range 60 {
		log.take(kmsg.Record{Text: fmt.Sprintf("sd 0:0:%d:0: Power-on or device reset occurred", target)})
	}
	if faults := log.faultsAt(0); len(faults) > 0 {
		t.Errorf("%+v", faults)
	}
}

// A pattern that misses its cache allocates for every sixteenth message.
func TestRepeatedIOErrorsHitThePatternCache(t *testing.T) {
	records := make([]kmsg.Record, 2000)
	for i := range records {
		records[i].Text = fmt.Sprintf("I/O error, dev nvme%dn1, sector %d op 0x0:(READ) flags 0x0 phys_seg 1 prio class 2", i%8, i)
	}
	counter := tally.New(storageRules)
	allocations := testing.AllocsPerRun(3, func() {
		for _, r := range records {
			counter.Observe(r)
		}
	})
	if faults := counter.ActiveFaults(0); len(faults) != 8 || allocations > 50 {
		t.Errorf("got %d faults and %v allocations, want 8 and nearly none", len(faults), allocations)
	}
}
