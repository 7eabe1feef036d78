package cni

import (
	"context"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	grpchealth "google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/test/bufconn"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/scratch"
)

// install is a CNI configuration with the endpoint of its daemon. path is empty for gRPC.
type install struct{ plugins, address, path string }

var (
	cilium   = install{`{"type": "cilium-cni"}`, "/run/cilium/cilium.sock", "/v1/healthz"}
	calico   = install{`{"type": "calico"}`, "127.0.0.1:9099", "/liveness"}
	multus   = install{`{"type": "multus-shim"}`, "/run/multus/multus.sock", "/healthz"}
	azure    = install{`{"type": "azure-vnet", "ipam": {"type": "azure-cns"}}`, "127.0.0.1:10090", "/"}
	ovn      = install{`{"type": "ovn-k8s-cni-overlay", "ipam": {}}`, "/run/ovn-kubernetes/cni/ovn-cni-server.sock", "/"}
	installs = map[string]install{
		"Azure":                    azure,
		"Azure on another port":    {`{"type": "azure-vnet", "cnsurl": "http://127.0.0.1:99", "ipam": {"type": "azure-cns"}}`, "127.0.0.1:99", "/"},
		"OVN-Kubernetes":           ovn,
		"Cilium":                   cilium,
		"chained Cilium":           {`{"type": "ptp"}, ` + cilium.plugins, cilium.address, cilium.path},
		"Cilium below thin Multus": {`{"type": "multus", "delegates": [` + cilium.plugins + `]}`, cilium.address, cilium.path},
		"Calico":                   calico,
		"Calico on OpenShift":      {calico.plugins, "127.0.0.1:9199", calico.path},
		"AWS with a port":          {`{"type": "aws-cni"}`, "127.0.0.1:50051", ""},
		"AWS with a socket":        {`{"type": "aws-cni"}`, "/run/aws-node/ipamd.sock", ""},
		"thick Multus":             multus,
		"Multus on OpenShift":      {`{"type": "multus-shim", "daemonSocketDir": "/run/multus/socket"}`, "/run/multus/socket/multus.sock", multus.path},
	}
)

const nodeConfig = "/etc/cni/net.d/00-net.conflist"

// node is a host whose network is in memory, so that tests can use the daemons' ports and simulated time.
type node struct {
	*testing.T
	env       probes.Env
	probe     probes.Probe
	listeners sync.Map
	outage    bool
	// delay is the daemons' response time, in seconds.
	delay atomic.Int64
}

func newNode(t *testing.T, plugins string) *node {
	n := &node{T: t}
	dir, err := scratch.New("cni") // short enough for sockets
	must.NoError(n, err)
	t.Cleanup(func() { must.NoError(n, dir.Remove()) })
	n.env.Host, err = hostfs.Open(dir.Path())
	must.NoError(n, err)
	t.Cleanup(func() { n.env.Host.Close() })
	n.env.APIServerOutage = func(context.Context) bool { return n.outage }
	must.NoError(n, os.Symlink("/run", n.path("/var/run")))
	n.process(1, "/sbin/init")
	n.configure(plugins)
	n.startAgent()
	return n
}

func simulate(t *testing.T, plugins string, test func(*node)) {
	synctest.Test(t, func(t *testing.T) { test(newNode(t, plugins)) })
}

func simulateEachInstall(t *testing.T, test func(*node, install)) {
	for name, i := range installs {
		t.Run(name, func(t *testing.T) { simulate(t, i.plugins, func(n *node) { test(n, i) }) })
	}
}

func (n *node) path(p string) string {
	must.NoError(n, os.MkdirAll(filepath.Dir(n.env.Host.Path(p)), 0o755))
	return n.env.Host.Path(p)
}

func (n *node) write(p, content string) {
	must.NoError(n, os.WriteFile(n.path(p), []byte(content), 0o700))
}

func (n *node) remove(p string) { must.NoError(n, os.RemoveAll(n.path(p))) }

func (n *node) configure(plugins string) {
	n.write(nodeConfig, `{"cniVersion": "1.1.0", "name": "net", "plugins": [`+plugins+`]}`)
}

func (n *node) process(pid int, command string) {
	args := strings.Fields(command)
	n.write(fmt.Sprintf("/proc/%d/comm", pid), filepath.Base(args[0])+"\n")
	n.write(fmt.Sprintf("/proc/%d/cmdline", pid), strings.Join(args, "\x00")+"\x00")
}

