package cuda

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/fettle-dev/fettle/test/conda"
	"github.com/fettle-dev/fettle/test/must"
)

var update = flag.Bool("update", false, "rewrite kernels.ptx")

func run(t *testing.T, program string, args ...string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), program, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %v: %v\n%s", filepath.Base(program), args, err, out)
	}
}

// This compiler writes PTX 8.1. Driver 535 accepts versions up to 8.2.
func TestPTXIsCurrent(t *testing.T) {
	tools := conda.ForTest(t, "cuda-nvcc-tools=12.1.105", "cuda-nvcc-impl=12.1.105")
	compiled := filepath.Join(t.TempDir(), "kernels.ptx")
	if *update {
		compiled = "kernels.ptx"
	}
	run(t, filepath.Join(tools, "nvcc"), "--ptx", "--gpu-architecture=compute_75", "--allow-unsupported-compiler", "--output-file="+compiled, "kernels.cu")
	ptx, err := os.ReadFile(compiled)
	must.NoError(t, err)
	pathHash := regexp.MustCompile(`_INTERNAL_[0-9a-f]{8}_`) // names of symbols depend on the directory of the source
	if !*update && pathHash.ReplaceAllString(string(ptx), "") != pathHash.ReplaceAllString(kernels, "") {
		t.Error("kernels.ptx is out of date; run: make kernels")
	}
}

func TestPTXSuitsDriver535(t *testing.T) {
	if !regexp.MustCompile(`(?m)^\.version 8\.[0-2]\n\.target sm_75$`).MatchString(kernels) {
		t.Error("kernels.ptx must have a version up to 8.2, and the target sm_75")
	}
}

func TestPTXAssemblesForEveryModel(t *testing.T) {
	tools := conda.ForTest(t, "cuda-nvcc-tools=13.2.51")
	for model, architecture := range map[string]string{
		"T4": "sm_75", "A100": "sm_80", "A10": "sm_86", "L4": "sm_89", "H100": "sm_90", "B200": "sm_100", "B300": "sm_103", "RTX PRO 6000": "sm_120",
	} {
		t.Run(model, func(t *testing.T) {
			run(t, filepath.Join(tools, "ptxas"), "--gpu-name="+architecture, "--warn-on-spills", "--warning-as-error", "--output-file="+os.DevNull, "kernels.ptx")
		})
	}
}

func TestVoteNamesTheMultiprocessorsThatDisagree(t *testing.T) {
	for name, c := range map[string]struct {
		answers    []answer
		checksum   uint64
		dissenters []uint64
	}{
		"all agree":          {[]answer{{0, 7}, {1, 7}, {0, 7}}, 7, nil},
		"the first is wrong": {[]answer{{5, 8}, {1, 7}, {5, 7}, {2, 7}}, 7, []uint64{5}},
		"no block has run":   {[]answer{{0, 0}, {0, 0}}, 0, []uint64{0}},
	} {
		if checksum, dissenters := vote(c.answers); checksum != c.checksum || !slices.Equal(dissenters, c.dissenters) {
			t.Errorf("%s: got %d and %v", name, checksum, dissenters)
		}
	}
}
