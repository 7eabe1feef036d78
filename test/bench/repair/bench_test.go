package main

import (
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/tier"
)

// TestSmallRun asserts only what does not depend on timing. run itself fails unless each faulty node reboots once.
func TestSmallRun(t *testing.T) {
	tier.Full(t)
	p := plan{nodes: 20, faults: 10, rounds: 1, reboot: time.Second}
	rounds, err := run(t.Context(), p)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := report(&out, p, rounds); err != nil {
		t.Fatal(err)
	}
	if r := rounds[0]; len(r.ours) != p.faults || len(r.bare) != p.faults || len(r.idle) > 0 {
		t.Errorf("got %d repairs, %d by the bare loop, and the idle writes %s\n%s", len(r.ours), len(r.bare), r.idle, &out)
	}
}
