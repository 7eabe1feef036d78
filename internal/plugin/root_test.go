package plugin

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/fettle-dev/fettle/internal/plugin/roles"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

// runOffline runs the plugin with a kubeconfig that has no cluster.
func runOffline(t *testing.T, binary, line string) (code int, stdout, stderr string) {
	t.Helper()
	kubeconfig := filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(kubeconfig, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("KUBECONFIG", kubeconfig)
	t.Setenv("KUBERNETES_SERVICE_HOST", "")
	var out, errOut strings.Builder
	code = Run(t.Context(), append([]string{binary}, strings.Fields(line)...), strings.NewReader(""), &out, &errOut)
	return code, out.String(), errOut.String()
}

func TestErrorsAreOneLineWithAnExitCode(t *testing.T) {
	for _, test := range []struct {
		line string
		code int
		want string
	}{
		{"status", 1, "no cluster is configured; set KUBECONFIG"},
		{"why a", 1, "no cluster is configured"},
		{"rollout status a --watch", 1, "no cluster is configured"},
		{"hosts --kubeconfig /does/not/exist", 1, "/does/not/exist"},
		{"statsu", 64, `unknown command "statsu" (similar: status); see: kubectl fettle --help`},
		{"rollout nope", 64, "see: kubectl fettle rollout --help"},
		{"status --nope", 64, "unknown flag: --nope; see: kubectl fettle status --help"},
		{"status -o xml", 64, "must be table, wide, json or yaml"},
		{"status --wait --timeout -1s", 64, "must not be negative"},
		{"hosts --by zone", 64, "--by must be reason"},
		{"hosts -l a==(", 64, "--selector"},
		{"why", 64, "see: kubectl fettle why --help"},
		{"why pod/a", 64, "neither a node nor nodewright/NAME"},
		{"wait nodewright/", 64, "neither a node nor nodewright/NAME"},
		{"reboot a --reason=r", 1, "no cluster is configured"},
		{"test a --reason=r --duration=5h", 64, "--duration must be from 1s to 4h"},
		{"reboot a --reason=r --duration=1m", 64, "unknown flag"},
		{"reboot a", 64, "--reason is required"},
		{"hold a --reason=" + strings.Repeat("x", 513), 64, "at most 512 characters"},
		{"reboot --reason=r --selector=", 64, "select the nodes by name, or with -l"},
		{"reboot a -l b=c --reason=r", 64, "only one way"},
		{"reboot maintenance/a --reason=r", 64, "must be nodes"},
		{"hold a --reason=r --expires=-1h", 64, "is not in the future"},
		{"cancel", 64, "or with --all"},
		{"cancel -l a==(", 64, "--selector"},
		{"release a --wait --timeout=-1s", 64, "must not be negative"},
		{"release a --timeout=1s", 64, "needs --wait"},
		{"repairs resume A/b", 64, "not the name of a RepairPolicy"},
		{"history a,b", 64, "not the name of a node"},
		{"rollout status node/a", 64, "not the name of a NodeWright"},
	} {
		code, stdout, stderr := runOffline(t, "kubectl-fettle", test.line)
		if code != test.code || stdout != "" || strings.Count(stderr, "\n") != 1 || !strings.Contains(stderr, test.want) {
			t.Errorf("%s: exit code %d, output %q, error %q; want %d and %q", test.line, code, stdout, stderr, test.code, test.want)
		}
	}
}

func TestBinaryNameSelectsTheProgram(t *testing.T) {
	for binary, want := range map[string]string{
		"/bin/kubectl-fettle": "kubectl fettle", "/bin/kubectl-nodewright": "kubectl nodewright", "kubectl-nodewright.exe": "kubectl nodewright", "renamed": "kubectl fettle",
	} {
		code, help, _ := runOffline(t, binary, "why --help")
		if code != 0 || !strings.Contains(help, want+" why gpu-17") || !strings.Contains(help, want+" options") || want != "kubectl fettle" && strings.Contains(help, "kubectl fettle") {
			t.Errorf("%s: exit code %d, help:\n%s", binary, code, help)
		}
	}
	if _, out, _ := runOffline(t, "kubectl_complete-fettle", "sta"); !strings.HasPrefix(out, "status\t") {
		t.Errorf("completion: %q", out)
	}
}

func TestVersionNeedsNoCluster(t *testing.T) {
	for line, want := range map[string]int{"version --client-only": 0, "version": 1} {
		if code, out, _ := runOffline(t, "kubectl-fettle", line); code != want || !strings.HasPrefix(out, "Plugin:") {
			t.Errorf("%s: exit code %d, output %q", line, code, out)
		}
	}
}

func TestEveryCommandHasAnExampleThatParses(t *testing.T) {
	newRoot := func() *cobra.Command {
		return New(session.New(session.DefaultProgram, strings.NewReader(""), nil, nil))
	}
	word := regexp.MustCompile(`("[^"]*"|\S)+`)
	var visit func(*cobra.Command)
	visit = func(cmd *cobra.Command) {
		if !cmd.HasSubCommands() && !cmd.Hidden && cmd.Example == "" {
			t.Errorf("%s has no example", cmd.CommandPath())
		}
		for line := range strings.Lines(cmd.Example) {
			_, call, found := strings.Cut(line, session.DefaultProgram+" ")
			if !found {
				continue
			}
			if end := strings.IndexAny(call, "|>&#"); end >= 0 {
				call = call[:end]
			}
			words := word.FindAllString(call, -1)
			for i := range words {
				words[i] = strings.ReplaceAll(words[i], `"`, "")
			}
			called, args, err := newRoot().Find(words)
			if err == nil {
				err = called.ParseFlags(args)
			}
			if err == nil {
				err = called.ValidateArgs(called.Flags().Args())
			}
			if err != nil {
				t.Errorf("%s: %v", strings.TrimSpace(line), err)
			}
		}
		for _, child := range cmd.Commands() {
			visit(child)
		}
	}
	visit(newRoot())
}

func TestEveryCommandHasARole(t *testing.T) {
	var visit func(*cobra.Command, []string)
	visit = func(cmd *cobra.Command, words []string) {
		if _, known := roles.OfPlugin(words...); !known && !cmd.HasSubCommands() {
			t.Errorf("package roles lacks the command %v", words)
		}
		for _, child := range cmd.Commands() {
			visit(child, slices.Concat(words, []string{child.Name()}))
		}
	}
	visit(New(session.New(session.DefaultProgram, strings.NewReader(""), nil, nil)), nil)
}
