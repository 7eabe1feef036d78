package authoring_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/packages/authoring"
	"github.com/fettle-dev/fettle/test/must"
)

// newPackage writes the scaffold, and edits it with a shell script that runs in its directory.
func newPackage(t *testing.T, edit string) string {
	t.Helper()
	dir := t.TempDir()
	must.Value(authoring.Scaffold{Name: "demo", Version: "1.0.0", Image: "registry.test/demo"}.Write(dir))
	cmd := exec.Command("sh", "-euc", "umask 022; "+edit)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return dir
}

// lint returns each finding as "severity reason file[:line]", where the severity of a fatal error is "fatal".
func lint(t *testing.T, dir string) (got []string) {
	t.Helper()
	host := must.Value(hostfs.Open("/"))
	defer host.Close()
	file := filepath.Join(dir, authoring.ManifestFile)
	for _, f := range must.Value(authoring.Lint(dir, authoring.LintOptions{Host: host, Manifests: []authoring.Manifest{{File: file, Content: must.Value(os.ReadFile(file))}}})) {
		if f.Fatal {
			f.Severity = "fatal"
		}
		if f.Message == "" || f.Fix == "" || !slices.Contains(authoring.Reasons, f.Reason) {
			t.Errorf("incomplete finding %+v", f)
		}
		got = append(got, strings.TrimSuffix(fmt.Sprintf("%s %s %s:%d", f.Severity, f.Reason, strings.TrimPrefix(f.File, dir+"/"), f.Line), ":0"))
	}
	return got
}

