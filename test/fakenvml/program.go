package fakenvml

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"
)

// BuildProgram builds nvmlprobe into a folder, as the Makefile does.
func BuildProgram(dir string) (string, error) {
	_, file, _, _ := runtime.Caller(0)
	program := filepath.Join(dir, "nvmlprobe")
	build := exec.Command("go", "build", "-trimpath", "-ldflags=-s -w -extldflags=-Wl,-z,lazy", "-o", program, "./cmd/nvmlprobe") //nolint:noctx // it ends by itself
	build.Dir = filepath.Join(filepath.Dir(file), "../..")
	build.Env = append(os.Environ(), "CGO_ENABLED=1", "CGO_CFLAGS=-Wno-deprecated-declarations")
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build nvmlprobe: %w\n%s", err, out)
	}
	return program, nil
}

// Main runs the tests of a package whose children are copies of itself, with the real nvmlprobe at the path that program is set to.
// It is for TestMain and does not return.
func Main(m *testing.M, program *string) {
	os.Exit(func() int {
		dir, err := os.MkdirTemp("", "fettle-nvmlprobe-")
		if err != nil {
			panic(err)
		}
		defer func() { _ = os.RemoveAll(dir) }() // what stays behind is in the temporary folder
		if *program, err = BuildProgram(dir); err != nil {
			panic(err)
		}
		return m.Run()
	}())
}
