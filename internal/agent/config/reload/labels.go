package reload

import (
	"context"
	"maps"
	"os"
	"syscall"

	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/decide/nodelabels"
)

// nodeLabels holds the Node labels that select the overlay.
type nodeLabels struct {
	known bool // false if the host is not in a cluster
	set   map[string]string
}

func (l nodeLabels) equal(other nodeLabels) bool {
	return l.known == other.known && maps.Equal(l.set, other.set)
}

// SetLabels updates the Node labels. known is false if the host is not in a cluster. The configuration is reloaded if
// it was built with different labels. Until the first call, the Watcher uses the labels in the state directory.
// SetLabels does not block.
func (w *Watcher) SetLabels(set map[string]string, known bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := nodeLabels{known: known, set: set}
	if w.labelsSet && w.labels.equal(now) {
		return // any necessary reload was already requested
	}
	w.labels, w.labelsSet = nodeLabels{known: known, set: maps.Clone(set)}, true
	if w.usedLabels.equal(now) {
		return
	}
	select {
	case w.labelsChanged <- struct{}{}:
	default: // a reload is already pending
	}
}

// OverlayLabels returns what the last SetLabels passed for the labels that the overlays select by, in the form of
// Host.status.overlayLabels. It does not block.
func (w *Watcher) OverlayLabels() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return nodelabels.Set(w.labels.set).Describe(w.labelKeys)
}

// reselectOverlay lets the active content follow the labels while a newer file is rejected.
func (w *Watcher) reselectOverlay(apply func(config.Config)) {
	if len(w.config.OverlaySelection.Overlays) == 0 {
		return
	}
	next, err := w.filtered.Parse(w.content)
	if err != nil || next.OverlaySelection.Active == w.config.OverlaySelection.Active {
		return
	}
	next.KeepRestartOnlyKeys(w.config)
	w.config = next
	w.mu.Lock()
	w.status.Generation++
	w.mu.Unlock()
	w.log.Info("active overlay changed", "overlay", next.OverlaySelection.Name())
	apply(next)
}

// currentLabels returns the labels that select the overlay, and records them as used.
func (w *Watcher) currentLabels(stateDir string) (map[string]string, bool) {
	w.mu.Lock()
	seen := w.labelsSet
	w.mu.Unlock()
	var kept nodeLabels
	if !seen {
		kept.set, kept.known = config.LoadLabels(stateDir) // can be slow, so the mutex is not held
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.usedLabels = kept; w.labelsSet { // SetLabels may have been called in the meantime
		w.usedLabels = w.labels
	}
	return w.usedLabels.set, w.usedLabels.known
}

// saveLabels stores the labels for the next start. A failure is not fatal: the agent then starts without an overlay.
func (w *Watcher) saveLabels() {
	w.mu.Lock()
	now, seen := w.labels, w.labelsSet
	w.mu.Unlock()
	if !seen {
		return
	}
	err := config.SaveLabels(w.config.StateDir, now.set, now.known)
	if err != nil && w.labelsSaved {
		w.log.Warn("cannot save Node labels for the next start", "error", err)
	}
	w.labelsSaved = err == nil
}

// reloadTriggers merges signals from hup and label changes into one channel.
func (w *Watcher) reloadTriggers(ctx context.Context, hup <-chan os.Signal) <-chan os.Signal {
	all := make(chan os.Signal)
	go func() {
		for {
			var sig os.Signal = syscall.SIGHUP
			select {
			case <-ctx.Done():
				return
			case sig = <-hup:
			case <-w.labelsChanged:
				w.log.Info("node labels changed")
			}
			select {
			case <-ctx.Done():
				return
			case all <- sig:
			}
		}
	}()
	return all
}
