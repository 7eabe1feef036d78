// Command fettle-demo shows Fettle on a simulated GPU fleet, with a real API server and the shipped controller and plugin.
//
// It needs no root, and runs in a checkout in which `make demo` has built the binaries. It listens only on loopback, and stops
// its processes and removes its files when it exits.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/go-logr/logr"
	"github.com/spf13/cobra"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/log"
)

func main() {
	log.SetLogger(logr.Discard())  // without a logger, controller-runtime prints a stack trace after 30 seconds
	klog.SetLogger(klog.Logger{})  // the simulated agents' watches would log the shutdown
	signal.Ignore(syscall.SIGPIPE) // a closed pager must not prevent the cleanup
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	err := command().ExecuteContext(ctx)
	interrupted := ctx.Err() != nil
	stop()
	switch {
	case err == nil:
	case interrupted:
		os.Exit(130)
	default:
		fmt.Fprintln(os.Stderr, "fettle-demo:", err)
		os.Exit(1)
	}
}

func command() *cobra.Command {
	var hold bool
	play := &cobra.Command{
		Use:   "play",
		Short: "Start the cluster and play the demo",
		Args:  cobra.NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return run(cmd.Context(), hold) },
	}
	play.Flags().BoolVar(&hold, "hold", false, "keep the cluster afterwards, until Ctrl-C")
	root := &cobra.Command{
		Use:               "fettle-demo",
		Short:             "Run a simulated GPU fleet, and break or fix its hardware",
		SilenceUsage:      true,
		SilenceErrors:     true,
		CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true},
	}
	fix := remoteCommand("fix NODE", "Replace the faulty parts of a simulated node", "A new GPU or card takes a reboot, and has a new serial number.")
	fix.Flags().Bool(badSpareFlag, false, "install GPUs that pass all checks, but fail under load")
	root.AddCommand(play, remoteCommand("break NODE FAULT", "Cause a fault on a simulated node", "The faults are:\n"+faultList()), fix)
	return root
}

func run(ctx context.Context, hold bool) (err error) {
	fmt.Print(introduction)
	c := &cluster{}
	defer func() {
		stopErr := c.stop()
		if stopErr == nil {
			fmt.Println("\nThe demo has stopped its processes and removed its files.")
		}
		err = errors.Join(err, stopErr)
	}()
	if err := c.start(ctx); err != nil {
		return err
	}
	for _, step := range c.script() {
		if err := step(ctx); err != nil {
			return err
		}
	}
	if hold {
		return c.hold(ctx)
	}
	fmt.Println("\nTo see the history in the web view and cause faults yourself, run: make demo HOLD=true")
	return nil
}
