package e2e

import (
	"context"
	"net"
	"os"
	"regexp"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/emptypb"
	corev1 "k8s.io/api/core/v1"
	registrationv1 "k8s.io/kubelet/pkg/apis/pluginregistration/v1"
	"sigs.k8s.io/yaml"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/scratch"
)

// registrar stands in for node-driver-registrar. Its driver shares the socket.
type registrar struct {
	registrationv1.UnimplementedRegistrationServer
	driver string
}

func (r registrar) GetInfo(context.Context, *registrationv1.InfoRequest) (*registrationv1.PluginInfo, error) {
	return &registrationv1.PluginInfo{Type: registrationv1.CSIPlugin, Name: r.driver}, nil
}

// TestNewNodeWaitsForItsCSIDriver follows the recipe in the guide for new nodes.
func TestNewNodeWaitsForItsCSIDriver(t *testing.T) {
	t.Parallel()
	s := stack.ForTest(t, stack.Options{Scheduler: true})
	guide, err := os.ReadFile(s.Path("docs/guides/new-nodes.md"))
	must.NoError(t, err)
	var recipe struct {
		Agent       struct{ Config map[string]any }
		Tolerations []corev1.Toleration
	}
	section := regexp.MustCompile(`(?s)## Wait for a CSI driver.*?\n## `).Find(guide)
	for _, block := range regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllSubmatch(section, -1) {
		must.NoError(t, yaml.Unmarshal(block[1], &recipe))
	}
	config, err := yaml.Marshal(recipe.Agent.Config)
	must.NoError(t, err)
	registry, err := scratch.New("csi") // short enough for sockets
	must.NoError(t, err)
	t.Cleanup(func() { must.NoError(t, registry.Remove()) })

	must.NoError(t, s.ControlPlane.Apply(t.Context(), s.Path("deploy/examples/storage-bootstrap.yaml")))
	n := s.NodeForTest(t, stack.NodeOptions{AgentConfig: string(config), Binds: []machines.Bind{{Source: registry.Path(), Target: "/var/lib/kubelet/plugins_registry"}}})
	await.Within(5*time.Minute).For(t, "a node that waits", s.Says(n.Name, fettlev1alpha1.ConditionStorageReady, corev1.ConditionFalse, "CSIDriverMissing"), s.Tainted(n.Name, storageTaint, true))
	await.For(t, "only the driver's pod to be scheduled",
		newPodIsScheduled(t, s, "job", corev1.ConditionFalse), newPodIsScheduled(t, s, "driver", corev1.ConditionTrue, recipe.Tolerations...))

	server := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, probe grpc.ServerStream) error { return probe.SendMsg(&emptypb.Empty{}) }))
	registrationv1.RegisterRegistrationServer(server, registrar{driver: "ebs.csi.aws.com"})
	l, err := new(net.ListenConfig).Listen(t.Context(), "unix", registry.Join("ebs.csi.aws.com-reg.sock"))
	must.NoError(t, err)
	go server.Serve(l)
	t.Cleanup(server.Stop)
	await.Within(5*time.Minute).For(t, "the node to open", s.Tainted(n.Name, storageTaint, false))
}