func (n *node) startAgent() {
	n.probe = &daemonProbe{env: n.env, DaemonOptions: *Daemon.NewOptions().(*DaemonOptions), dial: n.dial}
}

func (n *node) restartAgent(boot string) {
	n.env.Baselines.Close()
	n.env.Baselines = baselines.Open(n.path("/state/baselines.json"), boot, slog.New(slog.DiscardHandler))
	n.startAgent()
}

func (n *node) dial(ctx context.Context, _, address string) (net.Conn, error) {
	switch at, _ := n.listeners.Load(strings.TrimPrefix(address, n.env.Host.Path("/"))); at := at.(type) {
	case *bufconn.Listener:
		return at.DialContext(ctx)
	case error:
		return nil, at
	}
	return nil, syscall.ECONNREFUSED
}

func (n *node) start(i install) (stop func()) { return n.respond(i, http.StatusOK, "") }

func (n *node) respond(i install, code int, body string) (stop func()) {
	l := bufconn.Listen(4096)
	n.listeners.Store(i.address, l)
	return n.serve(l, i, code, body)
}

func (n *node) serve(l net.Listener, i install, code int, body string) (stop func()) {
	wait := func(ctx context.Context) {
		select {
		case <-ctx.Done():
		case <-time.After(time.Duration(n.delay.Load()) * time.Second):
		}
	}
	var stopServer func()
	if i.path == "" {
		server := grpc.NewServer(grpc.UnaryInterceptor(func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
			if wait(ctx); ctx.Err() != nil {
				return nil, context.DeadlineExceeded
			}
			return handle(ctx, request)
		}))
		status := grpchealth.NewServer()
		if code != http.StatusOK {
			status.Shutdown()
		}
		grpc_health_v1.RegisterHealthServer(server, status)
		go server.Serve(l)
		stopServer = server.Stop
	} else {
		mux := http.NewServeMux()
		mux.HandleFunc("GET "+i.path, func(w http.ResponseWriter, r *http.Request) {
			wait(r.Context())
			w.WriteHeader(code)
			fmt.Fprint(w, body)
		})
		server := &http.Server{Handler: mux}
		go server.Serve(l)
		stopServer = func() { server.Close() }
	}
	n.Cleanup(stopServer)
	return func() {
		n.listeners.Delete(i.address)
		stopServer()
	}
}

func (n *node) run() health.Result {
	ctx, cancel := context.WithTimeout(n.Context(), Daemon.Timeout)
	defer cancel()
	return n.probe.Run(ctx)
}

func (n *node) expect(reason string) health.Result {
	n.Helper()
	r := n.run()
	if r.Reason != reason {
		n.Fatalf("at %s: got %+v, want %s", time.Now().Format(time.TimeOnly), r, reason)
	}
	return r
}

// expectFor runs the check at its interval.
func (n *node) expectFor(d time.Duration, reason string) {
	n.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); {
		next := time.After(Daemon.Interval)
		n.expect(reason)
		<-next
	}
}

func TestDaemonStartsRestartsAndDies(t *testing.T) {
	simulateEachInstall(t, func(n *node, i install) {
		n.expect(DaemonDown)
		for range 5 {
			stop := n.start(i)
			n.expect(health.ReasonOK)
			stop()
			n.expectFor(90*time.Second, health.ReasonOK)
		}
		if r := n.expect(DaemonDown); r.Verdict != health.Fatal || r.Subjects == "" {
			n.Errorf("got %+v, want a fatal result with a subject", r)
		}
		n.write(nodeConfig, "{") // a crashing daemon rewrites its configuration
		n.expect(DaemonDown)
		n.start(i)
		n.expect(health.ReasonOK)
	})
}

func TestDaemonThatExitsInAnOutageHasTimeForItsBackoff(t *testing.T) {
	simulateEachInstall(t, func(n *node, i install) {
		for outage, excused := range map[time.Duration]time.Duration{2 * time.Minute: 3 * time.Minute, 20 * time.Minute: 375 * time.Second} {
			stop := n.start(i)
			n.expectFor(10*time.Minute, health.ReasonOK)
			stop()
			n.outage = true
			n.expectFor(90*time.Second, health.ReasonOK)
			n.expectFor(outage-90*time.Second, probes.ReasonAPIServerOutage)
			n.outage = false
			n.expectFor(excused, probes.ReasonAPIServerOutage)
			n.expect(DaemonDown)
		}
		n.outage = true
		if r := n.run(); !r.Inconclusive {
			n.Errorf("an outage cleared the failure: %+v", r)
		}
		n.outage = false
		n.expect(DaemonDown)
	})
}

