package storage

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
)

func TestDeadMultipathDeviceIsFatalOnlyIfTheNodeUsesIt(t *testing.T) {
	s := newSysfs(t)
	s.set("sys/block/dm-1", "dm/name", "mpatha", "dm/uuid", "mpath-360", "dm/suspended", "0", "slaves/sdb/device/state", "transport-offline")
	s.link("sys/class/block/dm-1", "../../block/dm-1")
	p := Mappings.Build(probes.Env{Host: s.host}, Mappings.NewOptions())
	s.set("proc/1", "mountinfo", "2 1 253:1 / /var/lib/kubelet/pods/p/volumes/iscsi/a rw - xfs /dev/mapper/mpatha rw")
	s.expectRun(p, health.Degraded, MultipathVolumeDead, "no path of mpatha works")
	s.set("proc/1", "mountinfo", "2 1 253:1 / /var rw - xfs /dev/mapper/mpatha rw")
	s.expectRun(p, health.Fatal, MultipathDead, "no path of mpatha works")
}

func TestMissingNetworkMountIsDegraded(t *testing.T) {
	for fstab, want := range map[string]string{
		"filer:/home /home nfs4 defaults":                            RemoteMissing,
		"//filer/home /home cifs defaults":                           RemoteMissing,
		"fs-1:/ /home efs tls":                                       RemoteMissing,
		"UUID=1 /home xfs _netdev":                                   RemoteMissing,
		"filer:/home /home nfs4 defaults\nUUID=1 /data xfs defaults": Missing,
	} {
		s := newSysfs(t)
		s.set("", "etc/fstab", fstab, "proc/1/mountinfo", "1 0 0:1 / / rw - btrfs /dev/sda1 rw")
		if got := Filesystems.Build(probes.Env{Host: s.host}, Filesystems.NewOptions()).Run(t.Context()); got.Reason != want {
			t.Errorf("%q: got %+v, want %s", fstab, got, want)
		}
	}
}

type failingStatfs struct {
	probes.Files
	err error
}

func (f failingStatfs) Statfs(context.Context, string) (unix.Statfs_t, error) {
	return unix.Statfs_t{}, f.err
}

func TestOnlyALongLocalStatfsHangIsFatal(t *testing.T) {
	for _, tc := range []struct {
		fsType string
		err    error
		later  string
	}{{"nfs4", probes.ErrHung, Unresponsive}, {"nfs4", unix.EIO, Unresponsive}, {"fuse.overlayfs", probes.ErrHung, Hung}} {
		synctest.Test(t, func(t *testing.T) {
			p := &rootProbe{host: newSysfs(t).host, files: failingStatfs{err: tc.err}, hungSince: map[string]time.Time{}}
			for _, want := range []string{Unresponsive, tc.later} {
				if got := p.checkRoot(t.Context(), table{}, "/", mount{fsType: tc.fsType}); got.Reason != want {
					t.Errorf("%s, %v: got %+v, want %s", tc.fsType, tc.err, got, want)
				}
				time.Sleep(probes.HangLimit)
			}
		})
	}
}
