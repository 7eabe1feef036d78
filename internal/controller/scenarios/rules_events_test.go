package scenarios

import (
	"bytes"
	"crypto/sha256"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/test/simcluster"
)

// lossyTransport forwards all requests, but drops the first response to each write of a node, rule or event.
type lossyTransport struct {
	http.RoundTripper
	mu   sync.Mutex
	lost map[[sha256.Size]byte]bool // guarded by mu; keyed by a hash of the request
}

func (l *lossyTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	concerned := strings.Contains(r.URL.Path, "/nodes/") || strings.Contains(r.URL.Path, "/nodereadinessrules/") || strings.HasSuffix(r.URL.Path, "/events")
	if r.Method == http.MethodGet || !concerned || r.Body == nil {
		return l.RoundTripper.RoundTrip(r)
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	r = r.Clone(r.Context())
	r.Body = io.NopCloser(bytes.NewReader(body))
	response, err := l.RoundTripper.RoundTrip(r)
	write := sha256.Sum256(append([]byte(r.Method+" "+r.URL.Path+" "), body...))
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil || l.lost[write] {
		return response, err
	}
	l.lost[write] = true
	_ = response.Body.Close()
	return nil, io.ErrUnexpectedEOF
}

// The controller must emit its events even if only a later read shows that a write succeeded.
func TestEventsAreEmittedDespiteLostResponses(t *testing.T) {
	t.Parallel()
	simulateAllTimers(t, func(t *testing.T, f *fixture) {
		cfg := rest.CopyConfig(f.config)
		cfg.Wrap(func(inner http.RoundTripper) http.RoundTripper {
			return &lossyTransport{RoundTripper: inner, lost: map[[sha256.Size]byte]bool{}}
		})
		simcluster.StartController(t, cfg)

		a := f.startAgent(t, f.addNode(t, "lost", "lost"), nil)
		f.createRule(t, "lost", "lost", func(r *rule) { r.Spec.EnforcementMode = readinessv1alpha1.EnforcementModeBootstrapOnly })
		f.waitForTaints(t, "lost", "r.example.com/lost=pending:NoSchedule")
		f.waitForEvent(t, "lost", "TaintAdded", "AddTaint", "required by rule lost")
		f.waitForEvent(t, "lost", "TaintAdded", "AddTaint", "to 1 node: lost")
		f.waitForEvent(t, "lost", "Enforced", "EvaluateRule", "")
		f.setCondition(t, "lost", network, corev1.ConditionTrue)
		f.waitForEvent(t, "lost", "TaintRemoved", "RemoveTaint", "released by rule lost")
		f.waitForEvent(t, "lost", "TaintRemoved", "RemoveTaint", "from 1 node: lost")
		f.waitForEvent(t, "lost", "BootstrapCompleted", "CompleteBootstrap", "passed bootstrap-only rule lost")
		a.kill()
		f.waitForEvent(t, "lost", fettlev1alpha1.ReasonAgentSilent, "SetConditionsUnknown", "lease")
	})
}
