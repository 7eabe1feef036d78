package year

import (
	"fmt"
	"slices"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/view"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

const (
	rolloutName = "kernel"
	// catchUpTime is how long a rollout may need for a node whose fault or large job has ended, because it must wait for the next job.
	catchUpTime = longestJob + time.Hour
)

func (r *replay) scheduleRollouts() {
	for at := time.Duration(0); at < r.length; at += month {
		r.at(at, r.startRollout)
		r.at(at+month, r.judgeRollout)
	}
}

// startRollout rolls out a harmless version that needs a reboot. Only the FleetPolicy limits it.
func (r *replay) startRollout() {
	r.rollouts++
	r.score.rollouts++
	nw := &nodewrightv1alpha1.NodeWright{Name: rolloutName}
	_, err := controllerutil.CreateOrPatch(r.t.Context(), r.WithWatch, nw, func() error {
		nw.Spec.Packages = map[string]nodewrightv1alpha1.Package{rolloutName: {
			Version: r.version(), Image: "example.com/kernel", Interrupt: &nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptReboot},
		}}
		return nil
	})
	must.NoError(r.t, err)
}

func (r *replay) version() string { return fmt.Sprintf("%d.0.0", r.rollouts) }

func (r *replay) judgeRollout() {
	reached := map[string]bool{}
	for _, work := range memapi.Stored[*fettlev1alpha1.HostWork](r.API) {
		planned := view.PlannedOf(work, rolloutName)
		reached[work.Name] = planned != nil && planned.Packages[0].Spec.Version == r.version() && hasSucceeded(planned.Admission)
	}
	var missed []string
	for _, m := range r.machines {
		waitsForJob := slices.ContainsFunc(m.seats, func(s *seat) bool { return s.job != nil && (s.job.large || m.state.cordoned) })
		if !reached[m.name] && !m.isFaulty() && !waitsForJob && r.now()-m.availableSince > catchUpTime {
			missed = append(missed, m.name)
		}
	}
	if len(missed) > 0 {
		r.score.unfinished++
		r.notef("rolloutsUnfinished: %d healthy nodes are not updated, such as %v", len(missed), missed[:min(len(missed), 3)])
	}
}

func hasSucceeded(a *fettlev1alpha1.Admission) bool {
	return a != nil && a.Outcome == fettlev1alpha1.AdmissionSucceeded
}
