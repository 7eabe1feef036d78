package advice

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/spread"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// hostKind is what hosts with the same false alarm have in common: their model, and the values of their kindLabels.
type hostKind struct{ model, labels string }

// kindLabel matches the keys with which clouds, autoscalers and people name a group of like nodes.
var kindLabel = regexp.MustCompile(`(?i)(pool|node-?group|instance-?group)(-?name)?$|instance-type$|gpu\.product$`)

// kindLabels returns the labels of a node that name its kind, as sorted KEY=VALUE.
func kindLabels(node *corev1.Node) (labels []string) {
	for key, value := range node.Labels {
		if value != "" && kindLabel.MatchString(key) {
			labels = append(labels, key+"="+value)
		}
	}
	slices.Sort(labels)
	return labels
}

// alarm is one reason or code on the hosts of one kind.
type alarm struct {
	kind hostKind
	name string
	// nodesByPart has the key "" for a fault without a part.
	nodesByPart map[string]sets.Set[string]
	nodes       sets.Set[string]
	// starts has the start of each fault.
	starts []time.Time
}

// fleetKinds has the kind of each node, and the nodes that each of the kindLabels selects.
type fleetKinds struct {
	of       map[string]hostKind
	labelsOf map[string][]string
	selected map[string][]string
}

func hostKinds(o *fleet.Objects) fleetKinds {
	kinds := fleetKinds{of: map[string]hostKind{}, labelsOf: map[string][]string{}, selected: map[string][]string{}}
	for model, names := range o.NodesByModel(fleet.Index(o.Hosts)) {
		for _, name := range names {
			kinds.of[name] = hostKind{model: model}
		}
	}
	for i := range o.Nodes {
		name := o.Nodes[i].Name
		kind := kinds.of[name]
		kinds.labelsOf[name] = kindLabels(&o.Nodes[i])
		for _, label := range kinds.labelsOf[name] {
			kind.labels += label + ","
			kinds.selected[label] = append(kinds.selected[label], name)
		}
		kinds.of[name] = kind
	}
	return kinds
}

// FleetSilences returns the commands that silence a reason where it may be a false alarm, one for each kind of host and code. If
// it is on many hosts of one kind, those of a kind that has it on few are left out, because theirs may be real.
func FleetSilences(o *fleet.Objects, reason string, selects func(*corev1.Node) bool, hints Hints) (commands []string) {
	kinds := hostKinds(o)
	alarms := alarmsOf(o, reason, selects, kinds)
	for _, a := range alarms {
		if alarms[0].nodes.Len() > spread.Few && a.nodes.Len() <= spread.Few {
			break
		}
		parts, nodes := a.commonParts()
		earlier := quarantinedBefore(o, a, nodes)
		for _, node := range earlier {
			nodes.Delete(node.Name)
		}
		if nodes.Len() > 0 {
			commands = append(commands, hints.Silence(kinds.target(sets.List(nodes), earlier), a.name, parts...))
		}
	}
	return commands
}

