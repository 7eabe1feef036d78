package terminal_test

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/terminal"
	"github.com/fettle-dev/fettle/internal/text"
	"github.com/fettle-dev/fettle/test/pty"
)

func TestLayout(t *testing.T) {
	const table = "CHECK\tREASON\tMESSAGE\nbmc\tFanFailed\tthe third fan from the left has stopped turning\n"
	for name, tc := range map[string]struct{ got, want string }{
		"a pipe":                    {terminal.Fit(table, 0), "CHECK  REASON     MESSAGE\nbmc    FanFailed  the third fan from the left has stopped turning\n"},
		"a table that fits":         {terminal.Fit(table, 80), terminal.Fit(table, 0)},
		"a message beside its row":  {terminal.Fit(table, 60), "CHECK  REASON     MESSAGE\nbmc    FanFailed  the third fan from the left has stopped\n                  turning\n"},
		"a message below its row":   {terminal.Fit(table, 52), "CHECK  REASON\n    MESSAGE\nbmc    FanFailed\n    the third fan from the left has stopped turning\n"},
		"wide characters":           {terminal.Fit("名前\ta\nb\tc", 30), "名前  a\nb     c"},
		"a command within a text":   {terminal.Wrap("", "if it is intended, run: nodeagent inventory accept; or wait", 35), "if it is intended, run:\nnodeagent inventory accept; or wait"},
		"a long command in a text":  {terminal.Wrap("", "run: kubectl fettle repairs resume default", 32), "run:\nkubectl fettle repairs resume \\\n  default"},
		"a comment after a command": {terminal.Wrap("", "run: kubectl uncordon a # needs the role fettle-operator", 32), "run: kubectl uncordon a # needs\nthe role fettle-operator"},
		"a comment stays a comment": {terminal.Command("  ", "# in the Helm values, set repairPolicy.spec", 30), "  # in the Helm values, set\n  # repairPolicy.spec"},
	} {
		if tc.got != tc.want {
			t.Errorf("%s: got\n%s\nwant\n%s", name, tc.got, tc.want)
		}
	}
}

func TestShellReadsTheSameArgumentsAtEveryWidth(t *testing.T) {
	command := `printf '<%s>\n' --node=` + strings.Repeat("gpu-17.", 20) + ` '' -p '[{"op": "add",  "path": "/spec/$x", "value": "a\b"}]' ` +
		`'` + strings.Repeat(`it'\''s 故障 `, 12) + `' "` + strings.Repeat(`a\"b \\`, 12) + `" last`
	run := func(script string) string {
		out, err := exec.CommandContext(t.Context(), "sh", "-c", script).CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %s\n%s", err, out, script)
		}
		return string(out)
	}
	want := run(command)
	for width := 30; width <= 160; width++ {
		fitted := terminal.Command("    ", command, width)
		pty.AssertFits(t, fitted, command, width)
		if got := run(fitted); got != want {
			t.Fatalf("%s\nprints\n%s", fitted, got)
		}
	}
}

func FuzzFit(f *testing.F) {
	f.Add("A\tB\tC\n"+strings.Repeat("名", 40)+"\t\tx\ty\x1b[2J\nmore\n\n   run: kubectl patch -p '"+strings.Repeat("a b", 30)+"' isn't", uint8(0))
	f.Add("A\t"+strings.Repeat("b", 50)+"\t   nodeagent status\n", uint8(30))
	f.Fuzz(func(t *testing.T, document string, extra uint8) {
		width := 30 + int(extra)
		document = strings.ReplaceAll(document, "\r", "")
		pty.AssertFits(t, terminal.Fit(document, width), text.Escape(document), width)
	})
}
