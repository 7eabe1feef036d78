package command

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent"
	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/agent/hardware"
	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/cli"
	"github.com/fettle-dev/fettle/internal/gpureport"
	"github.com/fettle-dev/fettle/internal/gputest"
	"github.com/fettle-dev/fettle/internal/probes"
	gpuchecks "github.com/fettle-dev/fettle/internal/probes/gpu"
	"github.com/fettle-dev/fettle/internal/terminal"
)

func newTestGPUsCommand() *cobra.Command {
	var output string
	var duration time.Duration
	cmd := &cobra.Command{
		Use:   "test-gpus",
		Short: "Test the NVIDIA GPUs under load, without a cluster",
		Long: `Test all NVIDIA GPUs of this host at once: copies, 90% of the free memory, and integer, 32-bit, 64-bit and tensor
arithmetic. This needs only the driver, and changes no setting of a GPU. A GPU that a pod or a process still has after
30 seconds is not tested.

Nothing keeps new jobs off the GPUs meanwhile, and they would find no free memory. In a cluster, use
kubectl fettle test, which drains the node first.

With root, the result is stored for this host's agent, which reports a failed GPU as the fault GPUTestFailed.

Exit status: 0 all GPUs have passed; 1 a GPU has failed; 2 no GPU has failed, but not all were tested.`,
		Example: `  nodeagent test-gpus
  nodeagent test-gpus --duration=15m -o json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if output != "table" && output != "json" {
				return statusError{exitUsage, fmt.Errorf("flag --output: unknown format %q (allowed: table, json)", output)}
			}
			if err := gpureport.ValidateDuration(duration); err != nil {
				return statusError{exitUsage, err}
			}
			c, err := config.Load(cmd.Flags(), catalogue.Kinds())
			if err != nil {
				return err
			}
			result, err := testGPUs(cmd.Context(), c, duration, cmd.ErrOrStderr())
			if err != nil {
				return err
			}
			if output == "json" {
				err = writeJSON(cmd.OutOrStdout(), result)
			} else {
				err = terminal.Print(cmd.OutOrStdout(), gpureport.Table(&result)+result.Message+"\n")
			}
			if err != nil {
				return fmt.Errorf("write the result: %w", err)
			}
			return map[fettlev1alpha1.GPUTestOutcome]error{fettlev1alpha1.GPUTestFailed: statusUnhealthy, fettlev1alpha1.GPUNotTested: statusUnchecked}[result.Result]
		},
	}
	config.AddFlags(cmd.Flags(), "hostRoot", "stateDir")
	cli.DurationVar(cmd.Flags(), &duration, "duration", fettlev1alpha1.DefaultGPUTestDuration, "how long the GPUs are under load, from 1s to 4h")
	cmd.Flags().StringVarP(&output, "output", "o", "table", "table or json")
	return cmd
}

// testGPUs runs the load test, and writes its progress to notices.
func testGPUs(ctx context.Context, c config.Config, duration time.Duration, notices io.Writer) (fettlev1alpha1.GPUTestResult, error) {
	log := slog.New(slog.NewTextHandler(notices, &slog.HandlerOptions{Level: slog.LevelError}))
	env, end, err := openCheckEnv(c, log)
	if err != nil {
		return fettlev1alpha1.GPUTestResult{}, err
	}
	defer end()
	catalogue.Build(c.Checks, env) // gpu-nvml has the paths of the library and of nvmlprobe
	options := agent.CommandGPUTests(env)
	if _, err := os.Stat(c.StateDir); err == nil { // a host without an agent gets no state directory
		options.StateDir = c.StateDir
	}
	tester := gputest.New(options)
	tester.Configure(gputest.Settings{EnforceComparisons: agent.GPUTestSettings(c.Checks).EnforceComparisons})
	parts := sync.OnceValue(func() *fettlev1alpha1.HostHardware {
		return hardware.ReadWithin(partsTimeout, env.Host, env.NVIDIA, env.NVIDIA.LastSample())
	})
	progress := &testProgress{out: notices}
	result, err := tester.Run(ctx, gputest.Request{
		Duration: duration, Wait: gputest.DefaultWait, Pods: gpuchecks.PodsForTest(env, parts), Progress: progress.begin,
		Faults: func(ctx context.Context) []fettlev1alpha1.HostFault { return findGPUFaults(ctx, c, env, log) },
	})
	progress.end()
	if err != nil {
		printNotice(notices, fmt.Sprintf("the agent will not know this result: %v", err))
	}
	for _, f := range tester.Load().Findings {
		hasPassed := func(g fettlev1alpha1.TestedGPU) bool {
			return g.Address == f.Address && g.Result == fettlev1alpha1.GPUTestPassed
		}
		if f.Reason == gputest.ReasonFailed && slices.ContainsFunc(result.GPUs, hasPassed) {
			printNotice(notices, "GPU "+f.Address+" has failed an earlier test, and a pass does not end that fault; a new GPU or nodeagent clear-faults does")
		}
	}
	return result, nil
}

// findGPUFaults runs the passive checks of the GPUs once, and returns one fault for each part.
func findGPUFaults(ctx context.Context, c config.Config, env probes.Env, log *slog.Logger) (faults []fettlev1alpha1.HostFault) {
	env.NVIDIA.DropSamples()
	passive := slices.DeleteFunc(slices.Clone(c.Checks), func(c config.Check) bool {
		return c.Kind.Condition != gpuchecks.LoadTest.Condition || c.Kind.Name == gpuchecks.CUDA.Name || c.Kind.Name == gpuchecks.LoadTest.Name
	})
	for _, check := range runOnce(ctx, passive, env, log, hostKnowledge{}).Checks {
		parts := check.Subjects
		if len(parts) == 0 {
			parts = []string{""}
		}
		for _, part := range parts {
			faults = append(faults, fettlev1alpha1.HostFault{Check: check.Name, Reason: check.Reason, Part: part, Class: fettlev1alpha1.FaultClass(check.Class)})
		}
	}
	return faults
}

// testProgress prints each stage of a test, and the time that remains of a long one.
type testProgress struct {
	out     io.Writer
	stop    context.CancelFunc
	ticking sync.WaitGroup
}

func (p *testProgress) begin(stage string, takes time.Duration) {
	p.end()
	if takes == 0 {
		fmt.Fprintln(p.out, stage)
		return
	}
	fmt.Fprintf(p.out, "%s for %s\n", stage, takes)
	ctx, cancel := context.WithTimeout(context.Background(), takes)
	p.stop = cancel
	interval := max(10*time.Second, (takes / 20).Round(time.Second))
	p.ticking.Go(func() {
		for left := takes - interval; left > 0 && backoff.Sleep(ctx, interval); left -= interval {
			fmt.Fprintf(p.out, "  %s left\n", left)
		}
	})
}

func (p *testProgress) end() {
	if p.stop != nil {
		p.stop()
	}
	p.ticking.Wait()
}
