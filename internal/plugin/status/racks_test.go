package status

import (
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/racks"
	"github.com/fettle-dev/fettle/internal/decide/record"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
)

// quarantinedInRacks has a node for each word, named by its index. A word is the rack and the minute at which the incident began, such
// as x5. Without a minute, the quarantine is in no incident.
func quarantinedInRacks(t *testing.T, words string) *fleet.Objects {
	all := &fleet.Objects{}
	for i, word := range strings.Fields(words) {
		o := fleettest.Cluster(t, fleettest.InQuarantine(fleettest.WithEvidence)...)
		name := fmt.Sprint(i)
		m := &o.Maintenances[0]
		m.Name = name
		m.Spec.NodeName = name
		o.Hosts[0].Name = name
		o.Nodes[0].Name = name
		metav1.SetMetaDataAnnotation(&o.Nodes[0].ObjectMeta, racks.Annotation, "key="+word[:1])
		if after, err := time.ParseDuration(word[1:] + "m"); err == nil {
			metav1.SetMetaDataAnnotation(&m.ObjectMeta, fettlev1alpha1.SharedCauseAnnotation, record.Encode(faults.Onset{Since: o.Now.Add(after - time.Hour)}))
		}
		all.Now = o.Now
		all.Nodes = append(all.Nodes, o.Nodes[0])
		all.Hosts = append(all.Hosts, o.Hosts[0])
		all.Maintenances = append(all.Maintenances, *m)
	}
	return all
}

func TestWhichNodesShareTheTicketOfARack(t *testing.T) {
	for name, test := range map[string]struct{ nodes, want string }{
		"one incident":                  {"x0 x0 x0", "x:012"},
		"one node of each rack":         {"x0 y0 z0", "0 1 2"},
		"two racks":                     {"x0 y0 x0 y0 x0 y0", "x:024 y:135"},
		"an unrelated quarantine":       {"x x0 x0 x0", "0 x:123"},
		"incidents that began together": {"x0 x0 x0 x5 x5 x5", "x:012345"},
		"a later incident":              {"x0 x0 x0 x30 x30 x30", "x:012 x:345"},
	} {
		o := quarantinedInRacks(t, test.nodes)
		list := tickets.List(o, fleettest.Hints)
		var got []string
		for _, ticket := range list.Tickets {
			word := ticket.Node
			if ticket.Rack != nil {
				word = ticket.Rack.Name + ":"
				for _, member := range ticket.Rack.Nodes {
					word += member.Node
				}
			}
			got = append(got, word)
		}
		if strings.Join(got, " ") != test.want || len(list.NotQuarantined) > 0 {
			t.Errorf("%s: got %v and %v without a ticket, want %s", name, got, list.NotQuarantined, test.want)
		}
		if problems := fleettest.AsJSON(t, Of(o, fleettest.Hints).Problems); strings.Count(problems, "subject:rack ") != strings.Count(test.want, ":") {
			t.Errorf("%s: the status has %s", name, problems)
		}
	}
}
