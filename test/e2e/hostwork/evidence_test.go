package hostwork_test

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/machines"
)

// flaggedImage returns the files of an image in /images/VERSION. Its package is like stack.ScriptsPackage, but has upgrade steps, and
// its apply step is skipped once it has left a flag.
func flaggedImage(t *testing.T, version string) (files []machines.File) {
	t.Helper()
	var modes []string
	for _, mode := range []string{"apply", "apply-check", "upgrade", "upgrade-check", "config", "config-check"} {
		arguments := fmt.Sprintf("[%q]", mode)
		if strings.HasPrefix(mode, "upgrade") {
			arguments = "[]" // upgrade steps take none
		}
		modes = append(modes, fmt.Sprintf(`%q: [{"name": %[1]q, "path": "run.sh", "arguments": %s, "returncodes": [0], "on_host": true, "idempotence": false, "upgrade_step": %t}]`,
			mode, arguments, arguments == "[]"))
	}
	layout := os.DirFS(stack.PackageLayout(t, map[string]string{
		"config.json":        fmt.Sprintf(`{"schema_version": "v1", "package_name": "flagged", "package_version": %q, "expected_config_files": [], "modes": {%s}}`, version, strings.Join(modes, ", ")),
		"skyhook_dir/run.sh": "#!/bin/sh\nf=$SKYHOOK_DIR/configmaps/${1:-upgrade}\n[ -f \"$f\" ] || f=$SKYHOOK_DIR/configmaps/any\n[ ! -f \"$f\" ] || . \"$f\"\n",
	}))
	err := fs.WalkDir(layout, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := fs.ReadFile(layout, name)
		files = append(files, machines.File{Path: path.Join("/images", version, name), Text: string(content)})
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// write replaces the manifest. Each package is a YAML mapping, and its image is /images/IMAGE.
func (h *host) write(name, image string, packages map[string]string) {
	h.t.Helper()
	var annotations, specs []string
	for pkg, spec := range packages {
		annotations = append(annotations, fmt.Sprintf("fettle.dev/image-file.%s: /images/%s", pkg, image))
		specs = append(specs, fmt.Sprintf("%s: {image: registry.invalid/a, %s}", pkg, spec))
	}
	text := fmt.Sprintf("{apiVersion: nodewright.nvidia.com/v1alpha1, kind: NodeWright, metadata: {name: %s, annotations: {%s}}, spec: {packages: {%s}}}",
		name, strings.Join(annotations, ", "), strings.Join(specs, ", "))
	if err := h.WriteFile(h.t.Context(), manifest, text, 0o644); err != nil {
		h.t.Fatal(err)
	}
}

// reaches waits until a NodeWright has a status and at least a generation.
func (h *host) reaches(name, status string, generation int64) {
	h.t.Helper()
	h.awaitLocalWork(name+" is "+status, func(w api.Work) bool {
		return slices.ContainsFunc(w.NodeWrights, func(n api.NodeWright) bool {
			return n.Name == name && n.Status == status && n.Generation >= generation
		})
	})
}

func (h *host) awaitFile(file string) {
	h.t.Helper()
	await.That(h.t, file+" exists", func() bool { _, err := h.Exec(h.t.Context(), "test", "-e", file); return err == nil })
}

func (h *host) bootID() string {
	h.t.Helper()
	id, err := h.BootID()
	if err != nil {
		h.t.Fatal(err)
	}
	return id
}

func TestRevertAfterFailedUpgradeAppliesAgain(t *testing.T) {
	t.Parallel()
	h := newHost(t, "", slices.Concat(flaggedImage(t, "1.0.0"), flaggedImage(t, "1.1.0"))...)
	good := map[string]string{"tuning": "version: 1.0.0, configMap: {apply: touch /etc/installed}"}
	h.write("gpu", "1.0.0", good)
	h.reaches("gpu", "complete", 1)
	h.write("gpu", "1.1.0", map[string]string{"tuning": "version: 1.1.0, configMap: {any: rm /etc/installed; exit 1}"})
	h.reaches("gpu", "erroring", 2)
	h.run("test ! -e /etc/installed")
	h.write("gpu", "1.0.0", good)
	h.reaches("gpu", "complete", 3)
	h.run("test -e /etc/installed")
}

func TestTakeoverDoesNotAdoptAFailedPackageOfASharedImage(t *testing.T) {
	t.Parallel()
	h := newHost(t, "")
	h.write("gpu", "scripts", map[string]string{
		"good":   "version: 1.1.1",
		"tuning": "version: 1.1.1, configMap: {apply.sh: touch /run/tried; exit 1}",
	})
	h.reaches("gpu", "erroring", 1)
	h.run("systemctl stop " + unit + "; rm -r /run/tried " + state + "; systemctl start " + unit)
	h.awaitLocalWork("the work has finished", func(w api.Work) bool {
		n, _ := tuning(w)
		return n.Status == "erroring" || n.Status == "complete"
	})
	h.run("test -e /run/tried")
}

func TestRestartKeepsAConfigMapDeferred(t *testing.T) {
	t.Parallel()
	h := newHost(t, "")
	spec := "version: 1.1.1, configMap: {apply.sh: 'touch /run/begun; until [ -e /run/go ]; do sleep 0.1; done', config.sh: echo %s >> /run/seen}"
	h.write("gpu", "scripts", map[string]string{"tuning": fmt.Sprintf(spec, "OLD")})
	h.awaitFile("/run/begun")
	h.write("gpu", "scripts", map[string]string{"tuning": fmt.Sprintf(spec, "NEW")})
	h.reaches("gpu", "in_progress", 2)
	h.run("systemctl restart " + unit)
	h.reaches("gpu", "in_progress", 2)
	h.run("touch /run/go")
	h.reaches("gpu", "complete", 2)
	if got := h.run("cat /run/seen"); got != "OLD\nNEW" {
		t.Errorf("config ran with %q, want OLD and then NEW", got)
	}
}

func TestRebootWaitsForAnInhibitor(t *testing.T) {
	t.Parallel()
	h := newHost(t, "")
	h.run("systemd-run --unit=backup systemd-inhibit --what=shutdown --mode=block --who=nightly-backup --why=copying sleep 1000")
	h.run("until systemd-inhibit --list | grep -q nightly-backup; do sleep 0.1; done")
	before := h.bootID()
	h.plan("{type: reboot}", nil)
	h.awaitLocalWork("the holder is named", func(w api.Work) bool {
		n, _ := tuning(w)
		return n.Status == "complete" || n.Interrupt != nil && strings.Contains(n.Interrupt.Message, "nightly-backup")
	})
	if h.bootID() != before {
		t.Fatal("the host rebooted despite the inhibitor")
	}
	h.causeReboot("systemctl stop backup")
	if _, err := h.AwaitBoot(t.Context(), before); err != nil {
		t.Fatal(err)
	}
	h.awaitLocalWork("the work is complete", h.complete)
}

func TestPendingRebootIsDroppedAfterAnotherReboot(t *testing.T) {
	t.Parallel()
	h := newHost(t, "")
	scripts := map[string]string{"config_check.sh": "touch /run/begun; until [ -e /run/go ]; do sleep 0.1; done"}
	h.plan("{type: reboot}", scripts)
	h.awaitFile("/run/begun")
	h.plan("{type: reboot}", scripts, `nodewright.nvidia.com/pause: "true"`)
	h.reaches("gpu", "paused", 1)
	h.run("touch /run/go")
	h.awaitLocalWork("the reboot is due", func(w api.Work) bool { _, p := tuning(w); return p.Stage == "config" && p.State == "complete" })
	before := h.bootID()
	h.causeReboot("systemctl reboot")
	after, err := h.AwaitBoot(t.Context(), before)
	if err != nil {
		t.Fatal(err)
	}
	h.plan("{type: reboot}", scripts)
	h.reaches("gpu", "complete", 1)
	if h.bootID() != after {
		t.Error("the host was rebooted a second time")
	}
	if got := h.steps(); !slices.Equal(got, all) {
		t.Errorf("ran %q", got)
	}
}
