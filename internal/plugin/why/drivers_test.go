package why

import (
	"slices"
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
	"github.com/fettle-dev/fettle/internal/plugin/status"
)

func TestMissingTolerationsBeforeAnyTaint(t *testing.T) {
	type texts = []string
	const ofDriverKind = "app.kubernetes.io/component: nvidia-driver"
	const autoTaint = `nodeWrights: [{spec: {runtimeRequired: true, autoTaintNewNodes: true}}]`
	tolerant := fleettest.DriverSpec(`tolerations: [{key: example.com/net, operator: Exists}]`)
	for name, test := range map[string]struct{ changes, want texts }{
		"ClusterPolicy":               {texts{fleettest.GPUDriver}, texts{"GPU Operator", "tolerate example.com/net\n", "Helm", "ClusterPolicy cp", "daemonsets:"}},
		"OpenShift":                   {texts{fleettest.DriverOf("nvidia.com", "ClusterPolicy", "cp", `app: nvidia-driver-daemonset-418, openshift.driver-toolkit: "true"`)}, texts{"spec.daemonsets.tolerations"}},
		"the chart's NVIDIADriver":    {texts{fleettest.DriverOf("nvidia.com", "NVIDIADriver", "default", ofDriverKind)}, texts{"Helm", "spec.tolerations", "daemonsets:"}},
		"another NVIDIADriver":        {texts{fleettest.DriverOf("nvidia.com", "NVIDIADriver", "h100", ofDriverKind)}, texts{"NVIDIADriver h100", "spec:", "!Helm"}},
		"Network Operator":            {texts{fleettest.DriverOf("mellanox.com", "NicClusterPolicy", "nic", `nvidia.com/ofed-driver: ""`)}, texts{"Network Operator", "NicClusterPolicy nic", "spec:"}},
		"rule in dry run":             {texts{fleettest.GPUDriver, `rules: [{spec: {dryRun: true}}]`}, texts{"example.com/net"}},
		"second taint of a rule":      {texts{fleettest.GPUDriver, tolerant, `rules: [{spec: {taints: [{key: second, effect: NoExecute}]}}]`}, texts{"tolerate second\n"}},
		"toleration of another value": {texts{fleettest.GPUDriver, fleettest.DriverSpec(`tolerations: [{key: example.com/net, value: x}]`)}, texts{"tolerate example.com/net"}},
		"Karpenter":                   {texts{fleettest.GPUDriver, tolerant, `nodes: [{metadata: {labels: {karpenter.sh/nodepool: p}}}]`}, texts{"tolerate fettle.dev/startup-failed\n"}},
		"renamed runtime-required taint": {texts{fleettest.GPUDriver, tolerant, autoTaint,
			`deployments: [{spec: {template: {spec: {containers: [{args: ["--runtime-required-taint=new:NoSchedule"]}]}}}}]`}, texts{"tolerate new\n", "key: new"}},

		"no operator":                {texts{fleettest.DriverOf("example.com", "Addon", "a", "app: nvidia-driver-daemonset")}, nil},
		"no driver":                  {texts{fleettest.DriverOf("mellanox.com", "NicClusterPolicy", "nic", "app: multus")}, nil},
		"tolerated":                  {texts{fleettest.GPUDriver, tolerant}, nil},
		"driver on other nodes":      {texts{fleettest.GPUDriver, fleettest.DriverSpec(`nodeSelector: {pool: other}`)}, nil},
		"rule for other nodes":       {texts{fleettest.GPUDriver, `rules: [{spec: {nodeSelector: {matchLabels: {pool: cpu}}}}]`}, nil},
		"taint that is a preference": {texts{fleettest.GPUDriver, `rules: [{spec: {taint: {effect: PreferNoSchedule}}}]`}, nil},
		"no permission":              {texts{`otherDaemonSetsForbidden: true`}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			o := fleettest.Cluster(t, test.changes...)
			warnings := status.Of(o, fleettest.Hints).Warnings
			why, _ := Node(o, "a", fleettest.Hints)
			if want := min(len(test.want), 1); len(warnings) != want || len(why.Chain) != want {
				t.Fatalf("want %d findings in each of %v and:\n%s", want, warnings, why.flat())
			}
			for _, w := range warnings {
				fleettest.InOrder(t, w.Message+"\n"+w.Fix.Purpose+w.Fix.Values, test.want...)
				if !slices.Contains(why.Actions, w.Fix) {
					t.Errorf("why lacks the values of status: %v", why.Actions)
				}
			}
		})
	}
}

