// Package unconfirmed is the format in which a controller that has just started or resumed names the Maintenances whose condition
// SafeToSwitchOff may be True although pods have arrived. It writes that to its watchdog Lease, and the plugin reads it.
package unconfirmed

import (
	"slices"
	"strings"
	"time"
)

const (
	annotation = "fettle.dev/unconfirmed"
	// All stands for every name.
	All = "*"
	// MaxAge is how long a renewal of the Lease vouches for the other Maintenances. It is twice the time between renewals.
	MaxAge = 10 * time.Second
	// maxNames keeps the annotation far below the size limit of the API server.
	maxNames = 200
)

// Set stores the names among the annotations of the Lease.
func Set(annotations map[string]string, names []string) {
	switch {
	case len(names) == 0:
		delete(annotations, annotation)
	case len(names) > maxNames:
		annotations[annotation] = All
	default:
		annotations[annotation] = strings.Join(slices.Sorted(slices.Values(names)), ",")
	}
}

// Has reports whether the annotations of the Lease have the name of a Maintenance.
func Has(annotations map[string]string, name string) bool {
	return annotations[annotation] == All || slices.Contains(strings.Split(annotations[annotation], ","), name)
}
