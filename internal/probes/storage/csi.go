package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	registrationv1 "k8s.io/kubelet/pkg/apis/pluginregistration/v1"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/host/unixgrpc"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the csi-drivers check.
const (
	CSIDriverMissing    = "CSIDriverMissing"
	CSIDriverFailed     = "CSIDriverFailed"
	CSIDriverUnready    = "CSIDriverUnready"
	CSIDriverUnreadable = "CSIDriversUnreadable"
)

// csiReasons is part of the public API.
var csiReasons = reasons.Table{
	{Name: CSIDriverMissing, Severity: reasons.Fatal, Driver: reasons.DriverStarting, Description: "a required CSI driver has not registered with the kubelet", Action: "make the driver's DaemonSet tolerate the node's taints, such as `{key: readiness.k8s.io/storage, operator: Exists}`; if it has a pod on this node, read the log of its node-driver-registrar"},
	{Name: CSIDriverFailed, Severity: reasons.Fatal, StaysOpen: reasons.PodMayFix, Description: "a required CSI driver does not respond or is not ready", Action: "read the log of the driver's pod on this node"},
	{Name: CSIDriverUnready, Severity: reasons.Degraded, Description: "a CSI driver does not respond or is not ready", Action: "read the log of the driver's pod on this node; if the driver was uninstalled, remove its socket from /var/lib/kubelet/plugins_registry"},
	{Name: CSIDriverUnreadable, Severity: reasons.Unknown, Description: "the node's CSI drivers could not be queried", Action: "see the message; the agent must be root to connect to their sockets"},
}

// CSIOptions configures the csi-drivers check.
type CSIOptions struct {
	Registry string   `key:"registry" doc:"directory in which kubelet plugins register; the default follows the kubelet's --root-dir" is:"abspath"`
	Required []string `key:"required" doc:"names of required drivers, e.g. ebs.csi.aws.com; the check is fatal if one is missing or not ready"`
}

// defaultRegistry is a placeholder for plugins_registry in the kubelet's actual root directory.
const defaultRegistry = "/var/lib/kubelet/plugins_registry"

// CSI is the "csi-drivers" check. It verifies that the node's CSI drivers respond and are ready.
//
// A driver registers with the kubelet through a socket in the plugin registry directory. GetInfo of
// pluginregistration.v1.Registration returns the driver's name and endpoint, and is cached until the socket changes.
// The check then calls Probe of csi.v1.Identity, like the driver's liveness probe.
var CSI = probes.Define(probes.Kind{
	Name:           "csi-drivers",
	Condition:      "fettle.dev/StorageReady",
	Description:    "Checks that the CSI drivers registered with the kubelet are ready and that all required drivers are registered.",
	Reads:          "GetInfo on the sockets in the kubelet's plugin registry, and Probe on each driver's socket",
	Needs:          "root",
	Costs:          "one directory listing, and one gRPC call per driver",
	Reasons:        csiReasons,
	Interval:       60 * time.Second,
	Timeout:        5 * time.Second,
	Thresholds:     health.Thresholds{Failure: 3, Success: 2},
	FailureSpacing: 30 * time.Second,
}, func() CSIOptions { return CSIOptions{Registry: defaultRegistry} }, func(env probes.Env, o CSIOptions) probes.Probe {
	return &csiProbe{host: env.Host, sockets: env.Sockets, CSIOptions: o, known: map[string]registration{}}
})

type csiProbe struct {
	host    *hostfs.Root
	sockets *unixgrpc.Connections
	CSIOptions
	known map[string]registration // cached from the previous run, by socket path
}

// registration is the GetInfo response of a registration socket.
type registration struct {
	modTime  time.Time // the socket's modification time
	csi      bool
	name     string
	endpoint string
}

func (p *csiProbe) Run(ctx context.Context) health.Result {
	registry := p.Registry
	if registry == defaultRegistry {
		registry = hostlayout.KubeletPath(p.host, path.Base(defaultRegistry))
	}
	entries, err := p.host.ReadDir(registry)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return probes.ResultFor(csiReasons, CSIDriverUnreadable, "%v", err)
	}
	var sockets []string
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), ".sock") {
			sockets = append(sockets, path.Join(registry, e.Name()))
		}
	}
	found := findings{}
	registered := map[string]bool{}
	for _, a := range p.queryAll(ctx, sockets) {
		switch {
		case errors.Is(a.err, fs.ErrPermission):
			return probes.ResultFor(csiReasons, CSIDriverUnreadable, "%v", a.err)
		case a.driver != "":
			registered[a.driver] = true
			p.addFinding(found, a.driver, a.err)
		}
	}
	for _, name := range p.Required {
		if !registered[name] {
			found.add(CSIDriverMissing, name, name+" has not registered")
		}
	}
	if len(registered) == 0 && len(p.Required) == 0 {
		return probes.NotApplicable("no CSI driver has registered with a kubelet")
	}
	return found.result(csiReasons, "all CSI drivers are ready")
}

