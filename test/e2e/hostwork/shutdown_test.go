package hostwork_test

import (
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/await"
)

// A stage that must not be interrupted holds off shutdowns from its begin to its end: the agent does, also between two steps, and
// each step does by itself, also without the agent. The agent does so from its unit, as shipped. A shutdown that is asked for all the
// same waits for the step that runs, and for nothing after it.
func TestAStageHoldsOffShutdowns(t *testing.T) {
	t.Parallel()
	h := newHost(t, "checks:\n- {name: default-route, disabled: true}\n")
	h.run("mkdir -p /etc/systemd/logind.conf.d; printf '[Login]\\nInhibitDelayMaxSec=1h\\n' > /etc/systemd/logind.conf.d/delay.conf; systemctl restart systemd-logind")
	before, err := h.BootID()
	if err != nil {
		t.Fatal(err)
	}
	h.plan("null", map[string]string{"apply.sh": "touch /run/begun; until [ -e /var/lib/go ]; do sleep 0.1; done"}, `fettle.dev/inhibit-shutdown.tuning: "true"`)
	await.That(t, "the step runs", func() bool { _, err := h.Exec(t.Context(), "test", "-e", "/run/begun"); return err == nil })
	held := map[string]bool{}
	for line := range strings.Lines(h.run("systemd-inhibit --list --no-legend")) {
		// WHO, UID, USER, PID, COMM, WHAT, WHY of several words, MODE
		if of := strings.Fields(line); len(of) > 7 && strings.Contains(line, "package tuning must not be interrupted") {
			who := of[4]
			if strings.HasPrefix(who, "fettle-step") { // a digest follows
				who = "fettle-step"
			}
			held[strings.Join([]string{who, of[5], of[len(of)-1]}, " ")] = true
		}
	}
	for _, want := range []string{"nodeagent shutdown block", "nodeagent shutdown delay", "fettle-step shutdown block", "fettle-step shutdown delay"} {
		if !held[want] {
			t.Errorf("no lock %s of %v", want, held)
		}
	}
	// Since version 257 root has to say that it means it, and before it is not bound.
	const logind = "busctl call org.freedesktop.login1 /org/freedesktop/login1 org.freedesktop.login1.Manager "
	h.run(logind + "RebootWithFlags t 16 || " + logind + "Reboot b false")
	if now, err := h.BootID(); err != nil || now != before {
		t.Errorf("the step was not waited for: %v", err)
	}
	h.run("touch /var/lib/go")
	if _, err := h.AwaitBoot(t.Context(), before); err != nil {
		t.Fatal(err)
	}
	h.until("the work is complete", h.complete)
	if left := h.run("systemd-inhibit --list --no-legend"); strings.Contains(left, "tuning") {
		t.Errorf("locks are left: %s", left)
	}
}
