package webhook

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/go-logr/logr"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	ctrlwebhook "sigs.k8s.io/controller-runtime/pkg/webhook"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/fettle-dev/fettle/internal/controller/webhook/certs"
)

// These names must match deploy/controller, deploy/new-nodes/webhook.yaml and deploy/rollouts/webhook.yaml.
const (
	// Configuration is the name of the MutatingWebhookConfiguration.
	Configuration = "new-nodes.fettle.dev"
	// Validation is the name of the ValidatingWebhookConfiguration.
	Validation = "nodewrights.fettle.dev"
	// Secret is the name of the Secret that holds the CAs, in the controller's namespace.
	Secret = "fettle-controller-webhook"
	// Service is the name of the webhook's Service, in the controller's namespace.
	Service = "controller-webhook"
	// Path is the URL path that taints new nodes. NodeWrightPath and PolicyPath validate NodeWrights and
	// DeploymentPolicies.
	Path           = "/new-nodes"
	NodeWrightPath = "/validate-nodewright-nvidia-com-v1alpha1-nodewright"
	PolicyPath     = "/validate-nodewright-nvidia-com-v1alpha1-deploymentpolicy"
)

var escape = strings.NewReplacer("~", "~0", "/", "~1")

// Options configures the webhook.
type Options struct {
	// Listener accepts the connections of the API server. The manager closes it when it stops.
	Listener net.Listener
	// Namespace is the controller's namespace.
	Namespace string
	// Lifetimes are the validity periods of the certificates.
	Lifetimes certs.Lifetimes
	Log       logr.Logger
}

// Webhook is the admission webhook server. Every replica runs it.
type Webhook struct{ certProvider *certProvider }

// CacheOptions returns the manager cache settings that the webhook needs. Each type is restricted to one object name.
func CacheOptions(namespace string) map[client.Object]cache.ByObject {
	named := func(name string) cache.ByObject {
		return cache.ByObject{Field: fields.OneTermEqualSelector(metav1.ObjectNameField, name)}
	}
	secret := named(Secret)
	secret.Namespaces = map[string]cache.Config{namespace: {}}
	return map[client.Object]cache.ByObject{
		&corev1.Secret{}: secret,
		&admissionregistrationv1.MutatingWebhookConfiguration{}:   named(Configuration),
		&admissionregistrationv1.ValidatingWebhookConfiguration{}: named(Validation),
	}
}

// Add registers the webhook server and the CA rotator with a running manager.
func Add(ctx context.Context, mgr manager.Manager, o Options) (*Webhook, error) {
	secret := client.ObjectKey{Namespace: o.Namespace, Name: Secret}
	id := &certProvider{cache: mgr.GetCache(), secret: secret, dnsName: Service + "." + o.Namespace + ".svc", lifetimes: o.Lifetimes}
	rotator := newCARotator(mgr.GetClient(), secret, o.Lifetimes, o.Log)
	for _, obj := range []client.Object{&corev1.Secret{}, &admissionregistrationv1.MutatingWebhookConfiguration{}, &admissionregistrationv1.ValidatingWebhookConfiguration{}} {
		informer, err := mgr.GetCache().GetInformer(ctx, obj, cache.BlockUntilSynced(false))
		if err != nil {
			return nil, err
		}
		if _, err := informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{
			AddFunc: func(any) { rotator.trigger() }, UpdateFunc: func(any, any) { rotator.trigger() }, DeleteFunc: func(any) { rotator.trigger() },
		}); err != nil {
			return nil, err
		}
	}
	routes := ctrlwebhook.NewServer(ctrlwebhook.Options{}) // never started, because it cannot take a listener
	for path, handler := range map[string]admission.Handler{
		Path:           &nodeTainter{cache: mgr.GetCache()},
		NodeWrightPath: &nodeWrightValidator{live: mgr.GetAPIReader(), cache: mgr.GetCache()},
		PolicyPath:     &policyValidator{live: mgr.GetAPIReader()},
	} {
		// A recovered panic would become a denial. An unrecovered panic closes the connection, so that the webhook's
		// failurePolicy applies.
		routes.Register(path, &admission.Webhook{Handler: handler, RecoverPanic: new(false)})
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: []string{"h2"}, GetCertificate: id.getCertificate}
	server := &manager.Server{
		Name: "webhook", Listener: tls.NewListener(o.Listener, config),
		Server: &http.Server{Handler: routes.WebhookMux(), ReadHeaderTimeout: 30 * time.Second, IdleTimeout: 90 * time.Second},
	}
	for _, part := range []manager.Runnable{rotator, server} {
		if err := mgr.Add(part); err != nil {
			return nil, err
		}
	}
	return &Webhook{certProvider: id}, nil
}

// Ready returns an error if the webhook cannot serve requests.
func (w *Webhook) Ready(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if _, err := w.certProvider.certificate(ctx); err != nil {
		return fmt.Errorf("webhook is not ready: %w", err)
	}
	return nil
}
