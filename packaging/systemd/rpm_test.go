package systemd_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/tier"
)

// hostRPM runs the test host's rpm in a machine. The machine is Debian, so its rpm database has none of the dependencies.
const hostRPM = `#!/bin/sh
export RPM_CONFIGDIR=/srv/usr/lib/rpm
exec /srv/usr/lib*/ld-linux-*.so.? --library-path "/srv/usr/lib/$(uname -m)-linux-gnu" /srv/usr/bin/rpm --nodeps --noplugins "$@"
`

func TestRPMLifecycle(t *testing.T) {
	t.Parallel()
	tier.Full(t)
	tier.Root(t)
	prepare := exec.CommandContext(t.Context(), "../../tools/prepare")
	prepare.Stderr = os.Stderr
	if err := prepare.Run(); err != nil {
		t.Fatal(err)
	}
	dist := t.TempDir()
	buildPackage(t, "1.0.0-rc.1", filepath.Join(dist, "old.rpm"))
	buildPackage(t, "1.0.0", filepath.Join(dist, "new.rpm"))
	f := &fixture{Machine: machines.ForTest(t, machines.Options{
		Binds: []machines.Bind{{Source: dist, Target: "/srv/dist"}, {Source: "/usr", Target: "/srv/usr"}},
		Files: []machines.File{
			{Path: "/usr/local/bin/rpm", Mode: 0o755, Text: hostRPM},
			{Path: "/etc/systemd/system-preset/99-default.preset", Text: "disable *\n"}, // as on RHEL
		},
	})}

	f.sh(t, "rpm --install /srv/dist/old.rpm; test -x /usr/bin/fettle-slurm-health-check")
	f.expectUnit(t, "inactive", "disabled")
	f.sh(t, "systemctl enable --now nodeagent; echo 'nodeName: edited' >/etc/fettle/nodeagent.yaml")

	pid := f.show(t, "MainPID")
	f.sh(t, "rpm --upgrade /srv/dist/new.rpm; grep -q edited /etc/fettle/nodeagent.yaml")
	f.expectUnit(t, "active", "enabled")
	f.expectRestarted(t, pid)

	f.sh(t, "rpm --erase fettle-nodeagent; test ! -e /usr/bin/nodeagent; grep -q edited /etc/fettle/nodeagent.yaml.rpmsave; test -e /var/lib/fettle/sealing.key")
	// The removal does not reload systemd, whose properties therefore still show the unit as enabled.
	f.sh(t, `! systemctl is-active nodeagent && ! systemctl is-enabled nodeagent && test -z "$(find /etc/systemd -name nodeagent.service)"`)
}
