package gpu

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	podresourcesv1 "k8s.io/kubelet/pkg/apis/podresources/v1"

	"github.com/fettle-dev/fettle/internal/gpunames"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/internal/host/unixgrpc"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the gpu-device-plugin check.
const (
	DevicePluginMissing     = "DevicePluginMissing"
	DevicePluginDown        = "DevicePluginDown"
	GPUsNotAllocatable      = "GPUsNotAllocatable"
	DevicePluginNotAsked    = "DevicePluginNotAsked"
	CDIDisabled             = "CDIDisabled"
	ComputeDomainDriverDown = "ComputeDomainDriverDown"
)

// pluginReasons are part of the public API.
var pluginReasons = reasons.Table{
	{Name: CDIDisabled, Severity: reasons.Fatal, Class: reasons.NotHardware, Driver: reasons.DriverStarting, Description: "a DRA driver offers the GPUs, but CDI is off in the container runtime, so containers start without their GPUs", Action: "set enable_cdi = true in the configuration of containerd, and restart it"},
	{Name: DevicePluginMissing, Severity: reasons.Degraded, WithholdsGPUs: true, Description: "the node runs a kubelet but neither a device plugin nor a DRA driver for GPUs, so pods cannot get them", Action: "check that the pod of NVIDIA's device plugin or DRA driver runs on this node, and read its log"},
	{Name: DevicePluginDown, Severity: reasons.Degraded, WithholdsGPUs: true, Description: "the device plugin or the DRA driver for GPUs has stopped; without its DRA driver, a pod with a claim cannot end", Action: "find out why its pod has exited or left the node, and delete the pod if it does not restart"},
	{Name: GPUsNotAllocatable, Severity: reasons.Degraded, WithholdsGPUs: true, Description: "the kubelet has fewer allocatable GPUs than NVML lists", Action: "find the unhealthy GPU in the NVIDIA device plugin's log; the plugin never rechecks a GPU, so restart its pod after the GPU recovers"},
	{Name: ComputeDomainDriverDown, Severity: reasons.Degraded, Description: "NVIDIA's DRA driver for ComputeDomains has stopped, so pods that use NVLink between nodes can neither start nor end", Action: "read the log of the container compute-domains in the driver's pod on this node; if you have uninstalled the driver, remove the directory that the message names"},
	{Name: DevicePluginNotAsked, External: true, Severity: reasons.Degraded, Description: "the device plugin's socket or the kubelet could not be queried", Action: "see the message and the kubelet check; the agent needs root access to the host's /var/lib/kubelet"},
	gpuNotSampled, pciUnreadable,
}

// Kubelet paths for device plugins and the pod resources API.
const (
	pluginDir        = hostlayout.DevicePluginDir
	podResourcesFile = "pod-resources/kubelet.sock" // relative to the kubelet's root directory
)

// PluginOptions configures the gpu-device-plugin check.
type PluginOptions struct {
	Sockets []string `key:"sockets" doc:"glob patterns for the plugin's sockets in /var/lib/kubelet/device-plugins; every matching socket must accept connections"`
}

// Validate reports invalid glob patterns.
func (o PluginOptions) Validate(report func(what, allowed string, keys ...string)) {
	for i, pattern := range o.Sockets {
		if _, err := path.Match(pattern, ""); err != nil || strings.Contains(pattern, "/") {
			report(fmt.Sprintf("%q is not a valid file name pattern", pattern), "a glob pattern with * and ?, e.g. nvidia*", fmt.Sprintf("sockets[%d]", i))
		}
	}
}

