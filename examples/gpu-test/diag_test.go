// Package gputest_test runs the example's script against stand-ins for DCGM. test/e2e/repair runs it on a node.
package gputest_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

const dcgmi = `#!/bin/sh
[ -z "$ENGINE" ] || [ -e "$FAKE_DIR/engine" ] || exit 235
[ "$*" != "discovery -l" ] || exit 0
[ "$*" = "diag -r 3 -j" ] || exit 255
[ -z "$HANG" ] || exec sleep 600
printf '%s' "$REPORT"
exit "${STATUS:-0}"
`

const hostEngine = `#!/bin/sh
[ "$ENGINE" = stopped ] || exit 1
if [ "$1" = --term ]; then rm "$FAKE_DIR/engine"; else : > "$FAKE_DIR/engine"; fi
`

const (
	pass = `"status": "Pass"`
	skip = `"status": "Skip"`
)

func fail(severity, category int) string {
	return fmt.Sprintf(`"status": "Fail", "warnings": [{"warning": "the\ncause", "error_severity": %d, "error_category": %d}]`, severity, category)
}

// report returns the output of DCGM 4 for the software test, and for the memory test of two GPUs.
func report(software, first, second string) string {
	return fmt.Sprintf(`{"DCGM Diagnostic": {"test_categories": [
{"category": "Deployment", "tests": [{"name": "software", "results": [{"entity_id": 0, %s}]}]},
{"category": "Hardware", "tests": [{"name": "memory", "results": [{"entity_id": 0, %s}, {"entity_id": 1, %s}]}]}]}}`, software, first, second)
}

func TestVerdicts(t *testing.T) {
	tier.Integration(t)
	healthy := report(pass, pass, pass)
	version3 := strings.NewReplacer("DCGM Diagnostic", "DCGM GPU Diagnostic", "entity_id", "gpu_id").Replace
	for name, test := range map[string]struct{ report, env, want string }{
		"healthy":                     {healthy, "", "passed"},
		"a warning":                   {report(pass, pass, `"status": "Warn"`), "", "passed"},
		"version 3":                   {version3(healthy), "", "passed"},
		"no host engine runs":         {healthy, "ENGINE=stopped", "passed"},
		"bad memory":                  {report(pass, pass, fail(2, 10)), "STATUS=205", "failed: memory: the cause"},
		"too slow":                    {report(pass, fail(1, 1), pass), "STATUS=226", "failed"},
		"a failure with status 0":     {report(pass, pass, fail(4, 13)), "", "failed"},
		"bad setup and bad memory":    {report(fail(5, 3), pass, fail(4, 10)), "STATUS=226", "failed: memory"},
		"a pending row remap":         {report(fail(6, 10), skip, skip), "STATUS=226", "failed: software"},
		"isolate without a report":    {"", "STATUS=205", "failed"},
		"lost without a report":       {"", "STATUS=238", "failed"},
		"a mode of version 1":         {healthy, "GPU_TEST_MODE=probe", "not tested: GPU_TEST_MODE"},
		"persistence mode is off":     {report(fail(5, 3), pass, pass), "STATUS=226", "not tested: software: the cause"},
		"a CUDA error":                {report(pass, fail(4, 6), `"status": "Fail"`), "STATUS=226", "not tested"},
		"setup without a severity":    {report(`"status": "Fail", "warnings": "the cause"`, pass, pass), "STATUS=226", "not tested: software: the cause"},
		"killed during a test":        {report(pass, pass, `"status": "Fail"`), "STATUS=203", "not tested"},
		"a GPU without a test":        {strings.Replace(healthy, `"entity_id": 0`, `"entity_id": 2`, 1), "", "not tested"},
		"text before the report":      {"a notice\n" + report(pass, pass, fail(4, 10)), "STATUS=226", "failed: memory"},
		"all skipped":                 {report(pass, skip, skip), "", "not tested"},
		"one GPU skipped":             {report(pass, pass, skip), "", "not tested"},
		"one skipped in version 3":    {version3(report(pass, pass, skip)), "", "not tested"},
		"another diagnostic":          {`{"DCGM Diagnostic": {"runtime_error": "busy"}}`, "STATUS=217", "not tested: busy"},
		"killed after some tests":     {healthy, "STATUS=203", "not tested"},
		"no report":                   {"", "", "not tested"},
		"a truncated report":          {healthy[:200], "", "not tested"},
		"a hang":                      {healthy, "HANG=1 GPU_TEST_TIMEOUT=1", "not tested: dcgmi did not finish"},
		"a broken host engine":        {healthy, "ENGINE=broken", "not tested: no host engine"},
		"no driver":                   {healthy, "GPU_TEST_DRIVER_WAIT=1", "not tested: nvidia-smi"},
		"a level that tests no GPU":   {healthy, "GPU_TEST_LEVEL=1", "not tested: GPU_TEST_LEVEL"},
		"a timeout that is no number": {healthy, "GPU_TEST_TIMEOUT=soon", "not tested: GPU_TEST_TIMEOUT"},
	} {
		t.Run(name, func(t *testing.T) { expect(t, fakeHost(t), test.report, test.env, test.want) })
	}
}

// dcgmError returns a result with an error. The callers' numbers are those of DCGM's table of errors.
func dcgmError(id, severity, category int, text string) string {
	return fmt.Sprintf(`"status": "Fail", "warnings": [{"warning": %q, "error_id": %d, "error_severity": %d, "error_category": %d}]`, text, id, severity, category)
}

