package session

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/text"
	"github.com/fettle-dev/fettle/internal/version"
)

// Exit codes. They are part of the API.
const (
	ExitOK          = 0
	ExitError       = 1
	ExitAttention   = 2
	ExitTimeout     = 3
	ExitUsage       = 64
	ExitInterrupted = 130
)

// ExitCodesHelp describes the exit codes.
const ExitCodesHelp = `Exit codes:
  0    Success
  1    The command failed
  2    Something needs a person: a problem in "status", a rollout that cannot finish, or a Maintenance that failed
  3    --timeout expired
  64   Unknown command, argument or flag
  130  Interrupted`

type exitError struct {
	code int
	err  error
}

func (e *exitError) Error() string { return fmt.Sprint(e.err) }
func (e *exitError) Unwrap() error { return e.err }

// Exit returns an error that ends the plugin with the code. If err is nil, nothing is printed.
func Exit(code int, err error) error { return &exitError{code, err} }

// Usagef returns an error about the command line. It is printed with a pointer to the help.
func Usagef(format string, args ...any) error { return Exit(ExitUsage, fmt.Errorf(format, args...)) }

// Finish prints the error of a command, if any, as one line, and returns the exit code. command is the command's full name.
func (s *Session) Finish(ctx context.Context, command string, err error) int {
	if out, ok := s.Out.(*text.Writer); ok {
		_ = out.Flush() // a failure to print cannot be reported anywhere
	}
	exit := &exitError{code: ExitError, err: err}
	switch {
	case err == nil:
		return ExitOK
	case ctx.Err() != nil:
		return ExitInterrupted
	case errors.As(err, &exit) && exit.err == nil:
	case exit.code == ExitUsage:
		s.printNotice("error", OneLine(err.Error())+"; see: "+command+" --help")
	default:
		s.printNotice("error", s.Explain(ctx, err))
	}
	return exit.code
}

// forbidden matches the API server's message for a request that the authorizer denies.
var forbidden = regexp.MustCompile(`User "(.*?)" cannot (\S+) resource "(.*?)" in API group "(.*?)"(?: in the namespace "(.*?)")?`)

// Explain returns an error as one line. For the errors of API clients that users meet often, it adds the next step, so
// commands only need to wrap them with %w. It may query the API server.
func (s *Session) Explain(ctx context.Context, err error) string {
	var status apierrors.APIStatus
	var request *url.Error
	switch {
	case apierrors.IsUnauthorized(err):
		return "the API server rejects your credentials; log in again, then check with: kubectl auth whoami"
	case apierrors.IsForbidden(err) && forbidden.MatchString(err.Error()):
		return explainForbidden(forbidden.FindStringSubmatch(err.Error()))
	case meta.IsNoMatchError(err):
		return s.explainMissingAPI(ctx, err)
	case apierrors.IsNotFound(err) && errors.As(err, &status):
		return s.explainNotFound(ctx, err, status.Status().Details)
	case errors.As(err, &request) && s.isAPIServer(request.URL):
		return s.explainUnreachable(request)
	}
	return OneLine(err.Error())
}

func explainForbidden(match []string) string {
	user, verb, resource, group, namespace := match[1], match[2], match[3], match[4], match[5]
	if group != "" {
		name, subresource, _ := strings.Cut(resource, "/")
		resource = strings.TrimSuffix(name+"."+group+"/"+subresource, "/")
	}
	if namespace != "" {
		resource += " in namespace " + namespace
	}
	return fmt.Sprintf("user %s may not %s %s; ask an administrator for this permission, or use another --context", user, verb, resource)
}

func (s *Session) isAPIServer(address string) bool {
	config, err := s.config()
	return err == nil && strings.Contains(address, strings.TrimSuffix(config.Host, "/"))
}

func (s *Session) explainUnreachable(request *url.Error) string {
	config, _ := s.config() // isAPIServer has checked it
	next := "check the network and the context: kubectl config current-context"
	if _, isUntrusted := errors.AsType[*tls.CertificateVerificationError](request); isUntrusted {
		next = "check the certificate authority in the kubeconfig"
	}
	return OneLine(fmt.Sprintf("cannot reach the cluster at %s: %v; %s", config.Host, request.Err, next))
}

func (s *Session) explainNotFound(ctx context.Context, err error, details *metav1.StatusDetails) string {
	// The API server names the object only if it serves the kind.
	if details == nil || details.Name == "" || apierrors.IsUnexpectedServerError(err) {
		return s.explainMissingAPI(ctx, err)
	}
	switch details.Kind {
	case "nodes":
		return fmt.Sprintf("node %q does not exist; list the nodes with: %s", details.Name, s.Hints().Plugin("hosts"))
	case "nodewrights":
		return fmt.Sprintf("NodeWright %q does not exist; list the NodeWrights with: %s", details.Name, s.Hints().Plugin("rollout", "status"))
	case "maintenances":
		return fmt.Sprintf("Maintenance %q does not exist; list the Maintenances with: %s", details.Name, s.Hints().Plugin("repairs", "list"))
	case "silences":
		return fmt.Sprintf("Silence %q does not exist; list the Silences with: %s", details.Name, s.Hints().Plugin("silence", "list"))
	case "repairpolicies":
		return fmt.Sprintf("RepairPolicy %q does not exist; list the RepairPolicies with: %s", details.Name, s.Hints().Plugin("repairs", "list"))
	}
	return OneLine(err.Error())
}

// explainMissingAPI distinguishes a cluster without Fettle from one with another version of it.
func (s *Session) explainMissingAPI(ctx context.Context, cause error) string {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	kube, err := s.Kube()
	if err != nil {
		return OneLine(cause.Error())
	}
	var groups metav1.APIGroupList
	if err := kube.Discovery().RESTClient().Get().AbsPath("/apis").Do(ctx).Into(&groups); err != nil {
		return OneLine(cause.Error() + "; check that the server is a Kubernetes cluster: kubectl cluster-info")
	}
	ours := fettlev1alpha1.GroupVersion
	i := slices.IndexFunc(groups.Groups, func(g metav1.APIGroup) bool { return g.Name == ours.Group })
	switch {
	case i < 0:
		return "Fettle is not installed in this cluster; check the context with \"kubectl config current-context\", or install Fettle's Helm chart"
	case !slices.ContainsFunc(groups.Groups[i].Versions, func(v metav1.GroupVersionForDiscovery) bool { return v.Version == ours.Version }):
		return fmt.Sprintf("version skew: the cluster serves %s, but this plugin (%s) needs %s; install the plugin of the cluster's Fettle release",
			groups.Groups[i].PreferredVersion.GroupVersion, version.String(), ours)
	}
	return OneLine(fmt.Sprintf("version skew: the cluster lacks a CRD that this plugin (%s) needs (%v); apply the CRDs of this release, or install the plugin of the cluster's release",
		version.String(), cause))
}
