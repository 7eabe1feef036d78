package packaging

import (
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/programs"
)

const sourceArchive = "fettle-glibc-source_" + semver + ".tar"

func needsDebian(t *testing.T) {
	t.Helper()
	programs.NeedsCompiler(t)
	if _, err := exec.LookPath("apt-get"); err != nil {
		t.Skip("needs apt")
	}
}

// useMirror points apt at a local repository with source packages, given as NAME=VERSION, and returns its directory. Each has a
// .dsc and a .tar.xz file. As on most hosts, apt's list has no deb-src entry.
func useMirror(t *testing.T, sources ...string) string {
	t.Helper()
	const script = `cd "$0"; mkdir lists
		for source; do
			printf '\nPackage: %s\nVersion: %s\nChecksums-Sha256:\n' "${source%=*}" "${source#*=}"
			for file in "${source/=/_}".{dsc,tar.xz}; do
				echo "$file" >"$file"
				echo " $(sha256sum <"$file" | cut -c-64) $(stat -c %s "$file") $file"
			done
		done >Sources
		printf 'Types: deb\nURIs: copy:%s\nSuites: ./\nTrusted: yes\n' "$0" >lists/mirror.sources
		printf 'Dir::Etc { SourceList "%s/sources.list"; SourceParts "%s/lists"; };\nAPT::Sandbox::User root;\n' "$0" "$0" >apt.conf`
	dir := t.TempDir()
	run(t, append([]string{"bash", "-euc", script, dir}, sources...)...)
	t.Setenv("APT_CONFIG", filepath.Join(dir, "apt.conf"))
	return dir
}

// useCrossLibrary makes dpkg attribute the host's glibc to the package that Debian 12 has for cross compilers.
func useCrossLibrary(t *testing.T) {
	t.Helper()
	const status = `Package: libc6-arm64-cross
Status: install ok installed
Architecture: all
Maintainer: test
Description: test
Version: 2.36-8cross1
Source: cross-toolchain-base (66)
Built-Using: binutils (= 2.40-2), linux (= 6.1.4-1), gcc-12 (= 12.2.0-14), glibc (= 2.36-8)`
	dir := t.TempDir()
	run(t, "sh", "-euc", `cd "$0"; mkdir info; echo "$1" >status; readlink -f "$(cc -print-file-name=libc.so.6)" >info/libc6-arm64-cross.list`, dir, status)
	t.Setenv("DPKG_ADMINDIR", dir)
}

func makeNative(target, dist string) []string {
	return []string{"make", target, "VERSION=" + version, "ARCHES=" + runtime.GOARCH, "DIST=" + dist}
}

func TestSourceArchiveHasWhatTheNoticeNames(t *testing.T) {
	needsDebian(t)
	check := func(t *testing.T, sources ...string) {
		dist := t.TempDir()
		run(t, makeNative("dist-source", dist)...)
		want := "glibc-source/"
		for _, source := range sources {
			base := "\nglibc-source/" + strings.Replace(source, "=", "_", 1)
			want += base + ".dsc" + base + ".tar.xz"
		}
		if got := run(t, "tar", "-tf", filepath.Join(dist, sourceArchive)); got != want {
			t.Errorf("the archive has\n%s\nwant\n%s", got, want)
		}
		expect(t, run(t, "packaging/glibc-source", "notice", version, "cc"), append(sources, sourceArchive)...)
	}
	t.Run("the installed version instead of the newest", func(t *testing.T) {
		installed := "glibc=" + run(t, "dpkg-query", "--show", "--showformat=${source:Version}", "libc6:"+runtime.GOARCH)
		useMirror(t, "glibc=99-1", installed)
		check(t, installed)
	})
	t.Run("a cross library and its build scripts", func(t *testing.T) {
		useCrossLibrary(t)
		mirror := useMirror(t, "glibc=2.36-9", "glibc=2.36-8", "cross-toolchain-base=66")
		// This host has the older format of apt's list.
		run(t, "sh", "-ec", `cd "$0"; rm lists/*; echo "deb [trusted=yes] copy:$0 ./" >sources.list`, mirror)
		check(t, "cross-toolchain-base=66", "glibc=2.36-8")
	})
}

func TestDistFailsWithoutTheSource(t *testing.T) {
	needsDebian(t)
	for _, tc := range []struct{ name, damage, want string }{
		{"the mirror has only a newer version", "sed -i 's/^Version: 2.36-8/Version: 2.36-9/' Sources", "source package glibc=2.36-8, which"},
		{"a file is missing", "rm cross*.xz", "source package cross-toolchain-base=66, which"},
		{"a file is corrupt", "sed -i s/g/x/ glibc*.xz", "source package glibc=2.36-8, which"},
		{"the library is not from Debian", `rm "$DPKG_ADMINDIR"/info/*.list`, "does not belong to a Debian package"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			useCrossLibrary(t)
			run(t, "env", "--chdir="+useMirror(t, "glibc=2.36-8", "cross-toolchain-base=66"), "sh", "-euc", tc.damage)
			dist := t.TempDir()
			out, err := try(t, makeNative("dist", dist)...)
			if files := run(t, "ls", dist); err == nil || files != "" {
				t.Errorf("error %v and the artifacts %q, want an error and none", err, files)
			}
			expect(t, out, tc.want)
		})
	}
}

func TestNoticeOnAnotherDistribution(t *testing.T) {
	programs.NeedsCompiler(t)
	t.Setenv("DPKG_ADMINDIR", t.TempDir())
	expect(t, run(t, "packaging/glibc-source", "notice", version, "cc"), "Lesser General Public License", "not a release")
}
