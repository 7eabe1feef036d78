package publish

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/breaker"
)

func TestOverrideIsLimitedToOneDay(t *testing.T) {
	created := time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC)
	at := func(after time.Duration) *metav1.Time { return &metav1.Time{Time: created.Add(after)} }
	for _, tc := range []struct {
		name    string
		written []metav1.ManagedFieldsEntry
		until   time.Duration // relative to the policy's creation
		ends    time.Duration
	}{
		{name: "within the limit", until: 24 * time.Hour, ends: 24 * time.Hour},
		{name: "beyond the limit", until: 1000 * time.Hour, ends: 24 * time.Hour},
		{name: "the limit starts at the last edit", written: []metav1.ManagedFieldsEntry{{Time: at(0)}, {Time: at(100 * time.Hour)}}, until: 1000 * time.Hour, ends: 124 * time.Hour},
		{name: "a pause does not extend the limit", written: []metav1.ManagedFieldsEntry{{Time: at(100 * time.Hour), Manager: fettlev1alpha1.PauseFieldManager}}, until: 1000 * time.Hour, ends: 24 * time.Hour},
		{name: "status writes do not extend the limit", written: []metav1.ManagedFieldsEntry{{Time: at(0)}, {Time: at(100 * time.Hour), Subresource: "status"}}, until: 1000 * time.Hour, ends: 24 * time.Hour},
	} {
		policy := &fettlev1alpha1.FleetPolicy{}
		policy.CreationTimestamp, policy.ManagedFields = *at(0), tc.written
		policy.Spec.Silence = &fettlev1alpha1.SilencePolicy{Override: &fettlev1alpha1.SilenceOverride{Verdict: "Normal", Until: *at(tc.until)}}
		if got := PolicyOf(policy, breaker.DefaultLimits()).Override.Until; !got.Equal(created.Add(tc.ends)) {
			t.Errorf("%s: unexpected end time %s", tc.name, got)
		}
	}
}
