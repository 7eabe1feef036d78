package gputest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
)

// DefaultWait is the time in which a pod that was just evicted gives up its GPU.
const DefaultWait = 30 * time.Second

// Request describes a load test.
type Request struct {
	// ID identifies a test that a Maintenance has requested, and is otherwise empty. BootID is the present boot.
	ID, BootID string
	Duration   time.Duration
	// Wait is how long to wait for the GPUs that are in use.
	Wait time.Duration
	// Pods returns the pods that have the GPU at each address.
	Pods func(ctx context.Context, addresses []string) (map[string][]string, error)
	// Faults runs the other checks of the GPUs, and returns the faults that count. It is called before and after the load.
	Faults func(ctx context.Context) []fettlev1alpha1.HostFault
	// Progress receives a description of each stage, with its expected time or 0. It may be nil.
	Progress func(stage string, takes time.Duration)
	// Plant is for testing the test. It applies to the first GPU.
	Plant protocol.Plant
}

// gpu is a GPU during a test. Its Result is empty while the test goes on.
type gpu struct {
	fettlev1alpha1.TestedGPU
	UUID, model string
	checksums   [4]uint64
	// cause is equal for GPUs that have failed in the same way.
	cause string
}

// Run tests all GPUs of the host under load, and stores the result. The error is that of storing it. A test with the ID of the last one
// returns the same result. A test that ctx ends stores nothing but the failures that it has found by then.
func (t *Tester) Run(ctx context.Context, r Request) (fettlev1alpha1.GPUTestResult, error) {
	state := t.Load()
	if r.ID != "" && state.LastID == r.ID && state.Last != nil {
		return *state.Last, nil
	}
	if r.Progress == nil {
		r.Progress = func(string, time.Duration) {}
	}
	var gpus []*gpu
	var err error
	if r.ID != "" && state.Running.ID == r.ID && state.Running.BootID != r.BootID {
		err = errors.New("the host has rebooted or crashed during the test") // a second run could crash it again
	} else {
		_ = t.update(func(s *State) { s.Running = RunningTest{r.ID, r.BootID} }) // storing the result reports the same error
		gpus, err = t.test(ctx, r)
	}
	result := summarize(gpus, err, metav1.NewTime(time.Now().Truncate(time.Second)))
	if ctx.Err() != nil && result.Result != fettlev1alpha1.GPUTestFailed {
		return result, nil
	}
	return result, t.update(func(s *State) {
		s.Last = &result
		s.LastID = r.ID
		s.Running = RunningTest{}
		s.Findings = withResults(s.Findings, gpus, result.Time.Unix())
	})
}

