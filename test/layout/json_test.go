package layout_test

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"unicode"

	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// typeCheck returns the syntax and the types of the packages in a directory tree.
func typeCheck(t *testing.T, tree string) (*token.FileSet, *types.Info) {
	t.Helper()
	programs.TrackSources(t)
	out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", "-export", "-json=ImportPath,Dir,GoFiles,Export,DepOnly", module+tree+"/...").Output()
	must.NoError(t, err)
	positions := token.NewFileSet()
	exports := map[string]string{}
	config := types.Config{Importer: importer.ForCompiler(positions, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })}
	info := &types.Info{Types: map[ast.Expr]types.TypeAndValue{}, Uses: map[*ast.Ident]types.Object{}}
	for listing := json.NewDecoder(bytes.NewReader(out)); listing.More(); {
		var pkg struct {
			ImportPath, Dir, Export string
			GoFiles                 []string
			DepOnly                 bool
		}
		must.NoError(t, listing.Decode(&pkg))
		exports[pkg.ImportPath] = pkg.Export
		if pkg.DepOnly {
			continue
		}
		var files []*ast.File
		for _, name := range pkg.GoFiles {
			file, err := parser.ParseFile(positions, filepath.Join(pkg.Dir, name), nil, parser.SkipObjectResolution)
			must.NoError(t, err)
			files = append(files, file)
		}
		_, err = config.Check(pkg.ImportPath, positions, files, info)
		must.NoError(t, err)
	}
	return positions, info
}

// printedTypes returns the types that the plugin can encode: what it passes to Session.Print or puts into a map[string]any, and each
// struct with a JSON tag, because some reach Print as an interface.
func printedTypes(info *types.Info) (all []types.Type) {
	for expression, found := range info.Types {
		switch e := expression.(type) {
		case *ast.CallExpr:
			method, _ := e.Fun.(*ast.SelectorExpr)
			if method != nil && strings.Contains(info.Uses[method.Sel].String(), "session.Session).Print(") {
				all = append(all, info.TypeOf(e.Args[0]))
			}
		case *ast.CompositeLit:
			if found.Type.String() == "map[string]any" {
				for _, entry := range e.Elts {
					all = append(all, info.TypeOf(entry.(*ast.KeyValueExpr).Value))
				}
			}
		case *ast.StructType:
			if strings.Contains(found.Type.String(), `json:`) {
				all = append(all, found.Type)
			}
		}
	}
	return all
}

// collectKeys adds the JSON key of each field that a value of the type can contain.
func collectKeys(keys map[*types.Var]string, of types.Type) {
	if types.NewMethodSet(types.NewPointer(of)).Lookup(nil, "MarshalJSON") != nil {
		return
	}
	switch of := of.Underlying().(type) {
	case interface{ Elem() types.Type }:
		collectKeys(keys, of.Elem())
	case *types.Struct:
		for i := range of.NumFields() {
			field := of.Field(i)
			key, _, _ := strings.Cut(reflect.StructTag(of.Tag(i)).Get("json"), ",")
			isEncoded := key != "-" && (field.Exported() || field.Embedded())
			if _, seen := keys[field]; seen || !isEncoded {
				continue
			}
			if key == "" && !field.Embedded() {
				key = field.Name()
			}
			keys[field] = key
			collectKeys(keys, field.Type())
		}
	}
}

func TestPluginJSONKeysStartInLowerCase(t *testing.T) {
	tier.Integration(t)
	positions, info := typeCheck(t, "internal/plugin")
	keys := map[*types.Var]string{}
	for _, printed := range printedTypes(info) {
		collectKeys(keys, printed)
	}
	if len(keys) == 0 {
		t.Fatal("found no JSON key")
	}
	for field, key := range keys {
		if key != "" && !unicode.IsLower(rune(key[0])) {
			t.Errorf("%s: the JSON key %s must start with a lower-case letter", positions.Position(field.Pos()), key)
		}
	}
}
