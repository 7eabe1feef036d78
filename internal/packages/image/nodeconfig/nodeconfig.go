// Package nodeconfig reads the registry settings that a node already has for its own pulls: its trust store, those of
// containerd or CRI-O, Docker's config.json and the kubelet's credential provider plugins. With them, a package pulls wherever a
// pod's image does.
//
// It reads through hostfs and runs plugins through internal/host/hostexec. It must not import the package runner.
package nodeconfig

import (
	"crypto/x509"
	"fmt"

	"golang.org/x/crypto/x509roots/fallback/bundle"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/host/systemd"
	"github.com/fettle-dev/fettle/internal/text"
)

// Node implements image.Node for a host.
type Node struct {
	Host *hostfs.Root
	// Systemd runs plugins on the host. It may be nil.
	Systemd *systemd.Bus
	// CAFile is a PEM file on the host with more CA certificates to trust. It may be empty.
	CAFile string
	// TrustOnly turns off everything but Roots and CheckPolicy.
	TrustOnly bool
	// Namespace selects one of CRI-O's policies for single namespaces.
	Namespace string
	// IgnoreSignatures accepts images for which CRI-O's policy requires a signature.
	IgnoreSignatures bool
}

// Roots returns the CA certificates of the host, of this process's own environment and of CAFile. If the host has no trust
// store, the Mozilla roots that are built into the binary take its place.
func (n Node) Roots() (*x509.CertPool, error) {
	pool, err := x509.SystemCertPool() // honors SSL_CERT_FILE and SSL_CERT_DIR; empty in the shipped image
	if err != nil {
		pool = x509.NewCertPool()
	}
	if _, content := n.trustStore(); !pool.AppendCertsFromPEM(content) {
		if err := addBundledRoots(pool); err != nil {
			return nil, err
		}
	}
	if n.CAFile == "" {
		return pool, nil
	}
	content, err := n.readCertificates(n.CAFile)
	if err != nil {
		return nil, fmt.Errorf("work.images.caFile: %w", err)
	}
	pool.AppendCertsFromPEM(content)
	return pool, nil
}

// trustStore returns the path and the content of the host's trust store, or nothing if the host has none.
func (n Node) trustStore() (file string, content []byte) {
	for _, file := range hostlayout.TrustStores() {
		if content, err := n.Host.ReadFile(file); err == nil {
			return file, content
		}
	}
	return "", nil
}

func addBundledRoots(pool *x509.CertPool) error {
	for root := range bundle.Roots() {
		certificate, err := x509.ParseCertificate(root.Certificate)
		if err != nil {
			return fmt.Errorf("parse a built-in CA certificate: %w", err)
		}
		pool.AddCertWithConstraint(certificate, root.Constraint)
	}
	return nil
}

// readCertificates reads a file that must hold at least one PEM certificate.
func (n Node) readCertificates(file string) ([]byte, error) {
	content, err := n.Host.ReadFile(file)
	if err != nil {
		return nil, err
	}
	content = text.ToUTF8(content)
	if !x509.NewCertPool().AppendCertsFromPEM(content) {
		return nil, fmt.Errorf("%s has no PEM certificate; convert a DER file with: openssl x509 -inform der", file)
	}
	return content, nil
}
