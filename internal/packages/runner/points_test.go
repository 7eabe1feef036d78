package runner_test

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/packages/runner"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/tier"
)

// scenario is work to be done on a host, in one or several turns.
type scenario struct {
	name  string
	turns []func(*scenario) runner.Work
	// treated has NodeWright's own agent have worked on the host before; nil: it did not.
	treated func(on treatment, t *testing.T)
	// ran is what runs when nothing goes wrong, by attempts; boots is how often the machine boots meanwhile.
	ran   [][]string
	boots int
}

// order of all that runs when nothing goes wrong.
func (s scenario) order() []string { return slices.Concat(s.ran...) }

// guarded is a package whose apply has a step that runs once, and one that always runs.
func guarded(t *testing.T, version string) string {
	t.Helper()
	config, files := guardedFiles(version)
	return layoutOf(t, config, files)
}

// guardedFiles are the config.json and the other files of that package.
func guardedFiles(version string) (config string, files map[string]string) {
	step := func(arg string, idempotent bool) string {
		return fmt.Sprintf(`{"name": %q, "path": "run.sh", "arguments": [%q], "returncodes": [0], "on_host": true, "idempotence": %v, "upgrade_step": false}`, arg, arg, idempotent)
	}
	var list []string
	for mode, steps := range map[string][]string{
		"apply": {step("once", false), step("apply", true)}, "upgrade": {step("upgrade", true)}, "config": {step("config", true)},
		"post-interrupt": {step("post_interrupt", true)}, "uninstall": {step("uninstall", true)},
	} {
		check := step(strings.ReplaceAll(mode, "-", "_")+"_check", true)
		list = append(list, fmt.Sprintf("%q: [%s], %q: [%s]", mode, strings.Join(steps, ", "), mode+"-check", check))
	}
	slices.Sort(list)
	config = fmt.Sprintf(`{"schema_version": "v1", "package_name": "guarded", "package_version": %q, "expected_config_files": ["a"], "modes": {%s}}`, version, strings.Join(list, ", "))
	return config, map[string]string{
		"root_dir/etc/guarded": version, "skyhook_dir/run.sh": `#!/bin/sh
echo "$1" >> /var/lib/skyhook/ran
sleep 0.02
[ "$1" = config ] && [ -e "$SKYHOOK_DIR/configmaps/fails-once" ] && [ ! -e "$SKYHOOK_ROOT_DIR/failed" ] || exit 0
touch "$SKYHOOK_ROOT_DIR/failed"
exit 1
`,
	}
}

// twice has a second package beside the first, whose interrupts are merged. They run one after the other, and from one image, so
// that what runs once runs for both.
func twice(of func(*scenario) runner.Work, interrupt *stages.Disruption) func(*scenario) runner.Work {
	return func(s *scenario) runner.Work {
		w := of(s)
		second := w.Plan.Packages[0]
		first := second.Name
		second.Name, second.Interrupt = "twin", interrupt
		w.Plan.Packages, w.Plan.Serial = append(w.Plan.Packages, second), true
		w.Packages[second.Name] = w.Packages[first]
		return w
	}
}

// failing has config fail once.
func failing(of func(*scenario) runner.Work) func(*scenario) runner.Work {
	return func(s *scenario) runner.Work {
		w := of(s)
		for name, p := range w.Packages {
			p.ConfigMap = map[string]string{"a": "b", "fails-once": ""}
			w.Packages[name] = p
		}
		w.Plan.Packages[0].Config = map[string]string{"a": "b", "fails-once": ""}
		return w
	}
}

func scenarios(t *testing.T, h *host) []scenario {
	first, second := h.offer(t, guarded(t, "1.0.0")), h.offer(t, guarded(t, "2.0.0"))
	want := func(file string, generation int64, p stages.Package) func(*scenario) runner.Work {
		return func(s *scenario) runner.Work {
			w := work(file, p, map[string]string{"a": "b"})
			w.NodeWright, w.Generation = s.name, generation
			return w
		}
	}
	service, reboot := &stages.Disruption{Type: stages.Service, Services: []string{"witness"}}, &stages.Disruption{Type: stages.Reboot}
	apply, config, post := []string{"once", "apply", "apply_check"}, []string{"config", "config_check"}, []string{"post_interrupt", "post_interrupt_check"}
	all := []scenario{
		{
			name:  "install",
			turns: []func(*scenario) runner.Work{want(first, 1, stages.Package{Version: "1.0.0", Interrupt: service})},
			ran:   [][]string{apply, config, {"restarted"}, post},
		},
		{
			name: "replace",
			turns: []func(*scenario) runner.Work{
				want(first, 1, stages.Package{Version: "1.0.0"}), want(second, 2, stages.Package{Version: "2.0.0", Interrupt: &stages.Disruption{Type: stages.Noop}}),
				want(second, 3, stages.Package{Version: "2.0.0", Uninstall: true}),
			},
			ran: [][]string{apply, config, {"upgrade", "upgrade_check"}, config, post, {"uninstall", "uninstall_check"}},
		},
		{
			name:  "reboot",
			turns: []func(*scenario) runner.Work{want(first, 1, stages.Package{Version: "1.0.0", Interrupt: reboot})},
			ran:   [][]string{apply, config, post}, boots: 1,
		},
		{
			name: "retry-and-rerun",
			turns: []func(*scenario) runner.Work{
				failing(want(first, 1, stages.Package{Version: "1.0.0"})),
				failing(want(first, 1, stages.Package{Version: "1.0.0", Rerun: stages.Rerun{ID: "again", Stage: stages.Apply}})),
			},
			ran: [][]string{apply, {"config"}, config, apply, config},
		},
		{
			name:  "merged",
			turns: []func(*scenario) runner.Work{twice(want(first, 1, stages.Package{Version: "1.0.0", Interrupt: service}), &stages.Disruption{Type: stages.Noop})},
			ran:   [][]string{apply, config, {"apply", "apply_check"}, config, {"restarted"}, post, post},
		},
	}
	return append(all, adoptions(want, first, second)...)
}

