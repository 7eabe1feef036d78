package webhook

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

// cluster is a fake client that returns fixed objects or an error.
type cluster struct {
	client.Reader
	policies    []string
	works       []fettlev1alpha1.HostWork
	nodeWrights []nodewrightv1alpha1.NodeWright
	err         error
}

func (c cluster) Get(_ context.Context, key client.ObjectKey, _ client.Object, _ ...client.GetOption) error {
	if c.err != nil {
		return c.err
	}
	if slices.Contains(c.policies, key.Name) {
		return nil
	}
	return apierrors.NewNotFound(schema.GroupResource{Resource: "deploymentpolicies"}, key.Name)
}

func (c cluster) List(_ context.Context, list client.ObjectList, _ ...client.ListOption) error {
	switch list := list.(type) {
	case *fettlev1alpha1.HostWorkList:
		list.Items = c.works
	case *nodewrightv1alpha1.NodeWrightList:
		list.Items = c.nodeWrights
	}
	return c.err
}

func aNodeWright(changes ...func(*nodewrightv1alpha1.NodeWright)) *nodewrightv1alpha1.NodeWright {
	nw := &nodewrightv1alpha1.NodeWright{
		Name: "gpu",
		Spec: nodewrightv1alpha1.NodeWrightSpec{
			NodeSelectors: metav1.LabelSelector{MatchLabels: map[string]string{"gpu": "true"}},
			Packages: map[string]nodewrightv1alpha1.Package{
				"tuning": {Version: "1.2.3", Image: "x/tuning", Uninstall: &nodewrightv1alpha1.Uninstall{Enabled: true}},
			},
		},
	}
	for _, change := range changes {
		change(nw)
	}
	return nw
}

type nodeWrightChange = func(*nodewrightv1alpha1.NodeWright)

func withoutPackages(nw *nodewrightv1alpha1.NodeWright) { nw.Spec.Packages = nil }

func withPolicy(policy string) nodeWrightChange {
	return func(nw *nodewrightv1alpha1.NodeWright) { nw.Spec.DeploymentPolicy = policy }
}

func change(t *testing.T, operation admissionv1.Operation, was, is any) admission.Request {
	t.Helper()
	r := admission.Request{Operation: operation}
	for object, into := range map[any]*runtime.RawExtension{is: &r.Object, was: &r.OldObject} {
		if object == nil {
			continue
		}
		raw, err := json.Marshal(object)
		if err != nil {
			t.Fatal(err)
		}
		into.Raw = raw
	}
	return r
}

// startedWork returns the HostWork of a node that has started or finished a package.
func startedWork() fettlev1alpha1.HostWork {
	w := fettlev1alpha1.HostWork{}
	w.Status.Work = []fettlev1alpha1.WorkProgress{{NodeWright: "gpu", Packages: []fettlev1alpha1.PackageProgress{{Name: "tuning", Version: "1.2.3"}}}}
	return w
}

// plannedWork returns the HostWork of a node that has a plan but has reported no progress.
func plannedWork(desired, outcome string) fettlev1alpha1.HostWork {
	w := fettlev1alpha1.HostWork{}
	w.Spec.Work = []fettlev1alpha1.PlannedWork{{NodeWright: "gpu", Packages: []fettlev1alpha1.PlannedPackage{{Name: "tuning", Desired: desired}}, Admission: &fettlev1alpha1.Admission{ID: "a", Outcome: outcome}}}
	return w
}

