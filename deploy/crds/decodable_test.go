package crds

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/yaml"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/tier"
)

// crdDirs are the directories that contain CRDs.
var crdDirs = []string{".", "../nodewright"}

var (
	scheme  = runtime.NewScheme()
	decoder = serializer.NewCodecFactory(scheme).UniversalDeserializer()
)

func init() {
	utilruntime.Must(readinessv1alpha1.AddToScheme(scheme))
	utilruntime.Must(fettlev1alpha1.AddToScheme(scheme))
	utilruntime.Must(nodewrightv1alpha1.AddToScheme(scheme))
}

// texts are edge-case JSON strings. Many resemble a value of a Go type but cannot be decoded, or cannot be encoded
// again.
var texts = quoted(
	// Times.
	"2024-01-01t00:00:00z", "2024-01-01t00:00:00Z", "2024-01-01T00:00:00z", "2024-01-01 00:00:00Z", "2024-01-01T00:00:00", "2024-01-01",
	"2024-01-01T00:00:00.123456+25:00", "2024-01-01T00:00:00+25:00", "2024-01-01T00:00:00-24:00", "2024-01-01T00:00:00+00:60",
	"2024-01-01T00:00:00+0000", "2024-01-01T00:00:60Z", "2016-12-31T23:59:60Z", "2024-01-01T24:00:00Z", "2024-01-01T00:60:00Z",
	"2024-01-01T00:00:00,5Z", "2024-01-01T00:00:00x5Z", "2024-01-01T00:00:00.Z", "2024-01-01T1:00:00Z", "2023-02-29T00:00:00Z", "2024-13-01T00:00:00Z",
	"2024-01-01T00:00:00Z ", "2024-01-01T00:00:00Z\n", "2024-01-01T00:00:00ZT00:00:00Z", "2024-01-01T00:00:00."+strings.Repeat("1", 400)+"Z",
	"0000-01-01T00:00:00Z", "0000-01-01T00:00:00+23:59", "0001-01-01T00:00:00Z", "0001-01-01T00:00:00+00:01", "9999-12-31T23:59:59-23:59", "10000-01-01T00:00:00Z",
	"-001-01-01T00:00:00Z", "1704067200", "2024-W01-1T00:00:00Z", "２024-01-01T00:00:00Z",
	// Quantities.
	"1e1.5", "1e.5", "1e1.", "1e99", "1e100", "1e1000", "1e2147483647", "1e9223372036854775808", "1e-9223372036854775809", "1E1.5", ".", "+", "1ki", "1.2.3", "0x10",
	"1Zi", "1e", "1 ", " 1", "1\n", strings.Repeat("9", 40), strings.Repeat("9", 5000)+"Ei", "-1", "1Ki", "500m", "1.", ".5", "NaN", "Infinity",
	// Durations.
	"1s", "1", "0", "-1s", "1d", "1w", "P1D", "PT1S", "3000000h", "2562048h", "9223372036854775808ns", "1e3s", "1.5.5s", "1S", "1 s", "s", "1us", "1µs", "1μs", "1h1",
	strings.Repeat("9", 31)+"h", ".s",
	// Numbers and percentages.
	"10%", "100%", "101%", "1.5%", "3000000000", "3000000000%", "true", "null",
	// Other strings.
	"", " ", "\x00", "\u2028", "\ufffd", "True", strings.Repeat("x", 2000),
)

var numbers = []string{
	"0", "1", "-1", "1.0", "1.5", "1e3", "1e0", "-0", "-0.0", "2147483647", "2147483648", "-2147483648", "-2147483649", "3000000000", "4294967296",
	"9007199254740993", "9223372036854774784", "9223372036854775807", "9223372036854775808", "-9223372036854775808", "-9223372036854775809", "18446744073709551616",
	"1e9", "3e9", "1e18", "1e19", "1e20", "1e21", "1e22", "1e100", "1e308", "-1e308", "1e-9", "1e-400",
}

var others = []string{
	"1", "3000000000", "1.5", `"2024-01-01t00:00:00z"`, `"1"`, `""`,
	"true", "false", "null", "{}", "[]", `[""]`, "[null]", "[{}]", `{"":""}`, `{"a":null}`,
}

