package credential_test

import (
	"context"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/keyutil"

	"github.com/fettle-dev/fettle/internal/agent/credential"
	"github.com/fettle-dev/fettle/internal/agent/kubeclient"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/lines"
	"github.com/fettle-dev/fettle/test/must"
)

var planes = &controlplane.Pool{Manifests: []string{
	"../../../deploy/crds", "../../../deploy/daemonset/00-namespaces.yaml", "../../../deploy/daemonset/10-rights.yaml", "../../../deploy/daemonset/15-policies.yaml",
}}

func TestMain(m *testing.M) { planes.Main(m) }

// fixture is a control plane with Fettle's RBAC rules and policies, and one node named "bare".
type fixture struct {
	*controlplane.ControlPlane
	admin *kubernetes.Clientset
	node  *corev1.Node
	key   *rsa.PrivateKey // the cluster's token signing key
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	c := planes.ForTest(t)
	admin, err := kubernetes.NewForConfig(c.Config())
	must.NoError(t, err)
	node, err := admin.CoreV1().Nodes().Create(t.Context(), &corev1.Node{Name: "bare"}, metav1.CreateOptions{})
	must.NoError(t, err)
	text, err := os.ReadFile(filepath.Join(c.Dir(), "pki", "sa.key"))
	must.NoError(t, err)
	key, err := keyutil.ParsePrivateKeyPEM(text)
	must.NoError(t, err)
	return &fixture{c, admin, node, key.(*rsa.PrivateKey)}
}

// token returns a token as an administrator would create it: bound to the Node and valid for an hour.
func (f *fixture) token(t *testing.T) string {
	t.Helper()
	text, err := f.ServiceAccountToken(t.Context(), "fettle-system", "nodeagent", &authenticationv1.BoundObjectReference{
		APIVersion: "v1", Kind: "Node", Name: f.node.Name, UID: f.node.UID,
	})
	must.NoError(t, err)
	return text
}

// tokenIssuedAt returns a signed token with the given issue time and lifetime. The API server accepts a token for one
// minute after its expiry.
func (f *fixture) tokenIssuedAt(t *testing.T, issued time.Time, lifetime time.Duration) string {
	t.Helper()
	parts := strings.Split(f.token(t), ".")
	text, err := base64.RawURLEncoding.DecodeString(parts[1])
	must.NoError(t, err)
	var claims map[string]any
	must.NoError(t, json.Unmarshal(text, &claims))
	claims["iat"], claims["nbf"], claims["exp"], claims["jti"] = issued.Unix(), issued.Unix(), issued.Add(lifetime).Unix(), "of-old"
	text, err = json.Marshal(claims)
	must.NoError(t, err)
	signed := parts[0] + "." + base64.RawURLEncoding.EncodeToString(text)
	sum := sha256.Sum256([]byte(signed))
	signature, err := rsa.SignPKCS1v15(rand.Reader, f.key, crypto.SHA256, sum[:])
	must.NoError(t, err)
	return signed + "." + base64.RawURLEncoding.EncodeToString(signature)
}

// configFor returns the configuration of an agent whose kubeconfig refers to tokenFile.
func (f *fixture) configFor(tokenFile string) *rest.Config {
	config := rest.AnonymousClientConfig(f.Config())
	config.BearerTokenFile = tokenFile
	return config
}

// credentialID queries the API server for the ID of the token that config uses.
func credentialID(t *testing.T, config *rest.Config) (id string, err error) {
	t.Helper()
	client, err := kubernetes.NewForConfig(config)
	must.NoError(t, err)
	review, err := client.AuthenticationV1().SelfSubjectReviews().Create(t.Context(), &authenticationv1.SelfSubjectReview{}, metav1.CreateOptions{})
	if err != nil {
		return "", err
	}
	extra := review.Status.UserInfo.Extra
	if got := extra["authentication.kubernetes.io/node-name"]; len(got) != 1 || got[0] != "bare" {
		t.Errorf("token is bound to node %v, want bare", got)
	}
	return strings.Join(extra["authentication.kubernetes.io/credential-id"], ","), nil
}

// testAgent is a running Renewer with its configuration and log.
type testAgent struct {
	*credential.Renewer
	config *rest.Config
	log    *lines.Log
	stop   func()
}

// start runs a Renewer as the agent does. ahead is added to its clock.
func (f *fixture) start(t *testing.T, stateDir, tokenFile string, ahead *atomic.Int64) *testAgent {
	t.Helper()
	a := &testAgent{log: &lines.Log{}}
	now := time.Now
	if ahead != nil {
		now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	}
	a.Renewer = credential.New(credential.Options{StateDir: stateDir, Node: "bare", Log: slog.New(slog.NewTextHandler(a.log, nil)), Now: now})
	a.config = a.Use(f.configFor(tokenFile))
	client, err := kubeclient.New(a.config, kubeclient.Settings{UserAgent: "test", CallTimeout: 10 * time.Second, CallsPerSecond: 5, Burst: 5})
	must.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { a.Run(ctx, client); close(done) }()
	a.stop = func() { cancel(); <-done }
	t.Cleanup(a.stop)
	return a
}

