// Package version reports the version of the running binary.
package version

import (
	_ "embed"
	"regexp"
	"runtime/debug"
	"strings"
)

// next is the release that untagged builds lead to. packaging/version and the chart take it from the same file.
//
//go:embed next.txt
var next string

// linked is set by the linker: -X github.com/fettle-dev/fettle/internal/version.linked=v0.4.0.
var linked string

// pseudoVersion matches the module version that Go gives an untagged commit, and captures the commit.
var pseudoVersion = regexp.MustCompile(`[-.]\d{14}-([0-9a-f]+)$`)

// hashLength is the number of digits of a commit in a version, as in packaging/version.
const hashLength = 8

// String returns the version of this binary. It is never empty.
func String() string {
	info, _ := debug.ReadBuildInfo() // nil if the binary has none
	return resolve(linked, strings.TrimSpace(next), info)
}

// resolve prefers the version given to the linker, then the tag that `go install` and `go build` record. Any other build is a
// development build of next with the number 0, because Go does not record the number of commits. It accepts a nil info.
func resolve(linked, next string, info *debug.BuildInfo) string {
	if linked != "" {
		return linked
	}
	if info == nil {
		info = &debug.BuildInfo{}
	}
	commit := "unknown"
	module := info.Main.Version
	if match := pseudoVersion.FindStringSubmatch(strings.TrimSuffix(module, "+dirty")); match != nil {
		commit = match[1]
	} else if module != "" && module != "(devel)" {
		return module
	}
	dirty := ""
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			commit = s.Value
		case s.Key == "vcs.modified" && s.Value == "true":
			dirty = ".dirty"
		}
	}
	return next + "-dev.0.g" + commit[:min(len(commit), hashLength)] + dirty
}
