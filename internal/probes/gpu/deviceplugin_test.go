package gpu_test

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	podresourcesv1 "k8s.io/kubelet/pkg/apis/podresources/v1"

	"github.com/fettle-dev/fettle/internal/host/unixgrpc"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
)

// fakeKubelet serves the allocatable resources of the pod resources API.
type fakeKubelet struct {
	podresourcesv1.UnimplementedPodResourcesListerServer
	mu       sync.Mutex
	response *podresourcesv1.AllocatableResourcesResponse
	err      error
}

func (k *fakeKubelet) GetAllocatableResources(context.Context, *podresourcesv1.AllocatableResourcesRequest) (*podresourcesv1.AllocatableResourcesResponse, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.response, k.err
}

// setGPUs sets the number of allocatable GPUs and the number of replicas of each.
func (k *fakeKubelet) setGPUs(gpus, replicas int) {
	plugin := &podresourcesv1.ContainerDevices{ResourceName: "nvidia.com/gpu"}
	for i := range gpus {
		for r := range replicas {
			id := "GPU-" + strconv.Itoa(i)
			if replicas > 1 {
				id += "::" + strconv.Itoa(r)
			}
			plugin.DeviceIds = append(plugin.DeviceIds, id)
		}
	}
	nic := &podresourcesv1.ContainerDevices{ResourceName: "rdma/hca", DeviceIds: []string{"0", "1", "2", "3", "4", "5", "6", "7"}}
	nvidiaNIC := &podresourcesv1.ContainerDevices{ResourceName: "nvidia.com/hostdev", DeviceIds: []string{"0000:0c:00.0"}}
	k.set(&podresourcesv1.AllocatableResourcesResponse{Devices: []*podresourcesv1.ContainerDevices{plugin, nic, nvidiaNIC}}, nil)
}

func (k *fakeKubelet) set(response *podresourcesv1.AllocatableResourcesResponse, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.response, k.err = response, err
}

func TestDevicePlugin(t *testing.T) {
	a := newNVMLFixture(t, 550)
	a.env.Sockets = unixgrpc.New()
	t.Cleanup(a.env.Sockets.Close)
	c := build[gpu.PluginOptions](a.fixture, gpu.DevicePlugin, nil)
	c.expect("no kubelet", "NotApplicable", "/var/lib/kubelet/device-plugins does not exist")
	a.Write("/var/lib/kubelet/device-plugins/kubelet_internal_checkpoint", "{}")
	a.Write("/var/lib/kubelet/device-plugins/nvidia-notes", "not a socket")
	c.expect("no plugin", gpu.DevicePluginMissing, "no device plugin socket")

	plugin := listen(t, filepath.Join(a.Dir, "var/lib/kubelet/device-plugins/nvidia-gpu.sock"))
	c.expect("no pod resources socket", "OK", "does not report")
	a.Write("/var/lib/kubelet/pod-resources/x", "")
	k := &fakeKubelet{}
	server := grpc.NewServer()
	podresourcesv1.RegisterPodResourcesListerServer(server, k)
	go server.Serve(listen(t, filepath.Join(a.Dir, "var/lib/kubelet/pod-resources/kubelet.sock")))
	t.Cleanup(server.Stop)
	k.setGPUs(8, 1)
	c.expect("all eight", "OK", "has 8 GPUs")
	k.setGPUs(7, 1)
	c.expect("one GPU is marked unhealthy", gpu.GPUsNotAllocatable, "has 7 of 8")
	k.mu.Lock()
	for i := range 20000 {
		k.response.Devices = append(k.response.Devices, &podresourcesv1.ContainerDevices{ResourceName: "rdma/shared_devices_a", DeviceIds: []string{strconv.Itoa(i)}})
	}
	k.mu.Unlock()
	c.expect("beside many shared RDMA devices", gpu.GPUsNotAllocatable, "has 7 of 8")
	k.setGPUs(8, 4)
	c.expect("four replicas per GPU", "OK", "has 8 GPUs")
	k.mu.Lock()
	k.response.Devices[0].DeviceIds = k.response.GetDevices()[0].GetDeviceIds()[1:]
	k.mu.Unlock()
	c.expect("one replica is marked unhealthy", gpu.GPUsNotAllocatable, "has 7 of 8")
	k.setGPUs(7, 4)
	c.expect("seven GPUs with replicas", gpu.GPUsNotAllocatable, "has 7 of 8")
	onGKE := &podresourcesv1.ContainerDevices{ResourceName: "nvidia.com/gpu"}
	for i := range 7 * 4 {
		onGKE.DeviceIds = append(onGKE.DeviceIds, "nvidia"+strconv.Itoa(i/4)+"/vgpu"+strconv.Itoa(i%4))
	}
	k.set(&podresourcesv1.AllocatableResourcesResponse{Devices: []*podresourcesv1.ContainerDevices{onGKE}}, nil)
	c.expect("seven GPUs with GKE's replicas", gpu.GPUsNotAllocatable, "has 7 of 8")
	a.setScenario("0.mig 1", "0.part.0 1g.10gb", "0.part.1 1g.10gb")
	k.setGPUs(9, 1)
	c.expect("partitioned", "OK", "has 9")
	k.setGPUs(8, 1)
	c.expect("one MIG device is missing", gpu.GPUsNotAllocatable, "has 8 of 9")
	a.setScenario()
	k.set(nil, status.Error(codes.Internal, "no"))
	c.expect("the kubelet fails", gpu.DevicePluginNotAsked, "Internal")
	k.setGPUs(8, 1)
	c.expect("recovered", "OK", "")

	listener := plugin.(*net.UnixListener)
	listener.SetUnlinkOnClose(false)
	listener.Close()
	c.expect("the plugin exited and left its socket", gpu.DevicePluginDown, "nothing is listening on /var/lib/kubelet/device-plugins/nvidia-gpu.sock")
	a.Remove("/var/lib/kubelet/device-plugins/nvidia-gpu.sock")
	listen(t, filepath.Join(a.Dir, "var/lib/kubelet/device-plugins/nvidiaGPU-1700000000.sock")) // the name used on GKE
	c.expect("the plugin restarted with another socket name", "OK", "")
}

