package runner_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/packages/runner"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/await"
)

// fixture runs the work of one NodeWright on a test machine.
type fixture struct {
	*host
	name string
}

// runToEnd runs each work until it completes or fails, and returns the last progress.
func (c fixture) runToEnd(t *testing.T, works ...execute.Work) runner.Progress {
	t.Helper()
	var last runner.Progress
	for _, w := range works {
		r, stop := c.start(t, w)
		await.That(t, "the work has completed or failed", func() bool {
			last = r.Progress(w.NodeWright)
			failed := slices.ContainsFunc(last.Host.Records, func(r stages.Record) bool {
				_, ours := w.Packages[r.Name]
				return ours && r.State == stages.Erroring
			})
			return last.Complete || failed
		})
		stop()
	}
	return last
}

// path returns the path of a file in the NodeWright's directory.
func (c fixture) path(name string) string {
	return filepath.Join(c.dir, format.DefaultRoot, c.name, name)
}

func (c fixture) read(t *testing.T, name string) string {
	t.Helper()
	content, err := os.ReadFile(c.path(name))
	if err != nil {
		t.Error(err)
	}
	return strings.TrimSpace(string(content))
}

// lines returns the lines of a file in the NodeWright's directory.
func (c fixture) lines(name string) []string { return lines(c.path(name)) }

// packagePath returns the path of a file in a package directory, relative to the NodeWright's directory.
func (c fixture) packagePath(pkg, version string, generation int64, name string) string {
	return filepath.Join(fmt.Sprintf("%s-%s-%s-%d", pkg, version, uid, generation), name)
}

