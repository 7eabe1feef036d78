package simulation

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/simcluster"
	"github.com/fettle-dev/fettle/test/simulation/promises"
	"github.com/fettle-dev/fettle/test/tier"
)

var (
	seedCount  = flag.Int("seeds", 0, "run this many seeds instead of the fixed set")
	duration   = flag.Duration("duration", 0, "run seeds for this long instead of the fixed set")
	firstSeed  = flag.Uint64("first-seed", 0, "the first seed; 0 is a random one")
	firstTheme = flag.String("first-theme", "", "start the fixed set at the theme of this protection")
	verbose    = flag.Bool("verbose", false, "print the whole timeline, the last objects and the controller's log of a seed that fails")
)

const (
	// The fixed set has one seed for each theme, or fullRounds in the full tier.
	fullRounds = 7
	// timelineLength is the number of lines that a failure prints.
	timelineLength = 30
)

func TestPromises(t *testing.T) {
	seedAt, count := chooseSeeds()
	start := time.Now()
	var taken atomic.Uint64
	var results results
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for *duration == 0 || time.Since(start) < *duration {
				n := taken.Add(1)
				if count > 0 && n > uint64(count) {
					return
				}
				seed := seedAt(n - 1)
				t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { simulate(t, seed, &results) })
			}
		})
	}
	workers.Wait()
	fmt.Printf("ran %d seeds from %d in %s; %d failed\n", results.ran, seedAt(0), time.Since(start).Round(time.Second), results.failed)
	ranFixedSet := usesFixedSet() && results.ran == count && results.failed == 0
	for _, p := range promises.Protections() {
		fmt.Printf("%-22s was decisive %d times\n", p, results.decisive[p])
		if ranFixedSet && results.decisive[p] == 0 {
			t.Errorf("no fixed seed has put %s to the test; add or correct its theme", p)
		}
	}
}

// results sums up the seeds that have run.
type results struct {
	mu          sync.Mutex
	ran, failed int
	decisive    map[promises.Protection]int
}

func (r *results) add(failed bool, decisive map[promises.Protection]int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ran++
	if failed {
		r.failed++
	}
	for p, count := range r.decisive {
		decisive[p] += count
	}
	r.decisive = decisive
}

func usesFixedSet() bool { return *seedCount == 0 && *duration == 0 && *firstSeed == 0 }

// chooseSeeds returns the seed for each position from 0. count is 0 if only the duration limits the run.
func chooseSeeds() (seedAt func(uint64) uint64, count int) {
	if usesFixedSet() {
		count = len(themes) * tier.Scale(1, fullRounds)
		offset := max(slices.IndexFunc(themes, func(th theme) bool { return slices.Contains(th.protections(), promises.Protection(*firstTheme)) }), 0)
		return func(n uint64) uint64 { return 1 + (uint64(offset)+n)%uint64(count) }, count
	}
	count = *seedCount
	if count == 0 && *duration == 0 {
		count = 1
	}
	first := cmp.Or(*firstSeed, 1+rand.Uint64N(1e9))
	return func(n uint64) uint64 { return first + n }, count
}

func simulate(t *testing.T, seed uint64, results *results) {
	simcluster.Run(t, seed, func(t *testing.T, c *simcluster.Cluster) {
		w := newWorld(t, c, seed)
		defer func() { results.add(t.Failed(), w.checker.Decisive()) }()
		isFirstRound := seed <= uint64(len(themes))
		w.run(themeOf(seed), isFirstRound)
		violations := w.checker.Violations()
		if len(violations) == 0 {
			return
		}
		for _, v := range violations {
			t.Errorf("seed %d breaks promise %s at %s on %s: %s", seed, v.Promise, v.At.UTC().Format(time.TimeOnly), cmp.Or(v.Node, "the cluster"), v.Message)
		}
		timeline := w.checker.Timeline(violations[0], timelineLength)
		if *verbose {
			timeline = w.checker.Timeline(promises.Violation{At: time.Now()}, 1e6) + w.dump()
		}
		t.Logf("to repeat it: make simulate SEED=%d COUNT=10\n%+v\n%s", seed, w.setup, timeline)
	})
}