func TestDaemonIsSlowThenHangs(t *testing.T) {
	simulateEachInstall(t, func(n *node, i install) {
		n.start(i)
		n.expect(health.ReasonOK)
		n.delay.Store(30)
		n.expectFor(10*time.Minute, health.ReasonSlow)
		n.delay.Store(0)
		n.expect(health.ReasonOK)
		n.delay.Store(3600)
		n.expectFor(probes.HangLimit, health.ReasonSlow)
		n.expect(DaemonHung)
		n.delay.Store(0)
		n.expect(health.ReasonOK)
	})
}

func TestDaemonThatReportsAnErrorIsDegraded(t *testing.T) {
	simulateEachInstall(t, func(n *node, i install) {
		stop := n.start(i)
		n.expect(health.ReasonOK)
		stop()
		n.respond(i, http.StatusServiceUnavailable, "")
		n.expect(health.ReasonOK) // it may be starting
		n.expectFor(10*time.Minute, DaemonUnhealthy)
	})
	for state, want := range map[string]string{"Ok": health.ReasonOK, "Warning": health.ReasonOK, "Failure": DaemonUnhealthy} {
		simulate(t, cilium.plugins, func(n *node) {
			n.respond(cilium, http.StatusOK, `{"cilium": {"state": "`+state+`", "msg": "details"}}`)
			n.expect(want)
		})
	}
}

func TestDaemonStateSurvivesTheAgentButNotAReboot(t *testing.T) {
	simulate(t, calico.plugins, func(n *node) {
		defer func() { n.env.Baselines.Close() }()
		n.restartAgent("first")
		stop := n.start(calico)
		n.expect(health.ReasonOK)
		stop()
		n.restartAgent("second")
		n.expect(DaemonDown)

		n.remove("/proc") // only the stored address can make the failure fatal
		stop = n.start(calico)
		n.expect(health.ReasonOK)
		stop()
		n.restartAgent("second")
		n.expectFor(90*time.Second, health.ReasonOK)
		n.expect(DaemonDown)
		n.restartAgent("second")
		n.expect(DaemonDown)
	})
}

func TestDaemonThatHasNeverResponded(t *testing.T) {
	for name, tc := range map[string]struct {
		plugins string
		prepare func(*node)
		want    string
	}{
		"a plugin without a daemon":   {`{"type": "bridge"}`, func(*node) {}, health.ReasonNotApplicable},
		"Azure without its daemon":    {`{"type": "azure-vnet", "ipam": {"type": "azure-vnet-ipam"}}`, func(*node) {}, health.ReasonNotApplicable},
		"azure-cns on another host":   {`{"type": "azure-vnet", "cnsurl": "http://192.0.2.1", "ipam": {"type": "azure-cns"}}`, func(*node) {}, health.ReasonNotApplicable},
		"Cilium without azure-cns":    {`{"type": "cilium-cni", "ipam": {"type": "azure-ipam"}}`, func(n *node) { n.start(cilium) }, DaemonDown},
		"azure-cns rejects the path":  {azure.plugins, func(n *node) { n.respond(azure, http.StatusNotFound, "") }, health.ReasonOK},
		"ovnkube-node rejects a GET":  {ovn.plugins, func(n *node) { n.respond(ovn, http.StatusMethodNotAllowed, "") }, health.ReasonOK},
		"Felix on another port":       {calico.plugins, func(n *node) { n.process(7, "calico-node -felix") }, health.ReasonOK},
		"newer Felix on another port": {calico.plugins, func(n *node) { n.process(7, "calico component felix") }, health.ReasonOK},
		"only Felix's probe runs":     {calico.plugins, func(n *node) { n.process(7, "/bin/calico-node -felix-live") }, DaemonDown},
		"only its supervisor runs":    {calico.plugins, func(n *node) { n.process(7, "runsv felix") }, DaemonDown},
		"processes are hidden":        {calico.plugins, func(n *node) { n.remove("/proc/1") }, DaemonUnconfirmed},
		"another server has the port": {calico.plugins, func(n *node) { n.respond(calico, http.StatusBadRequest, "") }, DaemonDown},
		"another server hangs on the port": {calico.plugins, func(n *node) {
			n.delay.Store(3600)
			n.start(calico)
			n.process(7, "calico-node -felix")
		}, health.ReasonOK},
		"Cilium with another socket": {cilium.plugins, func(n *node) { n.process(7, "/usr/bin/cilium-agent") }, health.ReasonOK},
		"Cilium is starting": {cilium.plugins, func(n *node) {
			n.process(7, "/usr/bin/cilium-agent")
			n.write("/run/cilium/cilium.pid", "1")
		}, DaemonDown},
		"the socket is forbidden": {cilium.plugins, func(n *node) { n.listeners.Store(cilium.address, syscall.EACCES) }, DaemonUnknown},
		"the file may be left over": {cilium.plugins, func(n *node) {
			n.write("/var/lib/kubelet/config.yaml", "containerRuntimeEndpoint: unix:///run/other.sock")
		}, DaemonUnconfirmed},
		"thick Multus runs, but not its delegate": {`{"type": "multus-shim", "clusterNetwork": "/host/etc/cni/net.d/05-cilium.conf"}`, func(n *node) {
			n.write("/etc/cni/net.d/05-cilium.conf", `{"cniVersion": "1.0.0", "name": "cilium", "type": "cilium-cni"}`)
			n.start(multus)
		}, DaemonDown},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, tc.plugins, func(n *node) {
				tc.prepare(n)
				n.expectFor(5*time.Minute, tc.want)
			})
		})
	}
}

