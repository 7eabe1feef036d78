package advice_test

import (
	"os/exec"
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/advice"
)

func TestHintsQuoteForTheShell(t *testing.T) {
	for _, arg := range []string{"plain", "", "a b", "it's", "$(echo x)", "a;b", "*", "~", "a\nb"} {
		out, err := exec.CommandContext(t.Context(), "sh", "-c", advice.Hints{Program: "printf '[%s]'"}.Plugin(arg)).Output()
		if err != nil || string(out) != "["+arg+"]" {
			t.Errorf("%q became %q: %v", arg, out, err)
		}
	}
}
