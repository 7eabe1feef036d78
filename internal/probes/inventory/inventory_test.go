package inventory_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes/inventory"
	"github.com/fettle-dev/fettle/internal/statefile"
	"github.com/fettle-dev/fettle/test/must"
)

func machine(t *testing.T, product string) *hostfs.Root {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(filepath.Join(dir, "sys/class/dmi/id"), os.DirFS(t.TempDir())); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "sys/class/dmi/id/product_name"), []byte(product), 0o600); err != nil {
		t.Fatal(err)
	}
	host, err := hostfs.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = host.Close() })
	return host
}

func TestExpectations(t *testing.T) {
	dir, host := t.TempDir(), machine(t, "large")
	boot := func() *inventory.Store { return inventory.Open(dir, host, slog.New(slog.DiscardHandler)) }
	expect := func(what string, s *inventory.Store, have, byDesign, want int) {
		t.Helper()
		if got := s.Expect("GPUs", have, byDesign); got != want {
			t.Errorf("%s: %d GPUs are expected, want %d", what, got, want)
		}
	}
	expect("without a store", nil, 7, 8, 8)
	expect("another process", inventory.Read(dir, host), 16, 0, 16)
	expect("the first boot", boot(), 8, 0, 8)
	agent := boot()
	expect("a later boot", agent, 6, 0, 8)
	expect("a resized instance", inventory.Read(dir, machine(t, "small")), 1, 0, 1)

	command := inventory.Read(dir, host)
	command.Expect("GPUs", 6, 8)
	if counts, err := command.Accept(); err != nil || counts["GPUs"] != 6 {
		t.Fatalf("Accept() = %v, %v", counts, err)
	}
	expect("the running agent after the acceptance", agent, 6, 8, 6)
	expect("another loss", boot(), 5, 8, 6)
	expect("a repair", boot(), 8, 8, 8)
	expect("a loss after the repair", boot(), 6, 8, 8)
}

func TestRecordWithoutHostStillApplies(t *testing.T) {
	dir := t.TempDir()
	stored := map[string]any{"machine": " large", "counts": map[string]int{"GPUs": 8}}
	if err := statefile.Write(filepath.Join(dir, "inventory.json"), 1, stored); err != nil {
		t.Fatal(err)
	}
	for product, want := range map[string]int{"large": 8, "small": 1} {
		if got := inventory.Read(dir, machine(t, product)).Expect("GPUs", 1, 0); got != want {
			t.Errorf("%s: %d GPUs are expected, want %d", product, got, want)
		}
	}
}

func TestRecordWithoutHostGetsOneInstead(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "inventory.json")
	must.NoError(t, statefile.Write(file, 1, map[string]any{"machine": " large", "counts": map[string]int{"GPUs": 8}}))
	inventory.Open(dir, machine(t, "large"), slog.New(slog.DiscardHandler))
	var saved map[string]any
	must.NoError(t, statefile.Read(file, 1, &saved))
	if saved["host"] == nil || saved["machine"] != nil {
		t.Errorf("got %v, want host and no machine", saved)
	}
}

func TestDriversOutlastABootAndAnAcceptance(t *testing.T) {
	dir, host := t.TempDir(), machine(t, "large")
	boot := func() *inventory.Store { return inventory.Open(dir, host, slog.New(slog.DiscardHandler)) }
	agent := boot()
	agent.Expect("GPUs", 8, 0)
	agent.HasRun("gpu.nvidia.com", true)
	command := inventory.Read(dir, host)
	command.Expect("GPUs", 7, 0)
	if _, err := command.Accept(); err != nil {
		t.Fatal(err)
	}
	agent.Expect("GPUs", 7, 0)
	if later := boot(); !later.HasRun("gpu.nvidia.com", false) || later.HasRun("gpu.amd.com", false) {
		t.Error("want only the driver that has run")
	}
}
