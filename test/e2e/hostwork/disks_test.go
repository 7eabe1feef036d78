package hostwork_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/smalldisk"
)

// The agent has its default settings for packages, and shares a small disk with the kubelet.
func TestPackagesOnASmallDisk(t *testing.T) {
	t.Parallel()
	h := newHostWith(t, "checks:\n- {name: default-route, disabled: true}\n", []machines.Bind{{Source: smalldisk.Ext4(t, "5G"), Target: "/var/lib", Writable: true}})
	h.run("mkdir /var/lib/kubelet")

	t.Run("a large package waits for space", func(t *testing.T) {
		h.t = t
		h.run(`cd /srv; nodeagent package init tool; mkdir -p tool/root_dir/var/lib/bin /var/lib/bin; echo old >/var/lib/bin/tool
			truncate --size=40M tool/root_dir/var/lib/bin/tool; chmod -R a+w tool
			set -- $(stat -f -c '%a %b' /var/lib); fallocate -l $((($1 - $2 * 15 / 100) * 4 - 100 * 1024))K /var/lib/filler`)
		const apply = "nodeagent apply -f /srv/tool/nodewright.yaml --image tool=/srv/tool --wait 2>&1"
		out := h.run(apply + " || echo exit $?; cat /var/lib/bin/tool")
		for _, want := range []string{"MiB are missing on the file system of /var/lib", "15%", "work.images.reserve", "exit 1\nold"} {
			if !strings.Contains(out, want) {
				t.Errorf("the output lacks %q:\n%s", want, out)
			}
		}
		if out := h.run("truncate --size=200M /srv/large.tar; " + strings.Replace(apply, "=/srv/tool", "=/srv/large.tar", 1) + " || true"); !strings.Contains(out, "no room for a copy") {
			t.Errorf("the output for a large archive is:\n%s", out)
		}
		h.run("rm /var/lib/filler; " + apply)
		if got := h.run("stat -c '%s %a' /var/lib/bin/tool"); got != strconv.Itoa(40<<20)+" 666" {
			t.Errorf("the host's file has the size and mode %s", got)
		}
	})

	t.Run("only root can change the package's directory", func(t *testing.T) {
		h.t = t
		const open = "find /var/lib/skyhook -perm /022 ! -type l"
		if got := h.run(open); got != "" {
			t.Errorf("others can write to:\n%s", got)
		}
		h.run(`cd /var/lib/skyhook/*/tool-*; chmod -R a+w *; chmod a+w . # as 0.7.0 left it
			setpriv --reuid=1000 sh -ec 'touch root_dir/var/lib/bin/planted; for f in skyhook_dir/*; do printf "#!/bin/sh\ntouch /run/edited\n" >$f; done'
			systemctl restart ` + unit)
		await.That(t, "the directory is closed", func() bool { return h.run(open) == "" })
		h.awaitLocalWork("the agent works again", func(w api.Work) bool { return len(w.NodeWrights) > 0 })
		h.run(`nodeagent recheck; nodeagent rerun tool --stage config --wait; test ! -e /run/edited; test ! -e /var/lib/bin/planted`)
	})

	t.Run("a step that fills the disk has failed", func(t *testing.T) {
		h.t = t
		h.plan("null", map[string]string{"apply.sh": "fallocate -l 1T /var/lib/download || cat /dev/zero >>/var/lib/download || exit 1"})
		const message = "exit status 1; the disk is full at /var/lib"
		h.awaitLocalWork("the status names the disk", func(w api.Work) bool {
			_, p := tuning(w)
			return strings.Contains(w.Message+p.Message, message)
		})
		h.run("systemctl stop " + unit + "; rm /var/lib/download; mkdir /var/lib/download; systemctl start " + unit)
		h.awaitLocalWork("each run has counted", func(w api.Work) bool {
			_, p := tuning(w)
			return p.Restarts >= 2 && strconv.Itoa(p.Restarts) == h.run("wc -l <"+ran)
		})
	})
}
