package command

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/fakenvml"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
)

// serverWithCUDA returns a server with two GPUs, and the flags with which a command uses it.
func serverWithCUDA(t *testing.T) (fakenvml.Server, []string) {
	t.Helper()
	t.Setenv("KUBERNETES_SERVICE_HOST", "")
	server := fakenvml.NewServer(t, fakenvml.EightGPUs[:2]...)
	file := filepath.Join(t.TempDir(), "nodeagent.yaml")
	text := "stateDir: " + t.TempDir() + "\nchecks: [{name: gpu-nvml, program: " + programs.Path(t, "nvmlprobe") + "}, {name: gpu-xid, disabled: true}]"
	must.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	return server, []string{"--config=" + file, "--host-root=" + server.Dir}
}

func TestTestGPUsTellsTheThreeResultsApart(t *testing.T) {
	server, flags := serverWithCUDA(t)
	test := append([]string{"test-gpus", "--duration=1s"}, flags...)
	out, progress, code := run(t, test...)
	want := "0000:43:00.0 Passed 3000 GB/s 50/40 GB/s 350 GB/s 50/50/50/1600 TOPS 610"
	if code != 0 || !strings.Contains(regexpBlanks.ReplaceAllString(out, " "), want) || !strings.Contains(progress, "testing 2 GPUs under load for 1s") {
		t.Errorf("sound GPUs: exit status %d\n%s%s", code, progress, out)
	}

	server.Library.Add("0.mig 1", "1.cuda.wrong memory")
	out, _, code = run(t, append(test, "--output=json")...)
	var result fettlev1alpha1.GPUTestResult
	must.NoError(t, json.Unmarshal([]byte(out), &result))
	if code != 1 || result.GPUs[0].Result != fettlev1alpha1.GPUNotTested || result.GPUs[1].Reason != "GPUTestFailed" {
		t.Errorf("a bad GPU: exit status %d\n%s", code, out)
	}
	if out, _, code = run(t, append([]string{"check", "gpu-load-test"}, flags...)...); code != 1 || !strings.Contains(out, "GPUTestFailed") {
		t.Errorf("a check afterwards: exit status %d\n%s", code, out)
	}

	server.Library.Add("1.cuda.wrong none")
	if _, notices, _ := run(t, test...); !strings.Contains(notices, "0000:43:00.0 has failed an earlier test") {
		t.Errorf("a lucky run printed:\n%s", notices)
	}

	server.Library.Add("cuInit 3")
	if out, _, code = run(t, test...); code != 2 || !strings.Contains(out, "the GPUs were not tested: cuInit returned error 3") {
		t.Errorf("without CUDA: exit status %d\n%s", code, out)
	}
	for _, flag := range []string{"--duration=5h", "--duration=0s", "--output=xml"} {
		if _, message, code := run(t, "test-gpus", flag); code != 64 {
			t.Errorf("%s: exit status %d: %s", flag, code, message)
		}
	}
}

func TestTestGPUsCountsAnECCErrorUnderLoad(t *testing.T) {
	server, flags := serverWithCUDA(t)
	server.Library.Add("1.cuda.causes 1.ecc.volatile 2")
	if out, _, code := run(t, append([]string{"test-gpus", "--duration=1s"}, flags...)...); code != 1 || !strings.Contains(out, "gpu-memory has found ECCErrors on 0000:43:00.0") {
		t.Errorf("exit status %d\n%s", code, out)
	}
}

// NVML and the kernel log are healthy, as when nvidia-uvm cannot set up its memory.
func TestCheckFindsThatCUDADoesNotStart(t *testing.T) {
	server, flags := serverWithCUDA(t)
	server.Library.Add("cuInit 3")
	out, _, code := run(t, append([]string{"check", "gpu-driver", "gpu-nvml", "gpu-cuda"}, flags...)...)
	if code != 0 || !strings.Contains(regexpBlanks.ReplaceAllString(out, " "), "degraded CUDANeverStarted cuInit returned error 3") {
		t.Errorf("exit status %d\n%s", code, out)
	}
}
