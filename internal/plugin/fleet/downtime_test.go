package fleet_test

import (
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func TestWorkIsReadForANodeThatIsDown(t *testing.T) {
	type texts = []string
	for name, test := range map[string]struct {
		changes texts
		want    bool
	}{
		"an uncordoned node that a package has killed": {texts{fleettest.Admitted, fleettest.BlockedOnNode, fleettest.Unreachable}, true},
		"a dead node without a rollout":                {texts{fleettest.Unreachable}, false},
		"a node that waits for its turn":               {texts{fleettest.Idle}, false},
	} {
		o := fleettest.Cluster(t, append(texts{fleettest.Workloads}, test.changes...)...)
		if got := o.AnyNode(o.MayHaveWork); got != test.want {
			t.Errorf("%s: the HostWorks are read: %t, want %t", name, got, test.want)
		}
	}
}
