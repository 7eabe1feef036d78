package packaging

import (
	"bytes"
	"debug/buildinfo"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

func pluginArchive(goos, arch string) string {
	return fmt.Sprintf("kubectl-fettle_%s_%s_%s.tar.gz", semver, goos, arch)
}

// krewInstall installs the plugin of a platform from dist with the real krew, which validates the manifest and the checksum.
// It returns the link in krew's bin directory.
func krewInstall(t *testing.T, dist, goos, arch string) (link string, err error) {
	t.Helper()
	root := t.TempDir()
	out, err := try(t, "env", "KREW_ROOT="+root, "KREW_OS="+goos, "KREW_ARCH="+arch, "KREW_NO_UPGRADE_CHECK=1", programs.Path(t, "tools/krew"),
		"install", "--manifest="+filepath.Join(dist, "fettle.yaml"), "--archive="+filepath.Join(dist, pluginArchive(goos, arch)))
	if err != nil {
		return "", fmt.Errorf("%w\n%s", err, out)
	}
	return must.Value(filepath.Glob(filepath.Join(root, "bin/kubectl-fettle*")))[0], nil
}

// checkPlugin installs the plugin of a platform, and checks that it was built for that platform.
func checkPlugin(t *testing.T, dist, goos, arch string) string {
	t.Helper()
	link, err := krewInstall(t, dist, goos, arch)
	if err != nil {
		t.Fatal(err)
	}
	expect(t, must.Value(buildinfo.ReadFile(link)).String(), "/cmd/kubectl-fettle\n", "GOOS="+goos, "GOARCH="+arch, "CGO_ENABLED=0")
	binary := must.Value(filepath.EvalSymlinks(link))
	expectLicenses(t, filepath.Join(filepath.Dir(binary), "LICENSE"), binary)
	return link
}

// TestPluginArchive builds the native platform only. TestDist builds all of them.
func TestPluginArchive(t *testing.T) {
	tier.BeyondCI(t)
	dist, stage := t.TempDir(), t.TempDir()
	name := pluginArchive(runtime.GOOS, runtime.GOARCH)
	archive := filepath.Join(dist, name)
	run(t, "make", "dist-plugin", "GITHUB_REPOSITORY=team/fork", "VERSION="+version, "DIST="+dist, "STAGE="+stage, "PLUGIN_SYSTEMS="+runtime.GOOS, "ARCHES="+runtime.GOARCH, "SOURCE_DATE_EPOCH=1700000000")

	t.Run("krew installs it", func(t *testing.T) {
		expect(t, run(t, "env", "KUBECONFIG=/dev/null", checkPlugin(t, dist, runtime.GOOS, runtime.GOARCH), "--version"), version)
		expect(t, string(must.Value(os.ReadFile(filepath.Join(dist, "fettle.yaml")))), "uri: https://github.com/team/fork/releases/download/"+version+"/"+name+"\n")
	})
	t.Run("the time and the mode of the binary do not change the archive", func(t *testing.T) {
		binary, again := must.Value(filepath.Glob(filepath.Join(stage, "*/kubectl-fettle")))[0], filepath.Join(t.TempDir(), name)
		run(t, "touch", "--date=2001-01-01", binary)
		run(t, "chmod", "0700", binary)
		run(t, "env", "SOURCE_DATE_EPOCH=1700000000", "packaging/plugin/archive", binary, again)
		if !bytes.Equal(must.Value(os.ReadFile(archive)), must.Value(os.ReadFile(again))) {
			t.Error("the archives differ")
		}
	})
	t.Run("krew rejects another archive", func(t *testing.T) {
		run(t, "truncate", "--size=+1", archive)
		_, err := krewInstall(t, dist, runtime.GOOS, runtime.GOARCH)
		expect(t, fmt.Sprint(err), "checksum does not match")
	})
}
