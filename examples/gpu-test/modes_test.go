package gputest_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const week = 7*24*time.Hour + time.Minute

// node is a fake host whose setup passes level 1.
type node struct {
	t   *testing.T
	dir string
}

func newNode(t *testing.T) node {
	t.Helper()
	n := node{t, fakeHost(t)}
	n.write("level1", report(pass, skip, skip))
	return n
}

func (n node) write(name, content string) {
	n.t.Helper()
	path := filepath.Join(n.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		n.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o700); err != nil {
		n.t.Fatal(err)
	}
}

// age moves the last test into the past.
func (n node) age(d time.Duration) {
	n.t.Helper()
	for _, name := range []string{"result", "started"} {
		if err := os.Chtimes(filepath.Join(n.dir, name), time.Time{}, time.Now().Add(-d)); err != nil {
			n.t.Fatal(err)
		}
	}
}

// outcome is what a step has done.
type outcome struct{ failed, loaded, due bool }

// run runs a step in a mode, and compares its outcome and the start of the result.
func (n node) run(step, mode string, want outcome, wantResult string, env ...string) {
	n.t.Helper()
	cmd := exec.CommandContext(n.t.Context(), "/bin/sh", "-c", `echo $$ > "$GPU_TEST_DIR/pid"; exec package/skyhook_dir/gpu-test.sh "$0"`, step)
	cmd.Env = append([]string{"PATH=" + n.dir, "GPU_TEST_DIR=" + n.dir, "SKYHOOK_DIR=" + n.dir, "GPU_TEST_MODE=" + mode, "REPORT=" + report(pass, pass, pass)}, env...)
	out, err := cmd.CombinedOutput()
	_, notDue := os.Stat(n.dir + "/gpu-test-due")
	result, _ := os.ReadFile(n.dir + "/result")
	got := outcome{failed: err != nil, loaded: os.Remove(n.dir+"/loaded") == nil, due: notDue == nil}
	if got != want || !strings.HasPrefix(string(result), wantResult) {
		n.t.Fatalf("got %+v and %q, want %+v and %q; output:\n%s", got, result, want, wantResult, out)
	}
}

func (n node) probe(due bool, result string, env ...string) {
	n.t.Helper()
	n.run("check", "probe", outcome{due: due}, result, env...)
}

func TestProbeRequestsOnlyTestsThatCanRun(t *testing.T) {
	n := newNode(t)
	n.probe(true, "not tested: the test is due")
	n.run("test", "record", outcome{loaded: true}, "passed")
	n.run("test", "enforce", outcome{}, "passed")
	n.age(week - time.Hour)
	n.probe(false, "passed")
	n.age(week)
	n.probe(true, "passed")
	n.probe(false, "not tested: no host engine", "ENGINE=broken")
	for _, level1 := range []string{report(fail(5, 8), skip, skip), report(skip, skip, skip), `{"runtime_error": "MIG"}`, "text", ""} {
		n.write("level1", level1)
		n.probe(false, "not tested")
	}
	n.write("level1", report(fail(6, 10), skip, skip))
	n.probe(true, "not tested: the test is due")
}

func TestInconclusiveTestIsNotRequestedAgain(t *testing.T) {
	for name, test := range map[string]struct {
		env  []string
		want outcome
	}{
		"skipped":     {[]string{"REPORT=" + report(pass, skip, skip)}, outcome{loaded: true, due: true}},
		"timed out":   {[]string{"HANG=1", "GPU_TEST_TIMEOUT=1"}, outcome{loaded: true, due: true}},
		"interrupted": {[]string{"KILL=1"}, outcome{failed: true, loaded: true, due: true}},
		"wrong level": {[]string{"GPU_TEST_LEVEL=9"}, outcome{due: true}},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			n.probe(true, "not tested")
			n.run("test", "record", test.want, "not tested", test.env...)
			n.probe(true, "not tested")
			n.age(week)
			n.probe(false, "not tested")
			n.run("upgrade", "probe", outcome{}, "not tested")
			n.probe(true, "not tested")
		})
	}
}

func TestProbeNoticesARepairedSetup(t *testing.T) {
	n := newNode(t)
	badSetup := report(fail(5, 8), skip, skip)
	n.write("level1", badSetup)
	n.run("test", "test", outcome{loaded: true}, "not tested", "REPORT="+badSetup)
	n.age(2 * time.Hour)
	n.probe(false, "not tested: software")
	n.write("level1", report(pass, skip, skip))
	n.probe(true, "not tested: the test is due")
}

func TestRecordedFailureIsEnforcedUntilAReleasePasses(t *testing.T) {
	n := newNode(t)
	n.probe(true, "not tested")
	n.run("test", "record", outcome{loaded: true}, "failed", "REPORT="+report(pass, pass, fail(2, 10)))
	for range 2 { // the agent retries
		n.run("test", "enforce", outcome{failed: true}, "failed", "SKYHOOK_RESOURCE_ID=verify")
	}
	n.age(week)
	n.probe(false, "failed")
	n.run("test", "enforce", outcome{failed: true}, "failed", "SKYHOOK_RESOURCE_ID=release", "ENGINE=broken")
	n.run("test", "enforce", outcome{loaded: true}, "passed", "SKYHOOK_RESOURCE_ID=release")
}

func TestOnlyIdleNewNodesGetLoad(t *testing.T) {
	n := newNode(t)
	n.run("test", "new-node", outcome{}, "")
	n.run("check", "new-node", outcome{}, "")
	n.write("node-metadata/taints.json", `["example.com/new=:NoSchedule"]`)
	n.run("test", "new-node", outcome{}, "")
	n.run("test", "new-node", outcome{loaded: true}, "passed", "GPU_TEST_TAINT=example.com/new=:NoSchedule")
	n.write("node-metadata/taints.json", `["nodewright.nvidia.com=runtime-required:NoSchedule"]`)
	n.run("test", "new-node", outcome{loaded: true}, "passed")
	n.write("nvidia-smi", "#!/bin/sh\necho 4711\n")
	n.run("test", "new-node", outcome{}, "not tested: processes")
}
