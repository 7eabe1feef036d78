package manifest

import (
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// schemaLimits repeats the CRDs' limits on the entries of a list or map, and on the characters of a string. A path has []
// in place of each key or index. The limits do not apply to a host without a cluster.
var schemaLimits = map[string]int{
	"spec.additionalTolerations":                  64,
	"spec.compartments":                           64,
	"spec.deploymentPolicy":                       253,
	"spec.packages":                               64,
	"spec.packages[].agentImageOverride":          512,
	"spec.packages[].configInterrupts":            32,
	"spec.packages[].configInterrupts[].services": 64,
	"spec.packages[].configMap":                   128,
	"spec.packages[].dependsOn":                   64,
	"spec.packages[].env":                         128,
	"spec.packages[].image":                       255,
	"spec.packages[].interrupt.services":          64,
	"spec.packages[].version":                     128,
}

var subscript = regexp.MustCompile(`\[[^\]]*\]`)

// checkSchemaLimit reports a value that an API server would reject for its size.
func (w *walker) checkSchemaLimit(n *yaml.Node, path string) {
	generic := subscript.ReplaceAllString(path, "[]")
	limit, limited := schemaLimits[strings.TrimPrefix(generic, "items[].")]
	size, unit := len(n.Content), "entries"
	switch n.Kind {
	case yaml.MappingNode:
		size /= 2
	case yaml.ScalarNode:
		size, unit = utf8.RuneCountInString(n.Value), "characters"
	}
	if limited && size > limit {
		w.AddError(n, path, fmt.Sprintf("has %d %s", size, unit), fmt.Sprintf("at most %d in a cluster", limit))
	}
}
