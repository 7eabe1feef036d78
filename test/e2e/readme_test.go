package e2e

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// TestReadme runs the commands of the README and of the tutorials in order, in a fresh clone, against a real API server.
// Commands that change the reader's host run on a test machine.
func TestReadme(t *testing.T) {
	t.Parallel()
	tier.Root(t)
	root, err := controlplane.RepoRoot()
	must(t, err)
	text, err := os.ReadFile(filepath.Join(root, "README.md"))
	must(t, err)
	text = append(text, readTutorials(t)...)
	commands, config := readReadme(string(text))
	if len(commands) < 8 {
		t.Fatalf("found only %d commands: %v", len(commands), commands)
	}
	c := controlplane.ForTest(t, controlplane.Options{ControllerManager: true})
	work := t.TempDir()
	etc := filepath.Join(work, "etc")

	// These are the only two differences between a reader's host and the test host.
	here := strings.NewReplacer(
		"https://github.com/fettle-dev/fettle", root+" fettle",
		"/etc/fettle", etc,
	)
	dir := work
	var host *machines.Machine
	for _, command := range commands {
		if command == "make run" { // its output format is checked below
			continue
		}
		if strings.HasPrefix(command, "helm ") { // test/e2e/cluster runs it on real nodes
			continue
		}
		if changesHost(command) && host == nil {
			host = machines.ForTest(t, machines.Options{Name: "reader", Binds: []machines.Bind{{Source: dir, Target: "/srv/fettle"}}})
		}
		t.Run(command, func(t *testing.T) {
			if strings.Contains(command, "nodeagent.yaml") { // the reader has created this file by now
				must(t, os.WriteFile(filepath.Join(etc, "nodeagent.yaml"), []byte(config), 0o644))
			}
			var out string
			var err error
			switch {
			case changesHost(command):
				out, err = host.Exec(t.Context(), "bash", "-euc", "cd /srv/fettle; "+command)
			default:
				out, err = shell(t.Context(), c, dir, here.Replace(command))
			}
			if err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			t.Log(out)
			if changesHost(command) {
				assertOutputMatches(t, out, documentedOutput(string(text), command))
			}
		})
		if strings.HasPrefix(command, "git clone") {
			dir = filepath.Join(work, "fettle")
		}
	}

	t.Run("make run", func(t *testing.T) {
		out, err := shell(t.Context(), c, dir, "make run")
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		for _, column := range []string{"CHECK", "CONDITION", "VERDICT", "REASON", "MESSAGE"} {
			if !strings.Contains(out, column) {
				t.Errorf("no column %s in\n%s", column, out)
			}
		}
		for _, check := range []string{"interfaces", "root-filesystem", "agent-config"} {
			if !strings.Contains(out, "\n"+check) {
				t.Errorf("no %q in\n%s", check, out)
			}
		}
		if !strings.Contains(out, "\nhealthy: ") && !strings.Contains(out, "\ndegraded: ") {
			t.Errorf("no summary in\n%s", out)
		}
	})
}

// readTutorials returns the text of the tutorials, in reading order.
func readTutorials(t *testing.T) string {
	t.Helper()
	var text strings.Builder
	for _, name := range []string{"getting-started.md", "host-changes.md"} {
		page, err := os.ReadFile(filepath.Join("../../docs", name))
		must(t, err)
		text.Write(page)
	}
	return text.String()
}

// changesHost reports whether the command changes the host or reads the result of such a change.
func changesHost(command string) bool {
	verb, _, _ := strings.Cut(strings.TrimPrefix(command, "bin/nodeagent "), " ")
	return slices.Contains([]string{"apply", "logs", "uninstall"}, verb)
}

// documentedOutput returns the output that a page shows for a command.
func documentedOutput(text, command string) (lines []string) {
	_, rest, _ := strings.Cut(text, "    $ "+command+"\n")
	for line := range strings.Lines(rest) {
		code, isCode := strings.CutPrefix(strings.TrimRight(line, "\n"), "    ")
		if !isCode || strings.HasPrefix(code, "$ ") {
			return lines
		}
		lines = append(lines, code)
	}
	return lines
}

// assertOutputMatches checks that a command printed the documented lines. It ignores timestamps and the intermediate
// states of a package, because polling can miss any state but the last.
func assertOutputMatches(t *testing.T, out string, shown []string) {
	t.Helper()
	times := regexp.MustCompile(`[0-9]{2}:[0-9]{2}:[0-9]{2}|[0-9]{4}-[0-9]{2}-[0-9]{2}`)
	progress := regexp.MustCompile(`^TIME \S+/\S+ \S+ `)
	out = times.ReplaceAllString(out, "TIME")
	last := map[string]string{} // by package
	for _, line := range shown {
		line = times.ReplaceAllString(line, "TIME")
		if of := progress.FindString(line); of != "" {
			last[of] = line
		} else if !strings.Contains(out, line+"\n") {
			t.Errorf("no %q in\n%s", line, out)
		}
	}
	for of, line := range last {
		if at := strings.LastIndex(out, of); at < 0 || !strings.HasPrefix(out[at:], line+"\n") {
			t.Errorf("the last line starting with %q is not %q in\n%s", of, line, out)
		}
	}
}

// TestPlainInstallAndUninstall runs the commands of the two pages in order.
func TestPlainInstallAndUninstall(t *testing.T) {
	t.Parallel()
	root, err := controlplane.RepoRoot()
	must(t, err)
	var commands []string
	for _, page := range []string{"docs/install/manifests.md", "docs/install/uninstall.md"} {
		text, err := os.ReadFile(filepath.Join(root, page))
		must(t, err)
		found, _ := readReadme(string(text))
		commands = append(commands, found...)
	}
	if len(commands) < 6 {
		t.Fatalf("found only %d commands: %v", len(commands), commands)
	}
	c := controlplane.ForTest(t, controlplane.Options{ControllerManager: true})
	for _, command := range commands {
		t.Run(command, func(t *testing.T) {
			out, err := shell(t.Context(), c, root, strings.Replace(command, "go run ./cmd/controller", programs.Path(t, "controller"), 1))
			if err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			t.Log(out)
		})
	}
}

// readReadme returns the commands that follow "$ " and the example configuration.
func readReadme(text string) (commands []string, config string) {
	inConfig := false
	for line := range strings.Lines(text) {
		code, isCode := strings.CutPrefix(strings.TrimRight(line, "\n"), "    ")
		command, isCommand := strings.CutPrefix(code, "$ ")
		switch {
		case isCode && isCommand:
			commands = append(commands, command)
		case isCode && code == "# /etc/fettle/nodeagent.yaml":
			inConfig = true
		case !isCode:
			inConfig = false
		case inConfig:
			config += code + "\n"
		}
	}
	return commands, config
}

func shell(ctx context.Context, c *controlplane.ControlPlane, dir, command string) (string, error) {
	cmd := exec.CommandContext(ctx, "bash", "-euc", command)
	cmd.Dir = dir
	// The test may run under make, but a reader's make does not.
	cmd.Env = programs.WithoutMake(os.Environ())
	cmd.Env = append(cmd.Env, "KUBECONFIG="+c.Kubeconfig(), "PATH="+c.BinDir()+":"+os.Getenv("PATH"))
	out, err := cmd.CombinedOutput()
	return string(out), err
}
