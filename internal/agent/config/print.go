package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/fettle-dev/fettle/internal/strictyaml"
)

// Effective is a configuration together with the source of each value.
type Effective struct {
	Config Config
	source func(path string) string
}

// Explain is like Load, but also returns the source of each value.
func (s Source) Explain() (Effective, error) {
	content, err := s.Read()
	if err != nil {
		return Effective{}, err
	}
	path, _ := s.Path()
	result, err := buildAll(parseDocument(path, content), s.overrides, s.kinds)
	if file := s.EnvFile(); len(file.Problems) > 0 && !file.Forbidden {
		others, _ := errors.AsType[strictyaml.Errors](err)
		err = slices.Concat(file.Problems, others)
	}
	return Effective{Config: result.config, source: result.decoder.Source}, err
}

// Source returns where a key was set: "default", "FILE:LINE", "environment NAME", "environment NAME in
// FILE:LINE" or "flag --NAME".
func (e Effective) Source(path string) string {
	if where := e.source(path); where != "" {
		return where
	}
	return "default"
}

// WriteYAML writes a file that produces the same configuration on this host, except for secrets. A comment gives the
// source of each value. Overlays appear only as comments, because the values already include the active overlay.
func (e Effective) WriteYAML(w io.Writer) error {
	p := yamlPrinter{w: w, source: e.Source}
	for _, o := range e.Config.OverlaySelection.effectiveOverlays() {
		state := "inactive"
		if o.Active {
			state = "active, selected by the labels of " + o.LabelsOf
		}
		p.printf("# overlay %s (%s): %s\n", o.Name, onOneLine(string(o.NodeSelector)), state)
	}
	for _, s := range strictyaml.Settings(&e.Config) {
		p.setting("", "", s)
	}
	if len(e.Config.Checks) > 0 {
		p.printf("checks:\n")
	}
	for i := range e.Config.Checks {
		c := &e.Config.Checks[i]
		if c.Translated {
			continue // npdConfigs recreates it
		}
		at := checkPath(c.Settings.Name) + "."
		p.printf("- name: %s\n  kind: %s\n", yamlString(c.Settings.Name), yamlString(c.Kind.Name))
		p.parents = nil
		for _, k := range c.keys() {
			p.setting("  ", at, k.Setting)
		}
	}
	return p.err
}

// yamlPrinter writes YAML. It remembers the first error and the enclosing mappings of the last key, outermost first.
type yamlPrinter struct {
	w       io.Writer
	source  func(path string) string
	parents []string
	err     error
}

func (p *yamlPrinter) printf(format string, args ...any) {
	if p.err == nil {
		_, p.err = fmt.Fprintf(p.w, format, args...)
	}
}

// setting writes one key. It omits prefix from the key's path.
func (p *yamlPrinter) setting(indent, prefix string, s strictyaml.Setting) {
	parts := strings.Split(strings.TrimPrefix(s.Path, prefix), ".")
	mappings, name := parts[:len(parts)-1], parts[len(parts)-1]
	for depth, mapping := range mappings {
		if !slices.Equal(mappings[:depth+1], p.parents[:min(depth+1, len(p.parents))]) {
			p.printf("%s%s:\n", indent, mapping)
			p.parents = slices.Clone(mappings[:depth+1])
		}
		indent += "  "
	}
	p.parents = mappings
	value, err := inline(s)
	if p.err == nil {
		p.err = err
	}
	p.printf("%s%s: %s # %s\n", indent, name, value, onOneLine(p.source(s.Path)))
}

// inline returns a value as single-line YAML.
func inline(s strictyaml.Setting) (string, error) {
	value, err := yaml.Marshal(s.Node(true))
	if err != nil {
		return "", fmt.Errorf("encode %s: %w", s.Path, err)
	}
	return strings.TrimSuffix(string(value), "\n"), nil
}

// yamlString encodes a name as a YAML string, so that a name made of digits does not become a number.
func yamlString(name string) string {
	value, _ := yaml.Marshal(name) // encoding a string cannot fail
	return strings.TrimSuffix(string(value), "\n")
}

// onOneLine quotes a source with special characters, so that a file name cannot break out of its comment.
func onOneLine(source string) string {
	if quoted := strconv.Quote(source); quoted != `"`+source+`"` {
		return quoted
	}
	return source
}

// effectiveKey is the JSON form of one key. It is documented and stable.
type effectiveKey struct {
	Key    string          `json:"key"`
	Value  any             `json:"value"`
	Source effectiveSource `json:"source"`
}

type effectiveSource struct {
	// From is default, file, environment or flag.
	From string `json:"from"`
	// Place is FILE:LINE or the name of the variable or flag. It is omitted for a default.
	Place string `json:"place,omitempty"`
	// File is FILE:LINE for a variable from the file of variables.
	File string `json:"file,omitempty"`
}

// effectiveOverlay is the JSON form of one overlay of the file.
type effectiveOverlay struct {
	Name         string   `json:"name"`
	NodeSelector Selector `json:"nodeSelector"`
	Active       bool     `json:"inForce"`
	// LabelsOf is "Node" or "work.labels". It is omitted for an inactive overlay.
	LabelsOf string `json:"labelsOf,omitempty"`
}

func (s OverlaySelection) effectiveOverlays() []effectiveOverlay {
	var all []effectiveOverlay
	for i, o := range s.Overlays {
		entry := effectiveOverlay{Name: o.Name, NodeSelector: o.NodeSelector, Active: i == s.Active}
		switch {
		case entry.Active && s.FromNode:
			entry.LabelsOf = "Node"
		case entry.Active:
			entry.LabelsOf = "work.labels"
		}
		all = append(all, entry)
	}
	return all
}

// WriteJSON writes every key with its value and source, and which overlay is active.
func (e Effective) WriteJSON(w io.Writer) error {
	keys := []effectiveKey{}
	for _, k := range e.Config.keys() {
		keys = append(keys, effectiveKey{Key: k.Path, Value: k.Plain(true), Source: sourceOf(e.source(k.Path))})
	}
	out := json.NewEncoder(w)
	out.SetIndent("", "  ")
	out.SetEscapeHTML(false)
	return out.Encode(struct {
		Keys     []effectiveKey     `json:"keys"`
		Overlays []effectiveOverlay `json:"overlays,omitempty"`
	}{keys, e.Config.OverlaySelection.effectiveOverlays()})
}

func sourceOf(where string) effectiveSource {
	if where == "" {
		return effectiveSource{From: "default"}
	}
	for prefix, from := range map[string]string{"environment ": "environment", "flag ": "flag"} {
		if place, found := strings.CutPrefix(where, prefix); found {
			name, file, _ := strings.Cut(place, " in ")
			return effectiveSource{From: from, Place: name, File: file}
		}
	}
	return effectiveSource{From: "file", Place: where}
}
