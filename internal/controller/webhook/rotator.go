package webhook

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/go-logr/logr"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/controller/webhook/certs"
)

const (
	// retryInterval is the wait after a failed reconcile.
	retryInterval = 5 * time.Second
	// resyncInterval is the maximum time between reconciles when there are no events.
	resyncInterval = time.Hour
)

// caRotator maintains the CAs in the Secret and the CA bundles in the webhook configurations. It runs only on the
// leader.
type caRotator struct {
	client    client.Client
	secret    client.ObjectKey
	lifetimes certs.Lifetimes
	log       logr.Logger

	wake chan struct{}
}

func newCARotator(c client.Client, secret client.ObjectKey, lifetimes certs.Lifetimes, log logr.Logger) *caRotator {
	return &caRotator{client: c, secret: secret, lifetimes: lifetimes, log: log, wake: make(chan struct{}, 1)}
}

// trigger requests a reconcile after the Secret or a webhook configuration changed. It never blocks.
func (k *caRotator) trigger() {
	select {
	case k.wake <- struct{}{}:
	default: // a reconcile is already pending
	}
}

// NeedLeaderElection returns true, so that only the leader writes.
func (k *caRotator) NeedLeaderElection() bool { return true }

// Start reconciles until ctx is canceled.
func (k *caRotator) Start(ctx context.Context) error {
	for {
		wait := resyncInterval
		if until, err := k.reconcile(ctx, time.Now()); err != nil {
			if ctx.Err() == nil && !apierrors.IsConflict(err) && !apierrors.IsAlreadyExists(err) {
				k.log.Error(err, "failed to reconcile webhook certificates, retrying")
			}
			wait = retryInterval
		} else {
			wait = min(wait, until)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-k.wake:
		case <-time.After(wait):
		}
	}
}

// reconcile renews the CAs if needed, injects the bundle, and returns the time until the next renewal.
func (k *caRotator) reconcile(ctx context.Context, now time.Time) (time.Duration, error) {
	authorities, err := k.renew(ctx, now)
	if err != nil {
		return 0, err
	}
	if err := k.injectCABundles(ctx, authorities.Bundle()); err != nil {
		return 0, err
	}
	return authorities.RenewAt(k.lifetimes).Sub(now), nil
}

// renew updates the Secret when the CAs are due for renewal. It overwrites a Secret that cannot be parsed.
func (k *caRotator) renew(ctx context.Context, now time.Time) (certs.Authorities, error) {
	secret := &corev1.Secret{}
	err := k.client.Get(ctx, k.secret, secret)
	missing := apierrors.IsNotFound(err)
	if err != nil && !missing {
		return certs.Authorities{}, fmt.Errorf("read Secret %s: %w", k.secret, err)
	}
	was, err := certs.Read(secret.Data)
	if err != nil {
		k.log.Error(err, "invalid webhook CA, regenerating", "secret", k.secret)
	}
	is, changed, err := was.Renew(now, k.lifetimes)
	if err != nil || !changed {
		return is, err
	}
	data, err := is.Data()
	if err != nil {
		return certs.Authorities{}, err
	}
	if missing {
		secret = &corev1.Secret{Namespace: k.secret.Namespace, Name: k.secret.Name, Data: data}
		err = k.client.Create(ctx, secret)
	} else {
		secret = secret.DeepCopy() // do not modify the cached object
		secret.Data = data
		err = k.client.Update(ctx, secret) // conflicts if the resourceVersion changed
	}
	if err != nil {
		return certs.Authorities{}, fmt.Errorf("write Secret %s: %w", k.secret, err)
	}
	k.log.Info("renewed webhook CA", "secret", k.secret)
	return is, nil
}

// injectCABundles sets the CA bundle in the mutating and validating webhook configurations, if they exist.
func (k *caRotator) injectCABundles(ctx context.Context, bundle []byte) error {
	mutating, validating := &admissionregistrationv1.MutatingWebhookConfiguration{}, &admissionregistrationv1.ValidatingWebhookConfiguration{}
	return errors.Join(
		k.injectCABundle(ctx, Configuration, mutating, bundle, func(each func(name string, c admissionregistrationv1.WebhookClientConfig)) {
			for _, w := range mutating.Webhooks {
				each(w.Name, w.ClientConfig)
			}
		}),
		k.injectCABundle(ctx, Validation, validating, bundle, func(each func(name string, c admissionregistrationv1.WebhookClientConfig)) {
			for _, w := range validating.Webhooks {
				each(w.Name, w.ClientConfig)
			}
		}),
	)
}

// injectCABundle patches the webhooks of one configuration whose CA bundle differs.
func (k *caRotator) injectCABundle(ctx context.Context, name string, configuration client.Object, bundle []byte, webhooks func(func(string, admissionregistrationv1.WebhookClientConfig))) error {
	if err := k.client.Get(ctx, client.ObjectKey{Name: name}, configuration); err != nil {
		if apierrors.IsNotFound(err) {
			return nil
		}
		return fmt.Errorf("read webhook configuration %s: %w", name, err)
	}
	type webhook struct {
		Name         string            `json:"name"`
		ClientConfig map[string][]byte `json:"clientConfig"`
	}
	var stale []webhook
	webhooks(func(name string, c admissionregistrationv1.WebhookClientConfig) {
		if !bytes.Equal(c.CABundle, bundle) {
			stale = append(stale, webhook{Name: name, ClientConfig: map[string][]byte{"caBundle": bundle}})
		}
	})
	if len(stale) == 0 {
		return nil
	}
	patch, err := json.Marshal(map[string]any{"webhooks": stale})
	if err != nil {
		return err
	}
	copied := configuration.DeepCopyObject().(client.Object) // do not modify the cached object
	if err := k.client.Patch(ctx, copied, client.RawPatch(types.StrategicMergePatchType, patch)); err != nil {
		return fmt.Errorf("write webhook configuration %s: %w", name, err)
	}
	return nil
}
