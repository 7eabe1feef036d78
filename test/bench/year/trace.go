// Package year replays a trace of faults through the real controller in simulated time, and counts the GPU hours that are lost with
// and without its repairs. docs/development/benchmarks.md describes the model.
package year

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
)

const (
	day   = 24 * time.Hour
	month = 30 * day
	// maxDays limits the times in a trace, which catches other units.
	maxDays = 3650
	// never is the end of a fault that the trace does not end.
	never = 2 * maxDays * day

	hardwareLevel        = "Hardware Failure"
	falseAlarmLevel      = "False alarm"
	faultStart, faultEnd = "fault_start", "fault_end"
)

// faultType names a fault as the trace does, from coarse to fine.
type faultType struct{ Level, Class, Desc string }

func (t faultType) isHardware() bool { return t.Level == hardwareLevel }

func (t faultType) isFalseAlarm() bool { return t.Level == falseAlarmLevel }

func (t faultType) name() string { return t.Class + ": " + t.Desc }

// incident is one fault of a trace. Its times count from the start of the trace.
type incident struct {
	faultType
	server     string
	start, end time.Duration
}

// trace is sorted by start.
type trace []incident

type event struct {
	Server string    `json:"node_id"`
	Days   *float64  `json:"event_time"`
	Kind   string    `json:"event_type"`
	Type   faultType `json:"fault_type"`
}

func (e event) validate() error {
	switch {
	case e.Server == "":
		return errors.New("node_id must name a server")
	case e.Days == nil || *e.Days < 0 || *e.Days > maxDays:
		return fmt.Errorf("event_time must be the days since the start of the trace, from 0 to %d", maxDays)
	case e.Kind != faultStart && e.Kind != faultEnd:
		return fmt.Errorf("event_type must be %s or %s, not %q", faultStart, faultEnd, e.Kind)
	case e.Type.Level == "":
		return fmt.Errorf("fault_type must have a Level, such as %q", hardwareLevel)
	}
	return nil
}

// parseTrace pairs events, in any order, by server and fault type. An end belongs to the oldest open fault.
func parseTrace(text []byte) (trace, error) {
	var events []event
	if err := json.Unmarshal(text, &events); err != nil {
		return nil, fmt.Errorf("must be a JSON array of events with node_id, event_time, event_type and fault_type: %w", err)
	}
	if events == nil {
		return nil, errors.New("must be a JSON array of events, not null")
	}
	for i, e := range events {
		if err := e.validate(); err != nil {
			return nil, fmt.Errorf("event %d: %w", i+1, err)
		}
	}
	slices.SortStableFunc(events, func(a, b event) int {
		startsFirst := cmp.Compare(b.Kind, a.Kind)
		return cmp.Or(cmp.Compare(*a.Days, *b.Days), startsFirst)
	})
	var all trace
	open := map[incident][]int{}
	for _, e := range events {
		key := incident{faultType: e.Type, server: e.Server}
		at := time.Duration(*e.Days * float64(day)).Round(time.Second)
		switch {
		case e.Kind == faultStart:
			open[key] = append(open[key], len(all))
			all = append(all, incident{faultType: e.Type, server: e.Server, start: at, end: never})
		case len(open[key]) == 0:
			return nil, fmt.Errorf("%q of server %q ends on day %v, but has not started; add its %s or remove the event", e.Type.name(), e.Server, *e.Days, faultStart)
		default:
			all[open[key][0]].end = at
			open[key] = open[key][1:]
		}
	}
	return all, nil
}

// servers returns the sorted names of the servers with a fault.
func (t trace) servers() (names []string) {
	for _, i := range t {
		names = append(names, i.server)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// length returns the whole months that cover all events and a second replacement after the last.
func (t trace) length() time.Duration {
	var last time.Duration
	for _, i := range t {
		last = max(last, i.start)
		if i.end != never {
			last = max(last, i.end)
		}
	}
	return (last + deliveryTime).Truncate(month) + month
}

// generateMonth returns one fault for every eight nodes. Half are of hardware, of any known type. A quarter end within an hour, and
// the others within a week.
func generateMonth(nodes int, seed uint64) (all trace) {
	random := newRandom(seed, monthStream, 0)
	types := slices.SortedFunc(maps.Keys(symptoms), func(a, b faultType) int { return cmp.Compare(a.name(), b.name()) })
	for n := range max(nodes/8, 1) {
		i := incident{faultType: faultType{"Other Failure", "Unknown Error", "Unknown Error"}, server: fmt.Sprint(random.IntN(nodes))}
		if n%2 == 0 {
			i.faultType = types[random.IntN(len(types))]
		}
		longest := 7 * day
		if random.IntN(4) == 0 {
			longest = time.Hour
		}
		i.start = between(random, 0, 21*day)
		i.end = i.start + between(random, 0, longest)
		all = append(all, i)
	}
	slices.SortStableFunc(all, func(a, b incident) int { return cmp.Compare(a.start, b.start) })
	return all
}
