package lint

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/cli"
)

func TestSilenceOfTheManual(t *testing.T) {
	page, err := os.ReadFile("../../../docs/guides/silences.md")
	if err != nil {
		t.Fatal(err)
	}
	example := strings.TrimPrefix(strings.Split(string(page), "```")[1], "yaml")
	for name, tc := range map[string]struct{ from, to, finding string }{
		"as printed":            {},
		"a misspelt reason":     {"FanFailed", "FanFaild", "did you mean FanFailed"},
		"an own reason":         {"FanFailed", "PumpSlow\n  check: pump", ""},
		"a built-in check":      {"FanFailed", "FanFaild\n  check: bmc", "did you mean FanFailed"},
		"a code":                {"FanFailed\n  part: FAN3", "Xid119\n  part: '1b:00.0'", ""},
		"a code of a serial":    {"FanFailed\n  part: FAN3", "Xid119\n  part: '1654922012345'", ""},
		"a code of a fan":       {"FanFailed", "Xid119", "neither a PCI address nor"},
		"a pattern":             {"FAN3", "FAN*", "one name"},
		"a code of no check":    {"FanFailed", "Xid119\n  check: bmc", "these do: gpu-xid"},
		"a misspelt code":       {"FanFailed", "XID119\n  check: gpu-xid", "did you mean Xid119"},
		"a range of nodes":      {"nodeSelector:\n    matchLabels: {pool: a100}", "nodeName: gpu-[1-4]", "spec.nodeName"},
		"expired":               {"2036", "2016", ""},
		"a blank part":          {"FAN3", "", "spec.part"},
		"an empty part":         {"FAN3", `""`, "spec.part"},
		"blank labels":          {"{pool: a100}", "", "matchLabels"},
		"no fault":              {"FanFailed", "CheckTimedOut", "cannot be silenced"},
		"a node and a selector": {"part: FAN3", "nodeName: a", "set either"},
		"an invalid selector":   {"pool: a100", `pool: "a b"`, "spec.nodeSelector"},
		"a duration as the end": {"2036-12-23T00:00:00Z", "7d", "spec.expires"},
	} {
		r := Check(t.Context(), []cli.File{{Name: "f.yaml", Content: []byte(strings.Replace(example, tc.from, tc.to, 1))}})
		got := strings.Join(slices.Concat(r.Errors, r.Warnings), "; ")
		if isClean := got == "" && r.Objects() == 1; !strings.Contains(got, tc.finding) || isClean != (tc.finding == "") {
			t.Errorf("%s: got %q, want %q", name, got, tc.finding)
		}
		if isNoted := strings.Contains(strings.Join(r.Notes, ""), "expired at 2016"); isNoted != (name == "expired") {
			t.Errorf("%s: got the notes %q", name, r.Notes)
		}
	}
}
