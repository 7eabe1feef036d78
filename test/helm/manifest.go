package helm

import "regexp"

var fleetValues = regexp.MustCompile(`(?m)^( *)fleetPolicy:\n`)

// AsManifest converts an example of the manual that has only the value fleetPolicy.spec into a FleetPolicy. It leaves manifests as
// they are.
func AsManifest(example string) string {
	return fleetValues.ReplaceAllString(example, "$1  apiVersion: fettle.dev/v1alpha1\n$1  kind: FleetPolicy\n$1  metadata: {name: default}\n")
}
