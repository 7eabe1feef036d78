package adopt

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/Masterminds/semver/v3"

	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// adoptFromFiles adopts a package of the plan from the files on the host. It chooses the newest version that is in the
// history and was not uninstalled later.
func (a *adoption) adoptFromFiles(p stages.Package) {
	var problems []string
	addProblem := func(version, why string, args ...any) {
		problems = append(problems, version+": "+fmt.Sprintf(why, args...))
	}
	seen := map[string]bool{}
	for i, c := range a.host.Copies {
		version := c.Resource.Version
		if c.Resource.Package != p.Name || seen[version] {
			continue
		}
		seen[version] = true
		config, err := format.Parse(format.ConfigFile, c.Config)
		if err != nil {
			addProblem(version, "cannot read %s", format.ConfigFile)
			continue
		}
		history, err := format.ReadHistory(a.host.History[config.Name])
		if err != nil {
			addProblem(version, "the history of %s is missing or invalid", config.Name)
			continue
		}
		if !applied(history, config.Version) {
			addProblem(version, "the history of %s ends with %s", config.Name, history.Current)
			continue
		}
		found := p
		found.Version = version
		proven := a.interrupted(found, false) // only a package that was applied runs its interrupt
		if older := sameVersionInConfig(c, config, a.host.Copies[i+1:]); older != "" && !proven {
			addProblem(version, "the entry %s in the history of %s may belong to version %s", config.Version, config.Name, older)
			continue
		}
		why := fmt.Sprintf("the history of %s contains %s", config.Name, config.Version)
		other := a.sharesHistory(p.Name, config.Name)
		switch {
		case version == p.Version && len(problems) > 0:
			a.accept(stages.Record{Name: p.Name, Version: version, Stage: stages.Apply, State: stages.InProgress, Fresh: true, InterruptPending: p.Interrupt != nil},
				why+", but a later attempt with another version may have reverted it, so apply runs again")
			return
		case other != "" && !proven:
			a.reject(p.Name, p.Version, "%s, but package %s shares that history, so the entry may not belong to this package", why, other)
			return
		}
		a.acceptApplied(p, version, why, other == "" && a.configFlagged(config))
		return
	}
	why := "the host has no files of the package"
	if len(problems) > 0 {
		why = strings.Join(problems, "; ")
	}
	a.reject(p.Name, p.Version, "%s", why)
}

// sharesHistory returns another package that was built from the same image, or "". Such packages share history and step flags.
func (a *adoption) sharesHistory(name, imageName string) string {
	for _, c := range a.host.Copies {
		if config, err := format.Parse(format.ConfigFile, c.Config); err == nil && c.Resource.Package != name && config.Name == imageName {
			return c.Resource.Package
		}
	}
	return ""
}

// sameVersionInConfig returns another version of a package among copies whose config.json has the same name and version
// as that of c, or "". The history cannot distinguish the two.
func sameVersionInConfig(c Copy, config *format.Package, copies []Copy) string {
	for _, other := range copies {
		if other.Resource.Package != c.Resource.Package || other.Resource.Version == c.Resource.Version {
			continue
		}
		if its, err := format.Parse(format.ConfigFile, other.Config); err == nil && its.Name == config.Name && its.Version == config.Version {
			return other.Resource.Version
		}
	}
	return ""
}

// configFlagged reports whether every config step of the package has succeeded.
func (a *adoption) configFlagged(config *format.Package) bool {
	return !slices.ContainsFunc(config.Steps[format.Config], func(s format.Step) bool { return !a.host.StepFlags[config.Flag(s)] })
}

// applied reports whether the history contains the version with no later uninstall.
func applied(h format.History, version string) bool {
	for _, e := range h.Entries {
		switch e.Version {
		case version:
			return true
		case format.Uninstalled:
			return false
		}
	}
	return h.Current == version
}

// acceptApplied adopts a version that is installed on the host. Histories record only apply and upgrade. A completed
// interrupt implies that config completed before it. Another package's interrupt counts only if configured is true.
func (a *adoption) acceptApplied(p stages.Package, version, why string, configured bool) {
	r := stages.Record{Name: p.Name, Version: version, Stage: stages.Apply, State: stages.Complete}
	switch {
	case p.Interrupt == nil:
		a.accept(r, why)
	case version != p.Version, !a.interrupted(p, configured):
		r.InterruptPending = true
		a.accept(r, why+"; there is no record that its interrupt ran")
	default:
		r.Stage = stages.Interrupt
		a.acceptConfigured(r, p, why+", and its interrupt ran")
	}
}

// flagPrefixes lists the flag name prefix of each interrupt type, most disruptive first.
var flagPrefixes = []struct {
	kind   stages.DisruptionType
	prefix string
}{
	{stages.Reboot, "node_restart_"},
	{stages.RestartAllServices, "restart_all_services_"},
	{stages.Service, "service_restart_"},
	{stages.Noop, "no_op"},
}

// interrupted reports whether an interrupt at least as disruptive as the package's ran in a generation in which the
// package was unpacked. If one interrupt ran for several packages, only the package that ran it has flags. Set merged
// to accept such an interrupt of another package.
func (a *adoption) interrupted(p stages.Package, merged bool) bool {
	if p.Interrupt == nil {
		return false
	}
	for id, flags := range a.host.InterruptFlags {
		owner, _, _ := strings.Cut(id, "_")
		if !slices.ContainsFunc(a.host.Copies, func(c Copy) bool {
			prefix, _, _ := strings.Cut(c.Resource.ID(), "_")
			return c.Resource.Package == p.Name && c.Resource.Version == p.Version && (c.Resource.ID() == id || merged && prefix == owner)
		}) {
			continue
		}
		for _, flagPrefix := range flagPrefixes {
			if slices.ContainsFunc(flags, func(name string) bool {
				return strings.HasPrefix(name, flagPrefix.prefix) && strings.HasSuffix(name, ".complete")
			}) {
				return true
			}
			if flagPrefix.kind == p.Interrupt.Type {
				break
			}
		}
	}
	return false
}

// copyName matches <package>-<version>-<uid>-<generation>. A package name ends in a letter and a version starts with a
// digit, but both may contain dashes: nvidia-535-open-1.0.0 may be version 1.0.0 of nvidia-535-open, or 535-open-1.0.0
// of nvidia.
var copyName = regexp.MustCompile(`^(.+)-([0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12})-([0-9]+)$`)

var packageName = regexp.MustCompile(`^[a-z][-a-z0-9]*[a-z]$`)

// ParseCopyName parses the name of a directory that a package was unpacked into. It returns every possible
// interpretation, shortest package name first, or nil if the name does not match.
func ParseCopyName(nodeWright, name string) (candidates []format.Resource) {
	parts := copyName.FindStringSubmatch(name)
	if parts == nil {
		return nil
	}
	generation, err := strconv.ParseInt(parts[3], 10, 64)
	if err != nil {
		return nil
	}
	for at := range parts[1] {
		if parts[1][at] != '-' || !packageName.MatchString(parts[1][:at]) {
			continue
		}
		version := parts[1][at+1:]
		if _, err := semver.NewVersion(version); err == nil {
			candidates = append(candidates, format.Resource{NodeWright: nodeWright, UID: parts[2], Generation: generation, Package: parts[1][:at], Version: version})
		}
	}
	return candidates
}
