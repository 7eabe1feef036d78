package year

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"
)

// mode is how Fettle is set up.
type mode string

const (
	// automatic is the set-up of the GPU guide.
	automatic mode = "Automatic"
	// dryRun leaves the reboots to people. Fettle taints and writes tickets.
	dryRun mode = "DryRun"
	// noGPUTest sets the Helm value repairPolicy.testGPUs to false.
	noGPUTest mode = "NoGPUTest"
	// withRollouts adds a rollout each month. The other modes have none, because one takes as long to simulate as months of faults.
	withRollouts mode = "Rollouts"
)

var modeNames = map[mode]string{
	automatic: "Fettle", dryRun: "Taints and tickets", noGPUTest: "Fettle without the GPU test", withRollouts: "Fettle with rollouts",
}

// scenario is the input of a replay.
type scenario struct {
	faults []fault
	nodes  int
	// fleetSize divides the nodes into separate clusters. With 0, there is one.
	fleetSize int
	// mode is automatic by default.
	mode mode
	// fastParts is set by withFastParts.
	fastParts bool
	seed      uint64
	length    time.Duration
	// operate schedules what the operator does in each cluster. It may be nil.
	operate func(*replay)
	// skipsNothing runs every poll and heartbeat.
	skipsNothing bool
	// log gets what happens to each node, and progress a line for each month.
	log, progress io.Writer
}

func (s scenario) nodeHours() float64 { return float64(s.nodes) * s.length.Hours() }

func (s scenario) name() string { return s.qualify(modeNames[cmp.Or(s.mode, automatic)]) }

// qualify adds to the name of a run how its faults differ from the trace.
func (s scenario) qualify(name string) string {
	if s.fastParts {
		return fmt.Sprintf("%s, parts within %d days", name, longestDelivery/day)
	}
	return name
}

// withFastParts returns the scenario in which no part takes over longestDelivery. Other events and unseen faults keep their times.
func (s scenario) withFastParts() scenario {
	s.fastParts = true
	s.faults = slices.Clone(s.faults)
	for i, f := range s.faults {
		if !f.isFalseAlarm() && (f.needsPart() || f.part == mainboard) {
			s.faults[i].end = min(f.end, f.start+longestDelivery)
		}
	}
	return s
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
	random := newRandom(seed, faultStream, 0)
	servers := t.servers()
	places := random.Perm(nodes)
	fails := oneIn(random, failsOneIn)
	hangs := oneIn(random, hangsOneIn)
	isFatal := oneIn(random, fatalOneIn)
	failsTest := oneIn(random, testFindsOneIn)
	for _, i := range t {
		server, _ := slices.BinarySearch(servers, i.server)
		f := fault{incident: i, symptom: symptoms[i.faultType], node: places[server], slot: random.IntN(gpusPerNode)}
		if f.check == xidCheck && isFatal() {
			f.reason = fatalXid
		}
		f.needsTwoParts = f.needsPart() && fails()
		f.hangsJobs = f.halts && hangs()
		f.failsTest = f.hiddenFor > 0 && f.needsPart() && failsTest()
		all = append(all, f)
	}
	return append(all, drawFalseAlarms(all, nodes, seed)...)
}

// drawFalseAlarms copies the reports of some faults to other nodes. No boot ends or hides them.
func drawFalseAlarms(faults []fault, nodes int, seed uint64) (alarms []fault) {
	random := newRandom(seed, alarmStream, 0)
	isCopied := oneIn(random, faultsPerFalseAlarm)
	for _, f := range faults {
		if !f.needsRepair() || !isCopied() {
			continue
		}
		alarm := fault{faultType: f.faultType, end: never, symptom: f.symptom, node: random.IntN(nodes), slot: f.slot}
		alarm.Level = falseAlarmLevel
		alarm.start = between(random, 0, faults[len(faults)-1].start+day)
		alarm.halts = false
		alarm.slows = false
		alarm.hiddenFor = 0
		alarms = append(alarms, alarm)
	}
	return alarms
}
