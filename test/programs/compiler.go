package programs

import (
	"sync"
	"testing"
)

var hasCompiler = sync.OnceValue(func() bool {
	root, err := RepoRoot()
	return err == nil && runMake(root, "has-cc") == nil
})

// NeedsCompiler skips the test on a host without a C compiler. Path calls it for nvmlprobe.
func NeedsCompiler(t testing.TB) {
	t.Helper()
	if !hasCompiler() {
		t.Skip("needs a C compiler")
	}
}
