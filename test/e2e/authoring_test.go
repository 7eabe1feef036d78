package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
)

// author runs commands of the package guide on the test host. Everything but kubectl runs without root.
type author struct {
	*stack.Stack
	home string
	// adapt replaces the directory and the registry of the guide.
	adapt *strings.Replacer
}

func (a author) run(t *testing.T, command string) string {
	t.Helper()
	command = a.adapt.Replace(command)
	if strings.HasPrefix(command, "kubectl ") {
		out, err := shell(t.Context(), a.ControlPlane, a.home, command)
		if err != nil {
			t.Fatalf("%s: %v\n%s", command, err, out)
		}
		return out
	}
	const nobody = 65534
	cmd := exec.CommandContext(t.Context(), "bash", "-euc", command)
	cmd.Dir, cmd.Env = a.home, []string{"HOME=" + a.home, "TMPDIR=" + a.home, "PATH=" + a.home + ":/usr/bin:/bin"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
	return string(out)
}

// follow runs the commands of a section, and writes the files that it shows.
func (a author) follow(t *testing.T, page, heading string) {
	t.Helper()
	_, section, found := strings.Cut(page, "\n## "+heading+"\n")
	if !found {
		t.Fatalf("the guide has no section %q", heading)
	}
	section, _, _ = strings.Cut(section, "\n## ")
	for block := range strings.SplitSeq(section, "\n\n") {
		if shown, isFile := strings.CutPrefix(block, "    # /"); isFile {
			path, text, _ := strings.Cut(strings.ReplaceAll(shown, "\n    ", "\n"), "\n")
			a.run(t, "cat > /"+path+" <<'END'\n"+text+"\nEND")
			continue
		}
		commands, _ := readReadme(block)
		for _, command := range commands {
			a.run(t, command)
		}
	}
}

// TestPackageGuideFromInitToRollout follows docs/guides/writing-packages.md. TestPackageGuides in packaging/systemd follows
// its sections for a single host.
func TestPackageGuideFromInitToRollout(t *testing.T) {
	t.Parallel()
	s := stack.ForTest(t, stack.Options{Nodes: []string{"worker-1"}})
	images, err := stack.StartRegistry(t.Context())
	must.NoError(t, err)
	defer func() { must.NoError(t, images.Stop()) }()
	home := t.TempDir()
	must.NoError(t, os.Chmod(filepath.Dir(home), 0o711))
	must.NoError(t, os.Chmod(home, 0o777))
	programs.Copy(t, "nodeagent", home)
	a := author{s, home, strings.NewReplacer("/srv/", home+"/", "registry.example.com/", images.Repository(""))}
	onNode := func(script string) {
		t.Helper()
		_, err := s.Nodes[0].Machine.Exec(t.Context(), "sh", "-euc", script)
		must.NoError(t, err)
	}
	reports := func(kind, jsonPath, want string) {
		t.Helper()
		await.For(t, kind+" to report "+want, func(ctx context.Context) error {
			out, err := s.ControlPlane.Kubectl(ctx, "get", kind, "--output=jsonpath="+jsonPath)
			if err == nil && !strings.Contains(out, want) {
				err = fmt.Errorf("got %s", out)
			}
			return err
		})
	}

	page, err := os.ReadFile(s.Path("docs/guides/writing-packages.md"))
	must.NoError(t, err)
	for _, heading := range []string{"Create the package", "Publish the package", "Roll out the package"} {
		a.follow(t, string(page), heading)
	}
	onNode("grep 'Good morning' /run/greeting")
	reports("hostwork/worker-1", "{.status.work[*].packages[*].digest}", strings.TrimSpace(a.run(t, "cat /srv/greeter.digest")))

	// An artifact rolls out like an image. This one cannot be uninstalled, not even by a deletion.
	a.run(t, `nodeagent package init firmware --image registry.example.com/firmware
		echo 'echo applied >> /run/firmware' >> firmware/skyhook_dir/apply.sh
		nodeagent package push firmware registry.example.com/firmware --artifact --uninstall unsupported`)
	a.run(t, "kubectl apply -f firmware/nodewright.yaml")
	reports("nodewright/firmware", "{.status.completeNodes}", "1/1")
	a.run(t, "kubectl delete nodewright/firmware --wait=false")
	reports("hostwork/worker-1", "{.status.work[*].packages[*].reason}", "UninstallUnsupported")
	reports("nodewright/firmware", "{.status}", "declares uninstall unsupported")
	a.run(t, `kubectl patch nodewright/firmware --type=merge --patch='{"spec": {"packages": {"firmware": {"uninstall": {"enabled": false}}}}}'`)
	a.run(t, "kubectl wait nodewright/firmware --for=delete --timeout=2m")
	onNode(`grep Hello /var/lib/example-firmware/message; test "$(cat /run/firmware)" = applied`)
}