// trial is one way through a scenario.
type trial struct {
	*host
	i instructions
	// cut has the machine lose its power when the process dies.
	cut bool
	// boots has the IDs of those that were seen.
	boots map[string]bool
}

// through brings a scenario to its end, whatever happens on the way, and tells what is on the host then, and by which
// points it came.
func (tr *trial) through(t *testing.T, s scenario, die string) (left map[string]string, places []string) {
	t.Helper()
	dir := t.TempDir()
	tr.boots = map[string]bool{}
	for _, of := range []string{
		filepath.Join(tr.dir, format.DefaultRoot, "ran"), filepath.Join(tr.dir, format.DefaultRoot, s.name), filepath.Join(tr.dir, format.DefaultLogs, s.name), filepath.Join(tr.state, s.name),
	} {
		if err := os.RemoveAll(of); err != nil {
			t.Fatal(err)
		}
	}
	tr.i = instructions{
		Dir: tr.dir, State: filepath.Join(tr.state, s.name), Step: filepath.Join(tr.state, "fettle-step"), Images: filepath.Join(dir, "images"), Bus: tr.bus(),
		Trace: filepath.Join(dir, "trace"), Die: die, Died: filepath.Join(dir, "died"), Freeze: tr.cut,
	}
	if err := os.MkdirAll(tr.i.State, 0o700); err != nil {
		t.Fatal(err)
	}
	if s.treated != nil {
		on := treatment{host: tr.host, scenario: &s}
		s.treated(on, t)
		said := on.dryRun(t)
		defer on.tookOver(t, tr.i.State, said)
	}
	for n, turn := range s.turns {
		tr.i.Work, tr.i.Done = turn(&s), filepath.Join(dir, fmt.Sprint("done", n))
		tr.turn(t)
	}
	places = lines(tr.i.Trace)
	slices.Sort(places)
	return tr.left(t, s), slices.Compact(places)
}

// turn has processes work, one after the other, until all is done.
func (tr *trial) turn(t *testing.T) {
	t.Helper()
	deadline := time.Now().Add(5 * time.Minute)
	for !exists(tr.i.Done) {
		if time.Now().After(deadline) {
			t.Fatalf("it is never done; ran %q", tr.ran(t))
		}
		boot, err := tr.AwaitBoot(t.Context(), "")
		if err != nil {
			t.Fatal(err)
		}
		tr.i.Boot, tr.boots[boot] = boot, true
		tr.life(t)
	}
}

// life is that of one process: until it dies, the machine goes down, or all is done.
func (tr *trial) life(t *testing.T) {
	t.Helper()
	text, err := json.Marshal(tr.i)
	if err != nil {
		t.Fatal(err)
	}
	deaths := lines(tr.i.Died)
	cmd := exec.CommandContext(t.Context(), os.Args[0])
	cmd.Env = append(os.Environ(), asProcess+"="+string(text))
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case <-ended: // it died, or could not start
			return
		case <-time.After(5 * time.Millisecond):
		}
		now, err := tr.BootID()
		down, dead := err != nil || now != tr.i.Boot, tr.cut && len(lines(tr.i.Died)) > len(deaths)
		if !down && !dead && !exists(tr.i.Done) {
			continue
		}
		if dead {
			tr.Kill()
		}
		_ = cmd.Process.Kill() // it may have ended by itself
		<-ended
		if dead {
			if err := tr.PowerOn(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		return
	}
}

func exists(file string) bool { _, err := os.Stat(file); return err == nil }

// lines of a file, none where there is no file.
func lines(file string) []string {
	content, _ := os.ReadFile(file)
	return strings.FieldsFunc(string(content), func(r rune) bool { return r == '\n' })
}