func TestErrorsBlameTheGPUOrTheSetup(t *testing.T) {
	tier.Integration(t)
	load := func(result string) string { return report(pass, pass, result) }
	deployment := func(result string) string { return report(result, skip, skip) }
	call := func(text string) string { return load(dcgmError(64, 4, 8, "API call cudaMemcpy failed: '"+text+"'")) }
	warn := func(result string) string { return report(strings.Replace(result, "Fail", "Warn", 1), pass, pass) }
	version3 := strings.NewReplacer(`"warning"`, `"warnings"`, "entity_id", "gpu_id").Replace
	for name, test := range map[string]struct{ report, want string }{
		"a narrow link":            {load(dcgmError(46, 5, 13, "8X")), "passed"},
		"narrow, with only a text": {load(`"status": "Fail", "warnings": "GPU 1 is running at PCI link width 8X"`), "passed"},
		"narrow, with a summary":   {strings.Replace(load(dcgmError(46, 5, 13, "8X")), `"memory",`, `"pcie", "test_summary": {"status": "Fail"},`, 1), "passed"},
		"narrow, and a fault":      {report(pass, dcgmError(46, 5, 13, "8X"), dcgmError(101, 4, 5, "79")), "failed: memory: 79"},
		"a slow link":              {load(dcgmError(45, 4, 13, "generation 1")), "failed"},
		"an ECC error in a call":   {call("uncorrectable ECC error encountered"), "failed"},
		"a launch failure":         {call("unspecified launch failure"), "failed"},
		"an unknown CUDA error":    {call("unknown error"), "failed"},
		"a failed stream":          {load(dcgmError(51, 1, 6, "cudaStreamCreate")), "failed"},
		"an ECC error at cuInit":   {load(dcgmError(51, 1, 6, "cuInit: uncorrectable ECC error encountered")), "failed"},
		"a GPU lost in a query":    {deployment(dcgmError(27, 1, 16, "query: GPU is lost")), "failed"},
		"a GPU lost at the start":  {`{"runtime_error": "GPU is lost"}`, "failed"},
		"an Xid":                   {load(dcgmError(101, 4, 5, "79")), "failed"},
		"a pending remap":          {deployment(dcgmError(85, 6, 10, "remap")), "failed: software: remap"},
		"a corrupt InfoROM":        {deployment(dcgmError(9, 4, 15, "checksum")), "failed"},
		"only a text":              {deployment(`"status": "Fail", "warnings": "A corrupt InfoROM"`), "failed"},
		"the SRAM threshold":       {warn(dcgmError(118, 2, 10, "SRAM")), "failed"},
		"no CUDA library":          {warn(dcgmError(22, 4, 4, "libcuda")), "not tested"},
		"memory in use":            {call("out of memory"), "not tested"},
		"an old driver":            {call("CUDA driver version is insufficient for CUDA runtime version"), "not tested"},
		"no fabric manager":        {call("system not yet initialized"), "not tested"},
		"an exclusive GPU":         {call("CUDA-capable device(s) is/are busy or unavailable"), "not tested"},
		"CUDA does not start":      {load(dcgmError(51, 1, 6, "cuInit: unknown error")), "not tested"},
		"ECC is off":               {load(dcgmError(55, 5, 10, "ECC is not enabled")), "not tested"},
		"a power limit":            {load(dcgmError(72, 5, 14, "limit")), "not tested"},
		"persistence mode is off":  {deployment(dcgmError(29, 5, 8, "off")), "not tested: software: off"},
		"a missing helper of DCGM": {load(dcgmError(44, 4, 16, "exec")), "not tested"},
	} {
		t.Run(name, func(t *testing.T) {
			expect(t, fakeHost(t), test.report, "STATUS=226", test.want)
			expect(t, fakeHost(t), version3(test.report), "STATUS=226", test.want)
		})
	}
}

func TestMissingBinaryIsNamed(t *testing.T) {
	for _, binary := range []string{"dcgmi", "jq"} {
		dir := fakeHost(t)
		expect(t, dir, report(pass, pass, pass), "", "passed")
		if err := os.Remove(filepath.Join(dir, binary)); err != nil {
			t.Fatal(err)
		}
		expect(t, dir, report(pass, pass, pass), "", "not tested: "+binary+" is not installed")
	}
}

// expect runs the script, and compares the start of its last line and its exit status.
func expect(t *testing.T, dir, report, env, want string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "package/skyhook_dir/gpu-test.sh", "test")
	scratch := t.TempDir()
	cmd.Env = append([]string{"PATH=" + dir, "FAKE_DIR=" + dir, "TMPDIR=" + scratch, "REPORT=" + report, "GPU_TEST_DRIVER_WAIT=0"}, strings.Fields(env)...)
	out, err := cmd.CombinedOutput()
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	result := lines[len(lines)-1]
	if !strings.HasPrefix(result, want) || (err == nil) != (want == "passed") {
		t.Errorf("got %q and the error %v, want %q; output:\n%s", result, err, want, out)
	}
	if _, err := os.Stat(filepath.Join(dir, "engine")); err == nil {
		t.Error("the script's host engine still runs")
	}
	if left, _ := os.ReadDir(scratch); len(left) > 0 {
		t.Errorf("the script has left %v", left)
	}
}

// fakeHost returns a directory that is the whole PATH, so that the script cannot find a real DCGM.
func fakeHost(t *testing.T) string {
	t.Helper()
	tier.Integration(t) // tools/prepare installs jq
	programs.TrackSources(t)
	dir := t.TempDir()
	err := errors.Join(os.WriteFile(dir+"/dcgmi", []byte(dcgmi), 0o700), os.WriteFile(dir+"/nv-hostengine", []byte(hostEngine), 0o700))
	for tool := range strings.FieldsSeq("cat dirname grep jq mktemp rm sed sh sleep timeout") {
		at, missing := exec.LookPath(tool)
		err = errors.Join(err, missing, os.Symlink(at, filepath.Join(dir, tool)))
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}
