package repair

import (
	"flag"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

var update = flag.Bool("update", false, "regenerate the reference page")

func TestValidateNamesTheFields(t *testing.T) {
	spec := &fettlev1alpha1.RepairPolicySpec{
		NodeSelector: metav1.LabelSelector{MatchLabels: map[string]string{"not a key": ""}},
		Rules: []fettlev1alpha1.RepairRule{newRule("Xid", reboot,
			fettlev1alpha1.MaintenanceStep{RunPackage: &fettlev1alpha1.MaintenancePackage{Image: "example.com/reset:1.0.0", Version: "1.0.0"}},
			fettlev1alpha1.MaintenanceStep{RunPackage: &fettlev1alpha1.MaintenancePackage{Image: "example.com/reset", Version: "1.0.0", ConfigMap: map[string]string{"a": strings.Repeat("x", 21<<10)}}})},
	}
	var got []string
	for _, err := range Validate(spec) {
		got = append(got, err.Field)
	}
	if want := []string{"spec.nodeSelector", "spec.rules[0].steps[1].runPackage.image", "spec.rules[0].steps[2].runPackage"}; !slices.Equal(got, want) {
		t.Errorf("got errors for %q, want %q", got, want)
	}
}
