package edit

import (
	"reflect"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/nodewright/manifest"
)

const anchored = `apiVersion: nodewright.nvidia.com/v1alpha1
kind: NodeWright
metadata: {name: tuning, labels: &shared {a: b}, annotations: *shared}
spec:
  serial: yes
  packages:
    sysctl: &base
      image: registry.example.com/sysctl
      version: 1.2.0
      uninstall: {enabled: true}
      configMap: {a: on, b: !!str 1, c: 2030-01-01}
    other: *base
`

// formats are files whose first NodeWright has the package sysctl.
var formats = map[string]string{
	"anchors":              anchored,
	"an anchor in a list":  strings.Replace(list, "spec: {", "spec: &spec {", 1) + "- {apiVersion: nodewright.nvidia.com/v1alpha1, kind: NodeWright, metadata: {name: second}, spec: *spec}\n",
	"items without a kind": "apiVersion: nodewright.nvidia.com/v1alpha1\nkind: NodeWrightList\nitems:\n" + "- " + strings.TrimSpace("metadata"+strings.SplitN(list, "  metadata", 2)[1]) + "\n",
	"a JSON stream":        "\ufeff" + inJSON + "\n\t" + strings.Replace(inJSON, `"json"`, `"second"`, 1),
	"UTF-16":               "\xff\xfe" + strings.Join(strings.Split(tuning, ""), "\x00") + "\x00",
	"CRLF":                 strings.ReplaceAll(tuning+"---\n"+net, "\n", "\r\n"),
	"another kind":         tuning + "---\napiVersion: v1\nkind: Secret\nstringData: {a: s3cret}\n",
	"awkward scripts":      strings.Replace(tuning, "      uninstall:", "      configMap:\n        a: >\n          one\n            two\n          three\n        b: |2\n\n           \tindented\n      uninstall:", 1) + "---\n" + net,
}

func TestSplitDocumentsKeepTheirValues(t *testing.T) {
	for name, text := range formats {
		for _, d := range documents(t, text) {
			for _, file := range []string{"f.yaml", "f.json"} {
				written := inFormatOf(file, d.Text)
				reread, err := manifest.Decode(file, written)
				if err != nil || len(reread.Objects) != 1 || !reflect.DeepEqual(reread.Objects[0], d.Object) || strings.Contains(string(written), "s3cret") {
					t.Errorf("%s in %s: %v\n%s", name, file, err, written)
				}
			}
		}
	}
}

func TestEditsChangeOneValue(t *testing.T) {
	for name, text := range formats {
		d := documents(t, text)[0]
		edited, err := d.WithImageFile("sysctl", "/x.tar")
		if err != nil || !reflect.DeepEqual(edited.Object.Spec, d.Object.Spec) || !reflect.DeepEqual(edited.Object.Labels, d.Object.Labels) {
			t.Errorf("%s: %v\n%s", name, err, edited.Text)
		}
		for _, file := range []string{"f.yaml", "f.json"} {
			dir := plan(t, map[string]string{file: text})
			at, err := dir.Locate(d.Object.Name)
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			// Uninstall fails if any other field would change.
			if changed, err := dir.Uninstall(at, d.Object.Name, "sysctl"); !changed || err != nil {
				t.Errorf("%s in %s: %v", name, file, err)
			}
		}
	}
}
