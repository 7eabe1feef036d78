package main

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/fettle-dev/fettle/test/programs"
)

func tree(t *testing.T, files map[string]string) string {
	t.Helper()
	source := fstest.MapFS{}
	for name, content := range files {
		source[name] = &fstest.MapFile{Data: []byte(content)}
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, source); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestTextsOfAPackage(t *testing.T) {
	for _, tc := range []struct {
		name  string
		files map[string]string
		want  []string // nil if the module has no license
	}{
		{"notices", map[string]string{"LICENSE": "x", "NOTICE.txt": "x", "PATENTS": "x", "README": "x"}, []string{"m LICENSE", "m NOTICE.txt", "m PATENTS"}},
		{"other names", map[string]string{"licence.md": "x", "COPYING": "x", "MIT-LICENSE": "x"}, []string{"m COPYING", "m MIT-LICENSE", "m licence.md"}},
		{"copied code", map[string]string{"LICENSE": "x", "a/LICENSE": "x", "unlinked/LICENSE": "x"}, []string{"m LICENSE", "m a/LICENSE"}},
		{"only a notice", map[string]string{"NOTICE": "x"}, nil},
		{"empty license", map[string]string{"LICENSE": "\n"}, nil},
		{"code that is named like a license", map[string]string{"license.go": "x", "LICENSE_TEMPLATE": "x", "license/a.go": "x"}, nil},
	} {
		t.Run(tc.name, func(t *testing.T) {
			tc.files["a/b/b.go"] = "package b"
			found := texts{}
			err := found.add(linkedPackage{module: "m", root: tree(t, tc.files), dir: "a/b"})
			if (err != nil) != (tc.want == nil) {
				t.Fatalf("error %v, want the files %q", err, tc.want)
			}
			if got := slices.Sorted(maps.Keys(found)); err == nil && !slices.Equal(got, tc.want) {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

func TestNoticeOfACHeader(t *testing.T) {
	const notice = "/** version 1 **/\n/*\n * Copyright A\n\n */\n"
	root := tree(t, map[string]string{"LICENSE": "x", "a.h": notice + "\n/* manual */\nint a;", "b.h": "// no notice\nint b;"})
	found := texts{}
	err := found.add(linkedPackage{module: "m", root: root, dir: ".", headers: []string{"a.h", "b.h"}})
	if err != nil || len(found) != 2 || string(found["m a.h"]) != notice {
		t.Errorf("error %v, texts %q", err, found)
	}
}

func TestOnlyLinkedModulesNeedALicense(t *testing.T) {
	t.Chdir(tree(t, map[string]string{
		"go.mod": "module example.test/main\ngo 1.27\nrequire (\nexample.test/a v1.0.0\nexample.test/b v1.0.0\ngolang.org/x/sys v0.1.0\n)\n" +
			"replace (\nexample.test/a => ./a\nexample.test/b => ./b\ngolang.org/x/sys => ./sys\n)\n",
		"LICENSE":         "own terms",
		"main.go":         "package main\nfunc main() {}",
		"tagged.go":       "//go:build extra\n\npackage main\nimport _ \"example.test/a\"",
		"main_windows.go": "package main\nimport _ \"example.test/b\"",
		"a/go.mod":        "module example.test/a",
		"a/a.go":          "package a",
		"a/LICENSE":       "terms of a",
		"b/go.mod":        "module example.test/b",
		"b/b.go":          "package b",
		"sys/go.mod":      "module golang.org/x/sys",
		"sys/unix/a.go":   "package unix",
		"sys/LICENSE":     "The Go Authors",
	}))
	if err := programs.Go(t.Context(), "", "build", "-buildvcs=false", "-tags=extra", "-o", "program", "."); err != nil {
		t.Fatal(err)
	}
	t.Setenv("GOOS", "windows") // only the settings of the binary count
	if err := run(t.Context(), "out", []string{"program"}); err != nil {
		t.Fatal(err)
	}
	for want, file := range map[string]string{
		"own terms":      "out/LICENSE",
		"The Go Authors": "out/THIRD_PARTY_LICENSES",
		"==> example.test/a v1.0.0 LICENSE <==\n\nterms of a\n": "out/THIRD_PARTY_LICENSES",
	} {
		if text, err := os.ReadFile(file); !strings.Contains(string(text), want) {
			t.Errorf("no %q in %s (error %v):\n%s", want, file, err, text)
		}
	}

	if err := os.Remove("a/LICENSE"); err != nil {
		t.Fatal(err)
	}
	if err := run(t.Context(), "out", []string{"program"}); err == nil || !strings.Contains(err.Error(), "example.test/a v1.0.0 has no LICENSE") {
		t.Errorf("a module without a license gives the error %v", err)
	}
}
