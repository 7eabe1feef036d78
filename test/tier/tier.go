// Package tier assigns a test to one of the three test tiers that CONTRIBUTING.md describes.
//
// A test that calls nothing here is in the short tier and runs everywhere. The fixtures that start servers or machines
// call Integration or Root themselves, so most tests do not have to. A test that is left out is reported as skipped,
// with the command that runs it.
//
// The package imports only the standard library, so that any test can use it.
package tier

import (
	"os"
	"slices"
	"strconv"
	"testing"
)

// Variable selects the full tier when it is set to "full". With "ci", it selects the part of the second tier that CI runs.
const Variable = "FETTLE_TEST_TIER"

// Integration skips the test in the short tier. Use it for a test that starts a server or takes more than a few seconds.
func Integration(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("not in the short tier; run it with: make test-integration")
	}
}

// Root is Integration for a test that needs root. Outside the short tier it fails the test for any other user.
func Root(t testing.TB) {
	t.Helper()
	Integration(t)
	if os.Geteuid() != 0 {
		t.Fatal("this test needs root; run it as root, or leave such tests out with -short")
	}
}

// BeyondCI is Integration for a test that CI leaves out. Use it only for a further case with Helm, real nodes or a build, whose main
// path has a test that CI runs.
func BeyondCI(t testing.TB) {
	t.Helper()
	Integration(t)
	if selection(t) == "ci" {
		t.Skip("not in CI; run it with: make test-integration")
	}
}

func selection(t testing.TB) string {
	t.Helper()
	value := os.Getenv(Variable)
	if !slices.Contains([]string{"", "ci", "full"}, value) {
		t.Fatalf(`%s=%q: must be "full", "ci" or empty`, Variable, value)
	}
	return value
}

// Full skips the test unless the full tier is selected.
func Full(t testing.TB) {
	t.Helper()
	if selection(t) != "full" || testing.Short() {
		t.Skip("only in the full tier; run it with: make test-full")
	}
}

// IsFull reports whether the full tier is selected. The flag -short takes precedence over Variable.
func IsFull() bool { return !testing.Short() && FullSelected() }

// FullSelected reports whether Variable selects the full tier. Unlike IsFull, it also works outside a test.
func FullSelected() bool { return os.Getenv(Variable) == "full" }

// Scale returns full in the full tier and usual otherwise. Use it for the number of rounds or the length of an outage.
func Scale[T any](usual, full T) T {
	if IsFull() {
		return full
	}
	return usual
}

// Rounds returns the positive number in an environment variable, or Scale(usual, full) if the variable is not set.
func Rounds(t testing.TB, variable string, usual, full int) int {
	t.Helper()
	text := os.Getenv(variable)
	if text == "" {
		return Scale(usual, full)
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		t.Fatalf("%s=%q: must be a number of rounds, 1 or more", variable, text)
	}
	return n
}
