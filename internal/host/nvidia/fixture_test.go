package nvidia_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/test/fakenvml"
	"github.com/fettle-dev/fettle/test/programs"
)

// long is a timeout that no test should reach.
const long = 4 * time.Minute

// fixture is a fake host with eight GPUs, a fake NVML library, and the System under test.
type fixture struct {
	*fakenvml.Host
	*fakenvml.Library
	*nvidia.System
	t *testing.T
}

func newFixture(t *testing.T, branch int) *fixture {
	t.Helper()
	w := &fixture{Host: fakenvml.NewDGX(t, "550.54.15"), Library: fakenvml.NewLibrary(t, branch), t: t}
	w.Set(fakenvml.Healthy(fakenvml.EightGPUs...)...)
	root, err := hostfs.Open(w.Dir)
	if err != nil {
		t.Fatal(err)
	}
	w.System = nvidia.New(root, func(string) string { return "" })
	w.configure(nvidia.Settings{KillAfter: long})
	t.Cleanup(func() {
		w.Close()
		root.Close()
		if pids := w.probePIDs(); len(pids) > 0 {
			t.Errorf("left running: %v", pids)
		}
	})
	return w
}

func (f *fixture) configure(s nvidia.Settings) {
	s.Binary = programs.Path(f.t, "nvmlprobe")
	if s.Library == "" {
		s.Library = f.Path
	}
	f.Configure(s)
}

// takeSample takes a new sample, bypassing the cache.
func (f *fixture) takeSample() nvidia.Reading {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), long)
	defer cancel()
	r := f.Sample(ctx, 0)
	if r.Problem != nil && r.Problem.Kind == nvidia.InProgress {
		f.t.Fatal("timed out waiting for a sample")
	}
	return r
}

// probePIDs returns the PIDs of the nvmlprobe processes that use this fixture's library.
func (f *fixture) probePIDs() []string {
	f.t.Helper()
	var pids []string
	files, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		f.t.Fatal(err)
	}
	for _, file := range files {
		line, err := os.ReadFile(file)
		if err == nil && slices.Contains(strings.Split(string(line), "\x00"), f.Path) {
			pids = append(pids, filepath.Base(filepath.Dir(file)))
		}
	}
	return pids
}

func kill(t *testing.T, pid string) {
	t.Helper()
	number, err := strconv.Atoi(pid)
	if err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(number, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
}
