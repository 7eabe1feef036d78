package tools

import (
	"encoding/json"
	"testing"
)

// requirements maps the modules that a go.mod file requires to their versions.
func requirements(t *testing.T, file string) map[string]string {
	t.Helper()
	out, err := inRoot(t, "go", "mod", "edit", "-json", file)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	var parsed struct {
		Require []struct{ Path, Version string }
	}
	if err := json.Unmarshal([]byte(out), &parsed); err != nil || len(parsed.Require) == 0 {
		t.Fatalf("no requirements in %s (error %v)", file, err)
	}
	versions := map[string]string{}
	for _, module := range parsed.Require {
		versions[module.Path] = module.Version
	}
	return versions
}

// One different version low in the import graph makes Go compile client-go a second time, which takes minutes.
func TestKubernetesSharesOurLibraries(t *testing.T) {
	const dir = "test/controlplane/binaries"
	theirs := requirements(t, dir+"/go.mod")
	delete(theirs, "github.com/container-storage-interface/spec") // the kubelet keeps its version of the protocol
	for module, ours := range requirements(t, "go.mod") {
		if version, shared := theirs[module]; shared && version != ours {
			t.Errorf("%s is %s in go.mod but %s in %s; run: go get -C %[4]s %[1]s@%[2]s", module, ours, version, dir)
		}
	}
}
