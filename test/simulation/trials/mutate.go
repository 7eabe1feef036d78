package main

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// trialVariable names the protection that the mutated product lacks. One build thus serves all trials.
const trialVariable = "FETTLE_TRIAL"

// sources has the contents of Go files by path.
type sources map[string][]byte

// mutate returns the files that the trials change or add. It writes nothing.
func mutate(root string, trials []trial) (sources, error) {
	mutated := sources{}
	for _, t := range trials {
		if err := mutated.add(filepath.Join(root, t.directory), t); err != nil {
			return nil, fmt.Errorf("trial %s no longer matches %s: %w; correct it in test/simulation/trials/table.go", t.protection, t.directory, err)
		}
	}
	return mutated, nil
}

func (s sources) add(directory string, t trial) error {
	files, err := s.readPackage(directory)
	if err != nil {
		return err
	}
	if name := files.missingName(t.statement); name != "" {
		return fmt.Errorf("the package has no %s", name)
	}
	for path, source := range files {
		positions := token.NewFileSet()
		file, err := parser.ParseFile(positions, path, source, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		if body := bodyOf(file, t.function); body != nil {
			at := positions.Position(body.Lbrace).Offset + 1
			s[path] = slices.Concat(source[:at], fmt.Appendf(nil, " if runningTrial == %q { %s };", t.protection, t.statement), source[at:])
			s[filepath.Join(directory, "running_trial.go")] = fmt.Appendf(nil, "package %s\nimport \"os\"\nvar runningTrial = os.Getenv(%q)\n", file.Name, trialVariable)
			return nil
		}
	}
	return fmt.Errorf("the package has no function %s", t.function)
}

// readPackage returns the files of a package without its tests, and with the mutations so far.
func (s sources) readPackage(directory string) (sources, error) {
	paths, err := filepath.Glob(filepath.Join(directory, "*.go"))
	if err != nil {
		return nil, err
	}
	files := sources{}
	for _, path := range paths {
		switch {
		case strings.HasSuffix(path, "_test.go"):
		case s[path] != nil:
			files[path] = s[path]
		default:
			if files[path], err = os.ReadFile(path); err != nil {
				return nil, err
			}
		}
	}
	return files, nil
}

var selector = regexp.MustCompile(`\.\w+`)

// missingName returns a field or method of a statement that no file uses, or "". That finds most renames without a compiler.
func (s sources) missingName(statement string) string {
	var all []byte
	for _, source := range s {
		all = append(all, source...)
	}
	for _, name := range selector.FindAllString(statement, -1) {
		if !bytes.Contains(all, []byte(name)) {
			return name
		}
	}
	return ""
}

// bodyOf returns nil if the file does not declare the function.
func bodyOf(file *ast.File, function string) *ast.BlockStmt {
	for _, declaration := range file.Decls {
		f, is := declaration.(*ast.FuncDecl)
		if !is {
			continue
		}
		name := f.Name.Name
		if f.Recv != nil {
			name = strings.TrimPrefix(types.ExprString(f.Recv.List[0].Type), "*") + "." + name
		}
		if name == function {
			return f.Body
		}
	}
	return nil
}