func TestNodeWrightValidation(t *testing.T) {
	const gone = "spec.packages[tuning]: Forbidden"
	now := metav1.Now()
	invalid := func(nw *nodewrightv1alpha1.NodeWright) { nw.Spec.Priority = -1 }
	restartsPattern := func(nw *nodewrightv1alpha1.NodeWright) {
		p := nw.Spec.Packages["tuning"]
		p.Interrupt = &nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptService, Services: []string{"contianerd*"}}
		nw.Spec.Packages["tuning"] = p
	}
	for _, tc := range []struct {
		name    string
		was, is *nodewrightv1alpha1.NodeWright // was is nil for a create
		cluster cluster
		wantErr string // empty if the request is allowed
		warns   string
	}{
		{name: "valid create", is: aNodeWright()},
		{name: "invalid create", is: aNodeWright(invalid), wantErr: "spec.priority: Invalid value: -1"},
		{name: "create with a warning", is: aNodeWright(func(nw *nodewrightv1alpha1.NodeWright) { nw.Spec.NodeSelectors = metav1.LabelSelector{} }), warns: "every node of the cluster"},
		{name: "a pattern as a service", is: aNodeWright(restartsPattern), wantErr: "must be the name of one systemd unit", warns: "interrupted at once"},
		{name: "update of a stored pattern's NodeWright", was: aNodeWright(restartsPattern), is: aNodeWright(restartsPattern, func(nw *nodewrightv1alpha1.NodeWright) {
			nw.Spec.InterruptionBudget = &nodewrightv1alpha1.InterruptionBudget{Count: new(int32(1))}
		})},
		{name: "existing policy", is: aNodeWright(withPolicy("p")), cluster: cluster{policies: []string{"p"}}},
		{name: "missing policy", is: aNodeWright(withPolicy("p")), wantErr: `spec.deploymentPolicy: Not found: "p"`},
		{name: "policy deleted after creation", was: aNodeWright(withPolicy("p")), is: aNodeWright(withPolicy("p"), func(nw *nodewrightv1alpha1.NodeWright) { nw.Spec.Serial = true }), warns: "DeploymentPolicy p no longer exists"},
		{name: "update that fixes only some errors", was: aNodeWright(invalid, withPolicy("p")), is: aNodeWright(invalid)},
		{name: "update that adds an error", was: aNodeWright(invalid), is: aNodeWright(invalid, func(nw *nodewrightv1alpha1.NodeWright) { nw.Spec.Sequencing = "some" }), wantErr: "spec.sequencing"},
		{name: "removing a package that is not installed", was: aNodeWright(), is: aNodeWright(withoutPackages)},
		{name: "removing an installed package", was: aNodeWright(), is: aNodeWright(withoutPackages), cluster: cluster{works: []fettlev1alpha1.HostWork{{}, startedWork()}}, wantErr: gone},
		{name: "removing a package that was just planned", was: aNodeWright(), is: aNodeWright(withoutPackages), cluster: cluster{works: []fettlev1alpha1.HostWork{plannedWork("Applied", "")}}, wantErr: gone},
		{name: "removing an uninstalled package", was: aNodeWright(), is: aNodeWright(withoutPackages), cluster: cluster{works: []fettlev1alpha1.HostWork{plannedWork("Uninstalled", ""), plannedWork("Applied", "Withdrawn")}}},
		{name: "removing a package that another controller installed", was: aNodeWright(func(nw *nodewrightv1alpha1.NodeWright) {
			nw.Status.NodeState = map[string]nodewrightv1alpha1.NodeState{"n": {"tuning|1.2.3": {Name: "tuning"}}}
		}), is: aNodeWright(withoutPackages), wantErr: gone},
		{name: "canceling an uninstall", was: aNodeWright(func(nw *nodewrightv1alpha1.NodeWright) {
			p := nw.Spec.Packages["tuning"]
			p.Uninstall = &nodewrightv1alpha1.Uninstall{Enabled: true, Apply: true}
			nw.Spec.Packages["tuning"] = p
		}), is: aNodeWright(), warns: "uninstall.apply was reverted"},

		{name: "unchanged invalid spec while reads fail", was: aNodeWright(invalid, withPolicy("p")), is: aNodeWright(invalid, withPolicy("p"), func(nw *nodewrightv1alpha1.NodeWright) {
			nw.Annotations, nw.Finalizers = map[string]string{nodewrightv1alpha1.PauseAnnotation: "true"}, []string{"x"}
		}), cluster: cluster{err: errors.New("unreachable")}},
		{name: "update during deletion while reads fail", was: aNodeWright(), is: aNodeWright(withoutPackages, invalid, func(nw *nodewrightv1alpha1.NodeWright) { nw.DeletionTimestamp = &now }), cluster: cluster{err: errors.New("unreachable")}},
		{name: "reading the policy fails", is: aNodeWright(withPolicy("p")), cluster: cluster{err: errors.New("unreachable")}, wantErr: "get DeploymentPolicy p: unreachable"},
		{name: "listing HostWorks fails", was: aNodeWright(), is: aNodeWright(withoutPackages), cluster: cluster{err: errors.New("unreachable")}, wantErr: "list HostWorks: unreachable"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			operation, was := admissionv1.Create, any(nil)
			if tc.was != nil {
				operation, was = admissionv1.Update, tc.was
			}
			got := (&nodeWrightValidator{live: tc.cluster, cache: tc.cluster}).Handle(t.Context(), change(t, operation, was, tc.is))
			expectResponse(t, got, tc.wantErr, tc.warns)
		})
	}
}

