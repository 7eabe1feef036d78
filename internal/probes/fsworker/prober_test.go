package fsworker_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/subprocess"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/fsworker"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/tier"
)

const (
	// long is a timeout that no test should reach.
	long = 2 * time.Minute
	// short is the timeout for calls that are expected to hang.
	short = 50 * time.Millisecond
)

func newProber(t *testing.T) *fsworker.Prober {
	t.Helper()
	p := fsworker.New(slog.New(slog.DiscardHandler))
	p.SetPingTimeout(long)
	t.Cleanup(p.Close)
	return p
}

func statfs(t *testing.T, p *fsworker.Prober, path string, within time.Duration) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), within)
	defer cancel()
	_, err := p.Statfs(ctx, path)
	return err
}

func writeCheck(t *testing.T, p *fsworker.Prober, dir string, within time.Duration) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), within)
	defer cancel()
	return p.WriteCheck(ctx, dir)
}

// alive reports whether a process exists and is not a zombie.
func alive(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	return err == nil && !strings.Contains(string(stat), ") Z ")
}

func command(t *testing.T, name string, args ...string) {
	t.Helper()
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %v: %v\n%s", name, args, err, out)
	}
}

// newDisk mounts a new ext4 file system on a loop device.
func newDisk(t *testing.T) (dir string) {
	t.Helper()
	tier.Root(t)
	image, dir := filepath.Join(t.TempDir(), "disk.img"), t.TempDir()
	command(t, "truncate", "-s", "16M", image)
	command(t, "mkfs.ext4", "-q", "-m", "0", image)
	command(t, "mount", "-o", "loop", image, dir)
	t.Cleanup(func() {
		if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	return dir
}

// freeze blocks writes to a file system until thaw is called.
func freeze(t *testing.T, dir string) (thaw func()) {
	t.Helper()
	frozen := true
	thaw = func() {
		if frozen {
			frozen = false
			command(t, "fsfreeze", "-u", dir)
		}
	}
	t.Cleanup(thaw)
	command(t, "fsfreeze", "-f", dir)
	return thaw
}

// deadMount returns a FUSE mount whose server never responds. revive aborts all pending calls.
func deadMount(t *testing.T) (dir string, revive func()) {
	t.Helper()
	tier.Root(t)
	dev, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	dir = t.TempDir()
	if err := unix.Mount("dead", dir, "fuse", 0, fmt.Sprintf("fd=%d,rootmode=40000,user_id=0,group_id=0", dev.Fd())); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		dev.Close()
		if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	return dir, func() { dev.Close() }
}

func TestStatfsAndWriteCheck(t *testing.T) {
	p, disk := newProber(t), newDisk(t)
	if p.ChildPID() != 0 {
		t.Fatal("child was started before the first call")
	}
	got, err := p.Statfs(t.Context(), disk)
	var want unix.Statfs_t
	if err != nil || unix.Statfs(disk, &want) != nil || got != want {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	if err := p.WriteCheck(t.Context(), disk); err != nil {
		t.Error(err)
	}
	if entries, err := os.ReadDir(disk); err != nil || len(entries) != 1 || entries[0].Name() != "lost+found" {
		t.Errorf("directory contains %v after the write check, want only lost+found", entries)
	}
	for _, tc := range []struct {
		name string
		err  error
		want error
	}{
		{"statfs on a missing path", statfs(t, p, disk+"/missing", long), unix.ENOENT},
		{"write check in a missing directory", writeCheck(t, p, disk+"/missing", long), unix.ENOENT},
		{"write check on a regular file", writeCheck(t, p, "/etc/passwd", long), unix.ENOTDIR},
	} {
		var at *fs.PathError
		if !errors.Is(tc.err, tc.want) || !errors.As(tc.err, &at) || errors.Is(tc.err, probes.ErrHung) {
			t.Errorf("%s: %v", tc.name, tc.err)
		}
	}
}

func TestRead(t *testing.T) {
	p, root := newProber(t), t.TempDir()
	for name, do := range map[string]func(path string) error{
		"file": func(path string) error { return os.WriteFile(path, []byte("content"), 0o640) },
		"link": func(path string) error { return os.Symlink("/file", path) },
		"pipe": func(path string) error { return unix.Mkfifo(path, 0o600) },
	} {
		if err := do(filepath.Join(root, name)); err != nil {
			t.Fatal(err)
		}
	}
	host, err := hostfs.Open(root)
	if err != nil {
		t.Fatal(err)
	}
	defer host.Close()
	st, err := os.Stat(filepath.Join(root, "file"))
	if err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		path    string
		limit   int
		content string
		mode    fs.FileMode
	}{
		{path: "/file", limit: 100, content: "content", mode: 0o640},
		{path: "/link", limit: 4, content: "cont", mode: 0o640},
		{path: "/file", mode: 0o640},
		{path: "/pipe", limit: 100, mode: fs.ModeNamedPipe | 0o600},
	} {
		got, err := p.Read(t.Context(), host, tc.path, tc.limit)
		if err != nil || string(got.Content) != tc.content || got.Mode != tc.mode || got.Mode.IsRegular() && (got.Size != 7 || !got.ModTime.Equal(st.ModTime())) {
			t.Errorf("%s: %+v, %v", tc.path, got, err)
		}
	}
	var at *fs.PathError
	if _, err := p.Read(t.Context(), host, "/none", 1); !errors.Is(err, fs.ErrNotExist) || !errors.As(err, &at) || at.Op != "stat" {
		t.Errorf("%v", err)
	}
	if _, err := p.Read(t.Context(), host, "/file/x", 1); !errors.Is(err, unix.ENOTDIR) {
		t.Errorf("%v", err)
	}
}

func TestWriteCheckOnFullOrReadOnlyDisk(t *testing.T) {
	p, disk := newProber(t), newDisk(t)
	ballast := exec.Command("dd", "if=/dev/zero", "of="+disk+"/ballast", "bs=4k")
	if out, err := ballast.CombinedOutput(); err == nil {
		t.Fatalf("the disk is not full: %s", out)
	}
	if err := writeCheck(t, p, disk, long); !errors.Is(err, unix.ENOSPC) {
		t.Errorf("full disk: got %v, want ENOSPC", err)
	}
	command(t, "mount", "-o", "remount,ro", disk)
	if err := writeCheck(t, p, disk, long); !errors.Is(err, unix.EROFS) {
		t.Errorf("read-only disk: got %v, want EROFS", err)
	}
}

func TestChildEndsAfterAWriteCheck(t *testing.T) {
	p := newProber(t)
	for range 3 {
		if err := writeCheck(t, p, t.TempDir(), long); err != nil || p.ChildPID() != 0 {
			t.Errorf("got %v, and the child %d", err, p.ChildPID())
		}
	}
}

func TestHungCallIsNotRepeatedAndDoesNotBlockOthers(t *testing.T) {
	p, healthy := newProber(t), t.TempDir()
	dead, revive := deadMount(t)
	err := statfs(t, p, dead, short)
	if !errors.Is(err, probes.ErrHung) || !errors.Is(err, context.DeadlineExceeded) {
		t.Fatal(err)
	}
	first := p.ChildPID()
	for range 20 {
		if err := statfs(t, p, dead, long); !errors.Is(err, probes.ErrHung) || errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
		if err := errors.Join(statfs(t, p, healthy, long), writeCheck(t, p, healthy, long)); err != nil {
			t.Error(err)
		}
	}
	if now := p.ChildPID(); now != first {
		t.Errorf("child %d was replaced by %d", first, now)
	}
	revive()
	await.That(t, "the call returned", func() bool { return p.InFlight() == 0 })
	if err := statfs(t, p, dead, long); !errors.Is(err, unix.ENOTCONN) && !errors.Is(err, unix.ECONNABORTED) {
		t.Error(err)
	}
}

func TestFrozenDiskBlocksWritesButNotStatfs(t *testing.T) {
	p, disk := newProber(t), newDisk(t)
	thaw := freeze(t, disk)
	if err := writeCheck(t, p, disk, short); !errors.Is(err, probes.ErrHung) {
		t.Error(err)
	}
	if err := statfs(t, p, disk, long); err != nil {
		t.Error(err)
	}
	thaw()
	await.That(t, "the check returned", func() bool { return p.InFlight() == 0 })
	if err := writeCheck(t, p, disk, long); err != nil {
		t.Error(err)
	}
}

func TestCancellationDoesNotMarkCallAsHung(t *testing.T) {
	p := newProber(t)
	dead, _ := deadMount(t)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { _, err := p.Statfs(ctx, dead); done <- err }()
	await.That(t, "the call is made", func() bool { return p.InFlight() == 1 })
	cancel()
	if err := <-done; !errors.Is(err, context.Canceled) || errors.Is(err, probes.ErrHung) {
		t.Error(err)
	}
	if err := statfs(t, p, dead, short); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("second call: got %v, want its own deadline error", err)
	}
}

func TestKilledChildIsReplaced(t *testing.T) {
	p, dir := newProber(t), t.TempDir()
	dead, _ := deadMount(t)
	if err := statfs(t, p, dead, short); !errors.Is(err, probes.ErrHung) {
		t.Fatal(err)
	}
	first := p.ChildPID()
	if err := unix.Kill(first, unix.SIGKILL); err != nil {
		t.Fatal(err)
	}
	await.That(t, "the child's exit is detected", func() bool { return p.ChildPID() != first })
	if err := statfs(t, p, dir, long); err != nil {
		t.Errorf("first call after the kill: %v", err)
	}
	if err := statfs(t, p, dead, short); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("hung call was not retried in the new child: %v", err)
	}
	// Repeated exits cause a restart backoff.
	await.That(t, "the restart backoff starts", func() bool {
		if pid := p.ChildPID(); pid != 0 {
			_ = unix.Kill(pid, unix.SIGKILL)
			await.That(t, "the child's exit is detected", func() bool { return p.ChildPID() != pid })
		}
		return statfs(t, p, dir, long) != nil
	})
	await.That(t, "the child is restarted", func() bool { return statfs(t, p, dir, long) == nil })
}

