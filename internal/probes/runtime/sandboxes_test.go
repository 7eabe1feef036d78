package runtime_test

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	runtimev1 "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/runtime"
	"github.com/fettle-dev/fettle/test/must"
)

// podHost is a node with the log directories and the sandboxes of pods. A pod is "NAMESPACE_NAME", and its name is its UID.
type podHost struct {
	host
	runtimev1.UnimplementedRuntimeServiceServer
	mu        sync.Mutex
	sandboxes []*runtimev1.PodSandbox
	probe     probes.Probe
}

func (h *podHost) ListPodSandbox(context.Context, *runtimev1.ListPodSandboxRequest) (*runtimev1.ListPodSandboxResponse, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return &runtimev1.ListPodSandboxResponse{Items: slices.Clone(h.sandboxes)}, nil
}

func (*podHost) PodSandboxStatus(_ context.Context, r *runtimev1.PodSandboxStatusRequest) (*runtimev1.PodSandboxStatusResponse, error) {
	options := &runtimev1.NamespaceOption{}
	if r.PodSandboxId == "hostNetwork" {
		options.Network = runtimev1.NamespaceMode_NODE
	}
	linux := &runtimev1.LinuxPodSandboxStatus{Namespaces: &runtimev1.Namespace{Options: options}}
	return &runtimev1.PodSandboxStatusResponse{Status: &runtimev1.PodSandboxStatus{Linux: linux}}, nil
}

func logDir(pod string) string {
	_, name, _ := strings.Cut(pod, "_")
	return "/var/log/pods/" + pod + "_" + name
}

// wait creates empty log directories some minutes ago.
func (h *podHost) wait(minutes time.Duration, pods ...string) {
	for _, pod := range pods {
		h.path(logDir(pod) + "/x")
		at := time.Now().Add(-minutes * time.Minute)
		must.NoError(h.t, os.Chtimes(h.path(logDir(pod)), at, at))
	}
}

func (h *podHost) startContainer(minutes time.Duration, pod string) {
	h.write(logDir(pod)+"/main/0.log", "")
	h.wait(minutes, pod)
}

func (h *podHost) addSandbox(minutes time.Duration, state runtimev1.PodSandboxState, names ...string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, name := range names {
		h.sandboxes = append(h.sandboxes, &runtimev1.PodSandbox{
			Id: name, Metadata: &runtimev1.PodSandboxMetadata{Uid: name}, State: state, CreatedAt: time.Now().Add(-minutes*time.Minute - time.Second).UnixNano(),
		})
	}
}

func (h *podHost) addGPU(driver string) {
	const device = "/sys/bus/pci/devices/0000:17:00.0"
	h.write(device+"/vendor", "0x10de")
	h.write(device+"/class", "0x030200")
	h.write(device+"/config", "live")
	if driver != "" {
		must.NoError(h.t, os.Symlink("../../drivers/"+driver, h.path(device+"/driver")))
	}
}

func (h *podHost) bootedBefore(minutes int) {
	h.write("/proc/uptime", fmt.Sprintf("%d.50 1.00\n", minutes*60))
}

func (h *podHost) expect(reason string) {
	h.t.Helper()
	if got := runProbe(h.t, h.probe, longTimeout); got.Reason != reason {
		h.t.Errorf("got %+v, want %s", got, reason)
	}
}

func newPodHost(t *testing.T) *podHost {
	h := &podHost{host: newHost(t)}
	h.path("/var/lib/kubelet/x")
	h.path("/sys/bus/x")
	h.serve("/run/containerd/containerd.sock", h)
	gpus := nvidia.New(h.root, func(string) string { return "" })
	t.Cleanup(gpus.Close)
	h.probe = runtime.Sandboxes.Build(probes.Env{Host: h.root, Sockets: h.sockets, NVIDIA: gpus}, runtime.Sandboxes.NewOptions())
	return h
}

const (
	ready, stopped = runtimev1.PodSandboxState_SANDBOX_READY, runtimev1.PodSandboxState_SANDBOX_NOTREADY
	closed, open   = runtime.PodsCannotStart, health.ReasonOK
)

