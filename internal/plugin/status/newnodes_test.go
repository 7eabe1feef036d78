package status

import (
	"fmt"
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func TestStatusShowsMissingStartupTaintBesideHalt(t *testing.T) {
	o := fleettest.Cluster(t, fleettest.Halted, `nodeWrights: [{status: {conditions: [{}, {type: SpecWarning, status: "True", reason: StartupTaintMissing, message: the fix}]}}]`)
	fleettest.InOrder(t, fmt.Sprint(Of(o, fleettest.Hints).Problems), "StartupTaintMissing the fix", "Halted")
}
