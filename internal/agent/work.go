package agent

import (
	"context"
	"fmt"
	"strings"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/agent/kubeclient"
	"github.com/fettle-dev/fettle/internal/agent/selfcheck"
	"github.com/fettle-dev/fettle/internal/agent/work"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/nodewright/sealing"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/kernel"
	"github.com/fettle-dev/fettle/internal/probes/kernellog"
)

// newWorker creates the worker that applies packages to the host. p.env must be set.
func (p *components) newWorker(host *hostfs.Root, is fettlev1alpha1.HostAgent, key *sealing.Key) *work.Worker {
	source := kubeclient.NewSource(p.o.Config.Kubeconfig, p.o.Getenv, host.ReadFile)
	o := work.Options{
		Config: p.o.Config.Work, Node: p.o.NodeName, Version: is.Version, Boot: is.BootID, Host: host, Systemd: p.env.Systemd,
		Joined: !source.Standalone(), APIServer: source.Address, Log: p.o.Log,
		// A package that installs updates has not made the host less healthy.
		IgnoredChecks: []string{selfcheck.WorkCheck, kernel.Reboot.Name},
		RunCheck:      func(check string) { p.health.scheduler.Trigger(check) },
		OnChange: func() {
			p.statusStore.Changed()
			p.workChanged.notify()
		},
		OnStatusChange: func() { p.cluster.wakeSyncer() },
		OnTaskStart:    p.startTask,
		DropSamples: func() {
			p.env.NVIDIA.DropSamples()
			p.env.GPUTests.Forget()
		},
		TestGPUs: func(ctx context.Context, id string, duration time.Duration) fettlev1alpha1.GPUTestResult {
			return p.testGPUs(ctx, id, is.BootID, duration)
		},
		CheckLag: p.env.KernelLog.Lag,
	}
	if key != nil {
		o.Key = key
	}
	return work.New(o)
}

// startTask prepares the checks for a stage or an interrupt. done must be called when it has finished.
func (p *components) startTask(ctx context.Context, nodeWright string, task stages.Task) (done func()) {
	resume := p.env.NVIDIA.Yield(ctx)
	restarts := task.Members != nil && task.Disruption.Type != stages.Noop
	if !restarts && nodeWright != fettlev1alpha1.MaintenanceWork {
		return resume
	}
	reboots := restarts && task.Disruption.Type == stages.Reboot
	p.health.expectRecovery(ctx, reboots)
	if reboots { // a shutdown can kill a pod without notice
		kernellog.ExpectShutdown(p.env.Baselines, true)
	}
	return func() {
		if reboots && ctx.Err() == nil {
			kernellog.ExpectShutdown(p.env.Baselines, false)
		}
		resume()
		p.health.expectRecovery(ctx, reboots) // for the failures that the task itself caused
	}
}

// whyOff returns why host work is off, or "".
func whyOff(w api.Work) string {
	if w.State == api.WorkOff {
		return w.Reason
	}
	return ""
}

// workState converts the worker's status to the input of the agent-work check.
func workState(w api.Work) probes.Work {
	var is probes.Work
	switch w.State {
	case api.WorkOff: // an idle worker does not count as off, because it can accept work at any time
		is.Off = w.Message
	case api.WorkBlocked:
		is.Blocked = w.Message
	case api.WorkStateLost:
		is.StateLost = w.Message
	}
	var invalid, failed, drifted []string
	for _, f := range w.Errors {
		invalid = append(invalid, f.Message)
	}
	for _, n := range w.NodeWrights {
		if n.Maintenance != "" { // its failure is the result of the Maintenance, and must not fail the next step
			continue
		}
		switch n.Reason {
		case work.HealthNotRestored:
			failed = append(failed, fmt.Sprintf("the host is less healthy than before the interrupt for %s: %s", n.Name, n.Message))
		case work.PackageFailed:
			failed = append(failed, failures(n)...)
		}
		for _, p := range n.Packages {
			if p.Drift != nil {
				drifted = append(drifted, fmt.Sprintf("package %s of %s: %s: %s", p.Name, n.Name, p.Drift.Check, p.Drift.Message))
			}
		}
	}
	is.Invalid, is.Failed, is.Drifted = strings.Join(invalid, "; "), strings.Join(failed, "; "), strings.Join(drifted, "; ")
	return is
}

func failures(n api.NodeWright) (all []string) {
	for _, p := range n.Packages {
		if p.State == string(nodewrightv1alpha1.StateErroring) {
			all = append(all, fmt.Sprintf("package %s %s of %s failed permanently at stage %s: %s", p.Name, p.Version, n.Name, p.Stage, p.Message))
		}
	}
	return all
}
