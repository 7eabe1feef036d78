package packaging

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// try runs a command in the root of the repository and returns its standard output and error together.
func try(t *testing.T, command ...string) (string, error) {
	t.Helper()
	programs.TrackSources(t)
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Dir, cmd.Env = "..", programs.WithoutMake(os.Environ())
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

// run is try for a command that must succeed.
func run(t *testing.T, command ...string) string {
	t.Helper()
	out, err := try(t, command...)
	if err != nil {
		t.Fatalf("%q: %v\n%s", command, err, out)
	}
	return out
}

func TestSemver(t *testing.T) {
	next := regexp.QuoteMeta(run(t, "cat", "internal/version/next.txt"))
	for described, want := range map[string]string{
		"v1.2.3":                    `1\.2\.3`,
		"1.2.3":                     `1\.2\.3`,
		"v1.2.3-dirty":              `1\.2\.4-dev\.0\.dirty`,
		"v1.2.9-4-g0abc123":         `1\.2\.10-dev\.4\.g0abc123`,
		"v1.2.3-4-g0abc123-dirty":   `1\.2\.4-dev\.4\.g0abc123\.dirty`,
		"v1.2.3-rc.1":               `1\.2\.3-rc\.1`,
		"v1.2.3-rc.1-4-g0abc123":    `1\.2\.3-rc\.1\.dev\.4\.g0abc123`,
		"0123456":                   next + `-dev\.\d+\.g0123456`,
		"0abc123-dirty":             next + `-dev\.\d+\.g0abc123\.dirty`,
		"some_other-tag-4-g0abc123": next + `-dev\.\d+\.gsomeothertag`,
		"unknown":                   next + `-dev\.\d+\.gunknown`,
	} {
		if got := run(t, "packaging/semver", described); !regexp.MustCompile("^" + want + "$").MatchString(got) {
			t.Errorf("%s: got %s, want %s", described, got, want)
		}
	}
}

func TestMakeRejectsInvalidSettingsBeforeBuilding(t *testing.T) {
	for _, tc := range []struct {
		name string
		args []string
		want string
	}{
		{"no registry", []string{"--dry-run", "push", "REGISTRY="}, "REGISTRY is not set"},
		{"registry without a host", []string{"--dry-run", "push", "REGISTRY=team"}, "must be a registry host"},
		{"registry as a URL", []string{"--dry-run", "push", "REGISTRY=https://example.test"}, "must be a registry host"},
		{"release without its tag", []string{"release", "VERSION=v99.0.0"}, "check out a version tag"},
		{"version that is not an image tag", []string{"dist", "ARCHES=", "VERSION=v1.0.0+1"}, "not a valid image tag"},
		{
			"no cross compiler", []string{"dist", "ARCHES=arm64", "NATIVE_ARCH=amd64", "CROSS_CC_arm64=missing-gcc"},
			"apt-get install gcc-aarch64-linux-gnu libc6-dev-arm64-cross",
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			out, err := try(t, append([]string{"make", "--old-file=bin/tools/image"}, tc.args...)...)
			if err == nil || !strings.Contains(out, tc.want) || strings.Contains(out, "go build") {
				t.Errorf("error %v, want %q and no build in:\n%s", err, tc.want, out)
			}
		})
	}
}

func TestCheckGlibc(t *testing.T) {
	tier.Integration(t)
	nvmlprobe := programs.Path(t, "nvmlprobe")
	run(t, "packaging/check-glibc", nvmlprobe, "2.100")
	if out, err := try(t, "packaging/check-glibc", nvmlprobe, "2.2"); err == nil || !strings.Contains(out, "GLIBC_LIMIT=") {
		t.Errorf("error %v, output:\n%s", err, out)
	}
}
