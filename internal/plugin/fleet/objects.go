// Package fleet loads the fleet, and summarizes its nodes, Maintenances and rollouts. The packages advice,
// history, tickets, status and why build on it, for the commands and for the web view.
//
// Loader reads Objects from the API server. Everything else is a pure function of Objects, so a caller may also fill them
// from watches. The JSON keys of the result types are the output of -o json, and part of the API.
package fleet

import (
	"time"

	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/parts"
)

// Objects are the API objects of a cluster, or a part of them, in any order. The functions of this package do not change them.
type Objects struct {
	// Now is when the objects were read.
	Now time.Time

	Nodes       []corev1.Node
	Hosts       []fettlev1alpha1.Host
	HostWorks   []fettlev1alpha1.HostWork
	Rules       []readinessv1alpha1.NodeReadinessRule
	NodeWrights []nodewrightv1alpha1.NodeWright
	Operations  []fettlev1alpha1.Operation
	// Maintenances and RepairPolicies are empty if the cluster does not have these kinds.
	Maintenances   []fettlev1alpha1.Maintenance
	RepairPolicies []fettlev1alpha1.RepairPolicy
	Silences       []fettlev1alpha1.Silence
	// OtherFailures are the failed parts of nodes whose Maintenances were not read. Only Loader.LoadFailures sets them.
	OtherFailures []parts.Failure
	// Policy is nil if the cluster has no FleetPolicy.
	Policy *fettlev1alpha1.FleetPolicy

	// Namespace is the namespace of Fettle's workloads.
	Namespace   string
	Deployments []appsv1.Deployment
	DaemonSets  []appsv1.DaemonSet
	ControllerLeases
	// Pods are the pods of the workloads. They are read only if a workload lacks ready pods.
	Pods []corev1.Pod
	// AgentPods are pods of the agent's DaemonSet. Only Loader.LoadNode reads them.
	AgentPods []corev1.Pod
	// AgentAccount is the agents' ServiceAccount, and AgentLeases are their Leases by node. They are read only if an agent may be
	// locked out, and are nil if the user may not read them.
	AgentAccount *corev1.ServiceAccount
	AgentLeases  map[string]*coordinationv1.Lease
	// DrainPods are the pods of nodes that are being drained, and Budgets all PodDisruptionBudgets. Only Loader.LoadDrains
	// reads them.
	DrainPods []corev1.Pod
	Budgets   []policyv1.PodDisruptionBudget
	// AwaitedPods are those of the part of the same name.
	AwaitedPods []corev1.Pod
	// OtherDaemonSets are those of other programs. OtherDaemonSetsForbidden is true if the user may not list them.
	OtherDaemonSets          []appsv1.DaemonSet
	OtherDaemonSetsForbidden bool
	// OtherNodes are Nodes that are missing from Nodes. Only Loader.LoadOtherNodes sets them.
	OtherNodes []corev1.Node
	// NodePods belong to the node that why.Node explains.
	NodePods NodePods

	// Unread has the errors of the optional objects that could not be read: workloads, pods, budgets and Leases.
	Unread []error
	// NodesUnread is true if the user may not read Nodes or Hosts, so that a missing Node need not be deleted. Only the web view continues then.
	NodesUnread bool
	// RepairsUnread is the error if the user of the web view may not read Maintenances or RepairPolicies. Both are then empty.
	RepairsUnread error
}

// named is a pointer to an API object.
type named[T any] interface {
	*T
	GetName() string
}

// Find returns the object of that name, or nil.
func Find[T any, P named[T]](objects []T, name string) P {
	for i := range objects {
		if P(&objects[i]).GetName() == name {
			return &objects[i]
		}
	}
	return nil
}

// Index maps names to objects.
func Index[T any, P named[T]](objects []T) map[string]P {
	byName := make(map[string]P, len(objects))
	for i := range objects {
		byName[P(&objects[i]).GetName()] = &objects[i]
	}
	return byName
}

// ControllerOf returns the zero value for an object without a controller.
func ControllerOf(object metav1.Object) metav1.OwnerReference {
	if owner := metav1.GetControllerOfNoCopy(object); owner != nil {
		return *owner
	}
	return metav1.OwnerReference{}
}

// QualifiedName returns NAMESPACE/NAME.
func QualifiedName(object metav1.Object) string {
	return object.GetNamespace() + "/" + object.GetName()
}
