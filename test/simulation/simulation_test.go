package simulation

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/simcluster"
	"github.com/fettle-dev/fettle/test/simulation/promises"
	"github.com/fettle-dev/fettle/test/tier"
)

var (
	seedCount = flag.Int("seeds", 0, "run this many seeds instead of the fixed set")
	duration  = flag.Duration("duration", 0, "run seeds for this long instead of the fixed set")
	firstSeed = flag.Uint64("first-seed", 0, "the first seed; 0 is a random one")
	verbose   = flag.Bool("verbose", false, "print the whole timeline, the last objects and the controller's log of a seed that fails")
)

const (
	// The fixed set is the seeds from 1 to these numbers.
	usualSeeds, fullSeeds = 14, 200
	// Beyond the fixed set, the multiples of pauseEvery also pause the fleet.
	pauseEvery = 4
	// timelineLength is the number of lines that a failure prints.
	timelineLength = 30
)

func TestPromises(t *testing.T) {
	first, count := chooseSeeds()
	start := time.Now()
	var taken, ran, failed atomic.Uint64
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for *duration == 0 || time.Since(start) < *duration {
				n := taken.Add(1)
				if count > 0 && n > uint64(count) {
					return
				}
				seed := first + n - 1
				if !t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { simulate(t, seed) }) {
					failed.Add(1)
				}
				ran.Add(1)
			}
		})
	}
	workers.Wait()
	fmt.Printf("ran %d seeds from %d in %s; %d failed\n", ran.Load(), first, time.Since(start).Round(time.Second), failed.Load())
}

func TestFleetPauseKeepsThePromises(t *testing.T) {
	for i := range tier.Scale(2, 20) {
		seed := uint64((fullSeeds/pauseEvery + 1 + i) * pauseEvery)
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { simulate(t, seed) })
	}
}

// chooseSeeds returns a count of 0 if only the duration limits the run.
func chooseSeeds() (first uint64, count int) {
	switch {
	case *seedCount > 0 || *duration > 0:
		return cmp.Or(*firstSeed, 1+rand.Uint64N(1e9)), *seedCount
	case *firstSeed > 0:
		return *firstSeed, 1
	}
	return 1, tier.Scale(usualSeeds, fullSeeds)
}

func simulate(t *testing.T, seed uint64) {
	simcluster.Run(t, seed, func(t *testing.T, c *simcluster.Cluster) {
		w := newWorld(t, c, seed)
		if seed > fullSeeds && seed%pauseEvery == 0 { // its own dice leave the other choices of the seed as they are
			w.schedule(newDice(^seed), []event{(*world).pauseFleet}, 1, eventTime/2)
		}
		w.run()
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
		t.Logf("to repeat it: make simulate SEED=%d COUNT=10\n%s\n%s", seed, w.description, timeline)
	})
}
