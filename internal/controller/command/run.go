// Package command has the command line of the controller: its flags, its log, and the commands validate and cleanup.
package command

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"

	"github.com/go-logr/logr"
	"github.com/spf13/pflag"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/klog/v2"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/fettle-dev/fettle/internal/cli"
	"github.com/fettle-dev/fettle/internal/controller"
	"github.com/fettle-dev/fettle/internal/statefile"
	"github.com/fettle-dev/fettle/internal/text"
	"github.com/fettle-dev/fettle/internal/version"
)

// nodeNameVariable is the environment variable with the node of the controller's pod.
const nodeNameVariable = "FETTLE_NODE_NAME"

// All output has its control characters escaped, because manifests and nodes supply parts of it.
var standardOutput, standardError = text.NewWriter(os.Stdout), text.NewWriter(os.Stderr)

// Main runs the command line of this process and returns its exit status.
func Main() int {
	ctx := cli.SignalContext()
	target, err := memoryTarget(os.Getenv(containerLimitVariable))
	if err == nil {
		go tuneGC(ctx, target)
		err = run(ctx, os.Args[1:])
	}
	switch {
	case errors.Is(err, pflag.ErrHelp):
	case errors.Is(err, errInvalid):
		return 1
	case err != nil:
		fmt.Fprintln(standardError, "controller:", err)
		return 1
	}
	return 0
}

func run(ctx context.Context, args []string) error {
	if len(args) > 0 && args[0] == "validate" {
		cli.SetGrace(ctx, cli.NoGrace)
		return validate(args[1:], os.Stdin, standardOutput, standardError)
	}
	if len(args) > 0 && args[0] == "cleanup" {
		return runCleanup(ctx, args[1:], standardOutput, standardError)
	}
	if len(args) > 0 && args[0] == "upgrade-crds" {
		return upgradeCRDs(ctx, args[1:], standardOutput, standardError)
	}
	f := newFlags()
	if err := parseFlags(f.set, args, standardError); err != nil {
		return err
	}
	if f.version {
		fmt.Println(version.String())
		return nil
	}
	if rest := f.set.Args(); len(rest) > 0 {
		return fmt.Errorf("unexpected argument %q", rest[0])
	}
	log, err := newLog(f.logFormat, f.logLevel)
	if err != nil {
		return err
	}
	f.options.Log = log
	f.options.NodeName = os.Getenv(nodeNameVariable)
	if err := f.options.Validate(); err != nil {
		return err
	}
	cfg, err := restConfig(f.kubeconfig)
	if err != nil {
		return err
	}
	libraries := controller.QuietOnStop(ctx, log)
	ctrllog.SetLogger(libraries)
	klog.SetLogger(libraries.WithName("client"))
	cli.SetGrace(ctx, cli.ShutdownGrace)
	return controller.Run(ctx, cfg, f.options)
}

// parseFlags parses args, and warns of flags that override each other.
func parseFlags(set *pflag.FlagSet, args []string, stderr io.Writer) error {
	for _, warning := range cli.OverriddenFlags(set, args) {
		fmt.Fprintln(stderr, "warning:", warning)
	}
	return cli.ExplainFlagError(set.Parse(args))
}

type flags struct {
	set                             *pflag.FlagSet
	kubeconfig, logFormat, logLevel string
	version                         bool
	options                         controller.Options
}

const usage = `Usage:
  controller [flags]            Run the controller
  controller validate -f FILE   Check NodeWright manifests without a cluster
  controller cleanup            Remove taints, conditions and finalizers after an uninstall
  controller upgrade-crds NAME  Upgrade CRDs for Helm 3

Flags:
`

