package maintenance

import (
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

func TestResultOfADeletedNode(t *testing.T) {
	for name, tc := range map[string]struct {
		step    fettlev1alpha1.MaintenanceStep
		changes []change
		want    string
	}{
		"before a reboot":          {rebootStep, nil, NodeGone},
		"after a reboot":           {rebootStep, []change{afterAction}, NodeLost},
		"before an external step":  {externalStep, nil, NodeGone},
		"during an external step":  {externalStep, []change{afterAction}, NodeReplaced},
		"by the step replace":      {replaceStep, []change{afterAction}, NodeReplaced},
		"a hold waits for another": {holdStep, []change{afterAction}, ""},
		"a released hold":          {holdStep, []change{afterAction, released}, NodeGone},
	} {
		in := with(repairing(tc.step), tc.changes...)
		in.Health.Node = nil
		if got := Next(in).Status.Reason; got != tc.want {
			t.Errorf("%s: got reason %q, want %q", name, got, tc.want)
		}
	}
}
