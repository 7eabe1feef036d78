package systemd_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/port"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// checkout is the path of the reader's clone of the repository, with the output of `make build`.
const checkout = "/srv/fettle"

func checkoutFor(t *testing.T) []machines.Bind {
	t.Helper()
	unit, err := filepath.Abs("nodeagent.service")
	if err != nil {
		t.Fatal(err)
	}
	return []machines.Bind{
		{Source: programs.Path(t, "nodeagent"), Target: checkout + "/bin/nodeagent"},
		{Source: programs.Path(t, "fettle-step"), Target: checkout + "/bin/fettle-step"},
		{Source: unit, Target: checkout + "/packaging/systemd/nodeagent.service"},
	}
}

// section is the list of steps under one heading of a page.
type section []step

// step is a command to run or a file to write. A page shows a file's content below a comment with its path.
type step struct{ command, path, text string }

// sections parses a page and returns its sections by heading.
func sections(t *testing.T, page string) map[string]section {
	t.Helper()
	found := map[string]section{}
	heading, inFile := "", false
	for line := range strings.Lines(read(t, "../../docs/"+page)) {
		line = strings.TrimRight(line, "\n")
		if title, ok := strings.CutPrefix(line, "## "); ok {
			heading = title
		}
		s := found[heading]
		code, isCode := strings.CutPrefix(line, "    ")
		command, isCommand := strings.CutPrefix(code, "$ ")
		path, isPath := pathOf(code)
		switch {
		case isCode && isCommand:
			s = append(s, step{command: command})
		case isCode && isPath:
			s = append(s, step{path: path})
			inFile = true
		case !isCode:
			inFile = false
		case inFile:
			s[len(s)-1].text += code + "\n"
		}
		found[heading] = s
	}
	return found
}

// pathOf returns the path if the line of code is the comment that starts a file.
func pathOf(code string) (path string, ok bool) {
	path, ok = strings.CutPrefix(code, "# ")
	return path, ok && (strings.HasPrefix(path, "/etc/") || strings.HasPrefix(path, "/srv/"))
}

// file returns the content that the section shows for a file.
func (s section) file(t *testing.T, path string) string {
	t.Helper()
	for _, step := range s {
		if step.path == path {
			return step.text
		}
	}
	t.Fatalf("the page shows no %s", path)
	return ""
}

// follow runs the steps of a section as a reader would: in order and as root in the checkout. kubectl runs on the test
// host with an admin kubeconfig, and `nodeagent status` is retried until it succeeds. replace has pairs of old and new
// strings that adapt the page to the test.
func (f *fixture) follow(t *testing.T, page map[string]section, heading string, replace ...string) {
	t.Helper()
	if len(page[heading]) == 0 {
		t.Fatalf("the page has no steps under %q", heading)
	}
	replacer := strings.NewReplacer(replace...)
	for _, s := range page[heading] {
		command := replacer.Replace(s.command)
		switch {
		case s.path != "":
			f.edit(t, s.path, replacer.Replace(s.text))
		case strings.HasPrefix(command, "nodeagent status"):
			await.Within(time.Minute).Until(t, command+" succeeds", func(ctx context.Context) bool {
				_, err := f.Exec(ctx, "bash", "-euc", command)
				return err == nil
			})
		default:
			if out, err := f.shell(t.Context(), command); err != nil {
				t.Fatalf("%s: %v\n%s", command, err, out)
			}
		}
	}
}

// edit writes a file as an editor does: the directory must exist.
func (f *fixture) edit(t *testing.T, path, text string) {
	t.Helper()
	if out, err := f.Exec(t.Context(), "sh", "-c", `printf %s "$2" > "$1"`, "sh", path, text); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

func (f *fixture) shell(ctx context.Context, command string) (string, error) {
	if !strings.HasPrefix(command, "kubectl ") {
		return f.Exec(ctx, "bash", "-euc", "cd "+checkout+"; "+command)
	}
	plugin, err := programs.Find("kubectl-fettle")
	if err != nil {
		return "", err
	}
	cmd := exec.CommandContext(ctx, "bash", "-euc", command)
	cmd.Env = append(os.Environ(), "KUBECONFIG="+f.cluster.Kubeconfig(), "PATH="+f.cluster.BinDir()+":"+filepath.Dir(plugin)+":"+os.Getenv("PATH"))
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// curl is a wrapper for the test host's curl and its libraries, because the machine has none.
const curl = `#!/bin/sh
exec /srv/usr/lib*/ld-linux-*.so.* --library-path "/srv/usr/lib/$(uname -m)-linux-gnu" /srv/usr/bin/curl "$@"
`

func TestStandaloneGuides(t *testing.T) {
	tier.Root(t)
	t.Parallel()
	p, err := port.Reserve(port.ReuseAddress)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Release)
	page := sections(t, "install/standalone.md")
	f := &fixture{Machine: machines.ForTest(t, machines.Options{
		Name:  "reader",
		Binds: append(checkoutFor(t), machines.Bind{Source: "/usr", Target: "/srv/usr"}),
		Files: []machines.File{{Path: "/usr/local/bin/curl", Mode: 0o755, Text: curl}},
	})}
	for _, heading := range []string{"Install", "Status and metrics", "Logs"} {
		f.follow(t, page, heading, ":9190", ":"+p.String())
	}
	t.Run("troubleshooting", func(t *testing.T) {
		page := sections(t, "operations/troubleshooting.md")
		for _, heading := range []string{"", "A check has an unexpected result", "The configuration is not applied"} {
			f.follow(t, page, heading)
		}
	})
	for _, heading := range []string{"Change the configuration", "Uninstall"} {
		f.follow(t, page, heading)
	}
	if out, err := f.Exec(t.Context(), "sh", "-c", "ls -d /usr/bin/nodeagent /etc/systemd/system/*/nodeagent.service /etc/fettle /var/lib/fettle /run/fettle 2>/dev/null"); err == nil {
		t.Errorf("files were not removed: %s", out)
	}
}

func TestBareMetalGuide(t *testing.T) {
	t.Parallel()
	const node = "gpu-17"
	f := &fixture{}
	f.join(t, node)
	kubeconfig, err := f.shell(t.Context(), "kubectl fettle join "+node+" 2>/dev/null")
	if err != nil {
		t.Fatal(err)
	}
	dist := t.TempDir()
	buildDeb(t, dist, "1.0.0")
	page := sections(t, "install/systemd.md")
	f.Machine = machines.ForTest(t, machines.Options{Name: node, Binds: []machines.Bind{{Source: dist, Target: checkout + "/dist"}}})
	shown := page["Create a token"].file(t, "/etc/fettle/kubeconfig")
	for _, heading := range []string{"Install", "Create a token", "Join the cluster", "Verify", "Upgrade", "Uninstall"} {
		f.follow(t, page, heading, shown, kubeconfig)
		if heading == "Create a token" {
			if got := f.exec(t, "stat", "--format=%a %U", "/etc/fettle/kubeconfig"); got != "600 root" {
				t.Errorf("the kubeconfig has mode and owner %s, want 600 root", got)
			}
		}
	}
	if got, err := f.shell(t.Context(), `kubectl get node `+node+` --output=jsonpath='{.status.conditions[*].type}'`); err != nil || strings.Contains(got, "fettle.dev/") {
		t.Errorf("after the removal the node has conditions %s, %v", got, err)
	}
}