func newFlags() *flags {
	f := &flags{set: pflag.NewFlagSet("controller", pflag.ContinueOnError), options: controller.DefaultOptions()}
	f.set.SortFlags = false
	f.set.Usage = func() { fmt.Fprint(standardError, usage, f.set.FlagUsages()) }
	o := &f.options
	f.set.StringVar(&f.kubeconfig, "kubeconfig", "", "kubeconfig file; default $KUBECONFIG (one file), else the pod's ServiceAccount")
	f.set.BoolVar(&o.LeaderElect, "leader-elect", o.LeaderElect, "act only while holding the leader lease; needed for more than one replica")
	f.set.BoolVar(&o.Standby, "standby", o.Standby, "lead only while no replica without this flag is running; needs --leader-elect")
	f.set.StringVar(&o.LeaderElectionNamespace, "leader-election-namespace", o.LeaderElectionNamespace, "namespace of the leader Lease; created if it is missing and RBAC permits")
	f.set.StringVar(&o.MetricsBindAddress, "metrics-bind-address", o.MetricsBindAddress, `address that serves /metrics over HTTP; "0" turns it off`)
	f.set.StringVar(&o.HealthProbeBindAddress, "health-probe-bind-address", o.HealthProbeBindAddress, `address that serves /healthz and /readyz; "0" turns it off`)
	f.set.StringVar(&o.PprofBindAddress, "pprof-bind-address", o.PprofBindAddress, `address that serves /debug/pprof without authentication, such as 127.0.0.1:6060; "0" turns it off`)
	f.set.StringVar(&o.WebhookBindAddress, "webhook-bind-address", o.WebhookBindAddress, `address that serves the webhooks of deploy/new-nodes and deploy/rollouts; "0" turns it off`)
	cli.DurationVar(f.set, &o.HostLifecycleGracePeriod, "host-lifecycle-grace-period", o.HostLifecycleGracePeriod, "how long an agent may be silent before its conditions become Unknown; never less than its Lease's duration plus renewal interval")
	cli.DurationVar(f.set, &o.HostStartupGracePeriod, "host-startup-grace-period", o.HostStartupGracePeriod, "how long a new node's agent may take to report for the first time")
	f.set.Float32Var(&o.QPS, "kube-api-qps", o.QPS, "maximum API requests per second; negative means no limit")
	f.set.BoolVar(&o.TolerationComparison, "toleration-comparison", o.TolerationComparison, "support the toleration operators Lt and Gt; set this if the API server has the feature gate TaintTolerationComparisonOperators")
	f.set.IntVar(&o.Concurrency, "concurrency", o.Concurrency, "number of nodes updated in parallel; this affects how fast a batch starts, not its size")
	f.set.StringSliceVar(&o.StatusHintPrefixes, "status-hint-prefixes", o.StatusHintPrefixes, "prefixes of the <prefix>/status-hint annotations to read from the objects that rules require")
	f.set.StringSliceVar(&o.ProviderKeys, "provider-keys", o.ProviderKeys, "keys of the Node labels and annotations that the step provider may set; with Helm, set controller.providerKeys")
	f.set.StringVar(&o.Medik8sLeaseNamespace, "medik8s-lease-namespace", o.Medik8sLeaseNamespace, "namespace of the node Leases of medik8s (its LEASE_NAMESPACE); with Helm, set controller.medik8sLeaseNamespace, which also grants the permission")
	f.set.StringVar(&o.ImagePullSecret, "image-pull-secret", o.ImagePullSecret, "Secret in the controller's namespace with pull credentials for packages; needs the RBAC permissions in deploy/sealed-values")
	f.set.BoolVar(&o.NodeMirror, "node-mirror", o.NodeMirror, "copy the progress of NodeWrights to node annotations and labels")
	f.set.BoolVar(&o.ImportSkyhooks, "import-skyhooks", o.ImportSkyhooks, "import Skyhooks and their DeploymentPolicies as NodeWrights and DeploymentPolicies, if the CRDs of skyhook.nvidia.com exist")
	f.set.StringVar(&o.RuntimeRequiredTaint, "runtime-required-taint", o.RuntimeRequiredTaint, "taint, as key=value:effect, that stays on a node until its NodeWrights with runtimeRequired are complete")
	f.set.StringVar(&f.logFormat, "log-format", "text", "text or json")
	f.set.StringVar(&f.logLevel, "log-level", "info", "debug, info, warn or error")
	f.set.BoolVar(&f.version, "version", false, "print the version and exit")
	return f
}

func newLog(format, level string) (logr.Logger, error) {
	var at slog.Level
	if err := at.UnmarshalText([]byte(level)); err != nil {
		return logr.Logger{}, fmt.Errorf("--log-level must be debug, info, warn or error, not %q", level)
	}
	if at == slog.LevelDebug {
		at = -1 // logr's V(1); higher levels are client-go's internal debug output
	}
	o := &slog.HandlerOptions{Level: at}
	switch format {
	case "text":
		return logr.FromSlogHandler(slog.NewTextHandler(standardError, o)), nil
	case "json":
		return logr.FromSlogHandler(slog.NewJSONHandler(standardError, o)), nil
	}
	return logr.Logger{}, fmt.Errorf("--log-format must be text or json, not %q", format)
}

// maxKubeconfig is the size limit of a kubeconfig file in bytes.
const maxKubeconfig = 1 << 20

// restConfig loads the client configuration from path, else from $KUBECONFIG, else from the pod's ServiceAccount.
func restConfig(path string) (*rest.Config, error) {
	if path == "" {
		path = os.Getenv(clientcmd.RecommendedConfigPathEnvVar) // a single file, because a controller manages one cluster
	}
	if path == "" {
		cfg, err := rest.InClusterConfig()
		if errors.Is(err, rest.ErrNotInCluster) {
			return nil, errors.New("no API server configured: set --kubeconfig or $KUBECONFIG, or run in a pod with a ServiceAccount")
		}
		return cfg, err
	}
	// Read the file first, because clientcmd's errors do not always name the file, and clientcmd would block on a named
	// pipe.
	if _, err := statefile.ReadPlain(path, maxKubeconfig); err != nil {
		return nil, fmt.Errorf("read kubeconfig: %w", err)
	}
	cfg, err := clientcmd.BuildConfigFromFlags("", path)
	switch {
	case clientcmd.IsEmptyConfig(err):
		return nil, fmt.Errorf("read kubeconfig %s: no cluster is defined", path)
	case err != nil:
		return nil, fmt.Errorf("read kubeconfig %s: %w", path, err)
	}
	return cfg, nil
}
