package scenarios

import (
	"os"
	"reflect"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/must"
)

// readStored decodes objects that a controller has written, and fails if that loses or changes a field.
func readStored(t *testing.T, file string, into client.ObjectList) {
	t.Helper()
	stored, err := os.ReadFile("testdata/" + file)
	must.NoError(t, err)
	must.NoError(t, yaml.UnmarshalStrict(stored, into))
	encoded, err := yaml.Marshal(into)
	must.NoError(t, err)
	var want, got struct{ Items []any }
	must.NoError(t, yaml.Unmarshal(stored, &want))
	must.NoError(t, yaml.Unmarshal(encoded, &got))
	if len(want.Items) == 0 || !reflect.DeepEqual(got, want) {
		t.Fatalf("%s opens as:\n%s", file, encoded)
	}
}

func TestReleasedRequestsOpenWhole(t *testing.T) {
	t.Parallel()
	readStored(t, "05541c18/maintenances.yaml", &fettlev1alpha1.MaintenanceList{})
	readStored(t, "05541c18/operations.yaml", &fettlev1alpha1.OperationList{})
	readStored(t, "05541c18/repairpolicies.yaml", &fettlev1alpha1.RepairPolicyList{})
}
