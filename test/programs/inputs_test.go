package programs

import (
	"path/filepath"
	"slices"
	"testing"
)

func TestInputsOfABinaryAreWhatItLinks(t *testing.T) {
	root, err := RepoRoot()
	if err != nil {
		t.Fatal(err)
	}
	for command, wanted := range map[string]map[string]bool{
		"nvmlprobe": {"cmd/nvmlprobe": true, "internal/host/nvidia/sampler": true, "internal/agent": false},
		"nodeagent": {"internal/probes/gpu": true, "internal/version/next.txt": true, "internal/controller": false},
	} {
		inputs, err := inputsOf(filepath.Join(root, "cmd", command))
		if err != nil {
			t.Fatal(err)
		}
		for path, want := range wanted {
			if got := slices.Contains(inputs, filepath.Join(root, path)); got != want {
				t.Errorf("%s is an input of %s: %t, want %t", path, command, got, want)
			}
		}
	}
}
