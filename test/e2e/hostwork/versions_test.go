package hostwork_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

const (
	nextVersion = "v99.0.0"
	// nextKey is a key that the next version writes to its files and that this version does not know.
	nextKey = "OfTheNextVersion"
)

// buildNext builds a simulated next version of the agent and the step supervisor, whose state files and messages have
// one more key. It returns the directory of the binaries.
func buildNext(t *testing.T) string {
	t.Helper()
	const key = nextKey + " bool"
	return buildWith(t, nextVersion, map[string]map[string]string{
		"packages/runner/store.go":         {"type nodeWrightState struct {": key},
		"packages/execute/attempt.go":      {"type Attempt struct {": key},
		"packages/execute/attempt_spec.go": {"type attemptSpec struct {": key},
		"packages/step/order.go":           {"type Order struct {": key, "type Verdict struct {": key},
	})
}

// buildWith builds the agent and the step supervisor with added source lines, and returns the directory of the
// binaries. more is keyed by the file below internal and then by the line after which to insert.
func buildWith(t *testing.T, version string, more map[string]map[string]string) string {
	t.Helper()
	tier.Root(t)
	dir, replace := t.TempDir(), map[string]string{}
	write := func(name string, content []byte) string {
		at := filepath.Join(dir, name)
		if err := os.WriteFile(at, content, 0o600); err != nil {
			t.Fatal(err)
		}
		return at
	}
	for file, added := range more {
		file = filepath.Join("../../../internal", file)
		content, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		source := string(content)
		for line, text := range added {
			if !strings.Contains(source, line+"\n") {
				t.Fatalf("%s has no line %q", file, line)
			}
			source = strings.Replace(source, line+"\n", line+"\n"+text+"\n", 1)
		}
		replace[file] = write(filepath.Base(file), []byte(source))
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		t.Fatal(err)
	}
	err = programs.Go(t.Context(), "", "build", "-o", dir+"/", "-overlay="+write("overlay.json", overlay),
		"-ldflags=-s -w -X github.com/fettle-dev/fettle/internal/version.linked="+version, "../../../cmd/nodeagent", "../../../cmd/fettle-step")
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// The agent is upgraded during one step and rolled back during another. Each step continues under the supervisor that
// started it, and the agent of the other version reads its result.
func TestUpgradeAndRollbackWhileAStepRuns(t *testing.T) {
	t.Parallel()
	tier.BeyondCI(t)
	next := buildNext(t)
	h := newHost(t, "checks:\n- {name: default-route, disabled: true}\n")
	h.run("mkdir /opt/this /opt/next; cd /usr/bin; cp nodeagent fettle-step /opt/this; umount --lazy nodeagent fettle-step; install /opt/this/* .; systemctl restart " + unit)
	for _, name := range []string{"nodeagent", "fettle-step"} {
		if err := h.CopyIn(t.Context(), filepath.Join(next, name), "/opt/next/"+name); err != nil {
			t.Fatal(err)
		}
	}
	const blocked = "echo $PPID > /run/$1.pid; while [ ! -e /run/$1.go ]; do sleep 0.1; done"
	h.plan("{type: noop}", map[string]string{"apply.sh": blocked, "config.sh": blocked})
	for _, change := range []struct{ at, from, to string }{{"apply", "this", "next"}, {"config", "next", "this"}} {
		pid := "/run/" + change.at + ".pid"
		await.That(t, "the step runs", func() bool { _, err := h.Exec(t.Context(), "test", "-s", pid); return err == nil })
		if has := strings.Contains(h.run("cat "+state+"work.json"), nextKey); has != (change.from == "next") {
			t.Errorf("at stage %s, the state has the key of the next version: %t", change.at, has)
		}
		h.run("install /opt/" + change.to + "/* /usr/bin; systemctl restart " + unit)
		h.awaitLocalWork("the agent reattaches to the step", func(w api.Work) bool { _, p := tuning(w); return p.Stage == change.at && p.Running })
		h.run("cmp /opt/" + change.to + "/nodeagent /proc/$(systemctl show -P MainPID " + unit + ")/exe")
		h.run("cmp /opt/" + change.from + "/fettle-step /proc/$(cat " + pid + ")/exe")
		if copies := strings.Fields(h.run("find /var/lib/fettle -name 'fettle-step-*'")); len(copies) != 1 {
			t.Errorf("copies of fettle-step: %q", copies)
		} else {
			h.run("cmp /opt/" + change.to + "/fettle-step " + copies[0])
		}
		h.run("touch /run/" + change.at + ".go")
	}
	h.awaitLocalWork("the package is done", func(w api.Work) bool { _, p := tuning(w); return p.Done })
	if got := h.steps(); !slices.Equal(got, all) {
		t.Errorf("ran %q", got)
	}
}
