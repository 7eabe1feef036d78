package chart

import (
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestLeaseNamespaceReachesFlagsAndPermissions(t *testing.T) {
	t.Parallel()
	tier.Integration(t) // it builds helm
	out, err := render(t, "--set=controller.medik8sLeaseNamespace=fencing")
	must.NoError(t, err)
	for text, want := range map[string]int{"--medik8s-lease-namespace=fencing": 3, "resourceNames: [fencing]": 1, "request.namespace == 'fencing'": 1} {
		if got := strings.Count(out, text); got != want {
			t.Errorf("the chart has %q %d times, want %d", text, got, want)
		}
	}
}
