package hostwork_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/tier"
)

const withoutDefaultRoute = "checks:\n- {name: default-route, disabled: true}\n"

// harden mounts /var and /run noexec, and /usr, /opt and /home read-only, at every boot.
const harden = `[Unit]
Before=nodeagent.service
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -ec 'for d in /var /usr /opt /home; do mount --rbind $$d $$d; done; \
	for d in /var /run; do mount -o remount,bind,noexec,nosuid,nodev $$d; done; \
	for d in /usr /opt /home; do mount -o remount,bind,ro $$d; done'
`

// hardenedScript executes another script and a binary in its package's directory, and mounts a filesystem.
const hardenedScript = `set -e
chmod +x "$SKYHOOK_DIR/configmaps/helper.sh"
"$SKYHOOK_DIR/configmaps/helper.sh"
cp /bin/touch "$SKYHOOK_DIR/touch"
"$SKYHOOK_DIR/touch" /var/lib/binary-ran
findmnt -no VFS-OPTIONS -T "$SKYHOOK_DIR" > /var/lib/step-options
mkdir -p /var/lib/mounted
mount -t tmpfs from-step /var/lib/mounted
`

func TestWorkOnNoexecHost(t *testing.T) {
	t.Parallel()
	h := newHost(t, withoutDefaultRoute,
		machines.File{Path: "/etc/systemd/system/harden.service", Text: harden},
		machines.File{Path: "/etc/systemd/system/" + unit + ".d/harden.conf", Text: "[Unit]\nRequires=harden.service\n"})
	assertNoexec := func() {
		t.Helper()
		for _, dir := range []string{"/var/lib/fettle/bin", "/var/lib/skyhook", "/run"} {
			if options := h.run("findmnt -no VFS-OPTIONS -T " + dir); !strings.Contains(options, "noexec") {
				t.Errorf("the host has %s mounted with %s", dir, options)
			}
		}
	}
	stepMounts := func() int {
		return strings.Count(h.run("cat /proc/1/mountinfo"), " /run/fettle-exec/")
	}

	before, err := h.BootID()
	if err != nil {
		t.Fatal(err)
	}
	h.plan("{type: reboot}", nil)
	if _, err := h.AwaitBoot(t.Context(), before); err != nil {
		t.Fatal(err)
	}
	h.awaitLocalWork("the package is complete after its reboot", h.complete)
	if got := h.steps(); !slices.Equal(got, all) {
		t.Errorf("ran %q", got)
	}

	h.plan("{type: reboot}", map[string]string{"config.sh": hardenedScript, "helper.sh": "#!/bin/sh\ntouch /var/lib/helper-ran\n"})
	h.awaitLocalWork("the script has run", h.complete)
	h.run("test -e /var/lib/helper-ran; test -e /var/lib/binary-ran")
	if options := h.run("cat /var/lib/step-options"); !strings.Contains(options, "nosuid,nodev") {
		t.Errorf("the step lost mount flags other than noexec: %s", options)
	}
	if source := h.run("findmnt -no SOURCE /var/lib/mounted || true"); !strings.Contains(source, "from-step") {
		t.Errorf("the step's mount did not reach the host: %q", source)
	}
	assertNoexec()

	h.plan("{type: reboot}", map[string]string{"config.sh": "touch /run/begun; while [ ! -e /run/go ]; do sleep 0.1; done"})
	await.That(t, "the step runs", func() bool { _, err := h.Exec(t.Context(), "test", "-e", "/run/begun"); return err == nil })
	h.steps()
	stepIsRunning := func(w api.Work) bool { _, p := tuning(w); return p.Running }
	h.run("systemctl kill --signal=KILL --kill-whom=main " + unit + "; systemctl restart " + unit)
	h.awaitLocalWork("the step is found after a kill", stepIsRunning)
	if n := stepMounts(); n != 1 {
		t.Errorf("%d bind mounts after a kill, want 1", n)
	}
	h.run("systemctl stop " + unit)
	if n := stepMounts(); n != 0 {
		t.Errorf("%d bind mounts after a stop, want 0", n)
	}
	h.run("systemctl start " + unit)
	h.awaitLocalWork("the step is found after a stop", stepIsRunning)
	h.run("touch /run/go")
	h.awaitLocalWork("the step is complete", h.complete)
	if got := h.steps(); !slices.Equal(got, []string{"config_check"}) {
		t.Errorf("ran %q after the restarts", got)
	}
}

func TestWorkFromPodOnNoexecHost(t *testing.T) {
	t.Parallel()
	tier.BeyondCI(t)
	m := newClusterNode(t)
	m.run("systemctl stop " + unit + "; mount --rbind /var /var; mount -o remount,bind,noexec /var; mount -o remount,bind,noexec /run")
	fromAPod(t, m)
}

