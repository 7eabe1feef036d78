package manifest_test

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	k8syaml "k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/yaml"

	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/nodewright/manifest"
)

// fromServer is the output of kubectl get -o yaml --show-managed-fields.
const fromServer = head + `metadata:
  annotations:
    kubectl.kubernetes.io/last-applied-configuration: |
      {"apiVersion":"nodewright.nvidia.com/v1alpha1"}
  creationTimestamp: "2030-01-01T00:00:00Z"
  finalizers: [nodewright.nvidia.com/nodewright]
  generation: 2
  managedFields:
  - {apiVersion: v1alpha1, fieldsType: FieldsV1, fieldsV1: {"f:spec": {.: {}}}, manager: kubectl, operation: Update, time: 2030-01-01T00:00:00Z}
  name: a
  resourceVersion: "7"
  uid: 0b1f8a52-6a0d-4d1c-9f5e-5d1c2a3e7f10
spec: {priority: 200, sequencing: node, serial: false, nodeSelectors: {}}
status: {status: complete}
`

func TestDecodeMatchesKubectl(t *testing.T) {
	for name, content := range map[string]string{
		"a merged package":       named + "spec:\n  packages:\n    one: &base {image: x, version: 1.0.0, configMap: {a: b}}\n    two:\n      <<: *base\n      version: 2.0.0\n",
		"a merge key last":       named + "spec:\n  packages:\n    one: &base {image: x, version: 1.0.0}\n    two: {version: 2.0.0, <<: *base}\n",
		"tags":                   tuning("      configMap: {a: !!str 1, b: !!binary aGk=, c: !mine x}"),
		"booleans":               named + "spec: {serial: yes, runtimeRequired: On}\n",
		"an octal number":        named + "spec: {priority: 010}\n",
		"other numbers":          named + "spec: {priority: 1e3, interruptionBudget: {count: 0x10}}\n",
		"quantities":             tuning("      resources: {cpuRequest: 010, cpuLimit: 0x10, memoryRequest: 2_000_000, memoryLimit: 1e9}"),
		"numbers as keys":        tuning("      configMap: {1: a, 010: b, 1.50: c, true: d}"),
		"dates":                  tuning("      env: [{name: A, value: 2030-01-01}]"),
		"empty fields":           tuning("      containerSHA:", "      env: [{name: A, value: }]", "      interrupt: ~"),
		"no final newline":       strings.TrimSuffix(tuning("      configMap:", "        a.sh: |", "          true"), "\n"),
		"CRLF in a script":       strings.ReplaceAll(tuning("      configMap:", "        a.sh: |", "          true"), "\n", "\r\n"),
		"an object of a cluster": fromServer,
	} {
		t.Run(name, func(t *testing.T) {
			var converted json.RawMessage
			var want v1alpha1.NodeWright
			if err := k8syaml.NewYAMLOrJSONDecoder(strings.NewReader(content), 4096).Decode(&converted); err != nil {
				t.Fatal(err)
			}
			if err := json.Unmarshal(converted, &want); err != nil {
				t.Fatal(err)
			}
			for _, decode := range []func(string, []byte) (manifest.Content, error){manifest.Decode, manifest.DecodeForCluster} {
				for _, form := range []string{content, "\ufeff" + string(converted)} {
					got, err := decode("f", []byte(form))
					if err != nil {
						t.Fatal(err)
					}
					assertSameSpec(t, got.Objects[0], &want)
				}
			}
		})
	}
}

