package bundle

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/operate"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/version"
)

const (
	maxAgentLogs, maxControllerLogs = 20, 5
	// logLines limits each log, and logTimeout the wait for a kubelet.
	logLines   = 5000
	logTimeout = 20 * time.Second
	// pageSize and maxObjects limit the objects of one request and of one kind.
	pageSize, maxObjects = 500, 20000
)

// source is a collection of API objects.
type source struct {
	// name is the name of the file, without extension.
	name, path     string
	labels, fields string
	// optional is true if the cluster need not serve the kind.
	optional bool
}

func sources(namespace string) []source {
	const ours, nodeWright = "/apis/fettle.dev/v1alpha1/", "/apis/nodewright.nvidia.com/v1alpha1/"
	apps, workloads := "/apis/apps/v1/namespaces/"+namespace, fleet.WorkloadSelector
	return []source{
		// These four come first, because they have the values to remove from all other files.
		{name: "nodewrights", path: fleet.NodeWrightsPath, optional: true},
		{name: "hostworks", path: fleet.HostWorksPath},
		{name: "repairpolicies", path: fleet.RepairPoliciesPath, optional: true},
		{name: "maintenances", path: fleet.MaintenancesPath, optional: true},
		{name: "deploymentpolicies", path: nodeWright + "deploymentpolicies", optional: true},
		{name: "operations", path: ours + "operations"},
		{name: "silences", path: ours + "silences"},
		{name: "fleetpolicies", path: fleet.PoliciesPath},
		{name: "nodereadinessrules", path: fleet.RulesPath, optional: true},
		{name: "deployments", path: apps + "/deployments", labels: workloads},
		{name: "daemonsets", path: apps + "/daemonsets", labels: workloads},
		{name: "leader-leases", path: "/apis/coordination.k8s.io/v1/namespaces/" + namespace + "/leases"},
		{name: "hosts", path: fleet.HostsPath},
		{name: "nodes", path: fleet.NodesPath},
		{name: "pods", path: "/api/v1/namespaces/" + namespace + "/pods", labels: workloads},
		{name: "agent-leases", path: "/apis/coordination.k8s.io/v1/namespaces/" + fettlev1alpha1.LeaseNamespace + "/leases"},
		{name: "poddisruptionbudgets", path: "/apis/policy/v1/poddisruptionbudgets"},
		{name: "events", path: "/api/v1/namespaces/" + namespace + "/events"},
		// Events about cluster-scoped objects are in the namespace default.
		{name: "cluster-events", path: "/api/v1/namespaces/default/events", fields: "involvedObject.namespace="},
	}
}

// collector fills an archive.
type collector struct {
	s        *session.Session
	loader   *fleet.Loader
	archive  *archive
	redactor redactor
	// rank orders the nodes, starting at 1. Named nodes come first, then those with the worst verdict.
	rank map[string]int
}

// collect returns an error only if the cluster is unusable or a node pattern is wrong.
func (c *collector) collect(ctx context.Context, patterns []string) error {
	server, err := c.loader.Kube.Discovery().RESTClient().Get().AbsPath("/version").DoRaw(ctx)
	if _, isUnreachable := errors.AsType[*url.Error](err); isUnreachable || apierrors.IsUnauthorized(err) {
		return fmt.Errorf("get the cluster's version: %w", err)
	}
	c.archive.add("versions.txt", fmt.Appendf(nil, "plugin: %s\nkubernetes: %s\n", version.String(), server))
	if err := c.rankNodes(ctx, patterns); err != nil {
		return err
	}
	var pods []map[string]any
	for _, from := range sources(c.s.Namespace()) {
		objects, err := c.list(ctx, from)
		if err != nil && (!from.optional || !apierrors.IsNotFound(err)) {
			c.problem(ctx, from.name, err)
		}
		if err == nil || len(objects) > 0 {
			c.addObjects(from.name+".yaml", objects)
		}
		if from.name == "pods" {
			pods = objects
		}
	}
	c.addLogs(ctx, pods)
	return nil
}

func (c *collector) problem(ctx context.Context, what string, err error) {
	c.archive.problem("%s: %s", what, c.redactor.text(c.s.Explain(ctx, err)))
}

func (c *collector) rankNodes(ctx context.Context, patterns []string) error {
	c.rank = map[string]int{}
	o, err := c.loader.Load(ctx, fleet.All&^fleet.Components)
	if err != nil {
		if o, err = c.loader.Load(ctx, fleet.Nodes); err != nil {
			return nil //nolint:nilerr // the files for these kinds report the error
		}
	}
	var order []string
	if len(patterns) > 0 {
		all := make([]operate.Node, len(o.Nodes))
		for i := range all {
			all[i].Name = o.Nodes[i].Name
		}
		named, err := operate.MatchNodes(all, patterns)
		if err != nil {
			return err
		}
		order = operate.Names(named)
	}
	for _, n := range o.Summarize() {
		order = append(order, n.Name)
	}
	for i, name := range slices.Backward(order) {
		c.rank[name] = i + 1
	}
	return nil
}

