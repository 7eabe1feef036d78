package preflight

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/fettle-dev/fettle/internal/agent/credential"
	"github.com/fettle-dev/fettle/internal/agent/kubeclient"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

// CheckAPIServer is the part of Run that concerns the cluster.
func CheckAPIServer(ctx context.Context, o Options, host *hostfs.Root) []Finding {
	reachable := Finding{Need: "API server", Required: true}
	renewer := credential.New(credential.Options{StateDir: o.Config.StateDir, Node: o.NodeName, Log: slog.New(slog.DiscardHandler)})
	connector := &kubeclient.Connector{
		Source: kubeclient.NewSource(o.Config.Kubeconfig, o.Getenv, host.ReadFile), NodeName: o.NodeName, UserAgent: userAgent(o), Authenticate: renewer.Use, Log: o.Log,
	}
	found, err := connector.Try(ctx)
	switch {
	case errors.Is(err, kubeclient.ErrStandalone):
		return []Finding{{Need: "API server", OK: true, Detail: err.Error()}}
	case err != nil:
		reachable.Detail = err.Error()
		if rejected := renewer.Status().Rejected; rejected != "" {
			reachable.Detail += "; " + rejected
		}
		return []Finding{reachable}
	}
	reachable.OK, reachable.Detail = true, found.Config.Host+" from "+found.Origin
	api, err := newPreflightClient(found.Config, userAgent(o))
	if err != nil {
		reachable.OK, reachable.Detail = false, err.Error()
		return []Finding{reachable}
	}
	return append([]Finding{reachable, checkToken(renewer.Status())}, api.checkPermissions(ctx, o.NodeName, o.Config.ConditionTypes(), renewer)...)
}

func userAgent(o Options) string { return "fettle-nodeagent/" + o.Version + " (preflight)" }

// checkToken reports when the agent's token expires and who renews it.
func checkToken(s credential.Status) Finding {
	f := Finding{Need: "agent identity"}
	switch {
	case s.Rejected != "":
		f.Detail = s.Rejected
	case s.NodeMismatch != "":
		f.Detail = s.NodeMismatch
	case s.Renews:
		f.OK, f.Detail = true, fmt.Sprintf("the token is bound to node %s, expires at %s and is renewed by the agent", s.Node, s.ExpiresAt.UTC().Format("2006-01-02 15:04 MST"))
	case errors.Is(s.Why, credential.ErrPodToken):
		f.OK, f.Detail = true, "the pod's token, which the kubelet renews"
	default:
		f.Detail = "the agent cannot renew it: " + s.Why.Error()
	}
	return f
}

// permission is one kind of API request that the agent must be allowed to make.
type permission struct {
	need     string
	optional bool
	okDetail string
	// try makes the request as a dry run. A non-empty detail replaces okDetail.
	try func() (detail string, err error)
}

// check tries the request. AlreadyExists and NotFound responses show that it was authorized, so try treats them as
// success.
func (r permission) check() Finding {
	f := Finding{Need: r.need, Required: !r.optional, OK: true, Detail: r.okDetail}
	detail, err := r.try()
	if detail != "" {
		f.Detail = detail
	}
	if err != nil {
		f.OK, f.Detail = false, err.Error()
		if apierrors.IsForbidden(err) && !deniedByPolicy(err) {
			f.Detail += "; apply Fettle's manifests, which contain the namespaces and RBAC permissions"
		}
	}
	return f
}

// deniedByPolicy reports whether one of Fettle's admission policies rejected a request that RBAC allows.
func deniedByPolicy(err error) bool {
	return apierrors.IsForbidden(err) && strings.Contains(err.Error(), "ValidatingAdmissionPolicy") && strings.Contains(err.Error(), ".fettle.dev'")
}