func TestSandboxes(t *testing.T) {
	// In each case, three pods of two namespaces have waited for ten minutes.
	for name, tc := range map[string]struct {
		change func(*podHost)
		want   string
	}{
		"no sandbox starts":           {func(*podHost) {}, closed},
		"failed sandboxes are listed": {func(h *podHost) { h.addSandbox(1, stopped, "1", "2", "3") }, closed},
		"one has waited four minutes": {func(h *podHost) { h.wait(4, "b_3") }, open},
		"they are of one namespace": {func(h *podHost) {
			must.NoError(h.t, os.Remove(h.path(logDir("b_3"))))
			h.wait(10, "a_4", "a_5")
		}, open},
		"they pull images":                  {func(h *podHost) { h.addSandbox(11, ready, "1", "2", "3") }, open},
		"another pod has started since":     {func(h *podHost) { h.addSandbox(2, ready, "other") }, open},
		"another pod had started before":    {func(h *podHost) { h.addSandbox(20, ready, "other"); h.startContainer(1, "c_other") }, closed},
		"a pod without a network starts":    {func(h *podHost) { h.addSandbox(2, ready, "hostNetwork"); h.startContainer(2, "c_hostNetwork") }, closed},
		"another pod has run to its end":    {func(h *podHost) { h.addSandbox(2, stopped, "other"); h.startContainer(2, "c_other") }, open},
		"an old pod fails to start again":   {func(h *podHost) { h.addSandbox(2, stopped, "other"); h.startContainer(60, "c_other") }, closed},
		"only the logs of a later pod stay": {func(h *podHost) { h.startContainer(2, "c_other") }, open},
		"a pod starts and is deleted": {func(h *podHost) {
			h.startContainer(2, "c_other")
			h.expect(open)
			must.NoError(h.t, os.RemoveAll(h.path(logDir("c_other"))))
		}, open},
		"three more wait after a start": {func(h *podHost) { h.addSandbox(8, ready, "other"); h.wait(6, "a_4", "a_5", "b_6") }, closed},
		"one is deleted": {func(h *podHost) {
			h.expect(closed)
			must.NoError(h.t, os.Remove(h.path(logDir("a_1"))))
		}, open},
		"one has passed its deadline": {func(h *podHost) {
			for _, uid := range []string{"1", "2", "3"} {
				h.write("/var/lib/kubelet/pods/"+uid+"/volumes/kubernetes.io~projected/token", "")
			}
			h.expect(closed)
			must.NoError(h.t, os.Remove(h.path("/var/lib/kubelet/pods/1/volumes/kubernetes.io~projected/token")))
		}, open},
		"they have waited for half an hour": {func(h *podHost) { h.wait(31, "a_1", "a_2", "b_3") }, open},
		"they have arrived over an hour":    {func(h *podHost) { h.wait(70, "a_1"); h.wait(40, "a_2") }, closed},
		"two are of one CronJob": {func(h *podHost) {
			must.NoError(h.t, os.Remove(h.path(logDir("a_1"))))
			must.NoError(h.t, os.Remove(h.path(logDir("a_2"))))
			h.wait(10, "a_report-29986323-x7k2p", "a_report-29986324-m4c9d")
		}, open},
		"other pods have large annotations": {func(h *podHost) {
			h.addSandbox(60, ready, "other")
			h.sandboxes[0].Annotations = map[string]string{"large": strings.Repeat("x", 4<<20)}
		}, closed},
		"the host has just rebooted":       {func(h *podHost) { h.bootedBefore(2) }, open},
		"the GPU's driver is installed":    {func(h *podHost) { h.addGPU(""); h.bootedBefore(300) }, open},
		"the GPU's runtime is installed":   {func(h *podHost) { h.addGPU("nvidia"); h.bootedBefore(20) }, open},
		"a GPU node has been up for hours": {func(h *podHost) { h.addGPU("nvidia"); h.bootedBefore(300) }, closed},
		"a new node offers its GPUs": {func(h *podHost) {
			h.addGPU("nvidia")
			h.bootedBefore(20)
			h.write("/var/lib/kubelet/device-plugins/nvidia-gpu.sock", "")
		}, closed},
	} {
		t.Run(name, func(t *testing.T) {
			h := newPodHost(t)
			h.wait(10, "a_1", "a_2", "b_3")
			tc.change(h)
			h.expect(tc.want)
		})
	}
}

