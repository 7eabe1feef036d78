package year

import (
	"cmp"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// These are the odds that a first replacement cures nothing, that a broken GPU makes jobs hang, and that an Xid is fatal.
const failsOneIn, hangsOneIn, fatalOneIn = 5, 3, 3

// scenario is the input of a replay.
type scenario struct {
	faults []fault
	nodes  int
	// fleetSize divides the nodes into separate clusters. With 0, there is one.
	fleetSize int
	// mode is that of the RepairPolicy. The default is Automatic.
	mode   fettlev1alpha1.RepairMode
	seed   uint64
	length time.Duration
	// operate schedules what the operator does in each cluster. It may be nil.
	operate func(*replay)
	// skipsNothing runs every poll and heartbeat.
	skipsNothing bool
	// log gets what happens to each node, and progress a line for each month.
	log, progress io.Writer
}

// run replays one fleet after the other, and adds up their results.
func (s scenario) run(t *testing.T) *score {
	var sum score
	size := cmp.Or(s.fleetSize, s.nodes)
	for first := 0; first < s.nodes; first += size {
		r := &replay{scenario: s, first: first, size: min(size, s.nodes-first), score: &sum}
		if size < s.nodes {
			r.label = fmt.Sprintf("fleet-%d ", first/size)
		}
		r.play(t)
	}
	return &sum
}

// drawFaults gives each server of a trace a random node, and chooses what the trace does not record.
func drawFaults(t trace, nodes int, seed uint64) (all []fault) {
	random := rand.New(rand.NewPCG(seed, 1))
	servers := t.servers()
	places := random.Perm(nodes)
	fails := oneIn(random, failsOneIn)
	hangs := oneIn(random, hangsOneIn)
	isFatal := oneIn(random, fatalOneIn)
	for _, i := range t {
		server, _ := slices.BinarySearch(servers, i.server)
		f := fault{incident: i, symptom: symptoms[i.faultType], node: places[server], slot: random.IntN(gpusPerNode)}
		if f.check == xidCheck && isFatal() {
			f.reason = fatalXid
		}
		f.needsTwoParts = f.needsPart() && fails()
		f.hangsJobs = f.breaksJobs() && hangs()
		all = append(all, f)
	}
	return all
}

// oneIn returns a function that is true exactly once in each n calls.
func oneIn(random *rand.Rand, n int) func() bool {
	var lots []int
	return func() bool {
		if len(lots) == 0 {
			lots = random.Perm(n)
		}
		lot := lots[0]
		lots = lots[1:]
		return lot == 0
	}
}
