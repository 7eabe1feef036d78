package config

import (
	"bytes"
	"strings"
	"testing"
)

// Any file is either rejected with error locations, or its printed form parses to the same configuration.
func FuzzPrint(f *testing.F) {
	for _, seed := range []string{
		printedFile, "checks: [{name: a, kind: exec, command: [' a', \"b\\n\"], nested: {urlPath: '#'}}]\n", "checks: [{name: disk, dependsOn: []}, {name: disk-space, flapping: {changes: 0}}]\n",
		"checks: [{name: exec}]\n", "checks: [{name: a, kind: exec, environment: [{name: a}, {}]}]\n", "kubeconfig: \"\\0\\u2028\"\n", "checks: [{kind: exec, name: a, dependsOn: [b]}, {kind: exec, name: b, dependsOn: [a]}]\n",
		"checks: [{name: disk, limit: 0x10}, {name: disk-space, limit: 1e3}]\n", "checks: [{name: a, kind: exec, codes: [0o17, 0x1f, 1_0]}]\n",
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		c, err := Parse("f.yaml", content, testKinds)
		if err != nil {
			for line := range strings.SplitSeq(err.Error(), "\n") {
				if !strings.HasPrefix(line, "f.yaml") {
					t.Errorf("error has no location: %q", line)
				}
			}
			return
		}
		var out bytes.Buffer
		if err := (Effective{Config: c, source: func(string) string { return "" }}).WriteYAML(&out); err != nil {
			t.Fatal(err)
		}
		again, err := Parse("printed", out.Bytes(), testKinds)
		if err != nil {
			if len(out.Bytes()) > maxSize {
				return // escaping can make the printed file exceed the size limit
			}
			t.Fatalf("%v\n%s", err, out.String())
		}
		for _, key := range again.Changes(c) {
			if !strings.HasSuffix(key, "].token") && !strings.HasSuffix(key, "].environment") { // secrets
				t.Errorf("%s changed in\n%s", key, out.String())
			}
		}
	})
}
