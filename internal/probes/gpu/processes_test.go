package gpu_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/host/subprocess"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/frozendisk"
	"github.com/fettle-dev/fettle/test/tier"
)

// A driver tool and a compute process really block in the kernel, by opening files on a frozen disk.
func TestStuckProcesses(t *testing.T) {
	tier.Root(t)
	a := newNVMLFixture(t, 550)
	bindProc(t, filepath.Join(a.Dir, "proc"))
	disk, thaw := frozendisk.New(t)
	c := build(a.fixture, gpu.Processes, func(o *gpu.ProcessesOptions) { o.StuckAfter = time.Nanosecond })
	c.expect("nothing is stuck", "OK", "")

	smi := startStuckProcess(t, disk, "nvidia-smi")
	c.expect("nvidia-smi is blocked", "OK", "")
	c.expect("nvidia-smi is still blocked", gpu.GPUProcessStuck, fmt.Sprintf("nvidia-smi (%d)", smi))
	trainer := startStuckProcess(t, disk, "trainer")
	a.setScenario(fmt.Sprintf("2.processes 999999 %d", trainer))
	c.expect("first seen", gpu.GPUProcessStuck, fmt.Sprintf("or longer: nvidia-smi (%d)", smi))
	c.expect("both are stuck", gpu.GPUProcessStuck, fmt.Sprintf("trainer (%d)", trainer))
	thaw()
	await.That(t, "both processes have resumed", func() bool { return !isBlocked(smi) && !isBlocked(trainer) })
	c.expect("nothing is stuck any more", "OK", "")
}

// bindProc bind-mounts the real /proc into the fake host root.
func bindProc(t *testing.T, at string) {
	t.Helper()
	if err := unix.Mount("/proc", at, "", unix.MS_BIND, ""); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(at, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
}

// startStuckProcess starts a process with the given name that opens a file on a frozen disk, and waits until it blocks.
func startStuckProcess(t *testing.T, disk, name string) (pid int) {
	t.Helper()
	program := filepath.Join(t.TempDir(), name)
	shell, err := os.ReadFile("/bin/sh")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(program, shell, 0o755); err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		defer close(done)
		subprocess.Run(ctx, subprocess.Spec{Argv: []string{program, "-c", ": > " + filepath.Join(disk, name)}})
	}()
	t.Cleanup(func() {
		cancel()
		<-done
	})
	await.That(t, name+" is stuck", func() bool {
		pid = findPID(program)
		return pid != 0 && isBlocked(pid)
	})
	return pid
}

func findPID(program string) int {
	links, _ := filepath.Glob("/proc/[0-9]*/exe")
	for _, link := range links {
		if target, err := os.Readlink(link); err == nil && target == program {
			var pid int
			if _, err := fmt.Sscanf(link, "/proc/%d/exe", &pid); err == nil {
				return pid
			}
		}
	}
	return 0
}

// isBlocked reports whether a process is in uninterruptible sleep in openat(2).
func isBlocked(pid int) bool {
	call, err := os.ReadFile(fmt.Sprintf("/proc/%d/syscall", pid))
	if err != nil {
		return false
	}
	var number int
	if _, err := fmt.Sscanf(string(call), "%d", &number); err != nil || number != unix.SYS_OPENAT {
		return false
	}
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	return err == nil && strings.Contains(string(stat), ") D ")
}

func TestProcessThatBecomesADriverToolIsFound(t *testing.T) {
	a := newNVMLFixture(t, 550)
	c := build(a.fixture, gpu.Processes, func(o *gpu.ProcessesOptions) { o.StuckAfter = 0 })
	a.Write("/proc/19/stat", "19 (sh) D"+strings.Repeat(" 0", 30))
	c.expect("a shell", "OK", "")
	a.Write("/proc/19/stat", "19 (nvidia-smi) D"+strings.Repeat(" 0", 30))
	for range 9 {
		c.Run(t.Context())
	}
	c.expect("ten runs later", gpu.GPUProcessStuck, "nvidia-smi (19)")
}