func TestWhyExplainsWhatATaintStops(t *testing.T) {
	type texts = []string
	plugin := fleettest.DriverSpec(`containers: [{name: nvidia-device-plugin-ctr}]`)
	noPlugin := fleettest.FailingCheck("gpu-device-plugin", "DevicePluginMissing")
	for name, test := range map[string]struct{ changes, want texts }{
		"repair behind a taint elsewhere": {texts{fleettest.GPUDriver, fleettest.Misscheduled, fleettest.Upgrading, fleettest.OtherTainted, fleettest.Requested, fleettest.WaitsWith("Waiting", "OtherController", "")},
			texts{"OtherController", advice.ReasonUpgradesStalled, "example.com/net on node b", "pod-restart-required", "Helm values"}},
		"taint under another DaemonSet": {texts{fleettest.GPUDriver, fleettest.Misscheduled, fleettest.Upgrading, fleettest.OtherTainted, `nodes: [{metadata: {labels: {pool: other}}}]`}, texts{"on node b"}},
		"taint on this node":            {texts{fleettest.GPUDriver, fleettest.Misscheduled, fleettest.Tainted}, texts{advice.ReasonUpgradesStalled, "on node a", "no new pod of the driver"}},
		"taint of another program":      {texts{fleettest.GPUDriver, fleettest.Misscheduled, fleettest.Upgrading}, texts{"no taint of Fettle", "kubectl get nodes", "!Helm"}},
		"upgrade that makes progress":   {texts{fleettest.GPUDriver, fleettest.Upgrading, fleettest.OtherTainted}, texts{"!" + advice.ReasonUpgradesStalled}},
		"no permission":                 {texts{fleettest.Upgrading, `otherDaemonSetsForbidden: true`}, texts{"permission to list DaemonSets"}},
		"absent device plugin":          {texts{plugin, noPlugin, fleettest.Tainted}, texts{"device plugin can start", "example.com/net", "pod template"}},
		"absent DRA driver":             {texts{fleettest.DRAPlugin, fleettest.StoppedDRA, fleettest.Tainted}, texts{"ns/dra-driver-nvidia-gpu-kubelet-plugin", "DRA driver can start", "Helm values"}},
		"absent CSI driver": {texts{fleettest.DriverSpec(`containers: [{name: node-driver-registrar}]`), fleettest.FailingCheck("csi-drivers", "CSIDriverMissing"), fleettest.Tainted},
			texts{"CSI driver can start", "example.com/net", "{key: readiness.k8s.io/storage, operator: Exists}", "pod template"}},
		"crashed DRA driver":      {texts{fleettest.DRAPlugin, fleettest.StoppedDRA}, texts{"gpu.nvidia.com is missing", "stays Running"}},
		"device plugin after DRA": {texts{fleettest.StoppedDRA, `nodes: [{status: {allocatable: {nvidia.com/gpu: 8}}}]`}, texts{"!gpu.nvidia.com"}},
		"device plugin that runs": {texts{plugin, fleettest.Tainted}, texts{"!" + advice.ReasonTaintNotTolerated}},
		"absent without a taint":  {texts{plugin, noPlugin}, texts{"!" + advice.ReasonTaintNotTolerated}},
	} {
		t.Run(name, func(t *testing.T) {
			why, _ := Node(fleettest.Cluster(t, test.changes...), "a", fleettest.Hints)
			fleettest.InOrder(t, why.flat(), test.want...)
		})
	}
}
