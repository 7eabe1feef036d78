package hostwork_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/tier"
)

const deaths = "/var/lib/deaths"

// crashPatch makes the agent kill itself at each fault point, once for each number of steps that have run so far.
var crashPatch = map[string]map[string]string{"packages/execute/points.go": {
	"package execute": `import ("fmt"; "os"; "syscall")`,
	"func (e *Environment) Reach(p Point) {": `
		ran, _ := os.ReadFile("` + ran + `")
		if os.Mkdir(fmt.Sprintf("` + deaths + `/%s.%d", p, len(ran)), 0o700) == nil {
			syscall.Kill(os.Getpid(), syscall.SIGKILL)
			select {}
		}`,
}}

// The runner's tests crash it at every fault point in many scenarios. This test crashes the whole agent under its unit,
// including the local plan store and the admissions that it creates.
func TestCrashAtEveryFaultPointGivesSameResult(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	program := filepath.Join(buildWith(t, "mortal", crashPatch), "nodeagent")
	config := "work: {stepProgram: /usr/bin/fettle-step}\nchecks:\n"
	for _, k := range catalogue.Kinds() { // each start would wait for the first run of these checks
		if !k.Template {
			config += "- {name: " + k.Name + ", disabled: true}\n"
		}
	}
	// work applies a package with a reboot and returns the resulting files.
	work := func(prepare string) (h *host, left string) {
		h = newHost(t, config, machines.File{Path: "/etc/systemd/system/" + unit + ".d/soon.conf", Text: "[Service]\nRestartSec=0\n"})
		if err := h.CopyIn(t.Context(), program, "/opt/nodeagent"); err != nil {
			t.Fatal(err)
		}
		h.run(prepare + "; sed -i s,/usr/bin/nodeagent,/opt/nodeagent, /etc/systemd/system/" + unit + "; systemctl daemon-reload; systemctl restart " + unit)
		before, err := h.BootID()
		if err != nil {
			t.Fatal(err)
		}
		h.plan("{type: reboot}", map[string]string{"config.sh": "true"})
		after, err := h.AwaitBoot(t.Context(), before)
		if err != nil {
			t.Fatal(err)
		}
		h.awaitLocalWork("the package is done", func(w api.Work) bool { _, p := tuning(w); return p.Done })
		if again, err := h.BootID(); err != nil || again != after {
			t.Errorf("rebooted twice: %q %v", again, err)
		}
		if got := h.steps(); !slices.Equal(got, all) {
			t.Errorf("ran %q", got)
		}
		return h, h.run("find /var/lib/skyhook -type f | sort")
	}
	_, want := work("true")
	h, got := work("mkdir " + deaths)
	if got != want {
		t.Errorf("files after the crashes:\n%s\nwant those of a run without crashes:\n%s", got, want)
	}
	died := strings.Fields(h.run("ls " + deaths + " | cut -d. -f1"))
	t.Logf("killed %d times", len(died))
	// This scenario changes no plan, uninstalls nothing and restarts no service. An agent that is killed at the end of
	// a task skips the points after it, and the shutdown can happen before the reboot request returns.
	optional := []execute.Point{execute.Reconciled, execute.Unflagged, execute.ServiceRestarted, execute.Swept, execute.Collected, execute.RebootRequested}
	for _, p := range execute.Points {
		if !slices.Contains(died, string(p)) && !slices.Contains(optional, p) {
			t.Errorf("the agent was never killed at %s", p)
		}
	}
}
