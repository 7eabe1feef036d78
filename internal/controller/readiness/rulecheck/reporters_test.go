package rulecheck

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	toolscache "k8s.io/client-go/tools/cache"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/readiness"
	"github.com/fettle-dev/fettle/internal/decide/tolerations"
)

const key = "r.example.com/network"

type apiRule = readinessv1alpha1.NodeReadinessRule

// rule returns a rule that requires the conditions, selects pool=workers and has one NoSchedule taint.
func rule(conditions ...string) *apiRule {
	r := &apiRule{Spec: readinessv1alpha1.NodeReadinessRuleSpec{
		NodeSelector: readinessv1alpha1.NodeSelector{MatchLabels: map[string]readinessv1alpha1.LabelValue{"pool": "workers"}},
		Taint:        readinessv1alpha1.TaintSpec{Key: key, Value: "pending", Effect: "NoSchedule"},
	}}
	for _, c := range conditions {
		r.Spec.Conditions = append(r.Spec.Conditions, readinessv1alpha1.ConditionRequirement{Type: c, RequiredStatus: "True"})
	}
	return r
}

func with(r *apiRule, changes ...func(*readinessv1alpha1.NodeReadinessRuleSpec)) *apiRule {
	for _, change := range changes {
		change(&r.Spec)
	}
	return r
}

// daemon returns a DaemonSet in the namespace monitoring that runs the image and a sidecar.
func daemon(image string, changes ...func(*appsv1.DaemonSet)) *appsv1.DaemonSet {
	ds := &appsv1.DaemonSet{Namespace: "monitoring", Name: "d"}
	ds.Spec.Template.Spec.Containers = []corev1.Container{{Name: "sidecar", Image: "envoy:v1"}, {Name: "c", Image: image}}
	for _, change := range changes {
		change(ds)
	}
	return ds
}

func declares(types string) func(*appsv1.DaemonSet) {
	return func(ds *appsv1.DaemonSet) { ds.Annotations = map[string]string{ReportsAnnotation: types} }
}

func tolerates(t ...corev1.Toleration) func(*appsv1.DaemonSet) {
	return func(ds *appsv1.DaemonSet) { ds.Spec.Template.Spec.Tolerations = t }
}

func runsOn(label, value string) func(*appsv1.DaemonSet) {
	return func(ds *appsv1.DaemonSet) { ds.Spec.Template.Spec.NodeSelector = map[string]string{label: value} }
}

// reportersOf returns synced Reporters without any DaemonSets.
func reportersOf(comparison tolerations.Comparison) *Reporters {
	r := NewReporters(comparison, func() {})
	r.markSynced()
	return r
}

