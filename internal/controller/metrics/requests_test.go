package metrics

import (
	"slices"
	"strings"
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/ticket"
)

// missedOn returns some equal requests for each node, which wait for a window after their date.
func missedOn(f *ticket.Fleet, each int) (all []*fettlev1alpha1.Maintenance) {
	for i := range each * len(f.Nodes) {
		m := maintenanceIn(fettlev1alpha1.MaintenanceWaiting, "WindowClosed")
		m.Spec = fettlev1alpha1.MaintenanceSpec{NodeName: f.Nodes[i%len(f.Nodes)].Name, Reason: "CVE\n1", EvictAfter: minute(0)}
		all = append(all, m)
	}
	return all
}

func TestSeriesOfMissedRequestsAreDistinctAndLimited(t *testing.T) {
	for nodes, want := range map[int]int{2: 2, maxMissedSeries: maxMissedSeries / 2} {
		r := newFixture(t)
		r.fleet = incidentOn(nodes)
		r.repairs.Requests = missedOn(r.fleet, 2)
		series := slices.DeleteFunc(r.scrape(t), func(line string) bool { return !strings.HasPrefix(line, missedRequests.name) })
		if len(series) != want || !strings.Contains(series[0], `cause="WindowClosed"`) || !strings.Contains(series[0], `request="CVE 1"`) {
			t.Errorf("%d nodes: got %d series, such as %q", nodes, len(series), series[:min(len(series), 1)])
		}
	}
}
