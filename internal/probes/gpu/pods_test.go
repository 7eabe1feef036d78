package gpu_test

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	podresourcesv1 "k8s.io/kubelet/pkg/apis/podresources/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/host/unixgrpc"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
	"github.com/fettle-dev/fettle/test/fakenvml"
)

// podKubelet lists pods that are written as "NAME RESOURCE ID...", with one container for each ID. A resource without a slash is
// a DRA driver.
type podKubelet struct {
	podresourcesv1.UnimplementedPodResourcesListerServer
	pods []string
}

func (k podKubelet) List(context.Context, *podresourcesv1.ListPodResourcesRequest) (*podresourcesv1.ListPodResourcesResponse, error) {
	response := &podresourcesv1.ListPodResourcesResponse{}
	for _, line := range k.pods {
		words := strings.Fields(line)
		pod := &podresourcesv1.PodResources{Namespace: "n", Name: words[0]}
		for _, id := range words[2:] {
			container := &podresourcesv1.ContainerResources{}
			if strings.Contains(words[1], "/") {
				container.Devices = []*podresourcesv1.ContainerDevices{{ResourceName: words[1], DeviceIds: []string{id}}}
			} else {
				container.DynamicResources = []*podresourcesv1.DynamicResource{{ClaimResources: []*podresourcesv1.ClaimResource{{DriverName: words[1], DeviceName: id}}}}
			}
			pod.Containers = append(pod.Containers, container)
		}
		response.PodResources = append(response.PodResources, pod)
	}
	return response, nil
}

func (f *fixture) serveKubelet(pods ...string) {
	f.env.Sockets = unixgrpc.New()
	f.t.Cleanup(f.env.Sockets.Close)
	f.Write("/var/lib/kubelet/pod-resources/x", "")
	server := grpc.NewServer()
	podresourcesv1.RegisterPodResourcesListerServer(server, podKubelet{pods: pods})
	go server.Serve(listen(f.t, filepath.Join(f.Dir, "var/lib/kubelet/pod-resources/kubelet.sock")))
	f.t.Cleanup(server.Stop)
}

func TestListPods(t *testing.T) {
	a := newFixture(t, fakenvml.NewDGX(t, "550.54.15"))
	a.env.Sockets = unixgrpc.New()
	t.Cleanup(a.env.Sockets.Close)
	at := fakenvml.EightGPUs
	hardware := &fettlev1alpha1.HostHardware{GPUs: []fettlev1alpha1.DeviceGroup{{Devices: []fettlev1alpha1.HostDevice{
		{Address: at[0], UUID: "GPU-0"},
		{Address: at[1], UUID: "GPU-1"},
		{Address: at[2], UUID: "GPU-2", State: fettlev1alpha1.DeviceMissing},
		{Address: at[3]},
		{Address: at[4], UUID: "GPU-4", State: fettlev1alpha1.DeviceMissing},
		{Address: at[4], UUID: "GPU-renumbered"},
		{Address: at[5], UUID: "GPU-5"},
	}}}}
	if pods, err := gpu.ListPods(t.Context(), a.env, hardware, at); pods.ByPart != nil || pods.Complete || err != nil {
		t.Errorf("without a kubelet: got %v, %v", pods, err)
	}
	build[gpu.DriverOptions](a, gpu.Driver, nil).expect("the minor numbers are read", "OK", "")
	a.Remove("/proc/driver/nvidia/gpus/" + at[2])
	a.serveKubelet(
		"whole nvidia.com/gpu GPU-0",
		"shared nvidia.com/gpu.shared GPU-1::0",
		"containers nvidia.com/gpu GPU-10::0 GPU-1::1 GPU-1::2",
		"lost nvidia.com/pgpu GPU-2",
		"gke nvidia.com/gpu nvidia2",
		"gke-shared nvidia.com/gpu nvidia2/vgpu3",
		"address amd.com/gpu "+at[3],
		"moved nvidia.com/gpu GPU-renumbered nvidia4",
		"unknown nvidia.com/gpu nvidia20",
		"mig nvidia.com/mig-1g.10gb MIG-5 MIG-GPU-0/1/0",
		"gke-mig nvidia.com/gpu nvidia5/gi0/vgpu1",
		"claim gpu.nvidia.com gpu-0 gpu-2",
		"mig-claim gpu.nvidia.com gpu-5-mig-1g10gb-19-0",
		"channel compute-domain.nvidia.com channel-0",
		"other-driver gpu.example.com gpu-1",
		"nic nvidia.com/hostdev 5 0000:ff:00.0",
		"cpu none",
	)
	for subject, want := range map[string]string{
		at[0]: "n/whole n/claim", "GPU-0": "n/whole n/claim", at[1]: "n/shared n/containers", at[2]: "n/lost n/gke n/gke-shared n/claim", at[3]: "n/address",
		at[4]: "", at[5]: "n/gke-mig n/mig-claim", at[6]: "",
		"": "n/whole n/shared n/containers n/lost n/gke n/gke-shared n/address n/moved n/unknown n/mig n/gke-mig n/claim n/mig-claim",
	} {
		pods, err := gpu.ListPods(t.Context(), a.env, hardware, []string{subject})
		if got := strings.Join(pods.ByPart[subject], " "); got != want || err != nil {
			t.Errorf("%q: got %q, %v, want %q", subject, got, err, want)
		}
	}
}

