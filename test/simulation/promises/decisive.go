package promises

import "time"

// decisiveTime is how long a controller without a protection may take to let work go on.
const decisiveTime = 2 * lag

// tally counts how often each protection was decisive: work was ready to go on, and for decisiveTime only that protection stood
// against it. The protection must have stood before the work was ready, or a controller without it could plead lag.
type tally struct {
	counts map[Protection]int
	waits  map[candidateKey]wait
}

// wait is what stood against a candidate at the last tick.
type wait struct {
	// only is the single obstacle, or empty. free is true if there was none.
	only  Protection
	free  bool
	since time.Time
	// settled is true if the wait was counted, or does not count.
	settled bool
}

func (t *tally) observe(h *history, e event) {
	if _, is := e.(Tick); is {
		t.tick(h)
	}
	for _, d := range duties {
		if d.done(h, e) {
			t.counts[d.name]++
		}
	}
}

func (t *tally) tick(h *history) {
	waits := map[candidateKey]wait{}
	for _, c := range candidates(h) {
		last := t.waits[c.key()]
		against := obstacles(h, c.work, c.awaits)
		next := wait{free: len(against) == 0, since: time.Now(), settled: last.free}
		if len(against) == 1 {
			next.only = against[0].name
		}
		if next.only != "" && next.only == last.only {
			next = last
		}
		lasted := next.only != "" && time.Since(next.since) >= decisiveTime
		if lasted && !next.settled {
			next.settled = true
			if !h.ever(next.since, func(s *state) bool { return s.Outage }) {
				t.counts[next.only]++
			}
		}
		waits[c.key()] = next
	}
	t.waits = waits
}
