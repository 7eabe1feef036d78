package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	corev1 "k8s.io/api/core/v1"
	runtimev1 "k8s.io/cri-api/pkg/apis/runtime/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// daemons stands in for the kubelet, the container runtime and the Cilium agent of one node.
type daemons struct {
	runtimev1.UnimplementedRuntimeServiceServer
	*stack.Node
	busy   atomic.Bool
	cilium *http.Server
}

// delay makes a busy daemon slower than the timeout of any of its checks.
func (d *daemons) delay() {
	if d.busy.Load() {
		time.Sleep(6 * time.Second)
	}
}

func (d *daemons) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	d.delay()
	fmt.Fprint(w, "{}")
}

func (d *daemons) Version(context.Context, *runtimev1.VersionRequest) (*runtimev1.VersionResponse, error) {
	return &runtimev1.VersionResponse{RuntimeName: "containerd"}, nil
}

func (d *daemons) Status(context.Context, *runtimev1.StatusRequest) (*runtimev1.StatusResponse, error) {
	d.delay()
	ready := []*runtimev1.RuntimeCondition{{Type: runtimev1.RuntimeReady, Status: true}, {Type: runtimev1.NetworkReady, Status: true}}
	return &runtimev1.StatusResponse{Status: &runtimev1.RuntimeStatus{Conditions: ready}}, nil
}

// nodeWithDaemons starts a node whose agent has the default configuration, and the given service address in its environment.
func nodeWithDaemons(t *testing.T, s *stack.Stack, name, serviceURL string) *daemons {
	d := &daemons{}
	sockets := t.TempDir()
	listen := func(name string) net.Listener {
		l, err := net.Listen("unix", filepath.Join(sockets, name))
		must.NoError(t, err)
		return l
	}
	cri := grpc.NewServer()
	runtimev1.RegisterRuntimeServiceServer(cri, d)
	go func(l net.Listener) { _ = cri.Serve(l) }(listen("containerd.sock"))
	t.Cleanup(cri.Stop)
	d.cilium = &http.Server{Handler: d, ReadHeaderTimeout: time.Minute}
	go func(l net.Listener) { _ = d.cilium.Serve(l) }(listen("cilium.sock"))
	t.Cleanup(func() { _ = d.cilium.Close() })
	kubelet := httptest.NewServer(d)
	t.Cleanup(kubelet.Close)
	must.NoError(t, os.Chmod(sockets, 0o755))

	service, err := url.Parse(serviceURL)
	must.NoError(t, err)
	d.Node = s.NodeForTest(t, stack.NodeOptions{Name: name, Binds: []machines.Bind{{Source: sockets, Target: "/srv/sockets"}}})
	must.NoError(t, d.StopAgent(t.Context()))
	_, err = d.Machine.Exec(t.Context(), "sh", "-ec", fmt.Sprintf(`
ln -s /srv/sockets /run/cilium; ln -s /srv/sockets /run/containerd
cp -r /opt/cni/bin /srv/bin; cp /srv/bin/bridge /srv/bin/cilium-cni; mount --bind /srv/bin /opt/cni/bin
echo '{"cniVersion": "0.4.0", "name": "cilium", "plugins": [{"type": "cilium-cni"}]}' > %s
mkdir -p /var/lib/kubelet; echo 'healthzPort: %d' > /var/lib/kubelet/config.yaml
printf 'KUBERNETES_SERVICE_HOST=%s\nKUBERNETES_SERVICE_PORT=%s\n' >> /etc/fettle/nodeagent.env
echo FETTLE_CHECKS_FORWARDING_SEVERITY=info >> /etc/fettle/nodeagent.env # it is the test host's setting`,
		stack.CNIConfigPath, kubelet.Listener.Addr().(*net.TCPAddr).Port, service.Hostname(), service.Port()))
	must.NoError(t, err)
	must.NoError(t, d.StartAgent(t.Context()))
	return d
}

// reports returns a check that the agent has this reason for all named checks. It needs no API server.
func reports(n *stack.Node, reason string, checks ...string) func(context.Context) error {
	return func(ctx context.Context) error {
		out, err := n.Machine.Exec(ctx, "sh", "-c", "nodeagent status --output=json || true")
		if err != nil {
			return err
		}
		var status api.Status
		if err := json.Unmarshal([]byte(out), &status); err != nil {
			return fmt.Errorf("%w in %s", err, out)
		}
		found := map[string]string{}
		for _, c := range status.Health.Checks {
			found[c.Name] = c.Reason + ": " + c.Message
		}
		for _, name := range checks {
			if !strings.HasPrefix(found[name], reason+":") {
				return fmt.Errorf("check %s of %s has %q, want %s", name, n.Name, found[name], reason)
			}
		}
		return nil
	}
}

