package preflight

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"uuid"

	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/credential"
	"github.com/fettle-dev/fettle/internal/agent/kubeclient"
	"github.com/fettle-dev/fettle/internal/agent/reporter"
)

// preflightRetries is how often a request is retried if the API server responds with Retry-After, as it does briefly
// for a new CRD.
const preflightRetries = 5

// preflightClient tests the agent's permissions. It uses raw REST requests, because only preflight makes most of them.
type preflightClient struct{ rest.Interface }

func newPreflightClient(config *rest.Config, userAgent string) (preflightClient, error) {
	known := runtime.NewScheme() // only Status errors are decoded with the scheme
	metav1.AddToGroupVersion(known, schema.GroupVersion{Version: "v1"})
	own := rest.CopyConfig(config)
	own.UserAgent, own.Timeout = userAgent, timeout
	own.NegotiatedSerializer = serializer.NewCodecFactory(known).WithoutConversion()
	client, err := rest.UnversionedRESTClientFor(own)
	if err != nil {
		return preflightClient{}, fmt.Errorf("set up connections to %s: %w", config.Host, err)
	}
	return preflightClient{client}, nil
}

const (
	leasesPath = "/apis/coordination.k8s.io/v1/namespaces/" + fettlev1alpha1.LeaseNamespace + "/leases"
	eventsPath = "/apis/events.k8s.io/v1/namespaces/" + metav1.NamespaceDefault + "/events"
	reviewPath = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews"
)

// dryRun sends body as JSON in a dry-run request.
func (a preflightClient) dryRun(ctx context.Context, verb *rest.Request, contentType, path string, body any) error {
	text, err := json.Marshal(body)
	if err != nil {
		return fmt.Errorf("encode request: %w", err)
	}
	return verb.AbsPath(path).Param("dryRun", metav1.DryRunAll).SetHeader("Content-Type", contentType).Body(text).MaxRetries(preflightRetries).Do(ctx).Error()
}

func (a preflightClient) create(ctx context.Context, path string, body any) error {
	return a.dryRun(ctx, a.Post(), runtime.ContentTypeJSON, path, body)
}

// apply applies body with a separate field manager, so that the request does not drop fields that the agent has
// applied.
func (a preflightClient) apply(ctx context.Context, path string, body any) error {
	request := a.Patch(types.ApplyPatchType).Param("fieldManager", "fettle-preflight").Param("force", "true")
	return a.dryRun(ctx, request, string(types.ApplyPatchType), path, body)
}

