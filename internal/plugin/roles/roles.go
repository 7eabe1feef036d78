// Package roles states which role a command needs, so that advice can name it. It does no I/O. Its tests compare it with the roles
// of the chart.
package roles

import (
	"cmp"
	"slices"
	"strings"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// The roles of the chart, and two of Kubernetes for what those do not allow.
const (
	Technician   = "fettle-technician"
	Viewer       = "fettle-viewer"
	OnCall       = "fettle-on-call"
	Operator     = "fettle-operator"
	RepairAuthor = "fettle-repair-author"
	Edit         = "edit"
	ClusterAdmin = "cluster-admin"
)

// Need is the permission that decides who may run a command, and the least role that has it. The zero value needs nothing.
type Need struct {
	Role string
	Verb string
	// Resource has the form of kubectl auth can-i: NAME[.GROUP][/SUBRESOURCE].
	Resource string
	// Namespace is empty for the whole cluster. Name is empty for all objects.
	Namespace, Name string
}

// Split returns the parts of Resource.
func (n Need) Split() (group, resource, subresource string) {
	resource, subresource, _ = strings.Cut(n.Resource, "/")
	resource, group, _ = strings.Cut(resource, ".")
	return group, resource, subresource
}

// noteStart begins a shell comment, so that a command with a note still runs.
const noteStart = "# needs the role "

// Note returns a command line with a comment that names the role.
func (n Need) Note(line string) string {
	line += " " + noteStart + n.Role
	if n.Namespace != "" {
		line += " in namespace " + n.Namespace
	}
	return line
}

// CutNote separates a command line from the comment that Note has added, if any.
func CutNote(line string) (command, note string) {
	at := strings.LastIndex(line, " "+noteStart)
	if at < 0 || strings.Contains(line[at:], "'") { // the words are in a quoted argument
		return line, ""
	}
	return line[:at], line[at+1:]
}

// Needs that the words of a command do not show.
var (
	// ReleaseFaults is the release of a node that has no quarantine and no hold.
	ReleaseFaults = Need{Role: OnCall, Verb: "patch", Resource: "hosts.fettle.dev"}
	// Evict is the eviction of a pod.
	Evict = Need{Role: Edit, Verb: "create", Resource: "pods/eviction", Namespace: "default"}
	// AgentPod is a command in the pod of an agent.
	AgentPod = Need{Role: Operator, Verb: "create", Resource: "pods/exec", Namespace: fettlev1alpha1.InstallNamespace}
)

var (
	readFaults         = Need{Role: Technician, Verb: "list", Resource: "hosts.fettle.dev"}
	readFleet          = Need{Role: Viewer, Verb: "list", Resource: "nodereadinessrules.readiness.node.x-k8s.io"}
	readWorkloads      = Need{Role: Viewer, Verb: "list", Resource: "pods"}
	readLogs           = Need{Role: Operator, Verb: "get", Resource: "pods/log", Namespace: fettlev1alpha1.InstallNamespace}
	changeMaintenances = Need{Role: OnCall, Verb: "update", Resource: "maintenances.fettle.dev"}
	patchNodes         = Need{Role: Operator, Verb: "patch", Resource: "nodes"}
	patchNodeWrights   = Need{Role: Operator, Verb: "patch", Resource: "nodewrights.nodewright.nvidia.com"}
)

// row gives the Need of the commands that start with one of some words. Words that end with a slash also match a name after it.
type row struct {
	need     Need
	commands []string
}

// The first row that matches applies.
var (
	pluginRows = []row{
		{Need{}, []string{"lint", "options", "update-state"}},
		{readFaults, []string{"ticket", "repairs list", "silence list", "ui", "version"}},
		{Need{Role: Technician, Verb: "patch", Resource: "maintenances.fettle.dev"}, []string{"release"}},
		{readFleet, []string{
			"status", "why", "hosts", "wait", "faults", "history", "plan", "rollout status", "rollout history", "node list", "node status", "package status",
		}},
		{Need{Role: OnCall, Verb: "create", Resource: "maintenances.fettle.dev"}, []string{"reboot", "test", "hold"}},
		{changeMaintenances, []string{"cancel", "repairs approve", "resume maintenance/"}},
		{Need{Role: OnCall, Verb: "create", Resource: "silences.fettle.dev"}, []string{"silence"}},
		{Need{Role: OnCall, Verb: "patch", Resource: "fleetpolicies.fettle.dev"}, []string{"pause --all", "resume --all"}},
		{Need{Role: OnCall, Verb: "patch", Resource: "repairpolicies.fettle.dev"}, []string{"repairs pause"}},
		{Need{Role: OnCall, Verb: "create", Resource: "operations.fettle.dev"}, []string{
			"retry", "reset", "repairs resume", "package rerun", "node reset", "deployment-policy reset",
		}},
		{patchNodeWrights, []string{
			"pause", "resume", "enable", "disable", "rollback", "rollout undo", "rollout pause", "rollout resume", "lifecycle",
		}},
		{patchNodes, []string{"node ignore", "node unignore"}},
		{AgentPod, []string{"logs", "package logs"}},
		{readLogs, []string{"support-bundle"}},
		{Need{Role: Operator, Verb: "create", Resource: "serviceaccounts/token", Namespace: fettlev1alpha1.InstallNamespace, Name: "nodeagent"}, []string{"join"}},
	}
	kubectlRows = []row{
		{readFaults, []string{"get host", "get node", "get nodes", "describe fleetpolicy"}},
		{readFleet, []string{"get nodewrights", "describe nodereadinessrule"}},
		{readWorkloads, []string{"get pod", "get pods", "get poddisruptionbudgets", "describe pods", "describe daemonset", "describe node"}},
		{changeMaintenances, []string{"patch maintenance"}},
		{Need{Role: OnCall, Verb: "delete", Resource: "maintenances.fettle.dev"}, []string{"delete maintenance"}},
		{Need{Role: OnCall, Verb: "patch", Resource: "silences.fettle.dev"}, []string{"edit silences.fettle.dev"}},
		{patchNodeWrights, []string{"edit nodewright"}},
		{patchNodes, []string{"taint node", "uncordon"}},
		{AgentPod, []string{"exec"}},
		{readLogs, []string{"logs"}},
		{Need{Role: RepairAuthor, Verb: "update", Resource: "repairpolicies.fettle.dev"}, []string{"edit repairpolicy", "patch repairpolicy"}},
		{Need{Role: Edit, Verb: "delete", Resource: "pods", Namespace: "default"}, []string{"delete pod"}},
		{Need{Role: ClusterAdmin, Verb: "create", Resource: "pods/eviction"}, []string{"drain"}},
		{Need{Role: ClusterAdmin, Verb: "delete", Resource: "nodes"}, []string{"delete node"}},
		{Need{Role: ClusterAdmin, Verb: "delete", Resource: "operations.fettle.dev"}, []string{"delete operation"}},
		{Need{Role: ClusterAdmin, Verb: "update", Resource: "fleetpolicies.fettle.dev"}, []string{"edit fleetpolicy"}},
		{Need{Role: ClusterAdmin, Verb: "patch", Resource: "nodereadinessrules.readiness.node.x-k8s.io"}, []string{"edit nodereadinessrule", "patch nodereadinessrule"}},
	}
)

// OfPlugin returns what a command of the plugin needs. args start with the command's name. It reports whether the command is known.
func OfPlugin(args ...string) (Need, bool) {
	if slices.Contains(args, "--help") {
		return Need{}, true
	}
	return find(pluginRows, args)
}

// OfKubectl is OfPlugin for the commands of kubectl that Fettle advises.
func OfKubectl(args ...string) (Need, bool) {
	need, known := find(kubectlRows, args)
	if at := slices.Index(args, "-n"); at >= 0 && at+1 < len(args) {
		need = need.In(args[at+1])
	}
	return need, known
}

// In returns the Need for another namespace, unless that is empty or the Need is for the whole cluster.
func (n Need) In(namespace string) Need {
	if n.Namespace != "" {
		n.Namespace = cmp.Or(namespace, n.Namespace)
	}
	return n
}

func find(rows []row, args []string) (Need, bool) {
	line := strings.Join(args, " ") + " "
	starts := func(words string) bool {
		return strings.HasPrefix(line, words+" ") || strings.HasSuffix(words, "/") && strings.HasPrefix(line, words)
	}
	for _, r := range rows {
		if slices.ContainsFunc(r.commands, starts) {
			return r.need, true
		}
	}
	return Need{}, false
}
