// Package property runs property tests with a fixed seed, so that a test run does not pass or fail by chance.
//
// To search for new counterexamples, choose another seed with RAPID_SEED (0 is a random one) or -rapid.seed.
package property

import (
	"flag"
	"os"

	"pgregory.net/rapid"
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
