package gputest

import (
	"fmt"
	"maps"
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
)

// The verdicts of this file need several GPUs, and have not run on real ones. Unless they are enforced, they are for information.

// differs gives a GPU the verdict of a comparison.
func (g *gpu) differs(enforced bool, reason, message string) {
	if enforced {
		g.fail(reason, message, message)
	} else if g.Reason == "" {
		g.set("", ReasonUnlikeOthers, message)
	}
}

// compareChecksums blames the GPUs whose results differ from those of most GPUs of their model. Without a majority, as with two GPUs, it
// is unknown which is right.
func compareChecksums(gpus []*gpu, enforced bool) {
	type answer struct {
		model     string
		checksums [4]uint64
	}
	votes, voters, best := map[answer]int{}, map[string]int{}, map[string]int{}
	for _, g := range gpus {
		a := answer{g.model, g.checksums}
		votes[a]++
		voters[g.model]++
		best[g.model] = max(best[g.model], votes[a])
	}
	for _, g := range gpus {
		hasMajority := 2*best[g.model] > voters[g.model]
		if 2*votes[answer{g.model, g.checksums}] <= voters[g.model] {
			g.differs(enforced && hasMajority, ReasonFailed, "its arithmetic gives other results than that of other GPUs of its model")
		}
	}
}

const (
	// slowPercent is how much slower than the median of its siblings a GPU must be. Sound ones differ by 5% and more.
	slowPercent = 20
	// minSiblings keeps one fast GPU from making another look slow.
	minSiblings = 3
)

// speeds are the figures that are compared. Those of copies depend on the slot and on the host's memory.
var speeds = []struct {
	name string
	of   func(fettlev1alpha1.GPUFigures) int32
}{
	{"memory", func(f fettlev1alpha1.GPUFigures) int32 { return f.MemoryGBps }},
	{"integer arithmetic", func(f fettlev1alpha1.GPUFigures) int32 { return f.IntegerGOPS }},
	{"32-bit arithmetic", func(f fettlev1alpha1.GPUFigures) int32 { return f.FP32GFLOPS }},
	{"64-bit arithmetic", func(f fettlev1alpha1.GPUFigures) int32 { return f.FP64GFLOPS }},
	{"tensor arithmetic", func(f fettlev1alpha1.GPUFigures) int32 { return f.TensorGFLOPS }},
}

// slowSpeed is one of speeds on one GPU.
type slowSpeed struct {
	gpu   *gpu
	speed int
}

// findSlow returns the slow speeds, with the percentage by which each is below the median of the other GPUs with the same model and
// power limit.
func findSlow(gpus []*gpu) map[slowSpeed]int64 {
	slow := map[slowSpeed]int64{}
	for _, g := range gpus {
		for i, speed := range speeds {
			var others []int64
			for _, other := range gpus {
				if other != g && other.model == g.model && other.Figures.WattsLimit == g.Figures.WattsLimit {
					others = append(others, int64(speed.of(other.Figures)))
				}
			}
			if len(others) < minSiblings {
				continue
			}
			slices.Sort(others)
			median := max((others[(len(others)-1)/2]+others[len(others)/2])/2, 1)
			if below := 100 * (median - int64(speed.of(g.Figures))) / median; below >= slowPercent {
				slow[slowSpeed{g, i}] = below
			}
		}
	}
	return slow
}

// confirmSlow blames the GPUs that were slow in the same way twice.
func confirmSlow(first, second map[slowSpeed]int64, enforced bool) {
	for _, s := range slices.SortedFunc(maps.Keys(second), func(a, b slowSpeed) int { return a.speed - b.speed }) {
		if first[s] > 0 && s.gpu.Result == "" {
			s.gpu.differs(enforced, ReasonSlow, fmt.Sprintf("its %s is %d%% slower than that of other GPUs of its model", speeds[s.speed].name, second[s]))
		}
	}
}

// peerCopy is the result of the copies from one GPU to another. Without a speed or a failure, they cannot reach each other.
type peerCopy struct {
	protocol.Pair
	speed   int32
	failure *protocol.CUDAFailure
}

// evaluatePeers blames a GPU whose copies have failed with two others. It starts with the GPU that has the most failures and then
// disregards those, so that two bad GPUs do not make all look bad. One failed pair can be the fault of either, or of their link.
func evaluatePeers(gpus []*gpu, copies []peerCopy, enforced bool) {
	failedWith := make([]map[int]*protocol.CUDAFailure, len(gpus))
	for i := range failedWith {
		failedWith[i] = map[int]*protocol.CUDAFailure{}
	}
	var incomplete *protocol.CUDAFailure
	for _, c := range copies {
		switch slowest := &gpus[c.From].Figures.ToPeerMBps; {
		case c.failure != nil && blamesGPU(c.failure):
			failedWith[c.From][c.To] = c.failure
			failedWith[c.To][c.From] = c.failure
		case c.failure != nil:
			incomplete = c.failure
		case c.speed > 0 && (*slowest == 0 || c.speed < *slowest):
			*slowest = c.speed
		}
	}
	anyWorks := slices.ContainsFunc(copies, func(c peerCopy) bool { return c.speed > 0 })
	if at := slices.IndexFunc(copies, func(c peerCopy) bool { return c.failure != nil }); at >= 0 && !anyWorks {
		incomplete = copies[at].failure
	} else {
		blamePeers(gpus, failedWith, enforced)
	}
	for _, g := range undecided(gpus) {
		if incomplete != nil {
			g.skip("the copies between the GPUs did not work: " + incomplete.Text)
		}
	}
}

func blamePeers(gpus []*gpu, failedWith []map[int]*protocol.CUDAFailure, enforced bool) {
	for {
		worst := 0
		for i := range gpus {
			if len(failedWith[i]) > len(failedWith[worst]) {
				worst = i
			}
		}
		peers := slices.Sorted(maps.Keys(failedWith[worst]))
		if len(peers) == 0 {
			return
		}
		how := failedWith[worst][peers[0]].Text
		if len(peers) == 1 {
			gpus[worst].differs(false, "", "copies with "+gpus[peers[0]].Address+" have failed: "+how)
			gpus[peers[0]].differs(false, "", "copies with "+gpus[worst].Address+" have failed: "+how)
		} else {
			gpus[worst].differs(enforced, ReasonFailed, fmt.Sprintf("copies with %d other GPUs have failed: %s", len(peers), how))
		}
		clear(failedWith[worst])
		for _, peer := range peers {
			delete(failedWith[peer], worst)
		}
	}
}
