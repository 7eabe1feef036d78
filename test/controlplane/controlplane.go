package controlplane

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/port"
	"github.com/fettle-dev/fettle/test/process"
	"github.com/fettle-dev/fettle/test/scratch"
	"github.com/fettle-dev/fettle/test/tier"
)

// Options configures a control plane. The zero value runs only etcd and the API server.
type Options struct {
	// ControllerManager and Scheduler also start those components. Without the controller manager, the ServiceAccount
	// "default" is not created, tokens for pods are rejected, nothing is garbage collected, and no node is tainted
	// NotReady.
	ControllerManager bool
	Scheduler         bool

	// AdvertiseAddress is the endpoint of the Service kubernetes.default. The default is 10.0.2.2, the host's address
	// in a QEMU guest. The API server listens only on 127.0.0.1.
	AdvertiseAddress string

	// HostAliases maps names to addresses for the API server only, so that it can reach kubelets by node name (kubectl
	// exec and logs). If it is set, the API server dials kubelets only by name, at the port in their Node status.
	HostAliases map[string]string

	// ServiceBackend is the address that receives the API server's connections to any Service, such as a webhook's.
	ServiceBackend string

	// Audit records every request, for Requests.
	Audit bool

	// Extra arguments are appended, so they override the defaults.
	ExtraAPIServerArgs         []string
	ExtraControllerManagerArgs []string

	// Binaries is the directory of the binaries. The default is the result of the function Binaries.
	Binaries string
}

// ControlPlane is a running control plane. Its methods may be called from any goroutine, but StopAPIServer,
// StartAPIServer and Stop must not be called concurrently.
type ControlPlane struct {
	opts     Options
	binaries string
	dir      *scratch.Dir
	ca       *authority
	port     *port.Port
	config   *rest.Config
	egress   *http.Server

	kubeconfig           string
	controllerKubeconfig string
	schedulerKubeconfig  string
	controllerPort       *port.Port
	schedulerPort        *port.Port

	etcd, apiServer, controllerManager, scheduler *process.Process

	// marked is the offset of the previous Mark. The next Mark reads the audit log from there.
	marked atomic.Int64
	// origin is where Requests starts. A Pool moves it past the requests of earlier tests.
	origin Mark
}

// startLimit is the startup timeout of one component. The API server needs about 20 seconds on a busy two-core host.
const startLimit = 5 * time.Minute

// ForTest starts a control plane and waits until it is ready. At the end of the test, it stops the control plane and
// removes its directory. Binaries that are not cached are built first; see Binaries.
func ForTest(t testing.TB, opts Options) *ControlPlane {
	t.Helper()
	tier.Integration(t)
	c, err := Start(t.Context(), opts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Stop(); err != nil {
			t.Error(err)
		}
	})
	return c
}

// Start starts a control plane and waits until it is ready. The caller must call Stop. If the caller is killed, the
// processes die immediately and the next Start removes the directory.
func Start(ctx context.Context, opts Options) (*ControlPlane, error) {
	if opts.AdvertiseAddress == "" {
		opts.AdvertiseAddress = qemuHostAddress
	}
	binaries := opts.Binaries
	if binaries == "" {
		var err error
		if binaries, err = Binaries(ctx, os.Stderr); err != nil {
			return nil, err
		}
	}
	dir, err := scratch.New("controlplane")
	if err != nil {
		return nil, err
	}
	c := &ControlPlane{opts: opts, binaries: binaries, dir: dir}
	if err := errors.Join(c.prepare(), c.startEgress(ctx), ctx.Err()); err != nil {
		return nil, errors.Join(err, c.Stop())
	}
	if err := c.run(ctx); err != nil {
		return nil, errors.Join(err, c.Stop())
	}
	return c, nil
}

// prepare creates everything that survives a component restart: certificates, ports and files.
func (c *ControlPlane) prepare() (err error) {
	if err := os.Mkdir(c.dir.Join("pki"), 0o755); err != nil {
		return fmt.Errorf("create certificate directory: %w", err)
	}
	for _, p := range []**port.Port{&c.port, &c.controllerPort, &c.schedulerPort} {
		if *p, err = port.Reserve(port.ReusePort); err != nil {
			return err
		}
	}
	if c.ca, err = newAuthority(c.dir.Join("pki")); err != nil {
		return err
	}
	if err := c.ca.writeServingCert("apiserver", "127.0.0.1", "localhost", qemuHostAddress, apiServiceAddress, c.opts.AdvertiseAddress,
		"kubernetes", "kubernetes.default", "kubernetes.default.svc", "kubernetes.default.svc.cluster.local"); err != nil {
		return err
	}
	if err := c.ca.writeClientCert("kubelet-client", kubeletClientUser, adminGroup); err != nil {
		return err
	}
	signing, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return fmt.Errorf("generate service account signing key: %w", err)
	}
	if err := c.ca.writeKey("sa", signing); err != nil {
		return err
	}
	if c.kubeconfig, err = c.KubeconfigFor("fettle-test-admin", adminGroup); err != nil {
		return err
	}
	if c.controllerKubeconfig, err = c.KubeconfigFor(controllerUser); err != nil {
		return err
	}
	if c.schedulerKubeconfig, err = c.KubeconfigFor(schedulerUser); err != nil {
		return err
	}
	if c.config, err = clientcmd.BuildConfigFromFlags("", c.kubeconfig); err != nil {
		return fmt.Errorf("read admin kubeconfig: %w", err)
	}
	c.config.QPS = -1 // no client-side rate limit
	if err := c.writeAuditPolicy(); err != nil {
		return err
	}
	return c.writeHosts()
}