// checkPermissions tests each permission that the agent's identity needs.
func (a preflightClient) checkPermissions(ctx context.Context, name string, conditionTypes []string, renewer *credential.Renewer) []Finding {
	uid, registered, nodeErr := a.getNode(ctx, name)
	all := []permission{
		{need: "read the node", optional: !registered, try: func() (string, error) {
			if !registered && nodeErr == nil {
				return "node " + name + " is not registered yet; check --node-name", nil
			}
			return "node " + name + " is registered", nodeErr
		}},
		{need: "write the lease", okDetail: fettlev1alpha1.LeaseNamespace + "/" + name + " (dry run)", try: func() (string, error) {
			return "", a.tryLease(ctx, name)
		}},
		{need: "remove the lease", optional: true, okDetail: "allowed", try: func() (string, error) { return "", a.mayRemoveLease(ctx, name) }},
		{need: "read the host object", okDetail: "allowed", try: func() (string, error) {
			return "", a.Get().AbsPath("/apis/fettle.dev/v1alpha1/hosts").Param("fieldSelector", "metadata.name="+name).MaxRetries(preflightRetries).Do(ctx).Error()
		}},
		{need: "write the host's status", okDetail: "allowed (dry run)", try: func() (string, error) { return a.tryHostStatus(ctx, name) }},
		{need: "read the hostwork object", okDetail: "allowed", try: func() (string, error) {
			return "", a.Get().AbsPath("/apis/fettle.dev/v1alpha1/hostworks").Param("fieldSelector", "metadata.name="+name).MaxRetries(preflightRetries).Do(ctx).Error()
		}},
		{need: "write the hostwork's status", okDetail: "allowed (dry run)", try: func() (string, error) { return a.tryWorkStatus(ctx, name) }},
		{need: "read package configmaps", okDetail: "allowed", try: func() (string, error) {
			return "", ignoreNotFound(a.Get().AbsPath("/api/v1/namespaces/" + fettlev1alpha1.InstallNamespace + "/configmaps/nodeagent-preflight").MaxRetries(preflightRetries).Do(ctx).Error())
		}},
		{need: "write the node's conditions", okDetail: "allowed (dry run)", try: func() (string, error) {
			if !registered {
				return "skipped: the node is not registered yet", nodeErr
			}
			return "", a.tryConditions(ctx, name, uid, fettlev1alpha1.ConditionHealthy)
		}},
		{need: "write events", optional: true, okDetail: "allowed (dry run)", try: func() (string, error) { return "", a.tryEvent(ctx, name, uid) }},
		{need: "renew its token", optional: true, okDetail: "allowed (dry run)", try: func() (string, error) { return a.tryTokenRenewal(ctx, renewer) }},
		{need: "writes limited to this node", optional: true, okDetail: "a write for another node is rejected, as expected", try: func() (string, error) { return "", a.checkNodeIsolation(ctx, name) }},
	}
	for _, conditionType := range conditionTypes {
		all = append(all, permission{need: "write " + conditionType, okDetail: "allowed on the node and in the host's conditionTypes (dry run)", try: func() (string, error) {
			if !registered {
				return "skipped: the node is not registered yet", nodeErr
			}
			return "", a.tryConditionType(ctx, name, uid, conditionType)
		}})
	}
	findings := make([]Finding, 0, len(all))
	for _, r := range all {
		findings = append(findings, r.check())
	}
	return findings
}

func (a preflightClient) getNode(ctx context.Context, name string) (uid types.UID, registered bool, err error) {
	raw, err := kubeclient.Body(a.Get().AbsPath("/api/v1/nodes/" + name).MaxRetries(preflightRetries).Do(ctx))
	if apierrors.IsNotFound(err) {
		return "", false, nil
	}
	if err != nil {
		return "", true, err
	}
	var node metav1.PartialObjectMetadata
	if err := json.Unmarshal(raw, &node); err != nil {
		return "", true, fmt.Errorf("decode node: %w", err)
	}
	return node.UID, true, nil
}

func (a preflightClient) tryLease(ctx context.Context, name string) error {
	err := a.create(ctx, leasesPath, map[string]any{
		"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": map[string]string{"name": name}, "spec": map[string]string{"holderIdentity": "preflight"},
	})
	if apierrors.IsAlreadyExists(err) {
		return nil
	}
	return err
}

// mayRemoveLease uses a SelfSubjectAccessReview, because there may be no Lease to delete in a dry run.
func (a preflightClient) mayRemoveLease(ctx context.Context, name string) error {
	text, err := json.Marshal(authorizationv1.SelfSubjectAccessReview{
		APIVersion: authorizationv1.SchemeGroupVersion.String(), Kind: "SelfSubjectAccessReview",
		Spec: authorizationv1.SelfSubjectAccessReviewSpec{ResourceAttributes: &authorizationv1.ResourceAttributes{
			Namespace: fettlev1alpha1.LeaseNamespace, Verb: "delete", Group: "coordination.k8s.io", Resource: "leases", Name: name,
		}},
	})
	if err != nil {
		return fmt.Errorf("encode request: %w", err)
	}
	raw, err := kubeclient.Body(a.Post().AbsPath(reviewPath).SetHeader("Content-Type", runtime.ContentTypeJSON).Body(text).MaxRetries(preflightRetries).Do(ctx))
	if err != nil {
		return err
	}
	var review authorizationv1.SelfSubjectAccessReview
	if err := json.Unmarshal(raw, &review); err != nil {
		return fmt.Errorf("decode access review: %w", err)
	}
	if !review.Status.Allowed {
		return errors.New("not allowed, so nodeagent cleanup cannot delete the lease; apply Fettle's manifests, which contain the RBAC permissions")
	}
	return nil
}

