package runner_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/systemd"
	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/packages/runner"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/property"
	"github.com/fettle-dev/fettle/test/tier"
)

// childEnvVar turns the test binary into a runner. Its value is a childConfig in JSON.
const childEnvVar = "FETTLE_TEST_RUNNER"

// childConfig configures a runner in a child process.
type childConfig struct {
	Dir, State, Step, Images, BusDir, Boot, Done string
	Work                                         execute.Work
	// Trace is a file to which every fault point that is reached is appended.
	Trace string
	// Die is the fault point to crash at, or everywhere. Died is a file that lists earlier crashes, so that each
	// happens only once.
	Die, Died string
	// Freeze makes the process block forever instead of killing itself.
	Freeze bool
}

// everywhere crashes once for each combination of fault point and number of steps run.
const everywhere = "everywhere"

func TestMain(m *testing.M) {
	if text := os.Getenv(childEnvVar); text != "" {
		var i childConfig
		if err := json.Unmarshal([]byte(text), &i); err != nil {
			panic(err)
		}
		i.run()
		return
	}
	os.Exit(m.Run())
}

// run runs the work and creates the file Done when it is complete.
func (i childConfig) run() {
	log := slog.New(slog.NewTextHandler(os.Stderr, nil))
	fail := func(err error) {
		if err != nil {
			log.Error("child runner failed", "error", err)
			os.Exit(1)
		}
	}
	host, err := hostfs.Open(i.Dir)
	fail(err)
	images, err := image.Open(i.Images, image.Limits{Bytes: 1 << 30, Entries: 1000})
	fail(err)
	startTime := time.Now()
	r, err := runner.New(runner.Options{
		Host: host, Units: systemd.NewBus(busSocket(i.BusDir, i.Boot)), ServiceWatch: 10 * time.Millisecond, StateDir: i.State, StepBinary: i.Step, Reached: i.reached, Root: format.DefaultRoot, Logs: format.DefaultLogs,
		Images: images, Boot: i.Boot, Uptime: func() time.Duration { return time.Hour + time.Since(startTime) }, Log: log})
	fail(err)
	r.SetWork(i.Work)
	ctx, end := context.WithCancel(context.Background())
	go func() {
		for !r.Progress(i.Work.NodeWright).Complete {
			time.Sleep(10 * time.Millisecond)
		}
		end()
	}()
	fail(r.Start(ctx)) // Start cleans up before it returns
	fail(os.WriteFile(i.Done, nil, 0o600))
}

// reached records a fault point and may crash the process there.
func (i childConfig) reached(p execute.Point) {
	ran, _ := os.ReadFile(filepath.Join(i.Dir, format.DefaultRoot, "ran")) // the file is missing if nothing has run
	point := string(p)
	if i.Trace != "" {
		appendLine(i.Trace, point)
	}
	if i.Die == everywhere {
		point = fmt.Sprintf("%s after %d", p, bytes.Count(ran, []byte("\n")))
	}
	if i.Die != string(p) && i.Die != everywhere {
		return
	}
	crashMu.Lock() // several goroutines may get here at once
	defer crashMu.Unlock()
	died, _ := os.ReadFile(i.Died)
	if slices.Contains(strings.Split(string(died), "\n"), point) {
		return
	}
	appendLine(i.Died, point)
	if i.Freeze {
		select {}
	}
	_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
	select {}
}

var crashMu sync.Mutex

func appendLine(file, line string) {
	f, err := os.OpenFile(file, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err == nil {
		_, err = f.WriteString(line + "\n")
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		panic(err)
	}
}

// crashes returns how many runners are killed at random moments. FETTLE_CRASHES overrides it.
func crashes(t *testing.T) int {
	t.Helper()
	return tier.Rounds(t, "FETTLE_CRASHES", 10, 50)
}

// A runner that is killed repeatedly at random times reaches the same result as one that is not. Every step runs once,
// because running steps survive the kill.
func TestKilledRunnerRunsEveryStepOnce(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	file := h.copyImage(t, scripts(t, "1.1.1"))
	want := []string{"apply", "apply_check", "config", "config_check", "post_interrupt", "post_interrupt_check"}
	boot, err := h.BootID()
	if err != nil {
		t.Fatal(err)
	}
	killed := 0
	random := property.Rand(t)
	for round := 0; killed < crashes(t); round++ {
		w := work(file, stages.Package{Interrupt: &stages.Disruption{Type: stages.Noop}}, map[string]string{"apply.sh": "sleep 0.05"})
		w.NodeWright, w.Generation = "round"+strconv.Itoa(round), int64(round)+1
		if err := os.RemoveAll(filepath.Join(h.dir, format.DefaultRoot, "ran")); err != nil {
			t.Fatal(err)
		}
		i := childConfig{
			Dir: h.dir, State: h.state, Step: filepath.Join(h.state, "fettle-step"), Images: h.images, BusDir: h.busDir, Boot: boot,
			Done: filepath.Join(t.TempDir(), "done"), Work: w,
		}
		text, err := json.Marshal(i)
		if err != nil {
			t.Fatal(err)
		}
		done := func() bool { _, err := os.Stat(i.Done); return err == nil }
		for !done() {
			cmd := exec.CommandContext(t.Context(), os.Args[0])
			cmd.Env = append(os.Environ(), childEnvVar+"="+string(text))
			cmd.Stderr = os.Stderr
			cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			// Most runners are killed while they have work. The last of the round is allowed to finish.
			lifetime := time.Duration(random.IntN(1500)) * time.Millisecond
			if killed >= crashes(t) {
				lifetime = 2 * time.Minute
			}
			deadline := time.Now().Add(lifetime)
			for time.Now().Before(deadline) && !done() {
				time.Sleep(5 * time.Millisecond)
			}
			if !done() {
				killed++
			}
			if err := cmd.Process.Kill(); err != nil {
				t.Fatal(err)
			}
			_ = cmd.Wait() // it was killed
		}
		if got := h.ran(t); !slices.Equal(got, want) {
			t.Fatalf("round %d, %d killed: ran %q", round, killed, got)
		}
		await.That(t, "all step files are removed", func() bool {
			left, err := filepath.Glob(filepath.Join(h.state, "steps", "*"))
			if err != nil {
				t.Fatal(err)
			}
			if len(left) > 0 { // the last runner was killed before it cleaned up, so start another
				_, stop := h.start(t)
				stop()
			}
			return len(left) == 0
		})
	}
}
