package rollout

import (
	"context"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// TestLiveUpgradeKeepsRequests upgrades a cluster of 0.7.0 that has a reboot with dates, a hold and a quarantine. The upgrade changes
// none of them, and the new plugin then moves the dates and releases the nodes. TestReleasedClusterKeepsItsState lets such dates pass.
func TestLiveUpgradeKeepsRequests(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	u, q := newUpgradeWithQuarantine(t, release070)
	dated, onHold := u.early, u.late
	plugin, err := programs.ReleasedPlugin(t.Context(), u.release)
	must.NoError(t, err)
	u.runPlugin(plugin, "hold", onHold, "--reason=replace DIMM B2", "--yes", "--wait", "--timeout=5m")
	u.runPlugin(plugin, "reboot", dated, "--reason=CVE-2027-1234", "--not-before=3d", "--evict-after=4d", "--yes")
	waitsForItsDate := await.All(u.keepsRequest(dated), u.repairIs(dated, "Waiting"), u.hasRun(dated, nil, 0), u.TakesPods(dated, true))
	staysOnHold := await.All(u.keepsRequest(onHold), u.repairIs(onHold, "OnHold hold="), u.hasRun(onHold, nil, 0), u.TakesPods(onHold, false))
	history := u.watchNodesWith(t, "kubernetes.io/hostname="+onHold)

	u.across(half{upgradeChart, upgradeController, upgradeAgents}, await.All(waitsForItsDate, staysOnHold, q.untouched))

	// repairIs fails if this creates a second Maintenance instead of changing the stored one.
	u.fettle("reboot", dated, "--reason=CVE-2027-1234", "--not-before=none", "--yes", "--wait", "--timeout=5m")
	hasRebootedOnce := await.All(u.repairIs(dated, "Succeeded reboot=Succeeded"), u.hasRun(dated, nil, 1), u.TakesPods(dated, true))
	u.across(nil, await.All(hasRebootedOnce, staysOnHold, q.untouched))
	history.assertNoUncordon(t)

	u.fettle("release", onHold, "--yes", "--wait", "--timeout=5m")
	u.across(nil, await.All(u.TakesPods(onHold, true), u.hasRun(onHold, nil, 0), q.untouched))
	u.service(q)
}

// keepsRequest checks that the only Maintenance of a node is still the same object, with the spec that it has now.
func (u *liveUpgrade) keepsRequest(node string) await.Check {
	read := func(ctx context.Context) ([]any, error) {
		var list fettlev1alpha1.MaintenanceList
		if err := u.Client.List(ctx, &list, client.MatchingFields{"spec.nodeName": node}); err != nil {
			return nil, err
		}
		if len(list.Items) != 1 {
			return nil, fmt.Errorf("node %s has %d Maintenances, want 1", node, len(list.Items))
		}
		return []any{list.Items[0].UID, list.Items[0].Spec}, nil
	}
	before, err := read(u.t.Context())
	must.NoError(u.t, err)
	return func(ctx context.Context) error {
		now, err := read(ctx)
		if err != nil {
			return err
		}
		if diff := cmp.Diff(before, now); diff != "" {
			return fmt.Errorf("the request for node %s changed (-before +now):\n%s", node, diff)
		}
		return nil
	}
}