// DevicePlugin is the "gpu-device-plugin" check. It verifies that the GPUs are available to pods.
//
// If /var/lib/kubelet/device-plugins exists, it connects to each of the plugin's sockets there. It then queries the
// kubelet for the allocatable devices, through pod-resources/kubelet.sock in the kubelet's root
// directory. There must be one for each GPU that NVML lists, or for each MIG device of a partitioned GPU. Replicas of a
// shared GPU count once. A node needs no plugin while its driver for dynamic resource allocation (DRA) accepts connections.
//
// A kubelet that is down is no fault of the GPUs, so it only degrades this check.
var DevicePlugin = probes.Define(probes.Kind{
	Name:           "gpu-device-plugin",
	Condition:      condition,
	Description:    "Checks that a device plugin or a DRA driver offers the GPUs to the kubelet, and that all those of a device plugin are allocatable.",
	Reads:          "the number of GPUs from NVML, and the sockets in device-plugins, plugins and pod-resources under /var/lib/kubelet; with DRA, the settings of the container runtime",
	Needs:          "the same as gpu-nvml",
	Costs:          "one connection per plugin and one call to the kubelet or the runtime; it shares the sample of gpu-nvml",
	Reasons:        pluginReasons,
	Interval:       60 * time.Second,
	Timeout:        sampleTimeout,
	Thresholds:     health.Thresholds{Failure: 5, Success: 2},
	FailureSpacing: 60 * time.Second,
	DependsOn:      []string{checkNVML},
}, func() PluginOptions { return PluginOptions{Sockets: []string{"nvidia*"}} }, func(env probes.Env, o PluginOptions) probes.Probe {
	return devicePluginProbe{sampler: &sampler{machine: env.NVIDIA}, host: env.Host, sockets: env.Sockets, dra: NewDRA(env), PluginOptions: o}
})

type devicePluginProbe struct {
	*sampler
	host    *hostfs.Root
	sockets *unixgrpc.Connections
	dra     *DRA
	PluginOptions
}

func (p devicePluginProbe) Run(ctx context.Context) health.Result {
	if _, earlyResult := findRecentGPUs(p.machine, maxSampleAge); earlyResult != nil {
		return *earlyResult
	}
	return health.Worst(p.checkOffer(ctx), p.dra.find(ctx, gpunames.ComputeDomainDriver).fault(ComputeDomainDriverDown))
}

// checkOffer needs a device plugin or a DRA driver. What the other one has left behind does not count.
func (p devicePluginProbe) checkOffer(ctx context.Context) health.Result {
	driver := p.dra.find(ctx, gpunames.NVIDIADriver)
	if driver.runs && p.dra.lacksCDI(ctx) {
		return probes.ResultFor(pluginReasons, CDIDisabled, "the DRA driver %s runs, but the container runtime reports enableCDI: false", driver.name)
	}
	found, down, err := p.findSockets(ctx)
	pluginRuns := len(found) > len(down)
	switch {
	case !pluginRuns && driver.runs:
		return probes.OK("the DRA driver %s is listening", driver.name)
	case !pluginRuns && driver.name != "": // either may have been the last to run
		r := driver.fault(DevicePluginDown)
		r.Message += "; no device plugin runs either"
		return r
	case errors.Is(err, fs.ErrNotExist):
		return probes.NotApplicable("no kubelet accepts device plugins on this host: %s does not exist", pluginDir)
	case err != nil:
		return probes.ResultFor(pluginReasons, DevicePluginNotAsked, "%v", err)
	case len(found) == 0:
		return probes.ResultFor(pluginReasons, DevicePluginMissing, "no device plugin socket in %s, and no DRA driver is listening", pluginDir)
	case len(down) > 0:
		return probes.ResultFor(pluginReasons, DevicePluginDown, "nothing is listening on %s", joinSorted(down))
	}
	sample, earlyResult := p.sample(ctx)
	if earlyResult != nil {
		return *earlyResult
	}
	return p.checkAllocatable(ctx, sample.Devices)
}

// findSockets returns the device plugin's sockets, and those of them that have no listener.
func (p devicePluginProbe) findSockets(ctx context.Context) (found, down []string, err error) {
	entries, err := p.host.ReadDir(pluginDir)
	if err != nil {
		return nil, nil, err
	}
	for _, e := range entries {
		matches := func(pattern string) bool { ok, err := path.Match(pattern, e.Name()); return err == nil && ok }
		if e.Type()&fs.ModeSocket != 0 && slices.ContainsFunc(p.Sockets, matches) {
			found = append(found, path.Join(pluginDir, e.Name()))
		}
	}
	down, err = p.deadSockets(ctx, found)
	return found, down, err
}

