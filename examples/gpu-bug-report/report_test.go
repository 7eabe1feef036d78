// Package bugreport_test installs the example as its README does, on a machine with systemd and a stand-in for NVIDIA's script.
package bugreport_test

import (
	"context"
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/manual"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// bugReport writes the content of /fault, and hangs if that is "hang".
const bugReport = `#!/bin/sh
[ "$1" = --output-file ] || exit 1
cat /fault > "$2.gz"
sleep 1
! grep -q hang /fault || sleep 1000
echo " complete" >> "$2.gz"
`

func TestReportIsSavedBeforeTheReboot(t *testing.T) {
	tier.BeyondCI(t)
	tier.Root(t)
	here, err := filepath.Abs("package")
	must.NoError(t, err)
	manifest := manual.YAML(t, "examples/gpu-bug-report/README.md", "Install") +
		`      env: [{name: GPU_BUG_REPORT_SECONDS, value: "10"}, {name: GPU_BUG_REPORT_KEEP, value: "2"}]` + "\n"
	m := machines.ForTest(t, machines.Options{
		Binds: []machines.Bind{
			{Source: here, Target: "/srv/package"},
			{Source: programs.Path(t, "nodeagent"), Target: "/usr/bin/nodeagent"},
			{Source: programs.Path(t, "fettle-step"), Target: "/usr/bin/fettle-step"},
		},
		Files: []machines.File{
			{Path: "/usr/bin/nvidia-bug-report.sh", Text: bugReport, Mode: 0o755},
			{Path: "/srv/nodewright.yaml", Text: strings.Replace(manifest, `{nvidia.com/gpu.present: "true"}`, "{}", 1)},
		},
	})
	run := func(command string) string {
		t.Helper()
		out, err := m.Exec(t.Context(), "sh", "-ec", command)
		must.NoError(t, err)
		return out
	}
	report := func(fault, status string) {
		t.Helper()
		conditions := []api.Condition{{Type: fettlev1alpha1.ConditionGPUHardwareHealthy, Status: status, Reason: fault}}
		content, err := json.MarshalIndent(api.Status{Health: api.Health{Conditions: conditions}}, "", "  ")
		must.NoError(t, err)
		must.NoError(t, m.WriteFile(t.Context(), "/fault", fault, 0o644))
		run("mkdir -p /run/fettle; echo '" + string(content) + "' > /run/fettle/status.json")
	}
	rebootWith := func(fault, status, want string) {
		t.Helper()
		report(fault, status)
		_, err := m.Reboot(t.Context())
		must.NoError(t, err)
		if got := run("cat /var/log/gpu-bug-report/* 2>/dev/null || true"); got != want {
			t.Errorf("after the fault %q, the reports are %q, want %q", fault, got, want)
		}
	}
	withoutReload := func(command string) {
		t.Helper()
		const lastLoad = "systemctl show --property=GeneratorsStartTimestampMonotonic,UnitsLoadTimestampMonotonic"
		before := run(lastLoad)
		if run(command); run(lastLoad) != before {
			t.Errorf("%s has reloaded systemd", command)
		}
	}
	withoutReload("nodeagent apply --wait -f /srv/nodewright.yaml --image gpu-bug-report=/srv/package")
	rebootWith("none", "True", "")
	report("first", "False")
	await.For(t, "the first report", func(ctx context.Context) error {
		_, err := m.Exec(ctx, "grep", "first", "/run/gpu-bug-report.faults")
		return err
	})
	rebootWith("second", "False", "first complete\nsecond complete\n")
	rebootWith("hang", "False", "second complete\nhang")
	withoutReload("nodeagent uninstall gpu-bug-report --wait; test $(systemctl is-active gpu-bug-report) = inactive; test ! -e /etc/gpu-bug-report.sh")
}
