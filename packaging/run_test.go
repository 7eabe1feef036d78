package packaging

import (
	"strings"
	"testing"
)

func TestMakeRunBuildsNVMLProbeIfItCan(t *testing.T) {
	const progress = `printf '#!/bin/sh\nshift; exec "$@"\n' >tools/progress; chmod +x tools/progress; `
	for compiler, want := range map[string]bool{"true": true, "false": false} {
		out := inCheckout(t, progress+"make --dry-run run CC="+compiler)
		if got := strings.Contains(out, "-o bin/ ./cmd/nvmlprobe"); got != want {
			t.Errorf("CC=%s: builds nvmlprobe next to the agent: %t, want %t\n%s", compiler, got, want, out)
		}
	}
}
