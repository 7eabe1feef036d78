package command

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/text"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// named returns the manifest gpu under another name.
func named(name string) string { return strings.Replace(gpu, "name: gpu", "name: "+name, 1) }

func TestPlanReadsEveryFile(t *testing.T) {
	root, flags := planHost(t, map[string]string{"a.yaml": named("a"), "b.yaml": named("b"), "dir/empty.yaml": "---\n", "dir/sub/c.yml": named("c")})
	out, stderr, code := run(t, append([]string{"plan", "-f", root + "/a.yaml", "-f", root + "/b.yaml", "-Rf", root + "/dir"}, flags...)...)
	if code != 0 {
		t.Errorf("exit status %d: %s", code, stderr)
	}
	containsAll(t, out, "/a.yaml", "/b.yaml", "/c.yml", "6 steps")
}

func TestApplyReadsEveryFile(t *testing.T) {
	p := newPlanFixture(t, nil)
	other := filepath.Join(t.TempDir(), "other.yaml")
	for content, want := range map[string]string{gpu: "NodeWright gpu is defined in both", "kind: x\n": "other.yaml:1: "} {
		p.write(t, other, content)
		if _, stderr, code := p.run(t, "apply", "-f", p.file, "-f", other); code != 2 || !strings.Contains(stderr, want) || len(names(t, p.dir)) > 0 {
			t.Errorf("exit status %d, plan %q: %s", code, names(t, p.dir), stderr)
		}
	}
	p.write(t, other, named("net\n  annotations: {nodewright.nvidia.com/pause: 'True'}"))
	_, stderr, code := p.run(t, "apply", "-f", p.file, "-f", filepath.Dir(other))
	if code != 0 || !slices.Equal(names(t, p.dir), []string{"gpu.yaml", "net.yaml"}) {
		t.Errorf("exit status %d, plan %q", code, names(t, p.dir))
	}
	containsAll(t, stderr, `warning: NodeWright net: metadata.annotations[nodewright.nvidia.com/pause] is "True"`)
}

func TestPlanReportsLikelyMistakes(t *testing.T) {
	for _, tc := range []struct {
		content, want string
		code          int
	}{
		{named("a\n  annotations: {nodewright.nvidia.com/pause: 'True'}"), `nodewright.nvidia.com/pause] is "True" and has no effect`, 0},
		{gpu + "      resources: {cpuRequest: 1, cpuLimit: 1, memoryRequest: 512m, memoryLimit: 512m}\n", "memoryLimit is 512m", 0},
		{gpu + "      env: [{name: A, value: $(KUBERNETES_SERVICE_PORT)}]\n", "uses $(KUBERNETES_SERVICE_PORT)", 0},
		{gpu + "      interrupt: {type: service, services: ['cron, dbus']}\n", "must be the name of one systemd unit", 1},
		{gpu + "      interrupt: {type: service, services: ['contianerd*']}\n", "must be the name of one systemd unit", 1},
	} {
		root, flags := planHost(t, map[string]string{"nw.yaml": tc.content})
		if out, stderr, code := run(t, append([]string{"plan", "-f", root + "/nw.yaml"}, flags...)...); code != tc.code || !strings.Contains(out, tc.want) {
			t.Errorf("exit status %d, no %q in\n%s%s", code, tc.want, out, stderr)
		}
	}
}

func TestConfigWarnsOfMillibytes(t *testing.T) {
	file := hostRoot(t, map[string]string{"f.yaml": "work: {defaults: {memoryLimit: 512m}}\n---\n"}) + "/f.yaml"
	for _, args := range [][]string{{"validate", file}, {"validate", "--config", file}, {"print", "--config", file}} {
		if _, stderr, code := run(t, append([]string{"config"}, args...)...); code != 0 || !strings.Contains(stderr, "warning: work.defaults.memoryLimit is 512m") {
			t.Errorf("%q: exit status %d: %s", args, code, stderr)
		}
	}
}

