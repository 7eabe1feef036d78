package year

import (
	"fmt"
	"io"
	"math"
	"strings"
)

// result is one row of the comparison.
type result struct {
	Name string `json:"name"`
	// LostPer1000 is the headline. It is set by rounded.
	LostPer1000   float64 `json:"lostPer1000"`
	Visits        int     `json:"visits"`
	Parts         int     `json:"parts"`
	ManualReboots int     `json:"manualReboots"`
	// JobsEvicted leaves out the sound jobs in EvictedForFalseAlarms.
	JobsEvicted           int `json:"jobsEvicted"`
	EvictedForFalseAlarms int `json:"evictedForFalseAlarms"`

	lost      losses
	nodeHours float64
}

// comparison returns the runs to compare. Only the first has a log.
func (s scenario) comparison() []scenario {
	s.mode = automatic
	quiet := s
	quiet.log = io.Discard
	byHand := quiet
	byHand.mode = dryRun
	return []scenario{s, byHand, quiet.withFastParts()}
}

func (s scenario) resultOf(got *score) result {
	return result{
		Name: s.name(), Visits: got.visits, Parts: got.replacements, ManualReboots: got.manualReboots, JobsEvicted: got.total().jobsEvicted,
		EvictedForFalseAlarms: got.evictedForFalseAlarms, lost: got.lost, nodeHours: s.nodeHours(),
	}
}

func (r result) per1000(hours float64) float64 { return 1000 * hours / r.nodeHours }

func (r result) rounded() result {
	r.LostPer1000 = math.Round(100*r.per1000(r.lost.sum())) / 100
	return r
}

func printResults(w io.Writer, results []result) {
	fmt.Fprintln(w, "GPU HOURS LOST PER 1,000 TO\t"+strings.ToUpper(strings.Join(causeNames[:], "\t")))
	for _, r := range results {
		fmt.Fprint(w, r.Name)
		for _, hours := range r.lost {
			fmt.Fprintf(w, "\t%.2f", r.per1000(hours))
		}
		fmt.Fprintln(w)
	}
	fmt.Fprintln(w, "\nRUN\tGPU HOURS LOST PER 1,000\tVISITS\tPARTS\tREBOOTS BY HAND\tSOUND JOBS EVICTED FOR A FAULT\tFOR A FALSE ALARM")
	for _, r := range results {
		fmt.Fprintf(w, "%s\t%.2f\t%d\t%d\t%d\t%d\t%d\n", r.Name, r.rounded().LostPer1000, r.Visits, r.Parts, r.ManualReboots, r.JobsEvicted, r.EvictedForFalseAlarms)
	}
	fmt.Fprintln(w)
}
