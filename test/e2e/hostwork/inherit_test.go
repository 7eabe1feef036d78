package hostwork_test

import (
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/test/machines"
)

func TestStepsGetWhatAPodGets(t *testing.T) {
	t.Parallel()
	h := newHost(t, "", machines.File{
		Path: "/etc/systemd/system/containerd.service", Text: "[Service]\nExecStart=/bin/sleep infinity\nLimitSTACK=16M\nLimitNOFILE=3000:4000\n",
	})
	h.run("systemctl start containerd")
	const show = "echo $(ulimit -s) $(ulimit -n) >> /var/lib/seen"
	tune := func(stack string) map[string]string {
		return map[string]string{
			"config.sh": "d=/etc/systemd/system/containerd.service.d; mkdir -p $d; printf '[Service]\\nLimitSTACK=" + stack + "\\n' > $d/stack.conf; systemctl daemon-reload",
			// The runtime has not restarted yet at the first check.
			"config_check.sh": show, "post_interrupt_check.sh": show,
		}
	}
	warning := func(t *testing.T, name, reason, message string) {
		t.Helper()
		h.awaitLocalWork(name+" is complete with the warning "+reason, func(w api.Work) bool {
			for _, n := range w.NodeWrights {
				if n.Name == name && n.Status == "complete" {
					return n.Packages[0].Reason == reason && strings.Contains(n.Packages[0].Message, message)
				}
			}
			return false
		})
		assertContains(t, h.run("nodeagent status || true"), "warning: "+reason, message)
		assertContains(t, h.run("nodeagent apply --wait -f "+manifest), "warning: "+reason, message)
	}

	t.Run("the limits change when the runtime restarts", func(t *testing.T) {
		h.t = t
		h.plan("{type: service, services: [containerd]}", tune("32M"))
		h.reaches("gpu", "complete", 1)
		if got := h.run("cat /var/lib/seen; rm /var/lib/seen"); got != "16384 3000\n32768 3000" {
			t.Errorf("got the limits %q", got)
		}
	})
	t.Run("the limits apply after a reboot before the runtime starts", func(t *testing.T) {
		h.t = t
		before := h.bootID()
		h.write("boot", "scripts", map[string]string{"tuning": "version: 1.1.1, interrupt: {type: reboot}, configMap: {post_interrupt_check.sh: '" + show + "'}"})
		if _, err := h.AwaitBoot(t.Context(), before); err != nil {
			t.Fatal(err)
		}
		h.reaches("boot", "complete", 1)
		if got := h.run("cat /var/lib/seen; systemctl is-active containerd || true"); got != "32768 3000\ninactive" {
			t.Errorf("got %q", got)
		}
	})
	t.Run("the API server's address is missing without a cluster", func(t *testing.T) {
		h.t = t
		h.write("api", "scripts", map[string]string{"tuning": `version: 1.1.1, env: [{name: API, value: "$(KUBERNETES_SERVICE_HOST)"}]`})
		warning(t, "api", execute.NoAPIServer, "KUBERNETES_SERVICE_HOST")
		assertContains(t, h.run("nodeagent plan"), "tuning: the package uses KUBERNETES_SERVICE_HOST")
		assertContains(t, h.run("nodeagent logs tuning --nodewright api --stage apply"), "warning: the package uses KUBERNETES_SERVICE_HOST")
	})
	t.Run("config.json has another version", func(t *testing.T) {
		h.t = t
		h.write("tag", "scripts", map[string]string{"tuning": "version: 2.0.0"})
		warning(t, "tag", execute.VersionMismatch, "config.json has 1.1.1")
	})
}