// setEnvFile gives the commands of a test a file of variables, and returns its path.
func setEnvFile(t *testing.T, content string) string {
	t.Helper()
	path := hostRoot(t, map[string]string{"nodeagent.env": content}) + "/nodeagent.env"
	t.Setenv("FETTLE_ENV_FILE", path)
	return path
}

func TestCommandsReadTheEnvFile(t *testing.T) {
	_, socket := serveWork(t, workWith(stateComplete, tuningDone))
	t.Setenv("TEST_PROXY", "") // restores the variable afterwards
	os.Unsetenv("TEST_PROXY")
	path := setEnvFile(t, "FETTLE_WORK_DISABLED=true\nTEST_PROXY=proxy\nFETTLE_CONFIG=/dev/null\nFETTLE_ENDPOINTS_SOCKET="+strings.TrimPrefix(socket, "--socket=")+"\n")
	out, _, _ := run(t, "config", "print")
	containsAll(t, out, "disabled: true # environment FETTLE_WORK_DISABLED in "+path+":1\n")
	out, _, _ = run(t, "config", "print", "-o", "json")
	containsAll(t, out, `"place": "FETTLE_WORK_DISABLED",`, `"file": "`+path+`:1"`)
	if _, stderr, code := run(t, "recheck"); code != 0 {
		t.Errorf("recheck did not find the socket: %s", stderr)
	}
	if got := os.Getenv("TEST_PROXY"); got != "proxy" {
		t.Errorf("TEST_PROXY is %q", got)
	}
}

func TestApplyIsRejectedIfWorkIsDisabled(t *testing.T) {
	for content, want := range map[string]string{"FETTLE_WORK_DISABLED=true\n": "work.disabled is set", "export FETTLE_WORK_DISABLED=true\n": `starts with "export"`} {
		for _, states := range [][]api.Work{nil, {workWith("in_progress")}} {
			p := newPlanFixture(t, nil, states...)
			setEnvFile(t, content)
			if _, stderr, code := p.run(t, "apply", "-f", p.file); code != 2 || !strings.Contains(stderr, want) || len(names(t, p.dir)) > 0 {
				t.Errorf("exit status %d, plan %q: %s", code, names(t, p.dir), stderr)
			}
		}
	}
}

func TestMissingStepBinaryIsReported(t *testing.T) {
	p := newPlanFixture(t, nil)
	t.Setenv("FETTLE_WORK_STEP_PROGRAM", filepath.Join(t.TempDir(), "fettle-step"))
	t.Setenv("FETTLE_HOST_ROOT", hostRoot(t, nil))
	if _, stderr, code := p.run(t, "apply", "--wait", "-f", p.file); code != 2 || !strings.Contains(stderr, "fettle-step") || len(names(t, p.dir)) > 0 {
		t.Errorf("apply: exit status %d: %s", code, stderr)
	}
	out, _, _ := run(t, append([]string{"preflight"}, p.flags[1:]...)...)
	containsAll(t, squeezed(out), "\nfettle-step no missing ")
}

// hostile sets a terminal's title, clears its screen, and reverses the text after it.
const hostile = "\x1b]0;title\a\u009b2J\r\u202e\x7f"

func expectEscaped(t *testing.T, output string) {
	t.Helper()
	if strings.ContainsAny(output, "\x1b\a\u009b\r\u202e\x7f") || !strings.Contains(output, "title") {
		t.Errorf("got %q", output)
	}
}

func TestControlCharactersAreEscaped(t *testing.T) {
	root, flags := planHost(t, map[string]string{hostile + ".yaml": gpu})
	file := filepath.Join(root, hostile+".yaml")
	out, _, _ := run(t, append([]string{"plan", "-f", file}, flags...)...)
	expectEscaped(t, out)
	_, stderr, _ := run(t, append([]string{"plan", "-f", file + ".missing"}, flags...)...)
	expectEscaped(t, stderr)

	out, _, _ = run(t, append([]string{"plan", "-f", file, "-o", "json"}, flags...)...)
	expectEscaped(t, out)
	var got plannedHost
	if err := json.Unmarshal([]byte(out), &got); err != nil || got.NodeWrights[0].File != file {
		t.Errorf("the JSON lost the file name: %v\n%s", err, out)
	}
}

