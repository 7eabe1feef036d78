package kernel

import (
	"fmt"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
)

const neighbourHead = "entries  allocs   destroys hash_grows lookups  hits     res_failed rcv_probes_mcast rcv_probes_ucast periodic_gc_runs forced_gc_runs unresolved_discards table_fulls\n"

// neighbourStat returns the statistics file of a host with two CPUs.
func neighbourStat(entries, overflows, secondCPUOverflows int) string {
	row := func(overflows int) string {
		return fmt.Sprintf("%08x 0000000c 00000008 00000000   000013c0 00000ec6 00000005   00000000         00000000         000004a6         00000000       00000000            %08x\n", entries, overflows)
	}
	return neighbourHead + row(overflows) + row(secondCPUOverflows)
}

func TestNeighbourTable(t *testing.T) {
	dir := t.TempDir()
	now := time.Now()
	l := &neighboursProbe{proc: proc{hostRoot(t, dir)}, DegradedPercent: 90, now: func() time.Time { return now }, tables: map[string]*neighbourTableState{}}
	write(t, dir, "proc/loadavg", "0.00 0.00 0.00 1/100 200") // makes the host's /proc appear mounted
	expect(t, l.Run(t.Context()), health.NotApplicable, health.ReasonNotApplicable, "the kernel exposes no neighbour table statistics")
	const healthy = "the neighbour tables have free entries"
	set := func(family, cache, text string) {
		write(t, dir, "proc/net/stat/"+cache, text)
		write(t, dir, "proc/sys/net/"+family+"/neigh/default/gc_thresh3", "1024")
	}
	set("ipv4", "arp_cache", neighbourStat(100, 7, 9)) // overflows from before the agent started
	expect(t, l.Run(t.Context()), health.OK, health.ReasonOK, healthy)
	set("ipv6", "ndisc_cache", neighbourStat(922, 0, 0))
	expect(t, l.Run(t.Context()), health.Degraded, NeighboursLow, "at least 90% of gc_thresh3 is in use for IPv6")
	set("ipv6", "ndisc_cache", neighbourStat(900, 0, 0)) // within the margin
	expect(t, l.Run(t.Context()), health.Degraded, NeighboursLow, "at least 90% of gc_thresh3 is in use for IPv6")
	set("ipv4", "arp_cache", neighbourStat(100, 7, 10))
	expect(t, l.Run(t.Context()), health.Degraded, NeighboursOverflow, "the IPv4 neighbour table overflowed")
	now = now.Add(overflowReportPeriod)
	set("ipv6", "ndisc_cache", neighbourStat(10, 0, 0))
	expect(t, l.Run(t.Context()), health.OK, health.ReasonOK, healthy)
	set("ipv6", "ndisc_cache", "entries\n")
	expect(t, l.Run(t.Context()), health.Unknown, NeighboursUnreadable, "/proc/net/stat/ndisc_cache: unexpected format")
	set("ipv6", "ndisc_cache", "entries  allocs\n00000003 00000000\n") // an old kernel
	expect(t, l.Run(t.Context()), health.OK, health.ReasonOK, healthy)
}

func FuzzNeighbours(f *testing.F) {
	f.Add(neighbourStat(3, 1, 2))
	f.Fuzz(func(_ *testing.T, text string) { _, _ = parseNeighbourStats("x", text) })
}

// The checks can parse the files of the host that runs the tests.
func TestTaintsPressureMemoryAndNeighboursOnTestHost(t *testing.T) {
	for _, k := range []probes.Kind{Taints, Pressure, MemoryErrors, NeighbourTable} {
		got := k.Build(probes.Env{Host: hostRoot(t, "/")}, k.NewOptions()).Run(t.Context())
		if got.Verdict == health.Unknown || got.Message != health.Normalise(got.Message) {
			t.Errorf("%s: %+v", k.Name, got)
		}
	}
}
