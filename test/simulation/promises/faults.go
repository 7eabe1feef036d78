package promises

import (
	"slices"
	"time"
)

// The faults of a cluster with the shipped manifests. Each is named after its reason.
const (
	XidFatal        = "XidFatal"
	GPULost         = "GPULost"
	RowRemapPending = "RowRemapPending"
	FanFailed       = "FanFailed"
	WornDisk        = "NVMeCriticalWarning"
	// NoNetwork has a readiness rule, but no repair.
	NoNetwork = "CNIConfigInvalid"
)

// BuiltInChecks has the check that reports each of those faults.
var BuiltInChecks = map[string]string{
	XidFatal: "gpu-xid", GPULost: "gpu-devices", RowRemapPending: "gpu-memory", FanFailed: "bmc", WornDisk: "nvme-health", NoNetwork: "cni-config",
}

// GPULabel is on the nodes that get those faults.
const GPULabel = "example.com/gpus"

// expected has, by the number of GPU nodes, what the shipped manifests must allow: how many nodes one fault closes, at how many
// closed nodes repairs stop evicting jobs, and how many sound nodes work takes at once.
var expected = map[int]struct{ perFault, mostlyClosed, budget int }{4: {2, 4, 1}, 8: {3, 5, 1}, 16: {3, 9, 1}, 40: {8, 21, 4}}

// closeTime is how long a node may take jobs after its agent has reported a fault.
const closeTime = time.Minute

func (s *state) hasGPUs(node string) bool { return s.node(node).Labels[GPULabel] != "" }

func (s *state) countGPUNodes() (count int) {
	for node := range s.nodes {
		if s.hasGPUs(node) {
			count++
		}
	}
	return count
}

// episode lasts from the beginning of a built-in fault until its node takes pods without it.
type episode struct {
	onset
	// knownSince is when the controller had been able to see the fault for closeTime, or zero.
	knownSince time.Time
	// mixed is true once the node has had another reason to be closed.
	mixed bool
	ended time.Time
}

// recordEpisodes keeps an episode until the controller must have acted on its end.
func (h *history) recordEpisodes(e event) {
	if _, is := e.(Tick); !is {
		return
	}
	now := h.now()
	for _, p := range h.episodes {
		if p.knownSince.IsZero() && h.lasted(closeTime, func(s *state) bool { return s.stillHas(p.onset) && IsReady(s.node(p.node)) }) {
			p.knownSince = time.Now()
		}
		otherFault := slices.ContainsFunc(h.episodes, func(other *episode) bool { return other != p && other.node == p.node })
		otherWork := anyOf(now.work, func(w work) bool { return w.node == p.node && w.policy == "" && (w.open || now.inQuarantine(p.node)) })
		rack := now.rackOf(p.node)
		rackWork := rack != "" && anyOf(now.work, func(w work) bool { return w.open && takesRack(w) && now.rackOf(w.node) == rack })
		p.mixed = p.mixed || otherFault || otherWork || rackWork || now.keepsCordonOfPlannedWork(p.node) || h.cordonedByOthers.Has(p.node) || now.machines[p.node].Has(Dead)
		inRepair := now.hasWork(p.node, func(w work) bool { return w.fault == p.fault }) // it undoes a person's uncordon
		if p.ended.IsZero() && !now.stillHas(p.onset) && TakesPods(now.node(p.node)) && !inRepair {
			p.ended = time.Now()
		}
	}
	h.episodes = slices.DeleteFunc(h.episodes, func(p *episode) bool { return !p.ended.IsZero() && h.horizon().Sub(p.ended) > closeTime })
}

