package controller

import (
	"testing"
	"time"

	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

func TestStandbyWaitsLongerForTheLease(t *testing.T) {
	for name, record := range map[string]resourcelock.LeaderElectionRecord{
		"held":     {HolderIdentity: "controller-a", LeaseDurationSeconds: 15},
		"released": {LeaseDurationSeconds: 1},
	} {
		got := delayed(record, 8*time.Second)
		if got.HolderIdentity == "" || got.LeaseDurationSeconds != record.LeaseDurationSeconds+8 {
			t.Errorf("%s: got %+v, want a held Lease that lasts 8 s longer", name, got)
		}
	}
}
