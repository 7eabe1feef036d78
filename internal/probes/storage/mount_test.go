package storage_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/fsworker"
	"github.com/fettle-dev/fettle/internal/probes/storage"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/tier"
)

// longTimeout is a timeout that no test should reach.
const longTimeout = 2 * time.Minute

func openHost(t *testing.T, dir string) *hostfs.Root {
	t.Helper()
	host, err := hostfs.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { host.Close() })
	return host
}

// newMountProbe returns a mount probe that uses a real prober child process.
func newMountProbe(t *testing.T, root, path string, change func(*storage.MountOptions)) probes.Probe {
	t.Helper()
	files := fsworker.New(slog.New(slog.DiscardHandler))
	t.Cleanup(files.Close)
	options := storage.Mount.NewOptions().(*storage.MountOptions)
	options.Path = path
	if change != nil {
		change(options)
	}
	return storage.Mount.Build(probes.Env{Host: openHost(t, root), Files: files}, options)
}

func runWithin(t *testing.T, d time.Duration, p probes.Probe) health.Result {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	return p.Run(ctx)
}

func writeChecked(o *storage.MountOptions) { o.WriteCheck = true }

func TestMountOnARealDisk(t *testing.T) {
	d := newDisk(t)
	p := newMountProbe(t, "/", d.dir, func(o *storage.MountOptions) {
		o.WriteCheck, o.FSType, o.Source, o.Options = true, "ext4", d.device, []string{"relatime"}
	})
	expect(t, "as expected", runWithin(t, longTimeout, p), health.OK, health.ReasonOK)
	expect(t, "wrong type", runWithin(t, longTimeout, newMountProbe(t, "/", d.dir, func(o *storage.MountOptions) { o.FSType = "xfs" })), health.Fatal, storage.WrongFSType)
	expect(t, "no mount point", runWithin(t, longTimeout, newMountProbe(t, "/", d.dir+"/lost+found", nil)), health.Fatal, storage.Missing)
	expect(t, "optional and not mounted", runWithin(t, longTimeout, newMountProbe(t, "/", d.dir+"/lost+found", func(o *storage.MountOptions) { o.Optional = true })), health.NotApplicable, health.ReasonNotApplicable)

	d.fillUntil(10)
	expect(t, "nearly full", runWithin(t, longTimeout, p), health.Degraded, storage.SpaceLow)
	d.empty()
	command(t, "mount", "-o", "remount,ro", d.dir)
	expect(t, "read-only", runWithin(t, longTimeout, p), health.Fatal, storage.ReadOnly)
	expect(t, "read-only, as expected", runWithin(t, longTimeout, newMountProbe(t, "/", d.dir, func(o *storage.MountOptions) { o.Access = "readOnly" })), health.OK, health.ReasonOK)
	command(t, "mount", "-o", "remount,rw", d.dir)
	expect(t, "writable again", runWithin(t, longTimeout, p), health.OK, health.ReasonOK)
}

func TestMountWithoutFreeInodes(t *testing.T) {
	d := newDisk(t, "-N", "1024")
	p := newMountProbe(t, "/", d.dir, writeChecked)
	for i := 0; ; i++ {
		f, err := os.Create(filepath.Join(d.dir, fmt.Sprint(i)))
		if err != nil {
			break
		}
		f.Close()
	}
	got := runWithin(t, longTimeout, p)
	expect(t, "without inodes", got, health.Fatal, storage.NotWritable)
	if want := d.dir + ": create a file in it: no space left on device"; got.Message != want {
		t.Errorf("got %q, want %q", got.Message, want)
	}
}

func TestFrozenMount(t *testing.T) {
	d := newDisk(t)
	p := newMountProbe(t, "/", d.dir, writeChecked)
	expect(t, "before", runWithin(t, longTimeout, p), health.OK, health.ReasonOK)
	command(t, "fsfreeze", "-f", d.dir)
	frozen := true
	t.Cleanup(func() {
		if frozen {
			command(t, "fsfreeze", "-u", d.dir)
		}
	})
	await.That(t, "frozen", func() bool { return runWithin(t, 2*time.Second, p).Reason == storage.Frozen })
	expect(t, "still frozen", runWithin(t, longTimeout, p), health.Fatal, storage.Frozen)
	command(t, "fsfreeze", "-u", d.dir)
	frozen = false
	await.That(t, "thawed", func() bool { return runWithin(t, longTimeout, p).Verdict == health.OK })
}

func TestMountWithoutAServer(t *testing.T) {
	tier.Root(t)
	dev, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer dev.Close()
	dir := t.TempDir()
	if err := unix.Mount("dead", dir, "fuse", 0, fmt.Sprintf("fd=%d,rootmode=40000,user_id=0,group_id=0", dev.Fd())); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { unmount(t, dir) })
	p := newMountProbe(t, "/", dir, writeChecked)
	expect(t, "server does not respond", runWithin(t, 100*time.Millisecond, p), health.Fatal, storage.Hung)
	expect(t, "server still does not respond", runWithin(t, longTimeout, p), health.Fatal, storage.Hung)
	dev.Close()
	await.That(t, "the server has exited", func() bool { return runWithin(t, longTimeout, p).Reason == storage.Failing })
}

// newRoot returns a separate filesystem without /proc, like the host root in some containers. Only the agent's mount
// table is then available.
func newRoot(t *testing.T) string {
	t.Helper()
	root := t.TempDir()
	command(t, "mount", "-t", "tmpfs", "tmpfs", root)
	t.Cleanup(func() { unmount(t, root) })
	return root
}

