package fleet

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/gputest"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
	"github.com/fettle-dev/fettle/internal/text"
)

// GPUTester describes how a host with GPUs runs load tests. With the zero value, it tests each GPU that no pod has; see AssignGPU.
type GPUTester struct {
	// IsOlderAgent makes the agent report nothing about tests, and complete their work without a result.
	IsOlderAgent bool
	// Unavailable is a reason to test nothing that the Host shows beforehand. SetWorkOff gives one too.
	Unavailable string
	// Skips is a reason to test nothing that only a test shows.
	Skips string
	// AwaitsDriver keeps the first test from being due, as when CUDA does not start yet.
	AwaitsDriver bool
	// Hangs keeps a test from ending until it is cancelled.
	Hangs bool
}

// GPUTestSchedule is a check of the kind gpu-test-schedule.
type GPUTestSchedule struct {
	// Name, Every and Severity are its settings in the agent's configuration.
	Name     string
	Every    time.Duration
	Severity health.Severity
}

// GPUTestTime returns how long a simulated test takes. The start of CUDA, the copies and the checks add a quarter to its load.
func GPUTestTime(load time.Duration) time.Duration { return load + load/4 }

// gpuTests is what a host knows about its load tests. It outlasts reboots. The agent's mu guards it.
type gpuTests struct {
	GPUTester
	// weak has the serial numbers of the GPUs that fail under load.
	weak map[string]bool
	// failed has the time of the last failure of each GPU, by serial number, until its release. It is nil before the first test.
	failed map[string]time.Time
	last   *fettlev1alpha1.GPUTestResult
	runs   int
}

// gpuTestRun is the load test of one attempt of a Maintenance.
type gpuTestRun struct {
	id, boot string
	// due is zero for a test that hangs.
	due time.Time
	// before has the host's faults at the start.
	before []fettlev1alpha1.HostFault
	result *fettlev1alpha1.GPUTestResult
}

const wrongData = "memory: wrong data in 3 of 67108864 cells of 16 bytes"

// healthyFigures are roughly those of an H200.
var healthyFigures = fettlev1alpha1.GPUFigures{
	MemoryMiB: 129024, MemoryGBps: 4210, MemoryBusGBps: 4814, FromHostMBps: 54800, ToHostMBps: 54100, ToPeerMBps: 391000,
	IntegerGOPS: 31200, FP32GFLOPS: 61500, FP64GFLOPS: 31800, TensorGFLOPS: 612000, Watts: 640, WattsLimit: 700,
}

// SetGPUTester changes how node i runs load tests. It needs Options.GPUs.
func (f *Fleet) SetGPUTester(ctx context.Context, i int, tester GPUTester) error {
	a := f.agents[i]
	return a.change(ctx, func() {
		a.gpuTests.GPUTester = tester
		a.unpublished = true
	})
}

// SetFailsUnderLoad sets whether the GPU that node i now has at an address fails its load tests. No check shows that. For a bad spare,
// call it after ReplacePart.
func (f *Fleet) SetFailsUnderLoad(i int, address string, fails bool) {
	a := f.agents[i]
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, d := range a.gpus() {
		if d.Address == address {
			a.gpuTests.weak[d.Serial] = fails
		}
	}
}

// GPUTests returns how many load tests node i has started.
func (f *Fleet) GPUTests(i int) int {
	a := f.agents[i]
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.gpuTests.runs
}

// gpus returns the GPUs that the host has now. a.mu must be held.
func (a *agent) gpus() []*fettlev1alpha1.HostDevice {
	if a.hardware == nil {
		return nil
	}
	return fettlev1alpha1.DevicesIn(a.hardware.GPUs)
}

// gpuTestStatus returns HostStatus.GPUTest. a.mu must be held.
func (a *agent) gpuTestStatus() *fettlev1alpha1.HostGPUTest {
	if a.gpuTests.IsOlderAgent || len(a.gpus()) == 0 {
		return nil
	}
	workOff := text.Prefixed("CUDA needs host work, which is off on this host: ", a.workOff)
	return &fettlev1alpha1.HostGPUTest{Unavailable: cmp.Or(workOff, a.gpuTests.Unavailable), Last: a.gpuTests.last}
}

