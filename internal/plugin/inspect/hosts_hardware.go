package inspect

import (
	"context"
	"fmt"
	"math"

	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

func showHardware(ctx context.Context, s *session.Session, loader *fleet.Loader, selector string) error {
	o, err := loader.LoadSelected(ctx, fleet.Nodes|fleet.Hosts, selector)
	if err != nil {
		return err
	}
	c := o.CompareHardware()
	return s.Print(c, func() { printHardware(s, c) })
}

func printHardware(s *session.Session, c fleet.HardwareComparison) {
	names := maxNodesInRow
	if s.Output == session.Wide {
		names = math.MaxInt
	}
	printVersions(s, c.Versions, names)
	table := session.NewColumns("COUNT", "MODEL", "PROPERTY", "VALUE", "USUAL", "NODES")
	for _, d := range c.Differences {
		usual := "no majority"
		if d.Usual != "" {
			usual = fmt.Sprintf("%s (%s)", d.Usual, fleet.Count(d.UsualCount, "node"))
		}
		table.Add(len(d.Nodes), d.Model, d.Property, d.Value, usual, session.Some(d.Nodes, names))
	}
	switch {
	case len(c.Differences) > 0:
		s.PrintColumns(table)
		fmt.Fprintf(s.Out, "\n%s compared.\n", fleet.Count(c.Compared, "node"))
	case c.Compared > 0:
		fmt.Fprintf(s.Out, "%s compared; none differs from the others of its model.\n", fleet.Count(c.Compared, "node"))
	case len(c.NotCompared) == 0:
		fmt.Fprintln(s.ErrOut, "No nodes found.")
	}
	if len(c.NotCompared) > 0 {
		fmt.Fprintf(s.Out, "Not compared, because the model is unknown or no other node has it: %s\n", session.Some(c.NotCompared, names))
	}
}

// printVersions prints a table and an empty line, unless no node reports a version.
func printVersions(s *session.Session, all fleet.Versions, names int) {
	table := session.NewColumns("COUNT", "SOFTWARE", "VERSION", "NODES")
	for _, v := range all.Kernels {
		table.Add(v.Count, "kernel", v.Version, session.Some(v.Nodes, names))
	}
	for _, v := range all.GPUDrivers {
		table.Add(v.Count, "GPU driver", v.Version, session.Some(v.Nodes, names))
	}
	if len(all.Kernels)+len(all.GPUDrivers) > 0 {
		s.PrintColumns(table)
		fmt.Fprintln(s.Out)
	}
}
