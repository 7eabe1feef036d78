package kubeclient

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"path/filepath"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/fettle-dev/fettle/internal/statefile"
)

// ErrStandalone means that the agent runs without a cluster: no kubeconfig was given, and the process is not in a pod.
// This is a supported mode, not a failure.
var ErrStandalone = errors.New("no kubeconfig was given and this is not a pod: running without a cluster")

// ServiceAccountDir is where a pod finds its token and the certificate authority.
const ServiceAccountDir = "/var/run/secrets/kubernetes.io/serviceaccount"

// maxFileBytes limits the size of a kubeconfig and of the files that it refers to.
const maxFileBytes = 1 << 20

// KubeletKubeconfigs lists the usual paths of the kubelet's kubeconfig for kubeadm, cloud images, k3s, RKE2 and
// MicroK8s.
var KubeletKubeconfigs = []string{
	"/etc/kubernetes/kubelet.conf",
	"/var/lib/kubelet/kubeconfig",
	"/etc/rancher/k3s/k3s.yaml",
	"/var/lib/rancher/k3s/agent/kubelet.kubeconfig",
	"/var/lib/rancher/rke2/agent/kubelet.kubeconfig",
	"/var/snap/microk8s/current/credentials/kubelet.config",
}

// Source lists the possible sources of credentials and of the API server's address.
type Source struct {
	// Kubeconfig, if set, is the only source that is used.
	Kubeconfig string
	// ServiceAccountDir contains token and ca.crt in a pod. If empty, no ServiceAccount is used.
	ServiceAccountDir string
	// ServiceHost and ServicePort are the API server's service address from the pod's environment.
	ServiceHost, ServicePort string
	// ReadHostFile reads a host file by its absolute path. If nil, the kubelet's files are not read.
	ReadHostFile func(path string) ([]byte, error)
	// KubeletKubeconfigs are the host files to search for the API server's address.
	KubeletKubeconfigs []string
}

// Candidate is one possible configuration for reaching the API server.
type Candidate struct {
	Config *rest.Config
	// Origin is a human-readable description of where the candidate came from.
	Origin string
	// Fingerprint changes when the candidate's files change. It excludes a separate token file, which is reread
	// periodically.
	Fingerprint string
}

// Candidates returns the candidates in order of preference. They differ only in their address. It returns ErrStandalone
// if no cluster is configured.
func (s Source) Candidates() ([]Candidate, error) {
	if s.Kubeconfig != "" {
		c, err := fromKubeconfig(s.Kubeconfig)
		if err != nil {
			return nil, err
		}
		return []Candidate{c}, nil
	}
	if s.Standalone() {
		return nil, ErrStandalone
	}
	return s.inCluster()
}

// Standalone reports whether no cluster is configured. A token that exists but is unreadable counts as a configured
// cluster.
func (s Source) Standalone() bool {
	if s.Kubeconfig != "" {
		return false
	}
	if s.ServiceAccountDir == "" {
		return true
	}
	_, err := readToken(s.tokenFile())
	return statefile.IsNotExist(err)
}

func (s Source) tokenFile() string { return filepath.Join(s.ServiceAccountDir, "token") }

// inCluster combines the pod's token and CA with every known address of the API server. The kubelet's addresses come
// first, because the service address depends on the service proxy.
func (s Source) inCluster() ([]Candidate, error) {
	token, err := readToken(s.tokenFile())
	if err != nil {
		return nil, fmt.Errorf("use the pod's ServiceAccount: %w", err)
	}
	authorityFile := filepath.Join(s.ServiceAccountDir, "ca.crt")
	authority, err := statefile.ReadPlain(authorityFile, maxFileBytes)
	if err != nil {
		return nil, fmt.Errorf("read the pod's certificate authority: %w", err)
	}
	if err := checkAuthority(authority); err != nil {
		return nil, fmt.Errorf("the pod's certificate authority %s: %w", authorityFile, err)
	}
	var candidates []Candidate
	seen := map[string]bool{}
	add := func(c *clientcmdapi.Cluster, origin string) {
		if c.Server == "" || seen[c.Server] || hasCredentials(c.Server) {
			return
		}
		seen[c.Server] = true
		candidates = append(candidates, Candidate{
			Config: &rest.Config{
				Host:            c.Server,
				BearerToken:     token,
				BearerTokenFile: s.tokenFile(),
				CAData:          authority, ServerName: c.TLSServerName,
			},
			Origin:      origin,
			Fingerprint: fingerprint([]byte(c.Server), []byte(c.TLSServerName), authority),
		})
	}
	for _, path := range s.KubeletKubeconfigs {
		if cluster, ok := s.kubeletCluster(path); ok {
			add(cluster, "ServiceAccount token, address from the kubelet's "+path)
		}
	}
	if s.ServiceHost != "" {
		service := &clientcmdapi.Cluster{Server: "https://" + net.JoinHostPort(s.ServiceHost, s.ServicePort)}
		add(service, "ServiceAccount token, service address")
	}
	if len(candidates) == 0 {
		return nil, errors.New("a ServiceAccount token is mounted, but the API server's address is unknown: " +
			"no kubelet kubeconfig was found on the host and KUBERNETES_SERVICE_HOST is not set")
	}
	return candidates, nil
}

// kubeletCluster returns the cluster of the current context in a kubelet's kubeconfig. It returns false for a missing
// or invalid file, because another file or the service address may work.
func (s Source) kubeletCluster(path string) (*clientcmdapi.Cluster, bool) {
	if s.ReadHostFile == nil {
		return nil, false
	}
	content, err := s.ReadHostFile(path)
	if err != nil {
		return nil, false
	}
	loaded, err := clientcmd.Load(content)
	if err != nil {
		return nil, false
	}
	currentContext, ok := loaded.Contexts[loaded.CurrentContext]
	if !ok {
		return nil, false
	}
	cluster, ok := loaded.Clusters[currentContext.Cluster]
	return cluster, ok
}

func fingerprint(parts ...[]byte) string {
	h := sha256.New()
	for _, p := range parts {
		sum := sha256.Sum256(p)
		h.Write(sum[:])
	}
	return hex.EncodeToString(h.Sum(nil))
}

// NewSource returns the places in which to search for the API server's address and credentials. kubeconfig may be empty.
func NewSource(kubeconfig string, getenv func(string) string, readHostFile func(string) ([]byte, error)) Source {
	return Source{
		Kubeconfig:         kubeconfig,
		ServiceAccountDir:  ServiceAccountDir,
		ServiceHost:        getenv("KUBERNETES_SERVICE_HOST"),
		ServicePort:        getenv("KUBERNETES_SERVICE_PORT"),
		ReadHostFile:       readHostFile,
		KubeletKubeconfigs: KubeletKubeconfigs,
	}
}
