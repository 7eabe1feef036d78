package command

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent"
	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/agent/work/plandir"
	"github.com/fettle-dev/fettle/internal/cli"
	"github.com/fettle-dev/fettle/internal/version"
)

// runInProcess runs an agent in this process until the work is finished.
func (p *localPlan) runInProcess(cmd *cobra.Command, r *request, targets []target, done string) error {
	stderr := cmd.ErrOrStderr()
	fmt.Fprintln(stderr, "No agent is running on this host, so this command does the work itself.")
	if err := p.warnOfReboots(stderr); err != nil {
		return err
	}
	cli.SetGrace(cmd.Context(), cli.ShutdownGrace)
	c := p.config
	c.Endpoints.Socket = r.socket
	ctx, stop := context.WithCancel(cmd.Context())
	ended := make(chan error, 1)
	go func() {
		ended <- agent.Run(ctx, agent.Options{
			Config: c, NodeName: c.NodeOrHostName(), Version: version.String(), Getenv: os.Getenv,
			Log: slog.New(slog.NewTextHandler(stderr, &slog.HandlerOptions{Level: slog.LevelError})),
		})
	}()
	err := r.waitForStart(ctx, ended)
	if err == nil || cmd.Context().Err() != nil { // an interrupt signal during startup gets the same message
		err = r.followFor(cmd, targets, done, "running steps continue; the remaining work resumes when an agent runs")
	}
	stop()
	if end := <-ended; end != nil && err == nil {
		err = end
	}
	return err
}

// waitForStart waits until the in-process agent has loaded the plan, or has exited. If it receives from ended, it sends
// a value back, so that the caller can always receive.
func (r *request) waitForStart(ctx context.Context, ended chan error) error {
	for {
		_, err := api.RequestWork(ctx, r.socket, api.RequestReload, api.WorkRequest{})
		if err == nil || !isNotListening(err) {
			return err
		}
		select {
		case err := <-ended:
			ended <- nil
			if err == nil {
				err = context.Cause(ctx)
			}
			return err
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// warnOfReboots warns about packages that may reboot the host and so terminate this process.
func (p *localPlan) warnOfReboots(stderr io.Writer) error {
	sources, _, err := plandir.Read(p.dir.Dir)
	if err != nil {
		return err
	}
	for _, s := range sources {
		for _, nw := range s.Objects {
			for name, pkg := range nw.Spec.Packages {
				if mayReboot(pkg) {
					fmt.Fprintf(stderr, "Package %s of NodeWright %s may reboot this host. To continue the work after the reboot, enable the agent (systemctl enable --no-reload nodeagent) or run this command again.\n", name, nw.Name)
				}
			}
		}
	}
	return nil
}

func mayReboot(p v1alpha1.Package) bool {
	if p.Interrupt != nil && p.Interrupt.Type == v1alpha1.InterruptReboot {
		return true
	}
	for _, i := range p.ConfigInterrupts {
		if i.Type == v1alpha1.InterruptReboot {
			return true
		}
	}
	return false
}
