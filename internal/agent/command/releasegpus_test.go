package command

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/agent/server"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/test/await"
)

func TestGPUsAreReleasedOnRequest(t *testing.T) {
	root, err := hostfs.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	gpus := nvidia.New(root, func(string) string { return "" })
	defer gpus.Close()
	gpus.Configure(nvidia.Settings{Binary: "/no/such/nvmlprobe"})
	released := func() bool { return gpus.Sample(t.Context(), 0).Problem.Kind == nvidia.Released }

	path := filepath.Join(t.TempDir(), "s")
	if _, stderr, code := run(t, "release-gpus", "--socket="+path); code != 2 || !strings.Contains(stderr, "no agent is running on this host") {
		t.Errorf("exit status %d, %q", code, stderr)
	}
	srv := server.New(server.Options{Socket: path, Store: server.NewHealthStore(), Source: fakeSource{}, GPUs: gpus, Log: slog.New(slog.DiscardHandler)})
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { srv.Run(ctx) })
	defer running.Wait()
	defer stop()
	await.That(t, "the agent responds", func() bool { _, err := api.GetStatus(t.Context(), path); return err == nil })

	if out, stderr, code := run(t, "release-gpus", "--socket="+path, "--for=15m"); code != 0 || out != "GPUs released for 15m0s\n" || !released() {
		t.Errorf("exit status %d, %q, %q", code, out, stderr)
	}
	if out, stderr, code := run(t, "release-gpus", "--socket="+path, "--for=0s"); code != 0 || out != "GPU checks resumed\n" || released() {
		t.Errorf("exit status %d, %q, %q", code, out, stderr)
	}
	for _, wrong := range []string{"--for=25h", "--for=-1s"} {
		if _, stderr, code := run(t, "release-gpus", "--socket="+path, wrong); code != 2 || !strings.Contains(stderr, `"for" must be a duration from 0s to 24h0m0s`) || released() {
			t.Errorf("%s: exit status %d, %q", wrong, code, stderr)
		}
	}
}

func TestPageOnGPUsShowsHowToReleaseThem(t *testing.T) {
	page, err := os.ReadFile("../../../docs/guides/gpus.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, shown := range []string{"nodeagent release-gpus --for=15m", "nodeagent release-gpus --for=0s"} {
		if !strings.Contains(string(page), "$ "+shown+"\n") {
			t.Errorf("the page does not show %q", shown)
		}
	}
}

func TestInvalidDurationFlagShowsAnExample(t *testing.T) {
	for _, args := range [][]string{{"release-gpus", "--for", "1x"}, {"apply", "--timeout", "10"}} {
		if _, stderr, code := run(t, args...); code != 64 || !strings.Contains(stderr, args[1]) || !strings.Contains(stderr, "such as 30s") {
			t.Errorf("%q: exit status %d, %s", args, code, stderr)
		}
	}
}
