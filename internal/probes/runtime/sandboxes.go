package runtime

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the pod-sandboxes check.
const (
	PodsCannotStart     = "PodsCannotStart"
	SandboxesUnreadable = "PodSandboxesUnreadable"
)

// sandboxReasons is part of the public API.
var sandboxReasons = reasons.Table{
	{Name: PodsCannotStart, Severity: reasons.Fatal, Class: reasons.NotHardware, Closes: true, Description: "at least three pods of two namespaces have had no sandbox for five minutes, and no sandbox with a pod network has started since", Action: "read the event FailedCreatePodSandBox of a pod in the message (kubectl describe pod); the fault ends when a pod starts, or when the waiting ones are gone"},
	{Name: SandboxesUnreadable, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "pods may be waiting, but their log directories or the runtime's sandboxes could not be listed", Action: "see the message, and the result of the container-runtime check"},
}

// What makes waiting pods a fault of the node. Fewer can share a mistake of their own.
const (
	minWaitingPods       = 3
	minWaitingNamespaces = 2
	maxSandboxWait       = 5 * time.Minute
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
	Reads:       "the pods' log directories and, only if several are empty, the runtime's sandboxes and the kubelet's directories of these pods",
	Needs:       "root, for the runtime's socket",
	Costs:       "one directory listing for each pod that has not started a container",
	Reasons:     sandboxReasons,
	Interval:    30 * time.Second,
	Timeout:     10 * time.Second,
	Thresholds:  health.Thresholds{Failure: 2, Success: 1},
	Replaceable: true,
}, func() SandboxesOptions { return SandboxesOptions{} }, func(env probes.Env, o SandboxesOptions) probes.Probe {
	p := &sandboxProbe{env: env, cri: NewCRI(env.Host, env.Sockets, o.Endpoint), logs: podLogs{host: env.Host}}
	env.Baselines.Load(sandboxBaseline, &p.excusedUntil)
	return p
})

const sandboxBaseline = "pod-sandboxes"

type sandboxProbe struct {
	env  probes.Env
	cri  *CRI
	logs podLogs
	// excusedUntil is when a sandbox last started, or the GPUs were last being set up. Pods that have waited since before do not
	// count. It is kept, because a sandbox disappears with its pod.
	excusedUntil time.Time
}

// podState is what the host shows about a pod.
type podState struct {
	namespace, name, uid string
	// since is when its log directory last changed.
	since time.Time
	// hasRun is true if one of its containers was created.
	hasRun bool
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
	ok := probes.OK("no pods wait for a sandbox for long")
	waiting := slices.DeleteFunc(slices.Clone(pods), func(pod podState) bool { return pod.hasRun || !pod.since.After(p.excusedUntil) })
	if !areMany(waiting) {
		return ok
	}
	sandboxes, err := p.cri.sandboxesSince(ctx, oldest(waiting))
	if err != nil {
		return unreadable(err)
	}
	uptime := readUptime(p.env.Host)
	p.excusedUntil = latest(p.excusedUntil, lastStart(pods, sandboxes))
	if isSettingUpGPUs(p.env, uptime) {
		p.excusedUntil = now
	}
	p.env.Baselines.Save(sandboxBaseline, p.excusedUntil)
	stuck := slices.DeleteFunc(stuckPods(waiting, sandboxes, p.excusedUntil, now), p.logs.hasEnded)
	if !areMany(stuck) || uptime < maxSandboxWait {
		return ok
	}
	return probes.ResultFor(sandboxReasons, PodsCannotStart, "pods have had no sandbox for over five minutes, such as %s", examples(stuck))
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

// stuckPods returns the pods that began to wait after excusedUntil, and have had no sandbox for too long.
func stuckPods(waiting []podState, sandboxes []sandbox, excusedUntil, now time.Time) []podState {
	return slices.DeleteFunc(slices.Clone(waiting), func(pod podState) bool {
		hasSandbox := slices.ContainsFunc(sandboxes, func(s sandbox) bool { return s.podUID == pod.uid && s.isReady })
		return hasSandbox || !pod.since.After(excusedUntil) || now.Sub(pod.since) < maxSandboxWait
	})
}

func areMany(pods []podState) bool {
	return len(pods) >= minWaitingPods && len(firstOfEachNamespace(pods)) >= minWaitingNamespaces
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