func TestReporters(t *testing.T) {
	everything := corev1.Toleration{Operator: "Exists"}
	noExecute := func(s *readinessv1alpha1.NodeReadinessRuleSpec) { s.Taint.Effect = "NoExecute" }
	evicts := func(s *readinessv1alpha1.NodeReadinessRuleSpec) { s.Taint.Effect, s.AllowEviction = "NoExecute", true }
	requires := func(s *readinessv1alpha1.NodeReadinessRuleSpec) {
		s.Objects = []readinessv1alpha1.ObjectRequirement{{Name: "o", DaemonSet: &readinessv1alpha1.DaemonSetOnNode{Namespace: "monitoring", Name: "d"}}}
	}
	expression := func(e readinessv1alpha1.NodeSelectorRequirement) func(*readinessv1alpha1.NodeReadinessRuleSpec) {
		return func(s *readinessv1alpha1.NodeReadinessRuleSpec) {
			s.NodeSelector = readinessv1alpha1.NodeSelector{MatchExpressions: []readinessv1alpha1.NodeSelectorRequirement{e}}
		}
	}
	for _, tc := range []struct {
		name string
		rule *apiRule
		ds   *appsv1.DaemonSet
		want string // substring of the message; empty for no finding
	}{
		{"a declared reporter that does not tolerate the taint", rule("A"), daemon("x", declares("A")),
			"DaemonSet monitoring/d reports A, but its pods do not tolerate r.example.com/network:NoSchedule"},
		{"a declared reporter that tolerates everything", rule("A"), daemon("x", declares("A"), tolerates(everything)), ""},
		{"a declared reporter that tolerates another effect", rule("A"), daemon("x", declares("A"), tolerates(corev1.Toleration{Operator: "Exists", Effect: "NoExecute"})), "do not tolerate"},
		{"a declared reporter that tolerates the taint with another value", rule("A"), daemon("x", declares("A"), tolerates(corev1.Toleration{Key: key, Value: "other"})), "do not tolerate"},
		{"a reporter of another condition", rule("A"), daemon("x", declares("B, C")), ""},
		{"one type of several, with spaces", rule("A"), daemon("x", declares("B , A")), "reports A,"},
		{"a matching prefix", rule("fettle.dev/NetworkReady"), daemon("x", declares("fettle.dev/*")), "reports fettle.dev/NetworkReady"},
		{"a different prefix", rule("example.com/NetworkReady"), daemon("x", declares("fettle.dev/*")), ""},
		{"node-problem-detector is recognized by its image", rule("KernelDeadlock"), daemon("registry.k8s.io/node-problem-detector/node-problem-detector:v0.8.20"), "reports KernelDeadlock"},
		{"an image from a mirror with a port and a digest", rule("KernelDeadlock"), daemon("registry.example.com:5000/mirror/node-problem-detector@sha256:abc"), "reports KernelDeadlock"},
		{"the annotation overrides the known types", rule("KernelDeadlock"), daemon("node-problem-detector", declares("MaintenanceRequired")), ""},
		{"an empty annotation overrides the known types", rule("KernelDeadlock"), daemon("node-problem-detector", declares("")), ""},
		{"Calico's node image", rule("NetworkUnavailable"), daemon("docker.io/calico/node:v3.29.1"), "reports NetworkUnavailable"},
		{"an unrelated image with a similar name", rule("NetworkUnavailable"), daemon("docker.io/library/node:22"), ""},
		{"the upstream reporter's type comes from its environment", rule("falco.org/FalcoReady"),
			daemon("registry.k8s.io/node-readiness-controller/node-readiness-reporter:v0.5.0", func(ds *appsv1.DaemonSet) {
				ds.Spec.Template.Spec.Containers[1].Env = []corev1.EnvVar{{Name: "NODE_NAME", Value: "x"}, {Name: "CONDITION_TYPE", Value: "falco.org/FalcoReady"}}
			}), "reports falco.org/FalcoReady"},
		{"a required DaemonSet that does not tolerate the taint", with(rule(), requires), daemon("x"), "DaemonSet monitoring/d is required by the rule, but its pods do not tolerate"},
		{"a required DaemonSet that tolerates the taint", with(rule(), requires), daemon("x", tolerates(everything)), ""},
		{"NoExecute that is set as NoSchedule", with(rule("A"), noExecute), daemon("x", declares("A"), tolerates(corev1.Toleration{Operator: "Exists", Effect: "NoSchedule"})), ""},
		{"NoExecute with tolerationSeconds", with(rule("A"), evicts),
			daemon("x", declares("A"), tolerates(corev1.Toleration{Operator: "Exists", TolerationSeconds: new(int64(60))})), "its pods are evicted after 1m0s by r.example.com/network:NoExecute"},
		{"PreferNoSchedule blocks no pods", with(rule("A"), func(s *readinessv1alpha1.NodeReadinessRuleSpec) { s.Taint.Effect = "PreferNoSchedule" }), daemon("x", declares("A")), ""},
		{"a second taint that is not tolerated", with(rule("A"), func(s *readinessv1alpha1.NodeReadinessRuleSpec) {
			s.Taints = []readinessv1alpha1.TaintSpec{{Key: "r.example.com/other", Effect: "NoSchedule"}}
		}), daemon("x", declares("A"), tolerates(corev1.Toleration{Key: key, Operator: "Exists"})), "r.example.com/other:NoSchedule"},
		{"disjoint selectors with matchLabels", rule("A"), daemon("x", declares("A"), runsOn("pool", "gpus")), ""},
		{"identical selectors", rule("A"), daemon("x", declares("A"), runsOn("pool", "workers")), "do not tolerate"},
		{"selectors that may overlap", rule("A"), daemon("x", declares("A"), runsOn("kubernetes.io/os", "linux")), "do not tolerate"},
		{"disjoint selectors with In", with(rule("A"), expression(readinessv1alpha1.NodeSelectorRequirement{Key: "pool", Operator: "In", Values: []string{"a", "b"}})),
			daemon("x", declares("A"), runsOn("pool", "c")), ""},
		{"disjoint selectors with NotIn", with(rule("A"), expression(readinessv1alpha1.NodeSelectorRequirement{Key: "pool", Operator: "NotIn", Values: []string{"c"}})),
			daemon("x", declares("A"), runsOn("pool", "c")), ""},
		{"disjoint selectors with DoesNotExist", with(rule("A"), expression(readinessv1alpha1.NodeSelectorRequirement{Key: "pool", Operator: "DoesNotExist"})),
			daemon("x", declares("A"), runsOn("pool", "c")), ""},
		{"overlapping selectors with Exists", with(rule("A"), expression(readinessv1alpha1.NodeSelectorRequirement{Key: "pool", Operator: "Exists"})),
			daemon("x", declares("A"), runsOn("pool", "c")), "do not tolerate"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			trimmed, err := Trim(tc.ds)
			if err != nil {
				t.Fatal(err)
			}
			r := reportersOf(tolerations.WithoutComparison)
			r.set(trimmed)
			found, ok := r.Check(tc.rule)
			if ok != (tc.want != "") || !strings.Contains(found.Message, tc.want) {
				t.Errorf("unexpected result %v: %s", ok, found.Message)
			}
			if ok && found.Reason != readiness.ReasonTaintNotTolerated {
				t.Errorf("unexpected reason %s", found.Reason)
			}
		})
	}
}