func TestSandboxesAfterAReboot(t *testing.T) {
	const waits = runtime.PodsWaitSinceBoot
	end := func(h *podHost, uids ...string) {
		for _, uid := range uids {
			must.NoError(h.t, os.RemoveAll(h.path("/var/lib/kubelet/pods/"+uid+"/volumes")))
		}
	}
	addShares := func(h *podHost, line string) {
		table := "1 0 0:1 / / rw - ext4 /dev/sda1 rw\n"
		for _, uid := range []string{"1", "2", "3"} {
			h.write("/var/lib/kubelet/pods/"+uid+"/volumes/kubernetes.io~nfs/data/x", "")
			table += strings.ReplaceAll(line, "%s", uid)
		}
		h.write("/proc/1/mountinfo", table)
	}
	// In each case, three pods of two namespaces ran before a boot two hours ago.
	for name, tc := range map[string]struct {
		change func(*podHost)
		want   string
	}{
		"no sandbox starts":             {func(*podHost) {}, closed},
		"they have only dead sandboxes": {func(h *podHost) { h.addSandbox(500, stopped, "1", "2", "3") }, closed},
		"the boot was a minute ago":     {func(h *podHost) { h.bootedBefore(1) }, waits},
		"its container started a minute ago": {func(h *podHost) {
			h.write("/proc/1/stat", "1 (systemd) S 0 1 1 0 -1 4194560 9 9 0 0 9 9 9 9 20 0 1 0 714000 1 1")
		}, waits},
		"one waits, and the others ended":     {func(h *podHost) { end(h, "1", "2") }, waits},
		"all have ended":                      {func(h *podHost) { end(h, "1", "2", "3") }, open},
		"one has a sandbox with a network":    {func(h *podHost) { h.addSandbox(100, ready, "1") }, open},
		"a pod without a network has started": {func(h *podHost) { h.addSandbox(100, ready, "hostNetwork") }, closed},
		"the GPU's driver is installed":       {func(h *podHost) { h.addGPU("") }, waits},
		"one waits beside old new pods": {func(h *podHost) {
			end(h, "1", "2")
			h.wait(45, "a_4", "a_5")
			h.path("/var/lib/kubelet/pods/4/x")
			h.path("/var/lib/kubelet/pods/5/x")
		}, closed},
		"their file server is down": {func(h *podHost) { addShares(h, "") }, open},
		"their shares are mounted": {func(h *podHost) {
			addShares(h, "2 1 0:2 / /var/lib/kubelet/pods/%s/volumes/kubernetes.io~nfs/data rw - nfs s:/ rw\n")
		}, closed},
	} {
		t.Run(name, func(t *testing.T) {
			h := newPodHost(t)
			h.bootedBefore(120)
			for _, pod := range []string{"a_1", "a_2", "b_3"} {
				h.startContainer(500, pod)
				h.write("/var/lib/kubelet/pods/"+pod[2:]+"/volumes/kubernetes.io~projected/token/x", "")
			}
			tc.change(h)
			h.expect(tc.want)
		})
	}
}

func TestPodsOfOneWorkloadAreOneMistake(t *testing.T) {
	long := strings.Repeat("a", 58)
	for _, pods := range [][2]string{
		{"web-5d9c7b8f6-x2k9d", "web-7fb6cd5cc-bbbbb"}, {"etl-xxkzp", "etl-2b4c9"}, {"train-0", "train-1"}, {"bert-master-0", "bert-worker-0"},
		{"mpi-launcher-xk2pq", "mpi-worker-3"}, {long + "xk2pq", long + "bcdfg"},
		{"llm-head-x7k2p", "llm-gpu-group-worker-m4c9d"}, {"train-dataset-initializer-0-0-x7k2p", "train-node-0-0-m4c9d"}, {"etl-extract-1", "etl-validate-2"},
	} {
		h := newPodHost(t)
		h.wait(10, "a_"+pods[0], "a_"+pods[1], "b_other")
		h.expect(open)
		h.wait(10, "a_another-job-xk2pq")
		h.expect(closed)
	}
}

func TestJobsWithOnePrefixDifferByTheirArrival(t *testing.T) {
	h := newPodHost(t)
	h.wait(10, "a_train-llama-0", "b_train-bert-0")
	h.wait(20, "a_train-whisper-0")
	h.expect(closed)
}
