package fleet_test

import (
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func TestNoPodsAreLoadedForAMissingNode(t *testing.T) {
	if got := new(fleet.Loader).LoadNodePods(t.Context(), fleettest.Cluster(t), "missing"); got.Pods != nil || got.Unread != nil {
		t.Errorf("got %+v", got)
	}
}
