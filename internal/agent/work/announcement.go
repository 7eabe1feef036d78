package work

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/internal/backoff"
)

// announceLimit is how long an interrupt waits for its status to be written. It then starts anyway, because
// it may be what repairs the connection.
const announceLimit = 10 * time.Second

// errUnannounced postpones an interrupt.
var errUnannounced = errors.New("the HostWork status does not show the interrupt yet")

// announcement delays a reboot, and any interrupt of a Maintenance, until the controller can see it. It could otherwise stop the agent
// before the write, and the node would count as down for no reason. It is safe for concurrent use.
type announcement struct {
	mu sync.Mutex
	// work is the progress in the API server.
	work []fettlev1alpha1.WorkProgress
	// stored is the attempt whose interrupt the API server shows.
	stored string
	// waiting is the attempt that has waited since the time in since.
	waiting string
	since   time.Time
}

// setStored records the status in the API server, and reports whether that ends a wait.
func (a *announcement) setStored(status fettlev1alpha1.HostWorkStatus) (released bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.work = status.Work
	p, _ := plan.MaintenanceOf(status)
	if p.Interrupt == nil || a.stored == string(p.UID) {
		return false
	}
	a.stored = string(p.UID)
	return a.waiting == a.stored
}

// await returns errUnannounced while the interrupt of an attempt must wait.
func (a *announcement) await(attempt string, now time.Time) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.waiting != attempt {
		a.waiting, a.since = attempt, now
	}
	if a.stored != attempt && now.Sub(a.since) < announceLimit {
		return errUnannounced
	}
	return nil
}

// StatusStored passes the status that the HostWork has in the API server. It does not block.
func (w *Worker) StatusStored(status fettlev1alpha1.HostWorkStatus) {
	if w.announcement.setStored(status) {
		w.wakeRunner.Store(true)
		w.trigger()
	}
}

// showsReboot reports whether the API server shows the reboot of a NodeWright under an admission.
func (a *announcement) showsReboot(nodeWright, admission string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.ContainsFunc(a.work, func(p fettlev1alpha1.WorkProgress) bool {
		reboots := p.Interrupt != nil && p.Interrupt.Type == nodewrightv1alpha1.InterruptReboot
		return p.NodeWright == nodeWright && reboots && p.Interrupt.AdmissionID == admission
	})
}

// beforeReboot waits until the controller can see the reboot of a NodeWright. A Maintenance has waited before its interrupt.
func (w *Worker) beforeReboot(ctx context.Context, nodeWright, admission string) {
	const pollInterval = 20 * time.Millisecond
	if !w.o.Joined || nodeWright == fettlev1alpha1.MaintenanceWork {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, announceLimit)
	defer cancel()
	for !w.announcement.showsReboot(nodeWright, admission) {
		if !backoff.Sleep(ctx, pollInterval) {
			return
		}
	}
}
