package year

import (
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/view"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

const (
	rolloutName = "kernel"
	// catchUpTime is how long a rollout may need for a node whose fault has ended, because it must wait for the job.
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
	r.score.rollouts++
	nw := &nodewrightv1alpha1.NodeWright{ObjectMeta: metav1.ObjectMeta{Name: rolloutName}}
	_, err := controllerutil.CreateOrPatch(r.t.Context(), r.WithWatch, nw, func() error {
		nw.Spec.Packages = map[string]nodewrightv1alpha1.Package{rolloutName: {
			Version: r.version(), Image: "example.com/kernel", Interrupt: &nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptReboot},
		}}
		return nil
	})
	r.must(err)
}

func (r *replay) version() string { return fmt.Sprintf("%d.0.0", r.score.rollouts) }

func (r *replay) judgeRollout() {
	fmt.Fprintf(r.progress, "replayed %d of %d days\n", r.now()/day, r.length/day)
	reached := map[string]bool{}
	for _, work := range memapi.Stored[*fettlev1alpha1.HostWork](r.API) {
		planned := view.PlannedOf(work, rolloutName)
		reached[work.Name] = planned != nil && planned.Packages[0].Spec.Version == r.version() && hasSucceeded(planned.Admission)
	}
	var missed []string
	for _, m := range r.machines {
		faulty := slices.ContainsFunc(m.faults, func(f *fault) bool { return f.present })
		if !reached[m.name] && !faulty && r.now()-m.healthySince > catchUpTime {
			missed = append(missed, m.name)
		}
	}
	if len(missed) > 0 {
		r.score.unfinished = append(r.score.unfinished,
			fmt.Sprintf("Day %.0f: the rollout has not reached %d healthy nodes, such as %v", r.days(), len(missed), missed[:min(len(missed), 3)]))
	}
}

func hasSucceeded(a *fettlev1alpha1.Admission) bool {
	return a != nil && a.Outcome == fettlev1alpha1.AdmissionSucceeded
}
