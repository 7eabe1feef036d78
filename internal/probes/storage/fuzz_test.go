package storage

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/blockdev"
	"github.com/fettle-dev/fettle/internal/probes"
)

// Any mount table is either rejected or parsed into a table that can be queried.
func FuzzMountTable(f *testing.F) {
	files, err := filepath.Glob("testdata/mountinfo-*")
	if err != nil || len(files) == 0 {
		f.Fatal(files, err)
	}
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(content)
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		table, err := readTable("x", func() ([]byte, error) { return content, nil })
		if err != nil {
			return
		}
		for _, m := range table.mounts {
			if found := table.at(m.Mountpoint); found == nil || found.Mountpoint != m.Mountpoint {
				t.Errorf("%q is not found", m.Mountpoint)
			}
			if o := table.readOnlyOption(m); o != "" && !strings.Contains(m.VFSOptions+","+m.Options, o) {
				t.Errorf("%q is not an option of %+v", o, m)
			}
			_, _, _ = mayHang(m.FSType), optionsOf(m), blockdev.NumberOf(m)
		}
	})
}

// A record enables login at boot only if one of its lines has a matching value.
func FuzzISCSIRecord(f *testing.F) {
	f.Add("# BEGIN RECORD 2.1.8\nnode.name = iqn.2026-01.example:one\nnode.startup = automatic\nnode.leading_login = No\n# END RECORD\n")
	f.Add("node.startup=onboot")
	f.Add("node.startup = manual\nnode.startup = automatic\n")
	f.Fuzz(func(t *testing.T, record string) {
		if loggedInAtBoot(record) != loggedInAtBoot("node.name = x\n"+record) {
			t.Error("an unrelated first line changed the result")
		}
		if loggedInAtBoot(record) && !strings.Contains(record, "automatic") && !strings.Contains(record, "onboot") {
			t.Error("login at boot is enabled without automatic or onboot")
		}
	})
}

// The checks return only declared reasons for any sysfs content of arrays and mapped devices.
func FuzzDevices(f *testing.F) {
	f.Add("clean", "raid1", "1", "2", "recover", "mpath-360", "0", "running")
	f.Add("clear", "", "", "", "", "LVM-abc", "1", "offline")
	f.Fuzz(func(t *testing.T, state, level, missing, disks, action, uuid, suspended, disk string) {
		s := newSysfs(t)
		s.set("sys/block/md0/md", "array_state", state, "level", level, "degraded", missing, "raid_disks", disks, "sync_action", action)
		s.set("sys/block/dm-0/dm", "name", level, "uuid", uuid, "suspended", suspended)
		s.set("sys/block/dm-0/slaves/sda/device", "state", disk)
		s.set("sys/block/sda/device", "state", disk)
		s.set("sys/class/nvme/nvme0", "state", state)
		s.set("sys/class/iscsi_session/session1", "state", state, "targetname", uuid)
		for _, kind := range []probes.Kind{Arrays, Mappings, Disks, ISCSI} {
			if r := kind.Build(probes.Env{Host: s.host}, kind.NewOptions()).Run(t.Context()); r.Reason == probes.ReasonUndeclared || r.Verdict == health.NotApplicable && kind.Name != Arrays.Name {
				t.Errorf("%s: %+v", kind.Name, r)
			}
		}
	})
}
