package webhook

import (
	"context"
	"encoding/json"
	"errors"
	"testing"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/taints"
)

// rules is a fake cache that returns rules or an error.
type rules struct {
	client.Reader
	items []readinessv1alpha1.NodeReadinessRule
	err   error
}

func (r rules) List(_ context.Context, list client.ObjectList, _ ...client.ListOption) error {
	list.(*readinessv1alpha1.NodeReadinessRuleList).Items = r.items
	return r.err
}

func aRule(name string, changes ...func(*readinessv1alpha1.NodeReadinessRule)) readinessv1alpha1.NodeReadinessRule {
	r := readinessv1alpha1.NodeReadinessRule{
		Name: name, UID: types.UID("uid-" + name),
		Spec: readinessv1alpha1.NodeReadinessRuleSpec{
			NodeSelector:  readinessv1alpha1.NodeSelector{MatchLabels: map[string]readinessv1alpha1.LabelValue{"pool": "a"}},
			Taint:         readinessv1alpha1.TaintSpec{Key: "r.example.com/" + name, Value: "pending", Effect: "NoSchedule"},
			TaintNewNodes: true,
		},
	}
	for _, change := range changes {
		change(&r)
	}
	return r
}

func requestFor(raw string) admission.Request {
	return admission.Request{Object: runtime.RawExtension{Raw: []byte(raw)}}
}

// applyResponse returns the Node after applying the response's patches, as the API server would.
func applyResponse(t *testing.T, raw string, response admission.Response) *corev1.Node {
	t.Helper()
	text := []byte(raw)
	if len(response.Patches) > 0 {
		encoded, err := json.Marshal(response.Patches)
		if err != nil {
			t.Fatal(err)
		}
		patch, err := jsonpatch.DecodePatch(encoded)
		if err != nil {
			t.Fatal(err)
		}
		if text, err = patch.Apply(text); err != nil {
			t.Fatalf("%v: %s", err, encoded)
		}
	}
	node := &corev1.Node{}
	if err := json.Unmarshal(text, node); err != nil {
		t.Fatal(err)
	}
	return node
}

func TestTaintsNodesWithAnyJSONShape(t *testing.T) {
	webhook := &nodeTainter{cache: rules{items: []readinessv1alpha1.NodeReadinessRule{aRule("x")}}}
	for what, raw := range map[string]string{
		"no taints, no annotations":        `{"metadata":{"name":"n","labels":{"pool":"a"}},"spec":{}}`,
		"null taints":                      `{"metadata":{"name":"n","labels":{"pool":"a"},"annotations":null},"spec":{"taints":null}}`,
		"empty taints":                     `{"metadata":{"name":"n","labels":{"pool":"a"},"annotations":{}},"spec":{"taints":[]}}`,
		"taints and annotations":           `{"metadata":{"name":"n","labels":{"pool":"a"},"annotations":{"a/b":"c"}},"spec":{"taints":[{"key":"k","effect":"NoSchedule"}]}}`,
		"an invalid existing taint record": `{"metadata":{"name":"n","labels":{"pool":"a"},"annotations":{"fettle.dev/taints":"x"}},"spec":{}}`,
	} {
		t.Run(what, func(t *testing.T) {
			response := webhook.Handle(t.Context(), requestFor(raw))
			n, before := applyResponse(t, raw, response), applyResponse(t, raw, admission.Allowed(""))
			added := len(n.Spec.Taints) - len(before.Spec.Taints)
			if !response.Allowed || added != 1 || n.Spec.Taints[added-1+len(before.Spec.Taints)].Key != "r.example.com/x" {
				t.Errorf("allowed = %v, taints = %v; want allowed with one added taint", response.Allowed, n.Spec.Taints)
			}
			if !taints.ReadRecord(n).HasOwner("uid-x") {
				t.Errorf("the taint record is missing from annotations %v", n.Annotations)
			}
			for key, value := range before.Annotations {
				if key != taints.RecordAnnotation && n.Annotations[key] != value {
					t.Errorf("annotation %s was lost", key)
				}
			}
		})
	}
}

func TestInactiveRulesAddNoTaints(t *testing.T) {
	now := metav1.Now()
	type rule = readinessv1alpha1.NodeReadinessRule
	webhook := &nodeTainter{cache: rules{items: []rule{
		aRule("plain", func(r *rule) { r.Spec.TaintNewNodes = false }),
		aRule("deleting", func(r *rule) { r.DeletionTimestamp = &now }),
		aRule("dry", func(r *rule) { r.Spec.DryRun = true }),
		aRule("yielding", func(r *rule) {
			r.Status.Conditions = []metav1.Condition{{Type: "Ready", Status: "False", Reason: "ForeignController"}}
		}),
		aRule("suspended", func(r *rule) { r.Spec.Suspend = true }),
		aRule("unparsable", func(r *rule) {
			r.Spec.NodeSelector.MatchExpressions = []readinessv1alpha1.NodeSelectorRequirement{{Key: "pool", Operator: "Near"}}
		}),
	}}}
	response := webhook.Handle(t.Context(), requestFor(`{"metadata":{"name":"n","labels":{"pool":"a"}},"spec":{}}`))
	if !response.Allowed || len(response.Patches) > 0 || len(response.Warnings) > 0 {
		t.Errorf("got %+v, want allowed without patches or warnings", response)
	}
}

func TestNodeCreationIsNeverDenied(t *testing.T) {
	node := `{"metadata":{"name":"n","labels":{"pool":"a"}},"spec":{}}`
	for what, tc := range map[string]struct {
		raw   string
		rules rules
	}{
		"malformed JSON":            {raw: `{"metadata":`},
		"empty object":              {},
		"a field of the wrong type": {raw: `{"spec":{"taints":"none"}}`},
		"listing rules fails":       {raw: node, rules: rules{err: errors.New("the cache is not synced")}},
		"the cache is stopping":     {raw: node, rules: rules{err: context.Canceled}},
	} {
		response := (&nodeTainter{cache: tc.rules}).Handle(t.Context(), requestFor(tc.raw))
		if !response.Allowed || len(response.Patches) > 0 || len(response.Warnings) != 1 {
			t.Errorf("%s: %+v", what, response)
		}
	}
}
