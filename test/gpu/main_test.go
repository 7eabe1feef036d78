package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/fakenvml"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// The fake shows only that every part runs, and that the report notices a wrong verdict.
func TestReportWithFakeGPUs(t *testing.T) {
	tier.Integration(t)
	dir := t.TempDir()
	for _, name := range []string{"test-gpu", "nodeagent", "nvmlprobe"} {
		programs.Copy(t, name, dir)
	}
	host := fakenvml.NewServer(t, fakenvml.EightGPUs[:2]...)
	host.Library.Add("1.remap.failed 1")
	file := filepath.Join(dir, "report.txt")
	out, err := exec.CommandContext(t.Context(), filepath.Join(dir, "test-gpu"), "--span=1s", "--host-root="+host.Dir, "--report="+file).CombinedOutput()
	if err == nil {
		t.Errorf("a failed row remap is an alarm, but the program succeeded:\n%s", out)
	}
	report, _ := os.ReadFile(file)
	for _, want := range []string{
		"RowRemapFailed", "WRONG: ", "right: gpu-cuda passes", "right: 2 of 2 GPUs passed the load test", "89% of the bus", "of the peak",
		"right: with a wrong bit", "right: with a wrong byte", "a step was delayed by", "MiB resident", "right: the application got error 700", `"nvml"`,
	} {
		if !strings.Contains(string(report), want) {
			t.Errorf("the report lacks %q", want)
		}
	}
	if strings.Contains(string(report), " of 0 checks") {
		t.Error("a part has found no checks")
	}
	if t.Failed() {
		t.Logf("%s", out)
	}
}
