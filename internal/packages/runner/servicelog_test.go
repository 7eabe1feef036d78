package runner_test

import (
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// Each service has run before, and has left processes behind, as a container runtime does.
func showsWhyARestartFailed(t *testing.T, c fixture) {
	const earlierRun = `for i in $(seq 30); do sleep 600 & done; trap 'echo earlier run stops; exit' TERM; echo earlier run; touch $0.ran; wait`
	file := testPackage{name: "failing", modes: all()}.build(t, c.host)
	w := singlePackageWork(c.name, file, 1, stages.Package{Name: "failing", Interrupt: &stages.Disruption{Type: stages.Service}}, execute.Package{})
	for _, tc := range []struct {
		name, settings, script, wantEnd string
		timeout                         time.Duration
	}{
		{name: "fails-to-start", settings: "Type=notify", script: "seq 5000; echo invalid config >&2; exit 3", wantEnd: "5000\ninvalid config"},
		{name: "crashes", script: "sleep 1; echo invalid config; exit 3", wantEnd: "invalid config"},
		{name: "loops", settings: "Type=notify\nRestart=always\nRestartSec=5", script: "echo invalid config; exit 3", wantEnd: "invalid config"},
		{name: "silent", settings: "Type=notify", script: "exit 3", wantEnd: "Failed to start silent.service."},
		{name: "unlogged", settings: "Type=notify\nStandardOutput=null\nLogLevelMax=emerg", script: "exit 3", wantEnd: "it is failed (result: exit-code, status: 3)"},
		{name: "hangs", settings: "Type=notify", script: "echo database is locked; exec sleep 600", timeout: 8 * time.Second, wantEnd: "database is locked"},
	} {
		script := "/run/" + tc.name + ".sh"
		for path, content := range map[string]string{
			script: "#!/bin/sh\nif [ -e $0.ran ]; then " + tc.script + "; fi\nsystemd-notify --ready || true\n" + earlierRun + "\n",
			"/etc/systemd/system/" + tc.name + ".service": "[Service]\nKillMode=process\nNotifyAccess=all\nExecStart=/bin/sh " + script + "\n" + tc.settings + "\n",
		} {
			if err := c.WriteFile(t.Context(), path, content, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		c.shell(t, "systemctl start "+tc.name+"; until [ -e "+script+".ran ]; do sleep 0.05; done")
		w.Plan.Packages[0].Interrupt.Services = []string{tc.name}
		w.Plan.Packages[0].Rerun = stages.Rerun{ID: tc.name, Stage: stages.Interrupt}
		w.Plan.Packages[0].Timeout = tc.timeout
		n := c.runToEnd(t, w).Notes["failing"]
		if !strings.HasSuffix(n.Tail, tc.wantEnd) {
			t.Errorf("%s: want the output to end with %q: %+v", tc.name, tc.wantEnd, n)
		}
		if strings.Contains(n.Tail, "earlier run") || strings.Count(n.Tail, "\n") >= 10 {
			t.Errorf("%s: want at most 10 lines, and none of the earlier run: %s", tc.name, n.Tail)
		}
		c.shell(t, "systemctl kill --signal=KILL "+tc.name+" || true; systemctl stop "+tc.name)
	}
}
