package runtime

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"path"
	"time"

	"k8s.io/client-go/tools/clientcmd"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/probes"
)

// certificateLifetime is how long a certificate that has not expired is assumed not to change.
const certificateLifetime = 10 * time.Minute

// certificateFilter reports the expired certificate of a kubelet that is otherwise healthy.
type certificateFilter struct {
	host  *hostfs.Root
	probe probes.Probe
	// file and expiry were found at readAt. expiry is zero if the kubelet has no readable certificate.
	file           string
	expiry, readAt time.Time
}

func (f *certificateFilter) Run(ctx context.Context) health.Result {
	r := f.probe.Run(ctx)
	if r.Verdict != health.OK {
		return r
	}
	now := time.Now()
	hasExpired := func() bool { return !f.expiry.IsZero() && now.After(f.expiry) }
	if hasExpired() || now.Sub(f.readAt) >= certificateLifetime {
		f.file, f.expiry = readClientCertificate(f.host, hostlayout.KubeletFlags(f.host)["kubeconfig"])
		f.readAt = now
	}
	if hasExpired() {
		return probes.ResultFor(kubeletReasons, KubeletCertificateExpired, "the certificate in %s expired at %s", f.file, f.expiry.UTC().Format(time.RFC3339))
	}
	return r
}

// readClientCertificate returns where a kubeconfig has its client certificate, and when that expires. The time is zero without a
// certificate: many kubelets use a token.
func readClientCertificate(host *hostfs.Root, kubeconfig string) (file string, expiry time.Time) {
	if !path.IsAbs(kubeconfig) {
		return "", time.Time{}
	}
	content, _ := host.ReadFile(kubeconfig) // no content has no user
	config, err := clientcmd.Load(content)
	if err != nil || config.Contexts[config.CurrentContext] == nil {
		return "", time.Time{}
	}
	user := config.AuthInfos[config.Contexts[config.CurrentContext].AuthInfo]
	if user == nil {
		return "", time.Time{}
	}
	if user.ClientCertificate == "" {
		return kubeconfig, expiryOf(user.ClientCertificateData)
	}
	if file = user.ClientCertificate; !path.IsAbs(file) {
		file = path.Join(path.Dir(kubeconfig), file)
	}
	content, _ = host.ReadFile(file) // no content has no certificate
	return file, expiryOf(content)
}

// expiryOf returns the end of the first certificate in PEM data, or zero.
func expiryOf(data []byte) time.Time {
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		if certificate, err := x509.ParseCertificate(block.Bytes); err == nil {
			return certificate.NotAfter
		}
	}
	return time.Time{}
}
