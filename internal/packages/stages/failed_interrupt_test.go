package stages_test

import (
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/packages/stages"
)

func TestFailedInterruptIsOwedAfterAnEdit(t *testing.T) {
	good := pkg{Name: "a", Version: "1.0.0", Interrupt: restart("x"), Config: map[string]string{"key": "good"}}
	bad := good
	bad.Config = map[string]string{"key": "bad"}
	bad.ConfigInterrupts = map[string]disruption{"key": *restart("x")}
	without := func(p pkg) pkg { p.Interrupt, p.ConfigInterrupts = nil, nil; return p }
	other := bad
	other.ConfigInterrupts = map[string]disruption{"key": *restart("y")}
	for name, tc := range map[string]struct {
		next pkg
		want string
	}{
		"a rollback of the config":     {good, "config a 1.0.0, service x for a, post-interrupt a 1.0.0"},
		"another interrupt":            {other, "service y for a, post-interrupt a 1.0.0"},
		"a rollback without interrupt": {without(good), "config a 1.0.0"},
		"only the interrupt is gone":   {without(bad), ""},
	} {
		failing := planOf(bad)
		failing.Limits.Retries = 0
		_, failed := run(failing, completedHost(t, planOf(good)), "service x for a")
		ran, end := run(planOf(tc.next), failed)
		if got := strings.Join(ran, ", "); got != tc.want || !stages.IsComplete(planOf(tc.next), end) {
			t.Errorf("%s: ran %q, want %q; the host is %+v", name, got, tc.want, end)
		}
	}
}
