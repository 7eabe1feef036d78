package storage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"testing"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/host/fstab"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes"
)

func TestUnexpectedReadOnlyOption(t *testing.T) {
	for _, tc := range []struct {
		name, options, super, fstab, want string
	}{
		{name: "writable", options: "rw,relatime", super: "rw"},
		{name: "mounted read-only", options: "ro,relatime", super: "ro"},
		{name: "read-only bind mount", options: "ro,relatime", super: "rw"},
		{name: "made read-only by the kernel after an error", options: "rw,relatime", super: "ro,errors=remount-ro", want: "ro"},
		{name: "emergency_ro on newer kernels", options: "rw,relatime", super: "rw,errors=remount-ro,emergency_ro", want: "emergency_ro"},
		{name: "shut down", options: "rw", super: "rw,shutdown", want: "shutdown"},
		{name: "read-only mount that was shut down", options: "ro", super: "ro,shutdown", want: "shutdown"},
		{name: "remounted read-only, but writable in fstab", options: "ro", super: "ro", fstab: "/dev/vdb /data ext4 defaults", want: "ro"},
		{name: "read-only in fstab", options: "ro", super: "ro", fstab: "/dev/vdb /data ext4 ro"},
		{name: "read-only in fstab, but the mount has rw", options: "rw", super: "ro", fstab: "/dev/vdb /data ext4 ro"},
		{name: "noauto entry mounted manually with other options", options: "ro", super: "ro", fstab: "/dev/vdb /data ext4 noauto"},
		{name: "fstab entry for another mount point", options: "ro", super: "ro", fstab: "/dev/vdb /data2 ext4 defaults"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			m := &mountinfo.Info{Mountpoint: "/data", FSType: "ext4", Options: tc.options, VFSOptions: tc.super}
			if got := unexpectedReadOnlyOption(m, fstab.Parse(tc.fstab)); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

func TestCompareMount(t *testing.T) {
	mounted := mountinfo.Info{Mountpoint: "/data", FSType: "xfs", Source: "/dev/vdb1", Options: "rw,noatime,nodev", VFSOptions: "rw,attr2"}
	readonly := mounted
	readonly.Options, readonly.VFSOptions = "ro", "ro"
	bindReadOnly := mounted
	bindReadOnly.Options = "ro"
	for _, tc := range []struct {
		name, device   string
		own            bool
		at             mountinfo.Info
		o              MountOptions
		reason, detail string
	}{
		{name: "as expected", at: mounted, o: MountOptions{Access: accessReadWrite, Source: "/dev/vdb1", FSType: "xfs", Options: []string{"nodev", "attr2"}}},
		{name: "source is a link to the device", at: mounted, device: "/dev/vdb1", o: MountOptions{Access: accessReadWrite, Source: "LABEL=data"}},
		{name: "another source", at: mounted, device: "/dev/vdc1", o: MountOptions{Source: "LABEL=data"}, reason: WrongSource, detail: "is /dev/vdb1, not LABEL=data"},
		{name: "another type", at: mounted, o: MountOptions{FSType: "ext4"}, reason: WrongFSType, detail: "is of type xfs, not ext4"},
		{name: "an option is missing", at: mounted, o: MountOptions{Access: accessAny, Options: []string{"nodev", "nosuid"}}, reason: WrongOptions, detail: "is mounted without the option nosuid"},
		{name: "read-only", at: readonly, o: MountOptions{Access: accessReadWrite}, reason: ReadOnly, detail: "is mounted with the option ro"},
		{name: "read-only bind mount", at: bindReadOnly, o: MountOptions{Access: accessReadWrite}, reason: ReadOnly, detail: "is mounted with the option ro"},
		{name: "read-only bind mount in the agent's namespace", at: bindReadOnly, own: true, o: MountOptions{Access: accessReadWrite}},
		{name: "read-only, as expected", at: readonly, o: MountOptions{Access: accessReadOnly}},
		{name: "read-only, any access accepted", at: readonly, o: MountOptions{Access: accessAny}},
		{name: "writable, but expected read-only", at: mounted, o: MountOptions{Access: accessReadOnly}, reason: WrongOptions, detail: "is writable, but must be read-only"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if r := tc.o.compareMount(table{selfNamespace: tc.own}, &tc.at, tc.device); r.Reason != tc.reason || strings.TrimSpace(r.Message) != tc.detail {
				t.Errorf("got %s %q", r.Reason, r.Message)
			}
		})
	}
}

func TestEvaluateStatfs(t *testing.T) {
	path := func(err error) error { return &fs.PathError{Op: "statfs", Path: "/host/data", Err: err} }
	for _, tc := range []struct {
		name, fsType, want string
		magic              int64
		err                error
	}{
		{name: "responds", fsType: "ext4", magic: unix.EXT4_SUPER_MAGIC},
		{name: "hangs", fsType: "nfs4", err: fmt.Errorf("statfs /data: %w: %w", probes.ErrHung, context.DeadlineExceeded), want: Hung},
		{name: "server is gone", fsType: "nfs4", err: path(unix.ESTALE), want: Failing},
		{name: "FUSE process is gone", fsType: "fuse.sshfs", err: path(unix.ENOTCONN), want: Failing},
		{name: "permission denied", fsType: "ext4", err: path(unix.EACCES), want: Unreadable},
		{name: "no prober", fsType: "ext4", err: errors.New("start a child: out of memory"), want: Unreadable},
		{name: "hidden from the agent", fsType: "ext4", magic: unix.TMPFS_MAGIC, want: NotCheckable},
		{name: "a tmpfs", fsType: "tmpfs", magic: unix.TMPFS_MAGIC},
	} {
		if reason, detail := evaluateStatfs(tc.fsType, unix.Statfs_t{Type: tc.magic}, tc.err); reason != tc.want || (detail == "") != (tc.want == "") {
			t.Errorf("%s: got %s %q, want %s", tc.name, reason, detail, tc.want)
		}
	}
}

func TestEvaluateWrite(t *testing.T) {
	step := func(op string, err error) error { return &fs.PathError{Op: op, Path: "/host/data", Err: err} }
	for _, tc := range []struct {
		name           string
		root           string
		err            error
		reason, detail string
	}{
		{name: "success", root: "/"},
		{name: "no space", root: "/", err: step("write a file in", unix.ENOSPC), reason: NotWritable, detail: "write a file in it: no space left on device"},
		{name: "I/O error", root: "/", err: step("sync a file in", unix.EIO), reason: NotWritable, detail: "sync a file in it: input/output error"},
		{name: "read-only", root: "/", err: step("create a file in", unix.EROFS), reason: NotWritable, detail: "create a file in it: read-only file system"},
		{name: "read-only, in a container", root: t.TempDir(), err: step("create a file in", unix.EROFS), reason: NotCheckable, detail: "the agent may not write there: create a file in it: read-only file system"},
		{name: "forbidden", root: "/", err: step("create a file in", unix.EACCES), reason: NotCheckable, detail: "the agent may not write there: create a file in it: permission denied"},
		{name: "hangs", root: "/", err: probes.ErrHung, reason: Frozen, detail: "statfs succeeds, but writes hang"},
		{name: "no prober", root: "/", err: errors.New("no prober"), reason: Unreadable, detail: "no prober"},
	} {
		host, err := hostfs.Open(tc.root)
		if err != nil {
			t.Fatal(err)
		}
		defer host.Close()
		l := mountProbe{host: host}
		if reason, detail := l.evaluateWrite(tc.err); reason != tc.reason || detail != tc.detail {
			t.Errorf("%s: got %s %q", tc.name, reason, detail)
		}
	}
}

func TestValidateMountOptions(t *testing.T) {
	for _, tc := range []struct {
		name   string
		change func(*MountOptions)
		key    string
	}{
		{name: "defaults", change: func(*MountOptions) {}},
		{name: "no path", change: func(o *MountOptions) { o.Path = "" }, key: "path"},
		{name: "path is not clean", change: func(o *MountOptions) { o.Path = "/data/" }, key: "path"},
		{name: "write check on a read-only mount", change: func(o *MountOptions) { o.WriteCheck, o.Access = true, accessReadOnly }, key: "writeCheck"},
		{name: "two options in one", change: func(o *MountOptions) { o.Options = []string{"nodev", "nosuid,noexec"} }, key: "options[1]"},
		{name: "ro with access readWrite", change: func(o *MountOptions) { o.Options = []string{"ro"} }, key: "options[0]"},
		{name: "fatal above degraded", change: func(o *MountOptions) { o.SpaceFatalPercent = 11 }, key: "spaceFatalPercent"},
		{name: "fatal above degraded, in bytes", change: func(o *MountOptions) { o.SpaceDegradedBytes, o.SpaceFatalBytes = 1, 2 }, key: "spaceFatalBytes"},
		{name: "fatal above degraded, for inodes", change: func(o *MountOptions) { o.InodesFatalPercent = 11 }, key: "inodesFatalPercent"},
	} {
		o := Mount.NewOptions().(*MountOptions)
		o.Path = "/data"
		tc.change(o)
		var key string
		o.Validate(func(_, _ string, keys ...string) { key = keys[0] })
		if key != tc.key {
			t.Errorf("%s: got invalid key %q, want %q", tc.name, key, tc.key)
		}
	}
}