func quoted(texts ...string) []string {
	var all []string
	for _, text := range texts {
		raw, err := json.Marshal(text)
		if err != nil {
			panic(err)
		}
		all = append(all, string(raw))
	}
	return all
}

// TestAcceptedObjectsCanBeDecoded tries edge-case values in every field of every kind. One stored object that
// cannot be decoded would break every list of its kind in every typed client. A decoded object must also be accepted
// when it is written back.
func TestAcceptedObjectsCanBeDecoded(t *testing.T) {
	c := controlplane.ForTest(t, controlplane.Options{})
	if err := c.Apply(t.Context(), crdDirs...); err != nil {
		t.Fatal(err)
	}
	h, err := rest.HTTPClientFor(c.Config())
	if err != nil {
		t.Fatal(err)
	}
	examples := readExamples(t)
	for _, d := range readDefinitions(t) {
		version := d.Spec.Versions[0]
		t.Run(d.Spec.Names.Plural, func(t *testing.T) {
			root := version.Schema.Root
			untested := root.leaves("")
			endpoint := api{client: h, method: http.MethodPost, url: c.Config().Host + "/apis/" + d.Spec.Group + "/" + version.Name + "/" + d.Spec.Names.Plural}
			for _, example := range examples[d.Spec.Names.Kind] {
				status, hasStatus := example["status"]
				delete(example, "status") // the status can only be written through the subresource of an existing object
				endpoint.tryAll(t, root, example, untested)
				if hasStatus {
					endpoint.tryStatus(t, root, example, status, untested)
				}
			}
			if len(untested) > 0 {
				t.Errorf("testdata/full.yaml does not set the fields %v", slices.Sorted(maps.Keys(untested)))
			}
		})
	}
}

// api sends requests for one kind with one HTTP method.
type api struct {
	client      *http.Client
	method, url string
}

const dryRun = "?dryRun=All"

// write returns the object as it is or would be stored, or an error if the API server rejects it.
func (a api) write(ctx context.Context, body []byte, query string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, a.method, a.url+query, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := a.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	result, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode >= http.StatusBadRequest {
		err = fmt.Errorf("%s: %s", response.Status, result)
	}
	return result, err
}

// tried is the set of fields that were already tested, keyed by name and schema. Fields with the same name and schema
// have the same Go type, even in different kinds.
var tried = map[string]bool{}

// triedSchemas is the set of schemas that were already tested under any name. Outside the full tier, further fields
// with such a schema get only the typeProbes.
var triedSchemas = map[string]bool{}

// typeProbes are the values, by schema type, that reveal a Go type that is narrower than its schema or omits empty values.
var typeProbes = map[string][]string{
	"boolean": {"true", "false", "null"},
	"integer": {"0", "-1", "3000000000", "null"},
	"string":  {`""`, `"x"`, `"1"`, `"2024-01-01t00:00:00z"`, "null"},
	"array":   {"[]", `[""]`, "[null]", "[{}]", "null"},
	"object":  {"{}", `{"":""}`, `{"a":null}`, "null"},
}

// tryAll writes the object with every edge-case value in every field, and removes those fields from untested.
func (a api) tryAll(t *testing.T, s schema, object map[string]any, untested map[string]bool) {
	if result, err := a.write(t.Context(), marshal(t, object), dryRun); err != nil {
		t.Fatalf("the example is rejected: %v", err)
	} else if err := a.decodes(t.Context(), result); err != nil {
		t.Fatalf("the example: %v", err)
	}
	var writes errgroup.Group
	writes.SetLimit(8)
	s.walk("", object, func(fieldPath string, at schema, put func(any)) {
		delete(untested, fieldPath)
		key := fieldPath[strings.LastIndex(fieldPath, ".")+1:] + at.text
		if tried[key] {
			return
		}
		tried[key] = true
		values := at.edgeValues()
		if probes, known := typeProbes[at.Type]; known && triedSchemas[at.text] && !tier.IsFull() {
			values = probes
		}
		triedSchemas[at.text] = true
		for _, value := range values {
			put(json.RawMessage(value))
			body := marshal(t, object)
			if !tier.IsFull() && at.isHarmless(value, body) {
				continue
			}
			writes.Go(func() error {
				result, err := a.write(t.Context(), body, dryRun)
				switch {
				case err == nil:
					if err := a.decodes(t.Context(), result); err != nil {
						t.Errorf("%.80s in %s is accepted, but %.900v", value, fieldPath, err)
					}
				case !strings.HasPrefix(err.Error(), "4"):
					t.Errorf("%.80s in %s: %v", value, fieldPath, err)
				}
				return nil
			})
		}
	})
	_ = writes.Wait() // the goroutines return no errors
}

