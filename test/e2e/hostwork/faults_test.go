package hostwork_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/agent/api"
)

// fails runs a command that is expected to fail and returns its output.
func (h *host) fails(script string) string {
	h.t.Helper()
	return h.run(script + " 2>&1 && echo it did not fail || true")
}

func TestWorkUnderFaults(t *testing.T) {
	t.Parallel()
	h := newHost(t, `work: {stepFolder: /run/steps}
checks:
- {name: default-route, disabled: true}
- {name: agent-work, flapping: {changes: 0}} # this test changes the result often
- {name: relic, kind: file, path: /etc/relic, condition: fettle.dev/RelicReady, interval: 1s, timeout: 500ms, failureThreshold: 1, successThreshold: 1, flapping: {changes: 0}}
`)
	h.run("touch /etc/relic; mkdir /run/steps; mount -t tmpfs -o noexec tmpfs /run/steps")

	t.Run("the step directory is mounted noexec", func(t *testing.T) {
		h.t = t
		h.plan("{type: service, services: [dbus]}", nil)
		w := h.awaitLocalWork("the problem is reported", func(w api.Work) bool { return w.State == api.WorkBlocked })
		if w.Reason != "StepNotExecutable" || !strings.Contains(w.Message, "noexec") || !strings.Contains(w.Message, "work.stepFolder") {
			t.Errorf("%s: %s", w.Reason, w.Message)
		}
		h.run("mount -o remount,exec /run/steps")
		h.awaitLocalWork("the work resumes automatically", h.complete)
		if got := h.steps(); !slices.Equal(got, all) {
			t.Errorf("ran %q", got)
		}
		if copies := strings.Fields(h.run("ls /run/steps")); len(copies) != 1 || !strings.HasPrefix(copies[0], "fettle-step-") {
			t.Errorf("copies of fettle-step: %q", copies)
		}
	})
	t.Run("a second agent waits for the lock", func(t *testing.T) {
		h.t = t
		h.run("systemd-run --unit=other nodeagent run --config=/dev/null --state-dir=/run/other --work-state-folder=" + strings.TrimSuffix(state, "/") +
			" --endpoints-socket=/run/other.sock --endpoints-status-file=/run/other.json")
		h.run("until grep -q AnotherAgent /run/other.json; do sleep 0.1; done")
		h.run("systemctl stop " + unit + `; until grep -q '"state": "Running"' /run/other.json; do sleep 0.1; done`) // it has acquired the lock
		h.run("systemctl stop other; systemctl start " + unit)
	})
	t.Run("a recheck detects and reports drift", func(t *testing.T) {
		h.t = t
		h.plan("{type: service, services: [dbus]}", map[string]string{"config.sh": "touch /etc/tuned", "config_check.sh": "echo checking; test -e /etc/tuned"})
		h.awaitLocalWork("the work is complete", h.complete)
		h.steps()
		h.run("nodeagent recheck tuning")
		h.awaitLocalWork("the recheck finds no drift", func(w api.Work) bool { _, p := tuning(w); return !p.CheckedAt.IsZero() && p.Drift == nil })
		if got := h.steps(); !slices.Equal(got, []string{"apply_check", "config_check", "post_interrupt_check"}) {
			t.Errorf("ran %q", got)
		}
		h.run("rm /etc/tuned; nodeagent recheck tuning")
		w := h.awaitLocalWork("the drift is reported", func(w api.Work) bool { _, p := tuning(w); return p.Drift != nil })
		if n, p := tuning(w); n.Status != "complete" || p.Drift.Check != "config-check" || !strings.Contains(p.Drift.Message, "exit status 1") {
			t.Errorf("%+v %+v", n, p.Drift)
		}
		if metrics := h.run("nodeagent metrics"); !strings.Contains(metrics, `fettle_work_package_drifted{nodewright="gpu",package="tuning",version="1.1.1"} 1`) {
			t.Error("the expected metric is missing")
		}
		h.run("until nodeagent status --output=json | grep -q HostDrifted; do sleep 0.1; done")
		h.run("nodeagent rerun tuning --stage config")
		h.awaitLocalWork("the configuration is applied again", func(w api.Work) bool { _, p := tuning(w); return h.complete(w) && p.Drift == nil })
		h.run("test -e /etc/tuned")
	})
	t.Run("the work waits for a host that is less healthy after its interrupt", func(t *testing.T) {
		h.t = t
		h.steps()
		h.plan("{type: service, services: [dbus]}", map[string]string{"post_interrupt.sh": "rm -f /etc/relic"})
		h.awaitLocalWork("the configuration is applied without an interrupt", h.complete)
		h.run("nodeagent rerun tuning --stage interrupt")
		w := h.awaitLocalWork("the work waits for the host to be healthy", func(w api.Work) bool {
			n, _ := tuning(w)
			return n.Reason == "AwaitsHealth" && strings.Contains(n.Message, "relic")
		})
		if n, p := tuning(w); n.Status != "in_progress" || !p.Done {
			t.Errorf("%+v", n)
		}
		h.run("systemctl kill --signal=KILL --kill-whom=main " + unit) // the health baseline must survive this
		h.awaitLocalWork("the work is still waiting", func(w api.Work) bool { n, _ := tuning(w); return n.Reason == "AwaitsHealth" })
		h.run("touch /etc/relic")
		h.awaitLocalWork("the work completes after the repair", h.complete)
	})
	for _, lost := range []struct{ name, damage, want string }{
		{"truncated", "truncate --size=100 " + state + "work.json", "package state of this host is lost"},
		{"gone", "rm " + state + "work.json", "the record of work on this host is incomplete"},
		{"in an unknown format", `sed -i 's/"format":1/"format":999/' ` + state + "plan.json", "read stored plan"},
	} {
		t.Run("the state file is "+lost.name, func(t *testing.T) {
			h.t = t
			h.steps()
			h.run("systemctl stop " + unit + "; " + lost.damage + "; systemctl start " + unit)
			w := h.awaitLocalWork("the problem is reported", func(w api.Work) bool { return w.State == api.WorkStateLost })
			h.plan("{type: reboot}", map[string]string{"apply.sh": "touch /run/done-all-the-same"})
			h.run("until nodeagent status --output=json | grep -q '\"reason\": \"WorkStateLost\"'; do sleep 0.1; done")
			if out := h.fails("nodeagent rerun tuning --stage apply"); !strings.Contains(out, lost.want) {
				t.Errorf("unexpected output of rerun: %s", out)
			}
			if metrics := h.run("nodeagent metrics"); !strings.Contains(metrics, `fettle_work_state{state="StateLost"} 1`) {
				t.Error("the expected metric is missing")
			}
			if restarts := h.run("systemctl show --property=NRestarts --value " + unit); restarts != "0" {
				t.Errorf("the agent was restarted %s times", restarts)
			}
			if got := h.steps(); len(got) > 0 {
				t.Errorf("ran %q although the state is lost: %s", got, w.Message)
			}
			h.plan("{type: service, services: [dbus]}", nil)
			h.generation = 0 // generations restart after a recovery
			h.run("nodeagent recover")
			h.awaitLocalWork("the state is recovered from the host as complete", h.complete)
			if got := h.steps(); slices.Contains(got, "apply") {
				t.Errorf("ran %q", got)
			}
			h.run("ls " + state + "*.damaged")
		})
	}
	t.Run("the commands in the documentation work", func(t *testing.T) {
		h.t = t
		h.run("systemctl stop " + unit + "; truncate --size=100 " + state + "work.json; systemctl start " + unit)
		h.awaitLocalWork("the state is lost", func(w api.Work) bool { return w.State == api.WorkStateLost })
		page, err := os.ReadFile("../../../docs/guides/host-packages.md")
		if err != nil {
			t.Fatal(err)
		}
		reference, err := os.ReadFile("../../../docs/reference/agent-api.md")
		if err != nil {
			t.Fatal(err)
		}
		headings := []string{"How steps run", "Recover from a lost state", "Detect drift", "Socket API"} // the others use a different package
		ran, recovered, heading := 0, false, ""
		for line := range strings.Lines(string(page) + string(reference)) {
			if title, is := strings.CutPrefix(line, "## "); is {
				heading = strings.TrimSpace(title)
			}
			command, is := strings.CutPrefix(line, "    $ ")
			if is && slices.Contains(headings, heading) {
				ran++
				h.run(command)
				if recovered = recovered || strings.HasPrefix(command, "nodeagent recover"); recovered {
					h.awaitLocalWork("the work is complete after "+command, h.complete)
				}
			}
		}
		if ran < 5 {
			t.Errorf("the pages have only %d commands", ran)
		}
	})
}

