// Command systems builds the root file systems of the machines and, for the full tier, the disk of the VMs. Tests
// would build them on first use, but would keep their control planes running while they wait. It needs root.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"

	"golang.org/x/sync/errgroup"

	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/realnodes"
	"github.com/fettle-dev/fettle/test/tier"
	"github.com/fettle-dev/fettle/test/vm"
)

func main() {
	withVM := flag.Bool("vm", true, "in the full tier, also build the disk of the VMs")
	flag.Parse()
	var builds errgroup.Group
	builds.Go(func() error {
		_, err := machines.Root(context.Background(), os.Stderr)
		return err
	})
	builds.Go(func() error { return realnodes.Download(context.Background()) })
	if *withVM && tier.FullSelected() {
		builds.Go(func() error { return vm.BuildDisk(context.Background()) })
	}
	if err := builds.Wait(); err != nil {
		fmt.Fprintln(os.Stderr, "systems:", err)
		os.Exit(1)
	}
}
