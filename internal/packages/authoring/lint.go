package authoring

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/imagebuild"
	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/strictyaml"
	"github.com/fettle-dev/fettle/internal/text"
)

// Severity is the weight of a finding.
type Severity string

// The severities. Their values are shown to users.
const (
	Error   Severity = "error"
	Warning Severity = "warning"
)

// The reasons of findings. They are public names.
const (
	ConfigInvalid      = "ConfigInvalid"
	ScriptMissing      = "ScriptMissing"
	ScriptInvalid      = "ScriptInvalid"
	CRLF               = "CRLF"
	FileUnusable       = "FileUnusable"
	NotExecutable      = "NotExecutable"
	InterpreterMissing = "InterpreterMissing"
	ManifestInvalid    = "ManifestInvalid"
	ConfigMapMissing   = "ConfigMapKeyMissing"
	VersionMismatch    = "VersionMismatch"
	VersionNotATag     = "VersionNotATag"
	NotInManifest      = "NotInManifest"
	NoUninstallSteps   = "NoUninstallSteps"
	UnknownKey         = "UnknownKey"
	NeedsImage         = "NeedsImage"
	LinkBroken         = "LinkBroken"
	LinkFollowed       = "LinkFollowed"
	WorldWritable      = "WorldWritable"
)

// Reasons lists the reasons of findings.
var Reasons = []string{
	ConfigInvalid, ScriptMissing, ScriptInvalid, CRLF, FileUnusable, NotExecutable, InterpreterMissing, ManifestInvalid, ConfigMapMissing,
	VersionMismatch, VersionNotATag, NotInManifest, NoUninstallSteps, UnknownKey, NeedsImage, LinkBroken, LinkFollowed, WorldWritable,
}

// Finding is one problem of a package. Its JSON form is public.
type Finding struct {
	Severity Severity `json:"severity"`
	// Reason is one of Reasons.
	Reason string `json:"reason"`
	// File is the path of the file, which starts with the path that the caller gave.
	File string `json:"file"`
	// Line starts at 1. Zero means the whole file.
	Line    int    `json:"line,omitempty"`
	Message string `json:"message"`
	Fix     string `json:"fix"`
	// Fatal is true for an error that breaks the package on every node, whatever manifest it is used with.
	Fatal bool `json:"-"`
}

// level combines Severity and Fatal.
type level int

const (
	warns level = iota
	fails
	breaks
)

// Manifest is the name and the content of a file with NodeWrights.
type Manifest struct {
	File    string
	Content []byte
}

// LintOptions hold what a package is compared with.
type LintOptions struct {
	// Host is the root directory in which interpreters must exist. Nil skips that check.
	Host      *hostfs.Root
	Manifests []Manifest
}

// linter collects the findings for one directory.
type linter struct {
	LintOptions
	dir string
	// entries holds the files by their path in the package, which starts with a slash.
	entries  map[string]imagebuild.Entry
	config   outline
	findings []Finding
}

// outline is the part of config.json that the other checks need. It is read leniently, so that one mistake in the file
// does not hide the remaining findings.
type outline struct {
	Name     string   `json:"package_name"`
	Version  string   `json:"package_version"`
	Expected []string `json:"expected_config_files"`
	Modes    map[string][]struct {
		Path   string `json:"path"`
		OnHost *bool  `json:"on_host"`
	} `json:"modes"`
}

// Lint returns all findings for the package in dir, sorted by file. The error means that dir could not be checked.
func Lint(dir string, o LintOptions) ([]Finding, error) {
	if err := checkDirectory(dir); err != nil {
		return nil, err
	}
	entries, err := imagebuild.Tree(dir, "/", leftOut...)
	if err != nil {
		return nil, fmt.Errorf("read package %s: %w", dir, err)
	}
	l := &linter{LintOptions: o, dir: dir, entries: map[string]imagebuild.Entry{}}
	for _, e := range entries {
		l.entries[e.Path] = e
	}
	l.checkConfig()
	steps := l.findSteps()
	for _, e := range entries {
		l.checkEntry(e, steps[e.Path])
	}
	l.checkManifests()
	slices.SortFunc(l.findings, func(a, b Finding) int {
		return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line), cmp.Compare(a.Message, b.Message))
	})
	return slices.Compact(l.findings), nil
}

func (l *linter) add(weight level, reason, file string, line int, message, fix string) {
	f := Finding{Severity: Error, Reason: reason, File: file, Line: line, Message: message, Fix: fix, Fatal: weight == breaks}
	if weight == warns {
		f.Severity = Warning
	}
	l.findings = append(l.findings, f)
}

// addInvalid adds a finding for each validation error of a file.
func (l *linter) addInvalid(weight level, reason, file string, err error) {
	all, ok := errors.AsType[strictyaml.Errors](err)
	if !ok {
		all = strictyaml.Errors{{Problem: err.Error()}}
	}
	for _, e := range all {
		line, _ := strconv.Atoi(strings.TrimPrefix(e.Where, file+":")) // zero for the whole file
		message, fix := e.Problem, "correct the file"
		if e.Key != "" {
			message, fix = e.Key+": "+e.Problem, "correct "+e.Key
		}
		if e.Problem == "is missing" {
			fix = "add " + e.Key
		}
		if e.Allowed != "" {
			fix += " (allowed: " + e.Allowed + ")"
		}
		l.add(weight, reason, file, line, message, fix)
	}
}

func (l *linter) configFile() string { return filepath.Join(l.dir, format.ConfigFile) }

func (l *linter) checkConfig() {
	file := l.configFile()
	content, err := readConfig(l.dir)
	if unreadable, ok := errors.AsType[*fs.PathError](err); ok {
		err = unreadable.Err // its path is not that of the user
	}
	if err != nil {
		l.add(breaks, ConfigInvalid, file, 0, "cannot be read: "+err.Error(), "create it as a regular file; nodeagent package init writes an example")
		return
	}
	_ = json.Unmarshal(text.ToUTF8(content), &l.config) // Parse reports the errors
	parsed, err := format.Parse(file, content)
	if err != nil {
		l.addInvalid(breaks, ConfigInvalid, file, err)
		return
	}
	for _, warning := range parsed.Warnings {
		l.add(warns, UnknownKey, file, 0, warning, "remove the key or correct its spelling")
	}
	if strings.Contains(parsed.Version, "+") {
		l.add(warns, VersionNotATag, file, 0, fmt.Sprintf("package_version %s cannot be an image tag", parsed.Version), "remove the part from '+' on")
	}
}

// use describes how the steps use a file.
type use struct{ onHost, inImage bool }

// findSteps reports the steps without a file, and returns the others by the path of their file.
func (l *linter) findSteps() map[string]use {
	steps := map[string]use{}
	for mode, list := range l.config.Modes {
		for i, s := range list {
			if !filepath.IsLocal(s.Path) { // Parse has reported it
				continue
			}
			name := path.Join(format.StepDir, s.Path)
			switch e, where := l.resolve("/" + name); {
			case where == onNode:
			case where == inPackage && e.Mode.IsRegular():
				u, inImage := steps[e.Path], s.OnHost != nil && !*s.OnHost
				steps[e.Path] = use{onHost: u.onHost || !inImage, inImage: u.inImage || inImage}
			default:
				l.add(breaks, ScriptMissing, filepath.Join(l.dir, name), 0, fmt.Sprintf("is not a file in the package, but modes.%s[%d] runs it", mode, i),
					"create the script, or correct the step's path, which is relative to "+format.StepDir)
			}
		}
	}
	return steps
}
