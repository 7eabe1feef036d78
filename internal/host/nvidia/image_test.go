package nvidia_test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/fettle-dev/fettle/test/fakenvml"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// The files that the agent's image ships for nvmlprobe must be enough to load and query a library.
func TestNvmlprobeRunsWithImageFiles(t *testing.T) {
	tier.Root(t)
	flags, err := exec.Command("../../../tools/nvmlprobe-files", programs.Path(t, "nvmlprobe")).Output()
	if err != nil {
		t.Fatal(err)
	}
	root := t.TempDir()
	words := strings.Fields(string(flags))
	for i := 0; i+1 < len(words); i += 2 {
		source, target, found := strings.Cut(words[i+1], "=")
		if words[i] != "--file" || !found {
			t.Fatalf("%q", words)
		}
		content, err := os.ReadFile(source)
		if err != nil {
			t.Fatal(err)
		}
		writeFile(t, filepath.Join(root, target), content)
	}
	library := filepath.Join(root, "host/usr/lib64/libnvidia-ml.so.1")
	writeFile(t, library, nil)
	fakenvml.Compile(t, 550, library)
	writeFile(t, filepath.Join(root, "host/usr/lib64/scenario"), []byte(strings.Join(fakenvml.Healthy("0000:17:00.0"), "\n")+"\n"))
	probe := exec.Command("/usr/bin/nvmlprobe", "/host/usr/lib64/libnvidia-ml.so.1")
	probe.Dir, probe.Stdin = "/", strings.NewReader("sample\n")
	probe.SysProcAttr = &syscall.SysProcAttr{Chroot: root}
	out, err := probe.CombinedOutput()
	if err != nil || !bytes.Contains(out, []byte(`"pci":"0000:17:00.0"`)) {
		t.Errorf("%v\n%s", err, out)
	}
}

func writeFile(t *testing.T, path string, content []byte) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, content, 0o755); err != nil {
		t.Fatal(err)
	}
}

// The test runs the command from docs/guides/gpus.md. It assumes that the host has no NVML library.
func TestNvmlprobeDocumentedCommand(t *testing.T) {
	probePath := programs.Path(t, "nvmlprobe")
	page, err := os.ReadFile("../../../docs/guides/gpus.md")
	if err != nil {
		t.Fatal(err)
	}
	const shown = "echo sample | bin/nvmlprobe"
	if !strings.Contains(string(page), "$ "+shown+"\n") {
		t.Errorf("docs/guides/gpus.md does not contain %q", shown)
	}
	out, err := exec.Command("/bin/sh", "-c", strings.Replace(shown, "bin/nvmlprobe", probePath, 1)).CombinedOutput()
	if err != nil || !bytes.Contains(out, []byte(`"sample":{"failed":{"call":"dlopen","code":12,"text":"libnvidia-ml.so.1: cannot open`)) {
		t.Errorf("%v\n%s", err, out)
	}
	for _, wrong := range []string{"echo sample | " + probePath + " a b", "echo simple | " + probePath} {
		if out, err := exec.Command("/bin/sh", "-c", wrong).CombinedOutput(); err == nil || len(out) == 0 {
			t.Errorf("%s: %v\n%s", wrong, err, out)
		}
	}
}
