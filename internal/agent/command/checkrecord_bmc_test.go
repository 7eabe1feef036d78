package command

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/fettle-dev/fettle/test/bmcsim"
)

func TestRecordingHasTheBMC(t *testing.T) {
	for reason, prepare := range map[string]func(*testing.T) string{
		"NotApplicable": func(t *testing.T) string { return hostRoot(t, map[string]string{"etc/hosts": ""}) },
		"BMCUnreadable": func(t *testing.T) string { return hostRoot(t, map[string]string{"dev/ipmi0": "not a device"}) },
		"FanRedundancyLost": func(t *testing.T) string {
			root := t.TempDir()
			if err := bmcsim.ForTest(t, root).Set(bmcsim.Fan(3), bmcsim.FanStopped); err != nil {
				t.Fatal(err)
			}
			return root
		},
	} {
		t.Run(reason, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "node.json")
			live, _ := checkAsJSON(t, "bmc", "--host-root="+prepare(t), "--record="+file)
			replayed, _ := checkAsJSON(t, "--replay="+file)
			if !hasReason(live, reason) || !slices.Equal(verdictsOf(live), verdictsOf(replayed)) {
				t.Errorf("recorded %+v, replayed %+v", live.Checks, replayed.Checks)
			}
		})
	}
}
