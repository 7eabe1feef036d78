package manual_test

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"text/template"

	"sigs.k8s.io/yaml"

	"github.com/fettle-dev/fettle/test/manual"
)

const root = "../../"

func TestPageIsUpToDate(t *testing.T) {
	schemas := readSchemas(t)
	layout, err := template.New("limits.md.tmpl").Funcs(template.FuncMap{
		"constant": func(qualified string) (int, error) { return strconv.Atoi(constant(t, qualified)) },
		"count":    count,
		"size":     size,
		"field": func(kind, path string) string {
			limit := schemas[kind].limit(strings.Split(path, "."))
			if limit == 0 {
				t.Fatalf("the CRD of %s has no limit for %s", kind, path)
			}
			return fmt.Sprintf("| %s | `%s` | %s |", kind, path, count(limit))
		},
	}).ParseFiles("testdata/limits.md.tmpl")
	if err != nil {
		t.Fatal(err)
	}
	if row := regexp.MustCompile(`.*\| \d.*`).FindString(layout.Root.String()); row != "" {
		t.Fatalf("the template has a literal figure; use constant or field: %s", row)
	}
	var page strings.Builder
	if err := layout.Execute(&page, nil); err != nil {
		t.Fatal(err)
	}
	manual.CheckGenerated(t, root+"docs/reference/limits.md", page.String())
}

// count formats a number as in 4,096.
func count(n int) string {
	if n < 1000 {
		return strconv.Itoa(n)
	}
	return fmt.Sprintf("%s,%03d", count(n/1000), n%1000)
}

// size formats a number of bytes as in 16 MiB, without rounding.
func size(n int) string {
	switch {
	case n%(1<<20) == 0:
		return count(n>>20) + " MiB"
	case n%(1<<10) == 0:
		return count(n>>10) + " KiB"
	}
	return count(n) + " bytes"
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
