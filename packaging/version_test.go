package packaging

import (
	"strings"
	"testing"
)

// inCheckout runs a script in a new repository with two commits and the build scripts, whose next release is 0.4.0. In the
// output, HASH stands for the last commit.
func inCheckout(t *testing.T, script string) string {
	t.Helper()
	const setup = `unset VERSION GITHUB_REPOSITORY "${!GIT_@}"
		export GIT_CONFIG_GLOBAL=/dev/null GIT_CONFIG_NOSYSTEM=1 GIT_{AUTHOR,COMMITTER}_{NAME,EMAIL}=test
		cp --parents Makefile tools/*.mk packaging/{version,semver} internal/version/next.txt "$0"
		cd "$0"
		echo 0.4.0 >internal/version/next.txt
		git init -q -b main; git add .; git commit -qm first; git commit -qm second --allow-empty
		hash=$(git rev-parse --short=8 HEAD)
	`
	return run(t, "bash", "-o", "pipefail", "-euc", setup+"("+script+`) 2>&1 | sed "s/$hash/HASH/g"`, t.TempDir())
}

func TestVersionOfACheckout(t *testing.T) {
	for _, tc := range []struct{ name, script, want string }{
		{"no tag", ":", "0.4.0-dev.2.gHASH"},
		{"uncommitted change", "echo >>Makefile", "0.4.0-dev.2.gHASH.dirty"},
		{"touched and untracked files", "touch Makefile notes", "0.4.0-dev.2.gHASH"},
		{"tag", "git tag v0.4.0", "v0.4.0"},
		{"annotated tag of an earlier series", "git tag -m fix 0.3.1", "0.3.1"},
		{"release and its candidate", "git tag v0.4.0; git tag v0.4.0-rc.1", "v0.4.0"},
		{"changed tag", "git tag v0.4.0; echo >>Makefile", "0.4.1-dev.2.gHASH.dirty"},
		{"tags that are not versions", "for tag in nightly v2 2027-01-01 v1.0.0+1 api/v1.0.0; do git tag $tag; done", "0.4.0-dev.2.gHASH"},
		{"after an earlier release", "git tag v0.3.0 HEAD~", "0.4.0-dev.2.gHASH"},
		{"after a candidate", "git tag v0.4.0-rc.1 HEAD~", "0.4.0-rc.1.dev.2.gHASH"},
		{"after the release", "git tag v0.4.0 HEAD~", "0.4.1-dev.2.gHASH"},
		{"after later releases", "git tag v0.9.0 HEAD~; git tag v0.10.0 HEAD~", "0.10.1-dev.2.gHASH"},
		{"tag of another branch", "git tag v1.0.0 $(git commit-tree -m other HEAD:)", "0.4.0-dev.2.gHASH"},
		{"shallow clone", `git clone -q --depth=1 "file://$PWD" clone; cd clone`, "0.4.0-dev.0.gHASH"},
		{"shallow clone of a tag", `git tag v0.4.0; git clone -q --depth=1 "file://$PWD" clone; cd clone`, "v0.4.0"},
		{"source archive in another repository", "git tag v1.0.0; git archive --prefix=a/ HEAD | tar -x; cd a", "0.4.0-dev.0.gunknown"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			got := inCheckout(t, tc.script+`; packaging/version; packaging/semver "$(packaging/version)"`)
			if want := tc.want + "\n" + strings.TrimPrefix(tc.want, "v"); got != want {
				t.Errorf("the version and that of the packages are %q, want %q", got, want)
			}
		})
	}
}

func TestMakeLinksTheVersion(t *testing.T) {
	for command, want := range map[string]string{
		"make":                                "0.4.0-dev.2.gHASH",
		"make VERSION=":                       "0.4.0-dev.2.gHASH",
		"git tag v0.4.0; make VERSION=v1.2.3": "v1.2.3",
		"VERSION=nightly make":                "nightly",
	} {
		// Some targets build in a second make.
		expect(t, inCheckout(t, command+` --dry-run --eval='outer:; $(MAKE) bin/controller' outer`), "version.linked="+want+"'")
	}
}

func TestReleasePublishesOnlyATag(t *testing.T) {
	// echo stands in for gh and for the build.
	const release = `; mkdir dist fake; printf '#!/bin/sh\necho gh "$@"' >fake/gh; chmod +x fake/gh
		PATH=$PWD/fake:$PATH make --silent release MAKE=echo || true`
	for script, want := range map[string]string{
		"git tag v0.4.0":                              "dist\ngh release create v0.4.0 --repo fettle-dev/fettle --verify-tag --prerelease=false",
		"git tag v0.4.0-rc.1":                         "--prerelease=true",
		"git tag v0.4.0; echo >>Makefile":             "cannot release",
		"git tag nightly":                             "cannot release",
		"git tag v0.4.0 HEAD~; export VERSION=v0.4.0": "cannot release",
	} {
		expect(t, inCheckout(t, script+release), want)
	}
}
