package nodeconfig_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/must"
)

// newClientCertificate returns a self-signed certificate and its key as PEM.
func newClientCertificate(t *testing.T) (certificate, key string) {
	t.Helper()
	public, private, err := ed25519.GenerateKey(rand.Reader)
	must.NoError(t, err)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour), ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	certificateDER, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	must.NoError(t, err)
	keyDER, err := x509.MarshalPKCS8PrivateKey(private)
	must.NoError(t, err)
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificateDER})),
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}))
}

func TestClientCertificates(t *testing.T) {
	certificate, key := newClientCertificate(t)
	_, otherKey := newClientCertificate(t)
	clientCAs := x509.NewCertPool()
	clientCAs.AppendCertsFromPEM([]byte(certificate))
	s := newServer(t, serverOptions{tls: true, clientCAs: clientCAs})
	for _, tc := range []struct {
		name string
		// client is a line of hosts.toml. If it is empty, there is no hosts.toml.
		client string
		// wantError is empty if the pull must succeed.
		wantError string
	}{
		{name: "one file with both", client: "client = 'both.pem'"},
		{name: "a list of files", client: "client = ['both.pem']"},
		{name: "a pair", client: "client = [['client.cert', 'client.key']]"},
		{name: "a pair with an empty key", client: "client = [['both.pem', '']]"},
		{name: "an absolute path on the host", client: "client = '/etc/pki/both.pem'"},
		{name: "Docker's layout without hosts.toml"},
		{name: "no certificate", client: "# none", wantError: s.address},
		{name: "a missing file", client: "client = 'missing.pem'", wantError: "missing.pem"},
		{name: "the wrong key", client: "client = [['client.cert', 'other.pem']]", wantError: "other.pem"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			n, dir := newNode(t), "/etc/containerd/certs.d/"+s.address+"/"
			for name, content := range map[string]string{
				"ca.crt": s.ca(), "client.cert": certificate, "client.key": key, "both.pem": certificate + key, "other.pem": otherKey,
			} {
				n.write(dir+name, content)
			}
			n.write("/etc/pki/both.pem", certificate+key)
			if tc.client != "" {
				n.write(dir+"hosts.toml", "server = '"+s.URL+"'\nca = 'ca.crt'\n"+tc.client)
			}
			if err := n.pull(s.address, ""); tc.wantError == "" {
				must.NoError(t, err)
			} else {
				wantError(t, err, tc.wantError)
			}
		})
	}
}
