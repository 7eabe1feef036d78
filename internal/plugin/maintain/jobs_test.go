package maintain

import (
	"errors"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

func TestAnnounceJobs(t *testing.T) {
	scheme := runtime.NewScheme()
	if err := errors.Join(fettlev1alpha1.AddToScheme(scheme), corev1.AddToScheme(scheme)); err != nil {
		t.Fatal(err)
	}
	jobs := &metav1.LabelSelector{MatchLabels: map[string]string{"app": "job"}}
	for name, test := range map[string]struct {
		request    request
		protected  *metav1.LabelSelector
		node, want string
	}{
		"a service":                    {request{}, nil, "b", ""},
		"an idle node":                 {request{whenIdle: true}, jobs, "b", ""},
		"a busy node":                  {request{}, jobs, "a", "a: jobs are running: ns/train\n"},
		"urgent":                       {request{urgent: true}, jobs, "a", "--urgent evicts"},
		"urgent when idle":             {request{urgent: true, whenIdle: true}, jobs, "a", "is not cordoned"},
		"when idle without a selector": {request{whenIdle: true}, nil, "a", "a: jobs are running: ns/train\n"},
	} {
		c := fake.NewClientBuilder().WithScheme(scheme).WithObjects(
			&fettlev1alpha1.FleetPolicy{Name: "default", Spec: fettlev1alpha1.FleetPolicySpec{PodNonInterruptLabels: test.protected}},
			&corev1.Pod{Namespace: "ns", Name: "train", Labels: jobs.MatchLabels, Spec: corev1.PodSpec{NodeName: "a"}},
			&corev1.Pod{Namespace: "ns", Name: "web", Labels: map[string]string{"pod-template-hash": "x"}, Spec: corev1.PodSpec{NodeName: "b"}},
		).Build()
		var out strings.Builder
		s := session.New(session.DefaultProgram, strings.NewReader(""), &out, &out)
		test.request.requestVerb = reboot
		announceJobs(t.Context(), s, c, []*fettlev1alpha1.Maintenance{test.request.newMaintenance(test.node)})
		if !strings.Contains(out.String(), test.want) || (out.Len() == 0) != (test.want == "") {
			t.Errorf("%s: got\n%s", name, &out)
		}
	}
}
