package ticket

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
)

// idOf derives the ID from the beginning of the node's trouble, so that nothing stores it.
func idOf(node string, began time.Time, serving bool) string {
	sum := sha256.Sum256(fmt.Appendln(nil, node, began.Unix(), serving))
	return hex.EncodeToString(sum[:6])
}

// firstOnset returns when a node died or got its first fault that needs a person.
func firstOnset(h faults.Health) time.Time {
	all := []time.Time{hoststatus.FaultySince(h.Host).Time}
	if h.IsSilent() {
		all = append(all, diedAt(h))
	}
	for _, c := range unrepaired(h) {
		if needsPerson(h, c) {
			all = append(all, c.Since.Time)
		}
	}
	return earliest(all)
}

// earliest ignores zero times, and returns zero if there are no others.
func earliest(all []time.Time) time.Time {
	if all = slices.DeleteFunc(all, time.Time.IsZero); len(all) == 0 {
		return time.Time{}
	}
	return slices.MinFunc(all, time.Time.Compare)
}

// diedAt returns when the kubelet of a silent node was found missing. Its agent can follow later.
func diedAt(h faults.Health) time.Time {
	return h.Condition(string(corev1.NodeReady)).LastTransitionTime.Time
}

// savedOnset is firstOnset as a Maintenance has saved it, because its steps and the technician end some faults before others.
func savedOnset(m *fettlev1alpha1.Maintenance) time.Time {
	var all []time.Time
	if t := m.Status.Trigger; t != nil {
		all = append(all, t.Since.Time)
	}
	if e := m.Status.Evidence; e != nil {
		all = append(all, e.FaultySince.Time)
		others := slices.DeleteFunc(slices.Clone(e.OtherChecks), func(c fettlev1alpha1.HostCheck) bool { return !closes(c) })
		for _, c := range slices.Concat(e.Faults, others) {
			all = append(all, c.Since.Time)
		}
	}
	return cmp.Or(earliest(all), m.CreationTimestamp.Time)
}
