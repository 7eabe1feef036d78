package gputest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
)

// equalGPUs returns GPUs of one model that have finished their own load alike.
func equalGPUs(n int) (gpus []*gpu) {
	for i := range n {
		g := &gpu{UUID: fmt.Sprint("GPU-", i), model: "H100", checksums: [4]uint64{1, 2, 3, 4}}
		g.Address = fmt.Sprint("gpu", i)
		g.Figures = fettlev1alpha1.GPUFigures{MemoryGBps: 1000, IntegerGOPS: 1000, FP32GFLOPS: 1000, FP64GFLOPS: 1000, TensorGFLOPS: 1000, WattsLimit: 700}
		gpus = append(gpus, g)
	}
	return gpus
}

// marks has one letter for each GPU: F failed, S failed as slow, N not tested, i a remark for information, and . nothing.
func marks(gpus []*gpu) (all string) {
	for _, g := range gpus {
		switch {
		case g.Reason == ReasonSlow:
			all += "S"
		case g.Result != "":
			all += string(g.Result[0])
		case g.Reason == ReasonUnlikeOthers:
			all += "i"
		default:
			all += "."
		}
	}
	return all
}

// forInformation returns the marks that the same comparison gives if it is not enforced.
var forInformation = strings.NewReplacer("F", "i", "S", "i").Replace

func TestChecksumsBlameOnlyAMinority(t *testing.T) {
	for name, c := range map[string]struct {
		change func([]*gpu)
		want   string
	}{
		"all agree":                 {func([]*gpu) {}, "...."},
		"one of three differs":      {func(g []*gpu) { g[1].checksums[3]++ }, ".F."},
		"two GPUs have no majority": {func(g []*gpu) { g[1].checksums[0]++ }, "ii"},
		"two against two":           {func(g []*gpu) { g[0].checksums[0]++; g[1].checksums[0]++ }, "iiii"},
		"another model may differ":  {func(g []*gpu) { g[2].checksums[3]++; g[2].model = "A100" }, "..."},
		"a single GPU":              {func([]*gpu) {}, "."},
	} {
		for enforced, want := range map[bool]string{true: c.want, false: forInformation(c.want)} {
			gpus := equalGPUs(len(want))
			c.change(gpus)
			if compareChecksums(gpus, enforced); marks(gpus) != want {
				t.Errorf("%s, enforced %t: got %s, want %s", name, enforced, marks(gpus), want)
			}
		}
	}
}

func TestSlowGPUs(t *testing.T) {
	tensor := func(value int32) func([]*gpu) { return func(g []*gpu) { g[0].Figures.TensorGFLOPS = value } }
	for name, c := range map[string]struct {
		first, second func([]*gpu)
		want          string
	}{
		"20% slower twice":         {tensor(800), tensor(800), "S..."},
		"19% slower":               {tensor(810), tensor(810), "...."},
		"slow only the first time": {tensor(500), tensor(1000), "...."},
		"only two siblings":        {tensor(500), tensor(500), "..."},
		"one fast GPU":             {tensor(2000), tensor(2000), "...."},
		"slow in another way":      {tensor(500), func(g []*gpu) { tensor(1000)(g); g[0].Figures.MemoryGBps = 500 }, "...."},
		"a lower power limit":      {func(g []*gpu) { tensor(500)(g); g[0].Figures.WattsLimit = 350 }, tensor(500), "....."},
		"another model":            {func(g []*gpu) { tensor(500)(g); g[0].model = "A100" }, tensor(500), "....."},
		"slow copies":              {func(g []*gpu) { g[0].Figures.FromHostMBps = 1 }, func([]*gpu) {}, "...."},
		"two slow GPUs of eight":   {func(g []*gpu) { g[0].Figures.MemoryGBps = 700; g[5].Figures.FP64GFLOPS = 1 }, func([]*gpu) {}, "S....S.."},
	} {
		for enforced, want := range map[bool]string{true: c.want, false: forInformation(c.want)} {
			gpus := equalGPUs(len(want))
			c.first(gpus)
			first := findSlow(gpus)
			c.second(gpus)
			if confirmSlow(first, findSlow(gpus), enforced); marks(gpus) != want {
				t.Errorf("%s, enforced %t: got %s, want %s", name, enforced, marks(gpus), want)
			}
		}
	}
}