// deadSockets returns the sockets that have no listener.
func (p devicePluginProbe) deadSockets(ctx context.Context, sockets []string) ([]string, error) {
	var down []string
	for _, socket := range sockets {
		switch err := trySocket(ctx, p.host, socket); {
		case err == nil:
		case errors.Is(err, syscall.ECONNREFUSED), errors.Is(err, fs.ErrNotExist):
			down = append(down, socket)
		default:
			return nil, fmt.Errorf("connect to %s: %w", socket, unwrapErrno(err))
		}
	}
	return down, nil
}

// unwrapErrno strips the net package's wrapping, which contains the path in the agent's file system instead of the
// host's.
func unwrapErrno(err error) error {
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno
	}
	return err
}

// checkAllocatable compares the kubelet's allocatable devices with those that NVML lists.
func (p devicePluginProbe) checkAllocatable(ctx context.Context, devices []protocol.Device) health.Result {
	var response *podresourcesv1.AllocatableResourcesResponse
	podResourcesSocket := hostlayout.KubeletPath(p.host, podResourcesFile)
	dialErr, err := p.sockets.Call(socketPath(p.host, podResourcesSocket), func(conn grpc.ClientConnInterface) (err error) {
		response, err = podresourcesv1.NewPodResourcesListerClient(conn).GetAllocatableResources(ctx, &podresourcesv1.AllocatableResourcesRequest{}, unixgrpc.LargeResponse)
		return err
	})
	switch {
	case err == nil:
		return unknownIfCallsFailed(pluginReasons, evaluateAllocatable(countAllocatable(response), devices), devices, partitionCalls...)
	case errors.Is(dialErr, fs.ErrNotExist), status.Code(err) == codes.Unimplemented:
		return probes.OK("the device plugin is listening; the kubelet does not report allocatable devices")
	case dialErr != nil:
		return probes.ResultFor(pluginReasons, DevicePluginNotAsked, "connect to %s: %v", podResourcesSocket, dialErr)
	default:
		return probes.ResultFor(pluginReasons, DevicePluginNotAsked, "query the kubelet on %s: %s", podResourcesSocket, status.Code(err))
	}
}

// countAllocatable counts distinct NVIDIA devices. A shared GPU has one ID per replica. The plugin may withhold
// only one of them, so a GPU with fewer replicas than the others of its resource does not count.
func countAllocatable(response *podresourcesv1.AllocatableResourcesResponse) int {
	type device struct{ resource, id string }
	replicas := map[device]int{}
	most := map[string]int{}
	seen := map[string]bool{} // the kubelet lists a device once for each of its NUMA nodes
	for _, d := range response.GetDevices() {
		for _, replica := range d.GetDeviceIds() {
			parsed := gpunames.OfPlugin(replica)
			if key := (device{d.GetResourceName(), parsed.ID}); parsed.IsNVIDIA && !seen[replica] {
				seen[replica] = true
				replicas[key]++
				most[key.resource] = max(most[key.resource], replicas[key])
			}
		}
	}
	maps.DeleteFunc(replicas, func(d device, count int) bool { return count < most[d.resource] })
	return len(replicas)
}

func evaluateAllocatable(have int, devices []protocol.Device) health.Result {
	want := 0
	for _, d := range devices {
		if d.MIG != nil && d.MIG.Enabled {
			want += len(d.MIG.Profiles)
			continue
		}
		want++
	}
	if have < want {
		return probes.ResultFor(pluginReasons, GPUsNotAllocatable, "the kubelet has %d of %d GPUs or MIG devices allocatable", have, want)
	}
	return probes.OK("the device plugin is listening and the kubelet has %d GPUs or MIG devices allocatable", have)
}

// socketPath returns the path at which the agent reaches a socket of the host. On MicroK8s /var/lib/kubelet is an absolute link,
// which the kernel would resolve inside the agent's container.
func socketPath(host *hostfs.Root, socket string) string {
	if resolved, err := host.Resolve(socket); err == nil { // otherwise connecting reports the error
		socket = resolved
	}
	return host.Path(socket)
}

// trySocket connects to a socket of the host, and disconnects.
func trySocket(ctx context.Context, host *hostfs.Root, socket string) error {
	conn, err := (&net.Dialer{}).DialContext(ctx, "unix", socketPath(host, socket))
	if err != nil {
		return err
	}
	return conn.Close()
}
