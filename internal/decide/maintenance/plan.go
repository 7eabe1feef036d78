package maintenance

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation/field"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/nodewright"
)

// PackageName is the name of the package of a step.
const PackageName = "repair"

// maxPackageBytes limits the JSON size of a step's package, so that it fits into a HostWork.
const maxPackageBytes = 20 << 10

// Admitted returns the admission of an active Maintenance or of a recheck as a plan without content, or nil.
func Admitted(m *fettlev1alpha1.Maintenance) *fettlev1alpha1.PlannedWork {
	if running(m) == nil {
		return nil
	}
	id := m.Status.Admission.ID
	return &fettlev1alpha1.PlannedWork{NodeWright: fettlev1alpha1.MaintenanceWork, UID: types.UID(id), Generation: 1, Revision: id, Admission: m.Status.Admission}
}

// Plan returns the entry that the node's HostWork must have for a Maintenance, or nil for none. written is true if the HostWork
// has the entry of the current attempt. If it does not, an action that is known to have run is not sent again.
func Plan(m *fettlev1alpha1.Maintenance, h faults.Health, written bool) *fettlev1alpha1.PlannedWork {
	a := running(m)
	if a == nil || lacksTest(m) {
		return nil
	}
	acts := hasRequestedAgent(a)
	if !acts && !asksForChecks(m, a, h) {
		return nil
	}
	needsDrain := acts && stepKinds[a.Action].cordons
	work := Admitted(m)
	work.Maintenance = &fettlev1alpha1.PlannedMaintenance{Name: m.Name}
	work.Admission = &fettlev1alpha1.Admission{ID: work.Revision, Drained: m.Status.Admission.Drained || !needsDrain, Picked: a.StartTime}
	if !acts {
		work.Admission.NotAfter = metav1.NewTime(a.VerifyTime.Add(planner.AdmissionTime))
		return work
	}
	work.Admission.NotAfter = metav1.NewTime(h.Unobserved.Deadline(a.ActionTime.Time, timeoutOf(m, a)).Add(planner.AdmissionTime)) // the host's clock may be ahead
	if isStopping(m) {
		work.Admission.Outcome = fettlev1alpha1.AdmissionWithdrawn
	}
	if !written && hasRun(a, h) {
		return work
	}
	switch a.Action {
	case fettlev1alpha1.StepReboot:
		work.Maintenance.Interrupt = &nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptReboot}
	case fettlev1alpha1.StepTestGPUs, fettlev1alpha1.StepVerifyGPUs:
		work.Maintenance.TestGPUs = gpuTestOf(m)
	case fettlev1alpha1.StepRestartUnits:
		work.Maintenance.Interrupt = &nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptService, Services: resolveUnits(m.Spec.Steps[a.Step].RestartUnits.Units, h.Node)}
	default:
		p := packageOf(m, a)
		work.Maintenance.Config = p.ConfigMap
		work.Packages = []fettlev1alpha1.PlannedPackage{{Name: PackageName, Desired: fettlev1alpha1.DesiredApplied, Spec: nodewrightv1alpha1.Package{
			Image: p.Image, Version: p.Version, ContainerSHA: p.ContainerSHA, Env: slices.Concat(triggerEnv(m.Status.Trigger), p.Env),
			StageTimeout: &metav1.Duration{Duration: timeoutOf(m, a)},
		}}}
	}
	return work
}

// asksForChecks reports whether the agent must run its checks again for an attempt whose action it has not performed.
func asksForChecks(m *fettlev1alpha1.Maintenance, a *fettlev1alpha1.Attempt, h faults.Health) bool {
	return attemptStateOf(a) == verifying && h.Agent != nil && !isStopping(m)
}

// hasRun reports whether the action of an attempt is known to have run.
func hasRun(a *fettlev1alpha1.Attempt, h faults.Health) bool {
	if attemptStateOf(a) == verifying {
		return true
	}
	return a.Action == fettlev1alpha1.StepReboot && rebootedAfter(h, a)
}

// NeedsAmendment reports whether the admission in the HostWork, which may be nil, must be replaced by the one from Plan. An outage
// moves notAfter, which is worth a write only before the step's time could outlast the admission.
func NeedsAmendment(written, wanted *fettlev1alpha1.Admission) bool {
	if written == nil {
		return true
	}
	expiresEarly := wanted.NotAfter.Sub(written.NotAfter.Time) > planner.AdmissionTime/2
	return expiresEarly || written.Drained != wanted.Drained || written.Outcome != wanted.Outcome
}

// packageOf returns the package of an attempt, or nil. a may be nil.
func packageOf(m *fettlev1alpha1.Maintenance, a *fettlev1alpha1.Attempt) *fettlev1alpha1.MaintenancePackage {
	switch {
	case a == nil, testsGPUs(a):
		return nil
	case isTest(a):
		return testPackage(m)
	}
	return m.Spec.Steps[a.Step].RunPackage
}

// triggerEnv returns the variables that describe a fault to a package. They come from the node, so they must not expand other
// variables.
func triggerEnv(t *fettlev1alpha1.Trigger) []nodewrightv1alpha1.EnvVar {
	if t == nil {
		return nil
	}
	literal := strings.NewReplacer("$", "$$", "\x00", "").Replace
	return []nodewrightv1alpha1.EnvVar{
		{Name: "FETTLE_REPAIR_CHECK", Value: literal(t.Check)},
		{Name: "FETTLE_REPAIR_REASON", Value: literal(t.Reason)},
		{Name: "FETTLE_REPAIR_SUBJECTS", Value: literal(strings.Join(t.Subjects, "\n"))},
	}
}

// ValidatePackage returns the errors of a package that the schema does not find. p may be nil.
func ValidatePackage(at *field.Path, p *fettlev1alpha1.MaintenancePackage) field.ErrorList {
	if p == nil {
		return nil
	}
	nw := &nodewrightv1alpha1.NodeWright{}
	nw.Spec.Packages = map[string]nodewrightv1alpha1.Package{PackageName: {Image: p.Image, Version: p.Version, ContainerSHA: p.ContainerSHA, ConfigMap: p.ConfigMap, Env: p.Env}}
	errs := nodewright.Validate(nw)
	for _, err := range errs {
		err.Field = strings.Replace(err.Field, field.NewPath("spec", "packages").Key(PackageName).String(), at.String(), 1)
	}
	if text, err := json.Marshal(p); err == nil && len(text) > maxPackageBytes {
		errs = append(errs, field.Invalid(at, field.OmitValueType{}, fmt.Sprintf("has %d bytes, above the limit of %d; move configuration into the image", len(text), maxPackageBytes)))
	}
	return errs
}