func listen(t *testing.T, path string) net.Listener {
	t.Helper()
	l, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

func TestPluginOptionsAreStrict(t *testing.T) {
	errs := 0
	gpu.PluginOptions{Sockets: []string{"nvidia*", "a/b", "[x"}}.Validate(func(string, string, ...string) { errs++ })
	if errs != 2 {
		t.Errorf("got %d validation errors, want 2", errs)
	}
}

func TestKubeletRoot(t *testing.T) {
	for name, linked := range map[string]bool{"k0s": false, "MicroK8s": true} {
		t.Run(name, func(t *testing.T) {
			a := newNVMLFixture(t, 550)
			a.env.Sockets = unixgrpc.New()
			t.Cleanup(a.env.Sockets.Close)
			a.Write("/proc/7/comm", "kubelet\n")
			a.Write("/proc/7/cmdline", "kubelet\x00--root-dir=/k\x00")
			a.Write("/k/pod-resources/x", "")
			plugins := "/var/lib/kubelet/device-plugins"
			if linked {
				plugins = "/k/device-plugins"
				a.Write("/var/lib/x", "")
				if err := os.Symlink("/k", filepath.Join(a.Dir, "var/lib/kubelet")); err != nil {
					t.Fatal(err)
				}
			}
			a.Write(plugins+"/x", "")
			listen(t, filepath.Join(a.Dir, plugins, "nvidia.sock"))
			k, server := &fakeKubelet{}, grpc.NewServer()
			k.setGPUs(7, 1)
			podresourcesv1.RegisterPodResourcesListerServer(server, k)
			go server.Serve(listen(t, filepath.Join(a.Dir, "k/pod-resources/kubelet.sock")))
			t.Cleanup(server.Stop)
			build[gpu.PluginOptions](a.fixture, gpu.DevicePlugin, nil).expect("a GPU is missing", gpu.GPUsNotAllocatable, "has 7 of 8")
		})
	}
}