func TestDaemonThatMovesToAnotherPortIsNotFatal(t *testing.T) {
	simulate(t, calico.plugins, func(n *node) {
		n.process(7, "calico-node -felix")
		stop := n.start(calico)
		n.expect(health.ReasonOK)
		stop()
		n.run()
		n.expectFor(5*time.Minute, DaemonUnconfirmed)
	})
}

func TestDaemonOfALeftoverConfigurationIsDroppedOnceTheRuntimeStarts(t *testing.T) {
	n := newNode(t, cilium.plugins)
	n.expect(DaemonDown)
	n.write("/run/crio/crio.sock", "")
	n.process(9, "crio --cni-config-dir=/etc/net")
	n.write("/etc/net/10-ptp.conf", `{"cniVersion": "1.0.0", "name": "net", "type": "ptp"}`)
	n.expect(health.ReasonNotApplicable)
}

// The socket is below an absolute link, which must be resolved in the host's root and not in the agent's.
func TestDaemonOnARealSocket(t *testing.T) {
	n := newNode(t, cilium.plugins)
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: n.path(cilium.address)})
	must.NoError(n, err)
	l.SetUnlinkOnClose(false)
	stop := n.serve(l, cilium, http.StatusOK, "")
	n.probe = Daemon.Build(n.env, &DaemonOptions{ConfigDir: "/etc/cni/net.d"})
	n.expect(health.ReasonOK)
	stop()
	if got, want := n.expect(DaemonDown).Message, "cilium-agent does not respond on /var/run/cilium/cilium.sock (connection refused)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func jwt(claims string) string {
	return "e30." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + ".secret"
}

// kubeconfigFor also has an unused user with an expired token.
func kubeconfigFor(user string) string {
	return "apiVersion: v1\nkind: Config\ncurrent-context: c\ncontexts: [{name: c, context: {user: u}}]\nusers:\n" +
		"- {name: old, user: {token: " + jwt(`{"exp": 1}`) + "}}\n- {name: u, user: {" + user + "}}\n"
}

const thinMultus = `{"type": "multus", "kubeconfig": "/etc/kubeconfig", "delegates": [{"type": "ptp"}]}`

