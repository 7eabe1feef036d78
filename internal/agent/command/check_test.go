package command

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// run executes the command line as the process would.
func run(t *testing.T, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	var out, errs bytes.Buffer
	root := NewRoot()
	root.SetArgs(args)
	root.SetOut(&out)
	root.SetErr(&errs)
	code = execute(t.Context(), root)
	return out.String(), errs.String(), code
}

// hostRoot creates a host root with the given files. Files under opt/cni/bin/ are executable.
func hostRoot(t *testing.T, files map[string]string) string {
	t.Helper()
	root := t.TempDir()
	if err := os.Mkdir(filepath.Join(root, "etc"), 0o755); err != nil {
		t.Fatal(err)
	}
	for name, content := range files {
		path, mode := filepath.Join(root, name), os.FileMode(0o644)
		if strings.HasPrefix(name, "opt/cni/bin/") {
			mode = 0o755
		}
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(content), mode); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

// configFile writes a configuration whose verdicts do not depend on the free space of the test host.
func configFile(t *testing.T, more string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "nodeagent.yaml")
	content := `nodeName: worker-1
checks:
- name: root-filesystem
  spaceDegradedPercent: 0
  spaceFatalPercent: 0
  inodesDegradedPercent: 0
  inodesFatalPercent: 0
` + more
	for _, k := range catalogue.Kinds() { // the other checks read the test host, regardless of the host root
		if !k.Template && !slices.Contains([]string{"cni-config", "service-proxy", "root-filesystem"}, k.Name) {
			content += "- name: " + k.Name + "\n  disabled: true\n"
		}
	}
	if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

func bridge(t *testing.T) map[string]string {
	t.Helper()
	return map[string]string{
		"etc/cni/net.d/10-bridge.conflist": `{"name": "podnet", "plugins": [{"type": "bridge", "ipam": {"type": "host-local"}}]}`,
		"opt/cni/bin/bridge":               "\x7fELF",
		"opt/cni/bin/host-local":           "\x7fELF",
	}
}

// On a host where nothing hangs, no check waits. Time spent waiting for a CPU is subtracted, because it depends on
// other load.
func TestCheckFinishesInTwoSeconds(t *testing.T) {
	t.Setenv("KUBERNETES_SERVICE_HOST", "")
	config := filepath.Join(t.TempDir(), "nodeagent.yaml")
	if err := os.WriteFile(config, []byte("nodeName: worker-1\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	for range 3 {
		started, queued := time.Now(), runQueueTime(t)
		stdout, stderr, code := run(t, "check", "-o", "json", "--config", config)
		if code > 2 || !strings.Contains(stdout, `"kernel-log"`) {
			t.Fatalf("status %d, %s%s", code, stdout, stderr)
		}
		took, queued := time.Since(started), runQueueTime(t)-queued
		t.Logf("took %v, with %v waiting for a CPU", took, queued)
		if took-queued < 2*time.Second {
			return
		}
	}
	t.Error("the check took longer than two seconds")
}

// runQueueTime returns the total time that the threads of this process have waited for a CPU.
func runQueueTime(t *testing.T) (total time.Duration) {
	t.Helper()
	threads, err := filepath.Glob("/proc/self/task/*/schedstat")
	if err != nil {
		t.Fatal(err)
	}
	for _, thread := range threads {
		content, _ := os.ReadFile(thread) // threads that have exited are skipped
		var ran, waited int64             // in nanoseconds
		if _, err := fmt.Sscan(string(content), &ran, &waited); err == nil {
			total += time.Duration(waited)
		}
	}
	return total
}

func TestCheckTable(t *testing.T) {
	t.Setenv("KUBERNETES_SERVICE_HOST", "")
	broken := bridge(t)
	delete(broken, "opt/cni/bin/bridge")
	for _, tc := range []struct {
		name  string
		files map[string]string
		more  string
		args  []string
		code  int
		want  string
	}{
		{name: "healthy", files: bridge(t), want: `
CHECK            CONDITION                VERDICT  REASON  MESSAGE
cni-config       fettle.dev/NetworkReady  ok       OK      network "podnet" in /etc/cni/net.d/10-bridge.conflist has all its plugins
root-filesystem  fettle.dev/StorageReady  ok       OK      / is writable and has free space and inodes

healthy: 2 ok, 1 not applicable (-o wide shows them)
`},
		{name: "healthy, all checks", files: bridge(t), args: []string{"-o", "wide"}, want: `
CHECK            CONDITION                VERDICT        REASON         MESSAGE
cni-config       fettle.dev/NetworkReady  ok             OK             network "podnet" in /etc/cni/net.d/10-bridge.conflist has all its plugins
service-proxy    fettle.dev/NetworkReady  notApplicable  NotApplicable  no service address is set in the configuration or the environment
root-filesystem  fettle.dev/StorageReady  ok             OK             / is writable and has free space and inodes

healthy: 2 ok, 1 not applicable
`},
		{name: "named check", files: bridge(t), args: []string{"service-proxy"}, want: `
CHECK          CONDITION                VERDICT        REASON         MESSAGE
service-proxy  fettle.dev/NetworkReady  notApplicable  NotApplicable  no service address is set in the configuration or the environment

healthy: 1 not applicable
`},
		{name: "unhealthy", files: broken, code: 1, want: `
CHECK            CONDITION                VERDICT  REASON            MESSAGE
cni-config       fettle.dev/NetworkReady  fatal    CNIPluginMissing  /etc/cni/net.d/10-bridge.conflist needs bridge, not found in /opt/cni/bin, /usr/lib/cni
root-filesystem  fettle.dev/StorageReady  ok       OK                / is writable and has free space and inodes

unhealthy: 1 fatal, 1 ok, 1 not applicable (-o wide shows them)
`},
		{name: "nothing applies", more: "  disabled: true\n", want: `
CHECK  CONDITION  VERDICT  REASON  MESSAGE

healthy: 2 not applicable (-o wide shows them)
`},
		{name: "check without a result", more: "  path: /missing\n", code: 2, want: `
CHECK            CONDITION                VERDICT  REASON                MESSAGE
root-filesystem  fettle.dev/StorageReady  unknown  FilesystemUnreadable  stat /missing: no such file or directory

unknown: 1 unknown, 2 not applicable (-o wide shows them)
`},
		{name: "fatal takes precedence over unknown", files: broken, more: "  path: /missing\n- name: service-proxy\n  disabled: true\n", code: 1, want: `
CHECK            CONDITION                VERDICT  REASON                MESSAGE
cni-config       fettle.dev/NetworkReady  fatal    CNIPluginMissing      /etc/cni/net.d/10-bridge.conflist needs bridge, not found in /opt/cni/bin, /usr/lib/cni
root-filesystem  fettle.dev/StorageReady  unknown  FilesystemUnreadable  stat /missing: no such file or directory

unhealthy: 1 fatal, 1 unknown
`},
		// The threshold is larger than any disk.
		{name: "degraded is healthy for the exit status", more: "  spaceDegradedBytes: 1048576Ti\n- name: service-proxy\n  disabled: true\n- name: cni-config\n  disabled: true\n", want: `
CHECK            CONDITION                VERDICT   REASON    MESSAGE
root-filesystem  fettle.dev/StorageReady  degraded  SpaceLow  /: less than 1048576Ti of space is free

degraded: 1 degraded
`},
	} {
		t.Run(tc.name, func(t *testing.T) {
			stdout, stderr, code := run(t, append([]string{"check", "--host-root", hostRoot(t, tc.files), "--config", configFile(t, tc.more)}, tc.args...)...)
			wantStderr := ""
			if os.Geteuid() != 0 && strings.Contains(tc.want, " unknown ") {
				wantStderr = "nodeagent: some checks have no result, and may need root; run nodeagent check with sudo\n"
			}
			if code != tc.code || stderr != wantStderr {
				t.Errorf("exit status %d, want %d; stderr %q", code, tc.code, stderr)
			}
			if want := strings.TrimPrefix(tc.want, "\n"); stdout != want {
				t.Errorf("got\n%s\nwant\n%s", stdout, want)
			}
		})
	}
}

func TestCheckJSONAndYAMLMatch(t *testing.T) {
	t.Setenv("KUBERNETES_SERVICE_HOST", "")
	broken := bridge(t)
	broken["etc/cni/net.d/10-bridge.conflist"] = ""
	root, config := hostRoot(t, broken), configFile(t, "")
	want := `{
  "node": "worker-1",
  "time": "TIME",
  "status": "Unhealthy",
  "counts": {
    "ok": 1,
    "degraded": 0,
    "fatal": 1,
    "unknown": 0,
    "notApplicable": 1
  },
  "checks": [
    {
      "name": "cni-config",
      "condition": "fettle.dev/NetworkReady",
      "verdict": "fatal",
      "reason": "CNIConfigInvalid",
      "message": "/etc/cni/net.d/10-bridge.conflist: the file is empty",
      "subjects": [
        "/etc/cni/net.d/10-bridge.conflist"
      ],
      "class": "NotHardware"
    },
    {
      "name": "service-proxy",
      "condition": "fettle.dev/NetworkReady",
      "verdict": "notApplicable",
      "reason": "NotApplicable",
      "message": "no service address is set in the configuration or the environment"
    },
    {
      "name": "root-filesystem",
      "condition": "fettle.dev/StorageReady",
      "verdict": "ok",
      "reason": "OK",
      "message": "/ is writable and has free space and inodes"
    }
  ],
  "conditions": [
    {
      "type": "fettle.dev/Healthy",
      "status": "False",
      "reason": "CNIConfigInvalid",
      "message": "cni-config (CNIConfigInvalid)"
    },
    {
      "type": "fettle.dev/NetworkReady",
      "status": "False",
      "reason": "CNIConfigInvalid",
      "message": "cni-config: /etc/cni/net.d/10-bridge.conflist: the file is empty"
    },
    {
      "type": "fettle.dev/NoServiceNeeded",
      "status": "True",
      "reason": "OK",
      "message": "no check reports a fault of this kind"
    },
    {
      "type": "fettle.dev/StorageReady",
      "status": "True",
      "reason": "OK",
      "message": "passing: root-filesystem"
    }
  ]
}
`
	asJSON, _, code := run(t, "check", "--host-root", root, "--config", config, "--output", "json")
	if got := regexp.MustCompile(`"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ"`).ReplaceAllString(asJSON, `"TIME"`); got != want || code != 1 {
		t.Errorf("exit status %d, got\n%s\nwant\n%s", code, got, want)
	}
	asYAML, _, code := run(t, "check", "--host-root", root, "--config", config, "-o", "yaml")
	if code != 1 {
		t.Errorf("exit status %d", code)
	}
	var fromJSON, fromYAML checkReport
	if err := json.Unmarshal([]byte(asJSON), &fromJSON); err != nil {
		t.Fatal(err)
	}
	if err := yaml.Unmarshal([]byte(asYAML), &fromYAML); err != nil {
		t.Fatal(err)
	}
	if fromJSON.Time.IsZero() || fromYAML.Time.IsZero() {
		t.Errorf("times %s and %s", fromJSON.Time, fromYAML.Time)
	}
	if fromYAML.Time = fromJSON.Time; !reflect.DeepEqual(fromJSON, fromYAML) {
		t.Errorf("json %+v\nyaml %+v", fromJSON, fromYAML)
	}
}

func TestStartupErrors(t *testing.T) {
	bad := configFile(t, "- name: cni-config\n  interval: soon\n  color: red\n")
	for _, tc := range []struct {
		name     string
		args     []string
		code     int      // 0 means 2
		wantText []string // lines of stderr
	}{
		{name: "bad configuration", args: []string{"check", "--config", bad}, wantText: []string{
			"nodeagent: " + bad + `:9: checks[cni-config].interval: "soon" is not a duration (allowed: a duration with a unit, e.g. 500ms, 30s or 2m, from 1s to 744h)`,
			bad + `:10: checks[cni-config].color: unknown key "color" (allowed: name, kind, condition, disabled, dryRun, severity, interval, timeout, failureThreshold, successThreshold, minHold, flapping, staleAfter, clearing, dependsOn, configDir, binDirs, required)`}},
		{name: "missing configuration", args: []string{"check", "--config", "/nowhere.yaml"}, wantText: []string{"nodeagent: read configuration: open /nowhere.yaml: no such file or directory"}},
		{name: "missing host root", args: []string{"check", "--host-root", "/nowhere", "--config", configFile(t, "")}, wantText: []string{"nodeagent: open host root: open /nowhere: no such file or directory"}},
		{name: "unknown output format", args: []string{"check", "-o", "xml"}, wantText: []string{`nodeagent: flag --output: unknown format "xml" (allowed: table, wide, json, yaml)`}},
		{name: "neither socket nor file", args: []string{"status", "--socket=", "--status-file="}, code: 64, wantText: []string{"nodeagent: flags --socket and --status-file are both empty; pass the value of endpoints.socket or endpoints.statusFile from the agent's configuration"}},
		{name: "unknown flag", args: []string{"check", "--colour"}, code: 64, wantText: []string{"nodeagent: unknown flag: --colour"}},
		{name: "argument", args: []string{"check", "disk"}, code: 64, wantText: []string{"nodeagent: unknown check \"disk\"; `nodeagent probes list` shows the available checks"}},
		{name: "unexpected argument of run", args: []string{"run", "extra"}, code: 64, wantText: []string{`nodeagent: unknown command "extra" for "nodeagent run"`}},
		{name: "unknown flag of run", args: []string{"run", "--colour"}, code: 64, wantText: []string{"nodeagent: unknown flag: --colour"}},
		{name: "too many arguments", args: []string{"config", "validate", "a", "b"}, code: 64, wantText: []string{"nodeagent: accepts at most 1 arg(s), received 2"}},
		{name: "unknown subcommand", args: []string{"probes", "nope"}, code: 64, wantText: []string{`nodeagent: unknown command "nope" for "nodeagent probes"`}},
		{name: "unknown subcommand of a runnable command", args: []string{"metrics", "nope"}, code: 64, wantText: []string{`nodeagent: unknown command "nope" for "nodeagent metrics"`}},
		{name: "unknown command", args: []string{"chekc"}, code: 64, wantText: []string{`nodeagent: unknown command "chekc" for "nodeagent"`}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			stdout, stderr, code := run(t, tc.args...)
			if code != cmp.Or(tc.code, 2) || stdout != "" {
				t.Errorf("exit status %d, stdout %q", code, stdout)
			}
			if got := strings.Split(strings.TrimSpace(stderr), "\n"); !reflect.DeepEqual(got, tc.wantText) {
				t.Errorf("got\n\t%s\nwant\n\t%s", strings.Join(got, "\n\t"), strings.Join(tc.wantText, "\n\t"))
			}
		})
	}
}

func TestConfigValidate(t *testing.T) {
	good := configFile(t, "")
	if stdout, stderr, code := run(t, "config", "validate", good); code != 0 || stdout != good+" is valid\n" || stderr != "" {
		t.Errorf("exit status %d: %q %q", code, stdout, stderr)
	}
	bad := configFile(t, "- name: disk\n")
	stdout, stderr, code := run(t, "config", "validate", bad)
	if code != 2 || stdout != "" || !strings.Contains(stderr, bad+`:8: checks[1].name: unknown check "disk"`) {
		t.Errorf("exit status %d: %q %q", code, stdout, stderr)
	}
	if _, stderr, code := run(t, "config", "validate", "/nowhere.yaml"); code != 2 || !strings.Contains(stderr, "/nowhere.yaml") {
		t.Errorf("exit status %d: %q", code, stderr)
	}
}

func TestVersion(t *testing.T) {
	if stdout, _, code := run(t, "version"); code != 0 || !regexp.MustCompile(`^nodeagent \S+ go1\.\S+ linux/\S+\n$`).MatchString(stdout) {
		t.Errorf("exit status %d: %q", code, stdout)
	}
}

// Run as an unprivileged user, the binary reports what it cannot read and exits with status 2.
func TestCheckWithoutPrivileges(t *testing.T) {
	tier.Root(t) // to drop privileges
	dir := t.TempDir()
	if err := os.Chmod(filepath.Dir(dir), 0o755); err != nil {
		t.Fatal(err)
	}
	binary := programs.Copy(t, "nodeagent", dir)
	root, config := hostRoot(t, bridge(t)), configFile(t, "")
	variables := filepath.Join(dir, "nodeagent.env")
	if err := os.WriteFile(variables, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	check := func() (string, int) {
		cmd := exec.CommandContext(t.Context(), binary, "check", "--host-root", root, "--config", config)
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
		cmd.Env = []string{"FETTLE_ENV_FILE=" + variables}
		cmd.WaitDelay = 10 * time.Second
		out, _ := cmd.CombinedOutput()
		return string(out), cmd.ProcessState.ExitCode()
	}
	if out, code := check(); code != 0 || !strings.Contains(out, "healthy: 2 ok, 1 not applicable") || !strings.Contains(out, "warning: cannot read "+variables) {
		t.Errorf("exit status %d\n%s", code, out)
	}
	if err := os.Chmod(filepath.Join(root, "etc/cni/net.d"), 0o700); err != nil {
		t.Fatal(err)
	}
	if out, code := check(); code != 2 || !strings.Contains(out, "CNIConfigUnreadable  open /etc/cni/net.d: permission denied") || !strings.Contains(out, "may need root; run nodeagent check with sudo") {
		t.Errorf("exit status %d\n%s", code, out)
	}
}

func TestCheckWithoutAnyCheckIsUnknown(t *testing.T) {
	file := filepath.Join(t.TempDir(), "none.yaml")
	text := "checks:\n"
	for _, k := range catalogue.Kinds() {
		if !k.Template {
			text += "- name: " + k.Name + "\n  disabled: true\n"
		}
	}
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, _, code := run(t, "check", "--config="+file); code != 2 || !strings.Contains(out, "unknown: no checks") {
		t.Errorf("exit status %d\n%s", code, out)
	}
}

func TestCheckOfAnEmptyHostRootIsUnknown(t *testing.T) {
	args := []string{"check", "--host-root", t.TempDir(), "--config", configFile(t, "")}
	for _, name := range []string{"root-filesystem", "filesystems", "conntrack", "pressure", "process-ids", "cni-config", "gpu-pci"} {
		stdout, stderr, code := run(t, append(args, name)...)
		if code != int(statusUnchecked) || !strings.Contains(stdout, "HostRootInvalid") {
			t.Errorf("%s: status %d\n%s%s", name, code, stdout, stderr)
		}
	}
}