// isHarmless reports whether a value is safe whatever else its schema requires: it has the wrong JSON type, which the API server
// always rejects, or it is a string that the Go type keeps unchanged. body is the object with the value. This saves nearly half of the requests.
func (s schema) isHarmless(value string, body []byte) bool {
	if value == "null" {
		return false
	}
	firstCharacters := map[string]string{"string": `"`, "array": "[", "object": "{", "boolean": "tf", "integer": "-0123456789"}
	if first, known := firstCharacters[s.Type]; known && !strings.Contains(first, value[:1]) {
		return true
	}
	// A quantity has no type. Decoding one that the API server has not checked can take forever.
	if s.Type != "string" || value == `""` {
		return false
	}
	object, _, err := decoder.Decode(body, nil, nil)
	if err != nil {
		return false
	}
	again, err := json.Marshal(object)
	return err == nil && bytes.Count(again, []byte(value)) == bytes.Count(body, []byte(value))
}

// tryStatus creates the object and runs tryAll on its status.
func (a api) tryStatus(t *testing.T, s schema, object map[string]any, status any, untested map[string]bool) {
	storedJSON, err := a.write(t.Context(), marshal(t, object), "")
	if err != nil {
		t.Fatal(err)
	}
	var with metav1.PartialObjectMetadata
	if err := json.Unmarshal(storedJSON, &with); err != nil {
		t.Fatal(err)
	}
	a.method, a.url = http.MethodPut, a.url+"/"+with.Name+"/status"
	a.tryAll(t, s, map[string]any{
		"apiVersion": object["apiVersion"], "kind": object["kind"], "status": status,
		"metadata": map[string]any{"name": with.Name, "resourceVersion": with.ResourceVersion},
	}, untested)
}

// decodes decodes the object as a typed client does and writes the result back.
func (a api) decodes(ctx context.Context, storedJSON []byte) error {
	obj, _, err := decoder.Decode(storedJSON, nil, nil)
	if err != nil {
		return fmt.Errorf("cannot be decoded: %w", err)
	}
	again, err := json.Marshal(obj)
	if err != nil {
		return fmt.Errorf("cannot be encoded again: %w", err)
	}
	var before, after any
	if err := errors.Join(json.Unmarshal(storedJSON, &before), json.Unmarshal(again, &after)); err != nil {
		return err
	}
	if reflect.DeepEqual(before, after) {
		return nil
	}
	if _, err := a.write(ctx, again, dryRun); err != nil {
		return fmt.Errorf("is rejected when written back: %w", err)
	}
	return nil
}

// definition is the part of a CRD that the test reads.
type definition struct {
	Spec struct {
		Group    string
		Names    struct{ Kind, Plural string }
		Versions []struct {
			Name   string
			Schema struct {
				Root schema `json:"openAPIV3Schema"`
			}
		}
	}
}

type schema struct {
	Type       string
	Enum       []any
	Properties map[string]schema
	Items      *schema
	Values     *schema `json:"additionalProperties"`
	// text is the whole schema as JSON, without descriptions.
	text string
}

func (s *schema) UnmarshalJSON(raw []byte) error {
	type plain schema
	var whole any
	if err := errors.Join(json.Unmarshal(raw, (*plain)(s)), json.Unmarshal(raw, &whole)); err != nil {
		return err
	}
	text, err := json.Marshal(withoutDescriptions(whole))
	s.text = string(text)
	return err
}

func withoutDescriptions(part any) any {
	switch part := part.(type) {
	case []any:
		for i := range part {
			part[i] = withoutDescriptions(part[i])
		}
	case map[string]any:
		if _, is := part["description"].(string); is {
			delete(part, "description")
		}
		for key, value := range part {
			part[key] = withoutDescriptions(value)
		}
	}
	return part
}

