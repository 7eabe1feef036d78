package repair

import (
	"testing"

	"github.com/fettle-dev/fettle/internal/reasons"
)

func TestEveryGPUHardwareReasonHasACheck(t *testing.T) {
	for _, name := range reasons.GPUHardware {
		if len(builtin().checksWith(name)) == 0 {
			t.Errorf("no built-in check reports %s", name)
		}
	}
}
