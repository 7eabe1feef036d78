// Package pods builds the pods that real nodes have besides jobs and plain services, with the fields that their operators set and
// that Fettle reads. None of those operators has run in a test.
package pods

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// StoragePriority is the value of the PriorityClasses of Longhorn, WEKA and Mountpoint.
const StoragePriority = 1_000_000_000

// Change modifies a pod.
type Change = func(*corev1.Pod)

// New returns a running and Ready pod of the namespace default, without a controller or a GPU.
func New(name, node string, changes ...Change) *corev1.Pod {
	pod := &corev1.Pod{
		Namespace: metav1.NamespaceDefault, Name: name,
		Spec:   corev1.PodSpec{NodeName: node, RestartPolicy: corev1.RestartPolicyAlways, Containers: []corev1.Container{{Name: "main", Image: "example.com/main"}}},
		Status: corev1.PodStatus{Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}},
	}
	All(changes...)(pod)
	return pod
}

// All combines changes.
func All(changes ...Change) Change {
	return func(p *corev1.Pod) {
		for _, change := range changes {
			change(p)
		}
	}
}

// Of sets a controller with the name of the pod.
func Of(apiVersion, kind string) Change {
	return func(p *corev1.Pod) {
		p.OwnerReferences = []metav1.OwnerReference{{APIVersion: apiVersion, Kind: kind, Name: p.Name, UID: types.UID(p.Name), Controller: new(true)}}
	}
}

// Label sets a label.
func Label(key, value string) Change {
	return func(p *corev1.Pod) { metav1.SetMetaDataLabel(&p.ObjectMeta, key, value) }
}

// In sets the namespace.
func In(namespace string) Change { return func(p *corev1.Pod) { p.Namespace = namespace } }

// Priority sets what the API server copies from a PriorityClass.
func Priority(value int32) Change { return func(p *corev1.Pod) { p.Spec.Priority = &value } }

// Restart sets the restart policy.
func Restart(policy corev1.RestartPolicy) Change {
	return func(p *corev1.Pod) { p.Spec.RestartPolicy = policy }
}

// WithGPU requests a GPU.
func WithGPU(p *corev1.Pod) {
	p.Spec.Containers[0].Resources.Limits = corev1.ResourceList{"nvidia.com/gpu": resource.MustParse("1")}
}

// WithClaim mounts a PersistentVolumeClaim.
func WithClaim(p *corev1.Pod) {
	p.Spec.Volumes = []corev1.Volume{{Name: "data", PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}}
}

// Tolerant tolerates every taint.
func Tolerant(p *corev1.Pod) {
	p.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}}
}

// Placed adds what the API server records for a pod that was created with its nodeName.
func Placed(p *corev1.Pod) {
	p.ManagedFields = []metav1.ManagedFieldsEntry{{Manager: "operator", FieldsV1: metav1.NewFieldsV1(`{"f:spec":{"f:nodeName":{}}}`)}}
}

// The pods of some operators.
var (
	Job     = All(Of("batch/v1", "Job"), Label("batch.kubernetes.io/job-name", "job"), Restart(corev1.RestartPolicyNever))
	Replica = All(Of("apps/v1", "ReplicaSet"), Label("pod-template-hash", "5d8f"))

	// Longhorn is its instance manager.
	Longhorn = All(In("longhorn-system"), Of("longhorn.io/v1beta2", "InstanceManager"), Placed, Priority(StoragePriority), Restart(corev1.RestartPolicyNever))
	// WEKA is its client.
	WEKA = All(In("weka-operator-system"), Of("weka.weka.io/v1alpha1", "WekaContainer"), Label("weka.io/mode", "client"), Priority(StoragePriority))
	// Mountpoint is a mount pod of Mountpoint for Amazon S3.
	Mountpoint = All(In("mount-s3"), Tolerant, Priority(StoragePriority), Restart(corev1.RestartPolicyOnFailure))
	// JuiceFS is a mount pod.
	JuiceFS = All(In(metav1.NamespaceSystem), Placed, Priority(2_000_001_000), Restart(corev1.RestartPolicyOnFailure))

	// PostgresReplica is an instance of CloudNativePG.
	PostgresReplica = All(Of("postgresql.cnpg.io/v1", "Cluster"), Label("cnpg.io/instanceRole", "replica"), WithClaim)
	RayHead         = All(Of("ray.io/v1", "RayCluster"), Label("ray.io/node-type", "head"))
	ArgoStep        = All(Of("argoproj.io/v1alpha1", "Workflow"), Restart(corev1.RestartPolicyNever))
	// VirtualMachine is the launcher of a machine of KubeVirt.
	VirtualMachine = All(Of("kubevirt.io/v1", "VirtualMachineInstance"), Label("kubevirt.io", "virt-launcher"), Restart(corev1.RestartPolicyNever))
	GroveServer    = All(Of("grove.io/v1alpha1", "PodClique"), Label("grove.io/podclique", "decode"), WithGPU)

	SlinkyWorker    = All(Of("slinky.slurm.net/v1beta1", "NodeSet"), WithGPU)
	SoperatorWorker = All(Of("apps.kruise.io/v1beta1", "StatefulSet"), Label("slurm.nebius.ai/worker", "true"), WithGPU)
)

// Reservation is the pod with which KAI holds a GPU for a group.
func Reservation(group string) Change {
	return All(In("kai-resource-reservation"), InGroup(group), Placed, WithGPU)
}

// InGroup gives a pod a share of the GPU of a group.
func InGroup(group string) Change { return Label("runai-gpu-group", group) }
