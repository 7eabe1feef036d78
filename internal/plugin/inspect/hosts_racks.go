package inspect

import (
	"context"
	"fmt"
	"math"

	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

func showRacks(ctx context.Context, s *session.Session, loader *fleet.Loader, selector string) error {
	o, err := loader.LoadSelected(ctx, fleet.RackParts, selector)
	if err != nil {
		return err
	}
	list := o.Racks()
	return s.Print(list, func() { printRacks(s, list) })
}

func printRacks(s *session.Session, list fleet.RackList) {
	if len(list.Racks)+len(list.WithoutRack) == 0 {
		fmt.Fprintln(s.ErrOut, "No nodes found.")
		return
	}
	label := session.OneLine(list.Label)
	if len(list.Racks) == 0 {
		fmt.Fprintf(s.ErrOut, "No node has a rack in the label %s.\nFor another label, set disruption.topologyKey and disruption.wholeRacks in the FleetPolicy.\n", label)
		return
	}
	names := maxNodesInRow
	if s.Output == session.Wide {
		names = math.MaxInt
	}
	table := session.NewColumns("RACK", "NODES", "TAKE PODS", "OUT OF SERVICE")
	for _, r := range list.Racks {
		table.Add(r.Name, r.Total, r.TakePods, session.Some(r.OutOfService, names))
	}
	s.PrintColumns(table)
	if len(list.WithoutRack) > 0 {
		fmt.Fprintf(s.Out, "\nIn no rack: %s\n", session.Some(list.WithoutRack, names))
	}
	if !list.WholeRacks {
		fmt.Fprintf(s.ErrOut, "\nTo treat each rack as a unit, set this in the FleetPolicy:\n  disruption: {wholeRacks: true, topologyKey: %s}\n", label)
	}
}
