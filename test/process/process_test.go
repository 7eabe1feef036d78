package process_test

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/process"
)

// parentVariable makes the test binary act as the parent in TestChildrenDieWithAKilledParent.
const parentVariable = "FETTLE_TEST_PROCESS_PARENT"

func TestMain(m *testing.M) {
	if os.Getenv(parentVariable) != "" {
		runAsParent()
	}
	os.Exit(m.Run())
}

// runAsParent starts children from short-lived goroutines, prints their PIDs, and waits to be killed.
func runAsParent() {
	const children = 8
	pids := make(chan string)
	for range children {
		go func() {
			p, err := process.Start(process.Spec{Command: []string{"sleep", "600"}})
			if err != nil {
				pids <- err.Error()
				return
			}
			pids <- strconv.Itoa(p.PID())
		}()
	}
	for range children {
		fmt.Println(<-pids)
	}
	fmt.Println("end")
	select {}
}

func TestChildrenDieWithAKilledParent(t *testing.T) {
	parent := exec.Command(os.Args[0])
	parent.Env = append(os.Environ(), parentVariable+"=1")
	out, err := parent.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := parent.Start(); err != nil {
		t.Fatal(err)
	}
	var children []int
	for lines := bufio.NewScanner(out); lines.Scan() && lines.Text() != "end"; {
		pid, err := strconv.Atoi(lines.Text())
		if err != nil {
			t.Fatalf("unexpected output from the parent: %s", lines.Text())
		}
		children = append(children, pid)
	}
	if len(children) != 8 {
		t.Fatalf("got %d children, want 8", len(children))
	}
	for _, pid := range children {
		if !alive(pid) {
			t.Errorf("child %d died while its parent was running", pid)
		}
	}
	if err := parent.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = parent.Wait() // reports the kill
	deadline := time.Now().Add(10 * time.Second)
	for _, pid := range children {
		for alive(pid) {
			if time.Now().After(deadline) {
				t.Fatalf("child %d outlived its parent", pid)
			}
			time.Sleep(5 * time.Millisecond)
		}
	}
}

// alive returns false for a zombie, because its new parent may be slow to reap it.
func alive(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	return err == nil && !strings.Contains(string(stat), ") Z ")
}

func TestStopIsGracefulFirst(t *testing.T) {
	log := filepath.Join(t.TempDir(), "log")
	p, err := process.Start(process.Spec{
		Command: []string{"sh", "-c", `trap 'echo bye; exit 3' TERM; echo ready; while :; do sleep 0.01; done`},
		Log:     log,
	})
	if err != nil {
		t.Fatal(err)
	}
	await.Within(10*time.Second).That(t, "the process is ready", func() bool { return p.LogTail() == "ready\n" })
	if p.Failure() != nil {
		t.Errorf("got failure %v for a running process, want nil", p.Failure())
	}
	p.Stop(10 * time.Second)
	if p.ExitCode() != 3 || p.LogTail() != "ready\nbye\n" {
		t.Errorf("status %d, log %q", p.ExitCode(), p.LogTail())
	}
	if failure := p.Failure(); failure == nil || !strings.Contains(failure.Error(), "exit status 3") {
		t.Errorf("got failure %v, want exit status 3", failure)
	}
}

func TestStopKillsProcessGroupIfSIGTERMIsIgnored(t *testing.T) {
	log := filepath.Join(t.TempDir(), "log")
	p, err := process.Start(process.Spec{Command: []string{"sh", "-c", `trap '' TERM; sleep 600 & echo $!; wait; sleep 600`}, Log: log})
	if err != nil {
		t.Fatal(err)
	}
	await.Within(10*time.Second).That(t, "the log has a line", func() bool { return strings.HasSuffix(p.LogTail(), "\n") })
	grandchild, err := strconv.Atoi(strings.TrimSpace(p.LogTail()))
	if err != nil {
		t.Fatal(err)
	}
	p.Stop(50 * time.Millisecond)
	if p.ExitCode() != -1 {
		t.Errorf("got status %d, want -1 (killed)", p.ExitCode())
	}
	await.Within(10*time.Second).That(t, "the grandchild has ended", func() bool { return !alive(grandchild) })
	p.Kill() // a no-op after the process has exited
	p.Signal(syscall.SIGTERM)
}

func TestStartFailsWithoutValidCommand(t *testing.T) {
	if _, err := process.Start(process.Spec{Command: []string{"/no/such/program"}}); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v, want ErrNotExist", err)
	}
	if _, err := process.Start(process.Spec{}); err == nil {
		t.Error("got no error for an empty command")
	}
}
