package fleet_test

import (
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func TestNameBelongsToOneRelease(t *testing.T) {
	const byAnn = `maintenances: [{metadata: {annotations: {released-by.fettle.dev/1: ann}}, spec: {released: true}}]`
	for name, test := range map[string]struct{ change, want string }{
		"a hold":                         {`{}`, "ann"},
		"a quarantine":                   {`{spec: {releaseRequests: 1}, status: {releaseReason: ` + string(fettlev1alpha1.ReleasedByUser) + `}}`, "ann"},
		"a later release without a name": {`{spec: {releaseRequests: 2}}`, ""},
		"a later release with a name":    {`{metadata: {annotations: {released-by.fettle.dev/2: bob}}, spec: {releaseRequests: 2}}`, "bob"},
		"forced without a name":          {`{spec: {cancelled: true}}`, ""},
		"ended by a new part":            {`{status: {releaseReason: PartReplaced}}`, ""},
	} {
		o := fleettest.Cluster(t, fleettest.Requested, byAnn, "maintenances: ["+test.change+"]")
		if got := fleet.SummarizeMaintenance(&o.Maintenances[0]).ReleasedBy; got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