func TestMountSeenFromAContainer(t *testing.T) {
	tier.Root(t)
	root, d := newRoot(t), newDisk(t)
	inside := filepath.Join(root, "data")
	if err := os.Mkdir(inside, 0o755); err != nil {
		t.Fatal(err)
	}
	command(t, "mount", "--bind", d.dir, inside)
	t.Cleanup(func() { unmount(t, inside) })
	p := newMountProbe(t, root, "/data", writeChecked)
	expect(t, "writable", runWithin(t, longTimeout, p), health.OK, health.ReasonOK)
	command(t, "mount", "-o", "remount,bind,ro", inside)
	expect(t, "read-only for the agent", runWithin(t, longTimeout, p), health.Unknown, storage.NotCheckable)
	expect(t, "read-only for the agent, without writeCheck", runWithin(t, longTimeout, newMountProbe(t, root, "/data", nil)), health.OK, health.ReasonOK)
	command(t, "mount", "-o", "remount,ro", d.dir)
	expect(t, "read-only filesystem", runWithin(t, longTimeout, p), health.Fatal, storage.ReadOnly)
	expect(t, "elsewhere", runWithin(t, longTimeout, newMountProbe(t, root, "/other", nil)), health.Fatal, storage.Missing)
}

func newFSProbe(t *testing.T, root string, fstab string) probes.Probe {
	t.Helper()
	options := storage.Filesystems.NewOptions().(*storage.FSOptions)
	if fstab != "" {
		options.Fstab = fstab
	}
	return storage.Filesystems.Build(probes.Env{Host: openHost(t, root)}, options)
}

func TestFilesystemsOnRealDisks(t *testing.T) {
	tier.Root(t)
	root := newRoot(t)
	disks := map[string]disk{}
	for _, name := range []string{"a", "b"} {
		d := newDisk(t)
		at := filepath.Join(root, name)
		if err := os.Mkdir(at, 0o755); err != nil {
			t.Fatal(err)
		}
		command(t, "mount", "--bind", d.dir, at)
		t.Cleanup(func() { _ = unix.Unmount(at, unix.MNT_DETACH) }) // one test step unmounts it
		disks[name] = d
	}
	write := func(name, content string) {
		t.Helper()
		if err := errors.Join(os.MkdirAll(filepath.Join(root, filepath.Dir(name)), 0o755), os.WriteFile(filepath.Join(root, name), []byte(content), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	p := newFSProbe(t, root, "")
	expect(t, "without fstab", runWithin(t, longTimeout, p), health.OK, health.ReasonOK)
	if err := os.Symlink("/b", filepath.Join(root, "link")); err != nil {
		t.Fatal(err)
	}
	write("etc/fstab", "/dev/vda /a ext4 defaults 0 2\n/dev/vdb /link ext4 defaults\n/dev/vdc /c ext4 nofail\ntmpfs /d tmpfs noauto\n")
	expect(t, "with fstab", runWithin(t, longTimeout, p), health.OK, health.ReasonOK)

	trigger := filepath.Join("/sys/fs/ext4", filepath.Base(disks["b"].device), "trigger_fs_error")
	if err := os.WriteFile(trigger, []byte("test"), 0o200); err != nil {
		t.Fatal(err)
	}
	await.That(t, "the kernel has made the filesystem read-only", func() bool {
		return os.WriteFile(filepath.Join(disks["b"].dir, "probe"), nil, 0o600) != nil
	})
	await.That(t, "the check reports it", func() bool { return runWithin(t, longTimeout, p).Reason == storage.ReadOnly })
	if got := runWithin(t, longTimeout, p).Message; got != "/b has the option emergency_ro" && got != "/b has the option ro" {
		t.Errorf("%q", got)
	}
	if err := unix.Unmount(filepath.Join(root, "b"), 0); err != nil {
		t.Fatal(err)
	}
	got := runWithin(t, longTimeout, p)
	expect(t, "unmounted", got, health.Fatal, storage.Missing)
	if want := "nothing is mounted at /link, but /etc/fstab expects /dev/vdb"; got.Message != want {
		t.Errorf("got %q, want %q", got.Message, want)
	}
	write("run/systemd/container", "")
	expect(t, "disks are ignored in a system container", runWithin(t, longTimeout, p), health.OK, health.ReasonOK)
	write("etc/fstab", "tmpfs /e tmpfs\n")
	expect(t, "other mounts are still required in a system container", runWithin(t, longTimeout, p), health.Fatal, storage.Missing)
}

func TestMountChangesTriggerAllWatchers(t *testing.T) {
	tier.Root(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var mu sync.Mutex
	triggered := map[int]int{}
	var watching sync.WaitGroup
	for i, p := range []probes.Probe{newMountProbe(t, "/", "/nowhere", nil), newFSProbe(t, "/", ""), newFSProbe(t, newRoot(t), "")} {
		w, ok := p.(probes.Watcher)
		if !ok {
			t.Fatal("the probe is not a Watcher")
		}
		watching.Go(func() {
			w.Watch(ctx, func() {
				mu.Lock()
				defer mu.Unlock()
				triggered[i]++
			})
		})
	}
	// A watcher may subscribe after a change, so there are several. The first one that it sees triggers it.
	nudge := newRoot(t)
	await.That(t, "all watchers are triggered", func() bool {
		command(t, "mount", "-o", "remount,bind,rw", nudge)
		mu.Lock()
		defer mu.Unlock()
		return len(triggered) == 3
	})
	mu.Lock()
	clear(triggered)
	mu.Unlock()
	newDisk(t)
	await.That(t, "a new disk triggers the filesystems check", func() bool {
		mu.Lock()
		defer mu.Unlock()
		return triggered[1] > 0
	})
	cancel()
	watching.Wait()
}
