package reload

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/custom"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/lines"
	"github.com/fettle-dev/fettle/test/must"
)

var kinds = []probes.Kind{probes.Define(
	probes.Kind{
		Name: "disk", Condition: "fettle.dev/StorageReady", Interval: time.Minute, Timeout: time.Second, Thresholds: health.Thresholds{Failure: 1, Success: 1},
		Profiles: map[string]string{"storage": "interval: 30s"},
	},
	func() struct{} { return struct{}{} }, func(probes.Env, struct{}) probes.Probe { return nil },
), custom.LogPattern}

// waitTimeout limits each wait. It is long because the tests do not assert speed.
const waitTimeout = time.Minute

// fixture is a Watcher and the configurations that it applied.
type fixture struct {
	*Watcher
	t       *testing.T
	started config.Config
	hup     chan os.Signal
	log     *lines.Log
	stop    context.CancelFunc
	done    chan struct{}

	mu      sync.Mutex
	applied []config.Config
}

// start creates a Watcher from flags, as the agent does.
func start(t *testing.T, path, stateDir string, args ...string) *fixture {
	t.Helper()
	flags := pflag.NewFlagSet("nodeagent", pflag.ContinueOnError)
	config.AddFlags(flags)
	if err := flags.Parse(append([]string{"--config", path, "--state-dir", stateDir}, args...)); err != nil {
		t.Fatal(err)
	}
	r := &fixture{t: t, hup: make(chan os.Signal, 1), log: &lines.Log{}, done: make(chan struct{})}
	r.started, r.Watcher = Start(flags, kinds)
	return r
}

// run runs the Watcher until the test ends.
func (r *fixture) run() *fixture {
	ctx, cancel := context.WithCancel(r.t.Context())
	r.stop = cancel
	go func() {
		defer close(r.done)
		r.Run(ctx, r.hup, slog.New(slog.NewTextHandler(r.log, &slog.HandlerOptions{Level: slog.LevelDebug})), r.apply)
	}()
	r.t.Cleanup(func() {
		cancel()
		<-r.done
		if r.t.Failed() {
			r.t.Logf("the watcher's log:\n%s", r.log)
		}
	})
	return r
}

func (r *fixture) apply(c config.Config) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.applied = append(r.applied, c)
}

func (r *fixture) level() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.applied) == 0 {
		return r.started.Log.Level
	}
	return r.applied[len(r.applied)-1].Log.Level
}

func (r *fixture) applies() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.applied)
}

// awaitReload waits until cond returns true.
func (r *fixture) awaitReload(what string, cond func() bool) {
	r.t.Helper()
	await.Within(waitTimeout).Observed(r.t, what, func() (bool, string) {
		return cond(), fmt.Sprintf("status %+v, level %s", r.Status(), r.level())
	})
}

func (r *fixture) awaitLevel(level string) {
	r.t.Helper()
	r.awaitReload("level "+level, func() bool { return r.level() == level && r.Err() == nil })
}

func (r *fixture) awaitError(part string) {
	r.t.Helper()
	r.awaitReload("error "+part, func() bool { return r.Err() != nil && strings.Contains(r.Err().Error(), part) })
}

// reloadAndWait sends SIGHUP to the Watcher and waits for the reload.
func (r *fixture) reloadAndWait() {
	r.t.Helper()
	const requested, checked = "received signal to reload configuration", "checked configuration file"
	before := strings.Count(r.log.String(), requested)
	r.hup <- syscall.SIGHUP
	r.awaitReload("a reload", func() bool {
		log := r.log.String()
		return strings.Count(log, requested) > before && strings.LastIndex(log, checked) > strings.LastIndex(log, requested)
	})
}

func level(level string) string { return "log: {level: " + level + "}\n" }

func put(t *testing.T, path, content string) {
	t.Helper()
	must.NoError(t, os.WriteFile(path, []byte(content), 0o600))
}

// replace writes a file atomically by renaming.
func replace(t *testing.T, path, content string) {
	t.Helper()
	put(t, path+".new", content)
	must.NoError(t, os.Rename(path+".new", path))
}
