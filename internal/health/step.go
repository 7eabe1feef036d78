package health

import "time"

// rank orders verdicts from best to worst by condition status: True (ok, degraded), then Unknown, then False.
type rank int

const (
	rankOK rank = iota
	rankDegraded
	// rankInconclusive is the rank of Unknown and NotApplicable. Neither shows whether the component is healthy.
	rankInconclusive
	rankFatal
	numRanks
)

func rankOf(v Verdict) rank {
	switch v {
	case OK:
		return rankOK
	case Degraded:
		return rankDegraded
	case Fatal:
		return rankFatal
	default:
		return rankInconclusive
	}
}

// numVerdicts is the number of distinct verdicts.
const numVerdicts = 5

// verdictIndex maps a verdict to an array index. An invalid verdict counts as Unknown.
func verdictIndex(v Verdict) int {
	switch v {
	case OK:
		return 0
	case Degraded:
		return 1
	case Fatal:
		return 2
	case NotApplicable:
		return 3
	default:
		return 4
	}
}

// State is the run history of one check. It is a value type, and copies share no memory. The zero State is pending.
type State struct {
	settled Result
	decided bool
	since   time.Time
	last    Result
	runs    int
	latest  [numVerdicts]numberedResult // indexed by verdictIndex

	// Lengths of the streaks that end with the last run:
	atLeast [numRanks]int // runs of this rank or worse
	atMost  [numRanks]int // runs of this rank or better
	streak  int           // runs with the same verdict as the last
}

// numberedResult is the result of a run with its sequence number.
type numberedResult struct {
	Result
	runNumber int // starts at 1
}

// Settled returns the check's result after thresholds are applied.
func (s State) Settled() Result {
	if !s.decided {
		return pending()
	}
	return s.settled
}

// Since returns when the check reached the verdict and reason of Settled, or zero before the first run.
func (s State) Since() time.Time { return s.since }

// Decided reports whether there have been enough runs for a verdict.
func (s State) Decided() bool { return s.decided }

// Unsettled reports whether the check should run again soon: it is undecided, or the last run disagrees with the
// settled verdict.
func (s State) Unsettled() bool { return !s.decided || s.last.Verdict != s.settled.Verdict }

// Step returns the state of a check after one more run.
//
// A check gets worse after Failure consecutive runs that are all at least that bad, and better after Success
// consecutive runs that are all at least that good. Every change therefore needs a full streak, even when results
// alternate. Inconclusive runs use the Failure threshold: that many consecutive Unknown or NotApplicable runs give the
// check that verdict, and until then it keeps its previous one. A full streak of conflicting results makes the check
// Unknown. The reason is ReasonLooksDisagree unless an Unknown run in the streak provides one.
//
// A pending check follows the same rules. If Failure+Success runs produce no verdict, it becomes Unknown with
// ReasonLooksDisagree, so that a check that flaps from the start cannot keep the host undecided forever.
//
// While the verdict stays the same, the reason and message of the latest run apply immediately.
func Step(prev State, r Result, limits Thresholds, at time.Time) State {
	r.Message = Normalise(r.Message)
	if verdictIndex(r.Verdict) == verdictIndex(Unknown) {
		r.Verdict = Unknown
	}
	next := countRun(prev, r)
	to, moved := nextVerdict(next, max(limits.Failure, 1), max(limits.Success, 1))
	switch {
	case moved:
		next.settled, next.decided = to, true
	case prev.decided && r.Verdict == prev.settled.Verdict:
		next.settled = r
	}
	if now, before := next.Settled(), prev.Settled(); now.Verdict != before.Verdict || now.Reason != before.Reason || prev.since.IsZero() {
		next.since = at
	}
	return next
}

// countRun extends the streaks that the run continues and resets the others.
func countRun(prev State, r Result) State {
	next := prev
	next.runs++
	next.streak++
	if prev.last.Verdict != r.Verdict {
		next.streak = 1
	}
	for level := range numRanks {
		if rankOf(r.Verdict) >= level {
			next.atLeast[level]++
		} else {
			next.atLeast[level] = 0
		}
		if rankOf(r.Verdict) <= level {
			next.atMost[level]++
		} else {
			next.atMost[level] = 0
		}
	}
	next.last = r
	next.latest[verdictIndex(r.Verdict)] = numberedResult{Result: r, runNumber: next.runs}
	return next
}

// nextVerdict returns the result that the streaks lead to, and whether the check moves to it.
func nextVerdict(s State, failure, success int) (Result, bool) {
	if v := s.last.Verdict; (v == NotApplicable || v == Unknown) && s.streak >= failure {
		return s.last, !s.decided || s.settled.Verdict != v
	}
	if !s.decided {
		return firstVerdict(s, failure, success)
	}
	current := rankOf(s.settled.Verdict)
	for level := rankFatal; level > current; level-- {
		if s.atLeast[level] >= failure {
			return s.resultForRank(level, s.atLeast[level]), true
		}
	}
	for level := range current {
		need := success
		if level == rankInconclusive {
			// Wait for the Success threshold too, so that passing runs can complete their own streak first.
			need = max(failure, success)
		}
		if s.atMost[level] >= need {
			return s.resultForRank(level, s.atMost[level]), true
		}
	}
	return Result{}, false
}

func firstVerdict(s State, failure, success int) (Result, bool) {
	switch {
	case s.atLeast[rankFatal] >= failure:
		return s.resultForRank(rankFatal, s.atLeast[rankFatal]), true
	case s.atLeast[rankInconclusive] >= failure:
		return s.resultForRank(rankInconclusive, s.atLeast[rankInconclusive]), true
	case s.atMost[rankOK] >= success:
		return s.resultForRank(rankOK, s.atMost[rankOK]), true
	case s.atLeast[rankDegraded] >= failure, s.atMost[rankDegraded] >= max(failure, success):
		return s.resultForRank(rankDegraded, s.runs), true
	case s.runs >= failure+success:
		return conflictingResult(), true
	default:
		return Result{}, false
	}
}

// resultForRank returns the latest result of the given rank, to represent a streak of the given length.
func (s State) resultForRank(level rank, streak int) Result {
	switch level {
	case rankOK:
		return s.latest[verdictIndex(OK)].Result
	case rankDegraded:
		return s.latest[verdictIndex(Degraded)].Result
	case rankFatal:
		return s.latest[verdictIndex(Fatal)].Result
	}
	// Use an Unknown result only if it is part of the streak. An older one may have an unrelated reason.
	if was := s.latest[verdictIndex(Unknown)]; was.runNumber > s.runs-streak {
		return was.Result
	}
	return conflictingResult()
}

// settledAs returns a state that is settled at r and has no runs. Changing it takes a full streak.
func settledAs(r Result, since time.Time) State {
	return State{settled: r, decided: true, since: since}
}

func pending() Result {
	return Result{Verdict: Unknown, Reason: ReasonPending, Message: "not enough check runs yet"}
}

func conflictingResult() Result {
	return Result{Verdict: Unknown, Reason: ReasonLooksDisagree, Message: "consecutive check runs disagree"}
}