func assertEqual(t *testing.T, what string, got, want []string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

// TestConformance checks the contract that NodeWright packages rely on, using a machine with systemd.
func TestConformance(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	for _, tc := range []struct {
		name string
		test func(t *testing.T, c fixture)
	}{
		{"package layout", conformsInLayout},
		{"steps", conformsInSteps},
		{"on_host", conformsInRoots},
		{"modes without steps", conformsWithoutSteps},
		{"environment", conformsInEnvironment},
		{"upgrade", conformsInUpgrade},
		{"arguments", conformsInArguments},
		{"host layout", conformsInHostLayout},
		{"execution", conformsInExecution},
		{"flags", conformsInFlags},
		{"uninstall", conformsInUninstall},
		{"interrupts", conformsInInterrupts},
		{"restartAllServices", conformsInRestartingAll},
		{"failing interrupt", conformsInFailingInterrupt},
		{"cause of a failed restart", showsWhyARestartFailed},
		{"stage order", conformsInOrders},
		{"tuning", conformsInTuning},
		{"node state", conformsInNodeState},
		{"logs", conformsInLogs},
		{"history", conformsInHistory},
		{"process", conformsInProcess},
		{"runtimes", conformsInRuntimeLimits},
		{"image files", conformsInImageFiles},
		{"scripts", conformsInScriptErrors},
		{"patterns", conformsInPatterns},
	} {
		t.Run(tc.name, func(t *testing.T) {
			name := "c" + strings.ToLower(regexp.MustCompile(`[^A-Za-z0-9]+`).ReplaceAllString(tc.name, "-"))
			tc.test(t, fixture{h, name})
		})
	}
}

// withMode adds a mode and its check mode. By default each has one step, which gets the mode's name as its argument.
func withMode(modes map[string][]testStep, mode string, steps ...testStep) map[string][]testStep {
	modes[mode] = steps
	if steps == nil {
		modes[mode] = []testStep{{args: []string{strings.ReplaceAll(mode, "-", "_")}}}
	}
	modes[mode+"-check"] = []testStep{{args: []string{strings.ReplaceAll(mode, "-", "_") + "_check"}}}
	return modes
}

// all returns every mode except upgrade, like the shellscript package.
func all() map[string][]testStep {
	modes := map[string][]testStep{}
	for _, mode := range []string{"apply", "config", "post-interrupt", "uninstall"} {
		withMode(modes, mode)
	}
	return modes
}

func conformsInLayout(t *testing.T, c fixture) {
	file := testPackage{name: "own_layout", modes: all(), files: map[string]string{
		"root_dir/etc/layout/out": "of root_dir\n", "root_dir/bin/layout": "a program\n", "root_dir/tmp/layout": "x\n", "skyhook_dir/sub/more.sh": "more",
	}}.build(t, c.host)
	config := map[string]string{
		"apply.sh":       "ls -A $SKYHOOK_DIR > $SKYHOOK_ROOT_DIR/listed; cat $SKYHOOK_DIR/node-metadata/labels.json > $SKYHOOK_ROOT_DIR/labels; rm /etc/layout/out; echo kept > $SKYHOOK_DIR/configmaps/of-a-step",
		"apply_check.sh": "cat /etc/layout/out > $SKYHOOK_ROOT_DIR/at-the-check; rm /etc/layout/out; readlink /bin > $SKYHOOK_ROOT_DIR/bin; cat /usr/bin/layout >> $SKYHOOK_ROOT_DIR/bin; stat -c %a /tmp > $SKYHOOK_ROOT_DIR/tmp",
		"config.sh":      "cat /etc/layout/out > $SKYHOOK_ROOT_DIR/copied-again; cat $SKYHOOK_DIR/configmaps/of-a-step > $SKYHOOK_ROOT_DIR/kept",
		"uninstall.sh":   "ls /etc/layout > $SKYHOOK_ROOT_DIR/at-uninstall",
		"gone":           "x",
	}
	w := singlePackageWork(c.name, file, 3, stages.Package{Name: "layout"}, execute.Package{ConfigMap: config})
	w.Metadata = map[string][]byte{"labels.json": []byte(`{"a":"b"}`)}
	c.runToEnd(t, w)
	assertEqual(t, "package directory", c.lines("listed"), []string{".fettle-laid", "config.json", "configmaps", "node-metadata", "root_dir", "skyhook_dir"})
	assertEqual(t, "labels", c.lines("labels"), []string{`{"a":"b"}`})
	assertEqual(t, "root_dir is copied before the checks", c.lines("at-the-check"), []string{"of root_dir"})
	assertEqual(t, "root_dir is copied at the next stage", c.lines("copied-again"), []string{"of root_dir"})
	assertEqual(t, "root_dir is copied through a host symlink", c.lines("bin"), []string{"usr/bin", "a program"})
	assertEqual(t, "a host directory keeps its mode", c.lines("tmp"), []string{"1777"})
	assertEqual(t, "a file that a step wrote to configmaps", c.lines("kept"), []string{"kept"})

	// A removed key is deleted, even within a generation. Files that a step wrote are kept.
	delete(config, "gone")
	w.Plan.Packages[0].Config = map[string]string{"apply.sh": "other"}
	c.runToEnd(t, w)
	if exists(c.path(c.packagePath("layout", "1.0.0", 3, "configmaps/gone"))) || !exists(c.path(c.packagePath("layout", "1.0.0", 3, "configmaps/of-a-step"))) {
		t.Error("a removed key still exists, or a file that a step wrote was deleted")
	}

	if err := c.RemoveFile(t.Context(), "/etc/layout/out"); err != nil {
		t.Fatal(err)
	}
	w.Plan.Packages[0].Uninstall = true
	c.runToEnd(t, w)
	assertEqual(t, "root_dir is not copied for uninstall", c.lines("at-uninstall"), nil)
}

func conformsInSteps(t *testing.T, c fixture) {
	modes := withMode(map[string][]testStep{}, "apply",
		testStep{args: []string{"codes"}, codes: []int{0, 3}, path: "three.sh"},                          // one of several return codes
		testStep{args: []string{"root"}, path: "sub/root.sh"},                                            // in a subdirectory, not executable
		testStep{args: []string{"not-run"}, codes: []int{5}, path: "three.sh", env: map[string]string{}}) // 3 is not 5
	file := testPackage{name: "steps", modes: modes, files: map[string]string{
		"skyhook_dir/three.sh":    "#!/bin/sh\necho $1 >> $SKYHOOK_ROOT_DIR/ran; exit 3\n",
		"skyhook_dir/sub/root.sh": "#!/bin/sh\necho $1 $(cat /etc/hostname) $PWD >> $SKYHOOK_ROOT_DIR/ran\n",
	}}.build(t, c.host)
	last := c.runToEnd(t, singlePackageWork(c.name, file, 1, stages.Package{Name: "steps"}, execute.Package{}))
	assertEqual(t, "ran", c.lines("ran"), []string{"codes", "root machine " + filepath.Join(format.DefaultRoot, c.name, c.packagePath("steps", "1.0.0", 1, "")), "not-run"})
	if n := last.Notes["steps"]; n.Reason != execute.StepFailed || !strings.Contains(n.Message, "exit status 3") {
		t.Errorf("%+v", n)
	}
}

func conformsWithoutSteps(t *testing.T, c fixture) {
	modes := map[string][]testStep{"post-interrupt-check": {{args: []string{"lone"}}}, "config": {}}
	file := testPackage{name: "sparse", modes: modes}.build(t, c.host)
	next := testPackage{name: "sparse", version: "1.1.0", modes: modes}.build(t, c.host)
	if p := c.runToEnd(t, singlePackageWork(c.name, file, 1, stages.Package{Name: "sparse"}, execute.Package{})); !p.Complete {
		t.Errorf("%+v", p)
	}
	assertEqual(t, "nothing to run", c.lines("ran"), nil)
	noop := &stages.Disruption{Type: stages.Noop}
	if p := c.runToEnd(t, singlePackageWork(c.name, next, 2, stages.Package{Name: "sparse", Version: "1.1.0", Interrupt: noop}, execute.Package{})); !p.Complete {
		t.Errorf("%+v", p)
	}
	assertEqual(t, "a check mode without its mode, after an upgrade without steps", c.lines("ran"), []string{"lone"})
}

func conformsInEnvironment(t *testing.T, c fixture) {
	modes := withMode(map[string][]testStep{}, "apply", testStep{args: []string{"apply"}, env: map[string]string{"OF_STEP": "s", "BOTH": "step", "SKYHOOK_DIR": "/nowhere"}})
	file := testPackage{name: "environment", modes: modes}.build(t, c.host)
	c.runToEnd(t, singlePackageWork(c.name, file, 4, stages.Package{Name: "environment"}, execute.Package{
		Env: map[string]string{"OF_PACKAGE": "p q", "BOTH": "package", "LANG": "de_DE.UTF-8"}, ConfigMap: map[string]string{"apply.sh": "env | grep -v -e ^PWD= -e ^SHLVL= -e ^_= -e ^OLDPWD= | sort > $SKYHOOK_ROOT_DIR/env"},
	}))
	dir := filepath.Join(format.DefaultRoot, c.name, c.packagePath("environment", "1.0.0", 4, ""))
	hostname, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	want := []string{
		"BOTH=step", "COPY_RESOLV=false", "HOME=/root", "HOSTNAME=" + hostname, "LANG=de_DE.UTF-8", "OF_PACKAGE=p q", "OF_STEP=s",
		"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
		"SKYHOOK_DIR=" + dir, "SKYHOOK_LOG_DIR=" + filepath.Join(format.DefaultLogs, c.name), "SKYHOOK_NODE_ORDER=7",
		"SKYHOOK_RESOURCE_ID=" + c.name + "-" + uid + "-4_environment_1.0.0", "SKYHOOK_ROOT_DIR=" + filepath.Join(format.DefaultRoot, c.name),
		"STEP_ROOT=" + dir + "/skyhook_dir",
	}
	assertEqual(t, "environment", c.lines("env"), want)
}

func conformsInUpgrade(t *testing.T, c fixture) {
	modes := all()
	withMode(modes, "upgrade", testStep{upgrade: true})
	modes["upgrade-check"] = []testStep{{upgrade: true}}
	script := "#!/bin/sh\necho \"$* was $PREVIOUS_VERSION is $CURRENT_VERSION\" >> $SKYHOOK_ROOT_DIR/upgraded\n"
	var files []string
	for _, version := range []string{"1.0.0", "1.1.0", "1.2.0"} {
		files = append(files, testPackage{name: "upgraded", version: version, modes: modes, files: map[string]string{"skyhook_dir/run.sh": script}}.build(t, c.host))
	}
	work := func(n int, version string) execute.Work {
		return singlePackageWork(c.name, files[n], int64(n)+1, stages.Package{Name: "upgraded", Version: version}, execute.Package{})
	}
	c.runToEnd(t, work(0, "1.0.0"))
	if err := os.Remove(c.path("upgraded")); err != nil {
		t.Fatal(err)
	}
	p := c.runToEnd(t, work(1, "1.1.0"))
	config := []string{"config was  is ", "config_check was  is "}
	assertEqual(t, "upgrade replaces apply", c.lines("upgraded"), append([]string{"1.0.0 1.1.0 was 1.0.0 is 1.1.0", "1.0.0 1.1.0 was 1.0.0 is 1.1.0"}, config...))
	if len(p.Host.Records) != 1 || p.Host.Records[0].Version != "1.1.0" {
		t.Errorf("got records %+v after the upgrade, want only 1.1.0", p.Host.Records)
	}
	// Without a history the previous version is unknown.
	for _, name := range []string{"history/upgraded.json", "upgraded"} {
		if err := os.Remove(c.path(name)); err != nil {
			t.Fatal(err)
		}
	}
	c.runToEnd(t, work(2, "1.2.0"))
	assertEqual(t, "without a history", c.lines("upgraded")[:1], []string{"unknown 1.2.0 was unknown is 1.2.0"})
	// A downgrade runs apply, and the record of the higher version is kept.
	if err := os.Remove(c.path("upgraded")); err != nil {
		t.Fatal(err)
	}
	p = c.runToEnd(t, work(1, "1.1.0"))
	assertEqual(t, "downgrade", c.lines("upgraded"), append([]string{"apply was  is ", "apply_check was  is "}, config...))
	if len(p.Host.Records) != 2 {
		t.Errorf("got records %+v after the downgrade, want 2", p.Host.Records)
	}
}

func conformsInArguments(t *testing.T, c fixture) {
	modes := withMode(map[string][]testStep{}, "apply", testStep{args: []string{"apply", "env:WHO", "a b", "env:"}}, testStep{name: "lacks", args: []string{"env:UNSET_VAR"}})
	file := testPackage{name: "arguments", modes: modes}.build(t, c.host)
	last := c.runToEnd(t, singlePackageWork(c.name, file, 1, stages.Package{Name: "arguments"}, execute.Package{Env: map[string]string{"WHO": "me too", "": "x"}}))
	if n := last.Notes["arguments"]; n.Reason != execute.PackageInvalid || !strings.Contains(n.Message, "UNSET_VAR") {
		t.Errorf("%+v", n)
	}
	assertEqual(t, "ran", c.lines("ran"), []string{"apply me too a b x"})
}

func conformsInHostLayout(t *testing.T, c fixture) {
	file := testPackage{name: "own_name", modes: all()}.build(t, c.host)
	c.runToEnd(t, singlePackageWork(c.name, file, 5, stages.Package{Name: "plan-name", Interrupt: &stages.Disruption{Type: stages.Noop}}, execute.Package{ConfigMap: map[string]string{"k": "v"}}))
	for _, name := range []string{
		c.packagePath("plan-name", "1.0.0", 5, "configmaps/k"), "flags/START", "flags/check_results", "flags/apply-check_ALL_CHECKED", "flags/config-check_ALL_CHECKED",
		"flags/post-interrupt-check_ALL_CHECKED", "flags/own_name/1.0.0/run.sh_WydhcHBseSddX1swXQ==", "history/own_name.json",
		"interrupts/flags/" + c.name + "-" + uid + "-5_plan-name_1.0.0/no_op.complete",
	} {
		if !exists(c.path(name)) {
			t.Errorf("%s does not exist", name)
		}
	}
	if got := c.read(t, "flags/check_results"); got != "run.sh False" {
		t.Errorf("check_results %q", got)
	}
	if got := c.read(t, "flags/own_name/1.0.0/run.sh_WydhcHBseSddX1swXQ=="); !regexp.MustCompile(`^last_run: \d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{6})?\nstep_always_runs: True$`).MatchString(got) {
		t.Errorf("flag %q", got)
	}
}

func conformsInExecution(t *testing.T, c fixture) {
	step := func(name, arg string) testStep { return testStep{name: name, args: []string{arg}} }
	modes := map[string][]testStep{"apply": {step("a", "one"), step("b", "fails"), step("c", "never")}, "apply-check": {step("d", "check")}}
	checks := map[string][]testStep{"apply": {step("a", "one")}, "apply-check": {step("b", "fails"), step("c", "all-run"), step("d", "fails")}}
	config := map[string]string{"fails.sh": "echo why it fails; exit 4"}
	for name, modes := range map[string]map[string][]testStep{"acting": modes, "checking": checks} {
		file := testPackage{name: name, modes: modes}.build(t, c.host)
		last := c.runToEnd(t, singlePackageWork(c.name, file, 1, stages.Package{Name: name}, execute.Package{ConfigMap: config}))
		n := last.Notes[name]
		want, ran := execute.StepFailed, []string{"one", "fails"}
		if name == "checking" {
			want, ran = execute.CheckFailed, []string{"one", "fails", "all-run", "fails"}
		}
		if n.Reason != want || !strings.Contains(n.Message, "step b of apply") || !strings.Contains(n.Message, "exit status 4") || !strings.Contains(n.Tail, "why it fails") {
			t.Errorf("%s: %+v", name, n)
		}
		assertEqual(t, name, c.lines("ran"), ran)
		if exists(c.path("history/" + name + ".json")) {
			t.Errorf("%s: a failed stage is in the history", name)
		}
		if err := os.Remove(c.path("ran")); err != nil {
			t.Fatal(err)
		}
	}
	if got := c.read(t, "flags/check_results"); got != "run.sh True\nrun.sh False\nrun.sh True" {
		t.Errorf("check_results %q", got)
	}
}

func conformsInFlags(t *testing.T, c fixture) {
	modes := map[string][]testStep{}
	for _, mode := range []string{"apply", "config", "post-interrupt"} {
		withMode(modes, mode, testStep{args: []string{mode}, once: true})
		modes[mode+"-check"] = []testStep{{args: []string{mode + "-check"}, once: true}}
	}
	file := testPackage{name: "flagged", modes: modes}.build(t, c.host)
	work := func(generation int64, env map[string]string) execute.Work {
		w := singlePackageWork(c.name, file, generation, stages.Package{Name: "flagged", Interrupt: &stages.Disruption{Type: stages.Noop}}, execute.Package{Env: env})
		// Without its state, the runner runs all stages again.
		if err := os.Remove(filepath.Join(c.state, runner.StateFile)); err != nil && !errors.Is(err, os.ErrNotExist) {
			t.Fatal(err)
		}
		return w
	}
	every := []string{"apply", "apply-check", "config", "config-check", "post-interrupt", "post-interrupt-check"}
	c.runToEnd(t, work(1, nil))
	assertEqual(t, "first run", c.lines("ran"), every)
	c.runToEnd(t, work(2, nil))
	assertEqual(t, "flags skip steps of apply and post-interrupt, but not checks", c.lines("ran")[len(every):], []string{"apply-check", "config", "config-check", "post-interrupt-check"})
	c.runToEnd(t, work(3, map[string]string{format.AlwaysRun: "true"}))
	assertEqual(t, "always-run overrides the flags", c.lines("ran")[len(every)+4:], every)
}

func conformsInUninstall(t *testing.T, c fixture) {
	file := testPackage{name: "leaving", modes: all(), expected: []string{"needed"}}.build(t, c.host)
	c.runToEnd(t, singlePackageWork(c.name, file, 1, stages.Package{Name: "leaving"}, execute.Package{ConfigMap: map[string]string{"needed": "x"}}))
	flag := "flags/leaving/1.0.0/run.sh_WydhcHBseSddX1swXQ=="
	if !exists(c.path(flag)) {
		t.Error("the step's flag does not exist")
	}
	// Uninstall does not need the expected configuration files.
	p := c.runToEnd(t, singlePackageWork(c.name, file, 2, stages.Package{Name: "leaving", Uninstall: true}, execute.Package{}))
	assertEqual(t, "ran", c.lines("ran")[4:], []string{"uninstall", "uninstall_check"})
	if !p.Complete || len(p.Host.Records) > 0 || exists(c.path(flag)) {
		t.Errorf("left behind: %+v, flag %v", p.Host.Records, exists(c.path(flag)))
	}
	if got := c.read(t, "history/leaving.json"); !strings.HasPrefix(got, `{"current-version": "uninstalled", "history": [{"version": "uninstalled", `) {
		t.Errorf("history %s", got)
	}
	if left, err := filepath.Glob(c.path("leaving-*")); err != nil || len(left) > 0 {
		t.Errorf("directories left behind: %v", left)
	}
	// Install does need them.
	last := c.runToEnd(t, singlePackageWork(c.name, file, 3, stages.Package{Name: "leaving"}, execute.Package{}))
	if n := last.Notes["leaving"]; n.Reason != execute.PackageInvalid || !strings.Contains(n.Message, `"needed"`) {
		t.Errorf("%+v", n)
	}
}

func conformsInInterrupts(t *testing.T, c fixture) {
	// The package changes the unit, so the restart shows whether systemd was reloaded.
	unit := "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sh -c 'echo %s >> /var/lib/skyhook/" + c.name + "/ran'\n"
	for _, service := range []string{"first", "second.of-1.2"} {
		if err := c.WriteFile(t.Context(), "/etc/systemd/system/"+service+".service", fmt.Sprintf(unit, service+" as it was"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := c.Exec(t.Context(), "systemctl", "daemon-reload"); err != nil {
		t.Fatal(err)
	}
	file := testPackage{name: "interrupting", modes: all(), files: map[string]string{
		"root_dir/etc/systemd/system/first.service": fmt.Sprintf(unit, "first updated"), "root_dir/etc/systemd/system/second.of-1.2.service": fmt.Sprintf(unit, "second updated"),
	}}.build(t, c.host)
	p := c.runToEnd(t, singlePackageWork(c.name, file, 1, stages.Package{Name: "interrupting", Interrupt: &stages.Disruption{Type: stages.Service, Services: []string{"second.of-1.2", "first"}}}, execute.Package{}))
	assertEqual(t, "in order, between config and post-interrupt", c.lines("ran"), []string{
		"apply", "apply_check", "config", "config_check", "second updated", "first updated", "post_interrupt", "post_interrupt_check",
	})
	flags := "interrupts/flags/" + c.name + "-" + uid + "-1_interrupting_1.0.0/"
	for i := range 3 {
		if !exists(c.path(fmt.Sprintf("%sservice_restart_%d.complete", flags, i))) {
			t.Errorf("flag %d does not exist", i)
		}
	}
	logs, err := filepath.Glob(filepath.Join(c.dir, format.DefaultLogs, c.name, "interrupting/1.0.0/interrupts/service_restart_?-*.log"))
	if err != nil || len(logs) != 3 {
		t.Errorf("logs of the interrupt: %v %v", logs, err)
	}
	if !p.Complete {
		t.Errorf("%+v", p)
	}
}

func conformsInRestartingAll(t *testing.T, c fixture) {
	witness := "#!/bin/sh\necho service \"$@\" >> /var/lib/skyhook/" + c.name + "/ran\nexec /usr/sbin/service \"$@\"\n"
	if err := c.WriteFile(t.Context(), "/usr/local/sbin/service", witness, 0o755); err != nil {
		t.Fatal(err)
	}
	file := testPackage{name: "all", modes: withMode(map[string][]testStep{}, "post-interrupt")}.build(t, c.host)
	p := c.runToEnd(t, singlePackageWork(c.name, file, 1, stages.Package{Name: "all", Interrupt: &stages.Disruption{Type: stages.RestartAllServices}}, execute.Package{}))
	assertEqual(t, "ran", c.lines("ran"), []string{"service procps force-reload", "post_interrupt", "post_interrupt_check"})
	if !p.Complete || !exists(c.path("interrupts/flags/"+c.name+"-"+uid+"-1_all_1.0.0/restart_all_services_0.complete")) {
		t.Errorf("the work is incomplete or its flag is missing: %+v", p.Notes)
	}
}

func conformsInFailingInterrupt(t *testing.T, c fixture) {
	file := testPackage{name: "failing", modes: all()}.build(t, c.host)
	w := singlePackageWork(c.name, file, 1, stages.Package{Name: "failing", Interrupt: &stages.Disruption{Type: stages.Service, Services: []string{"no-such-unit"}}}, execute.Package{})
	w.Plan.Limits.Retries = 1
	p := c.runToEnd(t, w)
	if n := p.Notes["failing"]; n.Reason != execute.CommandFailed || !strings.Contains(n.Tail, "no-such-unit") {
		t.Errorf("%+v", n)
	}
	if len(p.Host.Records) != 1 || p.Host.Records[0].Stage != stages.Interrupt || p.Host.Records[0].Failures != 2 {
		t.Errorf("%+v", p.Host.Records)
	}
	assertEqual(t, "no stage runs after the failed interrupt", c.lines("ran"), []string{"apply", "apply_check", "config", "config_check"})
	journal, err := c.Exec(t.Context(), "journalctl", "--output=cat", "FETTLE_NODEWRIGHT="+c.name, "FETTLE_STAGE=interrupt", "FETTLE_ADMISSION="+w.Admission)
	if err != nil || !strings.Contains(journal, "no-such-unit") {
		t.Errorf("journal entries of the admission: %q %v", journal, err)
	}
	// A service that starts and then crashes, immediately or soon after, also fails the interrupt. The note includes
	// its log.
	for name, unit := range map[string]string{
		"falls": "ExecStart=/bin/sh -c 'echo its last words; exit 3'", "falls-soon": "ExecStart=/bin/sh -c 'sleep 1; echo its last words; exit 3'",
		"falls-again-and-again": "ExecStart=/bin/sh -c 'sleep 1; echo its last words; exit 3'\nRestart=always\nRestartSec=20ms\nStartLimitBurst=1000",
	} {
		if err := c.WriteFile(t.Context(), "/etc/systemd/system/"+name+".service", "[Service]\n"+unit+"\n", 0o644); err != nil {
			t.Fatal(err)
		}
		w.Plan.Packages[0].Interrupt.Services = []string{name}
		w.Plan.Packages[0].Rerun = stages.Rerun{ID: name, Stage: stages.Interrupt}
		p = c.runToEnd(t, w)
		if n := p.Notes["failing"]; n.Reason != execute.CommandFailed || !strings.Contains(n.Message, name) || !strings.Contains(n.Tail, "its last words") {
			t.Errorf("%s: %+v", name, n)
		}
	}
}

func conformsInOrders(t *testing.T, c fixture) {
	file := testPackage{name: "ordered", modes: all()}.build(t, c.host)
	pkg := func(value string) execute.Package {
		return execute.Package{ConfigMap: map[string]string{"quiet.conf": "1", "loud.conf": value}}
	}
	w := func(generation int64, p stages.Package, value string) execute.Work {
		p.Name, p.ConfigInterrupts = "ordered", map[string]stages.Disruption{"loud.*": {Type: stages.Service, Services: []string{"witness"}}}
		return singlePackageWork(c.name, file, generation, p, pkg(value))
	}
	step := func(of ...string) (all []string) {
		for _, mode := range of {
			all = append(all, mode, mode+"_check")
		}
		return all
	}
	c.runToEnd(t, w(1, stages.Package{}, "1"))
	assertEqual(t, "install", c.lines("ran"), step("apply", "config"))
	c.runToEnd(t, w(2, stages.Package{}, "2"))
	assertEqual(t, "configuration change with an interrupt", c.lines("ran")[4:], step("config", "post_interrupt"))
	c.runToEnd(t, w(3, stages.Package{Rerun: stages.Rerun{ID: "x", Stage: stages.Apply}}, "2"))
	assertEqual(t, "rerun", c.lines("ran")[8:], step("apply", "config"))
	c.runToEnd(t, w(4, stages.Package{Uninstall: true}, "2"))
	assertEqual(t, "uninstall", c.lines("ran")[12:], step("uninstall"))
	c.runToEnd(t, w(5, stages.Package{Interrupt: &stages.Disruption{Type: stages.Noop}}, "2"))
	assertEqual(t, "install with an interrupt", c.lines("ran")[14:], step("apply", "config", "post_interrupt"))
}

func conformsInLogs(t *testing.T, c fixture) {
	file := testPackage{name: "logging", modes: withMode(map[string][]testStep{}, "apply", testStep{path: "sub/prints.sh"}), files: map[string]string{
		"skyhook_dir/sub/prints.sh": "#!/bin/sh\necho out; echo err >&2\n",
	}}.build(t, c.host)
	dir := filepath.Join(c.dir, format.DefaultLogs, c.name, "logging/1.0.0/sub")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	for i := range 7 { // logs of earlier runs
		for _, suffix := range []string{"", ".err"} {
			if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("prints.sh-2020-01-0%d-000000.log%s", i+1, suffix)), nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	c.runToEnd(t, singlePackageWork(c.name, file, 1, stages.Package{Name: "logging"}, execute.Package{}))
	logs, err := filepath.Glob(filepath.Join(dir, "prints.sh-????-??-??-??????.log"))
	if err != nil || len(logs) != format.KeepLogs {
		t.Fatalf("%v %v", logs, err)
	}
	const stamp = `\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6} `
	newest := logs[len(logs)-1]
	for name, want := range map[string]string{
		newest: `^(\[out\]` + stamp + `out\n\[err\]` + stamp + `err\n|\[err\]` + stamp + `err\n\[out\]` + stamp + `out\n)$`, newest + ".err": `^\[err\]` + stamp + `err\n$`,
	} {
		if content, err := os.ReadFile(name); err != nil || !regexp.MustCompile(want).Match(content) {
			t.Errorf("%s: %q %v", name, content, err)
		}
	}
}

func conformsInHistory(t *testing.T, c fixture) {
	file := testPackage{name: "past", modes: all()}.build(t, c.host)
	c.runToEnd(t, singlePackageWork(c.name, file, 1, stages.Package{Name: "past"}, execute.Package{}))
	c.runToEnd(t, singlePackageWork(c.name, file, 2, stages.Package{Name: "past", Rerun: stages.Rerun{ID: "x", Stage: stages.Apply}}, execute.Package{}))
	got := c.read(t, "history/past.json")
	entry := `\{"version": "1\.0\.0", "time": "\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{6})?\+00:00"\}`
	if !regexp.MustCompile(`^\{"current-version": "1\.0\.0", "history": \[`+entry+", "+entry+`\]\}$`).MatchString(got) || !json.Valid([]byte(got)) {
		t.Errorf("history %s", got)
	}
	// A corrupt history is backed up and replaced with a new one.
	if err := os.WriteFile(c.path("history/past.json"), []byte("half of a fi"), 0o600); err != nil {
		t.Fatal(err)
	}
	c.runToEnd(t, singlePackageWork(c.name, file, 3, stages.Package{Name: "past", Rerun: stages.Rerun{ID: "y", Stage: stages.Apply}}, execute.Package{}))
	if got := c.read(t, "history/past.json.backup"); got != "half of a fi" {
		t.Errorf("got backup %q", got)
	}
	if got := c.read(t, "history/past.json"); !regexp.MustCompile(`^\{"current-version": "1\.0\.0", "history": \[` + entry + `\]\}$`).MatchString(got) {
		t.Errorf("history %s", got)
	}
}