func TestTokenExpiresAndIsRenewed(t *testing.T) {
	for _, plugins := range []string{
		thinMultus, `{"type": "calico", "kubernetes": {"kubeconfig": "/etc/kubeconfig"}}`,
		`{"type": "ptp"}, {"type": "linkerd-cni", "policy": {"k8s_auth_token": "unused"}, "kubernetes": {"kubeconfig": "/etc/kubeconfig"}}`,
		`{"type": "ptp", "ipam": {"type": "whereabouts", "kubernetes": {"kubeconfig": "/etc/kubeconfig"}}}`,
	} {
		simulate(t, plugins, func(n *node) {
			renew := func() {
				n.write("/etc/kubeconfig", kubeconfigFor("token: "+jwt(fmt.Sprintf(`{"exp": %d}`, time.Now().Unix()+29))))
			}
			n.start(calico)
			renew()
			n.expectFor(2*time.Minute, health.ReasonOK)
			n.expect(TokenExpired)
			renew()
			n.outage = true
			n.expectFor(2*time.Minute, health.ReasonOK)
			n.expectFor(10*time.Minute, probes.ReasonAPIServerOutage)
		})
	}
}

func TestTokenInKubeconfigs(t *testing.T) {
	expired := jwt(`{"exp": 1000}`)
	for name, tc := range map[string]struct{ content, want string }{
		"expired":            {kubeconfigFor("token: " + expired), TokenExpired},
		"BOM and CRLF":       {"\ufeff" + strings.ReplaceAll(kubeconfigFor("token: "+expired), "\n", "\r\n"), TokenExpired},
		"in a file":          {kubeconfigFor("tokenFile: token"), TokenExpired},
		"in a missing file":  {kubeconfigFor("tokenFile: /gone"), KubeconfigUnreadable},
		"without an expiry":  {kubeconfigFor("token: " + jwt(`{"sub": "a"}`)), health.ReasonOK},
		"opaque":             {kubeconfigFor("token: abcdef.secret"), health.ReasonOK},
		"with a certificate": {kubeconfigFor("client-certificate: a.crt, token: " + expired), health.ReasonOK},
		"empty":              {"", health.ReasonOK},
		"invalid":            {kubeconfigFor("token: *secret"), KubeconfigUnreadable},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t, thinMultus)
			n.write("/etc/token", expired+"\n")
			n.write("/etc/kubeconfig", tc.content)
			if r := n.expect(tc.want); strings.Contains(r.Message, "secret") {
				t.Errorf("the message contains the token: %s", r.Message)
			}
		})
	}
}

func FuzzTokenExpiry(f *testing.F) {
	f.Add(`{"exp": 1700000000}`)
	f.Add(`{"exp": -1e99}`)
	f.Fuzz(func(t *testing.T, text string) {
		for _, token := range []string{text, jwt(text)} {
			if expiry, ok := tokenExpiry(token); ok && (expiry.Unix() <= 0 || expiry.Year() > 9999) {
				t.Errorf("%q expires at %s", token, expiry)
			}
		}
	})
}

func TestConfigToleratesARestartOnlyOfDaemonsThatRemoveIt(t *testing.T) {
	for plugin, tolerated := range map[string]time.Duration{"multus-shim": 90 * time.Second, ovnPlugin: 90 * time.Second, "ptp": 0} {
		simulate(t, `{"type": "`+plugin+`"}`, func(n *node) {
			n.write("/opt/cni/bin/"+plugin, "x")
			n.probe = Config.Build(n.env, Config.NewOptions())
			n.expect(health.ReasonOK)
			n.remove(nodeConfig)
			n.expectFor(tolerated, health.ReasonOK)
			n.expect(ConfigMissing)
		})
	}
}

func TestStatusToleratesSlownessOutagesAndRestarts(t *testing.T) {
	for plugin, want := range map[string]string{"ptp": probes.ReasonAPIServerOutage, "cilium-cni": health.ReasonOK} {
		n := newNode(t, `{"type": "`+plugin+`"}`)
		script := func(text string) { n.write("/opt/cni/bin/"+plugin, "#!/bin/sh\n"+text+"\n") }
		n.probe = Status.Build(n.env, Status.NewOptions())
		script("exit 0")
		n.expect(health.ReasonOK)

		script("exec sleep 1000")
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		if r := n.probe.Run(ctx); r.Reason != health.ReasonSlow {
			t.Errorf("slow %s: got %+v", plugin, r)
		}
		cancel()

		script(`echo '{"code": 50}'; exit 1`)
		n.outage = want == probes.ReasonAPIServerOutage
		n.expect(want)
	}
}