func TestLint(t *testing.T) {
	const apply = "skyhook_dir/apply.sh"
	for _, tc := range []struct {
		name, edit string
		want       []string
	}{
		{name: "scaffold"},
		{"broken JSON", "sed -i '3s/,/,,/' config.json", []string{"fatal ConfigInvalid config.json"}},
		{"config.json with a BOM", `sed -i '1s/^/\xef\xbb\xbf/' config.json; rm skyhook_dir/config.sh`, []string{"fatal ScriptMissing skyhook_dir/config.sh"}},
		{"no config.json", "rm config.json", []string{"fatal ConfigInvalid config.json"}},
		{"config.json is a pipe", "rm config.json; mkfifo config.json", []string{"fatal ConfigInvalid config.json", "fatal FileUnusable config.json"}},
		{"unknown key", `sed -i '2i "licence": "x",' config.json`, []string{"warning UnknownKey config.json"}},
		{"missing script", "rm skyhook_dir/config.sh", []string{"fatal ScriptMissing skyhook_dir/config.sh"}},
		{"script is a directory", "cd skyhook_dir; rm config.sh; mkdir config.sh", []string{"fatal ScriptMissing skyhook_dir/config.sh"}},
		{"not executable", "chmod -x " + apply, []string{"error NotExecutable " + apply}},
		{"CRLF", `sed -i 's/$/\r/' ` + apply, []string{"fatal CRLF " + apply + ":1"}},
		{"CRLF below the first line", `sed -i '3s/$/\r/' ` + apply, []string{"error CRLF " + apply + ":3"}},
		{"CRLF in a sourced script", `printf 'a=b\r\n' | tee skyhook_dir/lib.sh > skyhook_dir/data.csv`, []string{"error CRLF skyhook_dir/lib.sh:1"}},
		{"installer with binary data", `printf '\0\r\n' >> ` + apply, nil},
		{"BOM", `printf '\357\273\277#!/bin/sh\n' > ` + apply, []string{"fatal ScriptInvalid " + apply + ":1"}},
		{"no #! line", "sed -i 1d " + apply, []string{"fatal ScriptInvalid " + apply + ":1"}},
		{"binary", `printf '\177ELF' > ` + apply, nil},
		{"missing interpreter", "sed -i '1s/sh/absent/' " + apply, []string{"error InterpreterMissing " + apply + ":1"}},
		{"missing command of env", "echo '#!/usr/bin/env absent' > " + apply, []string{"error InterpreterMissing " + apply + ":1"}},
		{"interpreter in root_dir", "echo '#!/usr/bin/env own' > " + apply + "; install -D /dev/null root_dir/usr/local/bin/own", nil},
		{"script in the image", `sed -i '/config.sh/s/"on_host": true/"on_host": false/' config.json`, []string{"warning NeedsImage skyhook_dir/config.sh"}},
		{"step behind links", "mv skyhook_dir steps; ln -s steps skyhook_dir; mv steps/apply.sh real; ln -s ../real steps/apply.sh; chmod -x real", []string{"error NotExecutable real"}},
		{"step from the configMap or the host", "cd skyhook_dir; ln -sf ../configmaps/message apply.sh; ln -sf /opt/check config.sh", []string{"warning LinkFollowed skyhook_dir/config.sh"}},
		{"links in root_dir", "mkdir -p root_dir; cd root_dir; touch unit; ln -s unit alias; ln -s none dangling; ln -s /dev/null masked", []string{
			"warning LinkFollowed root_dir/alias", "error LinkBroken root_dir/dangling", "error LinkBroken root_dir/masked",
		}},
		{"step outside the package", "ln -sf ../../../../../../../bin/sh skyhook_dir/config.sh", []string{"warning LinkBroken skyhook_dir/config.sh", "fatal ScriptMissing skyhook_dir/config.sh"}},
		{"link loop", "ln -s loop loop", []string{"warning LinkBroken loop"}},
		{"world-writable file", "install -D -m 666 /dev/null root_dir/a; mkdir -m 1777 root_dir/tmp", []string{"warning WorldWritable root_dir/a"}},
		{"other version", "sed -i s/1.0.0/2.0.0/ nodewright.yaml", []string{"warning VersionMismatch nodewright.yaml"}},
		{"version with build metadata", "sed -i s/1.0.0/1.0.0+a/ nodewright.yaml config.json", []string{"warning VersionNotATag config.json"}},
		{"invalid manifest", "sed -i s/enabled/enable/ nodewright.yaml", []string{"error ManifestInvalid nodewright.yaml:16"}},
		{"manifest only for a cluster", "echo '      env: [{name: A, valueFrom: {secretKeyRef: {name: a, key: b}}}]' >> nodewright.yaml", nil},
		{"missing configMap key", "sed -i s/message/other/ nodewright.yaml", []string{"error ConfigMapKeyMissing nodewright.yaml"}},
		{"no uninstall steps", `sed -i 's/"uninstall/"post-interrupt/; s/post-interrupt\(_check\)\?.sh/apply.sh/' config.json`, []string{"warning NoUninstallSteps nodewright.yaml"}},
		{"other packages are not compared", "echo '    other: {image: a.test/b, version: 2.0.0}' >> nodewright.yaml", nil},
		{"no matching package", "sed -i s/demo/else/ nodewright.yaml; echo '    other: {image: a.test/b, version: 2.0.0}' >> nodewright.yaml", []string{"warning NotInManifest nodewright.yaml"}},
		{"an invalid config.json hides nothing", `sed -i 's/"v1"/"v2"/; s/1.0.0/1.0.1/' config.json; rm skyhook_dir/config.sh; chmod -x ` + apply, []string{
			"fatal ConfigInvalid config.json:2", "warning VersionMismatch nodewright.yaml", "error NotExecutable " + apply, "fatal ScriptMissing skyhook_dir/config.sh",
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if got := lint(t, newPackage(t, tc.edit+"\n:")); !slices.Equal(got, tc.want) {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

func TestReferenceListsEveryReason(t *testing.T) {
	page := string(must.Value(os.ReadFile("../../../docs/reference/package-format.md")))
	for _, reason := range authoring.Reasons {
		if !strings.Contains(page, "`"+reason+"`") {
			t.Errorf("the reference does not name %s", reason)
		}
	}
}

func TestScaffoldIsValidForNamesThatYAMLReadsOtherwise(t *testing.T) {
	for _, name := range []string{"no", "null", "true"} {
		dir := t.TempDir()
		must.Value(authoring.Scaffold{Name: name, Version: "0.1.0-rc1", Image: "localhost:5000/" + name}.Write(dir))
		if got := lint(t, dir); len(got) > 0 {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestDigestDependsOnlyOnThePackage(t *testing.T) {
	for _, artifact := range []bool{false, true} {
		digest := func(edit string) string {
			built := must.Value(authoring.Build(t.Context(), newPackage(t, edit), authoring.BuildOptions{Artifact: artifact}))
			defer built.Close()
			return must.Value(built.Digest()).String()
		}
		base := digest(":")
		for edit, same := range map[string]bool{
			"touch -d 2001-01-01 config.json skyhook_dir": true, "echo >> nodewright.yaml; mkdir .git; touch .git/HEAD; chmod 700 .": true,
			"mkdir empty": false, "chmod 400 config.json": false, "echo >> skyhook_dir/apply.sh": false, "touch skyhook_dir/nodewright.yaml": false,
		} {
			if (digest(edit) == base) != same {
				t.Errorf("artifact %v: %s: want the same digest: %v", artifact, edit, same)
			}
		}
	}
}

func TestUnrelatedDirectoryIsNotRead(t *testing.T) {
	dir := newPackage(t, "mkdir package; mv config.json skyhook_dir package")
	if _, err := authoring.Lint(dir, authoring.LintOptions{}); err == nil || !strings.Contains(err.Error(), "did you mean "+dir+"/package?") {
		t.Errorf("got %v", err)
	}
}
