package command

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/agent/server"
	"github.com/fettle-dev/fettle/test/await"
)

// fakeWorker reports a list of states. It advances to the next one each time a client waits for a change.
type fakeWorker struct {
	mu       sync.Mutex
	states   []api.Work
	requests []string
	err      error
	// never is never closed. RevisionChanged returns it for the last state.
	never chan struct{}
}

func (w *fakeWorker) Work() api.Work {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.states[0]
}

func (w *fakeWorker) RevisionChanged(revision string) <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	if revision == w.states[0].Revision && len(w.states) == 1 {
		return w.never
	}
	if revision == w.states[0].Revision {
		w.states = w.states[1:]
	}
	closed := make(chan struct{})
	close(closed)
	return closed
}

func (w *fakeWorker) record(what string, r api.WorkRequest) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.requests = append(w.requests, strings.TrimSpace(strings.Join([]string{what, r.NodeWright, r.Package, r.Stage}, " ")))
	return w.err
}

func (w *fakeWorker) Reload(context.Context) error  { return w.record("reload", api.WorkRequest{}) }
func (w *fakeWorker) Recover(context.Context) error { return w.record("recover", api.WorkRequest{}) }
func (w *fakeWorker) Rerun(_ context.Context, r api.WorkRequest) error {
	return w.record("rerun", r)
}
func (w *fakeWorker) Retry(_ context.Context, r api.WorkRequest) error {
	return w.record("retry", r)
}
func (w *fakeWorker) Recheck(_ context.Context, r api.WorkRequest) error {
	return w.record("recheck", r)
}

// serveWork starts an agent server that reports the given states in order, and returns the flag that selects it.
func serveWork(t *testing.T, states ...api.Work) (worker *fakeWorker, socket string) {
	t.Helper()
	for i := range states {
		states[i].Revision = strconv.Itoa(i + 1)
	}
	worker = &fakeWorker{states: states, never: make(chan struct{})}
	path := filepath.Join(t.TempDir(), "s")
	srv := server.New(server.Options{Socket: path, Store: server.NewHealthStore(), Source: fakeSource{}, Work: worker, Log: slog.New(slog.DiscardHandler)})
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { srv.Run(ctx) })
	t.Cleanup(func() { stop(); running.Wait() })
	await.Observed(t, "the socket", func() (bool, string) {
		_, err := api.GetStatus(t.Context(), path)
		return err == nil, fmt.Sprint(err)
	})
	return worker, "--socket=" + path
}

var (
	tuningStarted = api.Package{Name: "tuning", Stage: "apply", State: "in_progress", Running: true}
	tuningDone    = api.Package{Name: "tuning", Stage: "config", State: stateComplete, Done: true}
	tuningFailed  = api.Package{Name: "tuning", Stage: "apply", State: stateErroring, Reason: "StepFailed", Message: "step build of apply: exit status 3", Tail: "cc: not found"}
)

func TestRequestsAreSent(t *testing.T) {
	for _, tc := range []struct {
		args     []string
		want     string
		wantText string
	}{
		{[]string{"rerun", "tuning", "--stage=config"}, "rerun  tuning config", "package tuning: rerunning stage config\n"},
		{[]string{"rerun", "tuning", "--stage=config", "--nodewright=gpu"}, "rerun gpu tuning config", "package tuning: rerunning stage config\n"},
		{[]string{"retry", "tuning"}, "retry  tuning", "retrying package tuning\n"},
		{[]string{"recheck"}, "recheck", "recheck started; to see the results, run: nodeagent status\n"},
		{[]string{"recheck", "tuning", "--nodewright=gpu"}, "recheck gpu tuning", "recheck started; to see the results, run: nodeagent status\n"},
		{[]string{"recover"}, "recover", "host work resumed\n"},
	} {
		worker, at := serveWork(t, workWith("in_progress", tuningStarted))
		out, stderr, code := run(t, append(tc.args, at)...)
		if code != 0 || out != tc.wantText || !slices.Equal(worker.requests, []string{tc.want}) {
			t.Errorf("%q: got status %d, stdout %q, stderr %q, requests %q", tc.args, code, out, stderr, worker.requests)
		}
	}
}