func expectResponse(t *testing.T, got admission.Response, wantErr, warns string) {
	t.Helper()
	message := ""
	if got.Result != nil {
		message = got.Result.Message
	}
	if got.Allowed != (wantErr == "") || !strings.Contains(message, wantErr) {
		t.Errorf("allowed = %v with message: %s; want message %q", got.Allowed, message, wantErr)
	}
	if joined := strings.Join(got.Warnings, "; "); (joined == "") != (warns == "") || !strings.Contains(joined, warns) {
		t.Errorf("warnings %q, want %q", joined, warns)
	}
}

func TestDeploymentPolicyValidation(t *testing.T) {
	policy := func(count int32) *nodewrightv1alpha1.DeploymentPolicy {
		return &nodewrightv1alpha1.DeploymentPolicy{Name: "p", Spec: nodewrightv1alpha1.DeploymentPolicySpec{Default: nodewrightv1alpha1.PolicyDefault{
			Budget:   nodewrightv1alpha1.DeploymentBudget{Count: &count},
			Strategy: nodewrightv1alpha1.DeploymentStrategy{Fixed: &nodewrightv1alpha1.FixedStrategy{InitialBatch: 2}},
		}}}
	}
	labelled := policy(0)
	labelled.Labels = map[string]string{"a": "b"}
	used := cluster{nodeWrights: []nodewrightv1alpha1.NodeWright{*aNodeWright(withPolicy("p"))}}
	for _, tc := range []struct {
		name      string
		operation admissionv1.Operation
		was, is   any
		cluster   cluster
		wantErr   string
		warns     string
	}{
		{name: "valid create", operation: admissionv1.Create, is: policy(2)},
		{name: "invalid create", operation: admissionv1.Create, is: policy(0), wantErr: "spec.default.budget.count: Invalid value: 0", warns: "initialBatch is 2, but the budget is 0"},
		{name: "batch size above the budget", operation: admissionv1.Create, is: policy(1), warns: "no batch will have more than 1 nodes"},
		{name: "update that adds an error", operation: admissionv1.Update, was: policy(2), is: policy(-1), wantErr: "spec.default.budget.count", warns: "initialBatch"},
		{name: "adding a label to an invalid policy", operation: admissionv1.Update, was: policy(0), is: labelled},
		{name: "deleting an unused policy", operation: admissionv1.Delete, was: policy(2)},
		{name: "deleting a policy in use", operation: admissionv1.Delete, was: policy(2), cluster: used, wantErr: "the policy is in use by NodeWright gpu"},
		{name: "deleting while listing NodeWrights fails", operation: admissionv1.Delete, was: policy(2), cluster: cluster{err: errors.New("unreachable")}, warns: "cannot determine whether the DeploymentPolicy is in use: unreachable"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			request := change(t, tc.operation, tc.was, tc.is)
			request.Name = "p"
			expectResponse(t, (&policyValidator{live: tc.cluster}).Handle(t.Context(), request), tc.wantErr, tc.warns)
		})
	}
}

// Input that cannot be decoded is rejected and does not cause a panic.
func TestMalformedObjectIsRejected(t *testing.T) {
	for _, handler := range []admission.Handler{&nodeWrightValidator{}, &policyValidator{}} {
		for _, raw := range []string{"", "{", `{"spec":1}`} {
			r := requestFor(raw)
			r.Operation = admissionv1.Create
			if got := handler.Handle(t.Context(), r); got.Allowed {
				t.Errorf("%T allowed %q", handler, raw)
			}
		}
	}
}
