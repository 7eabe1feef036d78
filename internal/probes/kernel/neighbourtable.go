package kernel

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons of neighbour-table.
const (
	NeighboursOverflow   = "NeighbourTableOverflow"
	NeighboursLow        = "NeighbourTableLow"
	NeighboursUnreadable = "NeighbourTableUnreadable"
)

// neighboursReasons are API.
var neighboursReasons = reasons.Table{
	{Name: NeighboursOverflow, Severity: reasons.Degraded, Says: "the table of neighbours (ARP, NDP) was full, so that packets to new ones were dropped", Do: "raise net.ipv4.neigh.default.gc_thresh3 (or ipv6) above the number of machines and pods on the same wire"},
	{Name: NeighboursLow, Severity: reasons.Degraded, Says: "the table of neighbours (ARP, NDP) fills up", Do: "raise net.ipv4.neigh.default.gc_thresh3 (or ipv6) before packets to new neighbours are dropped"},
	{Name: NeighboursUnreadable, Severity: reasons.Unknown, Says: "the table of neighbours could not be looked at", Do: "see the message; the agent needs the machine's /proc"},
}

// NeighboursOptions configure neighbour-table.
type NeighboursOptions struct {
	DegradedPercent int `key:"degradedPercent" doc:"degraded from this share of gc_thresh3 on; 0: off" min:"0" max:"100"`
}

// NeighbourTable is the check "neighbour-table": can the machine learn of new neighbours?
//
// It reads the number of entries and how often the table was full from /proc/net/stat/arp_cache and ndisc_cache, and the
// limits from /proc/sys/net/{ipv4,ipv6}/neigh/default/gc_thresh3. Both are of the whole machine, whatever the network
// namespace. A table that was full is told of for ten minutes.
var NeighbourTable = probes.Define(probes.Kind{
	Name:        "neighbour-table",
	Condition:   "fettle.dev/NetworkReady",
	Description: "Compares the number of neighbours (ARP and NDP) with their limit, and looks whether the table was full.",
	Reads:       "arp_cache and ndisc_cache below /proc/net/stat, and gc_thresh3 of both families",
	Needs:       "the machine's network namespace",
	Costs:       "four small files",
	Reasons:     neighboursReasons,
	Interval:    60 * time.Second,
	Timeout:     5 * time.Second,
	Thresholds:  health.Thresholds{Failure: 1, Success: 1},
}, func() NeighboursOptions { return NeighboursOptions{DegradedPercent: 90} }, func(env probes.Env, o NeighboursOptions) probes.Probe {
	return &neighboursLook{proc: proc{env.Host}, NeighboursOptions: o, now: time.Now, tables: map[string]*neighbours{}}
})

// overflowShown is how long a table that was full is told of.
const overflowShown = 10 * time.Minute

type neighboursLook struct {
	proc proc
	NeighboursOptions
	now    func() time.Time
	tables map[string]*neighbours // of the look before, by family
}

// neighbours is where one table stands.
type neighbours struct {
	fill  fill
	fulls uint64 // how often it was full
	level level
	full  time.Time // when it was seen to have been full
}

func (l *neighboursLook) Run(context.Context) health.Result {
	var results []health.Result
	for _, of := range []struct{ family, stat, limit string }{
		{"IPv4", "net/stat/arp_cache", "sys/net/ipv4/neigh/default/gc_thresh3"},
		{"IPv6", "net/stat/ndisc_cache", "sys/net/ipv6/neigh/default/gc_thresh3"},
	} {
		found, err := l.read(of.stat, of.limit)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			continue // the kernel lacks the family, or the agent is not in the machine's network namespace
		case err != nil:
			return probes.Because(neighboursReasons, NeighboursUnreadable, "%v", err)
		}
		results = append(results, l.judge(of.family, found))
	}
	if len(results) == 0 {
		return probes.NotApplicable("the kernel tells of no table of neighbours")
	}
	for _, reason := range []string{NeighboursOverflow, NeighboursLow} {
		if at := slices.IndexFunc(results, func(r health.Result) bool { return r.Reason == reason }); at >= 0 {
			return results[at]
		}
	}
	return results[0]
}

func (l *neighboursLook) judge(family string, found neighbours) health.Result {
	before := l.tables[family]
	if before != nil {
		found.level, found.full = before.level, before.full
		if found.fulls > before.fulls {
			found.full = l.now()
		}
	}
	found.level = bounds{low: l.DegradedPercent}.judge(found.level, found.fill)
	l.tables[family] = &found
	switch {
	case !found.full.IsZero() && l.now().Sub(found.full) < overflowShown:
		return probes.Because(neighboursReasons, NeighboursOverflow, "the table of %s was full", family)
	case found.level == low:
		return probes.Because(neighboursReasons, NeighboursLow, "%d%% or more of gc_thresh3 of %s in use", l.DegradedPercent, family)
	}
	return probes.OK("new neighbours can be learnt of")
}

func (l *neighboursLook) read(stat, limit string) (neighbours, error) {
	text, err := l.proc.read(stat)
	if err != nil {
		return neighbours{}, err
	}
	n, err := neighboursFrom("/proc/"+stat, text)
	if err != nil {
		return neighbours{}, err
	}
	n.fill.limit, err = l.proc.number(limit)
	return n, err
}

// neighboursFrom reads a head of names and a line of hexadecimal numbers for each processor: the entries are those of the
// whole table in each, all else is counted by each processor.
func neighboursFrom(path, text string) (neighbours, error) {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	head := strings.Fields(lines[0])
	entries, fulls := slices.Index(head, "entries"), slices.Index(head, "table_fulls")
	if entries < 0 || len(lines) < 2 {
		return neighbours{}, fmt.Errorf("%s is not as it should be", path)
	}
	var n neighbours
	for _, line := range lines[1:] {
		fields := strings.Fields(line)
		for at, into := range map[int]*uint64{entries: &n.fill.used, fulls: &n.fulls} {
			if at < 0 { // before Linux 4.3 nobody counted how often it was full
				continue
			}
			if at >= len(fields) {
				return neighbours{}, fmt.Errorf("%s: a line has too few numbers", path)
			}
			v, err := strconv.ParseUint(fields[at], 16, 64)
			if err != nil {
				return neighbours{}, fmt.Errorf("%s: %q is not a number", path, fields[at])
			}
			if at == entries {
				*into = v
			} else {
				*into += v
			}
		}
	}
	return n, nil
}