func TestRequestsAreRejected(t *testing.T) {
	worker, at := serveWork(t, workWith("in_progress", tuningStarted))
	worker.err = &api.RequestError{Status: http.StatusNotFound, Message: "NodeWright gpu has no package x; it has: tuning"}
	for _, tc := range []struct {
		name     string
		args     []string
		code     int
		wantText string
	}{
		{"agent rejects the request", []string{"retry", "x", at}, 2, "NodeWright gpu has no package x; it has: tuning"},
		{"no agent", []string{"retry", "tuning", "--socket=/nowhere/s"}, 2, "no agent is running on this host"},
		{"missing stage", []string{"rerun", "tuning", at}, 64, "allowed: apply, config, interrupt, post-interrupt"},
		{"invalid stage", []string{"rerun", "tuning", "--stage=uninstall", at}, 64, `stage "uninstall" cannot be rerun`},
		{"missing package", []string{"rerun", "--stage=apply", at}, 64, "arg"},
	} {
		out, stderr, code := run(t, tc.args...)
		if code != tc.code || out != "" || !strings.Contains(stderr, tc.wantText) {
			t.Errorf("%s: %d %q %q", tc.name, code, out, stderr)
		}
	}
}

func TestWaitingForARequest(t *testing.T) {
	rerun := func(at string, more ...string) []string {
		return append([]string{"rerun", "tuning", "--stage=apply", "--wait", at}, more...)
	}
	t.Run("until it is complete", func(t *testing.T) {
		_, at := serveWork(t, workWith("in_progress", tuningStarted), workWith(stateComplete, tuningDone))
		out, stderr, code := run(t, rerun(at)...)
		if code != 0 {
			t.Errorf("exit status %d: %s", code, stderr)
		}
		containsAll(t, out, "gpu/tuning 1.0.0 apply in_progress\n", "gpu/tuning 1.0.0 config complete\npackage tuning is complete\n")
	})
	t.Run("until it has failed", func(t *testing.T) {
		_, at := serveWork(t, workWith("in_progress", tuningStarted), workWith("erroring", tuningFailed))
		_, stderr, code := run(t, rerun(at)...)
		if code != 1 {
			t.Errorf("exit status %d", code)
		}
		containsAll(t, stderr, "package tuning 1.0.0 failed at stage apply: StepFailed: step build of apply: exit status 3\n", "  cc: not found\n")
	})
	t.Run("until --timeout expires", func(t *testing.T) {
		_, at := serveWork(t, workWith("in_progress", tuningStarted))
		_, stderr, code := run(t, rerun(at, "--timeout=50ms")...)
		if code != 1 || !strings.Contains(stderr, "the wait exceeded --timeout; the agent continues the work") {
			t.Errorf("exit status %d: %s", code, stderr)
		}
	})
	t.Run("until it is interrupted", func(t *testing.T) {
		_, at := serveWork(t, workWith("in_progress", tuningStarted))
		ctx, interrupt := context.WithCancel(t.Context())
		out, seen := newWatcher("apply in_progress")
		root := NewRoot()
		root.SetArgs(rerun(at))
		root.SetOut(out)
		errs := new(strings.Builder)
		root.SetErr(errs)
		ended := make(chan int, 1)
		go func() { ended <- execute(ctx, root) }()
		<-seen
		interrupt()
		if code := <-ended; code != 130 || errs.String() != "the agent continues the work; to see the progress, run: nodeagent status\n" {
			t.Errorf("exit status %d: %q", code, errs)
		}
	})
}

// newWatcher returns a writer, and a channel that is closed once text has been written to it.
func newWatcher(text string) (w *watcher, seen <-chan struct{}) {
	found := make(chan struct{})
	return &watcher{text: text, notify: sync.OnceFunc(func() { close(found) })}, found
}

type watcher struct {
	text   string
	all    strings.Builder
	notify func()
}

func (w *watcher) Write(p []byte) (int, error) {
	w.all.Write(p)
	if strings.Contains(w.all.String(), w.text) {
		w.notify()
	}
	return len(p), nil
}

func (w *fakeWorker) Stages() []api.StageCount { return nil }
