package main

import (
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
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestReapsOrphansAndExitsOnSIGTERM(t *testing.T) {
	tier.Root(t)
	binary := filepath.Join(t.TempDir(), "pause")
	if err := programs.Go(t.Context(), "", "build", "-o", binary, "."); err != nil {
		t.Fatal(err)
	}
	// unshare runs the binary as PID 1 of a new namespace and returns its exit status.
	outer, err := process.Start(process.Spec{Command: []string{"unshare", "--pid", "--fork", "--kill-child", binary}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(outer.Kill)
	var pause int
	await.Within(time.Minute).That(t, "pause to start", func() bool {
		found := children(t, outer.PID())
		if len(found) == 1 {
			pause = found[0]
			command, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", pause))
			return err == nil && command == binary
		}
		return false
	})
	// The shell exits immediately, so PID 1 of the namespace adopts its child.
	if out, err := exec.Command("nsenter", "--target", strconv.Itoa(pause), "--pid", "sh", "-c", "sleep 1 >/dev/null 2>&1 &").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	await.Within(time.Minute).That(t, "pause to adopt the orphan", func() bool { return len(children(t, pause)) == 1 })
	await.Within(time.Minute).That(t, "the orphan to be reaped", func() bool { return len(children(t, pause)) == 0 })

	if err := syscall.Kill(pause, syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if code := outer.ExitCode(); code != 0 {
		t.Errorf("got exit status %d, want 0", code)
	}
}

// children lists a process's children, including zombies.
func children(t *testing.T, pid int) []int {
	t.Helper()
	lists, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	if err != nil {
		t.Fatal(err)
	}
	var found []int
	for _, list := range lists { // one per thread
		text, err := os.ReadFile(list)
		if err != nil {
			continue // the thread has exited
		}
		for field := range strings.FieldsSeq(string(text)) {
			child, err := strconv.Atoi(field)
			if err != nil {
				t.Fatal(err)
			}
			found = append(found, child)
		}
	}
	return found
}
