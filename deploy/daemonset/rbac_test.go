package daemonset

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"github.com/fettle-dev/fettle/test/must"
)

// TestEffectivePermissions checks the exact permissions that the API server lists for the agent.
func TestEffectivePermissions(t *testing.T) {
	f := newFixture(t)
	everywhere := []string{
		"get nodes", "patch nodes/status",
		"get hosts.fettle.dev", "list hosts.fettle.dev", "watch hosts.fettle.dev", "patch hosts/status.fettle.dev",
		"get hostworks.fettle.dev", "list hostworks.fettle.dev", "watch hostworks.fettle.dev", "patch hostworks/status.fettle.dev",
	}
	agent, unprivileged := f.agents[boundToA], f.as(t, "default", nil)
	for namespace, more := range map[string][]string{
		"default":           {"create events.events.k8s.io", "patch events.events.k8s.io"},
		"fettle-system":     {"create serviceaccounts/token nodeagent", "get configmaps"},
		"fettle-node-lease": {"get leases.coordination.k8s.io", "create leases.coordination.k8s.io", "update leases.coordination.k8s.io", "delete leases.coordination.k8s.io"},
		"kube-system":       nil,
		"kube-node-lease":   nil,
	} {
		t.Run(namespace, func(t *testing.T) {
			want := slices.Sorted(slices.Values(append(slices.Clone(everywhere), more...)))
			baseline := permissionsIn(t, unprivileged, namespace)
			own := maps.Collect(func(yield func(string, bool) bool) {
				for permission := range permissionsIn(t, agent, namespace) {
					if !baseline[permission] && !yield(permission, true) {
						return
					}
				}
			})
			if got := slices.Sorted(maps.Keys(own)); !slices.Equal(got, want) {
				t.Errorf("the agent's permissions in namespace %s are\n%s\nwant\n%s", namespace, strings.Join(got, "\n"), strings.Join(want, "\n"))
			}
		})
	}
	t.Run("Secrets cannot be read", func(t *testing.T) {
		for _, path := range []string{"/api/v1/secrets", "/api/v1/namespaces/fettle-system/secrets", "/api/v1/namespaces/kube-system/secrets/any", "/api/v1/namespaces/fettle-system/configmaps", "/api/v1/namespaces/kube-system/configmaps/any"} {
			if err := agent.Get().RequestURI(path).Do(t.Context()).Error(); err == nil || !strings.Contains(err.Error(), "forbidden") {
				t.Errorf("%s: got %v, want Forbidden", path, err)
			}
		}
	})
}

// permissionsIn returns a user's permissions in a namespace and at cluster scope, as "verb resource[.group] [name]".
func permissionsIn(t *testing.T, user rest.Interface, namespace string) map[string]bool {
	t.Helper()
	body := encode(t, object{"apiVersion": "authorization.k8s.io/v1", "kind": "SelfSubjectRulesReview", "spec": object{"namespace": namespace}})
	raw, err := user.Post().AbsPath("/apis/authorization.k8s.io/v1/selfsubjectrulesreviews").SetHeader("Content-Type", "application/json").Body(body).Do(t.Context()).Raw()
	must.NoError(t, err)
	var review authorizationv1.SelfSubjectRulesReview
	must.NoError(t, json.Unmarshal(raw, &review))
	if review.Status.Incomplete {
		t.Fatalf("the list is incomplete: %s", review.Status.EvaluationError)
	}
	all := map[string]bool{}
	for _, r := range review.Status.ResourceRules {
		for _, verb := range r.Verbs {
			for _, group := range r.APIGroups {
				for _, resource := range r.Resources {
					names := r.ResourceNames
					if len(names) == 0 {
						names = []string{""}
					}
					for _, name := range names {
						all[strings.TrimSpace(verb+" "+schema.GroupResource{Group: group, Resource: resource}.String()+" "+name)] = true
					}
				}
			}
		}
	}
	for _, r := range review.Status.NonResourceRules {
		all[fmt.Sprint(r.Verbs, r.NonResourceURLs)] = true
	}
	return all
}
