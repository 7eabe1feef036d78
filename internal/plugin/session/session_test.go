package session

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// parse returns a session with the flags, and what it writes to both streams.
func parse(t *testing.T, input string, flags ...string) (*Session, *strings.Builder) {
	t.Helper()
	out := &strings.Builder{}
	s, root := New(DefaultProgram, strings.NewReader(input), out, out), &cobra.Command{}
	s.AddFlags(root)
	if err := root.ParseFlags(flags); err != nil {
		t.Fatal(err)
	}
	return s, out
}

func TestConfirm(t *testing.T) {
	for _, test := range []struct {
		input, flag string
		want        string // in the error; empty for none
	}{
		{"y\n", "", ""}, {"YES", "", ""}, {"", "-y", ""}, {"", "--yes", ""}, {"", "--confirm", ""}, {"", "--dry-run", ""}, {"", "--dry-run=server", ""},
		{"\n", "", "canceled"}, {"yep\n", "", "canceled"}, {"", "", "add -y"}, {"", "--dry-run=none", "add -y"},
	} {
		s, _ := parse(t, test.input, strings.Fields(test.flag)...)
		if err := s.Confirm("This will retry."); (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("input %q, flag %q: %v", test.input, test.flag, err)
		}
	}
}

// These sessions only read their configuration. They send no request.
func TestNoFallbackToLocalhost(t *testing.T) {
	t.Setenv("KUBERNETES_SERVICE_HOST", "")
	const clusters = "clusters: [{name: a, cluster: {server: 'http://localhost:8080'}}]\ncontexts: [{name: a, context: {cluster: a}}, {name: b, context: {cluster: gone}}]\n"
	for content, configured := range map[string]bool{"": false, clusters: false, clusters + "current-context: b": false, clusters + "current-context: a": true} {
		path := filepath.Join(t.TempDir(), "config")
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		s, _ := parse(t, "", "--kubeconfig", path)
		if _, err := s.RESTConfig(); configured && err != nil || !configured && !errors.Is(err, errNoCluster) {
			t.Errorf("kubeconfig %q: %v", content, err)
		}
	}
}

func TestHintsSelectTheSameCluster(t *testing.T) {
	s, _ := parse(t, "", "--context", "my prod", "--token", "secret")
	if got, want := s.Hints().Plugin("retry", "a"), "kubectl fettle retry a '--context=my prod'"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestWarnAboutNamespace(t *testing.T) {
	for namespace, want := range map[string]bool{"": false, "fettle-system": false, "training": true} {
		s, _ := parse(t, "", "--namespace", namespace)
		var warnings strings.Builder
		s.ErrOut = &warnings
		if s.WarnAboutNamespace(); (warnings.Len() > 0) != want {
			t.Errorf("namespace %q: got warning %q", namespace, &warnings)
		}
	}
}

func TestColumnsAlignAndEscape(t *testing.T) {
	s, out := parse(t, "")
	s.Color = true
	table := NewColumns("NAME", "STATE", "NOTE")
	table.StyleOf = func(column int, _ string) Style { return map[int]Style{1: Red}[column] }
	table.Add("größer", "bad", "a\nb\x1b[2J", "dropped")
	table.Add("b", "")
	s.PrintColumns(table)
	want := "NAME     STATE   NOTE\ngrößer   \x1b[31mbad\x1b[0m     a b\\u001b[2J\nb        \x1b[31m-\x1b[0m       -\n"
	if out.String() != want {
		t.Errorf("got  %q\nwant %q", out, want)
	}
}
