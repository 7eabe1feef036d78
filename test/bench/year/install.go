package year

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
)

// values are the parts of the chart's values that the guide sets. The chart merges each spec into its policy.
type values struct {
	FleetPolicy struct {
		Spec *fettlev1alpha1.FleetPolicySpec `json:"spec"`
	} `json:"fleetPolicy"`
	RepairPolicy struct {
		Spec *fettlev1alpha1.RepairPolicySpec `json:"spec"`
	} `json:"repairPolicy"`
}

// install creates the shipped rules and policies, with the values of the GPU guide.
func (r *replay) install() {
	root, err := programs.RepoRoot()
	must.NoError(r.t, err)
	read := func(path string) []byte {
		text, err := os.ReadFile(filepath.Join(root, path))
		must.NoError(r.t, err)
		return text
	}
	decoder := serializer.NewCodecFactory(r.Scheme(), serializer.EnableStrict).UniversalDeserializer()
	decode := func(path string) client.Object {
		object, _, err := decoder.Decode(read(path), nil, nil)
		must.NoError(r.t, err)
		return object.(client.Object)
	}

	rules, err := fs.Glob(os.DirFS(root), "deploy/examples/*.yaml")
	must.NoError(r.t, err)
	for _, path := range rules {
		rule := decode(path).(*readinessv1alpha1.NodeReadinessRule)
		if rule.Spec.Taint.Effect != corev1.TaintEffectPreferNoSchedule { // it has no effect while jobs wait for every node
			must.NoError(r.t, r.Create(r.t.Context(), rule))
		}
	}

	repairs := decode("deploy/repair/repairpolicy.yaml").(*fettlev1alpha1.RepairPolicy)
	fleetPolicy := decode("deploy/rollouts/fleetpolicy.yaml").(*fettlev1alpha1.FleetPolicy)
	var v values
	v.RepairPolicy.Spec = &repairs.Spec
	v.FleetPolicy.Spec = &fleetPolicy.Spec
	must.NoError(r.t, yaml.Unmarshal(read("deploy/chart/values-gpu-fleet.yaml"), &v))
	fleet.SetPolicyTestsGPUs(repairs, r.mode != noGPUTest)
	if r.mode == dryRun {
		repairs.Spec.Mode = fettlev1alpha1.RepairDryRun
	}
	r.rebootsFor = sets.New[string]()
	for i := range repairs.Spec.Rules {
		r.noteReboots(&repairs.Spec.Rules[i])
	}
	must.NoError(r.t, r.Create(r.t.Context(), repairs))
	must.NoError(r.t, r.Create(r.t.Context(), fleetPolicy))
}

// noteReboots notes the reasons for which a rule reboots.
func (r *replay) noteReboots(rule *fettlev1alpha1.RepairRule) {
	if slices.ContainsFunc(rule.Steps, func(s fettlev1alpha1.MaintenanceStep) bool { return s.Reboot != nil }) {
		for _, when := range rule.When {
			r.rebootsFor.Insert(when.Reasons...)
		}
	}
}
