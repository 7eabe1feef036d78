package year

import (
	"fmt"
	"math/rand/v2"
	"time"
)

// booking is the time that is planned for one job.
type booking struct {
	from, to time.Duration
	// unselected is true if no selector of the FleetPolicy names the job's pods.
	unselected bool
	workload   string
}

// timetable is a sequence of bookings. It depends only on the seed, so that a fault hits the same job in every run.
type timetable struct {
	booking
	// name and the count of bookings make up the name of a workload.
	name   string
	count  int
	random *rand.Rand
	// draw returns the pause before the next booking, and its length.
	draw func(*rand.Rand) (pause, length time.Duration)
}

// smallJobs returns the timetable of one seat. Seats are numbered across all fleets.
func smallJobs(seed uint64, seat int) *timetable {
	return &timetable{name: fmt.Sprint("small-", seat), random: newRandom(seed, seatStream, seat), draw: func(random *rand.Rand) (pause, length time.Duration) {
		return 0, between(random, shortestJob, longestJob)
	}}
}

// largeJobs returns the timetable of a group of nodes. It begins in the past, so that some large jobs run from the start.
func largeJobs(seed uint64, group int) *timetable {
	past := booking{to: -2 * longestGap}
	return &timetable{booking: past, name: fmt.Sprint("large-", group), random: newRandom(seed, groupStream, group), draw: func(random *rand.Rand) (pause, length time.Duration) {
		return between(random, 0, longestGap), largeJobTime
	}}
}

// next returns the booking that runs at a time, or else the one after it. The times must not decrease.
func (t *timetable) next(now time.Duration) booking {
	for t.to <= now {
		pause, length := t.draw(t.random)
		t.booking = booking{from: t.to + pause, to: t.to + pause + length, unselected: t.random.IntN(unselectedOneIn) == 0}
		t.count++
		t.workload = fmt.Sprintf("%s-%d", t.name, t.count)
	}
	return t.booking
}

// stream separates the random numbers of different subjects.
type stream uint64

const (
	monthStream stream = iota
	faultStream
	alarmStream
	seatStream
	groupStream
)

func newRandom(seed uint64, s stream, index int) *rand.Rand {
	return rand.New(rand.NewPCG(seed, uint64(index)<<8|uint64(s)))
}

func between(random *rand.Rand, low, high time.Duration) time.Duration {
	return (low + time.Duration(random.Int64N(int64(high-low)))).Truncate(time.Second)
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
