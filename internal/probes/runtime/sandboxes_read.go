package runtime

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	runtimev1 "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/moby/sys/mountinfo"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/host/unixgrpc"
	"github.com/fettle-dev/fettle/internal/probes"
)

// sandbox is a pod sandbox of the runtime.
type sandbox struct {
	podUID  string
	created time.Time
	isReady bool
	// hasPodNetwork is known only for recent sandboxes, and otherwise false.
	hasPodNetwork bool
}

// sandboxesSince returns all sandboxes, with the network of those that were created after a time.
func (c *CRI) sandboxesSince(ctx context.Context, since time.Time) (all []sandbox, err error) {
	err = c.call(ctx, func(client criClient) error {
		list, err := client.ListPodSandbox(ctx, &runtimev1.ListPodSandboxRequest{}, unixgrpc.LargeResponse)
		all = nil
		for _, item := range list.GetItems() {
			s := sandbox{podUID: item.GetMetadata().GetUid(), created: time.Unix(0, item.CreatedAt), isReady: item.State == runtimev1.PodSandboxState_SANDBOX_READY}
			if s.created.After(since) {
				got, _ := client.PodSandboxStatus(ctx, &runtimev1.PodSandboxStatusRequest{PodSandboxId: item.Id}) // one that is gone counts as a start
				s.hasPodNetwork = got.GetStatus().GetLinux().GetNamespaces().GetOptions().GetNetwork() != runtimev1.NamespaceMode_NODE
			}
			all = append(all, s)
		}
		return err
	})
	return all, err
}

// layoutLifetime is how long the kubelet's directories are assumed not to change. Finding them costs more than the rest of a run.
const layoutLifetime = 10 * time.Minute

// podLogs reads the log directories of pods, whose names are NAMESPACE_NAME_UID.
type podLogs struct {
	host *hostfs.Root
	// dir has the logs, and podsDir the volumes. They were found at dirAt.
	dir, podsDir string
	dirAt        time.Time
	// started has the pods that have run, by their directories, which need not be read again.
	started map[string]podState
}

func (l *podLogs) read(now time.Time) (pods []podState, _ error) {
	if _, err := l.host.Stat(kubeletDir); err != nil {
		return nil, err
	}
	if now.Sub(l.dirAt) >= layoutLifetime {
		l.dir = hostlayout.PodLogDir(l.host)
		l.podsDir = hostlayout.KubeletPath(l.host, "pods")
		l.dirAt = now
	}
	entries, err := l.host.ReadDir(l.dir)
	if errors.Is(err, fs.ErrNotExist) {
		l.dirAt = time.Time{}
	}
	started := map[string]podState{}
	for _, entry := range entries {
		pod, found := l.started[entry.Name()]
		if !found {
			pod, found = l.readPod(entry.Name())
		}
		if found {
			pods = append(pods, pod)
		}
		if pod.hasRun {
			started[entry.Name()] = pod
		}
	}
	l.started = started
	return pods, err
}

// readPod returns false for another entry, and for one that was just removed. CRI-O can keep a file for the sandbox in it.
func (l *podLogs) readPod(name string) (podState, bool) {
	fields := strings.Split(name, "_")
	entries, listErr := l.host.ReadDir(path.Join(l.dir, name))
	info, err := l.host.Stat(path.Join(l.dir, name))
	if len(fields) != 3 || listErr != nil || err != nil {
		return podState{}, false
	}
	return podState{namespace: fields[0], name: fields[1], uid: fields[2], workload: workloadOf(fields[1]), since: info.ModTime(), hasRun: slices.ContainsFunc(entries, fs.DirEntry.IsDir)}, true
}

// hasEnded reports whether the kubelet has ended a pod, such as one that has passed its deadline. Its log directory stays
// until the pod is deleted, but its volumes are removed.
func (l *podLogs) hasEnded(pod podState) bool {
	pods := l.podsDir
	if _, err := l.host.Stat(pods); err != nil {
		return false
	}
	if _, err := l.host.Stat(path.Join(pods, pod.uid)); errors.Is(err, fs.ErrNotExist) {
		return true
	}
	plugins, _ := l.host.ReadDir(path.Join(pods, pod.uid, "volumes")) // a pod without volumes shows nothing
	return len(plugins) > 0 && !l.hasVolumes(pod)
}

// hasVolumes reports whether the kubelet keeps volumes for a pod, which shows that it has not ended.
func (l *podLogs) hasVolumes(pod podState) bool {
	dir := path.Join(l.podsDir, pod.uid, "volumes")
	plugins, _ := l.host.ReadDir(dir)
	return slices.ContainsFunc(plugins, func(plugin fs.DirEntry) bool {
		volumes, err := l.host.ReadDir(path.Join(dir, plugin.Name()))
		return err != nil || len(volumes) > 0
	})
}

// awaitsVolume reports whether a volume on a server or of a CSI driver is not mounted. The kubelet then starts no sandbox.
func (l *podLogs) awaitsVolume(pod podState, mounts func() ([]*mountinfo.Info, error)) bool {
	for _, plugin := range []string{"csi", "nfs", "iscsi", "fc"} {
		dir := path.Join("/pods", pod.uid, "volumes", "kubernetes.io~"+plugin)
		volumes, _ := l.host.ReadDir(path.Join(path.Dir(l.podsDir), dir)) // most pods have none
		for _, volume := range volumes {
			all, err := mounts()
			if err == nil && !slices.ContainsFunc(all, func(m *mountinfo.Info) bool { return strings.Contains(m.Mountpoint+"/", dir+"/"+volume.Name()+"/") }) {
				return true
			}
		}
	}
	return false
}

// readUptime returns the time since the host's init has started.
func readUptime(host *hostfs.Root) time.Duration {
	uptime := hostlayout.KernelUptime(host)
	if late := initStart(host); late < uptime {
		return uptime - late
	}
	return uptime
}

// initStart returns how long after its kernel a host has started. A host that is a container reboots without it.
func initStart(host *hostfs.Root) time.Duration {
	const startTime, tick = 19, 10 * time.Millisecond // counted from the field after the name; see proc_pid_stat(5)
	content, _ := host.ReadFile("/proc/1/stat")
	_, rest, _ := strings.Cut(string(content), ") ")
	if fields := strings.Fields(rest); len(fields) > startTime {
		ticks, _ := strconv.Atoi(fields[startTime]) // zero is right for most hosts
		return time.Duration(ticks) * tick
	}
	return 0
}

// gpuSetupTime is how long after a boot a loaded driver may still lack its container runtime.
const gpuSetupTime = time.Hour

// isSettingUpGPUs reports whether pods may be waiting for NVIDIA's container runtime, which a pod installs after the driver. No
// job gets a GPU in the meantime, because nothing offers them.
func isSettingUpGPUs(env probes.Env, uptime time.Duration) bool {
	if env.NVIDIA == nil {
		return false
	}
	found, _ := env.NVIDIA.RecentInventory(time.Minute) // an unreadable bus has no GPUs
	hasDriver := slices.ContainsFunc(found.GPUs, func(d nvidia.PCIDevice) bool { return d.Driver == "nvidia" })
	mayLackRuntime := uptime < gpuSetupTime && !hostlayout.HasGPUPlugin(env.Host)
	return len(found.GPUs) > 0 && (!hasDriver || mayLackRuntime)
}