func TestPeerCopiesBlameOnlyAGPUThatFailsWithTwoPeers(t *testing.T) {
	touches := func(bad ...int) func(protocol.Pair) bool {
		return func(p protocol.Pair) bool { return slices.Contains(bad, p.From) || slices.Contains(bad, p.To) }
	}
	for name, c := range map[string]struct {
		fails func(protocol.Pair) bool
		want  string
	}{
		"no failure":             {touches(), "...."},
		"one GPU with all":       {touches(2), "..F."},
		"two GPUs with all":      {touches(1, 4), ".F..F..."},
		"one pair":               {func(p protocol.Pair) bool { return p.From+p.To == 1 }, "ii.."},
		"one GPU with two":       {func(p protocol.Pair) bool { return p.To == 0 && p.From < 3 }, "F..."},
		"all pairs":              {touches(0, 1, 2, 3), "NNNN"},
		"the only pair there is": {touches(0), "NN"},
	} {
		for enforced, want := range map[bool]string{true: c.want, false: forInformation(c.want)} {
			gpus := equalGPUs(len(want))
			var copies []peerCopy
			for _, pair := range allPairs(len(gpus)) {
				one := peerCopy{Pair: pair, speed: 100}
				if c.fails(pair) {
					one = peerCopy{Pair: pair, failure: &protocol.CUDAFailure{Kind: protocol.CUDAWrongData}}
				}
				copies = append(copies, one)
			}
			if evaluatePeers(gpus, copies, enforced); marks(gpus) != want {
				t.Errorf("%s, enforced %t: got %s, want %s", name, enforced, marks(gpus), want)
			}
		}
	}
}

func TestNewFaultsOfOtherChecksFailTheirGPU(t *testing.T) {
	fault := func(check, reason, part string, class fettlev1alpha1.FaultClass) fettlev1alpha1.HostFault {
		return fettlev1alpha1.HostFault{Check: check, Reason: reason, Part: part, Class: class}
	}
	old := fault("gpu-memory", "RowRemapPending", "gpu0", fettlev1alpha1.ClassNeedsService)
	for name, c := range map[string]struct {
		found fettlev1alpha1.HostFault
		want  string
	}{
		"an Xid":                  {fault("gpu-xid", "XidFatal", "gpu1", fettlev1alpha1.ClassBroken), ".F"},
		"ECC errors":              {fault("gpu-memory", "ECCErrors", "gpu0", fettlev1alpha1.ClassNeedsService), "F."},
		"a fault for information": {fault("gpu-clocks", "GPUThrottled", "gpu1", fettlev1alpha1.ClassForInformation), ".."},
		"a fault of all GPUs":     {fault("gpu-recovery", "GPUNeedsReboot", "", fettlev1alpha1.ClassBroken), "NN"},
		"a fault of the network":  {fault("infiniband", "InfiniBandPortsMissing", "", fettlev1alpha1.ClassNeedsService), ".."},
	} {
		gpus := equalGPUs(2)
		addNewFaults(gpus, []fettlev1alpha1.HostFault{old}, []fettlev1alpha1.HostFault{old, c.found})
		if excuseCommonFailure(gpus); marks(gpus) != c.want {
			t.Errorf("%s: got %s, want %s", name, marks(gpus), c.want)
		}
	}
}

func TestFindingsAfterAnotherTest(t *testing.T) {
	const passed, failed, skipped = fettlev1alpha1.GPUTestPassed, fettlev1alpha1.GPUTestFailed, fettlev1alpha1.GPUNotTested
	for name, c := range map[string]struct {
		before       string
		result       fettlev1alpha1.GPUTestOutcome
		reason, want string
	}{
		"a lucky run":              {ReasonFailed, passed, "", ReasonFailed},
		"a failed GPU is slow":     {ReasonFailed, failed, ReasonSlow, ReasonFailed},
		"a slow GPU has recovered": {ReasonSlow, passed, "", ""},
		"a slow GPU is not tested": {ReasonSlow, skipped, "", ReasonSlow},
		"a slow GPU fails":         {ReasonSlow, failed, ReasonFailed, ReasonFailed},
		"another check's fault":    {ReasonUnlikeOthers, failed, "XidFatal", ""},
	} {
		gpus := equalGPUs(1)
		gpus[0].set(c.result, c.reason, "")
		got := ""
		for _, f := range withResults([]Finding{{UUID: gpus[0].UUID, Reason: c.before}}, gpus, 1) {
			got += f.Reason
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestFabricThatIsStartingIsNoFault(t *testing.T) {
	now := time.Now()
	notReady := protocol.CUDAReport{Failure: &protocol.CUDAFailure{Kind: protocol.CUDAError, Code: protocol.CUDASystemNotReady}}
	registering := []protocol.Device{{Fabric: &protocol.Fabric{State: protocol.FabricInProgress}}}
	for name, c := range map[string]struct {
		devices []protocol.Device
		since   time.Time
		want    StartOutcome
	}{
		"the first time":                  {nil, time.Time{}, StartSkipped},
		"for four minutes":                {nil, now.Add(-4 * time.Minute), StartSkipped},
		"for five minutes":                {nil, now.Add(-5 * time.Minute), StartFailed},
		"while gpu-fabric has the reason": {registering, now.Add(-time.Hour), StartSkipped},
	} {
		if got := evaluateStart(notReady, c.devices, true, c.since, now); got.Outcome != c.want {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}
