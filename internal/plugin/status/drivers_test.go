package status

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func TestValuesKeepTheTolerationsOfTheDriver(t *testing.T) {
	o := fleettest.Cluster(t, fleettest.GPUDriver, fleettest.DriverSpec(`tolerations: [{key: "no", value: "true"}, {operator: Exists, effect: NoExecute, tolerationSeconds: 0}]`))
	spec := &o.OtherDaemonSets[0].Spec.Template.Spec
	var values struct{ DaemonSets corev1.PodSpec }
	if err := yaml.UnmarshalStrict([]byte(Of(o, fleettest.Hints).Warnings[0].Fix.Values), &values); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(append(spec.Tolerations, advice.GPUToleration), values.DaemonSets.Tolerations[:3]); diff != "" {
		t.Error(diff)
	}
	spec.Tolerations = values.DaemonSets.Tolerations
	if left := Of(o, fleettest.Hints).Warnings; len(left) > 0 {
		t.Errorf("the values leave %v", left)
	}
}

func TestDriversOfTwoKernelsAreOneProblem(t *testing.T) {
	o := fleettest.Cluster(t, fleettest.GPUDriver, fleettest.Tainted)
	fleettest.InOrder(t, fleettest.AsJSON(t, Of(o, fleettest.Hints).Problems), "!daemonset") // the node has joined with the taint
	o.OtherDaemonSets = append(o.OtherDaemonSets, fleettest.Cluster(t, fleettest.GPUDriver, fleettest.Misscheduled).OtherDaemonSets...)
	if s := Of(o, fleettest.Hints); s.Problems[0].Reason != advice.ReasonUpgradesStalled || len(s.Warnings) > 0 {
		t.Errorf("got %v and the warnings %v", s.Problems, s.Warnings)
	}
}

func TestDRADriverThatLacksTolerations(t *testing.T) {
	for _, container := range []string{"gpus", "compute-domains"} {
		o := fleettest.Cluster(t, fleettest.DRAPlugin, fleettest.DriverSpec("containers: [{name: "+container+"}]"))
		warnings := Of(o, fleettest.Hints).Warnings
		if len(warnings) != 1 {
			t.Fatalf("with the container %s: got %v", container, warnings)
		}
		fleettest.InOrder(t, warnings[0].Message, "cannot end", "example.com/net")
		var values struct{ KubeletPlugin corev1.PodSpec }
		if err := yaml.UnmarshalStrict([]byte(warnings[0].Fix.Values), &values); err != nil {
			t.Fatal(err)
		}
		o.OtherDaemonSets[0].Spec.Template.Spec.Tolerations = values.KubeletPlugin.Tolerations
		if left := Of(o, fleettest.Hints).Warnings; len(left) > 0 {
			t.Errorf("the values leave %v", left)
		}
	}
}

func TestStatusListsComputeDomainsWhileTheirDriverIsInstalled(t *testing.T) {
	for container, want := range map[string]bool{fleet.ComputeDomainContainer: true, "gpus": false} {
		o := fleettest.Cluster(t, fleettest.DRAPlugin, fleettest.DriverSpec("containers: [{name: "+container+"}]"), fleettest.FailingCheck("gpu-device-plugin", fleet.ComputeDomainDown))
		check := &o.Hosts[0].Status.Health.Checks[0]
		check.Status = "degraded"
		check.Since.Time = o.Now.Add(-lastingShortage)
		problems := Of(o, fleettest.Hints).Problems
		if slices.ContainsFunc(problems, func(p Problem) bool { return p.Reason == fleet.ComputeDomainDown }) != want {
			t.Errorf("with the container %s: got %v", container, problems)
		}
	}
}
