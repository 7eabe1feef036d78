package main

import (
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/tier"
)

// TestSmallRun asserts only what does not depend on timing: run checks that the controller accepts the copied nodes.
func TestSmallRun(t *testing.T) {
	tier.Full(t)
	var out strings.Builder
	if err := run(t.Context(), &out, options{sizes: "50", pairs: 1, span: 3 * time.Second, pprof: "0"}); err != nil {
		t.Fatalf("%v\n%s", err, &out)
	}
}