func TestStepOutputIsEscaped(t *testing.T) {
	failed := tuningFailed
	failed.Message += hostile
	p := newPlanFixture(t, nil, workWith("erroring", failed))
	out, stderr, _ := p.run(t, "apply", "--wait", "-f", p.file)
	expectEscaped(t, out+stderr)
}

func TestEscapedYAMLKeepsItsValues(t *testing.T) {
	for _, value := range []string{hostile, "title \u202e"} {
		var status, check bytes.Buffer
		if err := writeStatusYAML(text.NewWriter(&status), statusResult{Agent: api.Agent{Node: value}}); err != nil {
			t.Fatal(err)
		}
		if err := writeYAML(text.NewWriter(&check), checkReport{Node: value}); err != nil {
			t.Fatal(err)
		}
		var got struct {
			Node  string
			Agent struct{ Node string }
		}
		for _, out := range []*bytes.Buffer{&status, &check} {
			expectEscaped(t, out.String())
			if err := yaml.Unmarshal(out.Bytes(), &got); err != nil {
				t.Fatal(err)
			}
		}
		if got.Node != value || got.Agent.Node != value {
			t.Errorf("got %q, want %q", got, value)
		}
	}
}

// The table of a terminal is written past the filter, because it moves the cursor.
func TestProgressTableEscapesMessages(t *testing.T) {
	w := workWith("in_progress", tuningStarted)
	expectEscaped(t, strings.Join(tableLines(w, []target{{NodeWright: "gpu"}}, hostile, tuningStarted.Since, 200, 24), "\n"))
}

func TestSignalsEndACommandThatWaitsForInput(t *testing.T) {
	tier.Integration(t) // builds the binaries
	for _, tc := range []struct {
		command string
		signal  syscall.Signal
	}{
		{"nodeagent plan --config=/dev/null -f -", syscall.SIGINT},
		{"nodeagent apply -f /dev/stdin", syscall.SIGTERM},
		{"nodeagent config validate -", syscall.SIGINT},
		{"controller validate -f -", syscall.SIGTERM},
	} {
		args := strings.Fields(tc.command)
		cmd := exec.CommandContext(t.Context(), programs.Path(t, args[0]), args[1:]...)
		stdin, err := cmd.StdinPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		// This is more than a pipe holds, so the command is reading when the write returns.
		if _, err := stdin.Write(bytes.Repeat([]byte("\n"), 128<<10)); err != nil {
			t.Fatal(err)
		}
		if err := cmd.Process.Signal(tc.signal); err != nil {
			t.Fatal(err)
		}
		ended := make(chan error, 1)
		go func() { ended <- cmd.Wait() }()
		await.That(t, tc.command+" has exited", func() bool { return len(ended) > 0 })
		<-ended
		if code := cmd.ProcessState.ExitCode(); code != 128+int(tc.signal) {
			t.Errorf("%s: exit status %d", tc.command, code)
		}
	}
}

func TestProgramsWarnOfRepeatedFlagsAndEscapeErrors(t *testing.T) {
	tier.Integration(t) // builds the binaries
	for _, args := range [][]string{
		{"nodeagent", "plan", "--config=/dev/null", "-o", "json", "-o", "wide", "-f", hostile},
		{"controller", "validate", "-R", "--recursive=false", "-f", hostile},
	} {
		out, _ := exec.CommandContext(t.Context(), programs.Path(t, args[0]), args[1:]...).CombinedOutput()
		expectEscaped(t, string(out))
		containsAll(t, string(out), "is given more than once; only its last value is used")
	}
}
