package hostwork_test

import (
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/await"
)

// A stage that must not be interrupted inhibits shutdowns for its whole duration. The agent holds inhibitor locks from
// its shipped unit, which covers the time between steps. Each step holds its own, which covers a stopped agent. A
// forced shutdown waits only for the running step.
func TestStageInhibitsShutdown(t *testing.T) {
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
		// The columns are WHO, UID, USER, PID, COMM, WHAT, WHY (several words) and MODE.
		if fields := strings.Fields(line); len(fields) > 7 && strings.Contains(line, "package tuning must not be interrupted") {
			who := fields[4]
			if strings.HasPrefix(who, "fettle-step") { // the name ends with a digest
				who = "fettle-step"
			}
			held[strings.Join([]string{who, fields[5], fields[len(fields)-1]}, " ")] = true
		}
	}
	for _, want := range []string{"nodeagent shutdown block", "nodeagent shutdown delay", "fettle-step shutdown block", "fettle-step shutdown delay"} {
		if !held[want] {
			t.Errorf("lock %s is missing from %v", want, held)
		}
	}
	// Since systemd 257, root needs a flag to override block locks. Earlier versions do not apply them to root.
	const logind = "busctl call org.freedesktop.login1 /org/freedesktop/login1 org.freedesktop.login1.Manager "
	h.run(logind + "RebootWithFlags t 16 || " + logind + "Reboot b false")
	if now, err := h.BootID(); err != nil || now != before {
		t.Errorf("the shutdown did not wait for the step: %v", err)
	}
	h.causeReboot("touch /var/lib/go")
	if _, err := h.AwaitBoot(t.Context(), before); err != nil {
		t.Fatal(err)
	}
	h.awaitLocalWork("the work is complete", h.complete)
	if left := h.run("systemd-inhibit --list --no-legend"); strings.Contains(left, "tuning") {
		t.Errorf("locks were not released: %s", left)
	}
}