// In a container, the shipped unit sees the kernel's boot ID, which never changes. The agent cannot confirm the reboot,
// and a retry would reboot the host forever.
func TestUnchangedBootIDCausesOnlyOneReboot(t *testing.T) {
	t.Parallel()
	h := newHost(t, "checks:\n- {name: default-route, disabled: true}\n")
	h.run("rm /etc/systemd/system/" + unit + ".d/test.conf; systemctl daemon-reload; systemctl restart " + unit)
	before, err := h.BootID()
	if err != nil {
		t.Fatal(err)
	}
	h.plan("{type: reboot}", nil)
	after, err := h.AwaitBoot(t.Context(), before)
	if err != nil {
		t.Fatal(err)
	}
	w := h.awaitLocalWork("the interrupt has failed permanently", func(w api.Work) bool { n, _ := tuning(w); return n.Status == "erroring" })
	n, p := tuning(w)
	if n.Interrupt == nil || n.Interrupt.Phase != "Failed" || p.Reason != "RebootDidNotHappen" || !strings.Contains(p.Message, "the kernel did not") {
		t.Errorf("%+v", n)
	}
	if now, err := h.BootID(); err != nil || now != after {
		t.Errorf("the host was rebooted again: boot ID %q, error %v", now, err)
	}
	if got := h.steps(); !slices.Equal(got, all[:4]) {
		t.Errorf("ran %q", got)
	}
}
