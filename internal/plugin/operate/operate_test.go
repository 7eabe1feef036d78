package operate

import (
	"strings"
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

func TestMatchNodes(t *testing.T) {
	var nodes []Node
	for _, name := range []string{"a.b", "a-b", "gpu-1", "gpu-10"} {
		nodes = append(nodes, Node{Name: name})
	}
	for patterns, want := range map[string]string{
		"gpu-1": "gpu-1", "a.b": "a.b", "node/a-b": "a-b", "gpu-.* gpu-1": "gpu-1 gpu-10", "gpu-1|a-b": "a-b gpu-1",
		"gpu.1": `nodes "gpu.1" not found`, "gpu-1 pu-.*": `no node matches "pu-.*"`, "*": `"*" is neither`, "x)|(.*": `"x)|(.*" is neither`,
	} {
		matched, err := MatchNodes(nodes, strings.Fields(patterns))
		if got := strings.Join(Names(matched), " "); err == nil && got != want || err != nil && !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: got %q, %v; want %q", patterns, got, err, want)
		}
	}
}

func TestLongNodeListsAreSplit(t *testing.T) {
	ops := operationsFor([]fettlev1alpha1.OperationSpec{{Nodes: make([]string, maxOperationNodes+1)}, {}})
	if len(ops) != 3 || len(ops[0].Spec.Nodes) != maxOperationNodes || len(ops[1].Spec.Nodes) != 1 || ops[2].Spec.Nodes != nil {
		t.Errorf("got %d Operations", len(ops))
	}
}
