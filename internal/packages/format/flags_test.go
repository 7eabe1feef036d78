package format_test

import (
	"encoding/base64"
	"path"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/packages/format"
)

// FuzzFlag checks that, for any arguments, a step's flag is inside the flags directory and differs from the flags of
// other steps.
func FuzzFlag(f *testing.F) {
	f.Add("run.sh", "apply", "", 0, "run.sh", "apply", "", 0)
	f.Add("run.sh", "it's", `"`, 3, "run.sh", "it's'", "", 3)
	f.Add("a/b.sh", "../../x\x00\xff", "\U0010ffff\u00ad", -1, "a/b.sh", "', '", "\n\t\r\\", 255)
	f.Fuzz(func(t *testing.T, p1, a1, b1 string, c1 int, p2, a2, b2 string, c2 int) {
		p := &format.Package{Name: "x", Version: "1.0.0"}
		flag := func(step, a, b string, code int) string {
			if step == "" || path.IsAbs(step) || strings.Contains(step, "..") || path.Clean(step) != step || step == "." {
				t.Skip("not a valid step path")
			}
			return p.Flag(format.Step{Path: step, Arguments: []string{a, b}, ReturnCodes: []int{code}})
		}
		one, two := flag(p1, a1, b1, c1), flag(p2, a2, b2, c2)
		for _, name := range []string{one, two} {
			if !strings.HasPrefix(path.Clean(name), "x/1.0.0/") {
				t.Errorf("%q is outside the flags directory", name)
			}
			_, encoded, _ := strings.CutLast(name, "_")
			text, err := base64.StdEncoding.DecodeString(encoded)
			if err != nil || !strings.HasPrefix(string(text), "[") || !strings.HasSuffix(string(text), "]") {
				t.Errorf("%q decodes to %q, error %v; want Python lists", name, text, err)
			}
		}
		// Go decodes all invalid UTF-8 to the same character.
		valid := func(s string) string { return strings.ToValidUTF8(s, "\uFFFD") }
		same := p1 == p2 && valid(a1) == valid(a2) && valid(b1) == valid(b2) && c1 == c2
		if one == two && !same && strings.ToValidUTF8(a1+b1+a2+b2, "") == a1+b1+a2+b2 {
			t.Errorf("%q and %q have the same flag", []any{p1, a1, b1, c1}, []any{p2, a2, b2, c2})
		}
	})
}
