package e2e

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// TestChecksInTheHostsRoot runs the agent as in its pod: in a root without a shell, with the host's root at /host.
func TestChecksInTheHostsRoot(t *testing.T) {
	t.Parallel()
	tier.Root(t)
	m := machines.ForTest(t, machines.Options{
		Binds: []machines.Bind{{Source: programs.Path(t, "nodeagent"), Target: "/pod/nodeagent"}},
		Files: []machines.File{{Path: "/pod/checks.yaml", Text: `checks:
- {name: in-host, kind: exec, root: host, command: [sh, -c, "test -d /pod"]}
- {name: in-either, kind: exec, root: auto, command: [/bin/true]}
- {name: in-agent, kind: exec, command: [/bin/true]}
- {name: logged, kind: journal-pattern, identifier: pump, pattern: '(?P<object>\w+) is stuck', lookback: 1h}
- {name: not-logged, kind: journal-pattern, identifier: fan, pattern: stuck, lookback: 1h}
`}},
	})
	_, err := m.Exec(t.Context(), "sh", "-euc", "cd /pod; mkdir host proc dev; mount --rbind / host; mount --rbind /proc proc; mount --rbind /dev dev; "+
		"echo 'valve3 is stuck' | systemd-cat --identifier=pump")
	must.NoError(t, err)
	await.That(t, "the message is in the journal", func() bool {
		out, _ := m.Exec(t.Context(), "journalctl", "--identifier=pump")
		return strings.Contains(out, "valve3")
	})
	type result struct {
		Name, Verdict, Message string
		Subjects               []string
	}
	check := func(command string) map[string]result {
		t.Helper()
		out, _ := m.Exec(t.Context(), "sh", "-c", command+" 2>/dev/null || true")
		var report struct{ Checks []result }
		if err := json.Unmarshal([]byte(out), &report); err != nil {
			t.Fatalf("%v:\n%s", err, out)
		}
		byName := map[string]result{}
		for _, r := range report.Checks {
			byName[r.Name] = r
		}
		return byName
	}

	got := check("chroot /pod /nodeagent check --config=/checks.yaml --host-root=/host --output=json")
	for name, want := range map[string]string{"in-host": "ok", "in-either": "ok", "in-agent": "unknown", "logged": "fatal", "not-logged": "ok"} {
		if got[name].Verdict != want {
			t.Errorf("got %+v, want %s to be %s", got[name], name, want)
		}
	}
	if subjects := got["logged"].Subjects; len(subjects) != 1 || subjects[0] != "valve3" {
		t.Errorf("got the subjects %q, want valve3", subjects)
	}

	got = check("setpriv --bounding-set=-sys_chroot /pod/nodeagent check --config=/pod/checks.yaml --host-root=/pod/host --output=json")
	for _, name := range []string{"in-host", "logged"} {
		if r := got[name]; r.Verdict != "unknown" || !strings.Contains(r.Message, "agent.hostCommands") {
			t.Errorf("without the capability: got %+v, want %s to be unknown and to name the chart value", r, name)
		}
	}
}
