package maintain

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/operate"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/text"
)

// answerTimeout is how long a running controller needs at most to give a Maintenance a phase.
const answerTimeout = 30 * time.Second

// outcome is the state of a Maintenance with regard to a goal.
type outcome uint8

const (
	pending outcome = iota
	reached
	missed
)

// goal is what a command waits for.
type goal struct {
	// until completes the sentence "Wait until".
	until string
	check func(*fettlev1alpha1.Maintenance) outcome
	// deleted is the outcome of a Maintenance that no longer exists.
	deleted outcome
	// isAboutPods is set if reaching it tells the user that no pods run on the node, which only an active controller keeps true.
	isAboutPods bool
}

var (
	succeeded = goal{until: "the nodes are verified and uncordoned", deleted: missed, check: func(m *fettlev1alpha1.Maintenance) outcome {
		if m.Finished() && m.Status.Phase != fettlev1alpha1.MaintenanceSucceeded && m.Status.Phase != fettlev1alpha1.MaintenanceSelfHealed {
			return missed
		}
		return reachedIf(gaveBack(m))
	}}
	onHold = goal{until: "the nodes are drained", deleted: missed, isAboutPods: true, check: func(m *fettlev1alpha1.Maintenance) outcome {
		if m.Finished() || m.Spec.Released || m.Spec.Cancelled || m.DeletionTimestamp != nil {
			return missed
		}
		return reachedIf(m.Status.Phase == fettlev1alpha1.MaintenanceOnHold && !maintenance.HasNewPods(m))
	}}
	returned = goal{until: "the Maintenances have ended and removed their cordons", deleted: reached, check: func(m *fettlev1alpha1.Maintenance) outcome {
		stays := m.Quarantines() && !maintenance.ReleasePending(m) && !fleet.IsForced(m)
		if end := m.Status.ReleaseReason; stays || end == fettlev1alpha1.ReleasedNodeDeleted || end == fettlev1alpha1.ReleasedSuperseded {
			return missed
		}
		return reachedIf(gaveBack(m))
	}}
	// answered is the goal of a request without --wait.
	answered = &goal{deleted: missed, check: func(m *fettlev1alpha1.Maintenance) outcome { return reachedIf(isAnswered(m)) }}
)

// isAnswered reports whether the status describes the present spec.
func isAnswered(m *fettlev1alpha1.Maintenance) bool {
	isOutdated := m.Status.ObservedGeneration > 0 && m.Status.ObservedGeneration < m.Generation
	return m.Status.Phase != "" && !isOutdated
}

func reachedIf(holds bool) outcome {
	if holds {
		return reached
	}
	return pending
}

// gaveBack reports whether a Maintenance has ended and removed its cordon. The controller removes the finalizer last.
func gaveBack(m *fettlev1alpha1.Maintenance) bool {
	return !fleet.IsOpen(m) && !slices.Contains(m.Finalizers, fettlev1alpha1.MaintenanceFinalizer)
}

// tracker follows the Maintenances that a command has written, and prints what becomes of them.
type tracker struct {
	s       *session.Session
	c       client.Client
	goal    goal
	options *options
	entries []*entry
	// summary is nil if each Maintenance gets its own lines.
	summary *summary
}

// entry is a Maintenance as last read.
type entry struct {
	*fettlev1alpha1.Maintenance
	outcome outcome
	// state and detail are what was last printed about it.
	state, detail string
}

// isUnderWay reports whether the entry is pending, and gets its outcome without a release.
func (e *entry) isUnderWay() bool {
	awaitsRelease := maintenance.AwaitsTechnician(e.Maintenance) && maintenance.IsPending(e.Maintenance) && isAnswered(e.Maintenance)
	return e.outcome == pending && !awaitsRelease
}

func newTracker(s *session.Session, c client.Client, g goal, o *options) *tracker {
	return &tracker{s: s, c: c, goal: g, options: o}
}

// writer returns a client that obeys --dry-run.
func (t *tracker) writer() client.Client {
	if t.s.DryRun {
		return client.NewDryRunClient(t.c)
	}
	return t.c
}

// add follows a Maintenance, and prints what the command has done to it.
func (t *tracker) add(m *fettlev1alpha1.Maintenance, result string) {
	switch t.entries = append(t.entries, &entry{Maintenance: m}); {
	case t.s.DryRun:
	case t.summary != nil:
		t.summary.results.add(result, m.Spec.NodeName)
	default:
		t.printf("maintenance/%s %s", m.Name, result)
	}
}

