// Package limits_test compares docs/reference/limits.md with the code and the CRDs.
package limits_test

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

const root = "../../"

func TestPageMatchesTheCode(t *testing.T) {
	page, err := os.ReadFile(root + "docs/reference/limits.md")
	if err != nil {
		t.Fatal(err)
	}
	schemas, found := readSchemas(t), 0
	for line := range strings.Lines(string(page)) {
		cells := strings.Split(strings.Trim(line, "| \n"), " | ")
		switch {
		case len(cells) != 3, cells[0] == "What", cells[0] == "Kind":
		case schemas[cells[0]] != nil:
			if got := schemas[cells[0]].limit(strings.Split(strings.Trim(cells[1], "`"), ".")); got != figure(t, cells[2]) {
				t.Errorf("%s %s: the page has %s, the CRD %d", cells[0], cells[1], cells[2], got)
			}
		case constants[cells[0]] == "":
			t.Errorf("%q has no entry in constants", cells[0])
		default:
			found++
			if got := constant(t, constants[cells[0]]); got != strconv.Itoa(figure(t, cells[1])) {
				t.Errorf("%s: the page has %s, the code %s", cells[0], cells[1], got)
			}
		}
	}
	if found != len(constants) {
		t.Errorf("the page has rows for %d of %d constants", found, len(constants))
	}
}

// figure parses a figure such as 4,096 or 16 MiB.
func figure(t *testing.T, text string) int {
	t.Helper()
	number, unit, _ := strings.Cut(strings.ReplaceAll(text, ",", ""), " ")
	n, err := strconv.Atoi(number)
	if err != nil {
		t.Fatal(err)
	}
	return n * map[string]int{"": 1, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30}[unit]
}

// constant returns the value of a constant from its source, because most are not exported.
func constant(t *testing.T, qualified string) string {
	t.Helper()
	dir, name, _ := strings.Cut(qualified, ".")
	files, _ := filepath.Glob(root + dir + "/*.go")
	for _, path := range files {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for n := range ast.Preorder(file) {
			if spec, ok := n.(*ast.ValueSpec); ok && spec.Names[0].Name == name && len(spec.Values) > 0 {
				result, err := types.Eval(token.NewFileSet(), nil, token.NoPos, types.ExprString(spec.Values[0]))
				if err != nil {
					t.Fatalf("%s: %v", qualified, err)
				}
				return result.Value.String()
			}
		}
	}
	return "no constant " + qualified
}

type schema struct {
	Properties                         map[string]*schema
	Items, AdditionalProperties        *schema
	MaxItems, MaxProperties, MaxLength int
}

// limit returns the limit of a field, or 0. In path, * stands for any key or index.
func (s *schema) limit(path []string) int {
	switch {
	case s == nil:
		return 0
	case len(path) == 0:
		return cmp.Or(s.MaxItems, s.MaxProperties, s.MaxLength)
	case path[0] == "*":
		return cmp.Or(s.Items, s.AdditionalProperties).limit(path[1:])
	}
	return s.Properties[path[0]].limit(path[1:])
}

// readSchemas returns the schemas of the CRDs by kind.
func readSchemas(t *testing.T) map[string]*schema {
	t.Helper()
	own, _ := filepath.Glob(root + "deploy/crds/*_*.yaml")
	compatible, _ := filepath.Glob(root + "deploy/nodewright/nodewright.*_*.yaml")
	all := map[string]*schema{}
	for _, path := range append(own, compatible...) {
		content, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		var crd struct {
			Spec struct {
				Names    struct{ Kind string }
				Versions []struct {
					Schema struct{ OpenAPIV3Schema *schema }
				}
			}
		}
		if err := yaml.Unmarshal(content, &crd); err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		all[crd.Spec.Names.Kind] = crd.Spec.Versions[0].Schema.OpenAPIV3Schema
	}
	return all
}
