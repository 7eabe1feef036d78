package fleet

import (
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

func TestSilenceIsBlamedOnlyOnAnUnusedServiceAccount(t *testing.T) {
	created := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, tc := range []struct {
		name, mode string
		// The times are relative to the creation of the ServiceAccount. A renewal of 0 means no Lease.
		started, renewed time.Duration
		want             string
	}{
		{"the Lease was deleted too", "Service", -time.Hour, 0, ReasonAccountRecreated},
		{"the old token was cached for a moment", "Service", -time.Hour, 9 * time.Second, ReasonAccountRecreated},
		{"the agent got a new token and failed later", "Service", -time.Hour, time.Hour, fettlev1alpha1.ReasonAgentSilent},
		{"the agent started after the install", "Service", time.Second, 0, fettlev1alpha1.ReasonAgentSilent},
		{"a pod gets its token from the kubelet", "DaemonSet", -time.Hour, 0, fettlev1alpha1.ReasonAgentSilent},
	} {
		t.Run(tc.name, func(t *testing.T) {
			o := Objects{AgentAccount: &corev1.ServiceAccount{CreationTimestamp: metav1.NewTime(created)}}
			if tc.renewed != 0 {
				o.AgentLeases = map[string]*coordinationv1.Lease{"a": {Spec: coordinationv1.LeaseSpec{RenewTime: new(metav1.NewMicroTime(created.Add(tc.renewed)))}}}
			}
			host := &fettlev1alpha1.Host{Status: fettlev1alpha1.HostStatus{
				Agent:      &fettlev1alpha1.HostAgent{Mode: tc.mode, StartedAt: metav1.NewTime(created.Add(tc.started))},
				Conditions: []metav1.Condition{{Type: fettlev1alpha1.HostReady, Status: metav1.ConditionUnknown, Reason: fettlev1alpha1.ReasonHostStatusUnknown}},
			}}
			if got := o.SummarizeNode(&corev1.Node{Name: "a"}, host); got.Reason != tc.want {
				t.Errorf("got %+v, want the reason %s", got, tc.want)
			}
		})
	}
}
