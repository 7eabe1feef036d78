package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/realnodes"
)

const (
	webReplicas = 3

	// webManifest has a PodDisruptionBudget that allows one eviction at a time.
	webManifest = `apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 3
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      topologySpreadConstraints:
      - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule, nodeTaintsPolicy: Honor, labelSelector: {matchLabels: {app: web}}}
      containers:
      - name: web
        image: ` + realnodes.WebImage + `
        readinessProbe: {httpGet: {port: 8080}, periodSeconds: 2, timeoutSeconds: 30}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: web}
spec:
  minAvailable: 2
  selector: {matchLabels: {app: web}}
`
)

// startWeb starts one web pod on each node.
func (c cluster) startWeb() {
	c.t.Helper()
	c.run("kubectl apply --filename=" + c.manifest(webManifest))
	c.logAndAwait("the web pods", c.webServes(webReplicas), c.spreadWeb)
}

// spreadWeb checks that no node has two web pods, and otherwise deletes one. The scheduler doubles them up if it has not yet seen
// that another node has lost its taint.
func (c cluster) spreadWeb(ctx context.Context) error {
	pods, err := c.readyWebPods(ctx)
	nodes := sets.New[string]()
	for i := range pods {
		if nodes.Has(pods[i].Spec.NodeName) {
			return errors.Join(fmt.Errorf("node %s has two web pods", pods[i].Spec.NodeName), c.Client.Delete(ctx, &pods[i]))
		}
		nodes.Insert(pods[i].Spec.NodeName)
	}
	return err
}

func (c cluster) setMinAvailable(pods int) {
	c.t.Helper()
	c.run(fmt.Sprintf(`kubectl patch poddisruptionbudget web --type=merge --patch='{"spec":{"minAvailable":%d}}'`, pods))
	c.run("kubectl wait poddisruptionbudget/web --timeout=5m --for=jsonpath={.status.desiredHealthy}=" + fmt.Sprint(pods))
}

// readyWebPods returns the web pods that are ready and not being deleted.
func (c cluster) readyWebPods(ctx context.Context) ([]corev1.Pod, error) {
	pods, err := c.pods(ctx, corev1.NamespaceDefault, client.MatchingLabels{"app": "web"})
	return slices.DeleteFunc(pods, func(pod corev1.Pod) bool {
		ready := slices.ContainsFunc(pod.Status.Conditions, func(condition corev1.PodCondition) bool {
			return condition.Type == corev1.PodReady && condition.Status == corev1.ConditionTrue
		})
		return !ready || pod.DeletionTimestamp != nil
	}), err
}

// webServes checks that at least this many web pods are ready.
func (c cluster) webServes(least int) check {
	return func(ctx context.Context) error {
		pods, err := c.readyWebPods(ctx)
		if err == nil && len(pods) < least {
			err = fmt.Errorf("%d web pods are ready, want at least %d", len(pods), least)
		}
		return err
	}
}

// someWebPod returns a ready web pod and its node.
func (c cluster) someWebPod() (corev1.Pod, *realnodes.Node) {
	c.t.Helper()
	c.logAndAwait("the web pods", c.webServes(webReplicas))
	pods, err := c.readyWebPods(c.t.Context())
	must.NoError(c.t, err)
	return pods[0], c.Node(pods[0].Spec.NodeName)
}

// responds checks the process of a pod, whatever its Pod object reports.
func responds(pod corev1.Pod) check {
	return func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+pod.Status.PodIP+":8080", nil)
		if err != nil {
			return err
		}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return err
		}
		return response.Body.Close()
	}
}