// patch sets fields of the spec, and the note unless it is empty. It then follows the Maintenance. If version is not empty, the
// stored object must have that resource version.
func (t *tracker) patch(ctx context.Context, m *fettlev1alpha1.Maintenance, version string, e edit, note string) error {
	metadata := map[string]any{"uid": m.UID}
	if version != "" {
		metadata["resourceVersion"] = version
	}
	annotations := maps.Collect(maps.All(e.annotations))
	if note != "" {
		annotations[fleet.NoteAnnotation] = note
	}
	if len(annotations) > 0 {
		metadata["annotations"] = annotations
	}
	patch, err := json.Marshal(map[string]any{"metadata": metadata, "spec": e.spec})
	if err != nil {
		return err
	}
	patched := &fettlev1alpha1.Maintenance{Name: m.Name}
	if err := t.writer().Patch(ctx, patched, client.RawPatch(types.MergePatchType, patch), operate.FieldOwner, client.FieldValidation(metav1.FieldValidationStrict)); err != nil {
		return err
	}
	if patched.Generation == m.Generation && len(e.spec) > 0 && maintenance.IsResumed(patched) == maintenance.IsResumed(m) {
		e.result += " (no change)"
	}
	t.add(patched, e.result)
	return nil
}

func (t *tracker) printf(format string, args ...any) {
	if !t.s.Structured() {
		fmt.Fprintln(t.s.Out, session.OneLine(fmt.Sprintf(format, args...)))
	}
}

// await waits for the goal with --wait, and otherwise for fallback unless that is nil. what completes the sentence "This would".
func (t *tracker) await(ctx context.Context, what string, fallback *goal) error {
	g, timeout := &t.goal, t.options.timeout
	if !t.options.wait {
		g, timeout = fallback, answerTimeout
	}
	t.printResults()
	if t.s.DryRun {
		t.printf("This would %s (dry run).", what)
	}
	if t.s.DryRun || g == nil || len(t.entries) == 0 {
		return t.finish(nil)
	}
	err := t.s.Poll(ctx, timeout, func(ctx context.Context) (bool, error) {
		err := t.refresh(ctx, g)
		t.printSummary()
		return t.first((*entry).isUnderWay) == nil, err
	})
	open := t.first((*entry).isUnderWay)
	failed := t.first(func(e *entry) bool { return e.outcome == missed })
	postponed := t.first(func(e *entry) bool { return e.outcome == pending })
	// A quarantine matters more than a Maintenance that has left its node in service.
	failed = cmp.Or(t.first(func(e *entry) bool { return e.outcome == missed && e.Quarantines() }), failed)
	switch hints := t.s.Hints(); {
	case errors.Is(err, session.ErrTimeout) && !isAnswered(open.Maintenance):
		err = session.Exit(session.ExitTimeout, fmt.Errorf("the controller has not processed Maintenance %s within %s. The request stays queued. To check the controller, run: %s",
			open.Name, timeout, hints.Plugin("status")))
	case errors.Is(err, session.ErrTimeout):
		err = session.TimedOut(err, timeout, fmt.Sprintf("Maintenance %s continues, and its state is %s", open.Name, open.state), hints.Plugin("why", open.Spec.NodeName))
	case err == nil && failed != nil && failed.Quarantines():
		err = session.Exit(session.ExitAttention, fmt.Errorf("node %s stays in quarantine%s. To see what to repair, run: %s",
			failed.Spec.NodeName, text.Prefixed(": ", failed.detail), hints.Plugin("ticket", failed.Spec.NodeName)))
	case err == nil && failed != nil:
		err = session.Exit(session.ExitAttention, fmt.Errorf("the Maintenance %s did not have the requested result (state: %s). For details, run: %s",
			failed.Name, failed.state, hints.Plugin("history", failed.Spec.NodeName)))
	case err == nil && postponed != nil:
		err = session.Exit(session.ExitAttention, fmt.Errorf("the Maintenance %s has not started, and waits until node %s is released. To see the remaining work, run: %s",
			postponed.Name, postponed.Spec.NodeName, hints.Plugin("status")))
	case err == nil:
		t.printHints()
	}
	return t.finish(err)
}

// first returns the first entry that matches, or nil.
func (t *tracker) first(matches func(*entry) bool) *entry {
	if i := slices.IndexFunc(t.entries, matches); i >= 0 {
		return t.entries[i]
	}
	return nil
}

