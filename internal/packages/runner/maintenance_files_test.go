package runner

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/interrupts"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

func TestKeepNewestFiles(t *testing.T) {
	root := t.TempDir()
	for age := range 4 {
		file, modified := filepath.Join(root, fmt.Sprint(age), "step.log"), time.Now().Add(-time.Duration(age)*time.Hour)
		for _, err := range []error{os.Mkdir(filepath.Dir(file), 0o700), os.WriteFile(file, nil, 0o600), os.Chtimes(file, modified, modified)} {
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := keepNewestFiles(root, 2); err != nil {
		t.Fatal(err)
	}
	if left, _ := filepath.Glob(root + "/*"); !slices.Equal(left, []string{root + "/0", root + "/1"}) {
		t.Errorf("left %q", left)
	}
	if err := keepNewestFiles(filepath.Join(root, "missing"), 2); err != nil {
		t.Error(err)
	}
}

func TestRebootOfMaintenanceReappliesOnlyNodeWrights(t *testing.T) {
	host := stages.Host{Records: []stages.Record{{Name: "a", Stage: stages.Config, State: stages.Complete}}}
	m := stateStore{states: map[string]nodeWrightState{
		"gpu":       {Boot: "old", Host: host},
		maintenance: {Boot: "old", Host: host, Reboot: interrupts.Reboot{BootID: "old", Phase: interrupts.Asked}},
	}}
	if got := m.reapplyAfterReboot("new"); !slices.Equal(got, []string{"gpu"}) {
		t.Errorf("reapplied %q", got)
	}
}
