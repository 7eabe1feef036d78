package chart

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// endsInPart reports whether a match has a fault of the hardware that no driver can explain.
func endsInPart(m fettlev1alpha1.FaultMatch) bool {
	return slices.ContainsFunc(m.Reasons, func(name string) bool {
		reason := builtin.Reason(name)
		return reason.Class.OfHardware() && reason.Driver == ""
	})
}

// TestProvidersGetEveryFaultyPart checks each values file that has provider steps. Only the provider can change a part, and a fault of
// the software would come back on its new host.
func TestProvidersGetEveryFaultyPart(t *testing.T) {
	t.Parallel()
	tier.Integration(t) // it builds helm
	files, err := filepath.Glob("../../deploy/chart/values-*.yaml")
	must.NoError(t, err)
	files = slices.DeleteFunc(files, func(file string) bool { return !strings.Contains(read(t, file), "providerKeys") })
	if len(files) == 0 {
		t.Fatal("found no values file of a provider")
	}
	for _, file := range files {
		path, err := filepath.Abs(file)
		must.NoError(t, err)
		out, err := render(t, "--values="+path, "--show-only=templates/optional/repairpolicy.yaml")
		must.NoError(t, err)
		for _, rule := range decode[fettlev1alpha1.RepairPolicy](t, out).Spec.Rules {
			needsPart := slices.ContainsFunc(rule.When, endsInPart)
			if asks := maintenance.ReportsHost(rule.Steps[len(rule.Steps)-1].Provider); asks != needsPart {
				t.Errorf("%s: rule %s ends in a part: %t; its last step asks the provider for a repair: %t", filepath.Base(file), rule.Name, needsPart, asks)
			}
		}
	}
}