// test returns an error if no GPU can be tested.
func (t *Tester) test(ctx context.Context, r Request) ([]*gpu, error) {
	t.mu.Lock()
	settings := t.settings
	t.mu.Unlock()
	if why := t.cannotLaunch(); why != "" {
		return nil, errors.New(why)
	}
	if settings.Disabled {
		return nil, errors.New(checkDisabled)
	}
	ctx, done, err := t.o.NVIDIA.Use(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	gpus, cuda, err := t.findFreeGPUs(ctx, r)
	if err != nil || len(undecided(gpus)) == 0 {
		return gpus, err
	}
	before := r.Faults(ctx)
	tested := undecided(gpus)
	r.Progress("testing "+countGPUs(len(tested))+" under load", r.Duration)
	t.putUnderLoad(ctx, cuda, tested, r)
	compareChecksums(undecided(gpus), settings.EnforceComparisons)
	if slow := findSlow(undecided(gpus)); len(slow) > 0 {
		r.Duration /= 2
		r.Progress("a GPU was slow; measuring again", r.Duration)
		t.putUnderLoad(ctx, cuda, undecided(gpus), r)
		confirmSlow(slow, findSlow(undecided(gpus)), settings.EnforceComparisons)
	}
	if peers := undecided(gpus); len(peers) > 1 {
		r.Progress("copying between the GPUs", 0)
		evaluatePeers(peers, t.copyBetween(ctx, cuda, peers), settings.EnforceComparisons)
	}
	r.Progress("running the other checks again", 0)
	if after := r.Faults(ctx); ctx.Err() == nil { // a check that was interrupted reports a hang
		addNewFaults(tested, before, after)
	}
	excuseCommonFailure(tested)
	for _, g := range undecided(gpus) {
		g.Result = fettlev1alpha1.GPUTestPassed
		if ctx.Err() != nil {
			g.skip(context.Cause(ctx).Error())
		}
	}
	return gpus, nil
}

func undecided(gpus []*gpu) []*gpu {
	return slices.DeleteFunc(slices.Clone(gpus), func(g *gpu) bool { return g.Result != "" })
}

// findFreeGPUs returns all GPUs of the host. Those that cannot be tested have their result.
func (t *Tester) findFreeGPUs(ctx context.Context, r Request) ([]*gpu, nvidia.CUDAInstallation, error) {
	onBus, err := t.o.NVIDIA.RecentInventory(0)
	if err == nil && len(onBus.GPUs) == 0 {
		err = errors.New("there is no NVIDIA GPU on the PCI bus")
	}
	if err != nil {
		return nil, nvidia.CUDAInstallation{}, err
	}
	reading, users, err := t.awaitIdle(ctx, r)
	if err != nil {
		return nil, nvidia.CUDAInstallation{}, err
	}
	r.Progress("starting CUDA", 0)
	start := t.start(ctx, reading, time.Time{})
	if len(start.Devices) == 0 {
		return nil, nvidia.CUDAInstallation{}, errors.New(start.Message)
	}
	var gpus []*gpu
	for _, d := range reading.Sample.Devices {
		g := &gpu{Address: d.PCI, UUID: d.UUID, model: d.Name}
		switch inCUDA, found := findDevice(start.Devices, d.UUID); {
		case hasMIG(d):
			g.skip(inMIGMode)
		case !found:
			g.skip("CUDA does not see it")
		case unsupported(inCUDA) != "":
			g.skip(unsupported(inCUDA))
		case users[d.PCI] != "":
			g.skip(users[d.PCI])
		}
		gpus = append(gpus, g)
	}
	for _, d := range onBus.GPUs {
		if !slices.ContainsFunc(gpus, func(g *gpu) bool { return g.Address == d.Address }) {
			gpus = append(gpus, &gpu{Address: d.Address})
			gpus[len(gpus)-1].skip("the driver does not report it")
		}
	}
	return gpus, start.with, nil
}

// awaitIdle waits for the GPUs that are in use, and describes who still has each.
func (t *Tester) awaitIdle(ctx context.Context, r Request) (reading nvidia.Reading, users map[string]string, _ error) {
	for deadline, isFirst := time.Now().Add(r.Wait), true; ; isFirst = false {
		if reading = t.sample(ctx); len(reading.Sample.Devices) == 0 {
			return reading, nil, errors.Join(context.Cause(ctx), errors.New("the driver reports no GPU; the check gpu-nvml has the cause"))
		}
		var addresses []string
		for _, d := range reading.Sample.Devices {
			addresses = append(addresses, d.PCI)
		}
		pods, err := r.Pods(ctx, addresses)
		if err != nil {
			return reading, nil, fmt.Errorf("it is unknown whether pods have the GPUs: %w", err)
		}
		users = usersOf(reading.Sample.Devices, pods)
		if len(users) == 0 || !time.Now().Before(deadline) {
			return reading, users, nil
		}
		if isFirst {
			r.Progress("waiting for "+countGPUs(len(users))+" in use", r.Wait)
		}
		if !backoff.Sleep(ctx, r.Wait/10) {
			return reading, nil, context.Cause(ctx)
		}
	}
}

// usersOf describes who has each GPU that is in use. A GPU in MIG mode is not worth waiting for.
func usersOf(devices []protocol.Device, pods map[string][]string) map[string]string {
	users := map[string]string{}
	for _, d := range devices {
		isUnknown := slices.ContainsFunc(d.Failures, func(f protocol.Failure) bool { return strings.Contains(f.Call, "RunningProcesses") })
		switch {
		case hasMIG(d):
		case len(pods[d.PCI]) > 0:
			users[d.PCI] = "the pod " + pods[d.PCI][0] + " has it"
		case len(d.Processes) > 0:
			users[d.PCI] = fmt.Sprintf("process %d uses it", d.Processes[0])
		case isUnknown:
			users[d.PCI] = "the driver cannot list its processes"
		}
	}
	return users
}

// putUnderLoad tests GPUs at the same time, so that they share the host's power and cooling as they do in a job.
func (t *Tester) putUnderLoad(ctx context.Context, cuda nvidia.CUDAInstallation, gpus []*gpu, r Request) {
	seed := rand.Uint32()
	var all sync.WaitGroup
	for i, g := range gpus {
		all.Go(func() {
			request := protocol.CUDARequest{Task: protocol.TaskLoad, GPUs: []string{g.UUID}, Duration: r.Duration, Seed: seed}
			if i == 0 {
				request.Plant = r.Plant
			}
			g.record(t.launch(ctx, cuda, request, r.Duration+3*t.o.HangAfter))
		})
	}
	all.Wait()
}

// copyBetween copies between all pairs of GPUs. A failure ends its process, so another continues with the next pair. A failure of the set-up,
// or the end of the time, ends all copies.
func (t *Tester) copyBetween(ctx context.Context, cuda nvidia.CUDAInstallation, gpus []*gpu) (done []peerCopy) {
	request := protocol.CUDARequest{Task: protocol.TaskPeers, Pairs: allPairs(len(gpus))}
	for _, g := range gpus {
		request.GPUs = append(request.GPUs, g.UUID)
	}
	limit := 3 * t.o.HangAfter
	for start := time.Now(); len(request.Pairs) > 0; {
		report := failedReport(protocol.CUDASetUp, "they have not ended within %s", limit)
		if time.Since(start) < limit {
			report = t.launch(ctx, cuda, request, limit)
		}
		for _, speed := range report.PeerMBps[:min(len(report.PeerMBps), len(request.Pairs))] {
			done = append(done, peerCopy{Pair: request.Pairs[0], speed: speed})
			request.Pairs = request.Pairs[1:]
		}
		if report.Failure == nil || len(request.Pairs) == 0 {
			break
		}
		done = append(done, peerCopy{Pair: request.Pairs[0], failure: report.Failure})
		request.Pairs = request.Pairs[1:]
		if !blamesGPU(report.Failure) {
			break
		}
	}
	return done
}

// allPairs returns the ordered pairs of n GPUs. It starts with a ring, so that each GPU has met two peers early.
func allPairs(n int) (pairs []protocol.Pair) {
	for distance := 1; distance < n; distance++ {
		for from := range n {
			pairs = append(pairs, protocol.Pair{From: from, To: (from + distance) % n})
		}
	}
	return pairs
}
