package packaging

import (
	"bytes"
	"debug/buildinfo"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// binariesIn returns the programs under root that are not scripts.
func binariesIn(root string) []string {
	return slices.DeleteFunc(must.Value(filepath.Glob(root+"/usr/bin/*")), func(file string) bool {
		return bytes.HasPrefix(must.Value(os.ReadFile(file)), []byte("#!"))
	})
}

// expectLicenses checks Fettle's license, and that the file next to it covers exactly the modules that the linker has recorded.
func expectLicenses(t *testing.T, license string, binaries ...string) {
	t.Helper()
	run(t, "cmp", "LICENSE", license)
	want := map[string]bool{}
	for _, binary := range binaries {
		info := must.Value(buildinfo.ReadFile(binary))
		want["Go "+info.GoVersion] = true
		for _, module := range info.Deps {
			want[module.Path+" "+module.Version] = true
		}
	}
	got := map[string]bool{}
	text := must.Value(os.ReadFile(filepath.Join(filepath.Dir(license), "THIRD_PARTY_LICENSES")))
	for _, heading := range regexp.MustCompile(`(?m)^==> (.+) \S+ <==$`).FindAllSubmatch(text, -1) {
		got[string(heading[1])] = true
	}
	if !maps.Equal(got, want) {
		t.Errorf("licenses of %q:\n got %v\nwant %v", binaries, got, want)
	}
}

func expectImageLicenses(t *testing.T, root, program, arch string) {
	t.Helper()
	dir := root + "/usr/share/licenses"
	expectLicenses(t, dir+"/fettle/LICENSE", binariesIn(root)...)
	if program == "nodeagent" {
		sources := run(t, "packaging/glibc-source", "packages", architectures[arch].uname+"-linux-gnu-gcc")
		expect(t, run(t, "cat", dir+"/glibc/NOTICE"), append(strings.Fields(sources), sourceArchive, "release version 2.")...)
		run(t, "grep", "-rq", "GNU LESSER GENERAL PUBLIC LICENSE", dir+"/glibc")
		run(t, "grep", "-rq", "U.S. Government End Users", dir+"/fettle") // nvml.h requires this notice
	}
}

// TestNativeImages builds the images as `make image` does. TestDist checks those of a release.
func TestNativeImages(t *testing.T) {
	tier.Integration(t)
	dir := t.TempDir()
	for _, name := range []string{"nodeagent", "fettle-step", "nvmlprobe", "controller"} {
		programs.Copy(t, name, dir)
	}
	programs.Path(t, "tools/image")
	programs.Path(t, "tools/licenses")
	run(t, "packaging/build-images", runtime.GOARCH, "cc", dir, version, "dev")
	for _, program := range []string{"nodeagent", "controller"} {
		root := t.TempDir()
		manifest := run(t, "sh", "-ec", `cd "$0"; tar -xf "$1"; tar -xf *.tar; cat manifest.json`, root, filepath.Join(dir, program+"-image.tar"))
		expect(t, manifest, "fettle.dev/"+program+":"+version, "fettle.dev/"+program+":dev")
		expectImageLicenses(t, root, program, runtime.GOARCH)
	}
	if out, err := try(t, "env", "GLIBC_LICENSES="+dir+"/missing", "packaging/build-images", runtime.GOARCH, "cc", dir, "dev"); err == nil {
		t.Errorf("an image was built without the license of glibc:\n%s", out)
	}
}
