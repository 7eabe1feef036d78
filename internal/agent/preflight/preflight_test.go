package preflight

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/nodewright/sealing"
)

func TestPreflightOfTheSealingKey(t *testing.T) {
	dir := t.TempDir()
	if f := checkSealingKey(dir); !f.OK || !strings.Contains(f.Detail, "none yet") {
		t.Errorf("without a key: %+v", f)
	}
	if entries, _ := os.ReadDir(dir); len(entries) != 0 {
		t.Error("preflight created a key")
	}
	key, err := sealing.LoadOrCreate(dir)
	if err != nil {
		t.Fatal(err)
	}
	if f := checkSealingKey(dir); !f.OK || !strings.Contains(f.Detail, key.PublicKey()) {
		t.Errorf("with a key: %+v", f)
	}
	if err := os.Truncate(filepath.Join(dir, "sealing.key"), 10); err != nil {
		t.Fatal(err)
	}
	if f := checkSealingKey(dir); f.OK || !strings.Contains(f.Detail, "restore the file") {
		t.Errorf("with a damaged key: %+v", f)
	}
}
