// Package join provides the command join, which prints the kubeconfig for an agent that runs as a systemd unit.
package join

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"
	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	clientcmdv1 "k8s.io/client-go/tools/clientcmd/api/v1"

	"github.com/fettle-dev/fettle/internal/cli"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

const (
	serviceAccount = fleet.AgentServiceAccount
	// minDuration is the API server's limit. maxDuration is the longest lifetime that the agent renews a token for.
	minDuration, maxDuration = 10 * time.Minute, 30 * 24 * time.Hour
)

type options struct {
	server   string
	duration time.Duration
}

// Command returns the command join.
func Command(s *session.Session) *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use: "join NODE", Short: "Print the kubeconfig for an agent that runs as a systemd unit", GroupID: session.GroupOperate,
		Long: `Print the kubeconfig for an agent that runs as a systemd unit. It has a new token of the agent's ServiceAccount that
is bound to the Node, and none of your own credentials. The agent renews the token. Deleting the Node revokes it.

Save the output as /etc/fettle/kubeconfig on the host, with mode 0600. With --dry-run, no token is created.`,
		Example: `  kubectl fettle join gpu-17 | ssh root@gpu-17 'umask 077; cat > /etc/fettle/kubeconfig'
  kubectl fettle join gpu-17 --api-server https://10.0.0.1:6443`,
		Args: cobra.ExactArgs(1), ValidArgsFunction: session.Positional(s.CompleteNodes),
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.run(cmd.Context(), s, strings.TrimPrefix(args[0], "node/"))
		},
	}
	cmd.Flags().StringVar(&o.server, "api-server", "", "URL at which the host reaches the API server (default: the one in your kubeconfig)")
	cli.DurationVar(cmd.Flags(), &o.duration, "duration", 24*time.Hour, "Lifetime of the token; a host that is off for longer needs a new one")
	return cmd
}

func (o options) validate() error {
	if o.duration < minDuration || o.duration > maxDuration {
		return session.Usagef("--duration must be from 10m to 720h")
	}
	if address, err := url.Parse(o.server); o.server != "" && (err != nil || address.Scheme != "https" || address.Host == "" || address.User != nil) {
		return session.Usagef("--api-server must be a URL such as https://10.0.0.1:6443")
	}
	return nil
}

func (o options) run(ctx context.Context, s *session.Session, name string) error {
	if err := o.validate(); err != nil {
		return err
	}
	loader, err := s.Loader()
	if err != nil {
		return err
	}
	node, err := loader.Kube.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return fmt.Errorf("get node %s: %w", name, err)
	}
	cluster, err := o.cluster(ctx, s, loader.Kube)
	if err != nil {
		return err
	}
	token := "none-in-a-dry-run"
	if !s.DryRun {
		if token, err = o.createToken(ctx, s, loader.Kube, node); err != nil {
			return err
		}
	}
	pods, err := loader.Kube.CoreV1().Pods(s.Namespace()).List(ctx, metav1.ListOptions{LabelSelector: fleet.AgentSelector, FieldSelector: "spec.nodeName=" + node.Name})
	if err == nil && len(pods.Items) > 0 { // only a warning depends on it
		s.Warnf("the agent's pod %s runs on node %s; exclude the node from the DaemonSet, because a second agent publishes nothing", pods.Items[0].Name, node.Name)
	}
	if !s.Structured() {
		s.Output = session.YAML
	}
	if err := s.Print(kubeconfig(cluster, token), nil); err != nil {
		return err
	}
	fmt.Fprintf(s.ErrOut, "Save this as /etc/fettle/kubeconfig on %s, with mode 0600. In /etc/fettle/nodeagent.yaml, set \"nodeName: %[1]s\" and "+
		"\"kubeconfig: /etc/fettle/kubeconfig\". A running agent applies both by itself. To start a stopped one, run: systemctl restart nodeagent.service\n", node.Name)
	return nil
}

func kubeconfig(cluster clientcmdv1.Cluster, token string) clientcmdv1.Config {
	const name = "fettle"
	return clientcmdv1.Config{
		APIVersion: "v1", Kind: "Config", CurrentContext: name,
		Clusters:  []clientcmdv1.NamedCluster{{Name: name, Cluster: cluster}},
		AuthInfos: []clientcmdv1.NamedAuthInfo{{Name: serviceAccount, AuthInfo: clientcmdv1.AuthInfo{Token: token}}},
		Contexts:  []clientcmdv1.NamedContext{{Name: name, Context: clientcmdv1.Context{Cluster: name, AuthInfo: serviceAccount}}},
	}
}

// cluster returns the address of the API server and the certificate authority that the agent verifies it with.
func (o options) cluster(ctx context.Context, s *session.Session, kube kubernetes.Interface) (clientcmdv1.Cluster, error) {
	config, err := s.RESTConfig()
	if err != nil {
		return clientcmdv1.Cluster{}, err
	}
	if err := rest.LoadTLSFiles(config); err != nil {
		return clientcmdv1.Cluster{}, fmt.Errorf("read the files of the kubeconfig: %w", err)
	}
	cluster := clientcmdv1.Cluster{Server: o.server, CertificateAuthorityData: config.CAData}
	if o.server == "" {
		address, _, err := rest.DefaultServerUrlFor(config)
		if err != nil || address.Scheme != "https" {
			return cluster, errors.New("your kubeconfig has no https address that the agent could send its token to; add --api-server URL")
		}
		address.User = nil
		cluster.Server, cluster.TLSServerName = address.String(), config.ServerName
		if ip := net.ParseIP(address.Hostname()); ip.IsLoopback() || address.Hostname() == "localhost" {
			s.Warnf("the API server's address is %s, which works only on this machine; for another host, add --api-server URL", cluster.Server)
		}
	}
	if o.server == "" && !config.Insecure {
		return cluster, nil
	}
	// The user's own authority may be that of a proxy, or absent. Every namespace has the cluster's.
	published, err := kube.CoreV1().ConfigMaps(s.Namespace()).Get(ctx, "kube-root-ca.crt", metav1.GetOptions{})
	switch {
	case err == nil && published.Data["ca.crt"] != "":
		if authority := published.Data["ca.crt"]; !strings.Contains(string(config.CAData), strings.TrimSpace(authority)) {
			cluster.CertificateAuthorityData = append([]byte(strings.TrimSpace(authority)+"\n"), config.CAData...)
		}
	case config.Insecure:
		return cluster, errors.New("your kubeconfig does not verify the API server, and the ConfigMap kube-root-ca.crt is not readable; add --certificate-authority FILE")
	}
	return cluster, nil
}

func (o options) createToken(ctx context.Context, s *session.Session, kube kubernetes.Interface, node *corev1.Node) (string, error) {
	request := &authenticationv1.TokenRequest{Spec: authenticationv1.TokenRequestSpec{
		ExpirationSeconds: new(int64(o.duration.Seconds())),
		BoundObjectRef:    &authenticationv1.BoundObjectReference{APIVersion: "v1", Kind: "Node", Name: node.Name, UID: node.UID},
	}}
	response, err := kube.CoreV1().ServiceAccounts(s.Namespace()).CreateToken(ctx, serviceAccount, request, metav1.CreateOptions{})
	switch {
	case apierrors.IsNotFound(err):
		return "", fmt.Errorf("the ServiceAccount %s/%s does not exist; install Fettle first, or name its namespace with -n", s.Namespace(), serviceAccount)
	case err != nil:
		return "", fmt.Errorf("create a token for node %s: %w", node.Name, err)
	}
	return response.Status.Token, nil
}