func (c *ControlPlane) run(ctx context.Context) (err error) {
	if c.etcd, err = c.startEtcd(); err != nil {
		return err
	}
	if err := c.StartAPIServer(ctx); err != nil {
		return err
	}
	if c.opts.ControllerManager {
		if c.controllerManager, err = c.startControllerManager(); err != nil {
			return err
		}
	}
	if c.opts.Scheduler {
		if c.scheduler, err = c.startScheduler(); err != nil {
			return err
		}
	}
	if c.controllerManager != nil {
		if err := c.awaitOK(ctx, urlOf(c.controllerPort)+"/healthz", c.controllerManager); err != nil {
			return err
		}
		if err := c.awaitDefaultServiceAccount(ctx); err != nil {
			return err
		}
	}
	if c.scheduler != nil {
		return c.awaitOK(ctx, urlOf(c.schedulerPort)+"/readyz", c.scheduler)
	}
	return nil
}

// StartAPIServer restarts the API server after StopAPIServer, with the same port and data, and waits until it is ready.
func (c *ControlPlane) StartAPIServer(ctx context.Context) (err error) {
	if c.apiServer != nil {
		return errors.New("start API server: already running")
	}
	if c.apiServer, err = c.startAPIServer(); err != nil {
		return err
	}
	return c.awaitOK(ctx, c.url()+"/readyz", c.apiServer, c.etcd)
}

// StopAPIServer shuts the API server down gracefully. Open connections are closed, and new ones get "connection
// refused".
func (c *ControlPlane) StopAPIServer() {
	if c.apiServer != nil {
		c.apiServer.Stop(20 * time.Second)
		c.apiServer = nil
	}
}

// SignalAPIServer sends a signal to the API server, such as SIGSTOP to freeze it.
func (c *ControlPlane) SignalAPIServer(signal syscall.Signal) { c.apiServer.Signal(signal) }

// SignalEtcd is SignalAPIServer for etcd.
func (c *ControlPlane) SignalEtcd(signal syscall.Signal) { c.etcd.Signal(signal) }

func (c *ControlPlane) killAll() {
	for _, p := range []*process.Process{c.scheduler, c.controllerManager, c.apiServer, c.etcd} {
		if p != nil {
			p.Kill()
		}
	}
}

// Stop kills all components and removes the directory.
func (c *ControlPlane) Stop() error {
	c.killAll()
	for _, p := range []*port.Port{c.port, c.controllerPort, c.schedulerPort} {
		p.Release()
	}
	if c.egress != nil {
		_ = c.egress.Close() // its only client was killed
	}
	return c.dir.Remove()
}

// Config returns a copy of the admin's client configuration, which has no client-side rate limit.
func (c *ControlPlane) Config() *rest.Config { return rest.CopyConfig(c.config) }

// Kubeconfig returns the path of the admin's kubeconfig.
func (c *ControlPlane) Kubeconfig() string { return c.kubeconfig }

// Dir returns the directory of the logs, certificates and kubeconfigs. Stop removes it.
func (c *ControlPlane) Dir() string { return c.dir.Path() }

// BinDir returns the directory of the binaries, for tests that start the kubelet or kube-proxy themselves.
func (c *ControlPlane) BinDir() string { return c.binaries }

// CAFile returns the path of the cluster CA certificate.
func (c *ControlPlane) CAFile() string { return c.ca.file() }

func (c *ControlPlane) url() string { return urlOf(c.port) }

func urlOf(p *port.Port) string { return "https://" + net.JoinHostPort("127.0.0.1", p.String()) }

// awaitOK waits until url responds with status 200. It fails early if one of the needed processes exits.
func (c *ControlPlane) awaitOK(ctx context.Context, url string, needed ...*process.Process) error {
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	client, err := rest.HTTPClientFor(c.config)
	if err != nil {
		return fmt.Errorf("wait for %s: %w", url, err)
	}
	start := time.Now()
	for {
		last := get(ctx, client, url)
		if last == nil {
			return nil
		}
		for _, p := range needed {
			if failure := p.Failure(); failure != nil {
				return fmt.Errorf("wait for %s: %w", url, failure)
			}
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("wait for %s: %w; last error: %w\n%s", url, ctx.Err(), last, needed[0].LogTail())
		case <-time.After(await.Interval(start)):
		}
	}
}

func get(ctx context.Context, client *http.Client, url string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	return nil
}
