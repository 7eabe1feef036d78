package logs

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/Masterminds/semver/v3"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// Files reads the log files of steps and interrupts on a host. The files do not record the stage. Packages of one
// NodeWright share them if their images have the same package_name.
type Files struct {
	Host *hostfs.Root
	// Root and Logs are the host directories for unpacked packages and for logs, for example format.DefaultRoot and
	// format.DefaultLogs.
	Root, Logs string
}

// Run is the log file of one run of a step.
type Run struct {
	NodeWright, Version string
	// Step is the step's path in its package, or "interrupts/" followed by the name of an interrupt command.
	Step string
	// StartTime is the start of the run, truncated to seconds.
	StartTime time.Time
	// File is the host path of the log file.
	File string
}

// belongsTo reports whether the run is known to belong to a stage. That is known only for interrupts.
func (r Run) belongsTo(stage string) bool {
	return strings.HasPrefix(r.Step, interruptDir) && (stage == string(stages.Interrupt) || stage == string(stages.UninstallInterrupt))
}

// interruptDir is the subdirectory for a package's interrupt logs. See format.Dirs.InterruptLog.
const interruptDir = "interrupts/"

// Runs returns the runs of a package, oldest first. It ignores the query's Stage.
func (f Files) Runs(q Query) ([]Run, error) {
	nodeWrights, err := f.subdirs(f.Logs)
	if err != nil {
		return nil, err
	}
	var runs []Run
	for _, nodeWright := range nodeWrights {
		if q.NodeWright != "" && q.NodeWright != nodeWright {
			continue
		}
		for _, name := range f.logNames(nodeWright, q.Package) {
			found, err := f.runsOf(nodeWright, name)
			if err != nil {
				return nil, err
			}
			runs = append(runs, found...)
		}
	}
	slices.SortStableFunc(runs, func(a, b Run) int { return a.StartTime.Compare(b.StartTime) })
	return runs, nil
}

// Read calls each for every line of a run. It stops at the first error and returns it.
func (f Files) Read(r Run, pkg string, each func(Line) error) error {
	file, err := f.Host.Open(r.File)
	if err != nil {
		return err
	}
	defer file.Close()
	line := Line{At: r.StartTime, NodeWright: r.NodeWright, Package: pkg, Version: r.Version, Step: r.Step}
	for lines := bufio.NewReader(file); ; {
		text, err := lines.ReadString('\n')
		if text != "" {
			line.At, line.Text = parsePrefix(strings.TrimSuffix(text, "\n"), line.At)
			if err := each(line); err != nil {
				return err
			}
		}
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return fmt.Errorf("read %s: %w", r.File, err)
		}
	}
}

// parsePrefix removes the stream tag and the timestamp from a line. A line without them, such as the continuation of a
// split line, gets the time of the previous line.
func parsePrefix(line string, before time.Time) (time.Time, string) {
	const stamp = "2006-01-02T15:04:05.999999"
	for _, tag := range []string{"[out]", "[err]"} {
		rest, tagged := strings.CutPrefix(line, tag)
		if !tagged {
			continue
		}
		when, text, _ := strings.Cut(rest, " ")
		if at, err := time.ParseInLocation(stamp, when, time.Local); err == nil {
			return at, strings.ToValidUTF8(text, "\uFFFD")
		}
	}
	return before, strings.ToValidUTF8(line, "\uFFFD")
}

// logSuffix matches the end of a log file's name, which is the time of the run in UTC.
var logSuffix = regexp.MustCompile(`-(\d{4}-\d{2}-\d{2}-\d{6})\.log$`)

// MakePrivate lets only their owner read the log files, because stored ones can be open to all users. It leaves the directories and
// other files alone, since Logs may be shared.
func (f Files) MakePrivate() error {
	var errs []error
	err := f.walk(f.Logs, "", func(file string) {
		if !logSuffix.MatchString(strings.TrimSuffix(file, ".err")) {
			return
		}
		at, err := f.Host.Resolve(path.Join(f.Logs, path.Dir(file)))
		at = path.Join(at, path.Base(file))
		if info, statErr := os.Lstat(f.Host.Path(at)); err == nil && statErr == nil && info.Mode().IsRegular() && info.Mode()&0o077 != 0 {
			errs = append(errs, os.Chmod(f.Host.Writable(at), 0o600))
		}
	})
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return errors.Join(append(errs, err)...)
}

