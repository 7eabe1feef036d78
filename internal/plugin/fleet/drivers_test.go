package fleet

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

func driverOf(group, kind, name, label string) string {
	return fmt.Sprintf(`otherDaemonSets: [{metadata: {namespace: ns, name: driver, labels: {%s},
  ownerReferences: [{apiVersion: %s/v1, kind: %s, name: %s, controller: true}]}, spec: {template: {spec: {nodeSelector: {pool: gpu}}}}}]`, label, group, kind, name)
}

func driverSpec(fields string) string {
	return `otherDaemonSets: [{spec: {template: {spec: {` + fields + `}}}}]`
}

var gpuDriver = driverOf("nvidia.com", "ClusterPolicy", "cp", "app: nvidia-driver-daemonset")

const (
	draPlugin    = `otherDaemonSets: [{metadata: {namespace: ns, name: dra-driver-nvidia-gpu-kubelet-plugin}, spec: {template: {spec: {containers: [{name: gpus}]}}}}]`
	stoppedDRA   = `hosts: [{status: {stoppedDRADriver: gpu.nvidia.com}}]`
	misscheduled = `otherDaemonSets: [{status: {numberMisscheduled: 1}}]`
	upgrading    = `nodes: [{metadata: {labels: {nvidia.com/gpu-driver-upgrade-state: pod-restart-required}}}]`
	otherTainted = `otherNodes: [{metadata: {name: b, labels: {pool: gpu}}, spec: {taints: [{key: example.com/net, effect: NoSchedule}]}}]`
)

func TestMissingTolerationsBeforeAnyTaint(t *testing.T) {
	type texts = []string
	const ofDriverKind = "app.kubernetes.io/component: nvidia-driver"
	const autoTaint = `nodeWrights: [{spec: {runtimeRequired: true, autoTaintNewNodes: true}}]`
	tolerant := driverSpec(`tolerations: [{key: example.com/net, operator: Exists}]`)
	for name, test := range map[string]struct{ changes, want texts }{
		"ClusterPolicy":               {texts{gpuDriver}, texts{"GPU Operator", "tolerate example.com/net\n", "Helm", "ClusterPolicy cp", "daemonsets:"}},
		"OpenShift":                   {texts{driverOf("nvidia.com", "ClusterPolicy", "cp", `app: nvidia-driver-daemonset-418, openshift.driver-toolkit: "true"`)}, texts{"spec.daemonsets.tolerations"}},
		"the chart's NVIDIADriver":    {texts{driverOf("nvidia.com", "NVIDIADriver", "default", ofDriverKind)}, texts{"Helm", "spec.tolerations", "daemonsets:"}},
		"another NVIDIADriver":        {texts{driverOf("nvidia.com", "NVIDIADriver", "h100", ofDriverKind)}, texts{"NVIDIADriver h100", "spec:", "!Helm"}},
		"Network Operator":            {texts{driverOf("mellanox.com", "NicClusterPolicy", "nic", `nvidia.com/ofed-driver: ""`)}, texts{"Network Operator", "NicClusterPolicy nic", "spec:"}},
		"rule in dry run":             {texts{gpuDriver, `rules: [{spec: {dryRun: true}}]`}, texts{"example.com/net"}},
		"second taint of a rule":      {texts{gpuDriver, tolerant, `rules: [{spec: {taints: [{key: second, effect: NoExecute}]}}]`}, texts{"tolerate second\n"}},
		"toleration of another value": {texts{gpuDriver, driverSpec(`tolerations: [{key: example.com/net, value: x}]`)}, texts{"tolerate example.com/net"}},
		"Karpenter":                   {texts{gpuDriver, tolerant, `nodes: [{metadata: {labels: {karpenter.sh/nodepool: p}}}]`}, texts{"tolerate fettle.dev/startup-failed\n"}},
		"renamed runtime-required taint": {texts{gpuDriver, tolerant, autoTaint,
			`deployments: [{spec: {template: {spec: {containers: [{args: ["--runtime-required-taint=new:NoSchedule"]}]}}}}]`}, texts{"tolerate new\n", "key: new"}},

		"no operator":                {texts{driverOf("example.com", "Addon", "a", "app: nvidia-driver-daemonset")}, nil},
		"no driver":                  {texts{driverOf("mellanox.com", "NicClusterPolicy", "nic", "app: multus")}, nil},
		"tolerated":                  {texts{gpuDriver, tolerant}, nil},
		"driver on other nodes":      {texts{gpuDriver, driverSpec(`nodeSelector: {pool: other}`)}, nil},
		"rule for other nodes":       {texts{gpuDriver, `rules: [{spec: {nodeSelector: {matchLabels: {pool: cpu}}}}]`}, nil},
		"taint that is a preference": {texts{gpuDriver, `rules: [{spec: {taint: {effect: PreferNoSchedule}}}]`}, nil},
		"no permission":              {texts{`otherDaemonSetsForbidden: true`}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			o := cluster(t, test.changes...)
			warnings := o.Status(hints).Warnings
			why, _ := o.WhyNode("a", hints)
			if want := min(len(test.want), 1); len(warnings) != want || len(why.Chain) != want {
				t.Fatalf("want %d findings in each of %v and:\n%s", want, warnings, why.flat())
			}
			for _, w := range warnings {
				inOrder(t, w.Message+"\n"+w.Fix.Purpose+w.Fix.Values, test.want...)
				if !slices.Contains(why.Actions, w.Fix) {
					t.Errorf("why lacks the values of status: %v", why.Actions)
				}
			}
		})
	}
}

