package operate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/cli"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

const (
	// maxOperationNodes is the CRD's limit on spec.nodes.
	maxOperationNodes = 1000
	// answerTimeout is how long a running controller needs at most to give an Operation a phase.
	answerTimeout = 30 * time.Second
	pollInterval  = 250 * time.Millisecond
)

// Submitter creates Operations and reports what becomes of them.
type Submitter struct {
	Session *session.Session

	wait    bool
	timeout time.Duration
}

// AddFlags registers --wait and --timeout.
func (u *Submitter) AddFlags(flags *pflag.FlagSet) {
	flags.BoolVar(&u.wait, "wait", false, "Wait until every node has received the request; the work itself continues after that")
	cli.DurationVar(flags, &u.timeout, "timeout", 0, "How long to wait (default: 30s for the controller's answer, and no limit with --wait)")
}

// Submit asks for confirmation, creates the Operations in order, and waits for the controller's answer. what completes the
// sentence "This will".
func (u *Submitter) Submit(ctx context.Context, c client.Client, what string, specs ...fettlev1alpha1.OperationSpec) error {
	s := u.Session
	WarnIfFleetPaused(ctx, s, c)
	if err := s.Confirm("This will " + what + "."); err != nil {
		return err
	}
	if s.DryRun {
		c = client.NewDryRunClient(c)
	}
	list := fettlev1alpha1.OperationList{APIVersion: "v1", Kind: "List", Items: operationsFor(specs)}
	for i := range list.Items {
		if err := c.Create(ctx, &list.Items[i], FieldOwner); err != nil {
			return fmt.Errorf("create Operation %d of %d: %w", i+1, len(list.Items), err)
		}
	}
	var err error
	if !s.DryRun {
		err = u.await(ctx, c, list.Items)
	}
	for i := range list.Items {
		op := &list.Items[i]
		op.SetGroupVersionKind(fettlev1alpha1.GroupVersion.WithKind("Operation"))
		if op.ManagedFields = nil; op.Status.Phase == fettlev1alpha1.OperationFailed && err == nil {
			err = fmt.Errorf("the controller rejected Operation %s: %s", op.Name, op.Status.Message)
		}
	}
	if printErr := s.Print(list, func() { u.print(what, list.Items, err == nil) }); err == nil {
		return printErr
	}
	return err
}

// operationsFor returns one Operation per spec, or several if it has too many nodes.
func operationsFor(specs []fettlev1alpha1.OperationSpec) (all []fettlev1alpha1.Operation) {
	for _, spec := range specs {
		chunks := slices.Collect(slices.Chunk(spec.Nodes, maxOperationNodes))
		if len(chunks) == 0 {
			chunks = [][]string{nil}
		}
		for _, spec.Nodes = range chunks {
			meta := metav1.ObjectMeta{GenerateName: strings.ToLower(spec.Action) + "-" + cmp.Or(spec.NodeWright, spec.RepairPolicy) + "-"}
			all = append(all, fettlev1alpha1.Operation{ObjectMeta: meta, Spec: spec})
		}
	}
	return all
}

// await updates the Operations until each has a phase or, with --wait, has finished.
func (u *Submitter) await(ctx context.Context, c client.Client, ops []fettlev1alpha1.Operation) error {
	timeout := u.timeout
	if timeout == 0 && !u.wait {
		timeout = answerTimeout
	}
	limited := ctx
	if timeout != 0 {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	for i := range ops {
		op := &ops[i]
		err := wait.PollUntilContextCancel(limited, pollInterval, true, func(ctx context.Context) (bool, error) {
			var current fettlev1alpha1.Operation
			if err := c.Get(ctx, client.ObjectKeyFromObject(op), &current); err != nil {
				return false, err
			}
			*op = current
			return op.Status.Phase != "" && (!u.wait || op.Status.Phase != fettlev1alpha1.OperationWaiting), nil
		})
		switch {
		case err == nil:
		case limited.Err() == nil:
			return fmt.Errorf("read the result of Operation %s: %w", op.Name, err)
		case op.Status.Phase == "":
			return session.Exit(session.ExitTimeout, fmt.Errorf("the controller has not answered Operation %s within %s; it stays queued; check the controller with: %s",
				op.Name, timeout, u.Session.Hints().Plugin("status")))
		default:
			return session.Exit(session.ExitTimeout, fmt.Errorf("after %s, Operation %s is still %s; it stays queued; to cancel it, run: %s",
				timeout, op.Name, op.Status.Message, u.Session.Hints().Kubectl("delete", "operation", op.Name)))
		}
	}
	return nil
}

func (u *Submitter) print(what string, ops []fettlev1alpha1.Operation, accepted bool) {
	s := u.Session
	if s.DryRun {
		fmt.Fprintf(s.Out, "This would %s (dry run).\n", what)
		return
	}
	for _, op := range ops {
		result := "created"
		if op.Status.Phase != "" {
			result = strings.ToLower(op.Status.Phase) + ": " + session.OneLine(op.Status.Message)
		}
		fmt.Fprintf(s.Out, "operation/%s %s\n", op.Name, result)
	}
	switch {
	case !accepted:
	case ops[0].Spec.Action == fettlev1alpha1.ActionResume:
		fmt.Fprintln(s.Out, "To see the repairs, run:", s.Hints().Plugin("repairs", "list"))
	default:
		printFollowHint(s, ops[0].Spec.NodeWright)
	}
}

func printFollowHint(s *session.Session, nodeWright string) {
	fmt.Fprintln(s.Out, "To follow the rollout, run:", s.Hints().Plugin("rollout", "status", nodeWright, "--watch"))
}
