package text

import (
	"os/exec"
	"testing"
)

func TestShellReadsAWordAsItsName(t *testing.T) {
	for _, name := range []string{"ib0", "", "/run/my multus/a.sock", "a;b", "$(id)", "it's", "a*b", "`x`", "~", "a\nb"} {
		out, err := exec.CommandContext(t.Context(), "sh", "-c", "printf '[%s]' "+ShellWord(name)).Output()
		if err != nil || string(out) != "["+name+"]" {
			t.Errorf("%q: got %q, %v", name, out, err)
		}
	}
}
