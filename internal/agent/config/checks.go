package config

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/strictyaml"
	"github.com/fettle-dev/fettle/internal/text"
)

// maxChecks limits the length of the checks list. A Host object lists at most 64 failing checks.
const maxChecks = 256

// checkMerger merges the file's list of checks into the configuration.
type checkMerger struct {
	*strictyaml.Decoder
	config *Config
	kinds  []probes.Kind
	lines  map[string]int // line on which each name first appears
	// invalid holds the entries that neither create nor configure a check. Their other keys are validated, but have no
	// effect.
	invalid []invalidEntry
}

// invalidEntry is an entry with an invalid name or kind.
type invalidEntry struct {
	path  string
	check Check
}

// mergeChecks configures the built-in checks that the file lists and creates checks from templates. There are several
// lists only if the key is duplicated, which is an error.
func (c *Config) mergeChecks(d *strictyaml.Decoder, lists []*yaml.Node, kinds []probes.Kind) *checkMerger {
	e := &checkMerger{Decoder: d, config: c, kinds: kinds, lines: map[string]int{}}
	for _, list := range lists {
		items := d.Items(list, "checks")
		if len(items) > maxChecks {
			d.AddError(items[maxChecks], "checks", fmt.Sprintf("the list has %d entries", len(items)), fmt.Sprintf("at most %d", maxChecks))
			items = items[:maxChecks]
		}
		for i, item := range items {
			if path := fmt.Sprintf("checks[%d]", i); d.IsMapping(item, path) {
				e.merge(item, path)
			}
		}
	}
	return e
}

// merge decodes one entry of the list.
func (e *checkMerger) merge(item *yaml.Node, path string) {
	if check := e.checkOf(item, path); check != nil {
		at := checkPath(check.Settings.Name)
		e.SetLocation(item, at)
		e.Mapping(item, at, strictyaml.Fields(&check.Settings), strictyaml.Fields(check.Options))
		return
	}
	e.SetLocation(item, path)
	// checkOf has already validated the name and the kind.
	name, kind := strictyaml.Key("name"), strictyaml.Key("kind")
	k := e.guessKind(item)
	if k == nil {
		// Without a kind, the options and defaults are unknown, so only the common keys can be validated.
		e.Mapping(item, path, name, kind, strictyaml.Fields(&CheckSettings{}), strictyaml.Others())
		return
	}
	check := newCheck(*k, path)
	check.Settings.DependsOn = nil // the entry is not responsible for the kind's default dependencies
	e.Mapping(item, path, name, kind, strictyaml.Fields(&check.Settings), strictyaml.Fields(check.Options))
	e.invalid = append(e.invalid, invalidEntry{path: path, check: check})
}

// guessKind returns the probable kind of an invalid entry, or nil.
func (e *checkMerger) guessKind(item *yaml.Node) *probes.Kind {
	for _, key := range []string{"kind", "name"} {
		if n := valueOf(item, key); n != nil && isString(n) {
			if k := e.kind(n.Value); k != nil {
				return k
			}
		}
	}
	return nil
}

// checkPath returns the key path of a check's entry. It uses the name, which is more useful than the index.
func checkPath(name string) string { return "checks[" + name + "]" }

// checkOf finds or creates the check for an entry. If the name or kind is invalid, it records an error and returns nil.
func (e *checkMerger) checkOf(item *yaml.Node, path string) *Check {
	name, kind := valueOf(item, "name"), valueOf(item, "kind")
	switch {
	case name == nil:
		e.AddError(item, path+".name", "is required", e.allowedNames())
		if kind != nil && (!isString(kind) || e.kind(kind.Value) == nil) {
			e.unknownKind(kind, path)
		}
		return nil
	case !isString(name) && kind == nil:
		e.AddError(name, path+".name", strictyaml.Unknown("check", name.Value, e.builtIn()), e.allowedNames())
		return nil
	case !isString(name):
		e.AddError(name, path+".name", "must be a string", nameFormat)
		return nil
	}
	first, duplicate := e.lines[name.Value]
	if duplicate {
		e.AddError(name, path+".name", fmt.Sprintf("duplicate check %q; first listed on line %d", name.Value, first), "each check once")
	} else {
		e.lines[name.Value] = name.Line
	}
	check := e.builtInCheck(name, kind, path)
	if kind != nil {
		check = e.checkOfKind(name, kind, path)
	}
	if check == nil || duplicate {
		return nil
	}
	if check.Kind.Template {
		replaced := func(c Check) bool { return c.Kind.Replaceable && c.Settings.Name == name.Value }
		e.config.Checks = append(slices.DeleteFunc(e.config.Checks, replaced), *check)
		check = &e.config.Checks[len(e.config.Checks)-1]
	}
	return check
}