func TestHostWithoutDBus(t *testing.T) {
	t.Parallel()
	h := newHost(t, withoutDefaultRoute)
	h.plan("{type: noop}", nil)
	h.awaitLocalWork("the work is complete", h.complete)
	// The kubelet creates an empty /run/dbus for the DaemonSet.
	h.run("systemctl stop " + unit + " dbus.socket dbus.service; mkdir /srv/units; mv /usr/lib/systemd/system/dbus.s* /srv/units; " +
		"rm -f /run/dbus/system_bus_socket; systemctl daemon-reload")
	assertContains(t, h.fails("nodeagent apply --wait -f "+manifest), "NoDBus", "Install and start dbus")
	assertContains(t, h.run("nodeagent preflight"), "NoDBus")

	h.run("systemctl start " + unit)
	h.awaitLocalWork("work is off", func(w api.Work) bool { return w.State == api.WorkOff && w.Reason == "NoDBus" })
	h.awaitAllConditionsTrue()
	assertContains(t, h.run("nodeagent status"), "NoDBus")
	assertContains(t, h.fails("nodeagent apply -f "+manifest), "NoDBus")

	h.run("mv /srv/units/* /usr/lib/systemd/system; systemctl daemon-reload; systemctl start dbus.socket dbus.service")
	h.awaitLocalWork("work resumes once D-Bus is installed", func(w api.Work) bool { return w.State == api.WorkRunning })
}

func TestHostWhoseBusDeniesAccess(t *testing.T) {
	t.Parallel()
	h := newHost(t, withoutDefaultRoute)
	h.plan("{type: noop}", nil)
	h.awaitLocalWork("the work is complete", h.complete)
	const policy = "/etc/dbus-1/system.d/deny.conf"
	h.run("systemctl stop " + unit + `; mkdir -p /etc/dbus-1/system.d; echo '<busconfig><policy context="mandatory">` +
		`<deny send_destination="org.freedesktop.systemd1"/></policy></busconfig>' >` + policy + "; systemctl reload dbus; systemctl start " + unit)
	h.awaitLocalWork("work is off", func(w api.Work) bool { return w.State == api.WorkOff && w.Reason == "DBusDenied" })
	h.awaitAllConditionsTrue()
	assertContains(t, h.run("nodeagent preflight"), "DBusDenied")

	h.run("rm " + policy + "; systemctl reload dbus")
	h.awaitLocalWork("work resumes", func(w api.Work) bool { return w.State == api.WorkRunning })
}

func TestHostWithoutSystemd(t *testing.T) {
	t.Parallel()
	h := newHost(t, withoutDefaultRoute)
	h.run("systemctl stop " + unit)
	h.plan("{type: reboot}", nil)
	// The agent runs in a mount namespace that has no trace of systemd or D-Bus.
	h.run("systemd-run --property=PrivateMounts=yes sh -ec 'mount -t tmpfs none /run/dbus; mount -t tmpfs none /run/systemd; " +
		"touch /run/systemd/container; exec nodeagent run --config=/etc/fettle/nodeagent.yaml'")
	h.awaitLocalWork("work is off", func(w api.Work) bool { return w.State == api.WorkOff && w.Reason == "NoSystemd" })
	h.awaitAllConditionsTrue()
	assertContains(t, h.run("nodeagent status"), "NoSystemd", "host work is unsupported")
	assertContains(t, h.fails("nodeagent apply -f "+manifest), "NoSystemd", "host work is unsupported")
	if got := h.steps(); len(got) > 0 {
		t.Errorf("ran %q", got)
	}
}

func (h *host) awaitAllConditionsTrue() {
	h.t.Helper()
	await.That(h.t, "all conditions are True", func() bool {
		var status api.Status
		out, _ := h.Exec(h.t.Context(), "nodeagent", "status", "--output=json") // the exit status is not 0 until then
		return json.Unmarshal([]byte(out), &status) == nil && status.Health.Decided && len(status.Health.Conditions) > 0 &&
			!slices.ContainsFunc(status.Health.Conditions, func(c api.Condition) bool { return c.Status != "True" })
	})
}

func TestMissingStepBinary(t *testing.T) {
	t.Parallel()
	h := newHost(t, withoutDefaultRoute)
	h.run("systemctl stop " + unit + "; umount /usr/bin/fettle-step; rm /usr/bin/fettle-step")
	h.plan("{type: noop}", nil)
	h.run("mv " + manifest + " /root/gpu.yaml")
	want := []string{"fettle-step is missing", "go install github.com/fettle-dev/fettle/cmd/fettle-step@", "work.stepProgram"}

	assertContains(t, h.run("nodeagent preflight"), want...)
	assertContains(t, h.fails("nodeagent apply --wait -f /root/gpu.yaml"), want...)
	h.run("test ! -e " + manifest)
	assertContains(t, h.run("nodeagent apply -f /root/gpu.yaml 2>&1"), want...)

	h.run("rm " + manifest + "; systemctl start " + unit)
	h.awaitLocalWork("the agent is idle", func(w api.Work) bool { return w.State == api.WorkIdle })
	assertContains(t, h.fails("nodeagent apply -f /root/gpu.yaml"), want...)
	assertContains(t, h.fails("nodeagent apply --wait -f /root/gpu.yaml"), want...)
}

func assertContains(t *testing.T, output string, want ...string) {
	t.Helper()
	for _, text := range want {
		if !strings.Contains(output, text) {
			t.Errorf("the output does not contain %q:\n%s", text, output)
		}
	}
}
