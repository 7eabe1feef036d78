// Package property runs property tests with a fixed seed, so that a test run does not pass or fail by chance.
//
// To search for new counterexamples, choose another seed with RAPID_SEED (0 is a random one) or -rapid.seed.
package property

import (
	"flag"
	"os"
	"testing"

	"pgregory.net/rapid"

	"github.com/fettle-dev/fettle/test/tier"
)

func init() { // before the flags are parsed, so -rapid.seed still works
	if os.Getenv("RAPID_SEED") != "" {
		return
	}
	if err := flag.Set("rapid.seed", "1"); err != nil {
		panic(err)
	}
}

// Check is rapid.Check with the fixed seed.
func Check(t rapid.TB, prop func(*rapid.T)) {
	t.Helper()
	rapid.Check(t, prop)
}

// CheckSlow is Check for a property whose cases each simulate a long history. Outside the full tier it tries a quarter
// as many cases, unless -rapid.checks is changed. The test must not be parallel, because rapid's setting is global.
func CheckSlow(t *testing.T, prop func(*rapid.T)) {
	t.Helper()
	const usual, fewer = "100", "25"
	if checks := flag.Lookup("rapid.checks").Value; !tier.IsFull() && checks.String() == usual {
		set := func(count string) {
			if err := checks.Set(count); err != nil {
				t.Fatal(err)
			}
		}
		set(fewer)
		defer set(usual)
	}
	Check(t, prop)
}