func TestPodsComplete(t *testing.T) {
	hardware := &fettlev1alpha1.HostHardware{GPUs: []fettlev1alpha1.DeviceGroup{{Devices: []fettlev1alpha1.HostDevice{{Address: "0000:1b:00.0", UUID: "GPU-0"}}}}}
	for pod, want := range map[string]bool{
		"whole nvidia.com/gpu GPU-0":                  true,
		"nic nvidia.com/hostdev 5":                    true,
		"channel compute-domain.nvidia.com channel-0": true,
		"mig nvidia.com/mig-1g.10gb MIG-5":            false,
		"index nvidia.com/gpu 3":                      false,
		"claim gpu.amd.com gpu-0":                     false,
	} {
		t.Run(strings.Fields(pod)[0], func(t *testing.T) {
			a := newFixture(t, fakenvml.NewDGX(t, "550.54.15"))
			a.serveKubelet(pod)
			if got, err := gpu.ListPods(t.Context(), a.env, hardware, []string{"GPU-0"}); got.Complete != want || err != nil {
				t.Errorf("got %+v, %v", got, err)
			}
		})
	}
}

func TestPodsOfMIGDevices(t *testing.T) {
	a := newNVMLFixture(t, 550)
	file := filepath.Join(t.TempDir(), "baselines.json")
	a.restartAgent(file, "boot")
	a.setScenario("0.mig 1", "0.part.0 3g.40gb", "0.part.1 3g.40gb", "1.mig 1", "1.part.0 7g.80gb")
	a.nvmlCheck(time.Minute).expect("before the fault", "OK", "")
	a.setScenario("0.nvmlDeviceGetUUID 15", "1.mig 1", "1.part.0 7g.80gb")
	a.restartAgent(file, "boot")
	defer a.env.Baselines.Close()
	a.nvmlCheck(time.Minute).Run(t.Context())

	const uuid = "-00000000-0000-0000-%04d-%012d"
	at := fakenvml.EightGPUs
	hardware := &fettlev1alpha1.HostHardware{GPUs: []fettlev1alpha1.DeviceGroup{{Devices: []fettlev1alpha1.HostDevice{
		{Address: at[0], UUID: fmt.Sprintf("GPU"+uuid, 0, 0)}, {Address: at[1], UUID: fmt.Sprintf("GPU"+uuid, 0, 1)},
	}}}}
	a.serveKubelet(fmt.Sprintf("a nvidia.com/mig-3g.40gb MIG"+uuid, 0, 0), fmt.Sprintf("b nvidia.com/gpu MIG"+uuid+"::2", 1, 0), fmt.Sprintf("c nvidia.com/gpu MIG"+uuid, 0, 1))
	got, err := gpu.ListPods(t.Context(), a.env, hardware, at[:1])
	if pods := strings.Join(got.ByPart[at[0]], " "); pods != "n/a n/b" || !got.Complete || err != nil {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestMemoryCheckStatesThatItHasNotReadTheRows(t *testing.T) {
	a := newNVMLFixture(t, 550)
	a.setScenario("0.mig 1", "0.nvmlDeviceGetRemappedRows 3")
	build[gpu.MemoryOptions](a.fixture, gpu.Memory, nil).expect("under MIG", "OK", "rows of GPU "+fakenvml.EightGPUs[0]+" were not read")
}
