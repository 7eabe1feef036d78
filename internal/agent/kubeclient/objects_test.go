package kubeclient

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

func TestErrorsIncludeServerMessage(t *testing.T) {
	const message = "the agent of node m may not"
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprintf(w, `{"apiVersion":"v1","kind":"Status","status":"Failure","reason":"Forbidden","code":403,"message":%q}`, message)
	}))
	defer server.Close()
	c, err := New(&rest.Config{Host: server.URL}, Settings{CallTimeout: time.Minute, CallsPerSecond: 100, Burst: 100})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, node := c.Node(t.Context(), "n")
	_, _, _, metadata := c.NodeMetadata(t.Context(), "n")
	_, configMap := c.ConfigMap(t.Context(), "default", "c")
	_, host := c.ApplyHostStatus(t.Context(), "n", []byte("{}"), ApplyOptions{})
	_, work := c.WriteHostWorkStatus(t.Context(), "n", "u", fettlev1alpha1.HostWorkStatus{})
	for _, err := range []error{node, metadata, configMap, host, work} {
		if !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), message) {
			t.Errorf("got %v", err)
		}
	}
}
