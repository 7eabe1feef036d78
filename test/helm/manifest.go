package helm

import (
	"regexp"
	"strings"
)

// AsManifest converts an example of the manual that has only the values fleetPolicy.spec and repairPolicy.spec into those policies. It
// leaves manifests as they are.
func AsManifest(example string) string {
	const repairSpec = "repairPolicy:\n  spec:\n"
	example = strings.Replace(example, repairSpec, repairSpec+"    nodeSelector: {matchLabels: {kubernetes.io/os: linux}}\n", 1) // the chart's default
	for key, kind := range map[string]string{"fleetPolicy": "FleetPolicy", "repairPolicy": "RepairPolicy"} {
		header := "---\n$1  apiVersion: fettle.dev/v1alpha1\n$1  kind: " + kind + "\n$1  metadata: {name: default}\n"
		example = regexp.MustCompile(`(?m)^( *)`+key+`:\n`).ReplaceAllString(example, header)
	}
	return strings.TrimPrefix(example, "---\n")
}