const nameFormat = "at most 63 lower-case letters, digits and '-', starting and ending with a letter or digit"

// builtInCheck returns the check for an entry without a kind.
func (e *checkMerger) builtInCheck(name, kind *yaml.Node, path string) *Check {
	if kind != nil {
		return nil
	}
	switch k := e.kind(name.Value); {
	case k == nil:
		e.AddError(name, path+".name", strictyaml.Unknown("check", name.Value, e.builtIn()), e.allowedNames())
		return nil
	case k.Template:
		e.AddError(name, path+".name", fmt.Sprintf("%q is a template, not a check", name.Value), "kind: "+name.Value+" with a different name")
		return nil
	}
	return e.config.check(name.Value)
}

// checkOfKind returns the check for an entry with a kind. It creates a new check if the kind is a template.
func (e *checkMerger) checkOfKind(name, kind *yaml.Node, path string) *Check {
	if !isString(kind) || e.kind(kind.Value) == nil {
		e.unknownKind(kind, path)
		return nil
	}
	k := e.kind(kind.Value)
	switch {
	case !k.Template && name.Value != k.Name:
		e.AddError(kind, path+".kind", fmt.Sprintf("%q is a built-in check and cannot have a different name", k.Name), "name: "+k.Name)
		return nil
	case !k.Template:
		return e.config.check(k.Name)
	case e.kind(name.Value) != nil && !e.kind(name.Value).Replaceable:
		e.AddError(name, path+".name", fmt.Sprintf("%q is the name of a kind", name.Value), "a different name")
		return nil
	case len(validation.IsDNS1123Label(name.Value)) > 0:
		e.AddError(name, path+".name", fmt.Sprintf("%q is not a valid check name", shorten(name.Value)), nameFormat)
		return nil
	}
	check := newCheck(*k, name.Value)
	return &check
}

func (e *checkMerger) unknownKind(kind *yaml.Node, path string) {
	e.AddError(kind, path+".kind", strictyaml.Unknown("kind", kind.Value, e.templates()), strings.Join(e.templates(), ", "))
}

func (e *checkMerger) kind(name string) *probes.Kind {
	at := slices.IndexFunc(e.kinds, func(k probes.Kind) bool { return k.Name == name })
	if at < 0 {
		return nil
	}
	return &e.kinds[at]
}

func (e *checkMerger) builtIn() []string   { return kindNames(e.kinds, false) }
func (e *checkMerger) templates() []string { return kindNames(e.kinds, true) }

// allowedNames describes the valid names of an entry.
func (e *checkMerger) allowedNames() string {
	text := strings.Join(e.builtIn(), ", ")
	if len(e.templates()) > 0 {
		text += "; or a new name with kind: " + strings.Join(e.templates(), ", ")
	}
	return text
}

func kindNames(kinds []probes.Kind, template bool) []string {
	var names []string
	for _, k := range kinds {
		if k.Template == template {
			names = append(names, k.Name)
		}
	}
	return names
}

func isString(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.ShortTag() == "!!str" }

func valueOf(mapping *yaml.Node, key string) *yaml.Node {
	for i := 0; i+1 < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == key {
			return mapping.Content[i+1]
		}
	}
	return nil
}

func shorten(s string) string { return text.Truncate(s, 83) }
