package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/client-go/kubernetes"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/version"
)

var errNoCluster = errors.New("no cluster is configured; set KUBECONFIG or --kubeconfig, or select a context with: kubectl config use-context NAME")

// dialTimeout is how long a user waits to learn that the API server is unreachable.
const dialTimeout = 10 * time.Second

// RESTConfig returns a copy of the client configuration that the kubeconfig flags select.
func (s *Session) RESTConfig() (*rest.Config, error) {
	config, err := s.config()
	if err != nil {
		return nil, err
	}
	s.access.usesCluster.Store(true)
	return rest.CopyConfig(config), nil
}

// UseConfig makes the session use a client configuration instead of the kubeconfig.
func (s *Session) UseConfig(config *rest.Config) {
	s.config = func() (*rest.Config, error) { return config, nil }
}

func (s *Session) loadConfig() (*rest.Config, error) {
	config, err := s.flags.ToRESTConfig()
	switch {
	case clientcmd.IsEmptyConfig(err), errors.Is(err, genericclioptions.ErrEmptyConfig), err == nil && s.isFallback(config):
		return nil, errNoCluster
	case err != nil:
		return nil, fmt.Errorf("read the kubeconfig: %w; check KUBECONFIG, --kubeconfig and --context", err)
	}
	config.UserAgent = "kubectl-fettle/" + version.String()
	config.QPS = -1 // the API server's priority and fairness applies
	config.Dial = (&net.Dialer{Timeout: dialTimeout, KeepAlive: 30 * time.Second}).DialContext
	config.WarningHandler = rest.NewWarningWriter(s.ErrOut, rest.WarningWriterOptions{Deduplicate: true})
	if s.Verbose {
		config.Wrap(func(next http.RoundTripper) http.RoundTripper { return &requestPrinter{s, next} })
	}
	return config, nil
}

// isFallback reports whether the server is client-go's default, localhost:8080, which the user did not configure.
func (s *Session) isFallback(config *rest.Config) bool {
	if *s.flags.APIServer != "" || config.Host != clientcmd.ClusterDefaults.Server {
		return false
	}
	raw, err := s.flags.ToRawKubeConfigLoader().RawConfig()
	if err != nil {
		return true
	}
	name := *s.flags.ClusterName
	if context := raw.Contexts[cmp.Or(*s.flags.Context, raw.CurrentContext)]; context != nil && name == "" {
		name = context.Cluster
	}
	return raw.Clusters[name] == nil || raw.Clusters[name].Server == ""
}

type requestPrinter struct {
	session *Session
	next    http.RoundTripper
}

func (p *requestPrinter) RoundTrip(request *http.Request) (*http.Response, error) {
	began := time.Now()
	response, err := p.next.RoundTrip(request)
	if err == nil {
		fmt.Fprintln(p.session.ErrOut, request.Method, request.URL.RequestURI(), response.Status, time.Since(began).Round(time.Millisecond))
	}
	return response, err
}

// Kube returns a clientset for the kinds of Kubernetes. It uses protobuf.
func (s *Session) Kube() (kubernetes.Interface, error) {
	config, err := s.RESTConfig()
	if err != nil {
		return nil, err
	}
	config.Wrap(s.clock.Wrap)
	kube, err := kubernetes.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("use the kubeconfig: %w", err)
	}
	return kube, nil
}

// Client returns an uncached client that knows the kinds of Kubernetes and of Fettle. It writes even with --dry-run.
func (s *Session) Client() (client.WithWatch, error) {
	config, err := s.RESTConfig()
	if err != nil {
		return nil, err
	}
	scheme := runtime.NewScheme()
	kinds := runtime.NewSchemeBuilder(clientgoscheme.AddToScheme, fettlev1alpha1.AddToScheme, nodewrightv1alpha1.AddToScheme, readinessv1alpha1.AddToScheme)
	if err := kinds.AddToScheme(scheme); err != nil {
		return nil, fmt.Errorf("register kinds: %w", err)
	}
	c, err := client.NewWithWatch(config, client.Options{Scheme: scheme})
	if err != nil {
		return nil, fmt.Errorf("use the kubeconfig: %w", err)
	}
	return c, nil
}

// Loader returns a reader of the fleet's objects.
func (s *Session) Loader() (*fleet.Loader, error) {
	kube, err := s.Kube()
	if err != nil {
		return nil, err
	}
	return &fleet.Loader{Kube: kube, Namespace: s.Namespace(), Clock: s.clock}, nil
}

// LoadWithFailures reads the objects of nodes, and possibly of others, with the hardware that has failed elsewhere. Without nodes, it
// reads all. It warns of what it could not read.
func (s *Session) LoadWithFailures(ctx context.Context, parts fleet.Parts, nodes ...string) (*fleet.Objects, error) {
	loader, err := s.Loader()
	if err != nil {
		return nil, err
	}
	only := ""
	if len(nodes) == 1 {
		only = nodes[0]
	}
	o, err := loader.LoadNamed(ctx, parts, only)
	if err != nil {
		return nil, err
	}
	loader.LoadFailures(ctx, o, only)
	for _, err := range o.Unread {
		s.Warnf("the answer is incomplete: %s", s.Explain(ctx, err))
	}
	return o, nil
}
