package scenarios

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/must"
)

func TestHistoryKeepsWhatAUserNamed(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		ctx := p.t.Context()
		longAgo := new(metav1.NewTime(time.Now().Add(-40 * 24 * time.Hour)))
		for _, meta := range []metav1.ObjectMeta{{Name: "in-git"}, {Name: "plugin-x", GenerateName: "plugin-"}} {
			m := &fettlev1alpha1.Maintenance{ObjectMeta: meta, Spec: fettlev1alpha1.MaintenanceSpec{NodeName: "missing"}}
			op := &fettlev1alpha1.Operation{ObjectMeta: meta, Spec: fettlev1alpha1.OperationSpec{Action: fettlev1alpha1.ActionResume, RepairPolicy: "missing"}}
			p.f.create(p.t, m, op)
			p.f.settle() // this leader finishes both
			key := client.ObjectKey{Name: meta.Name}
			must.NoError(p.t, p.Client.Get(ctx, key, m))
			must.NoError(p.t, p.Client.Get(ctx, key, op))
			m.Status.EndTime = longAgo
			op.Status.Ended = longAgo
			must.NoError(p.t, p.Client.Status().Update(ctx, op))
			must.NoError(p.t, p.Client.Status().Update(ctx, m))
			time.Sleep(11 * time.Minute)
			for _, o := range []client.Object{m, op} {
				if err := p.Client.Get(ctx, key, o); (err == nil) != (meta.GenerateName == "") {
					p.t.Errorf("reading %T %s returns %v", o, meta.Name, err)
				}
			}
		}
	}))
}
