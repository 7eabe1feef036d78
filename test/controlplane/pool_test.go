package controlplane_test

import (
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestPoolReusesOnlyWhatItCanClean(t *testing.T) {
	tier.Full(t)
	pool := &controlplane.Pool{Manifests: []string{"../../deploy/daemonset/00-namespaces.yaml"}}
	t.Cleanup(func() {
		if err := pool.Stop(); err != nil {
			t.Error(err)
		}
	})
	kubectl := func(t *testing.T, c *controlplane.ControlPlane, command string) string {
		t.Helper()
		out, err := c.Kubectl(t.Context(), strings.Fields(command)...)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	var previous string
	// Each step checks what the step before it left behind.
	for _, step := range []struct {
		name   string
		reused bool
		do     func(*testing.T, *controlplane.ControlPlane)
	}{
		{"the first test starts one", false, func(t *testing.T, c *controlplane.ControlPlane) {
			kubectl(t, c, "create --filename=testdata/node-with-finalizer.yaml")
		}},
		{"it is reused after a node was created", true, func(t *testing.T, c *controlplane.ControlPlane) {
			kubectl(t, c, "create clusterrolebinding left-behind --clusterrole=view --user=a")
		}},
		{"it is replaced after an RBAC change", false, func(_ *testing.T, c *controlplane.ControlPlane) { c.StopAPIServer() }},
		{"it is replaced after an outage", false, func(*testing.T, *controlplane.ControlPlane) {}},
	} {
		t.Run(step.name, func(t *testing.T) {
			c := pool.ForTest(t)
			if reused := c.Dir() == previous; reused != step.reused {
				t.Errorf("reused: %t, want %t", reused, step.reused)
			}
			previous = c.Dir()
			if requests, err := c.Requests(); err != nil || len(requests.By("fettle-test-admin").Writes()) > 0 {
				t.Errorf("the audit log has earlier writes (error %v):\n%s", err, requests.Writes())
			}
			if out := kubectl(t, c, "get nodes,clusterrolebindings --output=name"); strings.Contains(out, "left-behind") {
				t.Errorf("an earlier test's object is still there:\n%s", out)
			}
			step.do(t, c)
		})
	}
}
