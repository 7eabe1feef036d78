package gpu

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"google.golang.org/grpc"
	podresourcesv1 "k8s.io/kubelet/pkg/apis/podresources/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/gpunames"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/internal/host/unixgrpc"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
)

// migBaseline has the UUID of the GPU of each MIG device. A broken GPU may no longer list its devices.
const migBaseline = "gpu-nvml/mig"

func gpusOfMIGDevices(store *baselines.Store) map[string]string {
	var known map[string]string
	store.Load(migBaseline, &known)
	return known
}

// rememberMIGDevices adds the MIG devices of a sample to migBaseline.
func rememberMIGDevices(store *baselines.Store, devices []protocol.Device) {
	found := map[string]string{}
	for _, d := range devices {
		if d.MIG != nil && d.UUID != "" {
			for _, id := range d.MIG.UUIDs {
				found[id] = d.UUID
			}
		}
	}
	if len(found) > 0 {
		maps.Copy(found, gpusOfMIGDevices(store))
		store.Save(migBaseline, found)
	}
}

// ListPods returns the pods, as NAMESPACE/NAME, to which the kubelet has assigned the GPU that each subject names. The empty subject
// names all GPUs. A MIG device counts for its GPU. It returns none on a host without a kubelet.
func ListPods(ctx context.Context, env probes.Env, hardware *fettlev1alpha1.HostHardware, subjects []string) (health.GPUPods, error) {
	var response *podresourcesv1.ListPodResourcesResponse
	socket := hostlayout.KubeletPath(env.Host, podResourcesFile)
	dialErr, err := env.Sockets.Call(socketPath(env.Host, socket), func(conn grpc.ClientConnInterface) (err error) {
		response, err = podresourcesv1.NewPodResourcesListerClient(conn).List(ctx, &podresourcesv1.ListPodResourcesRequest{}, unixgrpc.LargeResponse)
		return err
	})
	switch {
	case errors.Is(dialErr, fs.ErrNotExist):
		return health.GPUPods{}, nil
	case err != nil:
		return health.GPUPods{}, fmt.Errorf("query the kubelet on %s: %w", socket, cmp.Or(dialErr, err))
	}
	gpus := slices.DeleteFunc(parts.Of(hardware), func(p fettlev1alpha1.Part) bool { return p.Kind != fettlev1alpha1.PartGPU })
	parents := gpusOfMIGDevices(env.Baselines)
	gpuOf := func(d device) (fettlev1alpha1.Part, bool) {
		if d.Minor >= 0 {
			d.ID = env.NVIDIA.AddressOfMinor(d.Minor)
		}
		return gpuNamed(gpus, cmp.Or(parents[d.ID], d.ID))
	}
	onUnknownGPU := podsWith(response, func(d device) bool {
		_, known := gpuOf(d)
		return !known && (d.isGPU || d.IsNVIDIA)
	})
	found := health.GPUPods{ByPart: map[string][]string{}, Complete: len(onUnknownGPU) == 0, OnUnknownGPU: onUnknownGPU}
	for _, subject := range subjects {
		named := parts.Named(hardware, []string{subject})
		found.ByPart[subject] = podsWith(response, func(d device) bool {
			gpu, known := gpuOf(d)
			return subject == "" && (known || d.IsNVIDIA) || slices.Contains(named, gpu)
		})
	}
	return found, nil
}

// podsWith returns the pods in which a container has a selected device, from a device plugin or through a claim.
func podsWith(response *podresourcesv1.ListPodResourcesResponse, selected func(device) bool) (pods []string) {
	for _, pod := range response.GetPodResources() {
		if slices.ContainsFunc(pod.GetContainers(), func(c *podresourcesv1.ContainerResources) bool { return slices.ContainsFunc(devicesOf(c), selected) }) {
			pods = append(pods, pod.GetNamespace()+"/"+pod.GetName())
		}
	}
	return pods
}

// device is a device of a container. isGPU is true if the name of its resource or its driver is that of a GPU.
type device struct {
	gpunames.Device
	isGPU bool
}

func devicesOf(container *podresourcesv1.ContainerResources) (all []device) {
	for _, devices := range container.GetDevices() {
		for _, id := range devices.GetDeviceIds() {
			all = append(all, device{gpunames.OfPlugin(id), gpunames.IsResource(devices.GetResourceName())})
		}
	}
	for _, claim := range container.GetDynamicResources() {
		for _, d := range claim.GetClaimResources() {
			all = append(all, device{gpunames.OfDriver(d.GetDriverName(), d.GetDeviceName()), slices.Contains(gpunames.Drivers, d.GetDriverName())})
		}
	}
	return all
}

// gpuNamed returns the GPU with a UUID or a PCI address. If another GPU has taken the address of a missing one, a pod can only have
// that other one.
func gpuNamed(gpus []fettlev1alpha1.Part, id string) (gpu fettlev1alpha1.Part, known bool) {
	for _, p := range gpus {
		if parts.IsNamed(p.HostDevice, id) && (!known || p.State != fettlev1alpha1.DeviceMissing) {
			gpu = p
			known = true
		}
	}
	return gpu, known
}
