package year

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

const defaultNodes, maxNodes = 400, 15000

var (
	full      = flag.Bool("full", false, "run the benchmark instead of the tests")
	traceFile = flag.String("trace", "", "file with the fault trace; without it, a month is generated")
	nodeCount = flag.Int("nodes", 0, "number of nodes; the default is 400, or the servers in the trace if they are more")
	fleetSize = flag.Int("fleet", 0, "replay the nodes as separate fleets of this size")
	modeName  = flag.String("mode", "", "replay only this set-up: Automatic, DryRun, NoGPUTest or Rollouts")
	chartFile = flag.String("chart", "", "file that gets the comparison as an SVG image")
	seed      = flag.Uint64("seed", 1, "seed of the jobs, the failed replacements and the generated month")
	logFile   = flag.String("log", "", "file that gets the events of each node")
	exact     = flag.Bool("exact", false, "skip no poll and no heartbeat")
	days      = flag.Uint("days", 0, "stop after this many days")
)

// TestBenchmark replays the runs and sets their scores, because simulated time exists only in a test.
var (
	runs = []scenario{{
		faults: drawFaults(generateMonth(12, 1), 12, 1), nodes: 12, seed: 1, length: month, mode: withRollouts, log: io.Discard, progress: io.Discard,
	}}
	scores []*score
)

func TestMain(m *testing.M) {
	flag.Parse()
	if !*full {
		m.Run()
	} else if err := runBenchmark(m); err != nil {
		fmt.Fprintln(os.Stderr, "bench-year:", err)
		os.Exit(1)
	}
}

func runBenchmark(m *testing.M) error {
	base, err := loadScenario(*traceFile, *nodeCount, *seed)
	if err != nil {
		return err
	}
	base.length = cmp.Or(time.Duration(min(*days, maxDays))*day, base.length)
	base.skipsNothing = *exact
	if *logFile != "" {
		if base.log, err = os.Create(*logFile); err != nil {
			return fmt.Errorf("LOG: %w", err)
		}
	}
	if runs, err = base.configure(*fleetSize, mode(*modeName)); err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Dir(*chartFile)); err != nil {
		return fmt.Errorf("CHART: %w", err)
	}
	if info, err := os.Stat(*chartFile); err == nil && info.IsDir() {
		return fmt.Errorf("CHART must be a file, but %s is a directory", *chartFile)
	}
	if err := flag.Set("test.run", "^TestBenchmark$"); err != nil {
		return err
	}
	if m.Run() != 0 {
		return errors.New("the replay failed")
	}
	return report(base)
}

func report(base scenario) error {
	var all []result
	for i, run := range runs {
		if i == 0 || run.fastParts {
			all = append(all, run.bestPossible())
		}
		all = append(all, run.resultOf(scores[i]))
	}
	first := runs[0].resultOf(scores[0])
	subject := fmt.Sprintf("%d days on %d nodes in fleets of %d, with seed %d.", base.length/day, base.nodes, runs[0].fleetSize, base.seed)
	fmt.Printf("\n%s The details are for the run %q.\n\n", subject, first.Name)
	if err := scores[0].print(os.Stdout, first, all); err != nil || *chartFile == "" {
		return err
	}
	source := "The faults are generated."
	if *traceFile != "" {
		source = "The faults are from a trace."
	}
	subtitle := fmt.Sprintf("%d days on %d nodes. %s Symptoms, jobs and people are simulated.", base.length/day, base.nodes, source)
	if err := os.WriteFile(*chartFile, []byte(drawChart(subtitle, all)), 0o644); err != nil {
		return fmt.Errorf("CHART: %w", err)
	}
	return nil
}

// configure returns the runs that the settings ask for. Either of them selects a single run instead of the comparison.
func (s scenario) configure(fleetSize int, m mode) ([]scenario, error) {
	if fleetSize < 0 || fleetSize > s.nodes {
		return nil, fmt.Errorf("FLEET must be from 1 to the %d nodes, not %d", s.nodes, fleetSize)
	}
	s.fleetSize = cmp.Or(fleetSize, s.nodes)
	if fleetSize == 0 && m == "" {
		return s.comparison(), nil
	}
	s.mode = cmp.Or(m, automatic)
	if modeNames[s.mode] == "" {
		return nil, fmt.Errorf("MODE must be one of %v, not %q", slices.Sorted(maps.Keys(modeNames)), m)
	}
	return []scenario{s}, nil
}

func loadScenario(path string, nodes int, seed uint64) (scenario, error) {
	s := scenario{nodes: cmp.Or(nodes, defaultNodes), seed: seed, length: month, log: io.Discard, progress: os.Stderr}
	if nodes < 0 || nodes > maxNodes {
		return s, fmt.Errorf("NODES must be from 1 to %d, not %d", maxNodes, nodes)
	}
	if path == "" {
		s.faults = drawFaults(generateMonth(s.nodes, seed), s.nodes, seed)
		return s, nil
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return s, fmt.Errorf("TRACE: %w", err)
	}
	all, err := parseTrace(text)
	if err != nil {
		return s, fmt.Errorf("trace %s: %w", path, err)
	}
	servers := len(all.servers())
	if nodes != 0 && nodes < servers {
		return s, fmt.Errorf("trace %s names %d servers; set NODES to at least that", path, servers)
	}
	s.nodes = max(s.nodes, servers)
	s.length = all.length()
	s.faults = drawFaults(all, s.nodes, seed)
	return s, nil
}

func TestBenchmark(t *testing.T) {
	scores = make([]*score, len(runs))
	for i, run := range runs {
		t.Run(run.name(), func(t *testing.T) {
			t.Parallel()
			began := time.Now()
			got := run.run(t)
			fmt.Fprintf(run.progress, "%s: the replay took %s\n", run.name(), time.Since(began).Round(time.Second))
			if !*full && (got.rollouts != 1 || got.unfinished > 0) {
				t.Errorf("got %d rollouts and %q, want one that has finished", got.rollouts, got.notes)
			}
			scores[i] = got
		})
	}
}