func TestPendingCallFailsWhenChildIsKilled(t *testing.T) {
	p := newProber(t)
	dead, _ := deadMount(t)
	done := make(chan error)
	go func() { done <- statfs(t, p, dead, long) }()
	await.That(t, "the call is made", func() bool { return p.InFlight() == 1 })
	if err := unix.Kill(p.ChildPID(), unix.SIGKILL); err != nil {
		t.Fatal(err)
	}
	if err := <-done; err == nil || !strings.Contains(err.Error(), "prober exited: signal: killed") {
		t.Error(err)
	}
}

func TestUnresponsiveChildIsReplaced(t *testing.T) {
	p, dir := newProber(t), t.TempDir()
	if err := statfs(t, p, dir, long); err != nil {
		t.Fatal(err)
	}
	first := p.ChildPID()
	p.SetPingTimeout(time.Second)
	if err := unix.Kill(first, unix.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	if err := statfs(t, p, dir, short); !errors.Is(err, probes.ErrHung) {
		t.Error(err)
	}
	await.That(t, "the child is replaced", func() bool { return statfs(t, p, dir, long) == nil && p.ChildPID() != first })
	await.That(t, "the first child has exited", func() bool { return !alive(first) })
}

func TestUnkillableChildIsAbandoned(t *testing.T) {
	p, healthy := newProber(t), t.TempDir()
	var thaws []func()
	for n := range 2 {
		disk := newDisk(t)
		thaws = append(thaws, freeze(t, disk))
		if err := writeCheck(t, p, disk, short); !errors.Is(err, probes.ErrHung) {
			t.Fatal(err)
		}
		await.That(t, "the check hangs in the kernel", func() bool { return inKernel(p.ChildPID()) })
		await.That(t, "the child has responded to the ping", func() bool { return !p.Pinging() })
		p.SetPingTimeout(time.Second)
		if err := unix.Kill(p.ChildPID(), unix.SIGSTOP); err != nil {
			t.Fatal(err)
		}
		if err := statfs(t, p, healthy, short); !errors.Is(err, probes.ErrHung) {
			t.Error(err)
		}
		await.That(t, "the child is abandoned", func() bool { return p.Unkillable() == n+1 })
		p.SetPingTimeout(long)
		if err := writeCheck(t, p, disk, long); !errors.Is(err, probes.ErrHung) {
			t.Errorf("second check of a hung path: got %v, want ErrHung", err)
		}
		healthy = t.TempDir() // the call on the previous directory may stay hung in the abandoned child
		if err := statfs(t, p, healthy, long); n == 0 && err != nil {
			t.Errorf("call on another path in a new child: %v", err)
		} else if n == 1 && !errors.Is(err, probes.ErrHung) {
			t.Errorf("with two unkillable children: got %v, want ErrHung", err)
		}
	}
	for _, thaw := range thaws {
		thaw()
	}
	await.That(t, "the abandoned children have exited", func() bool { return p.Unkillable() == 0 && p.InFlight() == 0 })
	if err := statfs(t, p, healthy, long); err != nil {
		t.Error(err)
	}
}

func inKernel(pid int) bool { return (&subprocess.Process{Pid: pid}).Uninterruptible() }

func TestCloseStopsChild(t *testing.T) {
	p := fsworker.New(slog.New(slog.DiscardHandler))
	dead, _ := deadMount(t)
	if err := statfs(t, p, dead, short); !errors.Is(err, probes.ErrHung) {
		t.Fatal(err)
	}
	pid := p.ChildPID()
	p.Close()
	await.That(t, "the child has exited", func() bool { return !alive(pid) })
	if err := statfs(t, p, t.TempDir(), long); err == nil {
		t.Error("call succeeded after Close")
	}
	fsworker.New(slog.New(slog.DiscardHandler)).Close() // Close must work without a child
}

// agentName is a helper process that makes one call, prints its child's PID and then blocks.
const agentName = "test-agent"

func init() {
	subprocess.RunIfInvokedAs(agentName, func() int {
		p := fsworker.New(slog.New(slog.DiscardHandler))
		if _, err := p.Statfs(context.Background(), "/"); err != nil {
			fmt.Println(err)
			return 1
		}
		fmt.Println(p.ChildPID())
		_, _ = os.Stdin.Read(make([]byte, 1))
		return 0
	})
}

func TestChildDiesWithTheAgent(t *testing.T) {
	agent := exec.Command("/proc/self/exe")
	agent.Args = []string{agentName}
	stdin, err := agent.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	defer stdin.Close()
	stdout, err := agent.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := agent.Start(); err != nil {
		t.Fatal(err)
	}
	var pid int
	if _, err := fmt.Fscan(stdout, &pid); err != nil {
		t.Fatal(err)
	}
	if !alive(pid) {
		t.Fatal("child is not running")
	}
	if err := agent.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = agent.Wait()
	await.That(t, "the child has exited", func() bool { return !alive(pid) })
}

func TestManyCallsDoNotLeak(t *testing.T) {
	tier.Integration(t)
	p := newProber(t)
	dirs := []string{t.TempDir(), t.TempDir(), t.TempDir()}
	batch := func(n int) {
		var callers sync.WaitGroup
		for caller := range 8 {
			callers.Go(func() {
				for i := range n / 8 {
					dir := dirs[(caller+i)%len(dirs)]
					err := statfs(t, p, dir, long)
					if i%10 == 0 {
						err = errors.Join(err, writeCheck(t, p, dir, long))
					}
					if err != nil {
						t.Error(err)
					}
				}
			})
		}
		callers.Wait()
	}
	batch(800)
	before, child := runtime.NumGoroutine(), p.ChildPID()
	threads := procStatusValue(t, child, "Threads")
	batch(8000)
	t.Logf("child: %d KiB resident, %d KiB of it anonymous, %d threads", procStatusValue(t, child, "VmRSS"), procStatusValue(t, child, "RssAnon"), procStatusValue(t, child, "Threads"))
	await.Goroutines(t, before)
	if p.ChildPID() != child || p.InFlight() != 0 {
		t.Errorf("got child %d, want %d; got %d calls in flight, want 0", p.ChildPID(), child, p.InFlight())
	}
	if now := procStatusValue(t, child, "Threads"); now > threads+16 {
		t.Errorf("child has %d threads, had %d before", now, threads)
	}
}

// procStatusValue returns a numeric field of /proc/PID/status.
func procStatusValue(t *testing.T, pid int, key string) int {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(status)) {
		if rest, found := strings.CutPrefix(line, key+":"); found {
			n, err := strconv.Atoi(strings.Fields(rest)[0])
			if err != nil {
				t.Fatal(err)
			}
			return n
		}
	}
	t.Fatalf("no %s in %s", key, status)
	return 0
}
