package programs

import "testing"

// NeedsCompiler skips the test on a host without a C compiler. Path calls it for nvmlprobe.
func NeedsCompiler(t testing.TB) {
	t.Helper()
	if err := Make("has-cc"); err != nil {
		t.Skip("needs a C compiler")
	}
}
