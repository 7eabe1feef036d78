package operate

import (
	"context"
	"fmt"
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

const resumeRequestsHelp = `

With maintenance/NAME, it ends the halt of all planned requests that have the reason of that Maintenance. The nodes that
they have harmed so far no longer count. It sets the annotation ` + fettlev1alpha1.ResumedAnnotation + `=true on the one that started last.`

// resumeRequests ends the halt of the requests that have the reason of a Maintenance.
func resumeRequests(ctx context.Context, s *session.Session, name string) error {
	c, err := s.Client()
	if err != nil {
		return err
	}
	var list fettlev1alpha1.MaintenanceList
	if err := c.List(ctx, &list); err != nil {
		return fmt.Errorf("list Maintenances: %w", err)
	}
	at := slices.IndexFunc(list.Items, func(m fettlev1alpha1.Maintenance) bool { return m.Name == name })
	if at < 0 {
		return fmt.Errorf("there is no Maintenance %q; to list them, run: %s", name, s.Hints().Plugin("repairs", "list"))
	}
	named := &list.Items[at]
	if of := named.Spec.Repair; of != nil {
		return session.Usagef("Maintenance %s is a repair; to resume its rule, run: %s", name, s.Hints().Plugin("repairs", "resume", of.Policy))
	}
	last, halted := lastStarted(list.Items, named)
	result := Switched{Kind: "Requests for", Name: named.Spec.Reason, State: "are not halted", Changed: halted > 0 && last != nil, DryRun: s.DryRun}
	if result.Changed {
		result.State = "resumed"
		if err := s.Confirm(fmt.Sprintf("This will resume %s for %q, including their drains and reboots.", fleet.Count(halted, "request"), named.Spec.Reason)); err != nil {
			return err
		}
		if err := (Switch{Field: "annotations", Key: fettlev1alpha1.ResumedAnnotation}).Set(ctx, s, c, last, true); err != nil {
			return err
		}
	}
	WarnIfFleetPaused(ctx, s, c)
	return s.Print(result, func() { fmt.Fprintln(s.Out, result) })
}

// lastStarted returns the request with the cause of another that started last, or nil, and counts those that are halted.
func lastStarted(all []fettlev1alpha1.Maintenance, like *fettlev1alpha1.Maintenance) (last *fettlev1alpha1.Maintenance, halted int) {
	for i := range all {
		m := &all[i]
		switch w := m.Status.WaitingFor; {
		case !repair.SameCause(m, like):
		case w != nil && w.Reason == string(planner.Halted):
			halted++
		case m.Status.StartTime != nil && (last == nil || last.Status.StartTime.Before(m.Status.StartTime)):
			last = m
		}
	}
	return last, halted
}
