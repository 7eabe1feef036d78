// Package kubelet is a fake kubelet for the machines of test/machines. It registers the Node, posts its status and
// renews its Lease with the same libraries, intervals and RBAC permissions as the real kubelet. It runs no pods.
package kubelet

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/component-helpers/apimachinery/lease"
	nodeutil "k8s.io/component-helpers/node/util"
	"k8s.io/klog/v2"
	"k8s.io/utils/clock"
)

// Options describes the node.
type Options struct {
	// Node is the node name.
	Node string
	// Labels and Taints are set when the Node is created, like --node-labels and --register-with-taints.
	Labels map[string]string
	Taints []corev1.Taint
	// BootID returns the machine's boot ID, or an error while the machine is down. During that time no status is posted
	// and the Lease is not renewed. If BootID is nil, the machine never reboots.
	BootID func() (string, error)
}

// These are the real kubelet's intervals. nodeStatusUpdateFrequency is not needed, because only the boot ID ever
// changes.
const (
	leaseDurationSeconds = 40
	leaseRenewInterval   = 10 * time.Second
	reportInterval       = 5 * time.Minute        // nodeStatusReportFrequency
	pollInterval         = 200 * time.Millisecond // for polling the boot ID and retrying failed requests
	requestTimeout       = 10 * time.Second
)

// Run keeps the Node alive until ctx is done. Like the kubelet, it registers the Node once per boot, so a deleted Node
// is not recreated until the next boot.
func Run(ctx context.Context, config *rest.Config, opts Options) error {
	if opts.Node == "" {
		return errors.New("run fake kubelet: Options.Node is empty")
	}
	if opts.BootID == nil {
		opts.BootID = func() (string, error) { return "00000000-0000-0000-0000-000000000000", nil }
	}
	config = rest.CopyConfig(config)
	config.Timeout = requestTimeout
	config.UserAgent = "kubelet-stand-in"
	clients, err := kubernetes.NewForConfig(config)
	if err != nil {
		return fmt.Errorf("run fake kubelet: %w", err)
	}
	k := &fakeKubelet{opts: opts, clients: clients}
	ctx = klog.NewContext(ctx, klog.Logger{}) // the lease library logs every failed renewal
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		if bootID, err := opts.BootID(); err == nil {
			k.runBoot(ctx, bootID)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

type fakeKubelet struct {
	opts    Options
	clients kubernetes.Interface
}

// runBoot acts as the kubelet for the duration of one boot.
func (k *fakeKubelet) runBoot(ctx context.Context, bootID string) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	var registered bool
	var reported time.Time
	for {
		if now, err := k.opts.BootID(); err != nil || now != bootID {
			return
		}
		if !registered && k.register(ctx, bootID) == nil {
			registered = true
			go k.leases().Run(ctx)
		}
		if registered && time.Since(reported) > reportInterval && k.report(ctx, bootID) == nil {
			reported = time.Now()
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// register creates the Node. An existing Node is left unchanged; report updates its status.
func (k *fakeKubelet) register(ctx context.Context, bootID string) error {
	node := &corev1.Node{
		Name: k.opts.Node, Labels: map[string]string{
			corev1.LabelHostname: k.opts.Node, corev1.LabelOSStable: runtime.GOOS, corev1.LabelArchStable: runtime.GOARCH,
		},
		Spec: corev1.NodeSpec{Taints: k.opts.Taints},
	}
	maps.Copy(node.Labels, k.opts.Labels)
	k.setStatus(node, bootID)
	_, err := k.clients.CoreV1().Nodes().Create(ctx, node, metav1.CreateOptions{})
	if apierrors.IsAlreadyExists(err) {
		return nil
	}
	return err
}

// report posts the status as a strategic merge patch of the kubelet's fields, so other conditions are preserved.
func (k *fakeKubelet) report(ctx context.Context, bootID string) error {
	node, err := k.clients.CoreV1().Nodes().Get(ctx, k.opts.Node, metav1.GetOptions{})
	if err != nil {
		return err
	}
	next := node.DeepCopy()
	k.setStatus(next, bootID)
	_, _, err = nodeutil.PatchNodeStatus(k.clients.CoreV1(), types.NodeName(k.opts.Node), node, next)
	return err
}

func (k *fakeKubelet) setStatus(node *corev1.Node, bootID string) {
	status := &node.Status
	status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: "127.0.0.1"}, {Type: corev1.NodeHostName, Address: k.opts.Node}}
	status.Capacity = corev1.ResourceList{
		corev1.ResourceCPU: resource.MustParse("2"), corev1.ResourceMemory: resource.MustParse("2Gi"), corev1.ResourcePods: resource.MustParse("110"),
	}
	status.Allocatable = status.Capacity
	status.NodeInfo.BootID = bootID
	status.NodeInfo.KubeletVersion = "v1.36.3-stand-in"
	status.NodeInfo.OperatingSystem, status.NodeInfo.Architecture = runtime.GOOS, runtime.GOARCH
	now := metav1.Now()
	for _, condition := range []corev1.NodeCondition{
		{Type: corev1.NodeMemoryPressure, Status: corev1.ConditionFalse, Reason: "KubeletHasSufficientMemory", Message: "kubelet has sufficient memory available"},
		{Type: corev1.NodeDiskPressure, Status: corev1.ConditionFalse, Reason: "KubeletHasNoDiskPressure", Message: "kubelet has no disk pressure"},
		{Type: corev1.NodePIDPressure, Status: corev1.ConditionFalse, Reason: "KubeletHasSufficientPID", Message: "kubelet has sufficient PID available"},
		{Type: corev1.NodeReady, Status: corev1.ConditionTrue, Reason: "KubeletReady", Message: "kubelet is posting ready status"},
	} {
		condition.LastHeartbeatTime, condition.LastTransitionTime = now, now
		i, old := nodeutil.GetNodeCondition(status, condition.Type)
		if old == nil {
			status.Conditions = append(status.Conditions, condition)
			continue
		}
		if old.Status == condition.Status {
			condition.LastTransitionTime = old.LastTransitionTime
		}
		status.Conditions[i] = condition
	}
}

func (k *fakeKubelet) leases() lease.Controller {
	return lease.NewController(clock.RealClock{}, k.clients, k.opts.Node, leaseDurationSeconds, nil, leaseRenewInterval,
		k.opts.Node, corev1.NamespaceNodeLease, k.setLeaseOwner)
}

// setLeaseOwner makes the Node the owner of the Lease. If it fails, the lease library retries later.
func (k *fakeKubelet) setLeaseOwner(l *coordinationv1.Lease) error {
	if len(l.OwnerReferences) > 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	node, err := k.clients.CoreV1().Nodes().Get(ctx, k.opts.Node, metav1.GetOptions{})
	if err != nil {
		return err
	}
	l.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: node.Name, UID: node.UID}}
	return nil
}