// list returns the objects of a source without their secret fields. After an error it returns those that it has read.
func (c *collector) list(ctx context.Context, from source) (objects []map[string]any, _ error) {
	for next := ""; ; {
		result := c.loader.Kube.Discovery().RESTClient().Get().AbsPath(from.path).SetHeader("Accept", "application/json").
			Param("limit", fmt.Sprint(pageSize)).Param("continue", next).Param("labelSelector", from.labels).Param("fieldSelector", from.fields).Do(ctx)
		var page struct {
			Metadata struct{ Continue string }
			Items    []map[string]any
		}
		body, _ := result.Raw()
		if err := cmp.Or(result.Error(), json.Unmarshal(body, &page)); err != nil {
			return objects, err
		}
		for _, object := range page.Items {
			c.redactor.fields(object)
		}
		switch objects, next = append(objects, page.Items...), page.Metadata.Continue; {
		case next == "":
			return objects, nil
		case len(objects) >= maxObjects:
			return objects, fmt.Errorf("only the first %d objects were read", len(objects))
		}
	}
}

// rankOf returns the rank of the node that an object is about, or 0 if there is none.
func (c *collector) rankOf(object map[string]any) int {
	for _, at := range [][]string{{"spec", "nodeName"}, {"involvedObject", "name"}, {"metadata", "name"}} {
		if name, _, _ := unstructured.NestedString(object, at...); name != "" {
			if labels, _, _ := unstructured.NestedStringMap(object, "metadata", "labels"); labels["app.kubernetes.io/name"] == "controller" {
				return 0
			}
			return c.rank[name]
		}
	}
	return 0
}

// addObjects sorts the objects by rank, and adds as many as fit as one YAML file.
func (c *collector) addObjects(file string, objects []map[string]any) {
	slices.SortStableFunc(objects, func(a, b map[string]any) int { return c.rankOf(a) - c.rankOf(b) })
	var content []byte
	for i, object := range objects {
		c.redactor.messages(object)
		encoded, _ := yaml.Marshal(object) // it was decoded from JSON
		if len(content)+len("---\n")+len(encoded) > c.archive.room() {
			c.archive.problem("%s: has only %d of %d objects; raise --max-size, or put nodes first with --node", file, i, len(objects))
			break
		}
		content = append(append(content, "---\n"...), encoded...)
	}
	c.archive.add(file, content)
}

// podLog is the log of a container.
type podLog struct {
	pod     *corev1.Pod
	options corev1.PodLogOptions
	file    string
	content []byte
	err     error
}

// addLogs adds the logs of the first pods. It reads them at once, because each unreachable kubelet costs a timeout.
func (c *collector) addLogs(ctx context.Context, pods []map[string]any) {
	var all []*podLog
	left := map[string]int{"nodeagent": maxAgentLogs, "controller": maxControllerLogs}
	for _, object := range pods {
		pod := &corev1.Pod{}
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object, pod); err != nil {
			c.problem(ctx, "the log of a pod", err)
			continue
		}
		if pod.Spec.NodeName == "" {
			continue
		}
		program := strings.TrimSuffix(pod.Labels["app.kubernetes.io/name"], "-gpu")
		if left[program]--; left[program] < 0 {
			continue
		}
		file := path.Join("logs", pod.Spec.NodeName+"_"+pod.Name)
		options := corev1.PodLogOptions{Container: program, TailLines: new(int64(logLines)), LimitBytes: new(c.archive.perFile * share)}
		all = append(all, &podLog{pod: pod, options: options, file: file + ".log"})
		if options.Previous = true; slices.ContainsFunc(pod.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool { return s.RestartCount > 0 }) {
			all = append(all, &podLog{pod: pod, options: options, file: file + ".previous.log"})
		}
	}
	limited, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	var reading sync.WaitGroup
	for _, l := range all {
		reading.Go(func() {
			result := c.loader.Kube.CoreV1().Pods(l.pod.Namespace).GetLogs(l.pod.Name, &l.options).Do(limited)
			l.content, _ = result.Raw()
			l.err = result.Error()
		})
	}
	reading.Wait()
	for _, l := range all {
		switch {
		case apierrors.IsNotFound(l.err), errors.Is(l.err, context.DeadlineExceeded): // Explain would blame the cluster
			c.archive.problem("%s: the kubelet did not return the log", l.file)
		case l.err != nil:
			c.problem(ctx, l.file, l.err)
		default:
			c.archive.add(l.file, []byte(c.redactor.text(string(l.content))))
		}
	}
}
