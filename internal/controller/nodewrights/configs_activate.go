package nodewrights

import (
	"context"
	"fmt"
	"strings"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/decide/view"
	"github.com/fettle-dev/fettle/internal/nodewright"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// activateConfigs activates the deferred configs that may be applied now, and returns why the others stay deferred.
func (m *Manager) activateConfigs(ctx context.Context, w *view.NodeWright, rows []ledger.Row) ([]status.Note, error) {
	var notes []status.Note
	if !m.o.Leadership.IsLeader() || len(w.DeferredConfigs) == 0 || w.WantsHalted {
		return nil, nil
	}
	failures, err := m.Failures(ctx, w)
	if err != nil {
		return nil, err
	}
	for _, pkg := range w.DeferredConfigs {
		note := deferralReason(w, pkg, rows, w.HaltedBefore || failures.Harm.Halting != nil)
		if note.Reason != "" {
			notes = append(notes, note)
			continue
		}
		why, err := m.ActivateConfig(ctx, w, pkg)
		if err != nil {
			return notes, err
		}
		if why != "" {
			notes = append(notes, deferredNote(pkg, status.ConfigNotWritten, why))
		}
	}
	return notes, nil
}

// ActivateConfig makes the desired config of a package the active one. why is set if the write failed.
func (m *Manager) ActivateConfig(ctx context.Context, w *view.NodeWright, pkg string) (why string, err error) {
	current, err := m.configs.get(ctx, view.ConfigName(w.Object.Name, pkg, w.Object.Spec.Packages[pkg].Version))
	if err != nil {
		return "", err
	}
	if why = m.configs.activate(ctx, w.Object, pkg, current); why == "" {
		m.o.Log.Info("activated package config", "nodeWright", w.Object.Name, "package", pkg)
		m.o.Triggers.InvalidateSnapshot()
	}
	return why, nil
}

// deferralReason returns why the desired config of a package cannot be activated yet, or the zero Note if it can. It
// can be activated if no node has started the package, every node has finished it, or a node has failed at a stage that
// uses the config. A node that fails the health gate also counts as failed. Otherwise all other nodes would have to run
// the broken config before it could be fixed. For the same reason, a rollback waits only for an uninstall, and a halted
// rollout only for that or for the retry of a failed stage.
func deferralReason(w *view.NodeWright, pkg string, rows []ledger.Row, halted bool) status.Note {
	if w.Paused && !w.IsRolledBack() {
		return deferredNote(pkg, status.Paused, "the NodeWright is paused")
	}
	key := pkg + "|" + w.Object.Spec.Packages[pkg].Version
	var unfinished []string
	started := false
	failed := false
	hint := ""
	for i := range rows {
		current, found := rows[i].Entry.Observed.Packages[key]
		unseen := rows[i].Entry.Compiled == nil // true for all nodes after a leader change
		working := rows[i].Entry.Acknowledged && rows[i].Entry.Observed.Phase != planner.PhaseComplete
		if found || unseen || working {
			started = true
		}
		if found && current.State == nodewrightv1alpha1.StateErroring {
			retry := reasons.Plugin.Run("to retry it with the new configMap (an Operation with currentConfig: true)", "retry "+w.Object.Name+" --package "+pkg+" --current-config")
			hint = fmt.Sprintf("; stage %s failed on node %s%s", current.Stage, rows[i].Node.Name, retry.Clause())
		}
		switch {
		case rows[i].Entry.Observed.Skipped():
		case found && (current.Stage == "uninstall" || current.Stage == "uninstall-interrupt"):
			return deferredNote(pkg, status.BeingUninstalled, "it is being uninstalled on node "+rows[i].Node.Name+hint)
		case found && current.State == nodewrightv1alpha1.StateErroring && takesConfig(current.Stage), found && rows[i].Entry.Observed.Reason == planner.HealthNotRestored,
			!found && rows[i].Entry.Observed.Reason == nodewright.PackageInvalid: // a file may be missing from its configMap
			failed = true
		case rows[i].Unknown || !found || !planner.Finished(current):
			unfinished = append(unfinished, rows[i].Node.Name)
		}
	}
	broken := failed || w.IsRolledBack() || halted && hint == ""
	if broken || !started || len(unfinished) == 0 {
		return status.Note{}
	}
	const most = 3
	list := strings.Join(unfinished[:min(len(unfinished), most)], ", ")
	if more := len(unfinished) - most; more > 0 {
		list += ", …"
	}
	return deferredNote(pkg, status.NodesNotFinished, "waiting for nodes to finish with the current configMap: "+list+hint)
}

func deferredNote(pkg, reason, message string) status.Note {
	return status.Note{Type: status.ConfigHeld, Reason: reason, Message: fmt.Sprintf("package %s: %s", pkg, message)}
}

// takesConfig reports whether a package that failed at the given stage restarts from its config stage.
func takesConfig(stage nodewrightv1alpha1.Stage) bool {
	return stage == "config" || stage == "interrupt" || stage == "post-interrupt"
}