// times are those that differ from one run to the next.
var times = regexp.MustCompile(`\d{4}-\d\d-\d\d(T\d\d:\d\d:\d\d(\.\d+)?(\+00:00)?|-\d{6})|\b\d{10}(\.\d+)?\b`)

// left is what the scenario left on the host: files and their contents, without times, and the names of logs.
func (tr trial) left(t *testing.T, s scenario) map[string]string {
	t.Helper()
	found := map[string]string{}
	for _, folder := range []string{format.DefaultRoot, format.DefaultLogs} {
		root := filepath.Join(tr.dir, folder, s.name)
		if !exists(root) { // nothing ran yet
			continue
		}
		err := filepath.WalkDir(root, func(p string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() {
				return err
			}
			content, err := os.ReadFile(p)
			name := times.ReplaceAllString(strings.TrimPrefix(p, tr.dir), "TIME")
			found[name] = times.ReplaceAllString(string(content), "TIME")
			if folder == format.DefaultLogs { // what ran within a second shares a log
				found[name] = ""
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	version, err := tr.ReadFile(t.Context(), "/etc/guarded")
	if err != nil {
		t.Fatal(err)
	}
	found["/etc/guarded"] = version
	return found
}

// thorough is to die at every point of every scenario, and not only where no scenario before did.
func thorough(t *testing.T) bool {
	t.Helper()
	return crashes(t) > 50
}

// A process dies at every point between two durable acts, and the next brings the host to where it had been without. Every
// step has run once: those that ran when it died went on.
func TestWhereverAProcessDiesTheNextGoesOn(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	h := newHost(t)
	reached := map[string]bool{}
	for _, s := range scenarios(t, h) {
		want, places := h.undisturbed(t, s)
		for _, place := range append(places, everywhere) {
			if place != everywhere && reached[place] && !thorough(t) {
				continue
			}
			reached[place] = true
			t.Run(s.name+"/"+place, func(t *testing.T) {
				tr := trial{host: h}
				left, _ := tr.through(t, s, place)
				if got := h.ran(t); !slices.Equal(got, s.order()) {
					t.Errorf("ran %q", got)
				}
				if len(tr.boots) != 1+s.boots {
					t.Errorf("booted as %v", tr.boots)
				}
				if diff := cmp.Diff(want, left); diff != "" {
					t.Errorf("the host differs from one on which nothing went wrong: %s", diff)
				}
			})
		}
	}
	for _, p := range runner.Points {
		if !reached[string(p)] {
			t.Errorf("no scenario comes by %s", p)
		}
	}
}

// undisturbed does a scenario in which nothing goes wrong.
func (h *host) undisturbed(t *testing.T, s scenario) (left map[string]string, places []string) {
	t.Helper()
	tr := trial{host: h}
	left, places = tr.through(t, s, "")
	if got := h.ran(t); !slices.Equal(got, s.order()) || len(tr.boots) != 1+s.boots {
		t.Fatalf("%s: undisturbed, ran %q, booted as %v", s.name, got, tr.boots)
	}
	return left, places
}

// The machine loses its power at every such point. Attempts that were under way begin anew, those that were over do not,
// and what is on the host in the end is the same. That what was written is on the disk is another test's matter.
func TestWhereverThePowerIsCutTheHostIsBroughtToTheSame(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	h := newHost(t)
	reached := map[string]bool{}
	for _, s := range scenarios(t, h) {
		want, places := h.undisturbed(t, s)
		for _, place := range places {
			if reached[place] && !thorough(t) {
				continue
			}
			reached[place] = true
			t.Run(s.name+"/"+place, func(t *testing.T) {
				tr := trial{host: h, cut: true}
				left, _ := tr.through(t, s, place)
				if got := strings.Join(h.ran(t), " ") + " "; !s.again().MatchString(got) {
					t.Errorf("ran %q", got)
				}
				if diff := cmp.Diff(want, left); diff != "" {
					t.Errorf("the host differs from one on which nothing went wrong: %s", diff)
				}
				// The power that was lost once is one boot more; where a reboot was owed it is taken for that.
				if len(tr.boots) < 2 || len(tr.boots) > 2+s.boots {
					t.Errorf("booted as %v", tr.boots)
				}
			})
		}
	}
}

// again matches what runs when attempts that were under way begin anew. A step that runs once is not run again when its
// flag was there.
func (s scenario) again() *regexp.Regexp {
	var all strings.Builder
	for _, attempt := range s.ran {
		begun := ""
		for _, step := range slices.Backward(attempt) {
			begun = "(" + step + " " + begun + ")?"
		}
		all.WriteString(begun)
		for _, step := range attempt {
			if step == "once" {
				step = "(once )?"
			} else {
				step += " "
			}
			all.WriteString(step)
		}
	}
	return regexp.MustCompile("^" + all.String() + "$")
}
