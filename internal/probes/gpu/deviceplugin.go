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
	DevicePluginMissing  = "DevicePluginMissing"
	DevicePluginDown     = "DevicePluginDown"
	GPUsNotAllocatable   = "GPUsNotAllocatable"
	DevicePluginNotAsked = "DevicePluginNotAsked"
)

// pluginReasons are part of the public API.
var pluginReasons = reasons.Table{
	{Name: DevicePluginMissing, Severity: reasons.Degraded, WithholdsGPUs: true, Description: "the node runs a kubelet but no GPU device plugin, so pods cannot get GPUs", Action: "check that the NVIDIA device plugin pod runs on this node, and read its log"},
	{Name: DevicePluginDown, Severity: reasons.Degraded, WithholdsGPUs: true, Description: "nothing is listening on the GPU device plugin's socket", Action: "find out why the NVIDIA device plugin pod exited, and delete the pod if it does not restart"},
	{Name: GPUsNotAllocatable, Severity: reasons.Degraded, WithholdsGPUs: true, Description: "the kubelet has fewer allocatable GPUs than NVML lists", Action: "find the unhealthy GPU in the NVIDIA device plugin's log; the plugin never rechecks a GPU, so restart its pod after the GPU recovers"},
	{Name: DevicePluginNotAsked, External: true, Severity: reasons.Degraded, Description: "the device plugin's socket or the kubelet could not be queried", Action: "see the message and the kubelet check; the agent needs root access to the host's /var/lib/kubelet"},
	gpuNotSampled, pciUnreadable,
}

// Kubelet paths for device plugins, dynamic resource allocation drivers and the pod resources API.
const (
	pluginDir        = hostlayout.DevicePluginDir
	podResourcesFile = "pod-resources/kubelet.sock" // relative to the kubelet's root directory
	resourcePrefix   = "nvidia.com/"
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
// kubelet for the allocatable nvidia.com/… devices, through pod-resources/kubelet.sock in the kubelet's root
// directory. There must be one for each GPU that NVML lists, or for each MIG device of a partitioned GPU. Replicas of a
// shared GPU count once. A node that uses NVIDIA's dynamic resource allocation driver needs no plugin.
//
// A kubelet that is down is no fault of the GPUs, so it only degrades this check.
var DevicePlugin = probes.Define(probes.Kind{
	Name:           "gpu-device-plugin",
	Condition:      condition,
	Description:    "Checks that a device plugin offers the GPUs to the kubelet and that all of them are allocatable.",
	Reads:          "the number of GPUs from NVML, and the device-plugins and pod-resources sockets under /var/lib/kubelet",
	Needs:          "the same as gpu-nvml",
	Costs:          "one connection per plugin and one call to the kubelet; it shares the sample of gpu-nvml",
	Reasons:        pluginReasons,
	Interval:       60 * time.Second,
	Timeout:        sampleTimeout,
	Thresholds:     health.Thresholds{Failure: 5, Success: 2},
	FailureSpacing: 60 * time.Second,
	DependsOn:      []string{checkNVML},
}, func() PluginOptions { return PluginOptions{Sockets: []string{"nvidia*"}} }, func(env probes.Env, o PluginOptions) probes.Probe {
	return devicePluginProbe{sampler: &sampler{machine: env.NVIDIA}, host: env.Host, sockets: env.Sockets, PluginOptions: o}
})

type devicePluginProbe struct {
	*sampler
	host    *hostfs.Root
	sockets *unixgrpc.Connections
	PluginOptions
}

func (p devicePluginProbe) Run(ctx context.Context) health.Result {
	if _, earlyResult := findRecentGPUs(p.machine, maxSampleAge); earlyResult != nil {
		return *earlyResult
	}
	found, earlyResult := p.findSockets()
	if earlyResult != nil {
		return *earlyResult
	}
	down, err := p.deadSockets(ctx, found)
	switch {
	case err != nil:
		return probes.ResultFor(pluginReasons, DevicePluginNotAsked, "%v", err)
	case len(down) > 0:
		return probes.ResultFor(pluginReasons, DevicePluginDown, "nothing is listening on %s", joinSorted(down))
	}
	sample, earlyResult := p.sample(ctx)
	if earlyResult != nil {
		return *earlyResult
	}
	return p.checkAllocatable(ctx, sample.Devices)
}

// findSockets returns the plugin's sockets. If there are none, it returns the check's result instead.
func (p devicePluginProbe) findSockets() ([]string, *health.Result) {
	entries, err := p.host.ReadDir(pluginDir)
	var r health.Result
	switch {
	case errors.Is(err, fs.ErrNotExist):
		r = probes.NotApplicable("no kubelet accepts device plugins on this host: %s does not exist", pluginDir)
		return nil, &r
	case err != nil:
		r = probes.ResultFor(pluginReasons, DevicePluginNotAsked, "%v", err)
		return nil, &r
	}
	var found []string
	for _, e := range entries {
		matches := func(pattern string) bool { ok, err := path.Match(pattern, e.Name()); return err == nil && ok }
		if e.Type()&fs.ModeSocket != 0 && slices.ContainsFunc(p.Sockets, matches) {
			found = append(found, path.Join(pluginDir, e.Name()))
		}
	}
	if len(found) > 0 {
		return found, nil
	}
	if _, err := p.host.Stat(hostlayout.NVIDIADRADir); err == nil {
		r = probes.NotApplicable("the GPUs are managed by dynamic resource allocation")
	} else {
		r = probes.ResultFor(pluginReasons, DevicePluginMissing, "no device plugin socket in %s", pluginDir)
	}
	return nil, &r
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
	var errno syscall.Errno
	if errors.As(err, &errno) {
		return errno
	}
	return err
}

// checkAllocatable compares the kubelet's allocatable devices with those that NVML lists.
func (p devicePluginProbe) checkAllocatable(ctx context.Context, devices []protocol.Device) health.Result {
	var response *podresourcesv1.AllocatableResourcesResponse
	podResourcesSocket := hostlayout.KubeletPath(p.host, podResourcesFile)
	dialErr, err := p.sockets.Call(socketPath(p.host, podResourcesSocket), func(conn grpc.ClientConnInterface) (err error) {
		response, err = podresourcesv1.NewPodResourcesListerClient(conn).GetAllocatableResources(ctx, &podresourcesv1.AllocatableResourcesRequest{})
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

// countAllocatable counts distinct NVIDIA devices. A shared GPU has one ID per replica, with the suffix ::0, ::1 and so
// on. The plugin withholds only one of them, so a GPU with fewer replicas than the others of its resource does not count.
// Network cards and passed-through GPUs can have the same resource prefix, but their IDs are PCI addresses.
func countAllocatable(response *podresourcesv1.AllocatableResourcesResponse) int {
	type device struct{ resource, id string }
	replicas := map[device]int{}
	most := map[string]int{}
	seen := map[string]bool{} // the kubelet lists a device once for each of its NUMA nodes
	for _, d := range response.GetDevices() {
		if !strings.HasPrefix(d.GetResourceName(), resourcePrefix) {
			continue
		}
		for _, replica := range d.GetDeviceIds() {
			id, _, _ := strings.Cut(replica, "::")
			if key := (device{d.GetResourceName(), id}); !pciAddress.MatchString(id) && !seen[replica] {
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
