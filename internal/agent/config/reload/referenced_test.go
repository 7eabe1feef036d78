package reload

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/fettle-dev/fettle/test/must"
)

// monitor returns a node-problem-detector file with one rule.
func monitor(reason string) string {
	return fmt.Sprintf(`{"plugin": "kmsg", "source": "kernel-monitor", "rules": [{"type": "temporary", "reason": %q, "pattern": "oops"}]}`, reason)
}

// checks returns the names of the active checks.
func (r *fixture) checks() (names []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c := r.started
	if len(r.applied) > 0 {
		c = r.applied[len(r.applied)-1]
	}
	for _, check := range c.Checks {
		names = append(names, check.Settings.Name)
	}
	return names
}

func (r *fixture) awaitChecks(want ...string) {
	r.t.Helper()
	r.awaitReload(fmt.Sprintf("checks %q, no error", want), func() bool {
		return fmt.Sprint(r.checks()) == fmt.Sprint(want) && r.Err() == nil
	})
}

func TestReferencedFileChangeIsApplied(t *testing.T) {
	dir := t.TempDir()
	path, npd, other := filepath.Join(dir, "nodeagent.yaml"), filepath.Join(t.TempDir(), "kernel.json"), filepath.Join(t.TempDir(), "other.json")
	names := func(file string) string { return "npdConfigs: [" + file + "]\n" }
	put(t, npd, monitor("First"))
	put(t, path, names(npd))
	r := start(t, path, t.TempDir()).run()
	r.awaitChecks("disk", "npd-kernel-monitor-first")
	put(t, npd, monitor("Second"))
	r.awaitChecks("disk", "npd-kernel-monitor-second")
	replace(t, npd, monitor("Third"))
	r.awaitChecks("disk", "npd-kernel-monitor-third")

	put(t, npd, "{")
	r.awaitError(npd)
	if got := fmt.Sprint(r.checks()); got != "[disk npd-kernel-monitor-third]" {
		t.Errorf("got checks %s after an invalid file, want the previous ones", got)
	}
	must.NoError(t, os.Remove(npd))
	r.awaitError("no such file")
	put(t, npd, monitor("Fourth"))
	r.awaitChecks("disk", "npd-kernel-monitor-fourth")

	// Newly referenced files are watched too, even if they do not exist yet.
	put(t, path, names(other))
	r.awaitError(other)
	put(t, other, monitor("Fifth"))
	r.awaitChecks("disk", "npd-kernel-monitor-fifth")
	put(t, other, monitor("Sixth"))
	r.awaitChecks("disk", "npd-kernel-monitor-sixth")
}

// An agent can start before the devices that determine the host's profile appear.
func TestReloadDetectsProfileAgain(t *testing.T) {
	path, root := filepath.Join(t.TempDir(), "nodeagent.yaml"), t.TempDir()
	put(t, path, "hostRoot: "+root+"\n")
	r := start(t, path, t.TempDir()).run()
	r.reloadAndWait()
	if r.applies() != 0 {
		t.Fatalf("got %d applies without a change, want 0", r.applies())
	}
	must.NoError(t, os.MkdirAll(filepath.Join(root, "sys/class/iscsi_session/session1"), 0o755))
	r.reloadAndWait()
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.applied) != 1 || r.applied[0].Checks[0].Settings.Interval.String() != "30s" {
		t.Errorf("got %d applies, want 1 with the storage profile", len(r.applied))
	}
}