// socketResult is the outcome for one registration socket. driver is empty if the socket does not belong to a CSI
// driver.
type socketResult struct {
	driver string
	err    error
	registration
}

// maxConcurrentSockets limits how many sockets are queried at the same time.
const maxConcurrentSockets = 16

// queryAll queries the sockets concurrently, so that a hung driver does not make the others time out.
func (p *csiProbe) queryAll(ctx context.Context, sockets []string) []socketResult {
	results := make([]socketResult, len(sockets))
	var wg sync.WaitGroup
	free := make(chan struct{}, maxConcurrentSockets)
	for i, socket := range sockets {
		free <- struct{}{}
		wg.Go(func() {
			defer func() { <-free }()
			results[i] = p.querySocket(ctx, socket)
		})
	}
	wg.Wait()
	clear(p.known)
	for i, a := range results {
		if !a.modTime.IsZero() {
			p.known[sockets[i]] = a.registration
		}
	}
	return results
}

func (p *csiProbe) querySocket(ctx context.Context, socket string) socketResult {
	r, err := p.getRegistration(ctx, socket)
	file := strings.TrimSuffix(strings.TrimSuffix(path.Base(socket), ".sock"), "-reg")
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return socketResult{} // removed since the listing
	case err != nil && hostlayout.IsDRADriver(p.host, file):
		return socketResult{}
	case err != nil:
		return socketResult{driver: file, err: err}
	case !r.csi:
		return socketResult{registration: r}
	}
	return socketResult{driver: cmp.Or(r.name, file), err: p.probe(ctx, r.endpoint), registration: r}
}

func (p *csiProbe) addFinding(found findings, name string, err error) {
	if err == nil {
		return
	}
	reason := CSIDriverUnready
	if slices.Contains(p.Required, name) {
		reason = CSIDriverFailed
	}
	found.add(reason, name, fmt.Sprintf("%s: %v", name, err))
}

// getRegistration calls GetInfo on a socket. It returns the cached response if the socket has not changed.
func (p *csiProbe) getRegistration(ctx context.Context, socket string) (registration, error) {
	st, err := p.host.Stat(socket)
	if err != nil {
		return registration{}, err
	}
	if r, known := p.known[socket]; known && r.modTime.Equal(st.ModTime()) {
		return r, nil
	}
	var info registrationv1.PluginInfo
	if err := p.invoke(ctx, socket, registrationv1.Registration_GetInfo_FullMethodName, &registrationv1.InfoRequest{}, &info); err != nil {
		return registration{}, err
	}
	r := registration{modTime: st.ModTime(), csi: info.GetType() == registrationv1.CSIPlugin, name: info.GetName(), endpoint: info.GetEndpoint()}
	if r.csi && r.endpoint == "" {
		r.endpoint = socket
	}
	return r, nil
}

var errNotReady = errors.New("not ready")

// probe calls a driver's Probe method. A response without the ready field counts as ready.
func (p *csiProbe) probe(ctx context.Context, endpoint string) error {
	var response csi.ProbeResponse
	if err := p.invoke(ctx, endpoint, csi.Identity_Probe_FullMethodName, &csi.ProbeRequest{}, &response); err != nil {
		return err
	}
	if ready := response.GetReady(); ready != nil && !ready.GetValue() {
		return errNotReady
	}
	return nil
}

// invoke calls a gRPC method on a socket of the host.
func (p *csiProbe) invoke(ctx context.Context, socket, method string, request, response any) error {
	resolved, err := p.host.Resolve(socket)
	if err != nil {
		return err
	}
	connectErr, err := p.sockets.Call(p.host.Path(resolved), func(conn grpc.ClientConnInterface) error {
		return conn.Invoke(ctx, method, request, response)
	})
	switch st := status.Convert(err); {
	case err == nil:
		return nil
	case connectErr != nil:
		return connectErr
	case st.Code() == codes.DeadlineExceeded:
		return errors.New("request timed out")
	default:
		return fmt.Errorf("request failed with %s: %s", st.Code(), st.Message())
	}
}
