// Command systems builds the root file systems of the machines and the disk of the VMs, unless they are cached. Tests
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
	"github.com/fettle-dev/fettle/test/vm"
)

func main() {
	withVM := flag.Bool("vm", true, "also build the disk of the VMs")
	flag.Parse()
	var builds errgroup.Group
	builds.Go(func() error {
		_, err := machines.Root(context.Background(), os.Stderr)
		return err
	})
	builds.Go(func() error { return realnodes.Download(context.Background()) })
	if *withVM {
		builds.Go(func() error { return vm.BuildDisk(context.Background()) })
	}
	if err := builds.Wait(); err != nil {
		fmt.Fprintln(os.Stderr, "systems:", err)
		os.Exit(1)
	}
}
