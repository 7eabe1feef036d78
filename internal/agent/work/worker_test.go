package work

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/systemd"
)

func TestWorkerReportsWhyItIsOff(t *testing.T) {
	plan := t.TempDir()
	if err := os.WriteFile(filepath.Join(plan, "gpu.yaml"), []byte("apiVersion: nodewright.nvidia.com/v1alpha1\nkind: NodeWright\nmetadata: {name: gpu}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		name   string
		change func(*Options)
		reason string
		faults int
	}{
		{name: "without systemd", change: func(*Options) {}, reason: NoSystemd},
		{name: "disabled", change: func(o *Options) { o.Config.Disabled = true }, reason: Disabled},
		{name: "in a cluster, with a local manifest", change: func(o *Options) { o.Joined = true }, reason: NoSystemd, faults: 1},
	} {
		t.Run(tc.name, func(t *testing.T) {
			host, err := hostfs.Open(t.TempDir())
			if err != nil {
				t.Fatal(err)
			}
			o := Options{Config: config.DefaultWork(), Host: host, Log: slog.New(slog.DiscardHandler)}
			o.Config.PlanDir, o.Config.StateDir = plan, filepath.Join(t.TempDir(), "work")
			tc.change(&o)
			w := New(o)
			ctx, stop := context.WithCancel(t.Context())
			ended := make(chan struct{})
			go func() { defer close(ended); w.Run(ctx) }()
			if out := w.Work(); out.State != api.WorkOff || out.Reason != tc.reason || out.Message == "" || len(out.Errors) != tc.faults {
				t.Errorf("got %+v", out)
			}
			for what, request := range map[string]func() error{
				"reload":  func() error { return w.Reload(ctx) },
				"rerun":   func() error { return w.Rerun(ctx, api.WorkRequest{Package: "tuning", Stage: "apply"}) },
				"retry":   func() error { return w.Retry(ctx, api.WorkRequest{Package: "tuning"}) },
				"recheck": func() error { return w.Recheck(ctx, api.WorkRequest{}) },
				"recover": func() error { return w.Recover(ctx) },
			} {
				var refusal *api.RequestError
				if err := request(); !errors.As(err, &refusal) || refusal.Status != http.StatusConflict {
					t.Errorf("%s: %v", what, err)
				}
			}
			if _, err := os.Stat(o.Config.StateDir); err == nil {
				t.Error("the state directory was created")
			}
			stop()
			<-ended
			if err := w.Reload(t.Context()); err == nil || !strings.Contains(err.Error(), "shutting down") {
				t.Errorf("after Run returned: got %v", err)
			}
		})
	}
}

func TestPublishNotifiesOnlyOnChange(t *testing.T) {
	notified := 0
	o := Options{Config: config.DefaultWork(), Log: slog.New(slog.DiscardHandler), OnChange: func() { notified++ }}
	w := New(o)
	first := w.Work()
	notified = 0
	w.publish()
	if notified != 0 || w.Work().Revision != first.Revision {
		t.Error("notified again without a change")
	}
	moved := w.RevisionChanged(first.Revision)
	w.cause = blocked(StoreUnusable, errors.New("read-only"))
	w.publish()
	<-moved
	if now := w.Work(); notified != 1 || now.Revision == first.Revision || now.State != api.WorkBlocked || now.Message != "read-only" {
		t.Errorf("got %d %+v", notified, now)
	}
	<-w.RevisionChanged(first.Revision)
}

func TestWorkerDoesNotReportAnEmptyPlanBeforeReadingIt(t *testing.T) {
	w := New(Options{Config: config.Work{StateDir: t.TempDir()}, Systemd: systemd.NewBus("/nowhere"), Log: slog.New(slog.DiscardHandler)})
	if got := w.Work(); got.Reason != Starting {
		t.Errorf("reason %q before the first pass, want %q", got.Reason, Starting)
	}
}
