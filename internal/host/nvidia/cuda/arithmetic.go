package cuda

import (
	"maps"
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
)

const (
	// chains and steps are the size of a round, as in kernels.cu.
	chains, steps = 8, 256
	// blocksPerMultiprocessor fills every multiprocessor, whether it runs 2, 3, 4 or 6 blocks at a time.
	blocksPerMultiprocessor = 12
	// commonRounds is the length of the calculation that all GPUs and the host can repeat.
	commonRounds = 4
	// launchSeconds is the least time of a launch that counts for the speed. The rounds double until they take that long.
	launchSeconds = 0.02
)

// arithmetic lists the kinds of calculations, in the order of protocol.CUDAReport.Checksums.
var arithmetic = []struct {
	kernel, phase string
	// operations is their number in one step of one thread.
	operations float64
	figure     func(*protocol.Figures) *int32
	// onHost returns the right checksum. It is nil if the host cannot calculate that.
	onHost func(seed uint32, rounds int) uint64
}{
	{"integer", "integer arithmetic", 2, func(f *protocol.Figures) *int32 { return &f.IntegerGOPS }, integerChecksum},
	{"fp32", "32-bit arithmetic", 2, func(f *protocol.Figures) *int32 { return &f.FP32GFLOPS }, nil},
	{"fp64", "64-bit arithmetic", 2, func(f *protocol.Figures) *int32 { return &f.FP64GFLOPS }, nil},
	{"tensor", "tensor arithmetic", 2 * 16 * 8 * 8 / 32, func(f *protocol.Figures) *int32 { return &f.TensorGFLOPS }, nil},
}

// answer is what a block reports, as in kernels.cu.
type answer struct{ multiprocessor, checksum uint64 }

// testArithmetic runs one kind of calculation on all multiprocessors, which must agree. It ends with the common calculation, while the
// GPU is hot.
func (g *gpu) testArithmetic(index int, kernel uintptr, span time.Duration, meter func()) {
	kind := arithmetic[index]
	g.begin(kind.phase)
	multiprocessors := g.attribute(g.device, multiprocessorCount)
	answers := make([]answer, multiprocessors*blocksPerMultiprocessor)
	size := uint64(16 * len(answers))
	onGPU := g.allocate(size)
	var flip uint64
	if g.Plant == protocol.PlantWrongBit {
		flip = 1
	}
	reached := map[uint64]bool{}
	calculate := func(seed uint32, rounds uint64) (checksum uint64, seconds float64) {
		g.call("cuMemsetD8_v2", onGPU, 0, size)
		seconds = g.seconds(func() { g.launch(kernel, uint64(len(answers)), uint64(seed), rounds, flip, onGPU) })
		g.call("cuMemcpyDtoH_v2", answers, onGPU, size)
		checksum, dissenters := vote(answers)
		if len(dissenters) > 0 {
			g.wrongData("wrong results on %d of %d multiprocessors, such as number %d", len(dissenters), multiprocessors, dissenters[0])
		}
		for _, a := range answers {
			reached[a.multiprocessor] = true
		}
		return checksum, seconds
	}
	var rates []float64
	rounds := uint64(commonRounds)
	g.repeat(span, func(i int) {
		_, seconds := calculate(g.Seed+uint32(i)+1, rounds)
		rates = append(rates, kind.operations*chains*steps*threads*float64(rounds)*float64(len(answers))/seconds/1e9)
		if seconds < launchSeconds {
			rounds *= 2
			rates = rates[len(rates)-1:]
		}
		meter()
	})
	checksum, _ := calculate(g.Seed, commonRounds)
	if kind.onHost != nil && checksum != kind.onHost(g.Seed, commonRounds) {
		g.wrongData("the result of all multiprocessors differs from the host's")
	}
	if len(reached) < multiprocessors {
		g.fail(protocol.CUDAFailure{Kind: protocol.CUDASetUp, Text: "the work did not reach every multiprocessor"})
	}
	g.record(func(r *protocol.CUDAReport) {
		r.Checksums[index] = checksum
		*kind.figure(&r.Figures) = median(rates)
	})
}

// vote returns the most frequent checksum, and the sorted multiprocessors that have another. A block that has not run has left 0.
func vote(answers []answer) (checksum uint64, dissenters []uint64) {
	votes := map[uint64]int{}
	for _, a := range answers {
		if votes[a.checksum]++; votes[a.checksum] > votes[checksum] {
			checksum = a.checksum
		}
	}
	wrong := map[uint64]bool{}
	for _, a := range answers {
		if a.checksum != checksum || a.checksum == 0 {
			wrong[a.multiprocessor] = true
		}
	}
	return checksum, slices.Sorted(maps.Keys(wrong))
}

func mix(x uint64) uint64 {
	x *= 0x9e3779b97f4a7c15
	return x ^ x>>29
}

// integerChecksum repeats one block of the kernel integer.
func integerChecksum(seed uint32, rounds int) uint64 {
	var sums, shared [threads]uint64
	for thread := range sums {
		sums[thread] = mix(uint64(seed)<<32 + uint64(thread) + 1)
	}
	for range rounds {
		for thread, sum := range sums {
			shared[thread] = integerRound(sum)
		}
		for thread, sum := range shared {
			sums[thread] = mix(sum) + shared[sum%threads]
		}
	}
	checksum := sums[0]
	for _, sum := range shared {
		checksum = mix(checksum + sum)
	}
	return checksum
}

func integerRound(input uint64) uint64 {
	sum := input
	for chain := range uint64(chains) {
		x := uint32(mix(input + chain))
		for range steps {
			x = x*(uint32(input)|1) + uint32(input>>32)
		}
		sum = mix(sum + uint64(x))
	}
	return sum
}
