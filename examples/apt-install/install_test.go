// Package aptinstall_test applies the NodeWright of the maintenance guide on a machine with systemd and APT.
package aptinstall_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/manual"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// publish makes a directory the only APT source. It has an empty stand-in for the kernel, with the version $1.
const publish = `rm -rf /etc/apt/sources.list.d/*; mkdir -p /srv/deb/DEBIAN /srv/mirror; cd /srv/mirror
echo 'deb [trusted=yes] file:/srv/mirror ./' > /etc/apt/sources.list
printf 'Package: linux-generic\nVersion: %s\nArchitecture: all\nMaintainer: test\nDescription: test\n' "$1" > /srv/deb/DEBIAN/control
dpkg-deb --build /srv/deb kernel.deb
cp /srv/deb/DEBIAN/control Packages
printf 'Filename: ./kernel.deb\nSize: %s\nSHA256: %.64s\n' "$(stat --format=%s kernel.deb)" "$(sha256sum kernel.deb)" >> Packages
rm -rf /var/lib/apt/lists/*`

func TestUpdateIsInstalledOrFails(t *testing.T) {
	tier.Root(t)
	here, err := filepath.Abs("package")
	must.NoError(t, err)
	manifest := manual.YAML(t, "docs/guides/maintenance.md", "1. Install the update")
	m := machines.ForTest(t, machines.Options{
		Binds: []machines.Bind{
			{Source: here, Target: "/srv/package"},
			{Source: programs.Path(t, "nodeagent"), Target: "/usr/bin/nodeagent"},
			{Source: programs.Path(t, "fettle-step"), Target: "/usr/bin/fettle-step"},
		},
		Files: []machines.File{{Path: "/srv/update.yaml", Text: strings.Replace(manifest, "{pool: training}", "{}", 1)}},
	})
	run := func(script string, args ...string) string {
		t.Helper()
		out, err := m.Exec(t.Context(), append([]string{"sh", "-ec", script, "sh"}, args...)...)
		must.NoError(t, err)
		return out
	}
	run("nodeagent package lint /srv/package -f /srv/update.yaml --strict")

	run(publish+"; dpkg --install kernel.deb", "6.8.0-51.52")
	run(publish, "6.8.0-53.54")
	run("nodeagent apply --wait -f /srv/update.yaml --image apt-install=/srv/package")
	if got := run("dpkg-query --show --showformat='${Version}' linux-generic"); got != "6.8.0-53.54" {
		t.Errorf("got version %q, want the mirror's newest", got)
	}

	for line, want := range map[string]string{
		"linux-generic 6.8.0-60.61":    "has version 6.8.0-53.54, but 6.8.0-60.61 is required",
		"linux-generic >= 6.8.0-52.53": "bad syntax",
		"linux-generic":                "bad syntax",
		"linux-aws 6.8.0-52.53":        "no packages found",
	} {
		const check = `mkdir -p /tmp/configmaps; echo "$1" > /tmp/configmaps/packages; ! SKYHOOK_DIR=/tmp /srv/package/skyhook_dir/check.sh 2>&1`
		if got := run(check, line); !strings.Contains(got, want) {
			t.Errorf("the check of %q printed %q, want %q", line, got, want)
		}
	}
}
