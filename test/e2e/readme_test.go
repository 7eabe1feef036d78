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
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// TestReadme runs the commands of the README and of the tutorials in order, in a fresh clone, against a real API server.
// Commands that change the reader's host run on a test machine.
func TestReadme(t *testing.T) {
	t.Parallel()
	tier.Root(t)
	root, err := controlplane.RepoRoot()
	must.NoError(t, err)
	text := readPage(t, "README.md") + readPage(t, "docs/getting-started.md") + readPage(t, "docs/host-changes.md")
	commands, config := readReadme(text)
	if len(commands) < 8 {
		t.Fatalf("found only %d commands: %v", len(commands), commands)
	}
	c := controlplane.ForTest(t, controlplane.Options{ControllerManager: true})
	work := t.TempDir()
	etc := filepath.Join(work, "etc")

	dir := filepath.Join(work, "fettle")
	must.NoError(t, exec.CommandContext(t.Context(), "git", "clone", root, dir).Run())
	var host *machines.Machine
	for _, command := range commands {
		if strings.Contains(command, "$REGISTRY") || strings.HasSuffix(command, "status --wait") { // test/e2e/cluster runs these on real nodes
			continue
		}
		if changesHost(command) && host == nil {
			host = machines.ForTest(t, machines.Options{Name: "reader", Binds: []machines.Bind{{Source: dir, Target: "/srv/fettle"}}})
		}
		t.Run(command, func(t *testing.T) {
			if strings.Contains(command, "nodeagent.yaml") { // the reader has created this file by now
				must.NoError(t, os.WriteFile(filepath.Join(etc, "nodeagent.yaml"), []byte(config), 0o644))
			}
			var out string
			var err error
			switch {
			case changesHost(command):
				out, err = host.Exec(t.Context(), "bash", "-euc", "cd /srv/fettle; "+command)
			case strings.Contains(command, "--replay"): // the recorded host is unhealthy
				out, err = shell(t.Context(), c, dir, "status=0; "+command+" || status=$?; ((status == 1))")
			default:
				out, err = shell(t.Context(), c, dir, strings.ReplaceAll(command, "/etc/fettle", etc))
			}
			if err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			t.Log(out)
			assertOutputMatches(t, out, documentedOutput(text, command))
			if command == "make run" {
				assertHostWasChecked(t, out)
			}
		})
	}
}

func TestMakeRunFailsOnAnInvalidConfiguration(t *testing.T) {
	t.Parallel()
	tier.BeyondCI(t)
	programs.Path(t, "nodeagent")
	out, code := startDemo(t, withoutPrivileges, "run", "FETTLE_PROFILE=no-such-profile").finish()
	if code == 0 || !strings.Contains(out, "no-such-profile") || strings.Contains(out, "That was this host") {
		t.Errorf("got status %d, want a failure that names the profile:\n%s", code, out)
	}
}

func assertHostWasChecked(t *testing.T, out string) {
	t.Helper()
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
}

// readPage returns the text of a file, whose path is relative to the repository.
func readPage(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../..", path))
	must.NoError(t, err)
	return string(text)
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
		if code != "..." {
			lines = append(lines, code)
		}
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
	must.NoError(t, err)
	var commands []string
	for _, page := range []string{"docs/install/manifests.md", "docs/install/uninstall.md"} {
		found, _ := readReadme(readPage(t, page))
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
