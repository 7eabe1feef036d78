package inspect

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/racks"
	"github.com/fettle-dev/fettle/internal/plugin/operate"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
)

func newTicket(s *session.Session) *cobra.Command {
	var sel selection
	var wait safetyWait
	cmd := &cobra.Command{
		Use: "ticket [NODE... | maintenance/NAME | -l SELECTOR | --all]", Short: "Print what a technician needs to repair a node, or list the nodes that wait", GroupID: session.GroupInspect,
		Long: `Print what a technician or a cloud provider needs to repair a node: the action and the part, whether the node is safe to
switch off, the host, the fault with its kernel log, what was tried, earlier faults, and how to return the node.

The evidence is saved in the Maintenance before the first step, so the node can be dead or deleted. Without saved
evidence, the ticket has the agent's last report. For the ticket of an earlier fault, name its Maintenance.

A node is called safe to switch off only while a controller is active, because only the controller sees its pods.
With --wait, the command prints nothing until every selected node is safe to switch off, and exits with 3 after --timeout.

Without an argument, it lists the quarantined nodes, those that have been dead for 30 minutes, and those with a fault
that has lasted 30 minutes, unless its repair runs or waits only for a slot or for jobs. That includes lost
redundancy, with which a node keeps working. The longest wait comes first, and nodes on hold follow.
-o json then has all their tickets, the latter under "onHold". -l narrows the list. Several names, a range or a pattern
narrow it too, and also print each ticket.

With disruption.wholeRacks in the FleetPolicy, the nodes of a rack that have failed together share one ticket. Name any
of them to print it. In JSON, it has the key "rack", and rack.nodes has the details of each node.

` + operate.NodeHelp,
		Example: `  kubectl fettle ticket
  kubectl fettle ticket gpu-17
  kubectl fettle ticket gpu-17 -o json
  kubectl fettle ticket gpu-17 --wait --timeout 48h
  kubectl fettle ticket 'range:gpu-[08-12]'
  kubectl fettle ticket -l example.com/rack=r12`,
		ValidArgsFunction: s.CompleteNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := sel.parse(args); err != nil {
				return err
			}
			if err := wait.validate(&sel); err != nil {
				return err
			}
			if at := slices.IndexFunc(args, func(arg string) bool { _, is := operate.MaintenanceName(arg); return is }); at >= 0 && len(args) > 1 {
				return session.Usagef("%s must be the only argument", args[at])
			}
			return wait.print(cmd.Context(), s, func(ctx context.Context) (ticketOutput, error) { return readSelected(ctx, s, &sel) })
		},
	}
	sel.addFlag(cmd)
	wait.addFlags(cmd)
	cmd.Flags().BoolVar(&sel.all, "all", false, "Select all nodes, which is the default")
	return cmd
}

// ticketOutput is one reading of what the command prints.
type ticketOutput struct {
	value any
	print func()
	// selected returns a ticket for each selected node, also for one that is not listed.
	selected func() []tickets.Ticket
}

func readSelected(ctx context.Context, s *session.Session, sel *selection) (ticketOutput, error) {
	if len(sel.patterns) == 1 {
		if name, isMaintenance := operate.MaintenanceName(sel.patterns[0]); isMaintenance {
			return readTicketOfMaintenance(ctx, s, name)
		}
	}
	if node := sel.onlyName(); node != "" {
		return readTicket(ctx, s, node, "")
	}
	return readTickets(ctx, s, sel)
}

func readTicketOfMaintenance(ctx context.Context, s *session.Session, name string) (ticketOutput, error) {
	if len(validation.IsDNS1123Subdomain(name)) > 0 {
		return ticketOutput{}, session.Usagef("%q is not the name of a Maintenance", name)
	}
	c, err := s.Client()
	if err != nil {
		return ticketOutput{}, err
	}
	var m fettlev1alpha1.Maintenance
	if err := c.Get(ctx, client.ObjectKey{Name: name}, &m); err != nil {
		return ticketOutput{}, fmt.Errorf("get Maintenance %s: %w", name, err)
	}
	return readTicket(ctx, s, m.Spec.NodeName, name)
}

func readTicket(ctx context.Context, s *session.Session, node, only string) (ticketOutput, error) {
	o, err := s.LoadWithFailures(ctx, tickets.TicketParts, node)
	if err != nil {
		return ticketOutput{}, err
	}
	if len(o.Nodes) == 0 && len(o.Maintenances) == 0 {
		return ticketOutput{}, apierrors.NewNotFound(corev1.Resource("nodes"), node)
	}
	ticket := tickets.Of(o, node, only, s.Hints())
	isListed := only == "" && ticket.ID != ""
	if isListed && len(o.Nodes) > 0 && racks.Of(&o.Nodes[0]) != "" {
		all, err := s.LoadWithFailures(ctx, tickets.TicketParts)
		if err != nil {
			return ticketOutput{}, err
		}
		ticket.Rack = tickets.RackTicketOf(all, node, s.Hints())
	}
	return ticketOutput{ticket, func() { printTicket(s, &ticket) }, func() []tickets.Ticket { return []tickets.Ticket{ticket} }}, nil
}

func readTickets(ctx context.Context, s *session.Session, sel *selection) (ticketOutput, error) {
	o, err := s.LoadWithFailures(ctx, tickets.TicketParts)
	if err != nil {
		return ticketOutput{}, err
	}
	list := tickets.List(o, s.Hints())
	if sel.isEmpty() {
		return ticketOutput{value: list, print: func() { printTickets(s, list) }}, nil
	}
	names, err := sel.match(o)
	if err != nil {
		return ticketOutput{}, err
	}
	list = list.OnNodes(names)
	selected := func() (all []tickets.Ticket) {
		for _, name := range sets.List(names) {
			all = append(all, tickets.Of(o, name, "", s.Hints()))
		}
		return all
	}
	return ticketOutput{list, func() { printSelectedTickets(s, list, len(sel.patterns) > 0) }, selected}, nil
}

// printSelectedTickets prints the list of some nodes, and with inFull each ticket.
func printSelectedTickets(s *session.Session, list tickets.Listing, inFull bool) {
	switch {
	case len(list.All()) == 0:
		fmt.Fprintln(s.Out, "No selected node has a ticket.")
	case inFull:
		printTicketTable(s, list)
		for _, t := range list.All() {
			fmt.Fprintln(s.Out)
			printTicket(s, &t)
		}
	default:
		printTickets(s, list)
	}
	if young := list.NotQuarantined; inFull && len(young) > 0 {
		fmt.Fprintf(s.Out, "\nThe fault of %s is new or in repair. For its details, run: %s\n", operate.DescribeNodes(young), s.Hints().Plugin("ticket", young[0]))
	}
}
