package chart

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/tolerations"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/status"
	"github.com/fettle-dev/fettle/test/manual"
)

func TestValuesForTheGPUOperatorTolerateEveryShippedTaint(t *testing.T) {
	t.Parallel()
	manifests, err := render(t, fleetValues)
	if err != nil {
		t.Fatal(err, manifests)
	}
	examples, _ := filepath.Glob("../../deploy/examples/*.yaml")
	for _, file := range examples {
		manifests += "\n---\n" + read(t, file)
	}
	o := decode[fleet.Objects](t, `{nodes: [{}], otherDaemonSets: [{metadata: {labels: {app: nvidia-driver-daemonset},
  ownerReferences: [{apiVersion: nvidia.com/v1, kind: ClusterPolicy, controller: true}]}}]}`)
	runtimeRequired, _ := nodemeta.ParseTaint(nodemeta.DefaultRuntimeTaint)
	all := []corev1.Taint{
		runtimeRequired,
		{Key: nodemeta.FailedTaintKey, Effect: corev1.TaintEffectNoSchedule},
		{Key: "nvidia.com/gpu", Value: "present", Effect: corev1.TaintEffectNoSchedule},
	}
	for document := range strings.SplitSeq(manifests, "\n---\n") {
		if !strings.Contains(document, "\nkind: NodeReadinessRule\n") {
			continue
		}
		o.Rules = append(o.Rules, decode[readinessv1alpha1.NodeReadinessRule](t, document))
		rule := decode[struct {
			Spec struct {
				Taint  corev1.Taint
				Taints []corev1.Taint
			}
		}](t, document)
		all = append(append(all, rule.Spec.Taint), rule.Spec.Taints...)
	}

	type values struct{ DaemonSets corev1.PodSpec }
	guide := decode[values](t, manual.YAML(t, "docs/guides/gpu-fleet.md", "3. Let the driver tolerate the taints"))
	if taint, blocks := tolerations.BlockingTaint(guide.DaemonSets.Tolerations, all, tolerations.WithoutComparison); blocks {
		t.Errorf("the guide does not tolerate %s", taint.ToString())
	}
	warnings := status.Of(&o, advice.Hints{}).Warnings
	if len(warnings) != 1 {
		t.Fatalf("want one warning, got %v", warnings)
	}
	if diff := cmp.Diff(guide, decode[values](t, warnings[0].Fix.Values)); diff != "" {
		t.Errorf("status prints other values than the guide:\n%s", diff)
	}
}

func TestGuideHasTheSameTolerationsForTheDRADriver(t *testing.T) {
	const page, heading = "docs/guides/gpu-fleet.md", "3. Let the driver tolerate the taints"
	operator := decode[struct{ DaemonSets corev1.PodSpec }](t, manual.YAML(t, page, heading))
	driver := decode[struct{ KubeletPlugin corev1.PodSpec }](t, manual.YAMLWithKey(t, page, heading, "kubeletPlugin"))
	if diff := cmp.Diff(operator.DaemonSets, driver.KubeletPlugin); diff != "" {
		t.Error(diff)
	}
}
