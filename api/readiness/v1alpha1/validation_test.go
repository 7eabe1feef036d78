package v1alpha1_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/test/controlplane"
)

type rule = v1alpha1.NodeReadinessRule

// valid returns a rule that the API server accepts.
func valid() *rule {
	return &rule{
		GenerateName: "rule-",
		Spec: v1alpha1.NodeReadinessRuleSpec{
			Conditions:      []v1alpha1.ConditionRequirement{{Type: "example.com/Network", RequiredStatus: "True"}},
			EnforcementMode: v1alpha1.EnforcementModeContinuous,
			Taint:           v1alpha1.TaintSpec{Key: "readiness.k8s.io/network", Effect: "NoSchedule"},
			NodeSelector:    v1alpha1.NodeSelector{MatchLabels: map[string]v1alpha1.LabelValue{"pool": "workers"}},
		},
	}
}

func key(k string) func(*rule) { return func(r *rule) { r.Spec.Taint.Key = k } }
func labelled(k string, v v1alpha1.LabelValue) func(*rule) {
	return func(r *rule) { r.Spec.NodeSelector.MatchLabels = map[string]v1alpha1.LabelValue{k: v} }
}
func expression(k string, operator metav1.LabelSelectorOperator, values ...string) func(*rule) {
	return func(r *rule) {
		r.Spec.NodeSelector = v1alpha1.NodeSelector{MatchExpressions: []v1alpha1.NodeSelectorRequirement{{Key: k, Operator: operator, Values: values}}}
	}
}
func conditions(n int) func(*rule) {
	return func(r *rule) {
		r.Spec.Conditions = nil
		for i := range n {
			r.Spec.Conditions = append(r.Spec.Conditions, v1alpha1.ConditionRequirement{Type: fmt.Sprintf("example.com/%d", i), RequiredStatus: "True"})
		}
	}
}
func objects(required ...v1alpha1.ObjectRequirement) func(*rule) {
	return func(r *rule) { r.Spec.Objects = required }
}

var allocatable = v1alpha1.ObjectRequirement{Name: "gpu", Allocatable: &v1alpha1.AllocatableResource{Resource: "nvidia.com/gpu", AtLeast: resource.MustParse("1")}}

func extraTaint(key string, effect corev1.TaintEffect) func(*rule) {
	return func(r *rule) { r.Spec.Taints = []v1alpha1.TaintSpec{{Key: key, Effect: effect}} }
}
func maxTainted(by intstr.IntOrString) func(*rule) { return func(r *rule) { r.Spec.MaxTainted = &by } }
func duration(text string) *metav1.Duration {
	d, err := time.ParseDuration(text)
	if err != nil {
		panic(err)
	}
	return &metav1.Duration{Duration: d}
}
func maxAge(after string) func(*rule) {
	return func(r *rule) { r.Spec.Conditions[0].MaxAge = duration(after) }
}
func withHold(adding, removing string) func(*rule) {
	return func(r *rule) {
		r.Spec.Conditions[0].For = &v1alpha1.Hold{Adding: duration(adding), Removing: duration(removing)}
	}
}
func bootstrapOnly(r *rule) { r.Spec.EnforcementMode = v1alpha1.EnforcementModeBootstrapOnly }

