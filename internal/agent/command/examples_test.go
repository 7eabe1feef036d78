package command

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/agent/recording"
	"github.com/fettle-dev/fettle/test/bmcsim"
	"github.com/fettle-dev/fettle/test/fakenvml"
	"github.com/fettle-dev/fettle/test/pty"
)

var updateExamples = flag.Bool("update", false, "record examples/recordings again")

const examplesDir = "../../../examples/recordings/"

var exampleRecordings = map[string]struct {
	fault      func(*recordedHost)
	stoppedFan bool
	code       int
	want       []string
}{
	"healthy.json": {want: []string{"\nhealthy: ", "gpu-memory", "infiniband", "bmc"}},
	"gpu-memory.json": {
		fault: func(h *recordedHost) { h.Add("3.remap.failed 1", "3.remap.uncorrectable 8") },
		code:  1, want: []string{"Part:   GPU 0000:61:00.0, slot module 4, serial SIMULATED-04", "Fix:    replace the GPU"},
	},
	"link-down.json": {
		fault: func(h *recordedHost) { h.setPort(2, "1: DOWN", "2: Polling") },
		code:  1, want: []string{"mlx5_2, slot 33, serial SIMULATED-11", "Fix:    check the port's cable"},
	},
	"fan-failed.json": {stoppedFan: true, want: []string{"Where:  FAN3", "Fix:    replace the fan"}},
}

func TestExamplesReplayWithThePartAndTheFix(t *testing.T) {
	files, err := filepath.Glob(examplesDir + "*.json")
	if err != nil || len(files) != len(exampleRecordings) {
		t.Fatalf("found %v, %v", files, err)
	}
	for name, example := range exampleRecordings {
		t.Run(name, func(t *testing.T) {
			args := []string{"check", "--replay", examplesDir + name}
			piped, stderr, code := run(t, args...)
			if code != example.code || stderr != "" {
				t.Errorf("exit status %d: %s", code, stderr)
			}
			shown := runOnTerminal(t, 80, args...)
			for _, out := range []string{piped, shown} {
				containsAll(t, out, example.want...)
				containsAll(t, out, "Recorded on: Simulated")
			}
			containsAll(t, piped, "\ngpu-clocks ")
			if name != "healthy.json" && strings.Count(shown, "\n") > 22 {
				t.Errorf("the fault does not fit a screen:\n%s", shown)
			}
			args = append(args, "-o", "wide")
			piped, _, _ = run(t, args...)
			for _, width := range []int{60, 80, 120} {
				pty.AssertFits(t, runOnTerminal(t, width, args...), piped, width)
			}
		})
	}
}

func runOnTerminal(t *testing.T, width int, args ...string) string {
	t.Helper()
	return pty.Capture(t, width, func(terminal *os.File) {
		root := NewRoot()
		root.SetArgs(args)
		root.SetOut(terminal)
		root.SetErr(terminal)
		execute(t.Context(), root)
	})
}

func TestExamplesAreCurrent(t *testing.T) {
	for name, example := range exampleRecordings {
		t.Run(name, func(t *testing.T) {
			h := newExampleHost(t)
			bmc := bmcsim.ForTest(t, h.Dir)
			if example.stoppedFan {
				if err := bmc.Set(bmcsim.Fan(3), bmcsim.FanStopped); err != nil {
					t.Fatal(err)
				}
			}
			if example.fault != nil {
				example.fault(h)
			}
			content, _ := h.recordAndKeep()
			want := withoutTestHost(t, content)
			if *updateExamples {
				if err := os.WriteFile(examplesDir+name, []byte(want), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			if got, err := os.ReadFile(examplesDir + name); err != nil || string(got) != want {
				t.Errorf("the file is out of date (%v); run: go test ./internal/agent/command -run TestExamplesAreCurrent -update", err)
			}
		})
	}
}

func newExampleHost(t *testing.T) *recordedHost {
	h := newRecordedHost(t)
	for _, name := range []string{"gpu-processes", "gpu-device-plugin", "gpu-cuda", "gpu-load-test"} { // they cannot be recorded
		h.checks += "- {name: " + name + ", disabled: true}\n"
	}
	h.SetSystem("8-GPU server", "J7QX4Z3")
	h.Write("/sys/class/dmi/id/sys_vendor", "Simulated\n")
	for i := range fakenvml.EightGPUs {
		h.Add(fmt.Sprintf("%d.module %d", i, i+1))
		card := fakenvml.ConnectX(i)
		card.Description = "NVIDIA ConnectX-7"
		h.AddCard(card)
		h.Write(fmt.Sprintf("/sys/bus/pci/slots/%d/address", 31+i), strings.TrimSuffix(card.Address, ".0")+"\n")
	}
	return h
}

// withoutTestHost removes what depends on the build and on the test host: the version, the paths of the simulator, and the numbers
// of the placeholders, which follow those of the host's names.
func withoutTestHost(t *testing.T, content string) string {
	var serials []string
	content = regexp.MustCompile(`anon-serial\d+`).ReplaceAllStringFunc(content, func(serial string) string {
		if !slices.Contains(serials, serial) {
			serials = append(serials, serial)
		}
		return fmt.Sprintf("SIMULATED-%02d", slices.Index(serials, serial))
	})
	r, err := recording.Read(strings.NewReader(content))
	if err != nil {
		t.Fatal(err)
	}
	r.Agent = "simulated"
	r.NVML.Reading.Library.Path = "/usr/lib64/libnvidia-ml.so.1"
	for _, check := range r.Checks {
		delete(check, "program")
		delete(check, "library")
	}
	encoded, err := r.Encode()
	if err != nil {
		t.Fatal(err)
	}
	return string(encoded)
}
