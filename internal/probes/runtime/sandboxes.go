package runtime

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/moby/sys/mountinfo"

	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/blockdev"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the pod-sandboxes check.
const (
	PodsCannotStart     = "PodsCannotStart"
	PodsWaitSinceBoot   = "PodsWaitSinceBoot"
	SandboxesUnreadable = "PodSandboxesUnreadable"
)

// sandboxReasons is part of the public API.
var sandboxReasons = reasons.Table{
	{Name: PodsCannotStart, Severity: reasons.Fatal, Class: reasons.NotHardware, Closes: true, Description: "pods of at least three workloads in two namespaces have had no sandbox for five minutes, and no sandbox with a pod network has started since", Action: "read the event FailedCreatePodSandBox of a pod in the message (kubectl describe pod); the fault ends when a pod starts or the waiting ones are gone; pods that have never run count until 30 minutes after the last has arrived"},
	{Name: PodsWaitSinceBoot, Severity: reasons.Unknown, Description: "pods that ran before the boot have no sandbox, and none with a pod network has started since; this is normal for a moment after a reboot", Action: "if it lasts, read the events of the pod in the message (kubectl describe pod)"},
	{Name: SandboxesUnreadable, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "pods may be waiting, but their log directories or the runtime's sandboxes could not be listed", Action: "see the message, and the result of the container-runtime check"},
}

// What makes waiting pods a fault of the node. Fewer can share a mistake of their own.
const (
	minWaitingWorkloads  = 3
	minWaitingNamespaces = 2
	maxSandboxWait       = 5 * time.Minute
	// maxNewPodWait is how long pods that have never run are evidence after the last of them has arrived. The taint keeps out the pod
	// that could show that the node works, so the mistakes of tenants would otherwise keep it closed.
	maxNewPodWait = 30 * time.Minute
	// bootPollInterval is the time between runs while pods start after a boot, because the health gate waits for that.
	bootPollInterval = 2 * time.Second
)

// SandboxesOptions configures the pod-sandboxes check.
type SandboxesOptions = RuntimeNetworkOptions

// Sandboxes is the "pod-sandboxes" check. It detects that no pod can start, whatever the cause.
//
// The kubelet creates a pod's log directory just before its sandbox, and a directory in it for each container. A pod that waits
// for a volume has no log directory, and one that waits for an image has a sandbox.
var Sandboxes = probes.Define(probes.Kind{
	Name:        "pod-sandboxes",
	Condition:   "fettle.dev/RuntimeReady",
	Description: "Detects that pods get no sandbox, whatever the cause. It starts no pod. On a node with NVIDIA GPUs, it waits while their driver and runtime are installed.",
	Reads:       "the pods' log directories and, only while pods wait, the runtime's sandboxes and the kubelet's directories of these pods",
	Needs:       "root, for the runtime's socket",
	Costs:       "one directory listing for each pod that has not started a container",
	Reasons:     sandboxReasons,
	Interval:    30 * time.Second,
	Timeout:     10 * time.Second,
	Thresholds:  health.Thresholds{Failure: 2, Success: 1},
	Replaceable: true,
}, func() SandboxesOptions { return SandboxesOptions{} }, func(env probes.Env, o SandboxesOptions) probes.Probe {
	p := &sandboxProbe{env: env, cri: NewCRI(env.Host, env.Sockets, o.Endpoint), logs: podLogs{host: env.Host}, starting: make(chan struct{}, 1)}
	env.Baselines.Load(sandboxBaseline, &p.excusedUntil)
	env.Baselines.Load(gpuSetupBaseline, &p.gpuSetupUntil)
	return p
})

const (
	sandboxBaseline  = "pod-sandboxes"
	gpuSetupBaseline = "pod-sandboxes/gpu-setup"
)

type sandboxProbe struct {
	env  probes.Env
	cri  *CRI
	logs podLogs
	// excusedUntil is when a sandbox last started. Pods that have waited since before do not count. It is kept, because a sandbox
	// disappears with its pod.
	excusedUntil time.Time
	// gpuSetupUntil is when the GPUs were last being set up. Waits are measured from then.
	gpuSetupUntil time.Time
	// starting requests an early run.
	starting chan struct{}
}

// podState is what the host shows about a pod.
type podState struct {
	namespace, name, uid string
	// workload is the result of workloadOf.
	workload string
	// since is when its log directory last changed. For a waiting pod, it is not before the boot.
	since time.Time
	// hasRun is true if one of its containers was created.
	hasRun bool
}

// Watch triggers runs while pods start after a boot.
func (p *sandboxProbe) Watch(ctx context.Context, trigger func()) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.starting:
			backoff.Sleep(ctx, bootPollInterval)
			trigger()
		}
	}
}

