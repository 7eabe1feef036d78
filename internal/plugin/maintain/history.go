package maintain

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

func newHistory(s *session.Session) *cobra.Command {
	return &cobra.Command{
		Use: "history NODE", Short: "List the repairs, reboots and holds of a node", GroupID: session.GroupInspect,
		Long: `List the repairs, reboots and holds of a node, oldest first, with the result of each step. The history is kept by name, so
it includes those of a deleted Node. -o wide adds the messages.`,
		Example: "  kubectl fettle history gpu-17",
		Args:    cobra.ExactArgs(1), ValidArgsFunction: session.Positional(s.CompleteNodes),
		RunE: func(cmd *cobra.Command, args []string) error {
			node := strings.TrimPrefix(args[0], "node/")
			if len(validation.IsDNS1123Subdomain(node)) > 0 {
				return session.Usagef("%q is not the name of a node", args[0])
			}
			history, err := loadHistory(cmd.Context(), s, node)
			if err != nil {
				return err
			}
			return s.Print(map[string]any{"maintenances": history}, func() { printHistory(s, node, history, time.Now()) })
		},
	}
}

func loadHistory(ctx context.Context, s *session.Session, node string) ([]fleet.Maintenance, error) {
	c, err := s.Client()
	if err != nil {
		return nil, err
	}
	all, err := listMaintenances(ctx, c, node)
	if err != nil {
		return nil, err
	}
	history := []fleet.Maintenance{}
	for _, m := range fleet.History(all)[node] {
		history = append(history, fleet.SummarizeMaintenance(m))
	}
	if len(history) > 0 {
		return history, nil
	}
	switch err := c.Get(ctx, client.ObjectKey{Name: node}, &corev1.Node{}); {
	case apierrors.IsNotFound(err) && c.Get(ctx, client.ObjectKey{Name: node}, &nodewrightv1alpha1.NodeWright{}) == nil:
		return nil, fmt.Errorf("node %q does not exist; for the NodeWright, run: %s", node, s.Hints().Plugin("rollout", "history", node))
	case err != nil:
		return nil, fmt.Errorf("get node %s: %w", node, err)
	}
	return history, nil
}

func printHistory(s *session.Session, node string, history []fleet.Maintenance, now time.Time) {
	if len(history) == 0 {
		fmt.Fprintf(s.Out, "Node %s has no recorded repair, reboot or hold.\n", node)
		return
	}
	table := session.NewColumns(wide(s, []string{"MAINTENANCE", "AGE", "TOOK", "STATE", "SOURCE", "STEPS", "REASON"}, "MESSAGE")...)
	for i := range history {
		m := &history[i]
		var attempts, messages []string
		for _, a := range m.Attempts {
			attempts = append(attempts, fmt.Sprintf("%s: %s", a.Action, cmp.Or(a.Result, "in progress")))
			if a.Message != "" && !strings.Contains(m.Message, a.Message) {
				messages = append(messages, fmt.Sprintf("%s: %s", a.Action, a.Message))
			}
		}
		message := strings.TrimSuffix(strings.Join(append(messages, m.Detail()), "; "), "; ")
		table.Add(m.Name, fleet.Age(m.Created, now), fleet.Age(m.Started, cmp.Or(m.Ended, now)), m.State(), m.Source(), strings.Join(attempts, ", "), reasonOf(s, m), message)
	}
	s.PrintColumns(table)
}
