package webhook

import (
	"context"
	"crypto/tls"
	"fmt"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/controller/webhook/certs"
)

// certProvider provides this replica's TLS serving certificate.
type certProvider struct {
	cache     client.Reader
	secret    client.ObjectKey
	dnsName   string
	lifetimes certs.Lifetimes

	mu      sync.Mutex
	serving certs.Serving // guarded by mu
}

// getCertificate implements tls.Config.GetCertificate.
func (i *certProvider) getCertificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	return i.certificate(hello.Context())
}

// certificate is called for every handshake. It reads the Secret from the cache and issues a new certificate only when
// one is due.
func (i *certProvider) certificate(ctx context.Context) (*tls.Certificate, error) {
	secret := &corev1.Secret{}
	if err := i.cache.Get(ctx, i.secret, secret); err != nil {
		return nil, fmt.Errorf("read Secret %s: %w", i.secret, err)
	}
	authorities, err := certs.Read(secret.Data)
	if err != nil {
		return nil, fmt.Errorf("read Secret %s: %w", i.secret, err)
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	serving, err := authorities.Serve(i.serving, i.dnsName, time.Now(), i.lifetimes)
	if err != nil {
		return nil, err
	}
	i.serving = serving
	return serving.TLS, nil
}
