package kubelet

import (
	"context"
	"fmt"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	nodeutil "k8s.io/component-helpers/node/util"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
)

// ForTest runs a fake kubelet with the node's credentials until the test ends or stop is called. It waits until the
// Node is Ready and has the machine's current boot ID.
func ForTest(t testing.TB, c *controlplane.ControlPlane, opts Options) (node *corev1.Node, stop func()) {
	t.Helper()
	path, err := c.KubeconfigFor(controlplane.NodeUser(opts.Node), controlplane.NodesGroup)
	if err != nil {
		t.Fatal(err)
	}
	config, err := clientcmd.BuildConfigFromFlags("", path)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		if err := Run(ctx, config, opts); err != nil {
			t.Error(err)
		}
	})
	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	clients, err := kubernetes.NewForConfig(c.Config())
	if err != nil {
		t.Fatal(err)
	}
	await.Observed(t, "Node "+opts.Node+" to be Ready", func() (bool, string) {
		node, err = clients.CoreV1().Nodes().Get(t.Context(), opts.Node, metav1.GetOptions{})
		return err == nil && ready(node) && hasCurrentBootID(node, opts.BootID), fmt.Sprint(err)
	})
	return node, stop
}

func ready(node *corev1.Node) bool {
	_, condition := nodeutil.GetNodeCondition(&node.Status, corev1.NodeReady)
	return condition != nil && condition.Status == corev1.ConditionTrue
}

func hasCurrentBootID(node *corev1.Node, bootID func() (string, error)) bool {
	if bootID == nil {
		return true
	}
	now, err := bootID()
	return err == nil && now == node.Status.NodeInfo.BootID
}
