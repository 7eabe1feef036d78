// Package hostwork_test applies packages on a systemd machine with the agent's shipped unit, mostly from local
// manifests.
package hostwork_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

const (
	unit     = "nodeagent.service"
	ran      = "/var/lib/ran"
	manifest = "/etc/fettle/plan.d/gpu.yaml"
	state    = "/var/lib/fettle/work/"
)

// all lists the modes of a package with an interrupt, as its steps record them.
var all = []string{"apply", "apply_check", "config", "config_check", "post_interrupt", "post_interrupt_check"}

// host is a machine that runs the agent's shipped unit.
type host struct {
	*machines.Machine
	t *testing.T
	// generation is the generation of the last manifest, or 0 if it is unknown.
	generation int64
}

// curl is a wrapper for the test host's curl, because the machine has none.
const curl = `#!/bin/sh
exec /srv/usr/lib*/ld-linux-*.so.* --library-path "/srv/usr/lib/$(uname -m)-linux-gnu" /srv/usr/bin/curl "$@"
`

func newHost(t *testing.T, config string, more ...machines.File) *host {
	t.Helper()
	return newHostWith(t, config, nil, more...)
}

func newHostWith(t *testing.T, config string, binds []machines.Bind, more ...machines.File) *host {
	t.Helper()
	tier.Root(t)
	shipped, err := os.ReadFile("../../../packaging/systemd/" + unit)
	if err != nil {
		t.Fatal(err)
	}
	h := &host{t: t, Machine: machines.ForTest(t, machines.Options{
		Name: "worked",
		Binds: append([]machines.Bind{
			{Source: programs.Path(t, "nodeagent"), Target: "/usr/bin/nodeagent"},
			{Source: programs.Path(t, "fettle-step"), Target: "/usr/bin/fettle-step"},
			{Source: stack.ScriptsPackage(t, "1.1.1", ran), Target: "/images/scripts"},
			{Source: "/usr", Target: "/srv/usr"},
		}, binds...),
		Files: append([]machines.File{
			{Path: "/etc/systemd/system/" + unit, Text: string(shipped)},
			{Path: "/etc/fettle/nodeagent.yaml", Text: config, Mode: 0o600},
			{Path: "/usr/local/bin/curl", Mode: 0o755, Text: curl},
			{Path: "/var/log/journal/.keep"}, // keeps the journal across reboots
			// These settings would replace the machine's boot ID with that of the test host's kernel.
			{Path: "/etc/systemd/system/" + unit + ".d/test.conf", Text: "[Service]\nProtectKernelTunables=no\nProtectControlGroups=no\n"},
		}, more...),
	})}
	h.run("systemctl enable --now " + unit)
	return h
}

