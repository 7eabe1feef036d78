package metrics

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/requests"
)

const maxMissedSeries = 1000

var missedRequests = &metric{
	name: "fettle_missed_request", kind: gauge, labels: []string{"node", "request", "cause"}, read: readMissedRequests,
	help: fmt.Sprintf("1 for each request that `kubectl fettle status` lists because it waits after its evictAfter or has expired, up to %d. "+
		"request is its reason. cause is Expired, or the reason in status.waitingFor, such as WindowClosed or Halted.", maxMissedSeries),
}

func findMissed(nodes []corev1.Node, all []*fettlev1alpha1.Maintenance, now time.Time) []requests.Miss {
	f := requests.Fleet{Now: now, Nodes: nodes, History: map[string][]*fettlev1alpha1.Maintenance{}}
	for _, m := range all {
		f.History[m.Spec.NodeName] = append(f.History[m.Spec.NodeName], m)
	}
	return f.Missed()
}

func readMissedRequests(v clusterState, put emit) {
	series := map[[3]string]bool{} // a duplicate would fail the whole scrape
	for _, m := range v.missed[:min(len(v.missed), maxMissedSeries)] {
		series[[3]string{m.Spec.NodeName, labelValue(m.Spec.Reason), labelValue(m.Cause)}] = true
	}
	for labels := range series {
		put(1, labels[:]...)
	}
}