// quarantinedBefore returns those of an alarm's nodes that were in quarantine before most of its faults began. Theirs may be real.
func quarantinedBefore(o *fleet.Objects, a *alarm, among sets.Set[string]) (nodes []*corev1.Node) {
	median := slices.SortedFunc(slices.Values(a.starts), time.Time.Compare)[len(a.starts)/2]
	for i := range o.Nodes {
		node := &o.Nodes[i]
		c := fleet.Condition(node, fettlev1alpha1.ConditionQuarantined)
		if among.Has(node.Name) && c != nil && c.Status == corev1.ConditionTrue && median.Sub(c.LastTransitionTime.Time) > spread.SameTime {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// alarmsOf returns the alarms for a reason on the selected nodes. The one on most nodes comes first.
func alarmsOf(o *fleet.Objects, reason string, selects func(*corev1.Node) bool, kinds fleetKinds) (alarms []*alarm) {
	hosts := fleet.Index(o.Hosts)
	for i := range o.Nodes {
		node := &o.Nodes[i]
		for _, f := range unsilencedFaults(fleet.HostOf(node, hosts[node.Name])) {
			if f.Reason != reason || !selects(node) {
				continue
			}
			for _, s := range narrowestSilences(f, f.Part) {
				at := slices.IndexFunc(alarms, func(a *alarm) bool { return a.kind == kinds.of[node.Name] && a.name == s.Reason })
				if at < 0 {
					at = len(alarms)
					alarms = append(alarms, &alarm{kind: kinds.of[node.Name], name: s.Reason, nodesByPart: map[string]sets.Set[string]{}, nodes: sets.New[string]()})
				}
				alarms[at].add(node.Name, s.Part)
				alarms[at].starts = append(alarms[at].starts, f.Start.Time)
			}
		}
	}
	slices.SortFunc(alarms, func(a, b *alarm) int {
		return cmp.Or(b.nodes.Len()-a.nodes.Len(), cmp.Compare(a.kind.labels, b.kind.labels), cmp.Compare(a.kind.model, b.kind.model), cmp.Compare(a.name, b.name))
	})
	return alarms
}

func (a *alarm) add(node, part string) {
	if a.nodesByPart[part] == nil {
		a.nodesByPart[part] = sets.New[string]()
	}
	a.nodesByPart[part].Insert(node)
	a.nodes.Insert(node)
}

// commonParts returns the parts that most nodes of the alarm report, or else those that several do, and the nodes with these. It
// returns no part if each node has its own, or if a code moves between the GPUs.
func (a *alarm) commonParts() (parts []string, nodes sets.Set[string]) {
	parts, nodes = a.partsOn((a.nodes.Len() + 1) / 2)
	if len(parts) == 0 && !reasons.IsCode(a.name) {
		parts, nodes = a.partsOn(2)
	}
	if len(parts) == 0 {
		return nil, a.nodes
	}
	return parts, nodes
}

// partsOn returns the parts that at least a number of nodes report, and those nodes.
func (a *alarm) partsOn(least int) (parts []string, nodes sets.Set[string]) {
	nodes = sets.New[string]()
	for _, part := range slices.Sorted(maps.Keys(a.nodesByPart)) {
		if with := a.nodesByPart[part]; with.Len() >= least {
			parts = append(parts, part)
			nodes = nodes.Union(with)
		}
	}
	return parts, nodes
}

// maxNamedNodes is the most nodes that advice names if a selector would also do.
const maxNamedNodes = 32

// target returns the arguments that select nodes of one kind. That is a label of only this kind if most of its nodes are meant, or
// too many to name. It does not select those in except.
func (k fleetKinds) target(nodes []string, except []*corev1.Node) []string {
	var exclusions strings.Builder
	for _, node := range except {
		hostname := node.Labels[corev1.LabelHostname]
		if hostname == "" {
			return nodes
		}
		exclusions.WriteString("," + corev1.LabelHostname + "!=" + hostname)
	}
	isOtherKind := func(name string) bool { return k.of[name] != k.of[nodes[0]] }
	for _, label := range k.labelsOf[nodes[0]] {
		mostAreMeant := len(nodes) > spread.Few && 2*len(nodes) > len(k.selected[label])
		if (mostAreMeant || len(nodes) > maxNamedNodes) && !slices.ContainsFunc(k.selected[label], isOtherKind) {
			return []string{"-l", label + exclusions.String()}
		}
	}
	return nodes
}

// StormSilences returns the commands that silence the storms of a policy. A storm that is ending has none, because the faults that
// are left may be real. It uses Nodes and Hosts.
func StormSilences(o *fleet.Objects, name string, hints Hints) (commands []string) {
	policy := fleet.Find(o.RepairPolicies, name)
	hosts := fleet.Index(o.Hosts)
	add := func(reason string, selects func(*corev1.Node) bool) {
		commands = append(commands, slices.DeleteFunc(FleetSilences(o, reason, selects, hints), func(c string) bool { return slices.Contains(commands, c) })...)
	}
	for _, s := range policy.Status.Storms {
		if s.Ends == nil {
			add(s.Reason, func(node *corev1.Node) bool { return spread.InGPUPool(node, hosts[node.Name]) == s.GPUPool })
		}
	}
	return commands
}
