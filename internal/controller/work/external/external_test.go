package external

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/must"
)

// maintenanceOf returns a Maintenance with one external step for each template.
func maintenanceOf(node string, templates ...string) *fettlev1alpha1.Maintenance {
	m := &fettlev1alpha1.Maintenance{Name: "m-" + node, UID: types.UID("uid-" + node), Spec: fettlev1alpha1.MaintenanceSpec{NodeName: node}}
	for _, name := range templates {
		m.Spec.Steps = append(m.Spec.Steps, fettlev1alpha1.MaintenanceStep{External: &fettlev1alpha1.ExternalStep{
			Template: fettlev1alpha1.ObjectReference{APIVersion: "example.com/v1", Kind: "FenceTemplate", Namespace: "default", Name: name},
		}})
	}
	return m
}

// fixture is a Requester with helpers that fail the test on an error.
type fixture struct{ Requester }

func (f fixture) ensure(t *testing.T, m *fettlev1alpha1.Maintenance, step int32) (maintenance.Request, *unstructured.Unstructured) {
	t.Helper()
	state, err := f.Ensure(t.Context(), m, step)
	must.NoError(t, err)
	request, _ := f.find(t.Context(), m, step) // nil if the kind is unusable
	return state, request
}

func (f fixture) patch(t *testing.T, request *unstructured.Unstructured, patch string) {
	t.Helper()
	must.NoError(t, f.Client.Patch(t.Context(), request, client.RawPatch(types.MergePatchType, []byte(patch))))
}

func (f fixture) report(t *testing.T, request *unstructured.Unstructured, conditionType, status string) {
	t.Helper()
	f.patch(t, request, fmt.Sprintf(`{"status":{"conditions":["malformed",{"type":%q,"status":%q,"message":"no BMC"}]}}`, conditionType, status))
}

func (f fixture) expectGone(t *testing.T, m *fettlev1alpha1.Maintenance, nodeDeleted, want bool) {
	t.Helper()
	gone, err := f.Remove(t.Context(), m, 0, nodeDeleted)
	must.NoError(t, err)
	if request, _ := f.find(t.Context(), m, 0); gone != want || (request == nil) != want {
		t.Errorf("Remove reports %t, want %t; the request is %v", gone, want, request)
	}
}

func TestRequester(t *testing.T) {
	plane := controlplane.ForTest(t, controlplane.Options{})
	must.NoError(t, plane.Apply(t.Context(), "testdata/crds.yaml"))
	must.NoError(t, plane.Apply(t.Context(), "testdata/templates.yaml"))
	c, err := client.New(plane.Config(), client.Options{})
	must.NoError(t, err)
	f := fixture{Requester{c}}

	t.Run("a request follows the contract and is created once", func(t *testing.T) {
		m := maintenanceOf("a", "single")
		_, first := f.ensure(t, m, 0)
		state, request := f.ensure(t, m, 0)
		got := fmt.Sprint(request.GetKind(), " ", request.GetName(), " ", request.Object["spec"], " ", request.GetAnnotations(), " ", request.GetOwnerReferences()[0].UID)
		if want := "Fence a map[agent:fence_ipmilan] map[remediation.medik8s.io/node-name:a remediation.medik8s.io/template-name:single] uid-a"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		if state.Failed || state.Succeeded || request.GetUID() != first.GetUID() {
			t.Errorf("state %+v, UIDs %s and %s", state, first.GetUID(), request.GetUID())
		}
	})
	t.Run("the remediator's result is reported, and only a success is not stopped", func(t *testing.T) {
		m := maintenanceOf("b", "multiple", "multiple")
		for step, result := range []string{"False", "True"} {
			_, request := f.ensure(t, m, int32(step))
			f.report(t, request, succeeded, result)
			must.NoError(t, f.Stop(t.Context(), m, int32(step), time.Now()))
			state, request := f.ensure(t, m, int32(step))
			failed, stopped := result == "False", request.GetAnnotations()[timedOutAnnotation] != ""
			if state.Failed != failed || state.Succeeded == failed || stopped != failed || failed && !strings.Contains(state.Message, "no BMC") {
				t.Errorf("Succeeded=%s: state %+v, stopped %t", result, state, stopped)
			}
		}
	})
	t.Run("the request of another requester is left alone", func(t *testing.T) {
		theirs, ours := maintenanceOf("c", "single"), maintenanceOf("c", "single")
		theirs.UID = "other"
		f.ensure(t, theirs, 0)
		if state, _ := f.ensure(t, ours, 0); state.Failed || !strings.Contains(state.Message, "already exists") {
			t.Errorf("got %+v", state)
		}
		f.expectGone(t, ours, false, true)
		if request, err := f.find(t.Context(), theirs, 0); request == nil {
			t.Errorf("the other request is gone: %v", err)
		}
	})
	t.Run("a request is gone only after the remediator's finalizer", func(t *testing.T) {
		m := maintenanceOf("d", "single")
		_, request := f.ensure(t, m, 0)
		f.patch(t, request, `{"metadata":{"finalizers":["example.com/untaint"]}}`)
		f.expectGone(t, m, false, false)
		f.patch(t, request, `{"metadata":{"finalizers":null}}`)
		f.expectGone(t, m, false, true)
	})
	t.Run("a request that replaces the machine outlives the Node", func(t *testing.T) {
		m := maintenanceOf("e", "single")
		_, request := f.ensure(t, m, 0)
		f.report(t, request, deletionExpected, "True")
		f.expectGone(t, m, true, false)
		f.report(t, request, succeeded, "True")
		f.expectGone(t, m, true, true)
	})
	t.Run("an unusable template fails the step and names the cause", func(t *testing.T) {
		for want, change := range map[string]func(*fettlev1alpha1.ObjectReference){
			"not found":              func(r *fettlev1alpha1.ObjectReference) { r.Name = "missing" },
			"spec.template.spec":     func(r *fettlev1alpha1.ObjectReference) { r.Name = "malformed" },
			"set template.namespace": func(r *fettlev1alpha1.ObjectReference) { r.Namespace = "" },
			"cannot use NoTemplate":  func(r *fettlev1alpha1.ObjectReference) { r.Kind = "NoTemplate" },
			"cannot use Fence":       func(r *fettlev1alpha1.ObjectReference) { r.APIVersion = "example.org/v1" },
		} {
			m := maintenanceOf("f", "single")
			change(&m.Spec.Steps[0].External.Template)
			if state, _ := f.ensure(t, m, 0); !state.Failed || !strings.Contains(state.Message, want) {
				t.Errorf("got %+v, want a failure with %q", state, want)
			}
			f.expectGone(t, m, false, true)
		}
	})
	t.Run("a missing permission names the label", func(t *testing.T) {
		config := plane.Config()
		config.Impersonate.UserName = "nobody"
		limited, err := client.New(config, client.Options{})
		must.NoError(t, err)
		if state, _ := (fixture{Requester{limited}}).ensure(t, maintenanceOf("g", "single"), 0); !state.Failed || !strings.Contains(state.Message, "aggregate-to-ext-remediation") {
			t.Errorf("got %+v", state)
		}
	})
}
