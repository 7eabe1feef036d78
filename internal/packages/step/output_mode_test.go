package step

import (
	"io"
	"os"
	"path/filepath"
	"testing"
)

func TestOnlyTheOwnerCanReadALog(t *testing.T) {
	log := filepath.Join(t.TempDir(), "package", "step.log")
	out, err := openOutput(Order{Log: log}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range out.files {
		f.Close()
	}
	for _, name := range []string{filepath.Dir(log), log, log + ".err"} {
		if info, err := os.Stat(name); err != nil || info.Mode()&0o077 != 0 {
			t.Errorf("%s: got %v, %v", name, info, err)
		}
	}
}
