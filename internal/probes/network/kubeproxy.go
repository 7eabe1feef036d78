package network

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/probes"
)

const (
	kubeProxyName = "kube-proxy"
	// kubeProxyBaseline is the baseline key for kubeProxyHistory.
	kubeProxyBaseline = "service-proxy/kube-proxy"
	// kubeProxyGrace is how long a restart or one slow update of the rules may take.
	kubeProxyGrace = 90 * time.Second
	// kubeProxyUnit exists while a systemd unit for kube-proxy is enabled.
	kubeProxyUnit = "/etc/systemd/system/multi-user.target.wants/kube-proxy.service"
	// podLogs has a directory NAMESPACE_POD_UID/CONTAINER for each container, until its pod is deleted.
	podLogs = "/var/log/pods"
)

// otherProxies can replace kube-proxy, or contain it.
var otherProxies = []hostlayout.Command{
	{NamePrefix: "cilium-agent"}, {NamePrefix: "calico"}, {NamePrefix: "antrea-agent"}, {NamePrefix: "kube-router"},
	{NamePrefix: "ovnkube"}, {NamePrefix: "k3s"}, {NamePrefix: "kubelite"},
}

// kubeProxyProbe finds a kube-proxy that no longer updates its rules. The rules outlive it, so connections still work.
type kubeProxyProbe struct {
	env       probes.Env
	dial      dialFunc
	processes hostlayout.ProcessSearch
	history   kubeProxyHistory
}

// kubeProxyHistory survives a restart of the agent, but not a reboot.
type kubeProxyHistory struct {
	// Seen is true if kube-proxy has run, and Managed if it had a pod or a unit then.
	Seen    bool `json:"seen"`
	Managed bool `json:"managed"`
	// Working is true from a passing run until a failure is reported, and Reported from then until the next passing run.
	Working  bool `json:"working"`
	Reported bool `json:"reported"`

	// failingSince is the start of the current failure, or the end of an outage during it.
	failingSince time.Time
}

func newKubeProxyProbe(env probes.Env) *kubeProxyProbe {
	p := &kubeProxyProbe{env: env, dial: new(net.Dialer).DialContext}
	env.Baselines.Load(kubeProxyBaseline, &p.history)
	return p
}

func (p *kubeProxyProbe) Run(ctx context.Context) health.Result {
	response := queryKubeProxy(ctx, p.dial)
	if errors.Is(ctx.Err(), context.Canceled) { // the result must not reach the baselines
		return probes.ResultFor(serviceProxyReasons, ServiceAddressNotTried, "the check of kube-proxy was canceled")
	}
	r := p.inspect(response)
	outage := r.Verdict == health.Degraded && p.env.InOutage(ctx)
	r = p.history.tolerate(r, outage, time.Now())
	p.env.Baselines.Save(kubeProxyBaseline, p.history)
	return r
}

// inspect returns the present state. It lists the processes only if there is a sign of kube-proxy, but no proof.
func (p *kubeProxyProbe) inspect(response proxyResponse) health.Result {
	hasPod := hasKubeProxyPod(p.env.Host)
	_, unitErr := p.env.Host.Stat(kubeProxyUnit)
	managed := hasPod || unitErr == nil
	if p.history.Managed && !managed { // it was uninstalled, or its pod is being replaced
		p.history.Seen = false
	}
	running := response.fromLivez
	known := running
	if hasSign := managed || p.history.Seen || response.problem != ""; hasSign && !running {
		running, known = p.processes.Find(p.env.Host, hostlayout.Command{NamePrefix: kubeProxyName})
	}
	if running {
		p.history.Seen = true
		p.history.Managed = managed
	}
	expected := hasPod || p.history.Seen
	switch {
	case running && response.problem != "":
		return probes.ResultFor(serviceProxyReasons, KubeProxyStalled, "kube-proxy %s", response.problem).About(kubeProxyName)
	case running:
		return probes.OK("kube-proxy is running")
	case !known, !expected:
	case !managed && p.isReplaced():
		p.history.Seen = false
	default:
		return probes.ResultFor(serviceProxyReasons, KubeProxyDown, "kube-proxy is not running, so changes to Services do not reach this node").About(kubeProxyName)
	}
	return probes.NotApplicable("kube-proxy was not found")
}

func (p *kubeProxyProbe) isReplaced() bool {
	running, _ := p.processes.Find(p.env.Host, otherProxies...)
	return running
}

// tolerate returns the result to report for r. It withholds a new failure that a restart or an outage of the API
// server explains.
func (h *kubeProxyHistory) tolerate(r health.Result, outage bool, now time.Time) health.Result {
	if r.Verdict != health.Degraded {
		h.Working = h.Working || r.Verdict == health.OK
		h.Reported = false
		h.failingSince = time.Time{}
		return r
	}
	if h.failingSince.IsZero() || outage {
		h.failingSince = now
	}
	restarting := h.Working && now.Sub(h.failingSince) < kubeProxyGrace
	if restarting || outage && !h.Reported {
		return probes.OK("kube-proxy may be restarting, or waiting for the API server")
	}
	h.Working = false
	h.Reported = true
	return r
}

// hasKubeProxyPod reports whether the kubelet keeps a kube-proxy container, running or not.
func hasKubeProxyPod(host *hostfs.Root) bool {
	pods, _ := host.ReadDir(podLogs) // without the directory, no pod is known
	return slices.ContainsFunc(pods, func(pod fs.DirEntry) bool {
		if !strings.HasPrefix(pod.Name(), "kube-system_kube-proxy") {
			return false
		}
		_, err := host.Stat(path.Join(podLogs, pod.Name(), kubeProxyName))
		return err == nil
	})
}
