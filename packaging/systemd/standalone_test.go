package systemd_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/port"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// brokenCNI is the path of an invalid file that makes the cni-config check fail.
const (
	brokenCNI = "/etc/cni/net.d/10-broken.conf"
	cniField  = "FETTLE_CHECK=cni-config"
)

// requiredUnit is a unit that the systemd-units check is configured to require.
const requiredUnit = "needed.service"

// startStandalone starts a machine with the agent's shipped unit and no cluster. It also returns the URL of the agent's
// HTTP endpoint.
func startStandalone(t *testing.T) (f *fixture, url string) {
	t.Helper()
	tier.Root(t)
	p, err := port.Reserve(port.ReuseAddress)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Release)
	f = &fixture{Machine: machines.ForTest(t, machines.Options{
		Name:  "alone",
		Binds: []machines.Bind{{Source: programs.Path(t, "nodeagent"), Target: "/usr/bin/nodeagent"}},
		Files: []machines.File{
			{Path: "/etc/systemd/system/nodeagent.service", Text: read(t, "nodeagent.service")},
			{Path: "/etc/systemd/system/" + requiredUnit, Text: "[Service]\nExecStart=/bin/sleep infinity\n"},
			{Path: "/etc/fettle/nodeagent.yaml", Mode: 0o600, Text: `
endpoints:
  metricsAddress: 127.0.0.1:` + p.String() + `
checks:
- name: default-route # the machine shares the test host's network
  disabled: true
- name: cni-config
  interval: 1s
  timeout: 900ms
  failureThreshold: 1
  successThreshold: 1
  flapping: {changes: 0} # this test changes the result often
- name: systemd-units
  units: [` + requiredUnit + `]
  interval: 1h # a D-Bus signal triggers the check
  failureThreshold: 1
  successThreshold: 1
  flapping: {changes: 0}
`},
		},
	})}
	f.exec(t, "systemctl", "start", requiredUnit, "nodeagent.service") // returns once the agent reports readiness
	return f, "http://127.0.0.1:" + p.String()
}

// breakCNI makes the cni-config check fail.
func (f *fixture) breakCNI(t *testing.T) {
	t.Helper()
	if err := f.WriteFile(t.Context(), brokenCNI, "{ not JSON", 0o644); err != nil {
		t.Fatal(err)
	}
}

func (f *fixture) repairCNI(t *testing.T) {
	t.Helper()
	if err := f.RemoveFile(t.Context(), "/etc/cni"); err != nil {
		t.Fatal(err)
	}
}

// status runs `nodeagent status` on the machine.
func (f *fixture) status(t *testing.T, args ...string) (out string, code int) {
	t.Helper()
	out = f.exec(t, append([]string{"sh", "-c", `nodeagent status "$@"; echo "exit status $?"`, "sh"}, args...)...)
	printed, status, _ := strings.CutLast(out, "exit status ")
	if _, err := fmt.Sscan(status, &code); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return printed, code
}

func (f *fixture) awaitVerdict(t *testing.T, check, want string) {
	t.Helper()
	await.Within(time.Minute).Until(t, check+" is "+want, func(context.Context) bool {
		out, _ := f.status(t, "--output=json")
		var got struct {
			Health struct {
				Checks []struct{ Name, Verdict string }
			}
		}
		if err := json.Unmarshal([]byte(out), &got); err != nil {
			return false // no agent is responding
		}
		for _, c := range got.Health.Checks {
			if c.Name == check {
				return c.Verdict == want
			}
		}
		return false
	})
}

// countInJournal counts the occurrences of text in the journal entries of the cni-config check.
func (f *fixture) countInJournal(t *testing.T, text string) int {
	t.Helper()
	return strings.Count(f.exec(t, "journalctl", "--no-pager", "--output=cat", cniField), text)
}

func (f *fixture) awaitInJournal(t *testing.T, text string, more int) {
	t.Helper()
	await.Within(time.Minute).Until(t, fmt.Sprintf("the journal entries with %s contain %q more than %d times", cniField, text, more), func(context.Context) bool {
		return f.countInJournal(t, text) > more
	})
}

const (
	brokenLogLine   = "verdict=fatal reason=CNIConfigInvalid"
	repairedLogLine = "verdict=notApplicable reason=NotApplicable"
)

