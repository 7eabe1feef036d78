// Command repair measures the time from a fault until its node is back in service, when many nodes fail at once. It compares the
// controller with a bare loop that writes the same phases and decides nothing.
//
// The real binary runs as a child process against a real API server. The nodes are simulated, and a reboot cures their fault. The
// command prints measurements and budgets. It fails only if a repair does not finish, or a node does not reboot exactly once.
package main

import (
	"context"
	"flag"
	"io"
	"time"

	"github.com/fettle-dev/fettle/test/bench/ground"
)

// plan describes a run.
type plan struct {
	nodes, faults, rounds int
	reboot                time.Duration
	pprofAddress          string
}

func main() {
	var p plan
	flag.IntVar(&p.nodes, "nodes", 1000, "number of nodes")
	flag.IntVar(&p.faults, "faults", 200, "number of nodes that fail at once")
	flag.IntVar(&p.rounds, "rounds", 3, "how often the controller and the bare loop take turns")
	flag.DurationVar(&p.reboot, "reboot", 5*time.Second, "duration of a reboot")
	flag.StringVar(&p.pprofAddress, "pprof", "", "address at which the controller serves /debug/pprof, such as 127.0.0.1:6060")
	flag.Parse()
	ground.Main(func(ctx context.Context, out io.Writer) error {
		rounds, err := run(ctx, p)
		if err != nil {
			return err
		}
		return report(out, p, rounds)
	})
}
