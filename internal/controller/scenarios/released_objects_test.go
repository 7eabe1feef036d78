package scenarios

import (
	"maps"
	"os"
	"reflect"
	"slices"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/record"
	"github.com/fettle-dev/fettle/test/must"
)

// readStored decodes objects that a controller has written, and fails if that loses or changes a field.
func readStored(t *testing.T, file string, into client.ObjectList) {
	t.Helper()
	stored, err := os.ReadFile("testdata/" + file)
	must.NoError(t, err)
	stored = withoutRemovedFields(t, stored)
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

// removedFields are the only ones that a stored object may lose, by their parent. CHANGELOG.md has their replacements.
var removedFields = map[string][]string{
	"spec": {"urgencyByClass"}, "disruption": {"soundNodesOnly"}, "limits": {"storm", "haltAfterFailures", "maxQuarantined"},
	"status": {"overBudget"}, "rules": {"stormEnds"},
}

// withoutRemovedFields converts YAML to JSON as the API server would prune it.
func withoutRemovedFields(t *testing.T, text []byte) []byte {
	t.Helper()
	var prune func(parent string, value any)
	prune = func(parent string, value any) {
		switch value := value.(type) {
		case []any:
			for _, item := range value {
				prune(parent, item)
			}
		case map[string]any:
			maps.DeleteFunc(value, func(key string, _ any) bool { return slices.Contains(removedFields[parent], key) })
			for key, field := range value {
				prune(key, field)
			}
		}
	}
	var document any
	must.NoError(t, yaml.Unmarshal(text, &document))
	prune("", document)
	return []byte(record.Encode(document))
}

func TestReleasedRequestsOpenWhole(t *testing.T) {
	t.Parallel()
	readStored(t, "05541c18/maintenances.yaml", &fettlev1alpha1.MaintenanceList{})
	readStored(t, "05541c18/operations.yaml", &fettlev1alpha1.OperationList{})
	readStored(t, "05541c18/repairpolicies.yaml", &fettlev1alpha1.RepairPolicyList{})
}
