package step_test

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fettle-dev/fettle/internal/packages/step"
	"github.com/fettle-dev/fettle/internal/statefile"
	"github.com/fettle-dev/fettle/test/crashfs"
	"github.com/fettle-dev/fettle/test/property"
)

// After a power loss at any point the verdict is either missing or complete. It is complete once the supervisor has
// exited.
func TestVerdictIsAtomicOnPowerLoss(t *testing.T) {
	f := crashfs.Mount(t)
	o := shellOrder(t, "echo x; exit 3")
	o.Verdict = filepath.Join(f.Path, "steps", "v")
	want, err := step.Run(t.Context(), o, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	random := property.Rand(t)
	ops := f.Ops()
	for n := range len(ops) + 1 {
		for _, state := range crashfs.States(ops[:n], 200, random.IntN) {
			dir := t.TempDir()
			if err := crashfs.Write(state, dir); err != nil {
				t.Fatal(err)
			}
			got, err := step.ReadVerdict(filepath.Join(dir, "steps", "v"))
			switch {
			case statefile.IsNotExist(err) && n < len(ops):
			case err != nil:
				t.Fatalf("power loss after %d of %d operations: %v", n, len(ops), err)
			case !cmp.Equal(got, want):
				t.Fatalf("power loss after %d of %d operations: got %+v", n, len(ops), got)
			}
			if err := os.RemoveAll(dir); err != nil {
				t.Fatal(err)
			}
		}
	}
}
