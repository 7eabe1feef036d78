package controller

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/util/validation"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"

	"github.com/fettle-dev/fettle/internal/controller/liveness"
	"github.com/fettle-dev/fettle/internal/controller/pace"
	"github.com/fettle-dev/fettle/internal/decide/breaker"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/objectstatus"
	"github.com/fettle-dev/fettle/internal/decide/view"
	"github.com/fettle-dev/fettle/internal/version"
)

// Namespace is the namespace of the controller and its leader Lease.
const Namespace = "fettle-system"

// LeaderLease is the name of the leader Lease.
const LeaderLease = "fettle-controller"

// UserAgent identifies the controller's requests and is also its field manager name.
const UserAgent = "fettle-controller"

// Options configures the controller. DefaultOptions returns the production defaults.
type Options struct {
	// LeaderElect makes the controller act only while it holds the leader Lease in LeaderElectionNamespace.
	LeaderElect             bool
	LeaderElectionNamespace string
	// Standby makes this replica lead only while no other replica can.
	Standby bool
	// LeaderLeaseDuration, LeaderRenewDeadline and LeaderRetryPeriod are passed to client-go's leader election.
	LeaderLeaseDuration, LeaderRenewDeadline, LeaderRetryPeriod time.Duration

	// MetricsBindAddress and HealthProbeBindAddress are host:port; "0" turns the server off.
	MetricsBindAddress, HealthProbeBindAddress string
	// PprofBindAddress is the host:port that serves /debug/pprof; "0" turns it off.
	PprofBindAddress string
	// WebhookBindAddress is the host:port of the webhook for new nodes; "0" turns it off.
	WebhookBindAddress string
	// NodeName is the node of this replica's pod. It is empty if the controller does not run as a pod.
	NodeName string

	// HostLifecycleGracePeriod is how long an agent may be silent. It is extended for an agent whose Lease has a longer
	// duration.
	HostLifecycleGracePeriod time.Duration
	// HostStartupGracePeriod is how long a new agent may take to report for the first time.
	HostStartupGracePeriod time.Duration
	// Fleet limits how many silent agents are marked at once, unless a FleetPolicy sets other limits.
	Fleet breaker.Limits

	// StatusHintPrefixes are the prefixes of the <prefix>/status-hint annotations to read from the objects that rules
	// require.
	StatusHintPrefixes []string

	// ImagePullSecret names a kubernetes.io/dockerconfigjson Secret in Namespace with the credentials for pulling
	// packages. They are encrypted for each agent. Empty means no credentials.
	ImagePullSecret string
	// NodeMirror copies the progress of NodeWrights to node annotations and labels.
	NodeMirror bool
	// ImportSkyhooks enables the import of the objects of skyhook.nvidia.com while their CRDs exist.
	ImportSkyhooks bool
	// RuntimeRequiredTaint is the taint of nodes that are not ready for workloads, as key=value:effect.
	RuntimeRequiredTaint string
	// Medik8sLeaseNamespace holds the node Leases of medik8s.
	Medik8sLeaseNamespace string
	// ProviderKeys are the Node labels and annotations that a provider step may set.
	ProviderKeys []string

	// QPS limits the API requests per second, with a burst of twice that number. A negative value disables the limit
	// and relies on API Priority and Fairness.
	QPS float32
	// TolerationComparison enables the toleration operators Lt and Gt. It should match the API server's feature gate
	// TaintTolerationComparisonOperators.
	TolerationComparison bool
	// Concurrency is the number of nodes that are updated in parallel.
	Concurrency int

	// Metrics is where the controller registers its metrics while it runs. MetricsBindAddress serves only the default,
	// which is controller-runtime's registry.
	Metrics prometheus.Registerer

	// Skipper is nil, except in a simulation that skips quiet periods.
	Skipper pace.Skipper

	Log logr.Logger
}

// DefaultOptions returns the default values of the flags.
func DefaultOptions() Options {
	return Options{
		LeaderElectionNamespace:  Namespace,
		LeaderLeaseDuration:      15 * time.Second,
		LeaderRenewDeadline:      10 * time.Second,
		LeaderRetryPeriod:        2 * time.Second,
		MetricsBindAddress:       "0",
		HealthProbeBindAddress:   ":8081",
		PprofBindAddress:         "0",
		WebhookBindAddress:       "0",
		HostLifecycleGracePeriod: 50 * time.Second,
		HostStartupGracePeriod:   2 * time.Minute,
		Fleet:                    breaker.DefaultLimits(),
		StatusHintPrefixes:       []string{objectstatus.DefaultAnnotationPrefix},
		NodeMirror:               true,
		ImportSkyhooks:           true,
		RuntimeRequiredTaint:     nodemeta.DefaultRuntimeTaint,
		Medik8sLeaseNamespace:    view.LeaseNamespace,
		QPS:                      -1,
		Concurrency:              16,
		Metrics:                  ctrlmetrics.Registry,
		Log:                      logr.Discard(),
	}
}

// Validate returns all errors at once. Each names its flag.
func (o Options) Validate() error {
	var errs []error
	reject := func(flag, allowed string, got any) {
		errs = append(errs, fmt.Errorf("--%s must be %s, not %v", flag, allowed, got))
	}
	if o.HostLifecycleGracePeriod <= 0 {
		reject("host-lifecycle-grace-period", "greater than 0", o.HostLifecycleGracePeriod)
	}
	if o.HostStartupGracePeriod <= 0 {
		reject("host-startup-grace-period", "greater than 0", o.HostStartupGracePeriod)
	}
	for _, prefix := range o.StatusHintPrefixes {
		if len(validation.IsDNS1123Subdomain(prefix)) > 0 {
			reject("status-hint-prefixes", "DNS subdomains", prefix)
		}
	}
	if _, err := nodemeta.ParseTaint(o.RuntimeRequiredTaint); err != nil {
		errs = append(errs, fmt.Errorf("--runtime-required-taint: %w", err))
	}
	if len(validation.IsDNS1123Label(o.Medik8sLeaseNamespace)) > 0 {
		reject("medik8s-lease-namespace", "the name of a namespace", strconv.Quote(o.Medik8sLeaseNamespace))
	}
	for _, key := range o.ProviderKeys {
		if len(validation.IsQualifiedName(key)) > 0 {
			reject("provider-keys", "keys of labels or annotations, such as cloud.google.com/fault-behavior", strconv.Quote(key))
		}
	}
	if o.Concurrency < 1 {
		reject("concurrency", "at least 1", o.Concurrency)
	}
	if o.QPS == 0 {
		reject("kube-api-qps", "greater than 0, or negative for no limit", o.QPS)
	}
	if o.LeaderElect && o.LeaderElectionNamespace == "" {
		reject("leader-election-namespace", "the name of a namespace", `""`)
	}
	if o.Standby && !o.LeaderElect {
		errs = append(errs, errors.New("--standby needs --leader-elect"))
	}
	return errors.Join(errs...)
}

// nodeMetaSettings returns the settings for the node metadata of NodeWrights. The options must be valid.
func (o Options) nodeMetaSettings() nodemeta.Settings {
	taint, _ := nodemeta.ParseTaint(o.RuntimeRequiredTaint)
	return nodemeta.Settings{Mirror: o.NodeMirror, Runtime: taint, Version: version.String()}
}

func (o Options) limits() liveness.Limits {
	return liveness.Limits{Grace: o.HostLifecycleGracePeriod, StartupGrace: o.HostStartupGracePeriod}
}