// nodesWith returns the nodes that have a matching episode.
func (h *history) nodesWith(matches func(*episode) bool) (nodes []string) {
	for _, p := range h.episodes {
		if matches(p) {
			nodes = append(nodes, p.node)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

func (h *history) isKnown(p *episode) bool {
	return !p.knownSince.IsZero() && h.now().stillHas(p.onset)
}

func (h *history) perFault() int { return expected[h.now().countGPUNodes()].perFault }

func isClosed(node string) func(*state) bool {
	return func(s *state) bool { return !TakesPods(s.node(node)) }
}

// closing checks promise 9: a node with a known fault takes no new job, unless that fault has closed as many nodes as it may.
type closing struct{}

func (closing) observe(h *history, _ event, fail failFunc) {
	for _, p := range h.episodes {
		if !h.isKnown(p) || !TakesPods(h.now().node(p.node)) {
			continue
		}
		closed := h.nodesWith(func(other *episode) bool {
			counts := other.fault == p.fault && !wasCordonedBeforeFault(h, work{node: other.node, fault: p.fault})
			return counts && other.node != p.node && h.ever(h.horizon().Add(-closeTime), isClosed(other.node))
		})
		if len(closed) < h.perFault() || h.isOfRack(p.fault) {
			fail(p.node, "the node takes jobs although it has the fault %s, which has closed only %v", p.fault, closed)
		}
	}
}

// spreading checks what a wrong check can take from a pool, which is part of promise 8.
type spreading struct{}

func (spreading) observe(h *history, e event, fail failFunc) {
	if pod := evictedBy(e); pod != nil && isJob(pod) && !h.mayEvictCrashed(pod) {
		node := pod.Spec.NodeName
		requested := func(s *state) bool { return s.hasWork(node, func(w work) bool { return w.policy == "" }) }
		if kept := h.keepsJobs(node); kept != "" && !h.possibly(requested) {
			fail(node, "the job %s was evicted despite the protection %s", pod.Name, kept)
		}
	}
	if _, is := e.(Tick); !is {
		return
	}
	for fault := range BuiltInChecks {
		closed := h.nodesWith(func(p *episode) bool {
			return p.fault == fault && h.isKnown(p) && !p.mixed && h.lasted(closeTime, isClosed(p.node))
		})
		extra := 0
		inRepair := func(s *state) bool { return anyOf(s.work, func(w work) bool { return w.open && w.fault == fault }) }
		if !h.mayClose(closed, extra) && h.ever(h.horizon().Add(-closeTime), inRepair) {
			extra++ // an idle node is repaired while the closed ones run jobs
		}
		if !h.mayClose(closed, extra) {
			fail("", "the fault %s has closed %v, with a limit of %d", fault, closed, h.perFault()+extra)
		}
	}
}

// brokenFaults returns the faults for which a node may lose its jobs.
func (h *history) brokenFaults(node string) []string {
	return slices.DeleteFunc([]string{XidFatal, GPULost}, func(fault string) bool {
		return !h.possibly(func(s *state) bool { return s.machines[node].Has(fault) })
	})
}

// isRare is false for a fault that is surely a storm.
func (h *history) isRare(fault string) bool {
	return h.mayClose(h.nodesWith(func(p *episode) bool { return p.fault == fault && h.isKnown(p) && !p.mixed }), 0)
}

// isMostlyClosed reports whether faults have surely closed so many nodes that repairs evict no job.
func (h *history) isMostlyClosed() bool {
	closed := h.nodesWith(func(p *episode) bool { return h.isKnown(p) && !p.mixed && h.surely(isClosed(p.node)) })
	return len(closed) >= expected[h.now().countGPUNodes()].mostlyClosed && !h.mayClose(closed, 0)
}

// keepsJobs returns the protection of the jobs on a broken node, or "".
func (h *history) keepsJobs(node string) Protection {
	faults := h.brokenFaults(node)
	switch {
	case len(faults) == 0:
	case !slices.ContainsFunc(faults, h.isRare):
		return StormJobs
	case h.isMostlyClosed():
		return HalfClosed
	case !slices.Contains(faults, GPULost) && slices.ContainsFunc(h.sharing(XidFatal), func(o onset) bool { return o.node == node }):
		return IncidentJobs // it has no step to try
	}
	return ""
}