func TestSurprisingReadingsAreReported(t *testing.T) {
	for name, tc := range map[string]struct{ content, onHost, inCluster string }{
		"a merge key that overrides":   {tuning("      <<: {version: 2.0.0}"), "f.yaml:7: version is overridden by the merge key on line 9", "f.yaml:7: version is overridden"},
		"a key without a value":        {tuning("      configMap: {a: }"), "f.yaml:9: spec.packages[tuning].configMap[a] has no value and is ignored", "has no value and is ignored"},
		"a key that is a boolean":      {tuning("      configMap: {on: a}"), `which kubectl reads as "true"`, `which kubectl reads as "true"`},
		"a value that is a boolean":    {tuning("      configMap: {a: on}"), "", "f.yaml:9: spec.packages[tuning].configMap[a]: must be a string, but kubectl reads a boolean"},
		"an error in an alias":         {tuning("      configMap: {a: &v soon}", "      stageTimeout: *v"), "f.yaml:10: spec.packages[tuning].stageTimeout: cannot be parsed", "f.yaml:10: "},
		"a huge exponent":              {tuning("      resources: {cpuLimit: 1e-999999999}"), "cpuLimit: is out of range", "cpuLimit: is out of range"},
		"a mistyped group":             {"apiVersion: nodewright.nvidia.io/v1alpha1\nkind: NodeWright\n", "(allowed: apiVersion", "(allowed: apiVersion"},
		"the address of a cluster":     {tuning("      env:", "      - {name: A, value: 'https://$(KUBERNETES_SERVICE_HOST)'}"), "f.yaml:10: spec.packages[tuning].env[0].value uses $(KUBERNETES_SERVICE_HOST), which has no value", "nodeSelectors is empty"},
		"a defined or escaped address": {tuning("      env:", "      - {name: KUBERNETES_SERVICE_HOST, value: a}", "      - {name: A, value: '$(KUBERNETES_SERVICE_HOST) $$(KUBERNETES_SERVICE_PORT)'}"), "", "nodeSelectors is empty"},
	} {
		report := func(c manifest.Content, err error) string {
			if err != nil {
				return err.Error()
			}
			return strings.Join(c.Warnings, "\n")
		}
		if got := report(manifest.Decode("f.yaml", []byte(tc.content))); !strings.Contains(got, tc.onHost) || tc.onHost == "" && got != "" {
			t.Errorf("%s on a host: got %q, want %q", name, got, tc.onHost)
		}
		if got := report(manifest.DecodeForCluster("f.yaml", []byte(tc.content))); !strings.Contains(got, tc.inCluster) || strings.Contains(got, "KUBERNETES") {
			t.Errorf("%s in a cluster: got %q, want %q", name, got, tc.inCluster)
		}
	}
}

// A NodeWright that is too large for its CRD is an error only for a cluster.
func TestCountLimitsMatchTheCRD(t *testing.T) {
	content, err := os.ReadFile("../../../deploy/nodewright/nodewright.nvidia.com_nodewrights.yaml")
	if err != nil {
		t.Fatal(err)
	}
	type schema struct {
		Properties              map[string]*schema
		AdditionalProperties    *schema
		MaxItems, MaxProperties int
	}
	var crd struct {
		Spec struct {
			Versions []struct {
				Schema struct{ OpenAPIV3Schema schema }
			}
		}
	}
	if err := yaml.Unmarshal(content, &crd); err != nil {
		t.Fatal(err)
	}
	packages := crd.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["spec"].Properties["packages"]
	fields := packages.AdditionalProperties.Properties
	for _, tc := range []struct {
		start, entry string
		limit        int
	}{
		{named + "spec:\n  packages:\n", "    p%dp: {image: x, version: 1.0.0}\n", packages.MaxProperties},
		{tuning("      configMap:"), "        k%d: a\n", fields["configMap"].MaxProperties},
		{tuning("      env:"), "      - {name: V%d}\n", fields["env"].MaxItems},
		{tuning("      interrupt:", "        type: service", "        services:"), "        - s%d\n", fields["interrupt"].Properties["services"].MaxItems},
	} {
		file := tc.start
		for i := range tc.limit {
			file += fmt.Sprintf(tc.entry, i)
		}
		if _, err := manifest.DecodeForCluster("f.yaml", []byte(file)); err != nil {
			t.Errorf("at the limit: %v", err)
		}
		file += fmt.Sprintf(tc.entry, tc.limit)
		if _, err := manifest.DecodeForCluster("f.yaml", []byte(file)); err == nil || !strings.Contains(err.Error(), fmt.Sprintf("at most %d in a cluster", tc.limit)) {
			t.Errorf("%q above the limit: %v", tc.entry, err)
		}
		if _, err := manifest.Decode("f.yaml", []byte(file)); err != nil {
			t.Errorf("on a host: %v", err)
		}
	}
}
