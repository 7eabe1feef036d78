package network

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/test/bufconn"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/test/must"
)

const proxyPod = podLogs + "/kube-system_kube-proxy-x7k2p_0b1c/kube-proxy/0.log"

// proxyPhase is the state of a node for some time, and the reason of each run in that time.
type proxyPhase struct {
	file, process string
	// port serves the health port, which is closed if port is nil.
	port                                http.HandlerFunc
	outage, hiddenProcesses, firewalled bool
	newAgent                            bool
	want                                string
}

func proxyPort(livez, healthz int) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		code := map[string]int{"/livez": livez, "/healthz": healthz}[r.URL.Path]
		w.WriteHeader(code)
		if code != http.StatusNotFound {
			io.WriteString(w, `{"lastUpdated": "2026-01-01 00:00:00 +0000 UTC"}`)
		}
	}
}

func (p proxyPhase) gives(reason string) proxyPhase {
	p.want = reason
	return p
}

func (p proxyPhase) host(t *testing.T) *hostfs.Root {
	files := map[string]string{"/proc/7/comm": p.process + "\n", "/proc/7/cmdline": p.process + "\x00"}
	if !p.hiddenProcesses {
		files["/proc/1/comm"] = "systemd\n"
	}
	if p.file != "" {
		files[p.file] = ""
	}
	dir := t.TempDir()
	host, err := hostfs.Open(dir)
	for file, content := range files {
		err = errors.Join(err, os.MkdirAll(filepath.Dir(dir+file), 0o755), os.WriteFile(dir+file, []byte(content), 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { host.Close() })
	return host
}

func (p proxyPhase) dialer(t *testing.T) dialFunc {
	l := bufconn.Listen(4096)
	server := &http.Server{Handler: p.port}
	go server.Serve(l)
	t.Cleanup(func() { server.Close() })
	return func(ctx context.Context, _, _ string) (net.Conn, error) {
		switch {
		case p.firewalled:
			<-ctx.Done()
			return nil, ctx.Err()
		case p.port == nil:
			return nil, syscall.ECONNREFUSED
		}
		return l.DialContext(ctx)
	}
}

// Each phase lasts as long as the grace period.
func TestKubeProxy(t *testing.T) {
	const ok, absent = health.ReasonOK, health.ReasonNotApplicable
	running := func(file string, port http.HandlerFunc) proxyPhase {
		return proxyPhase{file: file, process: kubeProxyName, port: port, want: ok}
	}
	live := proxyPort(200, 200)
	hang := func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
	unrelated := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }
	healthy := running(proxyPod, live)
	stalled := running(proxyPod, proxyPort(503, 503))
	stopped := proxyPhase{file: proxyPod, want: ok}
	down := stopped.gives(KubeProxyDown)
	outage := proxyPhase{file: proxyPod, outage: true, want: ok}
	newAgent := proxyPhase{file: proxyPod, newAgent: true, want: ok}
	for name, phases := range map[string][]proxyPhase{
		"restarts, then dies":           {healthy, stopped, healthy, stopped, down, healthy},
		"died before the agent started": {down},
		"dies beside Cilium":            {{file: proxyPod, process: "cilium-agent", want: KubeProxyDown}},
		"a unit dies":                   {running(kubeProxyUnit, nil), {file: kubeProxyUnit, want: ok}, {file: kubeProxyUnit, want: KubeProxyDown}},
		"dies without a pod or unit":    {running("", live), {want: ok}, {want: KubeProxyDown}},
		"stalls":                        {healthy, stalled, stalled.gives(KubeProxyStalled), healthy},
		"stalls inside k3s":             {{process: "k3s-agent", port: stalled.port, want: KubeProxyStalled}},
		"freezes":                       {healthy, running(proxyPod, hang), running(proxyPod, hang).gives(KubeProxyStalled)},
		"an old version stalls":         {running("", proxyPort(404, 503)).gives(KubeProxyStalled)},
		"the agent restarts":            {healthy, newAgent, down, newAgent.gives(KubeProxyDown)},
		"an outage keeps a failure":     {down, outage.gives(KubeProxyDown)},

		"none":                        {{want: absent}},
		"an old version":              {running(proxyPod, proxyPort(404, 200))},
		"scale-down":                  {running(proxyPod, proxyPort(200, 503)), stopped, {want: absent}},
		"down in an outage":           {outage, healthy, outage, outage, outage, healthy},
		"its pod is replaced":         {healthy, {want: absent}, stopped, healthy},
		"its port moves or is off":    {healthy, running(proxyPod, nil), running(proxyPod, nil)},
		"another server has the port": {running(proxyPod, unrelated)},
		"a firewall drops the port":   {{file: proxyPod, process: kubeProxyName, firewalled: true, want: ok}},
		"Cilium has the port":         {{process: "cilium-agent", port: proxyPort(404, 503), want: absent}},
		"Cilium replaces it":          {running("", live), {process: "cilium-agent", want: absent}, {want: absent}},
		"its unit is disabled":        {running(kubeProxyUnit, live), {want: absent}},
		"its unit has never started":  {{file: kubeProxyUnit, want: absent}},
		"a nested cluster stops":      {{process: kubeProxyName, want: absent}, {want: absent}},
		"a pod with a similar name":   {{file: podLogs + "/kube-system_kube-proxy-cleanup_1/cleanup/0.log", want: absent}},
		"processes are hidden":        {{file: proxyPod, hiddenProcesses: true, want: absent}},
	} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { runProxyPhases(t, phases) }) })
	}
}

func runProxyPhases(t *testing.T, phases []proxyPhase) {
	env := probes.Env{Baselines: baselines.Open(filepath.Join(t.TempDir(), "baselines.json"), "boot", slog.New(slog.DiscardHandler))}
	defer env.Baselines.Close()
	p := newKubeProxyProbe(env)
	for i, phase := range phases {
		if phase.newAgent {
			p = newKubeProxyProbe(env)
		}
		p.env.Host = phase.host(t)
		p.env.APIServerOutage = func(context.Context) bool { return phase.outage }
		p.dial = phase.dialer(t)
		for range kubeProxyGrace / ServiceProxy.Interval {
			next := time.After(ServiceProxy.Interval)
			ctx, cancel := context.WithTimeout(t.Context(), ServiceProxy.Timeout)
			got := p.Run(ctx)
			cancel()
			if got.Reason != phase.want {
				t.Fatalf("phase %d: got %+v, want %s", i, got, phase.want)
			}
			<-next
		}
	}
}

func TestServiceProxyReportsKubeProxyUnlessTheAddressFails(t *testing.T) {
	s := newTestNamespace(t)
	s.up("lo")
	l, err := net.Listen("tcp", "127.0.0.1:443")
	must.NoError(s, err)
	defer l.Close()
	env := probes.Env{Host: proxyPhase{file: proxyPod}.host(t), Getenv: func(string) string { return "" }}
	for address, want := range map[string]string{"": KubeProxyDown, "127.0.0.1:443": KubeProxyDown, "127.0.0.1:444": ServiceAddressUnreachable} {
		if got := ServiceProxy.Build(env, &ServiceProxyOptions{Address: address}).Run(t.Context()); got.Reason != want {
			t.Errorf("address %q: got %+v, want %s", address, got, want)
		}
	}
}
