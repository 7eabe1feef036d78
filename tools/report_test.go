package tools

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// events runs `go test -json` on a package with the given test functions and returns the file with its output.
func events(t *testing.T, level, functions string) string {
	t.Helper()
	dir := t.TempDir()
	write := func(name, text string) string {
		t.Helper()
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	write("go.mod", "module example.com/"+level+"\ngo 1.27\n")
	write("a_test.go", "package a\nimport \"testing\"\nvar _ testing.T\n"+functions)
	cmd := exec.CommandContext(t.Context(), "go", "test", "-json", "-vet=off", ".")
	cmd.Dir = dir
	out, _ := cmd.Output() // some of these packages are meant to fail
	return write(level+".json", string(out))
}

func TestReport(t *testing.T) {
	if out, err := inRoot(t, "make", "bin/tools/gotestsum"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	good := events(t, "good", `func TestGood(t *testing.T) { t.Log("\"Action\":\"fail\"") }
		func TestSkipped(t *testing.T) { t.Skip("needs a GPU") }`)
	cutOff := filepath.Join(t.TempDir(), "cut.json")
	if err := os.WriteFile(cutOff, []byte(`{"Action":"start","Package":"example.com/cut"}`+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		name  string
		args  []string
		fails bool
		want  []string
		last  string
	}{
		{
			name: "skipped tests and left-out levels are named", args: []string{"--left-out=vm e2e", good},
			want: []string{"TestSkipped", "needs a GPU", "Slowest tests\nexample.com/good Test", "Slowest packages\nexample.com/good ", "FETTLE_LEAVE_OUT: vm e2e"},
			last: "1 passed, 0 failed, 1 skipped",
		},
		{
			name: "the first tier counts the reasons for skipping, and names the next tier", args: []string{"--next-tier", good},
			want: []string{" 1 needs a GPU\n", "make test-integration"},
			last: "1 passed, 0 failed, 1 skipped",
		},
		{
			name: "a failed test is shown with its output", fails: true,
			args: []string{good, events(t, "bad", `func TestBad(t *testing.T) { t.Run("a, \"b\"", func(t *testing.T) { t.Error("got 2, want 3") }) }`)},
			want: []string{"got 2, want 3", `FAIL example.com/bad TestBad/a,_\"b\"`},
			last: "1 passed, 2 failed, 1 skipped",
		},
		{
			name: "a package that does not compile fails", fails: true,
			args: []string{good, events(t, "broken", "func TestBroken(t *testing.T) { missing() }")},
			want: []string{"undefined: missing", "FAIL example.com/broken\n"},
			last: "1 passed, 1 failed, 1 skipped",
		},
		{
			name: "an interrupted run fails", fails: true, args: []string{good, cutOff},
			want: []string{"FAIL example.com/cut did not finish"},
			last: "1 passed, 1 failed, 1 skipped",
		},
		{
			name: "a level without a file fails", fails: true, args: []string{good, filepath.Join(t.TempDir(), "missing.json")},
			want: []string{"FAIL level missing ran no test"},
			last: "1 passed, 1 failed, 1 skipped",
		},
		{
			name: "a level without tests fails", fails: true, args: []string{good, events(t, "empty", "")},
			want: []string{"FAIL level empty ran no test"},
			last: "1 passed, 1 failed, 1 skipped",
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			out, err := inRoot(t, append([]string{"tools/test-report"}, tc.args...)...)
			if (err != nil) != tc.fails {
				t.Errorf("error %v, want failure: %t", err, tc.fails)
			}
			for _, want := range tc.want {
				if !strings.Contains(out, want) {
					t.Errorf("%q not found in:\n%s", want, out)
				}
			}
			if !strings.HasSuffix(out, "\n"+tc.last+"\n") {
				t.Errorf("the last line is not %q:\n%s", tc.last, out)
			}
		})
	}
}
