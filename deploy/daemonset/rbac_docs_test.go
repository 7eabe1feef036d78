package daemonset

import (
	"maps"
	"os"
	"regexp"
	"strings"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	"sigs.k8s.io/yaml"

	"github.com/fettle-dev/fettle/test/must"
)

// permissionRow matches a row of the table in docs/operations/security.md: the verbs, the resource, an optional namespace and the
// reason.
var permissionRow = regexp.MustCompile("(?m)^\\| ([a-z, ]+) `([a-z/]+)`(?: in `([a-z-]+)`)? \\| [^|]*[^| ][^|]* \\| [^|]+ \\|$")

// TestPermissionsMatchDocumentation checks that docs/operations/security.md lists every RBAC permission of the agent and its
// purpose.
func TestPermissionsMatchDocumentation(t *testing.T) {
	page, err := os.ReadFile("../../docs/operations/security.md")
	must.NoError(t, err)
	_, section, _ := strings.Cut(string(page), "## Agent permissions")
	section, _, _ = strings.Cut(section, "\n## ")
	documented := map[string]string{}
	for _, row := range permissionRow.FindAllStringSubmatch(section, -1) {
		documented[strings.TrimSpace(row[2]+" "+row[3])] = row[1]
	}

	manifest, err := os.ReadFile("10-rights.yaml")
	must.NoError(t, err)
	granted := map[string]string{}
	for document := range strings.SplitSeq(string(manifest), "\n---\n") {
		var role rbacv1.Role // a ClusterRole decodes as a Role without a namespace
		must.NoError(t, yaml.Unmarshal([]byte(document), &role))
		for _, rule := range role.Rules {
			for _, resource := range rule.Resources {
				granted[strings.TrimSpace(resource+" "+role.Namespace)] = strings.Join(rule.Verbs, ", ")
			}
		}
	}
	if len(granted) == 0 || !maps.Equal(granted, documented) {
		t.Errorf("the manifest grants\n%s\nbut the table lists\n%s", lines(granted), lines(documented))
	}
}
