package tier_test

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"testing"

	"github.com/fettle-dev/fettle/test/tier"
)

// TestEachTierIncludesTheOnesBelowIt runs itself in a child process, because the tier comes from a flag and the environment.
func TestEachTierIncludesTheOnesBelowIt(t *testing.T) {
	const child = "TIER_TEST_CHILD"
	if os.Getenv(child) != "" {
		t.Run("integration", func(t *testing.T) { tier.Integration(t) })
		t.Run("further", func(t *testing.T) { tier.BeyondCI(t) })
		t.Run("full", func(t *testing.T) { tier.Full(t) })
		t.Run(tier.Scale("few", "many"), func(*testing.T) {})
		return
	}
	passed := regexp.MustCompile(`--- PASS: ` + t.Name() + `/(\w+)`)
	run := "-test.run=^" + t.Name() + "$"
	for _, tc := range []struct {
		name, short, variable string
		want                  []string
	}{
		{"short", "true", "", []string{"few"}},
		{"ci", "false", "ci", []string{"integration", "few"}},
		{"default", "false", "", []string{"integration", "further", "few"}},
		{"full", "false", "full", []string{"integration", "further", "full", "many"}},
		{"-short overrides the variable", "true", "full", []string{"few"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			cmd := exec.CommandContext(t.Context(), os.Args[0], run, "-test.v", "-test.short="+tc.short)
			cmd.Env = append(os.Environ(), child+"=1", tier.Variable+"="+tc.variable)
			out, err := cmd.CombinedOutput()
			if err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			var got []string
			for _, match := range passed.FindAllStringSubmatch(string(out), -1) {
				got = append(got, match[1])
			}
			if !slices.Equal(got, tc.want) {
				t.Errorf("ran %v, want %v\n%s", got, tc.want, out)
			}
		})
	}
}
