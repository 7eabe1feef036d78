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
		p := stages.Package{Name: tc.name, Interrupt: &stages.Disruption{Type: stages.Service, Services: []string{tc.name}}}
		file := testPackage{name: tc.name, modes: withMode(map[string][]testStep{}, "post-interrupt")}.build(t, c.host)
		n := c.runToEnd(t, singlePackageWork("why-"+tc.name, file, 1, p, execute.Package{StageTimeout: tc.timeout})).Notes[tc.name]
		if timedOut := n.Reason == execute.DeadlineExceeded; timedOut != (tc.timeout > 0) {
			t.Errorf("%s: unexpected reason: %+v", tc.name, n)
		}
		if !strings.HasSuffix(n.Tail, tc.wantEnd) {
			t.Errorf("%s: want the output to end with %q: %+v", tc.name, tc.wantEnd, n)
		}
		if strings.Contains(n.Tail, "earlier run") || strings.Count(n.Tail, "\n") >= 10 {
			t.Errorf("%s: want at most 10 lines, and none of the earlier run: %s", tc.name, n.Tail)
		}
		if tc.wantEnd == "invalid config" { // what the logs commands print
			c.shell(t, "grep -r 'invalid config' /var/log/skyhook/why-"+tc.name+"/")
		}
		c.shell(t, "systemctl kill --signal=KILL "+tc.name+" || true; systemctl stop "+tc.name)
	}
}
