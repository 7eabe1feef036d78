package agent

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/agent/kubeclient"
	"github.com/fettle-dev/fettle/internal/agent/reporter"
	"github.com/fettle-dev/fettle/internal/decide/nodelabels"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

const featureLabel = "feature.node.kubernetes.io/lustre" // which the controller's cache packs

// labelledNode is a node with the real controller and the agent's real session, in simulated time. It stands in for the
// reload.Watcher, whose file watch would stop that time.
type labelledNode struct {
	*simcluster.Cluster
	t         *testing.T
	leader    *simcluster.Controller
	agent     *cluster
	stopAgent func()

	mu sync.Mutex
	// keys are those that the overlays select by, and labels are what the agent has read.
	keys   []string
	labels nodelabels.Set
	// requests counts those for the Node and the Host, except for watches. failing is the one that fails.
	requests map[string]int
	failing  string
}

func onLabelledNode(t *testing.T, name string, scenario func(*labelledNode)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
			n := &labelledNode{Cluster: c, t: t, keys: []string{featureLabel, "pool"}, requests: map[string]int{}}
			c.AgentConn.SetFaults(memapi.Faults{Intercept: n.intercept})
			c.ControllerConn.SetFaults(memapi.Faults{Intercept: n.intercept})
			must.NoError(t, c.Create(t.Context(), &corev1.Node{Name: "a", Labels: map[string]string{"pool": "batch"}}))
			n.leader = c.StartController()
			n.startAgent()
			n.expect("!" + featureLabel + " pool=batch")
			scenario(n)
		})
	})
}

func (n *labelledNode) intercept(r memapi.Request) error {
	if r.Name != "a" || r.Verb == "watch" || r.Verb == "list" || r.Resource != "nodes" && r.Resource != "hosts" {
		return nil
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	request := strings.TrimSpace(r.Verb + " " + r.Resource + " " + r.Subresource)
	n.requests[request]++
	if request == n.failing {
		return errors.New("connection reset")
	}
	return nil
}

func (n *labelledNode) locked(change func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	change()
}

func (n *labelledNode) overlayLabels() (described []string) {
	n.locked(func() { described = n.labels.Describe(n.keys) })
	return described
}

func (n *labelledNode) startAgent() {
	var progress atomic.Uint64
	agent := newCluster(clusterOptions{
		node: "a", self: fettlev1alpha1.HostAgent{ID: "a_1", BootID: "boot", StartedAt: metav1.Now()}, log: slog.New(slog.DiscardHandler),
		heartbeat:     config.Heartbeat{Interval: 10 * time.Second, LeaseDuration: 40 * time.Second, StatusTimeout: 5 * time.Second},
		progress:      func() uint64 { return progress.Add(1) },
		onLabels:      func(labels map[string]string, _ bool) { n.locked(func() { n.labels = labels }) },
		overlayLabels: n.overlayLabels,
	})
	agent.setRuntime(reporter.Runtime{Reachable: true})
	agent.setReport(healthReport(""))
	ctx, cancel := context.WithCancel(n.t.Context())
	var running sync.WaitGroup
	running.Go(func() { _, _, _ = agent.runSession(ctx, kubeclient.Candidate{Config: n.AgentConn.Config()}) })
	n.agent = agent
	n.stopAgent = func() { cancel(); running.Wait() }
	n.t.Cleanup(n.stopAgent)
}

// label sets a label to a value in JSON, and lets a second pass.
func (n *labelledNode) label(key, value string) {
	patch := client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"labels":{"`+key+`":`+value+`}}}`))
	must.NoError(n.t, n.Patch(n.t.Context(), &corev1.Node{Name: "a"}, patch))
	time.Sleep(time.Second)
}

func (n *labelledNode) selectBy(keys ...string) {
	n.locked(func() { n.keys = keys })
	n.agent.wakeReporter()
}

// expect checks the agent's labels after a minute.
func (n *labelledNode) expect(want string) {
	n.t.Helper()
	time.Sleep(time.Minute)
	if got := strings.Join(n.overlayLabels(), " "); got != want {
		n.t.Fatalf("the agent has the labels %q, want %q", got, want)
	}
}

func (n *labelledNode) expectRequests(want map[string]int, during func()) {
	n.t.Helper()
	n.locked(func() { clear(n.requests) })
	during()
	time.Sleep(3 * time.Minute)
	n.mu.Lock()
	defer n.mu.Unlock()
	if !maps.Equal(n.requests, want) {
		n.t.Errorf("got the requests %v, want %v", n.requests, want)
	}
}

func TestAgentFollowsTheLabelsOfItsOverlays(t *testing.T) {
	t.Parallel()
	const training = "!" + featureLabel + " pool=training"
	for name, scenario := range map[string]func(*labelledNode){
		"a label is changed, added and removed": func(n *labelledNode) {
			n.label("pool", `"training"`)
			n.expect(training)
			n.label(featureLabel, `""`)
			n.expect(featureLabel + "= pool=training")
			n.label("pool", "null")
			n.expect(featureLabel + "= !pool")
		},
		"the file changes after the label": func(n *labelledNode) {
			n.label("zone", `"b"`)
			n.selectBy("zone")
			n.expect("zone=b")
		},
		"the controller is down": func(n *labelledNode) {
			n.leader.Stop()
			n.label("pool", `"training"`)
			n.StartController()
			n.expect(training)
		},
		"the agent is down": func(n *labelledNode) {
			n.stopAgent()
			n.label("pool", `"training"`)
			n.startAgent()
			n.expect(training)
		},
		"the agent reads a value that the controller never sees": func(n *labelledNode) {
			n.leader.Stop()
			n.stopAgent()
			n.label("pool", `"training"`)
			n.startAgent()
			n.expect(training)
			n.label("pool", `"batch"`)
			n.StartController()
			n.expect("!" + featureLabel + " pool=batch")
		},
		"the read of the Node fails": func(n *labelledNode) { n.followsDespiteFailed("get nodes", training) },
		"the signal fails":           func(n *labelledNode) { n.followsDespiteFailed("patch hosts", training) },
	} {
		onLabelledNode(t, name, scenario)
	}
}

func (n *labelledNode) followsDespiteFailed(request, want string) {
	n.locked(func() { n.failing = request })
	n.label("pool", `"training"`)
	n.expect("!" + featureLabel + " pool=batch")
	n.locked(func() { n.failing = "" })
	n.expect(want)
}

func TestOnlyTheLabelsOfOverlaysCauseRequests(t *testing.T) {
	t.Parallel()
	for name, scenario := range map[string]func(*labelledNode){
		"another label": func(n *labelledNode) { n.expectRequests(nil, func() { n.label("load", `"7"`) }) },
		"no overlays": func(n *labelledNode) {
			n.selectBy()
			n.expect("")
			n.expectRequests(nil, func() { n.label("pool", `"training"`) })
		},
		"a new controller": func(n *labelledNode) {
			n.leader.Stop()
			n.expectRequests(nil, func() { n.StartController() })
		},
		"a silent agent": func(n *labelledNode) {
			n.stopAgent()
			time.Sleep(10 * time.Minute)
			n.expectRequests(nil, func() { n.label("pool", `"training"`) })
		},
		"a label of an overlay": func(n *labelledNode) {
			// The simulated API has no managed fields, so the agent applies its conditions after every read.
			want := map[string]int{"patch hosts": 1, "get nodes": 1, "patch nodes status": 1, "patch hosts status": 1}
			n.expectRequests(want, func() { n.label("pool", `"training"`) })
		},
	} {
		onLabelledNode(t, name, scenario)
	}
}