// syncGPUTest starts, ends or cancels the load test of the HostWork. It returns when the test ends, or zero.
func (w *worker) syncGPUTest(ctx context.Context, now time.Time) time.Time {
	id, wanted := w.spec.WantedGPUTest()
	if wanted != nil && (w.gpuTest == nil || w.gpuTest.id != id) {
		w.gpuTest = w.agent.startGPUTest(id, wanted.Load(), now)
	}
	run := w.gpuTest
	switch {
	case run == nil, run.result != nil:
		return time.Time{}
	case run.id != id: // the Host keeps the result of the last test that has ended
		run.result = &fettlev1alpha1.GPUTestResult{Result: fettlev1alpha1.GPUNotTested, Time: seconds(now), Message: "the GPUs were not tested: the test was cancelled"}
	case run.boot != w.boot:
		run.result = w.agent.endGPUTest(ctx, run, "the host has rebooted or crashed during the test")
	case run.due.IsZero(), run.due.After(now):
		return run.due
	default:
		if w.opts.UnderLoad != nil {
			w.opts.UnderLoad(w.index)
		}
		run.result = w.agent.endGPUTest(ctx, run, "")
	}
	return time.Time{}
}

// reportGPUTest keeps the entry of a load test in progress until the test has ended.
func (w *worker) reportGPUTest(work []fettlev1alpha1.WorkProgress) {
	for i := range work {
		switch p := &work[i]; {
		case w.gpuTest == nil, w.gpuTest.id != string(p.UID):
		case w.gpuTest.result != nil:
			p.GPUTest = w.gpuTest.result
		default:
			p.Status = nodewrightv1alpha1.StatusInProgress
			p.Reason = fettlev1alpha1.ReasonTestingGPUs
			p.Message = "the GPUs are being tested under load"
			p.Ended = false
		}
	}
}

// startGPUTest returns nil for an older agent.
func (a *agent) startGPUTest(id string, load time.Duration, now time.Time) *gpuTestRun {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.gpuTests.IsOlderAgent {
		return nil
	}
	a.gpuTests.runs++
	run := &gpuTestRun{id: id, boot: a.bootIDLocked(), before: a.faults.List()}
	switch {
	case a.whyNoGPUTest() != "":
		run.due = now
	case !a.gpuTests.Hangs:
		run.due = now.Add(GPUTestTime(load))
	}
	return run
}

// whyNoGPUTest returns why a test cannot start, or "". a.mu must be held.
func (a *agent) whyNoGPUTest() string {
	status := a.gpuTestStatus()
	if status == nil {
		return "there is no NVIDIA GPU on the PCI bus"
	}
	return cmp.Or(status.Unavailable, a.gpuTests.Skips)
}

// endGPUTest stores and returns the result of a test. trouble is why it has none for any GPU, or "".
func (a *agent) endGPUTest(ctx context.Context, run *gpuTestRun, trouble string) *fettlev1alpha1.GPUTestResult {
	users := a.gpuUsers(ctx)
	result := &fettlev1alpha1.GPUTestResult{Result: fettlev1alpha1.GPUNotTested, Time: seconds(time.Now())}
	_ = a.change(ctx, func() { // the heartbeat retries a failed write
		if why := cmp.Or(trouble, a.whyNoGPUTest()); why != "" {
			result.Message = "the GPUs were not tested: " + why
		} else {
			result.GPUs = a.testGPUs(users, run.before)
			result.Result, result.Message = summarizeGPUs(result.GPUs)
		}
		a.gpuTests.last = result
		a.unpublished = true
	})
	if schedule := a.fleet.opts.GPUTestSchedule; schedule != nil && schedule.Every > 0 {
		time.AfterFunc(schedule.Every, func() { _ = a.change(ctx, func() {}) })
	}
	return result
}

