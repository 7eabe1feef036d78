package e2e

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// TestRebootCommandFromThePod runs the agent with the capabilities and the read-only host of the DaemonSet. Like dnf, the
// command fails if it cannot write its log.
func TestRebootCommandFromThePod(t *testing.T) {
	t.Parallel()
	tier.Root(t)
	m := machines.ForTest(t, machines.Options{
		Binds: []machines.Bind{{Source: programs.Path(t, "nodeagent"), Target: "/pod/nodeagent"}},
		Files: []machines.File{
			{Path: "/pod/checks.yaml", Text: `checks: [{name: reboot-required, command: [needs-restarting, -r, "it's $HOME"], exitCode: 1, timeout: 10s}]`},
			{Path: "/pod/start", Text: `mkdir -p /pod/host /run/fettle
mount --rbind / /pod/host
mount -o remount,bind,ro /pod/host
mount -o remount,bind,ro /pod/host/run
setpriv --no-new-privs --bounding-set=-all,+chown,+dac_override,+fowner,+fsetid \
  /pod/nodeagent check reboot-required --config=/pod/checks.yaml --host-root=/pod/host --output=json 2>/dev/null`},
		},
	})
	for _, tc := range []struct{ script, reason, message string }{
		{`echo "$2"; exit 1`, "RebootRequired", "it's $HOME"},
		{"exit 0", "OK", "no reboot"},
		{"echo Config error >&2; exit 1", "RebootNeedUnknown", "Config error"},
		{"yes", "RebootNeedUnknown", "killed"},
	} {
		must.NoError(t, m.WriteFile(t.Context(), "/usr/bin/needs-restarting", "#!/bin/sh -e\ndate >>/var/log/dnf.log\n"+tc.script, 0o755))
		out, err := m.Exec(t.Context(), "unshare", "--mount", "sh", "-e", "/pod/start")
		must.NoError(t, err)
		var report struct {
			Checks []struct{ Reason, Message string }
		}
		must.NoError(t, json.Unmarshal([]byte(out), &report))
		if len(report.Checks) != 1 || report.Checks[0].Reason != tc.reason || !strings.Contains(report.Checks[0].Message, tc.message) {
			t.Errorf("%s: got %+v, want %s with %q", tc.script, report.Checks, tc.reason, tc.message)
		}
	}
	if left, err := m.Exec(t.Context(), "sh", "-c", "ls /run/fettle; systemctl list-units --all --no-legend 'fettle-*'"); err != nil || left != "" {
		t.Errorf("left on the host: %q, %v", left, err)
	}
}