func TestReportersRespectComparisonSupport(t *testing.T) {
	severity := with(rule("A"), func(s *readinessv1alpha1.NodeReadinessRuleSpec) { s.Taint.Value = "5" })
	ds := daemon("x", declares("A"), tolerates(corev1.Toleration{Key: key, Operator: "Lt", Value: "10"}))
	for comparison, found := range map[tolerations.Comparison]bool{tolerations.WithComparison: false, tolerations.WithoutComparison: true} {
		r := reportersOf(comparison)
		r.set(ds)
		if _, ok := r.Check(severity); ok != found {
			t.Errorf("comparison %v: unexpected result %v", comparison, ok)
		}
	}
}

// A status update of a DaemonSet must not trigger the callback.
func TestReportersNotifyOnlyOnRelevantChange(t *testing.T) {
	changes := 0
	r := NewReporters(tolerations.WithoutComparison, func() { changes++ })
	step := func(what string, want int, do func()) {
		t.Helper()
		changes = 0
		do()
		if changes != want {
			t.Errorf("%s: unexpected number of notifications: %d", what, changes)
		}
	}
	ds := daemon("x", declares("A"))
	step("DaemonSet added", 1, func() { r.set(ds) })
	step("status updated", 0, func() {
		again := ds.DeepCopy()
		again.ResourceVersion, again.Status.NumberReady = "2", 3
		r.set(again)
	})
	step("tolerations updated", 1, func() {
		again := ds.DeepCopy()
		tolerates(corev1.Toleration{Operator: "Exists"})(again)
		r.set(again)
	})
	step("DaemonSet deleted", 1, func() { r.forget(toolscache.DeletedFinalStateUnknown{Obj: ds}) })
	step("informer synced", 1, r.markSynced)
	if _, ok := r.Check(rule("A")); ok {
		t.Error("got a finding for a deleted DaemonSet")
	}
}

func TestManyReportersAreCounted(t *testing.T) {
	r := reportersOf(tolerations.WithoutComparison)
	for _, name := range []string{"f", "e", "d", "c", "b", "a"} {
		r.set(daemon("x", declares("A"), func(ds *appsv1.DaemonSet) { ds.Name = name }))
	}
	found, _ := r.Check(rule("A"))
	if !strings.HasPrefix(found.Message, "DaemonSet monitoring/a reports") || !strings.HasSuffix(found.Message, "; and 2 more") {
		t.Error(found.Message)
	}
}

// A controller that has just started must not clear a finding before its informer has synced.
func TestFindingIsKeptUntilSynced(t *testing.T) {
	previous := metav1.Condition{Type: readiness.ConditionReporterRepelled, Status: metav1.ConditionTrue, Reason: readiness.ReasonTaintNotTolerated, Message: "previous finding", ObservedGeneration: 1}
	warned, edited, fresh := rule("A"), rule("A"), rule("A")
	warned.Generation, edited.Generation = 1, 2
	warned.Status.Conditions, edited.Status.Conditions = []metav1.Condition{previous}, []metav1.Condition{previous}
	r := NewReporters(tolerations.WithoutComparison, func() {})
	r.set(daemon("x", declares("A"))) // more may follow
	if found, ok := r.Check(warned); !ok || found.Reason != previous.Reason || found.Message != previous.Message {
		t.Errorf("unexpected result %v: %+v", ok, found)
	}
	for what, rule := range map[string]*apiRule{"an edited rule": edited, "a rule without a previous finding": fresh} {
		if found, ok := r.Check(rule); ok {
			t.Errorf("%s: unexpected finding %+v", what, found)
		}
	}
	r.markSynced()
	for _, rule := range []*apiRule{warned, edited, fresh} {
		if found, ok := r.Check(rule); !ok || !strings.Contains(found.Message, "monitoring/d") {
			t.Errorf("unexpected result %v: %+v", ok, found)
		}
	}
	r.forget(daemon("x"))
	if _, ok := r.Check(warned); ok {
		t.Error("the finding remains after the DaemonSet was deleted")
	}
}