// gpuUsers returns a pod that still runs on each GPU, by address.
func (a *agent) gpuUsers(ctx context.Context) map[string]string {
	a.mu.Lock()
	assigned := maps.Clone(a.gpuPods)
	a.mu.Unlock()
	users := map[string]string{}
	for address, pods := range assigned {
		for _, key := range pods {
			namespace, name, _ := strings.Cut(key, "/")
			pod, err := a.fleet.kubelets.CoreV1().Pods(namespace).Get(ctx, name, metav1.GetOptions{})
			hasEnded := apierrors.IsNotFound(err) || err == nil && (pod.Status.Phase != corev1.PodRunning || pod.Spec.NodeName != a.name)
			if !hasEnded {
				users[address] = key
			}
		}
	}
	return users
}

// testGPUs returns the result of each GPU, and remembers the failures. a.mu must be held.
func (a *agent) testGPUs(users map[string]string, before []fettlev1alpha1.HostFault) (all []fettlev1alpha1.TestedGPU) {
	if a.gpuTests.failed == nil {
		a.gpuTests.failed = map[string]time.Time{}
	}
	for n, d := range a.gpus() {
		tested := fettlev1alpha1.TestedGPU{Address: d.Address, Result: fettlev1alpha1.GPUTestPassed}
		switch found := a.newFaultOn(d.Address, before); {
		case users[d.Address] != "":
			tested.Result = fettlev1alpha1.GPUNotTested
			tested.Message = "the pod " + users[d.Address] + " has it"
		case a.gpuTests.weak[d.Serial]:
			tested.Result = fettlev1alpha1.GPUTestFailed
			tested.Reason = gputest.ReasonFailed
			tested.Message = wrongData
			a.gpuTests.failed[d.Serial] = time.Now()
		case found != nil:
			tested.Result = fettlev1alpha1.GPUTestFailed
			tested.Reason = found.Reason
			tested.Message = "the check " + found.Check + " has found " + found.Describe() + " during the test"
		default:
			spread := int32((a.index + 3*n) % 7)
			tested.Figures = healthyFigures
			tested.Figures.MemoryGBps += 4 * spread
			tested.Figures.FP32GFLOPS += 90 * spread
			tested.Figures.TensorGFLOPS += 1700 * spread
			tested.Figures.Watts += 6 * spread
		}
		all = append(all, tested)
	}
	return all
}

// newFaultOn returns an open fault of a GPU's hardware that is not open in before, or nil. a.mu must be held.
func (a *agent) newFaultOn(address string, before []fettlev1alpha1.HostFault) *fettlev1alpha1.HostFault {
	for _, f := range a.faults.List() {
		isSame := func(old fettlev1alpha1.HostFault) bool {
			return old.IsOpen() && old.Reason == f.Reason && old.Part == f.Part
		}
		counts := f.IsOpen() && !f.Silenced && f.Class.OfHardware()
		if counts && f.Part == address && !slices.ContainsFunc(before, isSame) {
			return &f
		}
	}
	return nil
}

// summarizeGPUs returns the worst result, and a message that names the GPUs that have it.
func summarizeGPUs(all []fettlev1alpha1.TestedGPU) (fettlev1alpha1.GPUTestOutcome, string) {
	named := map[fettlev1alpha1.GPUTestOutcome][]string{}
	for _, g := range all {
		named[g.Result] = append(named[g.Result], g.Address+" ("+g.Message+")")
	}
	describe := func(worst fettlev1alpha1.GPUTestOutcome, verb string) (fettlev1alpha1.GPUTestOutcome, string) {
		return worst, text.Truncate(fmt.Sprintf("%d of %d GPUs %s: %s", len(named[worst]), len(all), verb, strings.Join(named[worst], "; ")), 512)
	}
	switch {
	case len(named[fettlev1alpha1.GPUTestFailed]) > 0:
		return describe(fettlev1alpha1.GPUTestFailed, "failed the load test")
	case len(named[fettlev1alpha1.GPUNotTested]) > 0:
		return describe(fettlev1alpha1.GPUNotTested, "not tested")
	}
	return fettlev1alpha1.GPUTestPassed, fmt.Sprintf("%d of %[1]d GPUs passed the load test", len(all))
}

