package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/test/bench/ground"
)

// bareLoop is the baseline. While no controller runs, it breaks the last nodes and replays the writes that a repair needs for
// each. That includes the records for a restore, but no events. It reads nothing. Afterwards it deletes all Maintenances and HostWorks, so that each round starts alike.
func (b *bench) bareLoop(ctx context.Context) ([]time.Duration, error) {
	l := &loop{bench: b, slots: make(chan struct{}, ground.Workers)}
	l.maintenance, l.work = b.watcher.templates()
	b.watcher.restart()
	if err := b.eachFault(func(i int) error { return l.repairNode(ctx, b.nodes-1-i) }); err != nil {
		return nil, err
	}
	err := ground.Until(ctx, settleLimit, 50*time.Millisecond, func() string { return b.watcher.unfinished(b.faults) }, func(context.Context) error { return nil })
	return b.watcher.times(), errors.Join(err, b.api.DeleteAllOf(ctx, &fettlev1alpha1.Maintenance{}), b.api.DeleteAllOf(ctx, &fettlev1alpha1.HostWork{}))
}

type loop struct {
	*bench
	// maintenance and work are the templates from the controller's run.
	maintenance *fettlev1alpha1.Maintenance
	work        *fettlev1alpha1.HostWork
	// slots limits the concurrent writes of the controller's part.
	slots chan struct{}
}

func (l *loop) repairNode(ctx context.Context, i int) error {
	name := l.fleet.Name(i)
	m := &fettlev1alpha1.Maintenance{ObjectMeta: named(name), Spec: *l.maintenance.Spec.DeepCopy()}
	m.Spec.NodeName, m.Finalizers = name, []string{fettlev1alpha1.MaintenanceFinalizer}
	// The HostWork has another name, so that the simulated agent does not run it.
	work := &fettlev1alpha1.HostWork{ObjectMeta: named("bare-" + name), Spec: *l.work.Spec.DeepCopy()}
	work.Spec.NodeUID = types.UID(name)
	controller := func(write func() error) func() error {
		return func() error {
			l.slots <- struct{}{}
			defer func() { <-l.slots }()
			return write()
		}
	}
	patch := func(o client.Object, body string) func() error {
		return controller(func() error { return l.api.Patch(ctx, o, client.RawPatch(types.MergePatchType, []byte(body))) })
	}
	phase := func(phase fettlev1alpha1.MaintenancePhase) func() error {
		return controller(func() error {
			m.Status = *l.maintenance.Status.DeepCopy()
			m.Status.Phase = phase
			return l.api.Status().Update(ctx, m)
		})
	}
	conditions := func(fields string) func() error {
		body := fmt.Appendf(nil, `{"status":{"conditions":[{"type":%q,%[3]s},{"type":%[2]q,%[3]s}]}}`, nodemeta.MaintenanceInProgress, nodemeta.Drained, fields)
		return controller(func() error {
			return l.api.Status().Patch(ctx, &corev1.Node{ObjectMeta: named(name)}, client.RawPatch(types.StrategicMergePatchType, body))
		})
	}
	// A record has the size of a real one, and differs from the last so that the API server stores it.
	record := func(milestone string) string {
		return strconv.Quote(milestone + l.maintenance.Annotations[fettlev1alpha1.RecordAnnotation])
	}
	recordOnMaintenance := func(milestone, more string) func() error {
		return patch(m, fmt.Sprintf(`{"metadata":{"annotations":{%q:%s}%s}}`, fettlev1alpha1.RecordAnnotation, record(milestone), more))
	}
	cordon := func(value, owner, records string) func() error {
		return patch(&corev1.Node{ObjectMeta: named(name)}, fmt.Sprintf(`{"spec":{"unschedulable":%s},"metadata":{"annotations":{%q:%s,%q:%s}}}`,
			value, fettlev1alpha1.MaintenanceAnnotation, owner, fettlev1alpha1.MaintenanceRecordsAnnotation, records))
	}
	progress := func(status nodewrightv1alpha1.Status) func() error {
		return func() error {
			work.Status = *l.work.Status.DeepCopy()
			if work.Status.Work[0].Status = status; status == "" {
				work.Status.Work = nil
			}
			return l.api.Status().Update(ctx, work)
		}
	}
	for _, do := range []func() error{
		func() error { return l.fleet.SetCheck(ctx, i, faultOf(i)) },
		controller(func() error { return l.api.Create(ctx, m) }),
		recordOnMaintenance("admitted", ""),
		phase(fettlev1alpha1.MaintenanceDraining),
		cordon("true", strconv.Quote(name), record("admitted")),
		phase(fettlev1alpha1.MaintenanceWorking),
		recordOnMaintenance("acted", ""),
		cordon("true", strconv.Quote(name), record("acted")),
		controller(func() error { return l.api.Create(ctx, work) }),
		conditions(`"status":"True"`),
		progress(nodewrightv1alpha1.StatusInProgress),
		func() error { return l.fleet.Reboot(ctx, i, l.reboot, check) },
		progress(nodewrightv1alpha1.StatusComplete),
		phase(fettlev1alpha1.MaintenanceSucceeded),
		cordon("null", "null", "null"),
		conditions(`"$patch":"delete"`),
		patch(work, `{"spec":{"work":null}}`),
		recordOnMaintenance("finished", `,"finalizers":null`),
		progress(""),
	} {
		if err := do(); err != nil {
			return fmt.Errorf("node %s: %w", name, err)
		}
	}
	return nil
}
