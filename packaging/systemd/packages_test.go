package systemd_test

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/test/await"
)

// TestPackageGuides follows docs/guides/writing-packages.md to create, apply, change and uninstall a package on a machine with an
// agent. It also checks the plan that docs/guides/interrupts.md shows.
func TestPackageGuides(t *testing.T) {
	t.Parallel()
	f := newCheckoutHost(t)
	f.exec(t, "sh", "-c", "cd "+checkout+"; install -m 0755 bin/nodeagent bin/fettle-step /usr/bin/; install -m 0644 packaging/systemd/nodeagent.service /etc/systemd/system/; install -d /etc/fettle")
	f.exec(t, "systemctl", "start", "nodeagent.service")
	page := sections(t, "guides/writing-packages.md")
	for _, heading := range []string{"Create the package", "Apply the package", "Update the package"} {
		f.follow(t, page, heading)
	}
	t.Run("the scaffold runs as it is, and files keep their modes", f.runsScaffold)
	t.Run("a configuration change is deferred while its NodeWright is paused", f.defersConfigWhilePaused)
	f.follow(t, page, "Uninstall the package")

	f.follow(t, sections(t, "guides/host-packages.md"), "Preview the plan")
	t.Run("the plan of interrupts", func(t *testing.T) {
		page := sections(t, "guides/interrupts.md")
		f.follow(t, page, "Merged interrupts")
		got := f.exec(t, "nodeagent", "plan", "-f", "/srv/interrupts.yaml")
		if shown := documentedBlock(t, "guides/interrupts.md", "STEP "); !strings.Contains(got, shown) {
			t.Errorf("the page shows\n%s\nbut the output is\n%s", shown, got)
		}
	})
}

func (f *fixture) runsScaffold(t *testing.T) {
	const apply = "nodeagent apply -f nodewright.yaml --image fresh=. --wait\n"
	out := f.exec(t, "sh", "-euc", `mkdir /srv/fresh; cd /srv/fresh; nodeagent package init
		`+apply+`grep Hello /var/lib/example-fresh/message
		install -D -m 600 /dev/null root_dir/opt/key; mkdir -m 700 root_dir/opt/empty; mkdir -m 750 empty; ln -s skyhook_dir link
		echo 'stat --format="%A %N" empty link > /run/listed' >> skyhook_dir/apply.sh
		`+apply+`cat /run/listed; stat --format="%A %n" /opt/key /opt/empty
		rm root_dir/opt/key /opt/key
		`+apply+`test ! -e /opt/key
		nodeagent uninstall fresh --wait; test ! -e /var/lib/example-fresh`)
	containsAll(t, out, "Hello from fresh", "drwxr-x--- 'empty'", "'link' -> 'skyhook_dir'", "-rw------- /opt/key", "drwx------ /opt/empty")
}

func (f *fixture) defersConfigWhilePaused(t *testing.T) {
	const apply = `nodeagent apply -f - --image greeter=/srv/greeter < `
	f.exec(t, "sh", "-euc", `cd /srv
		sed 's/evening/night/' greeter/nodewright.yaml > resumed.yaml
		sed 's/^metadata:/&\n  annotations: {nodewright.nvidia.com\/pause: "true"}/' resumed.yaml > paused.yaml
		`+apply+`paused.yaml`)
	await.Within(time.Minute).Until(t, "the change is deferred", func(ctx context.Context) bool {
		out, err := f.Exec(ctx, "nodeagent", "status", "--output=json")
		return err == nil && strings.Contains(out, "the new configMap is deferred while the NodeWright is paused")
	})
	if got := f.exec(t, "cat", "/run/greeting"); !strings.Contains(got, "evening") {
		t.Errorf("the applied greeting is %q", got)
	}
	containsAll(t, f.exec(t, "nodeagent", "plan"), "greeter: greeter: the new configMap is deferred while the NodeWright is paused", "Paused")
	f.exec(t, "sh", "-euc", strings.Replace(apply, " -f -", " --wait -f -", 1)+"/srv/resumed.yaml")
	if got := f.exec(t, "cat", "/run/greeting"); !strings.Contains(got, "night") {
		t.Errorf("the applied greeting is %q", got)
	}
}

// documentedBlock returns the code block of a page that begins with start.
func documentedBlock(t *testing.T, page, start string) string {
	t.Helper()
	var block []string
	for line := range strings.Lines(read(t, "../../docs/"+page)) {
		code, isCode := strings.CutPrefix(strings.TrimRight(line, "\n"), "    ")
		switch {
		case isCode && (len(block) > 0 || strings.HasPrefix(code, start)):
			block = append(block, code)
		case len(block) > 0:
			return strings.Join(block, "\n")
		}
	}
	t.Fatalf("%s has no code block that starts with %q", page, start)
	return ""
}

// TestPackageFormatListsEveryVariable checks that docs/reference/package-format.md lists every mode and every environment variable of
// a step.
func TestPackageFormatListsEveryVariable(t *testing.T) {
	page := read(t, "../../docs/reference/package-format.md")
	env := (&format.Package{}).Environment(format.Upgrade, format.Step{}, format.StepContext{})
	for _, name := range slices.Sorted(maps.Keys(env)) {
		if !strings.Contains(page, "`"+name+"`") {
			t.Errorf("docs/reference/package-format.md does not name %s", name)
		}
	}
	for _, mode := range format.Modes {
		if !strings.Contains(page, "`"+string(mode)+"`") {
			t.Errorf("docs/reference/package-format.md does not name the mode %s", mode)
		}
	}
}