// runGPUTestChecks updates what gpu-load-test and the schedule find. a.mu must be held.
func (a *agent) runGPUTestChecks() {
	if a.gpuTests.failed != nil {
		a.setFound(gpu.LoadTest.Name, a.failedGPUs())
	}
	if schedule := a.fleet.opts.GPUTestSchedule; schedule != nil {
		a.setFound(schedule.Name, a.dueGPUTest(*schedule))
	}
}

// failureTimes returns when each GPU that the host still has failed its test, by address. a.mu must be held.
func (a *agent) failureTimes() map[string]uint64 {
	times := map[string]uint64{}
	for _, d := range a.gpus() {
		if at, failed := a.gpuTests.failed[d.Serial]; failed {
			times[d.Address] = uint64(at.Unix())
		}
	}
	return times
}

// failedGPUs returns the result of gpu-load-test, or nil if it passes.
func (a *agent) failedGPUs() *fettlev1alpha1.HostCheck {
	addresses := slices.Sorted(maps.Keys(a.failureTimes()))
	if len(addresses) == 0 {
		return nil
	}
	c := Failure(gpu.LoadTest.Name, gputest.ReasonFailed, addresses...)
	c.Message = "GPU " + strings.Join(addresses, " ("+wrongData+"), ") + " (" + wrongData + ")"
	return &c
}

// dueGPUTest returns the result of a schedule, or nil if it passes.
func (a *agent) dueGPUTest(schedule GPUTestSchedule) *fettlev1alpha1.HostCheck {
	var c fettlev1alpha1.HostCheck
	switch status := a.gpuTestStatus(); {
	case status == nil, status.Unavailable != "":
		return nil
	case status.Last == nil && a.gpuTests.AwaitsDriver:
		c = Failure(gpu.Schedule.Name, gpu.GPUTestNotReady)
	case status.Last == nil:
		c = Failure(gpu.Schedule.Name, gpu.GPUsNeverTested)
	case schedule.Every > 0 && time.Since(status.Last.Time.Time) >= schedule.Every:
		c = Failure(gpu.Schedule.Name, gpu.GPUTestDue)
	default:
		return nil
	}
	c.Check = schedule.Name
	if isFatal(c) && schedule.Severity == health.SeverityDegraded {
		c.Status = string(health.Degraded)
	}
	return &c
}

// awaitsFirstGPUTest reports whether the schedule makes a condition Unknown. a.mu must be held.
func (a *agent) awaitsFirstGPUTest(condition string) bool {
	isFed := condition == gpu.Schedule.Condition || condition == fettlev1alpha1.ConditionHealthy
	return isFed && slices.ContainsFunc(a.checks, func(c fettlev1alpha1.HostCheck) bool { return c.Reason == gpu.GPUTestNotReady })
}

// setFound replaces what a check finds. With nil, it passes. a.mu must be held.
func (a *agent) setFound(name string, c *fettlev1alpha1.HostCheck) {
	if c == nil {
		a.found = slices.DeleteFunc(a.found, func(c fettlev1alpha1.HostCheck) bool { return c.Check == name })
		return
	}
	a.found = withCheck(a.found, *c)
	a.engineChecks[name] = engineCheck(*c)
}

// release ends the selected remembered faults, and lets gpu-load-test forget their GPUs. a.mu must be held.
func (a *agent) release(selected func(fettlev1alpha1.HostFault) bool) {
	for _, f := range a.faults.Release(selected, time.Now()) {
		for _, d := range a.gpus() {
			if d.Address == f.Part {
				delete(a.gpuTests.failed, d.Serial)
			}
		}
	}
}

// SetPolicyTestsGPUs changes the shipped RepairPolicy as the Helm value repairPolicy.testGPUs does.
func SetPolicyTestsGPUs(policy *fettlev1alpha1.RepairPolicy, tests bool) {
	for i := range policy.Spec.Rules {
		rule := &policy.Spec.Rules[i]
		if !slices.Contains([]string{"gpu-broken", "gpu-reboot", "gpu-driver", "gpu-row-remap", "service-reboot"}, rule.Name) {
			continue
		}
		rule.Verify = nil
		if tests {
			rule.Verify = &fettlev1alpha1.RepairVerification{TestGPUs: &fettlev1alpha1.GPUTest{}}
		}
	}
}