// leaves returns the paths of all fields that have no subfields.
func (s schema) leaves(fieldPath string) map[string]bool {
	all := map[string]bool{}
	for name, property := range s.Properties {
		maps.Copy(all, property.leaves(fieldPath+"."+name))
	}
	for _, part := range []*schema{s.Items, s.Values} {
		if part != nil {
			maps.Copy(all, part.leaves(fieldPath+"[]"))
		}
	}
	if len(all) == 0 && !isFixed(fieldPath) {
		all[fieldPath] = true
	}
	return all
}

// isFixed reports whether the API server validates the field regardless of the schema.
func isFixed(fieldPath string) bool {
	return fieldPath == ".apiVersion" || fieldPath == ".kind" || fieldPath == ".metadata.name" || fieldPath == ".metadata.resourceVersion"
}

// edgeValues returns the values that the schema might accept.
func (s schema) edgeValues() []string {
	switch {
	case len(s.Enum) > 0 || s.Type == "boolean" || s.Type == "object" || s.Type == "array":
		return others
	case s.isFreeFormString():
		return slices.Concat(quoted("", " ", "\x00", "\u2028", "x", "1"), others)
	case s.Type == "string":
		return slices.Concat(texts, others)
	case s.Type == "integer":
		return slices.Concat(numbers, others)
	}
	return slices.Concat(texts, numbers, others)
}

// isFreeFormString reports whether the schema is a string without format constraints. A Go type that parses strings
// would reject nearly any value of such a field.
func (s schema) isFreeFormString() bool {
	return s.Type == "string" && !slices.ContainsFunc([]string{"pattern", "format", "x-kubernetes-validations"}, func(word string) bool {
		return strings.Contains(s.text, `"`+word+`":`)
	})
}

// walk calls visit for every value in the object, with a function that replaces the value.
func (s schema) walk(fieldPath string, value any, visit func(fieldPath string, at schema, put func(any))) {
	each := func(fieldPath string, at *schema, value any, put func(any)) {
		if isFixed(fieldPath) {
			return
		}
		if at == nil {
			at = &schema{}
		}
		at.walk(fieldPath, value, visit)
		visit(fieldPath, *at, put)
		put(value)
	}
	switch value := value.(type) {
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(value)) {
			at, under := s.Values, "[]"
			if property, is := s.Properties[name]; is {
				at, under = &property, "."+name
			} else if at == nil {
				under = "." + name
			}
			each(fieldPath+under, at, value[name], func(v any) { value[name] = v })
		}
	case []any:
		for i, v := range value {
			each(fieldPath+"[]", s.Items, v, func(v any) { value[i] = v })
		}
	}
}

func readDefinitions(t *testing.T) []definition {
	var files []string
	for _, dir := range crdDirs {
		found, err := filepath.Glob(filepath.Join(dir, "*.yaml"))
		if err != nil || len(found) == 0 {
			t.Fatalf("%d CRDs in %s, %v", len(found), dir, err)
		}
		files = append(files, found...)
	}
	var all []definition
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var d definition
		if err := yaml.Unmarshal(content, &d); err != nil || len(d.Spec.Versions) != 1 {
			t.Fatalf("%s: %d versions, %v", file, len(d.Spec.Versions), err)
		}
		all = append(all, d)
	}
	return all
}

// readExamples returns example objects by kind. A kind has several if some of its fields are mutually exclusive.
func readExamples(t *testing.T) map[string][]map[string]any {
	content, err := os.ReadFile("testdata/full.yaml")
	if err != nil {
		t.Fatal(err)
	}
	all := map[string][]map[string]any{}
	for document := range strings.SplitSeq(string(content), "\n---\n") {
		var example map[string]any
		if err := yaml.Unmarshal([]byte(document), &example); err != nil {
			t.Fatal(err)
		}
		kind := example["kind"].(string)
		all[kind] = append(all[kind], example)
	}
	return all
}

func marshal(t *testing.T, object any) []byte {
	raw, err := json.Marshal(object)
	if err != nil {
		t.Fatal(err)
	}
	return raw
}
