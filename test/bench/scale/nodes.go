package main

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/bench/ground"
	"github.com/fettle-dev/fettle/test/fleet"
)

// pools is the number of node pools. Consecutive nodes are in different ones.
const pools = 4

const nodeDomain = ".compute.internal"

func nodeName(i int) string { return fmt.Sprintf("gpu-%06d%s", i, nodeDomain) }

// isQuarantined is true for 3% of the nodes. They are all in the first pool.
func isQuarantined(i int) bool { return i%100%32 == pools }

// labelsOf returns the 100 to 130 labels of node i. They are made up, after those of a cloud, of GPU Feature Discovery and of
// Node Feature Discovery.
func labelsOf(i int) map[string]string {
	pool := i % pools
	zone := fmt.Sprintf("region-1%c", 'a'+i%3)
	labels := map[string]string{
		corev1.LabelOSStable: "linux", corev1.LabelArchStable: "amd64", "beta.kubernetes.io/os": "linux", "beta.kubernetes.io/arch": "amd64",
		corev1.LabelTopologyRegion: "region-1", corev1.LabelTopologyZone: zone, "topology.csi.example.com/zone": zone,
		corev1.LabelHostname:                  nodeName(i),
		corev1.LabelInstanceTypeStable:        fmt.Sprintf("gpu%d.48xlarge", pool),
		"cloud.example.com/instance-id":       fmt.Sprintf("i-%017x", i),
		"cloud.example.com/topology-host":     fmt.Sprintf("%032x", i),
		"cloud.example.com/topology-subblock": fmt.Sprintf("s%031x", i%997),
		"cloud.example.com/topology-block":    fmt.Sprintf("b%031x", i%61),
		"nvidia.com/gfd.timestamp":            fmt.Sprint(1_790_000_000 + i),
		"nvidia.com/gpu.count":                "8",
		"nvidia.com/gpu.present":              "true",
	}
	for prefix, names := range map[string]string{
		"cloud.example.com/":          "pool image capacity-type launch-template reservation team",
		"nvidia.com/cuda.":            "driver-version.full driver-version.major driver-version.minor runtime-version.full runtime-version.major runtime-version.minor",
		"nvidia.com/gpu.":             "product family machine memory mode compute.major compute.minor sharing-strategy",
		"feature.node.kubernetes.io/": "cpu-model.id cpu-model.family kernel-version.full kernel-version.minor system-os_release.ID system-os_release.VERSION_ID",
	} {
		for name := range strings.FieldsSeq(names) {
			labels[prefix+name] = fmt.Sprint(name, "-", pool)
		}
	}
	for name := range strings.FieldsSeq("container-toolkit dcgm dcgm-exporter device-plugin driver gpu-feature-discovery operator-validator") {
		labels["nvidia.com/gpu.deploy."+name] = "true"
	}
	for feature := 5 * pool; len(labels) < 100+10*pool; feature++ {
		labels[fmt.Sprint("feature.node.kubernetes.io/cpu-cpuid.FLAG", feature)] = "true"
	}
	return labels
}

// describeNode gives node i its name, its labels and its resources.
func describeNode(i int, node *corev1.Node) {
	node.Name = nodeName(i)
	for key, value := range labelsOf(i) {
		metav1.SetMetaDataLabel(&node.ObjectMeta, key, value)
	}
	node.Status.Allocatable = corev1.ResourceList{}
	for name, amount := range map[corev1.ResourceName]string{
		"cpu": fmt.Sprint(95450+32000*(i%pools), "m"), "memory": fmt.Sprint(2_051_000_000+4*(i%101), "Ki"), "ephemeral-storage": "482242614276",
		"hugepages-1Gi": "0", "hugepages-2Mi": "42242Mi", "pods": "110", "nvidia.com/gpu": "8", "example.com/rdma": "8",
	} {
		node.Status.Allocatable[name] = resource.MustParse(amount)
	}
	node.Status.Capacity = node.Status.Allocatable
}

// registerNode also adds the conditions and annotations of the kubelet and of other programs.
func registerNode(i int, node *corev1.Node) {
	describeNode(i, node)
	var features []string
	for key := range node.Labels {
		if feature, found := strings.CutPrefix(key, "feature.node.kubernetes.io/"); found {
			features = append(features, feature)
		}
	}
	node.Annotations = map[string]string{"nfd.node.kubernetes.io/feature-labels": strings.Join(features, ","), "node.alpha.kubernetes.io/ttl": "300"}
	for _, name := range []corev1.NodeConditionType{corev1.NodeMemoryPressure, corev1.NodeDiskPressure, corev1.NodePIDPressure, corev1.NodeNetworkUnavailable} {
		node.Status.Conditions = append(node.Status.Conditions, corev1.NodeCondition{
			Type: name, Status: corev1.ConditionFalse, Reason: "KubeletHasNo" + string(name), Message: "kubelet has sufficient resources available",
			LastHeartbeatTime: metav1.Now(), LastTransitionTime: metav1.Now(),
		})
	}
}

// fleetOptions describes the first nodes. With those of the kubelet, each has 14 conditions.
func (c *cluster) fleetOptions(nodes int) fleet.Options {
	o := fleet.Options{Nodes: nodes, Customize: registerNode, Images: c.images, GPUs: 8, Work: &fleet.Work{Namespace: ground.Namespace}}
	for name := range strings.FieldsSeq("AgentReady GPUHardwareHealthy GPUReady Healthy KernelReady NetworkReady NoServiceNeeded RuntimeReady StorageReady") {
		o.Conditions = append(o.Conditions, fleet.Condition{Type: fettlev1alpha1.ConditionPrefix + name, Status: corev1.ConditionTrue, Message: "6 checks pass"})
	}
	return o
}

func (c *cluster) pastFaults(i int) []fettlev1alpha1.HostFault {
	return ground.PastFaults(i, c.created)
}