// refresh reads the pending Maintenances with one request, and prints those whose state has changed.
func (t *tracker) refresh(ctx context.Context, g *goal) error {
	open := slices.DeleteFunc(slices.Clone(t.entries), func(e *entry) bool { return e.outcome != pending })
	objects := make([]*fettlev1alpha1.Maintenance, len(open))
	for i, e := range open {
		objects[i] = e.Maintenance
	}
	all, err := listMaintenances(ctx, t.c, nodesOf(objects)...)
	if err != nil {
		return err
	}
	stored := all
	if g.isAboutPods && slices.ContainsFunc(all, func(m fettlev1alpha1.Maintenance) bool { return maintenance.IsSafeToSwitchOff(&m) }) {
		if all, err = t.doubtSafety(ctx, all); err != nil {
			return err
		}
	}
	index := make(map[types.UID]int, len(all))
	for i := range all {
		index[all[i].UID] = i
	}
	history := fleet.History(all)
	for _, e := range open {
		i, exists := index[e.UID]
		if !exists {
			e.outcome = g.deleted
			e.state = "deleted"
			t.printf("%s: Maintenance %s was deleted", e.Spec.NodeName, e.Name)
			continue
		}
		e.Maintenance = &all[i]
		e.outcome = g.check(e.Maintenance)
		if e.outcome == reached && maintenance.IsSafeToSwitchOff(&stored[i]) != maintenance.IsSafeToSwitchOff(e.Maintenance) {
			e.outcome = pending
		}
		t.printProgress(e, history[e.Spec.NodeName])
	}
	return nil
}

// doubtSafety returns a copy of the Maintenances in which only an active controller calls a node safe to switch off. For a role that
// may not read the Leases, it returns them as stored, because the command would otherwise wait forever.
func (t *tracker) doubtSafety(ctx context.Context, stored []fettlev1alpha1.Maintenance) ([]fettlev1alpha1.Maintenance, error) {
	loader, err := t.s.Loader()
	if err != nil {
		return nil, err
	}
	o := fleet.Objects{Maintenances: stored, ControllerLeases: loader.LoadLeases(ctx)}
	if !apierrors.IsForbidden(cmp.Or(o.LeaderError, o.WatchdogError)) {
		o.DoubtSafety("")
	}
	return o.Maintenances, nil
}

// printProgress prints what has changed. A verification and a hold have one state each, so each of their messages is news.
// history has the Maintenances of the entry's node.
func (t *tracker) printProgress(e *entry, history []*fettlev1alpha1.Maintenance) {
	m := fleet.SummarizeMaintenance(e.Maintenance)
	hasNode := func(other *fettlev1alpha1.Maintenance) bool { return maintenance.Cordons(other) || other.Active() }
	if i := slices.IndexFunc(history, hasNode); i >= 0 && !m.Released.IsZero() {
		m.Message = fmt.Sprintf("the quarantine %s has ended, but Maintenance %s still keeps the node out of service", m.Name, history[i].Name)
	}
	if e.outcome == pending && e.state == "" && !isAnswered(e.Maintenance) && maintenance.IsPending(e.Maintenance) { // it still has the old dates
		return
	}
	changed := m.State() != e.state || (m.Verifying || maintenance.IsOnHold(e.Maintenance)) && m.Detail() != e.detail
	e.state = m.State()
	e.detail = m.Detail()
	if t.summary != nil && e.outcome != missed {
		return
	}
	if changed && (m.Phase != "" || e.outcome != pending) {
		t.printf("%s: %s%s", m.Node, e.state, text.Prefixed(": ", e.detail))
	}
	if e.outcome != pending && !strings.Contains(e.detail, m.PartChanges) {
		t.printf("%s: %s", m.Node, m.PartChanges)
	}
}

// printHints prints the next step after a request.
func (t *tracker) printHints() {
	if slices.ContainsFunc(t.entries, func(e *entry) bool {
		return e.Status.WaitingFor != nil && e.Status.WaitingFor.Reason == string(planner.WindowClosed)
	}) {
		t.printf("To ignore maintenance windows and freezes, repeat the command with --urgent. --urgent alone evicts running jobs. To let the jobs finish, also add --when-idle.")
	}
	next := []string{"status"}
	if len(t.entries) == 1 {
		next = []string{"why", t.entries[0].Spec.NodeName}
	}
	switch {
	case !t.options.wait:
		t.printf("To see the progress, run: %s", t.s.Hints().Plugin(next...))
	case len(t.entries) == 1 && t.entries[0].Status.Phase == fettlev1alpha1.MaintenanceOnHold:
		t.printf("When your work on the node is done, run: %s", t.s.Hints().Plugin("release", t.entries[0].Spec.NodeName))
	}
}

// finish prints the Maintenances if the output is structured, and returns err.
func (t *tracker) finish(err error) error {
	t.printResults()
	if err != nil && len(t.entries) == 0 {
		return err
	}
	list := fettlev1alpha1.MaintenanceList{APIVersion: "v1", Kind: "List", Items: []fettlev1alpha1.Maintenance{}}
	for _, e := range t.entries {
		e.ManagedFields = nil
		e.SetGroupVersionKind(fettlev1alpha1.GroupVersion.WithKind("Maintenance"))
		list.Items = append(list.Items, *e.Maintenance)
	}
	if printErr := t.s.Print(list, func() {}); err == nil {
		return printErr
	}
	return err
}
