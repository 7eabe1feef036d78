package runtime

import (
	"context"
	"errors"
	"strings"
	"syscall"
	"time"

	"google.golang.org/grpc/codes"
	runtimev1 "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the container-runtime check.
const (
	RuntimeUnreachable = "RuntimeUnreachable"
	RuntimeNotReady    = "RuntimeNotReady"
	RuntimeFailing     = "RuntimeFailing"
	RuntimeWithoutCRI  = "RuntimeWithoutCRI"
	RuntimeNotAsked    = "RuntimeNotAsked"
)

// containerRuntimeReasons is part of the public API.
var containerRuntimeReasons = reasons.Table{
	{Name: RuntimeUnreachable, Severity: reasons.Fatal, Closes: true, Description: "the container runtime does not respond on its socket", Action: "check that its service is running, and read its journal (journalctl -u containerd, or -u crio)"},
	{Name: RuntimeNotReady, Severity: reasons.Fatal, Closes: true, Description: "the container runtime reports that it is not ready to run containers", Action: "see the runtime's error in the message, and read its journal"},
	{Name: RuntimeFailing, Severity: reasons.Fatal, Closes: true, Description: "the container runtime returns an error for the Version or Status call", Action: "see the runtime's error in the message, and read its journal"},
	{Name: RuntimeWithoutCRI, Severity: reasons.Fatal, StaysOpen: "Kubernetes taints a node whose kubelet has no runtime", Description: "the server on the socket does not implement v1 of the Container Runtime Interface, which the kubelet requires", Action: "check in containerd's journal whether the \"cri\" plugin failed to load or is disabled in its configuration; upgrade a runtime that supports only v1alpha2"},
	{Name: RuntimeNotAsked, Severity: reasons.Unknown, Description: "an error on the agent's side prevented it from querying the container runtime", Action: "see the message; allow the agent to connect to the socket, or configure a unix:// endpoint; the host may also be out of file descriptors"},
}

// ContainerRuntimeOptions configures the container-runtime check.
type ContainerRuntimeOptions struct {
	Endpoint string `key:"endpoint" doc:"the runtime's socket, e.g. unix:///run/containerd/containerd.sock; defaults to the kubelet's setting, then to the usual sockets of containerd, CRI-O, cri-dockerd, k3s, k0s and MicroK8s"`
	Required bool   `key:"required" doc:"fail if the host has no container runtime; by default, the check does not apply to such a host unless a kubelet has run on it"`
}

// Validate reports an endpoint that is not a Unix socket.
func (o ContainerRuntimeOptions) Validate(report func(what, allowed string, keys ...string)) {
	validateEndpoint(o.Endpoint, report)
}

func validateEndpoint(endpoint string, report func(what, allowed string, keys ...string)) {
	if endpoint == "" {
		return
	}
	if _, err := parseEndpoint(endpoint); err != nil || !strings.HasPrefix(endpoint, "unix://") {
		report("the endpoint is not a unix socket", "unix:// and an absolute path, e.g. unix:///run/containerd/containerd.sock", "endpoint")
	}
}

// ContainerRuntime is the "container-runtime" check. It verifies that the container runtime responds and is ready.
//
// Like the kubelet, it calls Version and Status of the Container Runtime Interface and treats a missing RuntimeReady
// condition as not ready. The NetworkReady condition is covered by runtime-network. Errors on the agent's side, such as
// missing permissions, are Unknown.
//
// The check does not apply if no endpoint is set in the agent's or the kubelet's configuration or flags, and no known
// socket exists. A missing socket is a failure, however, if a kubelet has run on the host (/var/lib/kubelet exists) or
// a runtime has responded since the agent started. This detects a runtime that did not start after boot.
var ContainerRuntime = probes.Define(probes.Kind{
	Name:           "container-runtime",
	Condition:      "fettle.dev/RuntimeReady",
	Description:    "Queries the container runtime's version and readiness over CRI.",
	Reads:          "Version and Status of the Container Runtime Interface",
	Needs:          "root, for the runtime's socket",
	Costs:          "gRPC calls over a persistent connection",
	Reasons:        containerRuntimeReasons,
	Interval:       30 * time.Second,
	Timeout:        5 * time.Second,
	Thresholds:     health.Thresholds{Failure: 3, Success: 2},
	FailureSpacing: 10 * time.Second,
	PollWhileFatal: true,
}, func() ContainerRuntimeOptions { return ContainerRuntimeOptions{} }, func(env probes.Env, o ContainerRuntimeOptions) probes.Probe {
	cri := NewCRI(env.Host, env.Sockets, o.Endpoint)
	if o.Endpoint == "" {
		cri.persist(env.Baselines)
	}
	probe := probes.TolerateSlowness("the container runtime", runtimeProbe{cri: cri, required: o.Required})
	return criWatcher{tolerateRestarts(probe, env.Systemd, runtimeUnits), cri}
})

// criWatcher runs its probe when the runtime closes the connection.
type criWatcher struct {
	probes.Probe
	cri *CRI
}

func (w criWatcher) Watch(ctx context.Context, trigger func()) {
	w.cri.connections.WatchLosses(ctx, trigger)
}

type runtimeProbe struct {
	cri      *CRI
	required bool
}

func (p runtimeProbe) Run(ctx context.Context) health.Result {
	version, err := p.cri.version(ctx)
	if err != nil {
		return p.errorResult(err)
	}
	status, err := p.cri.status(ctx)
	if err != nil {
		return p.errorResult(err)
	}
	return evaluateRuntime(version, status)
}

func evaluateRuntime(version *runtimev1.VersionResponse, status *runtimev1.RuntimeStatus) health.Result {
	ready := findCondition(status, runtimev1.RuntimeReady)
	if !ready.GetStatus() {
		return probes.ResultFor(containerRuntimeReasons, RuntimeNotReady, "%s: %s", version.GetRuntimeName(), describeCondition(ready))
	}
	return probes.OK("%s %s is ready", version.GetRuntimeName(), version.GetRuntimeVersion())
}

// findCondition returns the named runtime condition, or nil if the runtime does not report it.
func findCondition(status *runtimev1.RuntimeStatus, name string) *runtimev1.RuntimeCondition {
	for _, c := range status.GetConditions() {
		if c.GetType() == name {
			return c
		}
	}
	return nil
}

// describeCondition returns the runtime's reason and message for a condition that is not true.
func describeCondition(c *runtimev1.RuntimeCondition) string {
	switch {
	case c == nil:
		return "readiness is not reported"
	case c.GetReason() == "" && c.GetMessage() == "":
		return "not ready, no reason given"
	case c.GetReason() == "" || c.GetMessage() == "":
		return c.GetReason() + c.GetMessage()
	}
	return c.GetReason() + ": " + c.GetMessage()
}

func (p runtimeProbe) errorResult(err error) health.Result {
	var f *callError
	switch {
	case errors.As(err, &f):
		return callErrorResult(f)
	case p.required:
		return probes.ResultFor(containerRuntimeReasons, RuntimeUnreachable, "%v", err)
	}
	return probes.NotApplicable("%v", err)
}

// callErrorResult distinguishes runtime failures from errors on the agent's side.
func callErrorResult(f *callError) health.Result {
	resultFor := func(reason, format string, args ...any) health.Result {
		return probes.ResultFor(containerRuntimeReasons, reason, format, args...)
	}
	switch errno, isErrno := errors.AsType[syscall.Errno](f.connectErr); {
	case f.canceled:
		return resultFor(RuntimeNotAsked, "the check of %s was canceled", f.socket)
	case f.socket == "" && f.connectErr == nil:
		return resultFor(RuntimeUnreachable, "no container runtime socket found, although %s exists", kubeletDir)
	case f.socket == "":
		return resultFor(RuntimeNotAsked, "%v", f.connectErr)
	case isErrno && errno == syscall.ENOENT:
		return resultFor(RuntimeUnreachable, "%s does not exist", f.socket)
	case isErrno && isLocalError(errno):
		return resultFor(RuntimeNotAsked, "connecting to %s failed on the agent's side: %s", f.socket, errno.Error())
	case isErrno:
		return resultFor(RuntimeUnreachable, "cannot connect to %s: %s", f.socket, errno.Error())
	case f.grpcStatus == nil:
		return resultFor(RuntimeNotAsked, "%v", f.connectErr)
	}
	switch code := f.grpcStatus.Code(); code {
	case codes.DeadlineExceeded:
		return resultFor(RuntimeUnreachable, "the server on %s does not respond", f.socket)
	case codes.Unavailable:
		return resultFor(RuntimeUnreachable, "the server on %s does not keep a gRPC connection open", f.socket)
	case codes.Unimplemented:
		return resultFor(RuntimeWithoutCRI, "the server on %s does not implement CRI v1", f.socket)
	default:
		return resultFor(RuntimeFailing, "%s returned %s: %s", f.socket, code, f.grpcStatus.Message())
	}
}

// isLocalError reports whether a connect error is caused by this process's resources or permissions, and not by the
// server.
func isLocalError(e syscall.Errno) bool {
	switch e {
	case syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM, syscall.EACCES, syscall.EPERM:
		return true
	}
	return false
}
