package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/gpureport"
	"github.com/fettle-dev/fettle/internal/gputest"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/internal/terminal"
)

// nodeagent returns a command with default settings that shares no file with an agent on this host.
func (s *suite) nodeagent(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, filepath.Join(filepath.Dir(s.self), "nodeagent"), args...)
	cmd.Env = []string{"FETTLE_CONFIG=" + os.DevNull, "FETTLE_HOST_ROOT=" + s.host.Path("/")}
	for _, key := range []string{"STATE_DIR", "ENDPOINTS_SOCKET", "ENDPOINTS_STATUS_FILE", "WORK_PLAN_FOLDER", "WORK_LOG_ROOT"} {
		cmd.Env = append(cmd.Env, "FETTLE_"+key+"="+filepath.Join(s.scratch, strings.ToLower(key)))
	}
	return cmd
}

// check is a row of nodeagent check and of nodeagent status.
type check struct {
	Name, Condition, Verdict, Reason, Message string
	Class                                     fettlev1alpha1.FaultClass
}

// gpuChecks returns the checks of the GPUs from the JSON of a command.
func (s *suite) gpuChecks(ctx context.Context, args ...string) ([]check, error) {
	var report struct {
		Checks []check
		Health struct{ Checks []check } // in nodeagent status
	}
	out, failure := s.nodeagent(ctx, append(args, "--output=json")...).Output()
	if err := json.Unmarshal(out, &report); err != nil {
		return nil, fmt.Errorf("nodeagent %s: %w: %w", args[0], failure, err)
	}
	return slices.DeleteFunc(append(report.Checks, report.Health.Checks...), func(c check) bool { return !strings.HasPrefix(c.Name, "gpu-") }), nil
}

// expectNoAlarm prints the checks that do not pass, or with all each one. An alarm is a verdict that keeps jobs off the node.
func (s *suite) expectNoAlarm(when string, checks []check, all bool) {
	var alarms []string
	for _, c := range checks {
		passes := c.Verdict == "ok" || c.Verdict == "notApplicable"
		if all || !passes {
			s.printf("  %-18s %-13s %s: %s", c.Name, c.Verdict, c.Reason, c.Message)
		}
		if c.Verdict == "fatal" || c.Verdict == "unknown" || c.Class.StopsJobs() {
			alarms = append(alarms, c.Name)
		}
	}
	s.expect(len(alarms) == 0 && len(checks) > 0, "%d of %d checks raise an alarm %s %v", len(alarms), len(checks), when, alarms)
}

func (s *suite) checkIdle(ctx context.Context) error {
	start := time.Now()
	checks, err := s.gpuChecks(ctx, "check")
	s.printf("nodeagent check took %.1f s", time.Since(start).Seconds())
	s.expectNoAlarm("on idle GPUs", checks, true)
	s.expect(slices.ContainsFunc(checks, func(c check) bool { return c.Name == "gpu-cuda" && c.Verdict == "ok" }), "gpu-cuda passes")
	return err
}

func (s *suite) testUnderLoad(ctx context.Context) error {
	var out strings.Builder
	test := s.nodeagent(ctx, "test-gpus", "--output=json", "--duration="+s.span.String())
	test.Stdout = &out
	start := time.Now()
	if err := test.Start(); err != nil {
		return err
	}
	for _, percent := range []time.Duration{25, 60, 95} { // memory, 32-bit and tensor work
		backoff.Sleep(ctx, time.Until(start.Add(s.span*percent/100)))
		checks, _ := s.gpuChecks(ctx, "check") // it has none after an error
		s.expectNoAlarm("under load", checks, false)
	}
	failure := test.Wait()
	var result fettlev1alpha1.GPUTestResult
	if err := json.Unmarshal([]byte(out.String()), &result); err != nil {
		return fmt.Errorf("nodeagent test-gpus: %w: %w", failure, err)
	}
	s.printf("%snodeagent test-gpus took %.0f s", terminal.Fit(gpureport.Table(&result), 0), time.Since(start).Seconds())
	hasRemark := func(g fettlev1alpha1.TestedGPU) bool { return g.Reason != "" }
	s.expect(failure == nil && !slices.ContainsFunc(result.GPUs, hasRemark), "%s", result.Message)
	if result.Result != fettlev1alpha1.GPUTestPassed {
		return nil
	}
	return s.compareWithPeaks(ctx, result.GPUs[0].Figures)
}

// operationsPerClock has the integer, 32-bit, 64-bit and tensor operations of one multiprocessor, by compute capability.
var operationsPerClock = map[int][4]float64{75: {128, 128, 4, 1024}, 80: {128, 128, 64, 2048}, 90: {128, 256, 128, 4096}}

func (s *suite) compareWithPeaks(ctx context.Context, f fettlev1alpha1.GPUFigures) error {
	share := 100 * f.MemoryGBps / max(f.MemoryBusGBps, 1)
	s.target(share >= 80, "%d MiB of memory at %d GB/s, %d%% of the bus; the target is 80%%", f.MemoryMiB, f.MemoryGBps, share)
	s.printf("power: %d of %d W", f.Watts, f.WattsLimit)
	var model modelFacts
	if err := s.job(ctx, describeModel, &model); err != nil {
		return err
	}
	for i, measured := range []int32{f.IntegerGOPS, f.FP32GFLOPS, f.FP64GFLOPS, f.TensorGFLOPS} {
		line := fmt.Sprintf("%s: %.1f TOPS", []string{"integer", "32-bit", "64-bit", "tensor"}[i], float64(measured)/1e3)
		if peak := operationsPerClock[model.Capability][i] * float64(model.Multiprocessors) * float64(model.ClockKHz) / 1e6; peak > 0 {
			line += fmt.Sprintf(", %.0f%% of the peak of %.1f at the highest clock", 100*float64(measured)/peak, peak/1e3)
		}
		s.printf("%s", line)
	}
	return nil
}

func (s *suite) findPlantedFaults(ctx context.Context) error {
	for _, planted := range []struct {
		plant protocol.Plant
		found string
	}{{protocol.PlantWrongBit, "wrong results on 1 of"}, {protocol.PlantWrongByte, "wrong data in 1 of"}} {
		result, err := gputest.New(gputest.Options{Host: s.host, NVIDIA: s.system}).Run(ctx, gputest.Request{
			Duration: time.Second, Wait: gputest.DefaultWait, Plant: planted.plant,
			Pods:   func(context.Context, []string) (map[string][]string, error) { return map[string][]string{}, nil },
			Faults: func(context.Context) []fettlev1alpha1.HostFault { return nil },
		})
		if err != nil {
			return err
		}
		isFound := result.Result == fettlev1alpha1.GPUTestFailed && strings.Contains(result.Message, planted.found)
		s.expect(isFound, "with a wrong %s: %s", planted.plant, result.Message)
	}
	return nil
}

func (s *suite) checkAfterIllegalAccess(ctx context.Context) error {
	var code protocol.CUDACode
	if err := s.job(ctx, accessIllegally, &code); err != nil {
		return err
	}
	s.expect(code.IsOfGPU(), "the application got %s", code)
	backoff.Sleep(ctx, s.span/30) // the driver logs the Xid in the background
	checks, err := s.gpuChecks(ctx, "check")
	for _, c := range checks {
		if c.Name == "gpu-xid" {
			s.printf("  gpu-xid: %s: %s", c.Reason, c.Message)
		}
	}
	s.expectNoAlarm("after it", checks, false)
	return err
}