// runsOf returns the runs of the package with the given package_name.
func (f Files) runsOf(nodeWright, name string) ([]Run, error) {
	base := path.Join(f.Logs, nodeWright, name)
	versions, err := f.subdirs(base)
	if err != nil {
		return nil, err
	}
	var runs []Run
	for _, version := range versions {
		err := f.walk(path.Join(base, version), "", func(step string) {
			at := logSuffix.FindStringSubmatch(step)
			if at == nil {
				return
			}
			start, err := time.Parse("2006-01-02-150405", at[1])
			if err != nil {
				return
			}
			runs = append(runs, Run{
				NodeWright: nodeWright, Version: version, Step: strings.TrimSuffix(step, at[0]), StartTime: start, File: path.Join(base, version, step),
			})
		})
		if err != nil {
			return nil, err
		}
	}
	return runs, nil
}

// walk calls visit for every file in a directory tree, with its path relative to base.
func (f Files) walk(base, below string, visit func(file string)) error {
	entries, err := f.Host.ReadDir(path.Join(base, below))
	if err != nil {
		return err
	}
	for _, e := range entries {
		at := path.Join(below, e.Name())
		if !e.IsDir() {
			visit(at)
			continue
		}
		if err := f.walk(base, at, visit); err != nil {
			return err
		}
	}
	return nil
}

// subdirs lists the subdirectories of dir. A missing dir has none.
func (f Files) subdirs(dir string) ([]string, error) {
	entries, err := f.Host.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("find log files: %w", err)
	}
	var names []string
	for _, e := range entries {
		if e.IsDir() {
			names = append(names, e.Name())
		}
	}
	return names, nil
}

// maintenancePackage is the key of the package in every step of a Maintenance that has one.
const maintenancePackage = "repair"

// logNames returns the directory names under which a package logs: its key in the plan, used for interrupts, and the
// package_name of each of its copies on the host.
func (f Files) logNames(nodeWright, pkg string) []string {
	names := []string{pkg}
	if nodeWright == fettlev1alpha1.MaintenanceWork && pkg == maintenancePackage { // its copies are gone, and it is the only package
		all, _ := f.subdirs(path.Join(f.Logs, nodeWright)) // Runs has just listed the parent
		return slices.DeleteFunc(all, func(name string) bool { return name == string(stages.Service) })
	}
	state := format.Dirs{Root: f.Root, NodeWright: nodeWright}.State()
	dirNames, err := f.subdirs(state)
	if err != nil {
		return names // the key still finds the logs if it equals the package_name
	}
	for _, dirName := range dirNames {
		version, ok := copyVersion(dirName, pkg)
		if !ok {
			continue
		}
		var config struct {
			Name    string `json:"package_name"`
			Version string `json:"package_version"`
		}
		content, err := f.Host.ReadFile(path.Join(state, dirName, format.ConfigFile))
		if err != nil || json.Unmarshal(bytes.TrimSpace(content), &config) != nil || config.Name == "" || config.Name == "." || path.Base(config.Name) != config.Name {
			continue
		}
		if strings.HasSuffix(version, "-"+config.Version) { // the apparent start of the version is the end of another package's name
			continue
		}
		names = append(names, config.Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// copySuffix matches what follows "<package>-" in the name of a package's directory. See format.Dirs.Copy.
var copySuffix = regexp.MustCompile(`^(.+)-[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}-\d+$`)

// copyVersion returns the version in a directory name, if the directory may be a copy of pkg.
func copyVersion(dirName, pkg string) (version string, ok bool) {
	rest, ok := strings.CutPrefix(dirName, pkg+"-")
	parts := copySuffix.FindStringSubmatch(rest)
	if !ok || parts == nil {
		return "", false
	}
	_, err := semver.NewVersion(parts[1])
	return parts[1], err == nil
}