func TestStandaloneHost(t *testing.T) {
	t.Parallel()
	f, url := startStandalone(t)

	t.Run("status shows the health, the agent and its configuration", func(t *testing.T) {
		var out string
		await.Within(time.Minute).Until(t, "the host is healthy", func(context.Context) bool {
			var code int
			out, code = f.status(t)
			return code == 0
		})
		for _, want := range []string{
			`Host +Healthy for \d.*: \d+ ok`, `Agent +Service on node alone, version \S+, PID \d+, up \d`,
			`Cluster +none configured; running standalone`, `Configuration +/etc/fettle/nodeagent.yaml`, `\nroot-filesystem +ok +OK +`,
		} {
			if !regexp.MustCompile(want).MatchString(out) {
				t.Errorf("no %q in\n%s", want, out)
			}
		}
	})
	t.Run("the HTTP endpoint responds", func(t *testing.T) {
		for path, want := range map[string]string{"/healthz": "ok\n", "/readyz": "ok\n", "/metrics": "fettle_decided 1\n"} {
			if code, body := get(t, url+path); code != 200 || !strings.Contains(body, want) {
				t.Errorf("%s: %d %s", path, code, body)
			}
		}
		if code, _ := get(t, url+"/status"); code != 404 {
			t.Errorf("GET /status returned %d, want 404", code)
		}
	})
	t.Run("only root can use the socket and any user can read the status file", func(t *testing.T) {
		if got := f.exec(t, "stat", "--format=%a %U", "/run/fettle", "/run/fettle/agent.sock", "/run/fettle/status.json"); got != "755 root\n600 root\n644 root" {
			t.Errorf("%s", got)
		}
		await.Within(time.Minute).Until(t, "an unprivileged user reads a healthy status", func(ctx context.Context) bool {
			out, err := f.Exec(ctx, "setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "nodeagent", "status")
			return err == nil && strings.HasPrefix(out, "Only root can query the agent. This status was written ") && strings.Contains(out, "Host           Healthy")
		})
	})
	t.Run("a change appears in the journal, the status and the metrics", func(t *testing.T) {
		f.breakCNI(t)
		f.awaitInJournal(t, brokenLogLine, 0)
		f.awaitVerdict(t, "cni-config", "fatal")
		out, code := f.status(t)
		if code != 1 || !strings.Contains(out, "Host           Unhealthy for ") || !strings.Contains(out, "(CNIConfigInvalid)") {
			t.Errorf("exit status %d\n%s", code, out)
		}
		await.Within(time.Minute).Until(t, "the status file has the change", func(ctx context.Context) bool {
			text, err := f.ReadFile(ctx, "/run/fettle/status.json")
			return err == nil && strings.Contains(text, "CNIConfigInvalid")
		})
		if out := f.exec(t, "nodeagent", "metrics"); !strings.Contains(out, `fettle_condition_status{status="False",type="fettle.dev/NetworkReady"} 1`) {
			t.Errorf("%s", out)
		}
		if code, body := get(t, url+"/readyz"); code != 200 {
			t.Errorf("a failing check made the agent unready: %d %s", code, body)
		}
	})
	t.Run("logging continues after journald restarts", func(t *testing.T) {
		f.exec(t, "systemctl", "restart", "systemd-journald.service")
		before := f.countInJournal(t, repairedLogLine)
		f.repairCNI(t)
		f.awaitVerdict(t, "cni-config", "notApplicable")
		f.awaitInJournal(t, repairedLogLine, before)
	})
	t.Run("a hung journald does not block checks", func(t *testing.T) {
		broken, repaired := f.countInJournal(t, brokenLogLine), f.countInJournal(t, repairedLogLine)
		journal := f.exec(t, "systemctl", "show", "-P", "MainPID", "systemd-journald.service")
		f.exec(t, "kill", "-STOP", journal)
		resume := func() { f.exec(t, "kill", "-CONT", journal) }
		defer func() {
			if t.Failed() {
				resume()
			}
		}()
		// Fill journald's socket, so that the next writer blocks.
		f.exec(t, "sh", "-c", `while printf 'MESSAGE=flood\n' | timeout 5 logger --journald; do :; done`)
		f.breakCNI(t)
		f.awaitVerdict(t, "cni-config", "fatal")
		f.repairCNI(t)
		f.awaitVerdict(t, "cni-config", "notApplicable")
		f.breakCNI(t)
		f.awaitVerdict(t, "cni-config", "fatal")
		resume()
		f.awaitInJournal(t, brokenLogLine, broken) // the line that was queued
		f.repairCNI(t)
		f.awaitInJournal(t, repairedLogLine, repaired)
		if got := f.show(t, "NRestarts"); got != "0" {
			t.Errorf("the agent was restarted %s times", got)
		}
	})
	t.Run("the agent receives unit changes after D-Bus is killed and restarted", func(t *testing.T) {
		bus := func() string { return f.exec(t, "systemctl", "show", "-P", "MainPID", "dbus.service") }
		before := bus()
		f.exec(t, "systemctl", "kill", "--signal=KILL", "dbus.service")
		await.Within(time.Minute).Until(t, "D-Bus has restarted", func(ctx context.Context) bool {
			_, err := f.Exec(ctx, "systemctl", "start", "dbus.service")
			now := bus()
			return err == nil && now != before && now != "0"
		})
		for range 2 {
			f.exec(t, "systemctl", "stop", requiredUnit)
			f.awaitVerdict(t, "systemd-units", "fatal")
			f.exec(t, "systemctl", "start", requiredUnit)
			f.awaitVerdict(t, "systemd-units", "ok")
		}
		if got := f.show(t, "NRestarts"); got != "0" {
			t.Errorf("the agent was restarted %s times", got)
		}
	})
	t.Run("a reload applies a valid file and rejects an invalid one without a restart", func(t *testing.T) {
		pid := f.show(t, "MainPID")
		file := f.exec(t, "cat", "/etc/fettle/nodeagent.yaml")
		rewrite := func(text string) {
			if err := f.WriteFile(t.Context(), "/etc/fettle/nodeagent.yaml", text, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		rewrite(strings.Replace(file, "interval: 1s", "interval: 2s", 1))
		f.exec(t, "systemctl", "reload", "nodeagent.service")
		await.Within(time.Minute).Until(t, "the second configuration is active", func(context.Context) bool {
			out, _ := f.status(t)
			return strings.Contains(out, ", generation 2, ")
		})
		rewrite("checks: [{name: no-such-check}]\n")
		if out, err := f.Exec(t.Context(), "systemctl", "reload", "nodeagent.service"); err == nil {
			t.Errorf("the reload of an invalid file succeeded: %s", out)
		}
		await.Within(time.Minute).Until(t, "status reports the error", func(context.Context) bool {
			out, _ := f.status(t)
			return strings.Contains(out, "NOT FULLY APPLIED") && strings.Contains(out, "no-such-check")
		})
		rewrite(file)
		await.Within(time.Minute).Until(t, "the error is cleared", func(context.Context) bool {
			out, _ := f.status(t)
			return !strings.Contains(out, "NOT FULLY APPLIED")
		})
		await.Within(time.Minute).Until(t, "the service is active", func(context.Context) bool { return f.show(t, "ActiveState") == "active" })
		if now := f.show(t, "MainPID"); now != pid {
			t.Errorf("the agent's PID is %s, want %s", now, pid)
		}
	})
	t.Run("a misspelled variable fails a reload and is ignored at startup", func(t *testing.T) {
		const variables = "/etc/fettle/nodeagent.env"
		f.edit(t, variables, "FETTLE_LOG_LVEL=debug\nFETTLE_LOG_FORMAT=journal\n")
		if out, err := f.Exec(t.Context(), "systemctl", "reload", "nodeagent.service"); err == nil {
			t.Errorf("the reload with a misspelled variable succeeded: %s", out)
		}
		if !strings.Contains(f.exec(t, "journalctl", "--no-pager", "--output=cat", "--unit=nodeagent"), `did you mean "FETTLE_LOG_LEVEL"?`) {
			t.Error("the journal does not explain the error")
		}
		f.exec(t, "systemctl", "restart", "nodeagent.service")
		await.Within(time.Minute).Until(t, "status reports the ignored variable", func(context.Context) bool {
			out, code := f.status(t)
			return code == 0 && strings.Contains(out, "NOT FULLY APPLIED") && strings.Contains(out, "FETTLE_LOG_LVEL") &&
				strings.Contains(out, "using the configuration without the invalid values")
		})
		f.edit(t, variables, "FETTLE_LOG_FORMAT=journal\n")
		f.exec(t, "systemctl", "reload", "nodeagent.service")
		f.exec(t, "systemctl", "restart", "nodeagent.service")
		await.Within(time.Minute).Until(t, "no variable is ignored", func(context.Context) bool {
			out, code := f.status(t)
			return code == 0 && !strings.Contains(out, "NOT FULLY APPLIED")
		})
	})
	t.Run("a line that systemd drops is reported and disables host work", func(t *testing.T) {
		const variables = "/etc/fettle/nodeagent.env"
		for why, prefix := range map[string]string{`it starts with "export"`: "export ", "it starts with a byte order mark": "\ufeff"} {
			f.edit(t, variables, prefix+"FETTLE_WORK_DISABLED=true\n")
			if out, err := f.Exec(t.Context(), "systemctl", "reload", "nodeagent.service"); err == nil {
				t.Errorf("the reload succeeded: %s", out)
			}
			f.exec(t, "systemctl", "restart", "nodeagent.service")
			f.awaitVerdict(t, "agent-config", "degraded")
			await.Within(time.Minute).Until(t, "status reports the line and the disabled work", func(context.Context) bool {
				out, _ := f.status(t)
				return strings.Contains(out, variables+":1: systemd ignores this line, because "+why) && strings.Contains(out, "work.disabled is set")
			})
		}
		f.edit(t, variables, "")
	})
	t.Run("a key that other users can read is not used, and status reports it", func(t *testing.T) {
		const key, warning = "/var/lib/fettle/sealing.key", "NO KEY FOR SEALED VALUES"
		for _, tc := range []struct {
			mode  string
			warns bool
		}{{"0644", true}, {"0600", false}} {
			f.exec(t, "chmod", tc.mode, key)
			f.exec(t, "systemctl", "restart", "nodeagent.service")
			await.Within(time.Minute).Until(t, "status is correct for a key with mode "+tc.mode, func(context.Context) bool {
				out, code := f.status(t)
				return code == 0 && strings.Contains(out, warning) == tc.warns
			})
		}
	})
	t.Run("a killed agent is restarted", func(t *testing.T) {
		pid := f.show(t, "MainPID")
		f.exec(t, "systemctl", "kill", "--signal=KILL", "nodeagent.service")
		await.Within(time.Minute).Until(t, "a new process responds", func(context.Context) bool {
			out, code := f.status(t)
			return code == 0 && !strings.Contains(out, "PID "+pid+",")
		})
	})
	t.Run("the last status remains after the agent stops", func(t *testing.T) {
		pid := f.show(t, "MainPID")
		f.exec(t, "systemctl", "stop", "nodeagent.service")
		out, code := f.status(t)
		// The verdict is not compared: the machine shares its kernel with the other tests, whose load can degrade it.
		if code != 2 || !strings.HasPrefix(out, "NO AGENT IS RUNNING. The last one exited ") || !strings.Contains(out, "PID "+pid+",") ||
			!strings.Contains(out, "\nHost ") {
			t.Errorf("exit status %d\n%s", code, out)
		}
		if out, err := f.Exec(t.Context(), "test", "-e", "/run/fettle/agent.sock"); err == nil {
			t.Errorf("the socket still exists %s", out)
		}
	})
}

// maxExposure is the limit for the unit's exposure score in systemd-analyze security, times ten. The unit file explains
// the remaining exposure. Most of it is because the agent runs as root, needs an unmodified view of the host and its
// kernel log, and unpacks packages whose files have other owners.
const maxExposure = "41"

func TestTheUnitIsHardened(t *testing.T) {
	t.Parallel()
	m := machines.ForTest(t, machines.Options{
		Name: "hardened",
		Files: []machines.File{
			{Path: "/etc/systemd/system/nodeagent.service", Text: read(t, "nodeagent.service")},
			{Path: "/usr/bin/nodeagent", Text: "#!/bin/sh\n", Mode: 0o755},
		},
	})
	out, err := m.Exec(t.Context(), "systemd-analyze", "security", "--no-pager", "--threshold="+maxExposure, "nodeagent.service")
	lines := strings.Split(strings.TrimSpace(out), "\n")
	t.Log(lines[len(lines)-1])
	if err != nil {
		t.Errorf("the exposure exceeds %s: %v", maxExposure, err)
	}
}

func get(t *testing.T, url string) (int, string) {
	t.Helper()
	response, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, string(body)
}