// TestSchema tests the schema and its CEL rules in a real API server. No other component rejects a rule.
func TestSchema(t *testing.T) {
	c := newClient(t)
	for _, tc := range []struct {
		name    string
		change  func(*rule)
		wantErr string // substring of the error; empty if the rule is valid
	}{
		{name: "a valid rule", change: func(*rule) {}},
		{name: "a custom taint prefix", change: key("readiness.example.com/network-unavailable")},
		{name: "a startup taint of the cluster autoscaler", change: key("startup-taint.cluster-autoscaler.kubernetes.io/network")},
		{name: "a taint key without a prefix", change: key("network"), wantErr: "exactly one '/' separator"},
		{name: "a taint key with two slashes", change: key("readiness.k8s.io/a/b"), wantErr: "exactly one '/' separator"},
		{name: "an empty name part", change: key("readiness.k8s.io/"), wantErr: "1-63 characters"},
		{name: "a name part of 63 characters", change: key("readiness.k8s.io/" + strings.Repeat("a", 63))},
		{name: "a name part of 64 characters", change: key("readiness.k8s.io/" + strings.Repeat("a", 64)), wantErr: "1-63 characters"},
		{name: "a name part with a space", change: key("readiness.k8s.io/a b"), wantErr: "must consist of alphanumeric characters"},
		{name: "a name part that ends in a dash", change: key("readiness.k8s.io/a-"), wantErr: "must start and end with an alphanumeric character"},
		{name: "a prefix with capitals", change: key("Readiness.k8s.io/a"), wantErr: "must be a DNS subdomain"},
		{name: "an empty prefix", change: key("/a"), wantErr: "must be a DNS subdomain"},
		{name: "a built-in taint", change: key("node.kubernetes.io/not-ready"), wantErr: "belong to Kubernetes"},
		{name: "a node role taint", change: key("node-role.kubernetes.io/control-plane"), wantErr: "belong to Kubernetes"},
		{name: "a cloud provider taint", change: key("node.cloudprovider.kubernetes.io/uninitialized"), wantErr: "belong to Kubernetes"},
		{name: "an unknown effect", change: func(r *rule) { r.Spec.Taint.Effect = "NoEntry" }, wantErr: `supported values: "NoSchedule", "PreferNoSchedule", "NoExecute"`},
		{name: "an invalid taint value", change: func(r *rule) { r.Spec.Taint.Value = "a b" }, wantErr: "spec.taint.value"},
		{name: "a taint value of 64 characters", change: func(r *rule) { r.Spec.Taint.Value = strings.Repeat("a", 64) }, wantErr: "may not be more than 63 bytes"},
		{name: "bootstrap-only", change: bootstrapOnly},
		{name: "bootstrap-only with allOf", change: func(r *rule) { bootstrapOnly(r); r.Spec.ConditionPolicy = "allOf" }},
		{name: "bootstrap-only with anyOf", change: func(r *rule) { bootstrapOnly(r); r.Spec.ConditionPolicy = "anyOf" }, wantErr: "conditionPolicy anyOf cannot be used with enforcementMode bootstrap-only"},
		{name: "bootstrap-only with a default", change: func(r *rule) { bootstrapOnly(r); r.Spec.Conditions[0].DefaultStatus = "True" }, wantErr: "defaultStatus cannot be used with enforcementMode bootstrap-only"},
		{name: "an unknown mode", change: func(r *rule) { r.Spec.EnforcementMode = "always" }, wantErr: `supported values: "bootstrap-only", "continuous"`},
		{name: "no mode", change: func(r *rule) { r.Spec.EnforcementMode = "" }, wantErr: "spec.enforcementMode"},
		{name: "no conditions", change: conditions(0), wantErr: "spec.conditions"},
		{name: "32 conditions", change: conditions(32)},
		{name: "objects in place of conditions", change: func(r *rule) { conditions(0)(r); objects(allocatable)(r) }},
		{name: "objects in place of conditions, bootstrap-only", change: func(r *rule) { bootstrapOnly(r); conditions(0)(r); objects(allocatable)(r) }},
		{name: "an object requirement with no type set", change: objects(v1alpha1.ObjectRequirement{Name: "a"}), wantErr: "exactly one of daemonSet, object and allocatable"},
		{name: "an object requirement with two types set", change: objects(v1alpha1.ObjectRequirement{Name: "a", Allocatable: allocatable.Allocatable, DaemonSet: &v1alpha1.DaemonSetOnNode{Namespace: "a", Name: "b"}}),
			wantErr: "exactly one of daemonSet, object and allocatable"},
		{name: "a duplicate object name", change: objects(allocatable, allocatable), wantErr: "Duplicate value"},
		{name: "an additional taint", change: extraTaint("startup.example.com/a", "NoSchedule")},
		{name: "an additional taint with the same key and a different effect", change: extraTaint("readiness.k8s.io/network", "NoExecute")},
		{name: "a duplicate taint", change: extraTaint("readiness.k8s.io/network", "NoSchedule"), wantErr: "taints must not repeat the key and effect of taint"},
		{name: "an additional built-in taint", change: extraTaint("node.kubernetes.io/not-ready", "NoSchedule"), wantErr: "belong to Kubernetes"},
		{name: "maxTainted as a number", change: maxTainted(intstr.FromInt32(0))},
		{name: "maxTainted as a percentage", change: maxTainted(intstr.FromString("100%"))},
		{name: "negative maxTainted", change: maxTainted(intstr.FromInt32(-1)), wantErr: "maxTainted must be a number, 0 or more, or a percentage like 10%"},
		{name: "maxTainted above 100 percent", change: maxTainted(intstr.FromString("101%")), wantErr: "maxTainted must be"},
		{name: "maxTainted as a quoted number", change: maxTainted(intstr.FromString("10")), wantErr: "maxTainted must be"},
		{name: "valid maxAge", change: maxAge("90s")},
		{name: "maxAge below one second", change: maxAge("900ms"), wantErr: "maxAge must be at least 1s"},
		{name: "valid delays in for", change: withHold("1m", "0s")},
		{name: "negative for.adding", change: withHold("-1s", "0s"), wantErr: "adding must not be negative"},
		{name: "negative for.removing", change: withHold("0s", "-1s"), wantErr: "removing must not be negative"},
		{name: "bootstrap-only with regateOnReboot", change: func(r *rule) { bootstrapOnly(r); r.Spec.RegateOnReboot = true }},
		{name: "continuous with regateOnReboot", change: func(r *rule) { r.Spec.RegateOnReboot = true }},
		{name: "continuous with regateOnReboot and allowEviction", change: func(r *rule) { r.Spec.RegateOnReboot, r.Spec.AllowEviction = true, true }, wantErr: "cannot have both regateOnReboot and allowEviction"},
		{name: "boolean options", change: func(r *rule) { r.Spec.AllowEviction, r.Spec.Suspend, r.Spec.TaintNewNodes = true, true, true }},
		{name: "33 conditions", change: conditions(33), wantErr: "must have at most 32 items"},
		{name: "a duplicate condition type", change: func(r *rule) { r.Spec.Conditions = append(r.Spec.Conditions, r.Spec.Conditions[0]) }, wantErr: "Duplicate value"},
		{name: "an unknown status", change: func(r *rule) { r.Spec.Conditions[0].RequiredStatus = "Maybe" }, wantErr: `supported values: "True", "False", "Unknown"`},
		{name: "an empty selector", change: func(r *rule) { r.Spec.NodeSelector = v1alpha1.NodeSelector{} }, wantErr: "nodeSelector must not be empty"},
		{name: "a selector for every node", change: expression("kubernetes.io/hostname", "Exists")},
		{name: "In without values", change: expression("pool", "In"), wantErr: "values must be given with operators In and NotIn"},
		{name: "Exists with values", change: expression("pool", "Exists", "a"), wantErr: "values must be given with operators In and NotIn"},
		{name: "an unknown operator", change: expression("pool", "Near"), wantErr: `supported values: "In", "NotIn", "Exists", "DoesNotExist"`},
		{name: "an invalid expression key", change: expression("a b", "Exists"), wantErr: "matchExpressions[0].key"},
		{name: "an invalid expression value", change: expression("pool", "In", "a b"), wantErr: "matchExpressions[0].values[0]"},
		{name: "an invalid label key", change: labelled("a b", "c"), wantErr: "keys of matchLabels must be label keys"},
		{name: "an invalid label value", change: labelled("a", "b c"), wantErr: "spec.nodeSelector.matchLabels.a"},
		{name: "a label with a prefix and without a value", change: labelled("node-role.kubernetes.io/worker", "")},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r := valid()
			tc.change(r)
			err := c.Create(t.Context(), r)
			switch {
			case tc.wantErr == "" && err != nil:
				t.Errorf("got error %v, want none", err)
			case tc.wantErr != "" && err == nil:
				t.Errorf("got no error, want %q", tc.wantErr)
			case tc.wantErr != "" && !strings.Contains(err.Error(), tc.wantErr):
				t.Errorf("want error containing %q, got %v", tc.wantErr, err)
			}
		})
	}
	t.Run("a rule may be edited", func(t *testing.T) {
		r := valid()
		if err := c.Create(t.Context(), r); err != nil {
			t.Fatal(err)
		}
		key("other.example.com/storage")(r)
		r.Spec.Taint.Value, r.Spec.Taint.Effect = "x", corev1.TaintEffectNoExecute
		bootstrapOnly(r)
		labelled("pool", "other")(r)
		conditions(3)(r)
		if err := c.Update(t.Context(), r); err != nil {
			t.Error(err)
		}
	})
	t.Run("rules can be selected by mode, taint key and dryRun", func(t *testing.T) {
		r := valid()
		key("selectable.example.com/a")(r)
		if err := c.Create(t.Context(), r); err != nil {
			t.Fatal(err)
		}
		var found v1alpha1.NodeReadinessRuleList
		fields := client.MatchingFields{"spec.taint.key": "selectable.example.com/a", "spec.enforcementMode": "continuous", "spec.dryRun": "false"}
		if err := c.List(t.Context(), &found, fields); err != nil || len(found.Items) != 1 || found.Items[0].Name != r.Name {
			t.Errorf("found %d rules, %v", len(found.Items), err)
		}
	})
}

func newClient(t *testing.T) client.Client {
	cp := controlplane.ForTest(t, controlplane.Options{})
	if err := cp.Apply(t.Context(), "../../../deploy/crds"); err != nil {
		t.Fatal(err)
	}
	scheme := runtime.NewScheme()
	if err := v1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	c, err := client.New(cp.Config(), client.Options{Scheme: scheme})
	if err != nil {
		t.Fatal(err)
	}
	return c
}