func TestRenewal(t *testing.T) {
	w := newFixture(t)
	// The token has expired for the agent, but the API server accepts it for almost another minute.
	first := w.tokenIssuedAt(t, time.Now().Add(-time.Hour), time.Hour-5*time.Second)
	dir, file := t.TempDir(), deliver(t, filepath.Join(t.TempDir(), "token"), first)
	outer := t // an agent outlives the subtest that starts it
	a := w.start(outer, dir, file, nil)

	t.Run("due token is renewed immediately", func(t *testing.T) {
		await.That(t, "a renewal", func() bool { return !a.Status().LastRenewal.IsZero() })
		status := a.Status()
		if !status.Renews || status.LastError != "" || status.Rejected != "" || time.Until(status.ExpiresAt) < 50*time.Minute || !status.RenewAt.Before(status.ExpiresAt) {
			t.Errorf("status is %+v", status)
		}
		if id, err := credentialID(t, a.config); err != nil || id == "JTI=of-old" {
			t.Errorf("unexpected token in use: %s, %v", id, err)
		}
		// The token is used before it is saved, so that a hung disk does not delay it.
		var saved os.FileInfo
		await.That(t, "the token to be saved", func() bool {
			var err error
			saved, err = os.Stat(filepath.Join(dir, "token.json"))
			return err == nil
		})
		if saved.Mode().Perm() != 0o600 {
			t.Errorf("token file mode is %04o, want 0600", saved.Mode().Perm())
		}
	})
	t.Run("new token works after the first has expired", func(t *testing.T) {
		await.That(t, "the first token to be rejected", func() bool {
			_, err := credentialID(t, w.configFor(file))
			return apierrors.IsUnauthorized(err)
		})
		if _, err := credentialID(t, a.config); err != nil {
			t.Error(err)
		}
	})
	t.Run("saved token is used after a restart", func(t *testing.T) {
		before, err := credentialID(t, a.config)
		must.NoError(t, err)
		a.stop()
		a = w.start(outer, dir, file, nil)
		if id, err := credentialID(t, a.config); err != nil || id != before {
			t.Errorf("the token in use is %s, %v, want %s", id, err, before)
		}
		if s := a.Status(); !s.LastRenewal.IsZero() || time.Until(s.RenewAt) < 30*time.Minute {
			t.Errorf("status is %+v", s)
		}
	})
	t.Run("damaged state falls back to the delivered token and reports the fix", func(t *testing.T) {
		a.stop()
		must.NoError(t, os.Truncate(filepath.Join(dir, "token.json"), 20))
		a = w.start(outer, dir, file, nil)
		if _, err := credentialID(t, a.config); !apierrors.IsUnauthorized(err) {
			t.Fatalf("got %v", err)
		}
		const advice = "kubectl create token nodeagent --namespace=fettle-system --bound-object-kind=Node --bound-object-name=bare"
		if s := a.Status(); !strings.Contains(s.Rejected, "it expired at") || !strings.Contains(s.Rejected, advice) {
			t.Errorf("status is %+v", s)
		}
		_, _ = credentialID(t, a.config)
		if log := a.log.String(); strings.Count(log, "level=ERROR") != 1 || !strings.Contains(log, "saved token is unusable") {
			t.Errorf("unexpected log:\n%s", log)
		}
	})
	t.Run("newly delivered token is used without a restart", func(t *testing.T) {
		deliver(t, file, w.token(t))
		if _, err := credentialID(t, a.config); err != nil {
			t.Error(err)
		}
		if s := a.Status(); s.Rejected != "" || !s.Renews {
			t.Errorf("status is %+v", s)
		}
	})
	t.Run("no token is ever logged", func(t *testing.T) {
		if signature := first[strings.LastIndex(first, "."):]; strings.Contains(a.log.String(), signature) || strings.Contains(a.log.String(), "eyJ") {
			t.Error("the log contains a token")
		}
	})
}