func (a preflightClient) tryHostStatus(ctx context.Context, name string) (string, error) {
	err := a.applyHost(ctx, name, map[string]any{})
	if apierrors.IsNotFound(err) {
		return "allowed; the host does not exist yet, the controller creates it when the node is registered", nil
	}
	return "", err
}

func (a preflightClient) applyHost(ctx context.Context, name string, status map[string]any) error {
	return a.apply(ctx, "/apis/fettle.dev/v1alpha1/hosts/"+name+"/status", map[string]any{
		"apiVersion": fettlev1alpha1.GroupVersion.String(), "kind": "Host", "metadata": map[string]string{"name": name}, "status": status,
	})
}

// tryConditionType checks that the agent may set a condition type on the Node and list it in the Host, if that exists.
// Two separate policies control this, and the type may be missing from either.
func (a preflightClient) tryConditionType(ctx context.Context, name string, uid types.UID, conditionType string) error {
	if err := a.tryConditions(ctx, name, uid, conditionType); err != nil {
		return err
	}
	return ignoreNotFound(a.applyHost(ctx, name, map[string]any{"conditionTypes": []string{conditionType}}))
}

func (a preflightClient) tryWorkStatus(ctx context.Context, name string) (string, error) {
	err := a.dryRun(ctx, a.Patch(types.MergePatchType), string(types.MergePatchType), "/apis/fettle.dev/v1alpha1/hostworks/"+name+"/status", map[string]any{"status": map[string]any{}})
	if apierrors.IsNotFound(err) {
		return "allowed; the hostwork does not exist yet, the controller creates it when there is work for the node", nil
	}
	return "", err
}

// ignoreNotFound treats NotFound as success, because the API server returns it only to an authorized client.
func ignoreNotFound(err error) error {
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}

func (a preflightClient) tryConditions(ctx context.Context, name string, uid types.UID, conditionType string) error {
	body, err := reporter.NodeStatus(name, uid, []kubeclient.NodeCondition{{Type: conditionType, Status: "Unknown", Reason: "Preflight"}})
	if err != nil {
		return err
	}
	return a.apply(ctx, "/api/v1/nodes/"+name+"/status", json.RawMessage(body))
}

func (a preflightClient) tryEvent(ctx context.Context, name string, uid types.UID) error {
	return a.create(ctx, eventsPath, map[string]any{
		"apiVersion": "events.k8s.io/v1", "kind": "Event", "metadata": map[string]string{"name": name + "." + uuid.New().String()}, "eventTime": metav1.NowMicro(),
		"reportingController": "fettle.dev/nodeagent", "reportingInstance": name, "type": "Normal", "reason": "Preflight", "action": "Preflight",
		"regarding": map[string]any{"apiVersion": "v1", "kind": "Node", "name": name, "uid": uid},
	})
}

// tryTokenRenewal requests a token and discards it. The API server does not store tokens, so there is nothing to undo.
func (a preflightClient) tryTokenRenewal(ctx context.Context, renewer *credential.Renewer) (string, error) {
	namespace, serviceAccount, request, ok := renewer.Request()
	if !ok {
		return "not needed: " + renewer.Status().Why.Error(), nil
	}
	request.TypeMeta = metav1.TypeMeta{APIVersion: authenticationv1.SchemeGroupVersion.String(), Kind: "TokenRequest"}
	return "", a.create(ctx, "/api/v1/namespaces/"+namespace+"/serviceaccounts/"+serviceAccount+"/token", request)
}

// checkNodeIsolation checks that a write for another node is rejected.
func (a preflightClient) checkNodeIsolation(ctx context.Context, name string) error {
	err := a.tryLease(ctx, name+".preflight")
	switch {
	case err == nil:
		return errors.New("the agent can also write for other nodes; apply 15-policies.yaml from Fettle's manifests")
	case deniedByPolicy(err):
		return nil
	}
	return fmt.Errorf("inconclusive: %w", err)
}
