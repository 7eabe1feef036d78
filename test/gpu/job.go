package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"time"

	"github.com/ebitengine/purego"
)

// jobArgument, followed by the path of libcuda and a task, makes this program a user's job on the first GPU. It shares no code with the
// load test. It writes one JSON value when it has a context, and another with its result.
const jobArgument = "job"

// A task is one of these, or the duration for which to run steps.
const (
	describeModel   = "model"
	accessIllegally = "illegal"
)

type modelFacts struct{ Capability, Multiprocessors, ClockKHz int }

// stepTimes describes the steps of a job. Each writes to memory and waits for the GPU, as a step of a framework does once that has cached
// its allocations. An allocation needs the driver's lock, and is timed separately.
type stepTimes struct {
	Steps                              int
	Median, Longest, LongestAllocation time.Duration
}

func (t stepTimes) String() string {
	const precision = 10 * time.Microsecond
	return fmt.Sprintf("%d steps, the median takes %s and the longest %s; the longest allocation takes %s",
		t.Steps, t.Median.Round(precision), t.Longest.Round(precision), t.LongestAllocation.Round(precision))
}

type runningJob struct {
	cmd     *exec.Cmd
	results *json.Decoder
}

func (s *suite) startJob(ctx context.Context, task string) (runningJob, error) {
	job := runningJob{cmd: exec.CommandContext(ctx, s.self, jobArgument, s.library, task)}
	job.cmd.Stderr = s.out
	out, err := job.cmd.StdoutPipe()
	if err != nil {
		return job, err
	}
	if err := job.cmd.Start(); err != nil {
		return job, err
	}
	job.results = json.NewDecoder(out)
	if err := job.results.Decode(new(bool)); err != nil {
		return job, fmt.Errorf("start a job: %w", errors.Join(err, job.cmd.Wait()))
	}
	return job, nil
}

func (j runningJob) finish(result any) error {
	return errors.Join(j.results.Decode(result), j.cmd.Wait())
}

// job runs a task to its end.
func (s *suite) job(ctx context.Context, task string, result any) error {
	job, err := s.startJob(ctx, task)
	if err != nil {
		return err
	}
	return job.finish(result)
}

// illegalKernel writes to an address that no allocation has.
const illegalKernel = `.version 7.0
.target sm_75
.address_size 64
.visible .entry illegal() {
	.reg .u64 %address;
	mov.u64 %address, 4096;
	st.global.u64 [%address], %address;
	ret;
}
`

// libcuda has the functions that a job calls.
type libcuda struct {
	start       func(flags uint32) int32
	attribute   func(value *int32, which, device int32) int32
	retain      func(context *uintptr, device int32) int32
	setCurrent  func(context uintptr) int32
	synchronize func() int32
	allocate    func(address *uint64, size uint64) int32
	free        func(address uint64) int32
	set         func(address uint64, value byte, size uint64) int32
	load        func(module *uintptr, ptx string) int32
	function    func(function *uintptr, module uintptr, name string) int32
	launch      func(function uintptr, x, y, z, threadsX, threadsY, threadsZ, shared uint32, stream, parameters, extra uintptr) int32
}

// must ends the job if a call has failed.
func must(code int32) {
	if code != 0 {
		panic(fmt.Sprint("CUDA error ", code))
	}
}

func serveJob(path, task string) (status int) {
	runtime.LockOSThread()
	library, err := purego.Dlopen(path, purego.RTLD_NOW)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	var cu libcuda
	for name, function := range map[string]any{
		"cuInit": &cu.start, "cuDeviceGetAttribute": &cu.attribute, "cuDevicePrimaryCtxRetain": &cu.retain, "cuCtxSetCurrent": &cu.setCurrent,
		"cuCtxSynchronize": &cu.synchronize, "cuMemAlloc_v2": &cu.allocate, "cuMemFree_v2": &cu.free, "cuMemsetD8_v2": &cu.set,
		"cuModuleLoadData": &cu.load, "cuModuleGetFunction": &cu.function, "cuLaunchKernel": &cu.launch,
	} {
		purego.RegisterLibFunc(function, library, name)
	}
	var context uintptr
	must(cu.start(0))
	must(cu.retain(&context, 0))
	must(cu.setCurrent(context))
	fmt.Println(true)
	var result any
	switch task {
	case describeModel:
		result = cu.describeModel()
	case accessIllegally:
		result = cu.accessIllegally()
	default:
		span, _ := time.ParseDuration(task) // this program has written it
		result = cu.runSteps(span)
	}
	if json.NewEncoder(os.Stdout).Encode(result) != nil {
		return 1
	}
	return 0
}

func (cu libcuda) describeModel() modelFacts {
	const clockKHz, multiprocessors, major, minor = 13, 16, 75, 76
	get := func(which int32) int {
		var value int32
		must(cu.attribute(&value, which, 0))
		return int(value)
	}
	return modelFacts{10*get(major) + get(minor), get(multiprocessors), get(clockKHz)}
}

// accessIllegally returns the error that the application gets.
func (cu libcuda) accessIllegally() int32 {
	var module, function uintptr
	must(cu.load(&module, illegalKernel))
	must(cu.function(&function, module, "illegal"))
	must(cu.launch(function, 1, 1, 1, 1, 1, 1, 0, 0, 0, 0))
	return cu.synchronize()
}

func (cu libcuda) runSteps(span time.Duration) (times stepTimes) {
	const size, writes, allocateEvery = 1 << 30, 16, 20
	var memory uint64
	must(cu.allocate(&memory, size))
	step := func() time.Duration {
		start := time.Now()
		for i := range byte(writes) {
			must(cu.set(memory, i, size))
		}
		must(cu.synchronize())
		return time.Since(start)
	}
	step() // the first one loads the driver's own kernels
	var steps []time.Duration
	for end := time.Now().Add(span); len(steps) == 0 || time.Now().Before(end); {
		if steps = append(steps, step()); len(steps)%allocateEvery == 0 {
			var address uint64
			start := time.Now()
			must(cu.allocate(&address, 64<<20))
			must(cu.free(address))
			times.LongestAllocation = max(times.LongestAllocation, time.Since(start))
		}
	}
	slices.Sort(steps)
	times.Steps = len(steps)
	times.Median = steps[len(steps)/2]
	times.Longest = steps[len(steps)-1]
	return times
}
