package version

import (
	"runtime/debug"
	"testing"
)

func TestResolve(t *testing.T) {
	built := func(module string, settings ...debug.BuildSetting) *debug.BuildInfo {
		return &debug.BuildInfo{Main: debug.Module{Version: module}, Settings: settings}
	}
	commit := debug.BuildSetting{Key: "vcs.revision", Value: "0123456789abcdef0123456789abcdef01234567"}
	modified := debug.BuildSetting{Key: "vcs.modified", Value: "true"}
	const pseudo = "v0.0.0-20260102030405-0123456789ab"
	for _, tc := range []struct {
		name, linked string
		info         *debug.BuildInfo
		want         string
	}{
		{"the linker takes precedence", "v2.0.0", built("v1.0.0", commit), "v2.0.0"},
		{"go install of a release", "", built("v1.0.0"), "v1.0.0"},
		{"go install of a commit", "", built(pseudo), "1.1.0-dev.0.g01234567"},
		{"commit after a tag", "", built("v1.0.1-0.20260102030405-0123456789ab", commit), "1.1.0-dev.0.g01234567"},
		{"modified commit", "", built(pseudo+"+dirty", commit, modified), "1.1.0-dev.0.g01234567.dirty"},
		{"modified checkout of a release", "", built("v1.0.0+dirty", commit, modified), "v1.0.0+dirty"},
		{"commit without a module version", "", built("(devel)", commit), "1.1.0-dev.0.g01234567"},
		{"modified commit without a module version", "", built("", commit, modified), "1.1.0-dev.0.g01234567.dirty"},
		{"source archive", "", built("(devel)"), "1.1.0-dev.0.gunknown"},
		{"no build information", "", nil, "1.1.0-dev.0.gunknown"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if got := resolve(tc.linked, "1.1.0", tc.info); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}