// A new token in the token file replaces one that still works, once the file is reread.
func TestNewlyDeliveredTokenIsUsed(t *testing.T) {
	w := newFixture(t)
	var ahead atomic.Int64
	dir, file := t.TempDir(), deliver(t, filepath.Join(t.TempDir(), "token"), w.tokenIssuedAt(t, time.Now().Add(-time.Minute), time.Hour))
	a := w.start(t, dir, file, &ahead)
	if id, err := credentialID(t, a.config); err != nil || id != "JTI=of-old" {
		t.Fatalf("unexpected token in use: %s, %v", id, err)
	}
	deliver(t, file, "half a tok")
	ahead.Add(int64(61 * time.Second))
	if id, err := credentialID(t, a.config); err != nil || id != "JTI=of-old" {
		t.Errorf("after an invalid token was delivered: got %s, %v, want the old token", id, err)
	}
	deliver(t, file, w.token(t))
	ahead.Add(int64(61 * time.Second))
	if id, err := credentialID(t, a.config); err != nil || id == "JTI=of-old" {
		t.Errorf("after a new token was delivered: got %s, %v, want the new token", id, err)
	}

	t.Run("renewed token is used even if it cannot be saved", func(t *testing.T) {
		must.NoError(t, os.RemoveAll(dir))
		ahead.Add(int64(50 * time.Minute))
		deliver(t, file, w.token(t)) // wakes the Renewer, by whose clock this token is already due
		await.That(t, "a renewal", func() bool {
			_, err := credentialID(t, a.config)
			must.NoError(t, err)
			return !a.Status().LastRenewal.IsZero()
		})
		await.That(t, "a warning about the failed save", func() bool { return strings.Contains(a.log.String(), "cannot save renewed token") })
		if _, err := credentialID(t, a.config); err != nil {
			t.Error(err)
		}
	})
}

// The current token stays in use while the renewal is retried.
func TestRejectedRenewalIsRetried(t *testing.T) {
	w := newFixture(t)
	role, err := w.admin.RbacV1().RoleBindings("fettle-system").Get(t.Context(), "nodeagent", metav1.GetOptions{})
	must.NoError(t, err)
	must.NoError(t, w.admin.RbacV1().RoleBindings("fettle-system").Delete(t.Context(), "nodeagent", metav1.DeleteOptions{}))
	file := deliver(t, filepath.Join(t.TempDir(), "token"), w.tokenIssuedAt(t, time.Now().Add(-50*time.Minute), time.Hour))
	await.That(t, "the permission to be revoked", func() bool {
		out, _ := w.Kubectl(t.Context(), "auth", "can-i", "create", "serviceaccounts/nodeagent", "--subresource=token", "--namespace=fettle-system", "--as=system:serviceaccount:fettle-system:nodeagent")
		return strings.TrimSpace(out) == "no"
	})
	a := w.start(t, t.TempDir(), file, nil)
	await.That(t, "a failure", func() bool { return a.Status().LastError != "" })
	if s := a.Status(); !strings.Contains(s.LastError, "forbidden") || !s.Renews || !s.LastRenewal.IsZero() {
		t.Errorf("status is %+v", s)
	}
	if _, err := credentialID(t, a.config); err != nil {
		t.Error(err)
	}
	role.ResourceVersion, role.UID = "", ""
	_, err = w.admin.RbacV1().RoleBindings("fettle-system").Create(t.Context(), role, metav1.CreateOptions{})
	must.NoError(t, err)
	await.That(t, "a renewal", func() bool { return !a.Status().LastRenewal.IsZero() })
	if s := a.Status(); s.LastError != "" {
		t.Errorf("status is %+v", s)
	}
}

func TestUnrenewableCredentialsAreLeftUnchanged(t *testing.T) {
	dir := t.TempDir()
	for _, tc := range []struct {
		name string
		text string // content of the token file; empty if the file does not exist
		why  string
	}{
		{"no file", "", "cannot be read"},
		{"an empty file", "\n", "does not authenticate with a token"},
		{"a bootstrap token", "abcdef.0123456789abcdef", "not a JSON Web Token"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			config := &rest.Config{BearerTokenFile: filepath.Join(dir, "absent")}
			if tc.text != "" {
				config.BearerTokenFile = deliver(t, filepath.Join(dir, tc.name), tc.text)
			}
			r := credential.New(credential.Options{Log: slog.New(slog.DiscardHandler)})
			if got := r.Use(config); got != config {
				t.Errorf("the configuration was changed to %+v", got)
			}
			if s := r.Status(); s.Renews || s.Why == nil || !strings.Contains(s.Why.Error(), tc.why) {
				t.Errorf("status is %+v, want %q", s, tc.why)
			}
			ctx, cancel := context.WithCancel(t.Context())
			done := make(chan struct{})
			go func() { r.Run(ctx, nil); close(done) }() // there is nothing to renew, so the nil API is not called
			cancel()
			<-done
		})
	}
}

func deliver(t *testing.T, path, text string) string {
	t.Helper()
	must.NoError(t, os.WriteFile(path+".new", []byte(text+"\n"), 0o600))
	must.NoError(t, os.Rename(path+".new", path))
	return path
}
