package packaging

import (
	"regexp"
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

func TestProgressShowsDownloadsOnlyAfterAFailure(t *testing.T) {
	const build = `tools/progress Building sh -c 'echo "go: downloading" >&2; echo "no C compiler"; exit $0' `
	for status, want := range map[string]string{
		"0": `^Building \.+ done in \d+:\d\d\nno C compiler\nstatus 0$`,
		"3": `^Building \.+ failed\ngo: downloading\nno C compiler\nstatus 3$`,
	} {
		out := strings.TrimSpace(run(t, "bash", "-c", build+status+` 2>&1; echo "status $?"`))
		if !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("got\n%s\nwant a match of %s", out, want)
		}
	}
}