func TestValuesKeepTheTolerationsOfTheDriver(t *testing.T) {
	o := cluster(t, gpuDriver, driverSpec(`tolerations: [{key: "no", value: "true"}, {operator: Exists, effect: NoExecute, tolerationSeconds: 0}]`))
	spec := &o.OtherDaemonSets[0].Spec.Template.Spec
	var values struct{ DaemonSets corev1.PodSpec }
	if err := yaml.UnmarshalStrict([]byte(o.Status(hints).Warnings[0].Fix.Values), &values); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(append(spec.Tolerations, gpuToleration), values.DaemonSets.Tolerations[:3]); diff != "" {
		t.Error(diff)
	}
	spec.Tolerations = values.DaemonSets.Tolerations
	if left := o.Status(hints).Warnings; len(left) > 0 {
		t.Errorf("the values leave %v", left)
	}
}

func TestDriversOfTwoKernelsAreOneProblem(t *testing.T) {
	o := cluster(t, gpuDriver, tainted)
	inOrder(t, asJSON(t, o.Status(hints).Problems), "!daemonset") // the node has joined with the taint
	o.OtherDaemonSets = append(o.OtherDaemonSets, cluster(t, gpuDriver, misscheduled).OtherDaemonSets...)
	if s := o.Status(hints); s.Problems[0].Reason != reasonUpgradesStalled || len(s.Warnings) > 0 {
		t.Errorf("got %v and the warnings %v", s.Problems, s.Warnings)
	}
}

func TestWhyExplainsWhatATaintStops(t *testing.T) {
	type texts = []string
	plugin := driverSpec(`containers: [{name: nvidia-device-plugin-ctr}]`)
	noPlugin := failingCheck("gpu-device-plugin", "DevicePluginMissing")
	for name, test := range map[string]struct{ changes, want texts }{
		"repair behind a taint elsewhere": {texts{gpuDriver, misscheduled, upgrading, otherTainted, requested, waitsWith("Waiting", "OtherController", "")},
			texts{"OtherController", reasonUpgradesStalled, "example.com/net on node b", "pod-restart-required", "Helm values"}},
		"taint under another DaemonSet": {texts{gpuDriver, misscheduled, upgrading, otherTainted, `nodes: [{metadata: {labels: {pool: other}}}]`}, texts{"on node b"}},
		"taint on this node":            {texts{gpuDriver, misscheduled, tainted}, texts{reasonUpgradesStalled, "on node a", "no new pod of the driver"}},
		"taint of another program":      {texts{gpuDriver, misscheduled, upgrading}, texts{"no taint of Fettle", "kubectl get nodes", "!Helm"}},
		"upgrade that makes progress":   {texts{gpuDriver, upgrading, otherTainted}, texts{"!" + reasonUpgradesStalled}},
		"no permission":                 {texts{upgrading, `otherDaemonSetsForbidden: true`}, texts{"permission to list DaemonSets"}},
		"absent device plugin":          {texts{plugin, noPlugin, tainted}, texts{"device plugin can start", "example.com/net", "pod template"}},
		"absent DRA driver":             {texts{draPlugin, stoppedDRA, tainted}, texts{"ns/dra-driver-nvidia-gpu-kubelet-plugin", "DRA driver can start", "Helm values"}},
		"absent CSI driver": {texts{driverSpec(`containers: [{name: node-driver-registrar}]`), failingCheck("csi-drivers", "CSIDriverMissing"), tainted},
			texts{"CSI driver can start", "example.com/net", "{key: readiness.k8s.io/storage, operator: Exists}", "pod template"}},
		"crashed DRA driver":      {texts{draPlugin, stoppedDRA}, texts{"gpu.nvidia.com is missing", "stays Running"}},
		"device plugin after DRA": {texts{stoppedDRA, `nodes: [{status: {allocatable: {nvidia.com/gpu: 8}}}]`}, texts{"!gpu.nvidia.com"}},
		"device plugin that runs": {texts{plugin, tainted}, texts{"!" + reasonTaintNotTolerated}},
		"absent without a taint":  {texts{plugin, noPlugin}, texts{"!" + reasonTaintNotTolerated}},
	} {
		t.Run(name, func(t *testing.T) {
			why, _ := cluster(t, test.changes...).WhyNode("a", hints)
			inOrder(t, why.flat(), test.want...)
		})
	}
}

func TestDRADriverThatLacksTolerations(t *testing.T) {
	for _, container := range []string{"gpus", "compute-domains"} {
		o := cluster(t, draPlugin, driverSpec("containers: [{name: "+container+"}]"))
		warnings := o.Status(hints).Warnings
		if len(warnings) != 1 {
			t.Fatalf("with the container %s: got %v", container, warnings)
		}
		inOrder(t, warnings[0].Message, "cannot end", "example.com/net")
		var values struct{ KubeletPlugin corev1.PodSpec }
		if err := yaml.UnmarshalStrict([]byte(warnings[0].Fix.Values), &values); err != nil {
			t.Fatal(err)
		}
		o.OtherDaemonSets[0].Spec.Template.Spec.Tolerations = values.KubeletPlugin.Tolerations
		if left := o.Status(hints).Warnings; len(left) > 0 {
			t.Errorf("the values leave %v", left)
		}
	}
}

func TestStatusListsComputeDomainsWhileTheirDriverIsInstalled(t *testing.T) {
	for container, want := range map[string]bool{computeDomainContainer: true, "gpus": false} {
		o := cluster(t, draPlugin, driverSpec("containers: [{name: "+container+"}]"), failingCheck("gpu-device-plugin", computeDomainDown))
		check := &o.Hosts[0].Status.Health.Checks[0]
		check.Status = "degraded"
		check.Since.Time = o.Now.Add(-lastingShortage)
		problems := o.Status(hints).Problems
		if slices.ContainsFunc(problems, func(p Problem) bool { return p.Reason == computeDomainDown }) != want {
			t.Errorf("with the container %s: got %v", container, problems)
		}
	}
}
