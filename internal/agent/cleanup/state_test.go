package cleanup

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/agent/statedir"
	"github.com/fettle-dev/fettle/internal/statefile"
)

// The record of changes to the host must survive the removal of the agent's state.
func TestRemoveStateKeepsPackageRecords(t *testing.T) {
	dir := t.TempDir()
	lock, err := statefile.Lock(dir)
	if err != nil {
		t.Fatal(err)
	}
	lock.Close()
	if err := os.Mkdir(filepath.Join(dir, "work"), 0o700); err != nil {
		t.Fatal(err)
	}
	workFile := filepath.Join(dir, "work", "ledger.json")
	for _, file := range []string{"lease-holder.json", "health.json", "baselines.json", "sealing.key", statedir.OwnerFile} {
		if err := os.WriteFile(filepath.Join(dir, file), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(workFile, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	var output []string
	if err := removeState(dir, func(what string) { output = append(output, what) }); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(workFile); err != nil {
		t.Error(err)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) != 1 {
		t.Errorf("directory contains %v, %v, want one entry", left, err)
	}
	if want := "kept in " + dir + " (package records, or files that are not the agent's): work"; !slices.Contains(output, want) {
		t.Errorf("got output %q", output)
	}
}

func TestCleanupFailsWhileAgentRuns(t *testing.T) {
	dir := t.TempDir()
	lock, err := statefile.Lock(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	if err := os.Remove(filepath.Join(dir, statefile.MarkerFile)); err != nil {
		t.Fatal(err)
	}
	if _, err := lockForCleanup(dir); err == nil || !strings.Contains(err.Error(), "stop it first") {
		t.Errorf("running agent whose lock file was removed: got %v, want an error", err)
	}
	if _, err := lockForCleanup(filepath.Join(dir, "absent")); err != nil {
		t.Errorf("missing directory: got %v, want no error", err)
	}
}
