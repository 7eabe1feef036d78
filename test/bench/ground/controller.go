package ground

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"time"

	"github.com/prometheus/procfs"

	"github.com/fettle-dev/fettle/test/port"
	"github.com/fettle-dev/fettle/test/process"
)

// Controller is a controller that runs as a child process.
type Controller struct {
	*process.Process
	// Ready is how long the controller took to become ready.
	Ready time.Duration

	proc   procfs.Proc
	health *port.Port
	// lastCPU is the CPU time at the previous call of TakeCPUSeconds.
	lastCPU float64
}

// StartController starts the controller and waits until it is ready. The grace periods are so long that no agent is
// marked silent, because benchmarks pause Lease renewals.
func (g *Env) StartController(ctx context.Context, flags ...string) (*Controller, error) {
	health, err := port.Reserve(port.ReuseAddress)
	if err != nil {
		return nil, err
	}
	began := time.Now()
	p, err := process.Start(process.Spec{
		Command: append([]string{g.program, "--kubeconfig=" + g.controllerKubeconfig, "--leader-elect", "--log-level=warn",
			"--health-probe-bind-address=127.0.0.1:" + health.String(),
			"--host-lifecycle-grace-period=2h", "--host-startup-grace-period=2h"}, flags...),
		Log: filepath.Join(g.Dir(), "fettle-controller.log"),
	})
	if err != nil {
		health.Release()
		return nil, err
	}
	one := &Controller{Process: p, health: health}
	if one.proc, err = procfs.NewProc(p.PID()); err == nil {
		err = one.awaitReady(ctx)
	}
	if err != nil {
		one.StopWith(p.Kill)
		return nil, err
	}
	one.Ready = time.Since(began)
	return one, nil
}

func (c *Controller) awaitReady(ctx context.Context) error {
	for {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://127.0.0.1:"+c.health.String()+"/readyz", nil)
		if err != nil {
			return err
		}
		if response, err := http.DefaultClient.Do(request); err == nil {
			response.Body.Close()
			if response.StatusCode == http.StatusOK {
				return nil
			}
		}
		if failure := c.Failure(); failure != nil {
			return failure
		}
		if err := Wait(ctx, 5*time.Millisecond); err != nil {
			return err
		}
	}
}

// Shutdown stops the controller gracefully, so that it releases its leader Lease.
func (c *Controller) Shutdown() { c.StopWith(func() { c.Stop(30 * time.Second) }) }

// StopWith calls stop and releases the controller's health port. For a process that has already exited, stop may do
// nothing.
func (c *Controller) StopWith(stop func()) {
	stop()
	c.health.Release()
}

// TakeCPUSeconds returns the CPU time since the last call, in seconds.
func (c *Controller) TakeCPUSeconds() float64 {
	stat, err := c.proc.Stat()
	if err != nil { // the process has exited
		return 0
	}
	used := stat.CPUTime() - c.lastCPU
	c.lastCPU = stat.CPUTime()
	return used
}

// Memory returns the current and the peak resident memory, in bytes.
func (c *Controller) Memory() (now, peak uint64, err error) {
	status, err := c.proc.NewStatus()
	if err != nil {
		return 0, 0, fmt.Errorf("read controller memory usage: %w", err)
	}
	return status.VmRSS, status.VmHWM, nil
}