func (h *host) run(script string) string {
	h.t.Helper()
	out, err := h.Exec(h.t.Context(), "sh", "-ec", script)
	if err != nil {
		h.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return strings.TrimSpace(out)
}

// causeReboot runs a script that leads to a reboot, which the caller must await. The script must succeed, unless
// the shutdown kills it.
func (h *host) causeReboot(script string) {
	h.t.Helper()
	_, err := h.Exec(h.t.Context(), "sh", "-ec", script)
	// The exit code is -1 if a signal killed the shell, and above 128 if it killed the shell's child.
	var exit *exec.ExitError
	killed := errors.As(err, &exit) && (exit.ExitCode() == -1 || exit.ExitCode() > 128)
	if err != nil && !killed {
		h.t.Fatal(err)
	}
}

// plan writes a manifest for the package "tuning". interrupt is YAML, and scripts are keyed by file name.
func (h *host) plan(interrupt string, scripts map[string]string, annotations ...string) {
	h.t.Helper()
	quoted, err := json.Marshal(scripts)
	if err != nil {
		h.t.Fatal(err)
	}
	text := fmt.Sprintf(`apiVersion: nodewright.nvidia.com/v1alpha1
kind: NodeWright
metadata:
  name: gpu
  annotations: {%s}
spec:
  packages:
    tuning:
      version: 1.1.1
      image: registry.invalid/scripts
      interrupt: %s
      uninstall: {enabled: true}
      configMap: %s
`, strings.Join(append([]string{"fettle.dev/image-file.tuning: /images/scripts"}, annotations...), ", "), interrupt, quoted)
	if err := h.WriteFile(h.t.Context(), manifest, text, 0o644); err != nil {
		h.t.Fatal(err)
	}
	h.generation++
}

// work queries the agent's work status. ok is false if no agent responds.
func (h *host) work() (w api.Work, ok bool) {
	out, err := h.Exec(h.t.Context(), "nodeagent", "status", "--output=json")
	var got struct{ Work *api.Work }
	if json.Unmarshal([]byte(out), &got) != nil || got.Work == nil {
		h.t.Logf("no response: %v %.300s", err, out)
		return api.Work{}, false
	}
	return *got.Work, true
}

// tuning returns the package "tuning" and its NodeWright.
func tuning(w api.Work) (api.NodeWright, api.Package) {
	for _, n := range w.NodeWrights {
		for _, p := range n.Packages {
			if p.Name == "tuning" {
				return n, p
			}
		}
	}
	return api.NodeWright{}, api.Package{}
}

// awaitLocalWork waits until the agent's work status matches, and returns it.
func (h *host) awaitLocalWork(what string, matches func(api.Work) bool) api.Work {
	h.t.Helper()
	var last api.Work
	h.t.Cleanup(func() {
		if h.t.Failed() {
			h.t.Logf("last work status: %+v", last)
		}
	})
	await.That(h.t, what, func() bool {
		w, ok := h.work()
		if ok {
			last = w
		}
		return ok && matches(w)
	})
	return last
}

// complete reports whether the last manifest has been fully applied.
func (h *host) complete(w api.Work) bool {
	n, _ := tuning(w)
	return n.Status == "complete" && n.Generation >= h.generation
}

// steps returns the steps that ran since the last call, in order.
func (h *host) steps() []string {
	h.t.Helper()
	return strings.Fields(h.run("touch " + ran + "; cat " + ran + "; rm " + ran))
}

func TestWorkWithoutACluster(t *testing.T) {
	t.Parallel()
	h := newHost(t, "checks:\n- {name: default-route, disabled: true}\n")
	h.awaitLocalWork("the agent is idle", func(w api.Work) bool { return w.State == api.WorkIdle })

	t.Run("a package with a reboot", func(t *testing.T) {
		h.t = t
		before, err := h.BootID()
		if err != nil {
			t.Fatal(err)
		}
		// A pending reboot does not count as worse health after the interrupt.
		h.plan("{type: reboot}", map[string]string{"post_interrupt.sh": "touch /run/reboot-required"})
		after, err := h.AwaitBoot(t.Context(), before)
		if err != nil {
			t.Fatal(err)
		}
		w := h.awaitLocalWork("the work is complete", h.complete)
		h.run("rm /run/reboot-required")
		n, p := tuning(w)
		if p.Stage != "post-interrupt" || p.State != "complete" || !p.Done || p.Digest == "" || p.Since.IsZero() || n.Origin != manifest || n.Interrupt != nil {
			t.Errorf("%+v", n)
		}
		if again, err := h.BootID(); err != nil || again != after {
			t.Errorf("rebooted twice: %q %v", again, err)
		}
		if got := h.steps(); !slices.Equal(got, all) {
			t.Errorf("ran %q", got)
		}
		journal := h.run("journalctl --no-pager --output=cat FETTLE_PACKAGE=tuning")
		for _, want := range []string{"apply on boot " + before, "post_interrupt_check on boot " + after, "stage started", "stage=interrupt", "boot " + after + " followed boot " + before} {
			if !strings.Contains(journal, want) {
				t.Errorf("the journal of the package has no %q:\n%s", want, journal)
			}
		}
	})
	for how, end := range map[string]string{"is killed": "systemctl kill --signal=KILL --kill-whom=main " + unit, "is stopped": "systemctl stop " + unit} {
		t.Run("a step keeps running when the agent "+how, func(t *testing.T) {
			h.t = t
			h.run("rm -f /run/begun /run/go")
			h.plan("{type: reboot}", map[string]string{"config.sh": "echo for " + how + "; touch /run/begun; while [ ! -e /run/go ]; do sleep 0.1; done"})
			await.That(t, "the step runs", func() bool { _, err := h.Exec(t.Context(), "test", "-e", "/run/begun"); return err == nil })
			h.run(end)
			if units := h.run("systemctl list-units --no-legend --plain 'fettle-gpu-*' | cut -d' ' -f1"); len(strings.Fields(units)) != 1 {
				t.Errorf("got step units %q, want one", units)
			}
			h.run("systemctl start " + unit)
			h.awaitLocalWork("the agent reattaches to the step", func(w api.Work) bool { _, p := tuning(w); return p.Stage == "config" && p.Running })
			h.run("touch /run/go")
			h.awaitLocalWork("the work is complete", h.complete)
			if got := h.steps(); !slices.Equal(got, []string{"config", "config_check"}) {
				t.Errorf("ran %q", got)
			}
		})
	}
	t.Run("an external reboot interrupts a step", func(t *testing.T) {
		h.t = t
		before, err := h.BootID()
		if err != nil {
			t.Fatal(err)
		}
		h.run("rm -f /run/begun")
		h.plan("{type: reboot}", map[string]string{"config.sh": "touch /run/begun; [ -e /var/lib/second ] || { touch /var/lib/second; sleep 1000; }"})
		await.That(t, "the step runs", func() bool { _, err := h.Exec(t.Context(), "test", "-e", "/run/begun"); return err == nil })
		h.causeReboot("systemctl reboot")
		after, err := h.AwaitBoot(t.Context(), before)
		if err != nil {
			t.Fatal(err)
		}
		h.awaitLocalWork("the work is complete", h.complete)
		if got := h.steps(); !slices.Equal(got, []string{"config", "config", "config_check"}) {
			t.Errorf("ran %q", got)
		}
		if again, err := h.BootID(); err != nil || again != after {
			t.Errorf("the host was rebooted again: boot ID %q, error %v", again, err)
		}
		if failed := h.run("journalctl --no-pager --output=cat FETTLE_PACKAGE=tuning | grep -c 'stage failed' || true"); failed != "0" {
			t.Errorf("%s failures were counted", failed)
		}
	})
	t.Run("a power loss interrupts a step", func(t *testing.T) {
		h.t = t
		h.plan("{type: reboot}", map[string]string{"config.sh": "[ -e /var/lib/third ] || { touch /var/lib/third; sleep 1000; }"})
		await.That(t, "the step runs", func() bool { _, err := h.Exec(t.Context(), "test", "-e", "/var/lib/third"); return err == nil })
		h.Kill()
		if err := h.PowerOn(t.Context()); err != nil {
			t.Fatal(err)
		}
		h.awaitLocalWork("the work is complete", h.complete)
		if got := h.steps(); !slices.Equal(got, []string{"config", "config", "config_check"}) {
			t.Errorf("ran %q", got)
		}
	})
	t.Run("uninstall", func(t *testing.T) {
		h.t = t
		before, err := h.BootID()
		if err != nil {
			t.Fatal(err)
		}
		h.causeReboot("nodeagent uninstall tuning")
		if _, err := h.AwaitBoot(t.Context(), before); err != nil { // the package's interrupt also applies to its uninstall
			t.Fatal(err)
		}
		h.awaitLocalWork("the package is uninstalled", func(w api.Work) bool { _, p := tuning(w); return p.Desired == "Uninstalled" && p.Done })
		if got := h.steps(); !slices.Equal(got, []string{"uninstall", "uninstall_check"}) {
			t.Errorf("ran %q", got)
		}
	})
}