func TestOnlyLocalFaultsTaint(t *testing.T) {
	t.Parallel()
	tier.BeyondCI(t)
	ctx := t.Context()
	s := stack.ForTest(t, stack.Options{})
	proxy := httptest.NewServer(http.NotFoundHandler())
	defer proxy.Close()
	one := nodeWithDaemons(t, s, "one", s.ControlPlane.Config().Host)
	two := nodeWithDaemons(t, s, "two", proxy.URL)
	queried := []string{"kubelet", "container-runtime", "runtime-network", "cni-daemon"}
	healthy := func(n *stack.Node) func(context.Context) error {
		return await.All(reports(n, "OK", append(queried, "service-proxy")...), networkHealthy(s, n),
			s.Says(n.Name, stack.ConditionRuntimeReady, corev1.ConditionTrue, ""))
	}
	await.Within(6*time.Minute).For(t, "healthy nodes", healthy(one.Node), healthy(two.Node))
	must.NoError(t, s.ControlPlane.Apply(ctx, s.Path("deploy/examples/network-ready.yaml")))
	must.NoError(t, s.ApplyRules(ctx, []string{one.Name, two.Name}, stack.ConditionRuntimeReady))
	cursors := map[*daemons]string{one: journalCursor(t, one.Machine), two: journalCursor(t, two.Machine)}

	for range tier.Scale(1, 3) {
		s.ControlPlane.StopAPIServer()
		two.busy.Store(true)
		await.Within(6*time.Minute).For(t, "the outage and the load to show", reports(one.Node, "APIServerOutage", "service-proxy"), reports(two.Node, "CheckSlow", queried...))
		must.NoError(t, s.ControlPlane.StartAPIServer(ctx))
		await.Within(6*time.Minute).For(t, "the load to be published", s.Says(two.Name, stack.ConditionRuntimeReady, corev1.ConditionTrue, "CheckSlow"), s.Tainted(two.Name, networkTaint, false))
		two.busy.Store(false)
		await.Within(6*time.Minute).For(t, "healthy nodes", healthy(one.Node), healthy(two.Node))
	}
	for n, cursor := range cursors {
		if journalContains(n.Machine, "verdict=fatal", cursor)(ctx) == nil || journalContains(n.Machine, "verdict=unknown", cursor)(ctx) == nil {
			t.Errorf("a check of %s was fatal or unknown", n.Name)
		}
		must.NoError(t, journalContains(n.Machine, "verdict=degraded", cursor)(ctx))
	}

	must.NoError(t, liftTaintLimit(ctx, s))
	must.NoError(t, one.cilium.Close())
	proxy.Close()
	await.Within(6*time.Minute).For(t, "the taints for local faults",
		s.Says(one.Name, fettlev1alpha1.ConditionNetworkReady, corev1.ConditionFalse, "CNIDaemonDown"), s.Tainted(one.Name, networkTaint, true),
		s.Says(two.Name, fettlev1alpha1.ConditionNetworkReady, corev1.ConditionFalse, "ServiceAddressUnreachable"), s.Tainted(two.Name, networkTaint, true))
}

func TestFlappingIsClearedByOneCommand(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	s, n := healthyNode(t)
	for _, after := range []string{"OK", "OK", "Flapping", "Flapping"} {
		must.NoError(t, n.BreakCNI(ctx))
		// The Node can still show the previous round's fault, so only the agent can confirm this one.
		await.For(t, "the real reason", reports(n, "CNIConfigInvalid", "cni-config"), networkBroken(s, n))
		must.NoError(t, n.RepairCNI(ctx))
		await.For(t, "the repair", reports(n, after, "cni-config"))
	}
	await.For(t, "the hold", s.Says(n.Name, fettlev1alpha1.ConditionNetworkReady, corev1.ConditionFalse, "Flapping"))
	node, err := s.GetNode(ctx, n.Name)
	must.NoError(t, err)
	command := regexp.MustCompile(`nodeagent [^;]+`).FindString(stack.FindCondition(node, fettlev1alpha1.ConditionNetworkReady).Message)
	if _, err := n.Machine.Exec(ctx, "sh", "-c", command+"-typo"); err == nil || !strings.Contains(err.Error(), "unknown check") {
		t.Errorf("an unknown check: %v", err)
	}
	if out, err := n.Machine.Exec(ctx, "sh", "-c", command); err != nil || !strings.Contains(out, "cleared cni-config") {
		t.Fatalf("%s: %q, %v", command, out, err)
	}
	await.For(t, "the node to be healthy", networkHealthy(s, n))
}