func (p *sandboxProbe) Run(ctx context.Context) health.Result {
	now := time.Now()
	pods, err := p.logs.read(now)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return probes.NotApplicable("no kubelet has started a pod here")
	case err != nil:
		return unreadable(err)
	}
	if p.excusedUntil.After(now) { // the clock was set back
		p.excusedUntil = now
	}
	uptime := readUptime(p.env.Host)
	waiting := p.mayWait(pods, now.Add(-uptime))
	if !areMany(waiting) && !slices.ContainsFunc(waiting, hasRun) {
		return noneWaits
	}
	sandboxes, err := p.cri.sandboxesSince(ctx, oldest(waiting))
	if err != nil && (uptime >= maxSandboxWait || !slices.ContainsFunc(waiting, hasRun)) { // after a boot, the runtime may not have started
		return unreadable(err)
	}
	p.excusedUntil = latest(p.excusedUntil, lastStart(pods, sandboxes))
	if isSettingUpGPUs(p.env, uptime) || p.gpuSetupUntil.After(now) {
		p.gpuSetupUntil = now
		p.env.Baselines.Save(gpuSetupBaseline, now)
	}
	p.env.Baselines.Save(sandboxBaseline, p.excusedUntil)
	mounts := sync.OnceValues(func() ([]*mountinfo.Info, error) { return blockdev.Mounts(p.env.Host) })
	waiting = slices.DeleteFunc(waiting, func(pod podState) bool {
		hasSandbox := slices.ContainsFunc(sandboxes, func(s sandbox) bool { return s.podUID == pod.uid && s.isReady })
		return hasSandbox || !pod.since.After(p.excusedUntil) || p.logs.hasEnded(pod) || pod.hasRun && p.logs.awaitsVolume(pod, mounts)
	})
	result := evaluateWaits(waiting, p.gpuSetupUntil, now)
	if result.Reason == PodsWaitSinceBoot && uptime < maxSandboxWait {
		select {
		case p.starting <- struct{}{}:
		default:
		}
	}
	return result
}

var noneWaits = probes.OK("no pods wait for a sandbox for long")

func hasRun(pod podState) bool { return pod.hasRun }

// mayWait returns the pods that need a sandbox and are not excused: the new ones, and those that ran before the boot and have not
// ended.
func (p *sandboxProbe) mayWait(pods []podState, boot time.Time) (waiting []podState) {
	for _, pod := range pods {
		hasRunInThisBoot := pod.hasRun && pod.since.After(boot)
		pod.since = latest(pod.since, boot)
		if !hasRunInThisBoot && pod.since.After(p.excusedUntil) && (!pod.hasRun || p.logs.hasVolumes(pod)) {
			waiting = append(waiting, pod)
		}
	}
	return waiting
}

// evaluateWaits returns the result for the pods that have no sandbox.
func evaluateWaits(waiting []podState, gpuSetupUntil, now time.Time) health.Result {
	waited := func(pod podState) time.Duration { return now.Sub(latest(pod.since, gpuSetupUntil)) }
	stuck := slices.DeleteFunc(slices.Clone(waiting), func(pod podState) bool { return waited(pod) < maxSandboxWait })
	isCurrent := func(pod podState) bool { return pod.hasRun || waited(pod) < maxNewPodWait }
	if areMany(stuck) && slices.ContainsFunc(stuck, isCurrent) {
		return probes.ResultFor(sandboxReasons, PodsCannotStart, "pods have had no sandbox for over five minutes, such as %s", examples(stuck))
	}
	if i := slices.IndexFunc(waiting, hasRun); i >= 0 {
		return probes.ResultFor(sandboxReasons, PodsWaitSinceBoot, "pod %s/%s has had no sandbox since the boot", waiting[i].namespace, waiting[i].name)
	}
	return noneWaits
}

func unreadable(err error) health.Result {
	return probes.ResultFor(sandboxReasons, SandboxesUnreadable, "%v", err)
}

// lastStart returns when a sandbox with a pod network last started, or zero. A pod whose sandboxes are gone counts by its logs.
func lastStart(pods []podState, sandboxes []sandbox) (last time.Time) {
	for _, s := range sandboxes {
		hasRun := slices.ContainsFunc(pods, func(pod podState) bool { return pod.uid == s.podUID && pod.hasRun && pod.since.After(s.created) })
		if s.hasPodNetwork && (s.isReady || hasRun) {
			last = latest(last, s.created)
		}
	}
	for _, pod := range pods {
		if pod.hasRun && !slices.ContainsFunc(sandboxes, func(s sandbox) bool { return s.podUID == pod.uid }) {
			last = latest(last, pod.since)
		}
	}
	return last
}

func firstOfEachNamespace(pods []podState) map[string]string {
	names := map[string]string{}
	for _, pod := range slices.Backward(pods) {
		names[pod.namespace] = pod.namespace + "/" + pod.name
	}
	return names
}

func examples(pods []podState) string {
	return strings.Join(slices.Sorted(maps.Values(firstOfEachNamespace(pods)))[:minWaitingNamespaces], " and ")
}

func oldest(pods []podState) time.Time {
	return slices.MinFunc(pods, func(a, b podState) int { return a.since.Compare(b.since) }).since
}

func latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
