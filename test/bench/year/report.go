package year

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"text/tabwriter"
)

// The targets are for the public trace.
const targetLost, targetHealthyOut = 17, 0.001

// summary has the counts of one run.
type summary struct {
	Halts              int     `json:"halts"`
	RolloutsUnfinished int     `json:"rolloutsUnfinished"`
	JobsEvicted        int     `json:"jobsEvicted"`
	BadReturns         int     `json:"badReturns"`
	HealthyShareOut    float64 `json:"healthyShareOut"`
	OpenFaults         int     `json:"openFaults"`
	LateTickets        int     `json:"lateTickets"`
	LateReturns        int     `json:"lateReturns"`
}

// lastLine describes the first run, and then compares all.
type lastLine struct {
	summary
	LostPer1000 float64  `json:"lostPer1000"`
	Visits      int      `json:"visits"`
	Comparison  []result `json:"comparison"`
}

func (s *score) summary() summary {
	sum := s.total()
	return summary{
		Halts: s.halts, RolloutsUnfinished: s.unfinished,
		JobsEvicted: sum.jobsEvicted, BadReturns: sum.badReturns, HealthyShareOut: share(sum.healthyOut, s.healthy),
		OpenFaults: sum.openFaults, LateTickets: sum.lateTickets, LateReturns: sum.lateReturns,
	}
}

// share rounds to six digits. A share of nothing is 0.
func share(part, whole float64) float64 { return math.Round(part/cmp.Or(whole, 1)*1e6) / 1e6 }

// print writes the details of one run, whose result is own. The comparison and a line of JSON follow.
func (s *score) print(w io.Writer, own result, all []result) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	s.printTypes(table)
	for _, line := range s.notes {
		fmt.Fprintln(table, line)
	}
	fmt.Fprintf(table, "Storms: %.0f node-hours, which openFaults and lateTickets leave out.\n", s.storm)
	fmt.Fprintf(table, "Jobs: they ran for %.0f node-hours, and hung for %.0f.\n", s.busy, s.hung)
	fmt.Fprintf(table, "Technician: %d parts, %d holds, %d visits with no fault found. Faults outlasted the trace's by %.0f node-hours.\n",
		s.replacements, s.holds, s.noFaultFound, s.overdue)
	if s.gpuTests > 0 {
		fmt.Fprintf(table, "GPU tests: %d. They found %d faults.\n", s.gpuTests, s.failedGPUTests)
	}
	if s.rollouts > 0 {
		fmt.Fprintf(table, "Rollouts: %d. They left healthy nodes idle for %.0f of %.0f hours, and threw away %.0f hours of work. Neither counts as lost.\n",
			s.rollouts, s.rolloutIdle, s.healthy, s.rolloutWork)
	}
	s.printTargets(table, own.rounded().LostPer1000)
	printResults(table, all)
	if err := table.Flush(); err != nil {
		return err
	}
	last := lastLine{summary: s.summary(), LostPer1000: own.rounded().LostPer1000, Visits: own.Visits}
	for _, r := range all {
		last.Comparison = append(last.Comparison, r.rounded())
	}
	return json.NewEncoder(w).Encode(last)
}

func (s *score) printTypes(w io.Writer) {
	fmt.Fprintln(w, "FAULT TYPE\tREASON (MODEL-LABELLED)\tFAULTS\tEVICTED\tBAD RETURNS\tHEALTHY OUT H\tOPEN\tLATE TICKETS\tLATE RETURNS\tLOST H\tBROKEN, NO ORDER H")
	row := func(name, reason string, t tally) {
		quoted := strconv.Quote(name) // the name is from the trace
		fmt.Fprintf(w, "%s\t%s\t%d\t%d\t%d\t%.0f\t%d\t%d\t%d\t%.0f\t%.0f\n",
			quoted[1:len(quoted)-1], reason, t.faults, t.jobsEvicted, t.badReturns, t.healthyOut,
			t.openFaults, t.lateTickets, t.lateReturns, t.lost.sum(), t.lost[toWaiting])
	}
	var others score
	for _, t := range slices.SortedFunc(maps.Keys(s.byType), func(a, b faultType) int { return cmp.Compare(a.name(), b.name()) }) {
		switch symptom, known := symptoms[t]; {
		case known:
			row(t.name(), cmp.Or(symptom.finalReason(), "unseen"), *s.byType[t])
		case t.isHardware():
			row(t.name(), "unseen: unknown type", *s.byType[t])
		default:
			*others.of(t) = *s.byType[t]
		}
	}
	row("After another event, a false alarm or none", "", others.total())
	row("Total", "", s.total())
	fmt.Fprintln(w)
}

func (s *score) printTargets(w io.Writer, lost float64) {
	fmt.Fprintln(w, "\nKEY\tMEASURED\tTARGET\tRESULT")
	row := func(key string, got, target any, met bool) {
		fmt.Fprintf(w, "%s\t%v\t%v\t%s\n", key, got, target, map[bool]string{true: "met", false: "MISSED"}[met])
	}
	got := s.summary()
	row("lostPer1000", lost, targetLost, lost <= targetLost)
	row("halts", got.Halts, 0, got.Halts == 0)
	if s.rollouts > 0 {
		row("rolloutsUnfinished", got.RolloutsUnfinished, 0, got.RolloutsUnfinished == 0)
	}
	row("jobsEvicted", got.JobsEvicted, 0, got.JobsEvicted == 0)
	row("healthyShareOut", fmt.Sprintf("%.6f", got.HealthyShareOut), targetHealthyOut, got.HealthyShareOut <= targetHealthyOut)
	row("openFaults", got.OpenFaults, 0, got.OpenFaults == 0)
	row("lateTickets", got.LateTickets, 0, got.LateTickets == 0)
	row("lateReturns", got.LateReturns, 0, got.LateReturns == 0)
	fmt.Fprintf(w, "badReturns\t%d\tnone\t\n", got.BadReturns)
	fmt.Fprintln(w)
}
