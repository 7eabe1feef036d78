package fleet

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
)

// quarantinedInRacks has a node for each word, named by its index. A word is the rack and the minute at which the incident began, such
// as x5. Without a minute, the quarantine is in no incident.
func quarantinedInRacks(t *testing.T, words string) *Objects {
	all := &Objects{}
	for i, word := range strings.Fields(words) {
		o := cluster(t, inQuarantine(withEvidence)...)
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
		list := o.Tickets(hints)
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
		if problems := asJSON(t, o.Status(hints).Problems); strings.Count(problems, "subject:rack ") != strings.Count(test.want, ":") {
			t.Errorf("%s: the status has %s", name, problems)
		}
	}
}

func TestTicketHasTheLatestLocation(t *testing.T) {
	o := cluster(t, inQuarantine(withEvidence, `maintenances: [{status: {evidence: {location: {tray: "0"}}}}]`, `hosts: [{status: {hardware: {location: {tray: "5"}}}}]`)...)
	if got := o.Ticket("a", "", hints).Location.Tray; got != "5" {
		t.Errorf("a host that was moved is in tray %q", got)
	}
	o.Nodes = nil
	if got := o.Ticket("a", "", hints).Location.Tray; got != "0" {
		t.Errorf("a deleted node is in tray %q", got)
	}
}

func TestRacks(t *testing.T) {
	type texts = []string
	const (
		zones    = `policy: {spec: {disruption: {topologyKey: row}}}`
		optIn    = `policy: {spec: {disruption: {topologyKey: row, wholeRacks: true}}}`
		labelled = `nodes: [{metadata: {labels: {row: r, nvidia.com/gpu.clique: u.2}}}]`
		located  = `hosts: [{status: {hardware: {location: {clique: u.3}}}}]`
	)
	for name, test := range map[string]struct {
		changes texts
		want    string
	}{
		"opt-in":                 {texts{optIn, labelled}, "name:r,total:1,takePods:1,nodes:[a],outOfService:[]"},
		"tainted":                {texts{optIn, labelled, tainted}, "takePods:0,nodes:[a],outOfService:[a]"},
		"the label has vanished": {texts{optIn, `nodes: [{metadata: {annotations: {fettle.dev/rack: row=r}}}]`}, "name:r,"},
		"never labelled":         {texts{optIn, located}, "racks:[],withoutRack:[a"},
		"a zone is no rack":      {texts{zones, labelled, located}, "name:u.2,"},
		"only the agent's value": {texts{located}, "name:u.3,"},
	} {
		t.Run(name, func(t *testing.T) { inOrder(t, asJSON(t, cluster(t, test.changes...).Racks()), test.want) })
	}
}
