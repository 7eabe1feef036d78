package helm

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/must"
)

// ExpectSpecsOfTemplate checks that the cluster's policies and rules have the specs that helm template renders with the flags. That
// command cannot see the cluster, so its output is what Argo CD applies.
func (c *Client) ExpectSpecsOfTemplate(t testing.TB, flags ...string) {
	t.Helper()
	rendered, err := c.Run(t.Context(), append([]string{"template", "fettle", c.Chart, "--kube-version=1.32.0"}, flags...)...)
	must.NoError(t, err)
	kinds := regexp.MustCompile(`(?m)^kind: (FleetPolicy|RepairPolicy|NodeReadinessRule)$`)
	var objects []string
	for object := range strings.SplitSeq(rendered, "\n---\n") {
		if kinds.MatchString(object) {
			objects = append(objects, object)
		}
	}
	file := filepath.Join(t.TempDir(), "objects.yaml")
	if err := os.WriteFile(file, []byte(strings.Join(objects, "\n---\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	// The dry run adds the defaults of the CRDs.
	want, err := c.plane.Kubectl(t.Context(), "replace", "--dry-run=server", "--filename="+file, `--output=jsonpath={.spec}{"\n"}`)
	must.NoError(t, err)
	got, err := c.plane.Kubectl(t.Context(), "get", "--filename="+file, `--output=jsonpath={range .items[*]}{.spec}{"\n"}{end}`)
	must.NoError(t, err)
	if got != want {
		t.Errorf("the cluster has the specs\n%s\nbut helm template gives\n%s", got, want)
	}
}
