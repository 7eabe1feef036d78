package kubeclient

import (
	"context"
	"fmt"
	"io/fs"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/fettle-dev/fettle/test/controlplane"
)

func contextFor(t *testing.T, d time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(t.Context(), d)
}

func TestOnARealAPIServer(t *testing.T) {
	c := controlplane.ForTest(t, controlplane.Options{})
	admin, err := kubernetes.NewForConfig(c.Config())
	if err != nil {
		t.Fatal(err)
	}
	node, err := admin.CoreV1().Nodes().Create(t.Context(), &corev1.Node{Name: "n"}, metav1.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	client, err := New(c.Config(), Settings{UserAgent: "test", CallTimeout: 10 * time.Second, CallsPerSecond: 100, Burst: 100})
	if err != nil {
		t.Fatal(err)
	}
	apply := func(uid, status string, types ...string) error {
		var conditions []string
		for _, name := range types {
			conditions = append(conditions, fmt.Sprintf(`{"type":%q,"status":%q}`, name, status))
		}
		return client.ApplyNodeStatus(t.Context(), "n", fmt.Appendf(nil,
			`{"apiVersion":"v1","kind":"Node","metadata":{"name":"n","uid":%q},"status":{"conditions":[%s]}}`,
			uid, strings.Join(conditions, ",")), ApplyOptions{})
	}

	t.Run("apply with a different UID is rejected and recognized", func(t *testing.T) {
		if err := apply("another-uid", "True", "a"); !IsGoneOrReplaced(err) {
			t.Errorf("got %v", err)
		}
		if err := apply(string(node.UID), "Perhaps", "a"); err != nil && IsGoneOrReplaced(err) {
			t.Errorf("an unrelated error was classified as a replaced node: %v", err)
		}
		if err := apply(string(node.UID), "True"); err != nil {
			t.Fatal(err)
		}
		if got, err := client.Node(t.Context(), "n"); err != nil || got.UID != node.UID || len(got.Conditions) != 0 {
			t.Errorf("got %+v, %v", got, err)
		}
	})
	t.Run("apply does not create a missing node", func(t *testing.T) {
		err := client.ApplyNodeStatus(t.Context(), "none", []byte(`{"apiVersion":"v1","kind":"Node","metadata":{"name":"none","uid":"u"},"status":{}}`), ApplyOptions{})
		if !IsGoneOrReplaced(err) {
			t.Errorf("got %v", err)
		}
		if _, err := client.Node(t.Context(), "none"); !apierrors.IsNotFound(err) {
			t.Errorf("got %v", err)
		}
	})
	t.Run("condition omitted from the next apply is removed", func(t *testing.T) {
		for _, types := range [][]string{{"a", "b"}, {"b"}, {}} {
			if err := apply(string(node.UID), "True", types...); err != nil {
				t.Fatal(err)
			}
			got, err := client.Node(t.Context(), "n")
			if err != nil || len(got.Conditions) != len(types) {
				t.Errorf("after applying %v the node has %+v, %v", types, got.Conditions, err)
			}
		}
	})
	t.Run("token is issued as requested", func(t *testing.T) {
		account := &corev1.ServiceAccount{Name: "issued"}
		if _, err := admin.CoreV1().ServiceAccounts("default").Create(t.Context(), account, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
		seconds := int64(1200)
		issued, err := client.CreateToken(t.Context(), "default", "issued", &authenticationv1.TokenRequest{Spec: authenticationv1.TokenRequestSpec{
			ExpirationSeconds: &seconds,
			BoundObjectRef:    &authenticationv1.BoundObjectReference{APIVersion: "v1", Kind: "Node", Name: node.Name, UID: node.UID},
		}})
		if err != nil {
			t.Fatal(err)
		}
		if issued.Status.Token == "" || !issued.Status.ExpirationTimestamp.After(time.Now().Add(10*time.Minute)) {
			t.Errorf("got %+v", issued.Status)
		}
		review, err := admin.AuthenticationV1().TokenReviews().Create(t.Context(),
			&authenticationv1.TokenReview{Spec: authenticationv1.TokenReviewSpec{Token: issued.Status.Token}}, metav1.CreateOptions{})
		if err != nil || !review.Status.Authenticated || review.Status.User.Extra["authentication.kubernetes.io/node-name"][0] != "n" {
			t.Errorf("unexpected token review: %+v, %v", review.Status, err)
		}
		if _, err := client.CreateToken(t.Context(), "default", "missing", &authenticationv1.TokenRequest{}); !apierrors.IsNotFound(err) {
			t.Errorf("missing account: got %v, want NotFound", err)
		}
	})
	t.Run("client certificate files are used", func(t *testing.T) {
		dir, adminConfig := t.TempDir(), c.Config()
		for name, content := range map[string][]byte{"ca.crt": adminConfig.CAData, "client.crt": adminConfig.CertData, "client.key": adminConfig.KeyData} {
			write(t, filepath.Join(dir, name), string(content))
		}
		conf := strings.NewReplacer(
			"https://10.0.0.1:6443", adminConfig.Host, "tls-server-name: apiserver", "certificate-authority: ca.crt",
			"tokenFile: token", "client-certificate: client.crt, client-key: client.key").Replace(agentConf)
		connector := Connector{NodeName: "n", UserAgent: "test", Log: slog.New(slog.DiscardHandler), Source: Source{
			Kubeconfig: write(t, filepath.Join(dir, "kubeconfig"), conf),
		}}
		if _, err := connector.Try(t.Context()); err != nil {
			t.Error(err)
		}
	})
	t.Run("falls back between the kubelet's address and the service address", func(t *testing.T) {
		account := &corev1.ServiceAccount{Name: "agent"}
		if _, err := admin.CoreV1().ServiceAccounts("default").Create(t.Context(), account, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
		token, err := c.ServiceAccountToken(t.Context(), "default", "agent", nil)
		if err != nil {
			t.Fatal(err)
		}
		pod := t.TempDir()
		write(t, filepath.Join(pod, "token"), token)
		authority, err := os.ReadFile(c.CAFile())
		if err != nil {
			t.Fatal(err)
		}
		write(t, filepath.Join(pod, "ca.crt"), string(authority))
		server, err := url.Parse(c.Config().Host)
		if err != nil {
			t.Fatal(err)
		}
		kubelet := func(server string) func(string) ([]byte, error) {
			return func(path string) ([]byte, error) {
				if path != "/etc/kubernetes/kubelet.conf" {
					return nil, fs.ErrNotExist
				}
				content := strings.Replace(kubeletConf, "https://10.0.0.1:6443", server, 1)
				return []byte(strings.Replace(content, ", tls-server-name: apiserver", "", 1)), nil
			}
		}
		for _, tc := range []struct {
			name   string
			source Source
			want   string
		}{
			{
				name:   "broken service proxy",
				source: Source{ServiceHost: "127.0.0.1", ServicePort: "1", ReadHostFile: kubelet(c.Config().Host)},
				want:   "/etc/kubernetes/kubelet.conf",
			},
			{
				name:   "outdated kubelet address",
				source: Source{ServiceHost: server.Hostname(), ServicePort: server.Port(), ReadHostFile: kubelet("https://127.0.0.1:1")},
				want:   "service address",
			},
		} {
			t.Run(tc.name, func(t *testing.T) {
				tc.source.ServiceAccountDir, tc.source.KubeletKubeconfigs = pod, KubeletKubeconfigs
				connector := Connector{Source: tc.source, NodeName: "n", UserAgent: "test", Log: slog.New(slog.DiscardHandler)}
				ctx, cancel := contextFor(t, time.Minute)
				defer cancel()
				found, err := connector.Wait(ctx)
				if err != nil || !strings.Contains(found.Origin, tc.want) {
					t.Errorf("found %q, %v; want %q", found.Origin, err, tc.want)
				}
			})
		}
		t.Run("invalid token is reported as an error", func(t *testing.T) {
			write(t, filepath.Join(pod, "token"), "not a token")
			connector := Connector{NodeName: "n", UserAgent: "test", Log: slog.New(slog.DiscardHandler), Source: Source{
				ServiceAccountDir: pod, ServiceHost: server.Hostname(), ServicePort: server.Port(),
			}}
			if _, err := connector.Try(t.Context()); !apierrors.IsUnauthorized(err) {
				t.Errorf("got %v", err)
			}
		})
	})
}
