// Package must ends a test at an error that the test does not expect.
package must

import "testing"

// NoError fails the test at once if err is not nil.
func NoError(t testing.TB, err error) {
	if err != nil {
		t.Helper()
		t.Fatal(err)
	}
}

// Value returns the result of a call, and panics if the call failed. It takes no test, because Go passes on several results only
// if they are the only arguments.
func Value[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
