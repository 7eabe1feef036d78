package daemonset

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/must"
)

// agentCommand is the agent's command line that results from the image and the manifest.
const agentCommand = "/usr/bin/nodeagent run --config=/etc/fettle/nodeagent.yaml"

// agentPID returns the agent's process ID in the guest's root PID namespace.
func (w *fixture) agentPID(ctx context.Context) (string, error) {
	out, err := w.vm.Exec(ctx, "pgrep", "--exact", "--full", agentCommand)
	if err != nil {
		return "", fmt.Errorf("find the agent's process: %w", err)
	}
	pids := strings.Fields(out)
	if len(pids) != 1 {
		return "", fmt.Errorf("the agent's processes are %v, want one", pids)
	}
	return pids[0], nil
}

func (w *fixture) killAgent(t *testing.T) {
	t.Helper()
	pid, err := w.agentPID(t.Context())
	must.NoError(t, err)
	w.guest(t, "kill", "-KILL", pid)
}

func (w *fixture) guest(t *testing.T, args ...string) string {
	t.Helper()
	out, err := w.vm.Exec(t.Context(), args...)
	must.NoError(t, err)
	return out
}

// mount is a line of /proc/PID/mountinfo.
type mount struct {
	readOnly, slave bool // slave: later mounts of the host propagate to this mount
}

func (w *fixture) agentMounts(t *testing.T, pid string) map[string]mount {
	t.Helper()
	all := map[string]mount{}
	for line := range strings.Lines(w.guest(t, "cat", "/proc/"+pid+"/mountinfo")) {
		fields := strings.Fields(line) // proc_pid_mountinfo(5): mount point and options are fields 5 and 6, optional ones follow until "-"
		m := mount{readOnly: strings.HasPrefix(fields[5]+",", "ro,")}
		for _, field := range fields[6:] {
			if field == "-" {
				break
			}
			m.slave = m.slave || strings.HasPrefix(field, "master:")
		}
		all[fields[4]] = m
	}
	return all
}

// logMemory logs the current and the peak resident memory of the agent's process.
func (w *fixture) logMemory(t *testing.T) {
	t.Helper()
	pid, err := w.agentPID(t.Context())
	must.NoError(t, err)
	var kilobytes []int
	status := w.guest(t, "cat", "/proc/"+pid+"/status")
	for _, name := range []string{"VmRSS", "RssAnon", "VmHWM"} {
		_, rest, _ := strings.Cut(status, name+":")
		line, _, _ := strings.Cut(rest, "kB")
		n, err := strconv.Atoi(strings.TrimSpace(line))
		must.NoError(t, err)
		kilobytes = append(kilobytes, n)
	}
	t.Logf("the agent's memory: %.1f MiB resident, %.1f MiB anonymous, %.1f MiB peak",
		float64(kilobytes[0])/1024, float64(kilobytes[1])/1024, float64(kilobytes[2])/1024)
}

// journalCursor returns a cursor for the current end of the guest's journal.
func (w *fixture) journalCursor(t *testing.T) string {
	t.Helper()
	out := w.guest(t, "journalctl", "--no-pager", "--lines=0", "--show-cursor")
	_, cursor, found := strings.Cut(strings.TrimSpace(out), "-- cursor: ")
	if !found {
		t.Fatalf("no cursor in %q", out)
	}
	return cursor
}
