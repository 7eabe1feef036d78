package repair

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
)

// EndsWithEdit reports whether the present settings of its policy cancel a repair.
func EndsWithEdit(policy *fettlev1alpha1.RepairPolicy, m *fettlev1alpha1.Maintenance) bool {
	rule := ruleIndex(policy, m.Spec.Repair.Rule)
	if rule < 0 {
		return true
	}
	return Outdated(policy, m) && !outlivesEdit(policy, &policy.Spec.Rules[rule], m)
}

// outlivesEdit reports whether a repair continues although its rule has other settings now. Once it has acted on the drained node,
// only a change of what it runs, or of why, is a reason to stop. The same goes for a quarantine whose fault other work may have erased,
// because no new repair would follow.
func outlivesEdit(policy *fettlev1alpha1.RepairPolicy, rule *fettlev1alpha1.RepairRule, m *fettlev1alpha1.Maintenance) bool {
	irreplaceable := hasActedOnDrainedNode(m) || maintenance.SeenDuringWork(m)
	if !irreplaceable {
		return false
	}
	now := specOf(policy, rule)
	return hasSameFault(now, &m.Spec) && runsTheSame(now, &m.Spec)
}

func hasActedOnDrainedNode(m *fettlev1alpha1.Maintenance) bool {
	return m.Status.Admission != nil && m.Status.Admission.Drained && maintenance.Acted(m)
}

// hasSameFault reports whether a rule now matches what a repair was requested for, and with the same urgency.
func hasSameFault(now, requested *fettlev1alpha1.MaintenanceSpec) bool {
	return now.Urgency == requested.Urgency && equality.Semantic.DeepEqual(now.Repair.When, requested.Repair.When)
}

// runsTheSame reports whether a rule now has the steps and the verifying package that a repair was requested with.
func runsTheSame(now, requested *fettlev1alpha1.MaintenanceSpec) bool {
	if requested.Verify == nil {
		return false
	}
	return slices.EqualFunc(now.Steps, requested.Steps, sameAction) && equality.Semantic.DeepEqual(now.Verify.Package, requested.Verify.Package)
}

func sameAction(a, b fettlev1alpha1.MaintenanceStep) bool {
	a.Timeout = b.Timeout
	return equality.Semantic.DeepEqual(a, b)
}

func hashOf(spec *fettlev1alpha1.MaintenanceSpec) string {
	encoded, _ := json.Marshal(spec) // API types always encode
	sum := sha256.Sum256(encoded)
	return hex.EncodeToString(sum[:8])
}

// Outdated reports whether a repair was requested with a rule or with settings that its policy no longer has. It compares hashes,
// because the API server adds defaults to the spec of a Maintenance, and users may edit it.
func Outdated(policy *fettlev1alpha1.RepairPolicy, m *fettlev1alpha1.Maintenance) bool {
	rule := ruleIndex(policy, m.Spec.Repair.Rule)
	if rule < 0 {
		return true
	}
	hash := m.Annotations[fettlev1alpha1.RepairSettingsAnnotation]
	return hash != "" && hash != hashOf(specOf(policy, &policy.Spec.Rules[rule]))
}