func TestCommandForMultusQuotesItsSocket(t *testing.T) {
	const socket = "/run/a b;c/multus.sock"
	simulate(t, `{"type": "multus-shim", "daemonSocketDir": "/run/a b;c"}`, func(n *node) {
		n.write(socket, "")
		n.start(install{address: socket, path: multus.path})
		n.expect(health.ReasonOK)
		n.configure(`{"type": "bridge"}`)
		n.expectFor(45*time.Second, health.ReasonOK)
		time.Sleep(time.Minute)
		if r := n.expect(PluginRemoved); !strings.HasSuffix(r.Message, "rm -df '"+socket+"' '/run/a b;c'") {
			n.Errorf("got %q", r.Message)
		}
	})
}

func TestMultusThatLeavesAnotherConfigurationIsDegraded(t *testing.T) {
	for name, resolve := range map[string]func(*node){
		"Multus returns":           func(n *node) { n.configure(multus.plugins) },
		"thin Multus replaces it":  func(n *node) { n.configure(installs["Cilium below thin Multus"].plugins) },
		"its directory is deleted": func(n *node) { n.remove("/run/multus") },
		"the host reboots":         func(n *node) { n.restartAgent("second") },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, multus.plugins, func(n *node) {
				defer func() { n.env.Baselines.Close() }()
				n.restartAgent("first")
				n.write(multus.address, "")
				n.start(multus)
				n.start(cilium)
				n.expect(health.ReasonOK)
				n.configure(`{"type": "bridge"}`)
				for range 2 {
					n.restartAgent("first")
					n.expectFor(45*time.Second, health.ReasonOK)
				}
				n.expect(PluginRemoved)
				n.configure(cilium.plugins)
				n.restartAgent("first")
				if r := n.expect(PluginRemoved); r.Verdict != health.Degraded || !strings.Contains(r.Message, "rm -df "+multus.address) {
					n.Errorf("got %+v, want a degraded result with the command that clears it", r)
				}
				resolve(n)
				n.expectFor(5*time.Minute, health.ReasonOK)
			})
		})
	}
}

func TestThinMultusThatIsDisplacedIsDegraded(t *testing.T) {
	const own = "/etc/cni/net.d/multus.d/multus.kubeconfig"
	for kubeconfig, remedy := range map[string]string{own: "rm -df " + own + " /etc/cni/net.d/multus.d", "/etc/kubernetes/kubelet.conf": "reboot"} {
		simulate(t, `{"type": "multus", "kubeconfig": "`+kubeconfig+`", "delegates": [{"type": "ptp"}]}`, func(n *node) {
			n.write(kubeconfig, "apiVersion: v1")
			n.expect(health.ReasonOK)
			n.configure(`{"type": "bridge"}`)
			n.expectFor(defaultRestartGrace, health.ReasonOK)
			if r := n.expect(PluginRemoved); !strings.HasSuffix(r.Message, remedy) {
				n.Errorf("got %q, want it to end with %q", r.Message, remedy)
			}
			if kubeconfig == own {
				n.remove(filepath.Dir(own))
				n.expect(health.ReasonNotApplicable)
			}
		})
	}
}

func TestOVNBelowMultusRemovesItsConfigurationWhenItStops(t *testing.T) {
	for _, file := range []string{"/run/multus/cni/net.d/" + ovnConfig, "/etc/cni/net.d/" + ovnConfig} {
		simulate(t, `{"type": "multus-shim", "clusterNetwork": "/host`+file+`"}`, func(n *node) {
			n.write(file, `{"cniVersion": "0.4.0", "name": "ovn-kubernetes", "type": "ovn-k8s-cni-overlay"}`)
			n.write("/opt/cni/bin/multus-shim", "x")
			n.write("/opt/cni/bin/"+ovnPlugin, "x")
			config := Config.Build(n.env, Config.NewOptions())
			config.Run(n.Context())
			n.start(multus)
			stop := n.start(ovn)
			n.expect(health.ReasonOK)
			stop()
			n.remove(file)
			if r := config.Run(n.Context()); r.Verdict != health.OK {
				n.Errorf("cni-config fails during a restart: %+v", r)
			}
			n.expectFor(90*time.Second, health.ReasonOK)
			n.expect(DaemonDown)
		})
	}
}

func TestOVNThatIsReplacedIsNotAFault(t *testing.T) {
	simulate(t, ovn.plugins, func(n *node) {
		n.write(ovn.address, "")
		n.start(ovn)
		n.expect(health.ReasonOK)
		n.configure(`{"type": "bridge"}`)
		n.expectFor(5*time.Minute, health.ReasonNotApplicable)
	})
}
