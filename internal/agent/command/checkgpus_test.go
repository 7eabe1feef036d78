package command

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/test/fakenvml"
	"github.com/fettle-dev/fettle/test/programs"
)

var regexpBlanks = regexp.MustCompile(` +`)

// Runs `nodeagent check` on a fake host with eight GPUs and a fake NVML library.
func TestCheckWithGPUs(t *testing.T) {
	program := programs.Path(t, "nvmlprobe")
	host, library := fakenvml.NewDGX(t, "550.54.15"), fakenvml.NewLibrary(t, 550)
	host.Write("/proc/1/stat", "1 (systemd) S 0 1 1 0 -1 4194560 1 1 1 1 1 1 1 1 20 0 1 0 4 1 1\n")
	file := filepath.Join(t.TempDir(), "nodeagent.yaml")
	text := fmt.Sprintf("checks:\n- {name: gpu-nvml, program: %s, library: %s, timeout: 20s}\n", program, library.Path)
	for _, k := range catalogue.Kinds() {
		if !k.Template && !strings.HasPrefix(k.Name, "gpu-") || k.Name == "gpu-xid" {
			text += "- {name: " + k.Name + ", disabled: true}\n"
		}
	}
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	check := func() (string, int) {
		out, _, code := run(t, "check", "--config="+file, "--host-root="+host.Dir)
		return out, code
	}
	healthy := fakenvml.Healthy(fakenvml.EightGPUs...)
	for _, tc := range []struct {
		name     string
		scenario []string
		code     int
		want     []string
	}{
		{name: "healthy", scenario: healthy, code: 0, want: []string{"gpu-devices fettle.dev/GPUReady ok OK NVML reaches 0000:1b:00.0", "healthy: 12 ok, 4 not applicable"}},
		{name: "lost GPU", scenario: append(slices.Clone(healthy), "3.* 15"), code: 1,
			want: []string{"gpu-devices fettle.dev/GPUReady fatal GPULost lost: GPU 0000:61:00.0", "gpu-memory fettle.dev/GPUReady ok", "unhealthy: 1 fatal"}},
		{name: "the driver was updated without a reboot", scenario: append(slices.Clone(healthy), "nvmlInit_v2 18"), code: 1,
			want: []string{"gpu-nvml fettle.dev/GPUReady fatal DriverLibraryMismatch the kernel module has version 550.54.15", "gpu-devices fettle.dev/GPUReady unknown PrerequisiteFailed"}},
		{name: "hot GPU", scenario: append(slices.Clone(healthy), "3.temperature 93"), code: 0, want: []string{"gpu-temperature fettle.dev/GPUReady degraded GPUTooHot", "degraded: 1 degraded"}},
	} {
		library.Set(tc.scenario...)
		out, code := check()
		if code != tc.code {
			t.Errorf("%s: exit status %d\n%s", tc.name, code, out)
		}
		plain := regexpBlanks.ReplaceAllString(out, " ")
		for _, want := range tc.want {
			if !strings.Contains(plain, want) {
				t.Errorf("%s: output does not contain %q\n%s", tc.name, want, out)
			}
		}
	}
	host.UnloadDriver()
	if out, code := check(); code != 1 || !strings.Contains(out, "DriverNotLoaded") || !strings.Contains(out, "PrerequisiteFailed") || strings.Contains(out, "NVML reaches") {
		t.Errorf("without a driver: exit status %d\n%s", code, out)
	}
}
