package controller

import (
	"context"
	"errors"
	"slices"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"

	"github.com/fettle-dev/fettle/internal/backoff"
)

// recordsPolicy is the name of the admission policy, and of its binding, that stops other clients from editing the
// controller's node annotations.
const recordsPolicy = "noderecords.fettle.dev"

// installTime is how long the policy may be missing at the start. Helm creates it after the Deployments.
const installTime = 30 * time.Second

// errRecordsUnprotected describes the risk of a missing policy and the fix.
var errRecordsUnprotected = errors.New("any client that can annotate a Node, including its kubelet, can make the controller remove its taints: apply deploy/controller/16-policies.yaml")

// warnIfPolicyMissing logs once if no policy protects the controller's node annotations. The controller runs either
// way.
func (s *setup) warnIfPolicyMissing(ctx context.Context) {
	if missing, err := s.missingPolicyObject(ctx); err == nil && (missing == "" || !backoff.Sleep(ctx, installTime)) {
		return
	}
	s.retryUntilOK(ctx, "cannot check the admission policy", func(ctx context.Context) error {
		missing, err := s.missingPolicyObject(ctx)
		switch {
		case apierrors.IsForbidden(err):
			s.o.Log.Info("not permitted to check the admission policy, apply deploy/controller", "policy", recordsPolicy, "reason", err.Error())
		case err != nil:
			return err
		case missing != "":
			s.o.Log.Error(errRecordsUnprotected, "node annotations are not protected", "missing", missing)
		}
		return nil
	})
}

// missingPolicyObject describes the missing part of the policy. It returns "" if the policy is complete.
func (s *setup) missingPolicyObject(ctx context.Context) (missing string, err error) {
	for _, object := range []client.Object{&admissionregistrationv1.ValidatingAdmissionPolicy{}, &admissionregistrationv1.ValidatingAdmissionPolicyBinding{}} {
		err := s.mgr.GetAPIReader().Get(ctx, client.ObjectKey{Name: recordsPolicy}, object)
		switch binding, is := object.(*admissionregistrationv1.ValidatingAdmissionPolicyBinding); {
		case apierrors.IsNotFound(err):
			kind, err := apiutil.GVKForObject(object, s.mgr.GetScheme())
			return kind.Kind + " " + recordsPolicy, err
		case err != nil:
			return "", err
		case is && (binding.Spec.PolicyName != recordsPolicy || !slices.Contains(binding.Spec.ValidationActions, admissionregistrationv1.Deny)):
			return "a binding with action Deny", nil
		}
	}
	return "", nil
}
