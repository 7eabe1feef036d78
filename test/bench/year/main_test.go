package year

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"testing"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

const defaultNodes, maxNodes = 400, 15000

var (
	full      = flag.Bool("full", false, "run the benchmark instead of the tests")
	traceFile = flag.String("trace", "", "file with the fault trace; without it, a month is generated")
	nodeCount = flag.Int("nodes", 0, "number of nodes; the default is 400, or the servers in the trace if they are more")
	fleetSize = flag.Int("fleet", 0, "replay the nodes as separate fleets of this size")
	mode      = flag.String("mode", string(fettlev1alpha1.RepairAutomatic), "mode of the RepairPolicy: Automatic or DryRun")
	seed      = flag.Uint64("seed", 1, "seed of the jobs, the failed replacements and the generated month")
	logFile   = flag.String("log", "", "file that gets the events of each node")
	exact     = flag.Bool("exact", false, "skip no poll and no heartbeat")
	days      = flag.Uint("days", 0, "stop after this many days")
)

// TestBenchmark replays benchmark and sets result, because simulated time exists only in a test.
var (
	benchmark = scenario{
		faults: drawFaults(generateMonth(8, 1), 8, 1), nodes: 8, seed: 1, length: month, operate: (*replay).scheduleRollouts, log: io.Discard, progress: io.Discard,
	}
	result *score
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

func runBenchmark(m *testing.M) (err error) {
	benchmark, err = loadScenario(*traceFile, *nodeCount, *seed)
	if err != nil {
		return err
	}
	if err := benchmark.configure(*fleetSize, fettlev1alpha1.RepairMode(*mode)); err != nil {
		return err
	}
	benchmark.length = cmp.Or(time.Duration(min(*days, maxDays))*day, benchmark.length)
	benchmark.skipsNothing = *exact
	if *logFile != "" {
		if benchmark.log, err = os.Create(*logFile); err != nil {
			return fmt.Errorf("LOG: %w", err)
		}
	}
	if err := flag.Set("test.run", "^TestBenchmark$"); err != nil {
		return err
	}
	began := time.Now()
	if m.Run() != 0 {
		return errors.New("the replay failed")
	}
	fmt.Printf("\n%d days on %d nodes in fleets of %d, with mode %s and seed %d. The replay took %s.\n\n",
		benchmark.length/day, benchmark.nodes, benchmark.fleetSize, benchmark.mode, benchmark.seed, time.Since(began).Round(time.Second))
	return result.print(os.Stdout)
}

func (s *scenario) configure(fleetSize int, mode fettlev1alpha1.RepairMode) error {
	if fleetSize < 0 || fleetSize > s.nodes {
		return fmt.Errorf("FLEET must be from 1 to the %d nodes, not %d", s.nodes, fleetSize)
	}
	if mode != fettlev1alpha1.RepairAutomatic && mode != fettlev1alpha1.RepairDryRun {
		return fmt.Errorf("MODE must be Automatic or DryRun, not %q", mode)
	}
	s.fleetSize = cmp.Or(fleetSize, s.nodes)
	s.mode = mode
	return nil
}

func loadScenario(path string, nodes int, seed uint64) (scenario, error) {
	s := scenario{nodes: cmp.Or(nodes, defaultNodes), seed: seed, length: month, operate: (*replay).scheduleRollouts, log: io.Discard, progress: os.Stderr}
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
	result = benchmark.run(t)
	if !*full && (result.rollouts != 1 || result.unfinished > 0) {
		t.Errorf("got %d rollouts and %q, want one that has finished", result.rollouts, result.notes)
	}
}
