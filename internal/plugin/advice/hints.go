package advice

import (
	"fmt"
	"slices"
	"strings"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/roles"
	"github.com/fettle-dev/fettle/internal/text"
)

// Action is a next step for the operator.
type Action struct {
	// Purpose describes what the command does, or what to do if there is no command.
	Purpose string `json:"purpose"`
	// Command is a line for a POSIX shell.
	Command string `json:"command,omitempty"`
	// Values is YAML for the place that Purpose names.
	Values string `json:"values,omitempty"`
}

// Hints writes commands for the user to copy into a POSIX shell.
type Hints struct {
	// Program is the plugin's name, such as "kubectl fettle".
	Program string
	// Flags are the flags with which the user selected the cluster. Without them, a copied command could change another one.
	Flags []string
	// Namespace is the value of -n, if the user gave it.
	Namespace string
	// Lacks reports whether the reader lacks a permission. A command that needs it ends with a comment that names the role. If
	// Lacks is nil, no command has one.
	Lacks func(roles.Need) bool
}

// Plugin returns a command of the plugin.
func (h Hints) Plugin(args ...string) string {
	need, _ := roles.OfPlugin(args...)
	return h.WithRole(need.In(h.Namespace), h.pluginLine(args...))
}

func (h Hints) pluginLine(args ...string) string {
	args = slices.Concat(args, h.Flags)
	if h.Namespace != "" {
		args = append(args, "--namespace="+h.Namespace)
	}
	return ShellLine(h.Program, args)
}

// Request returns the command that requests the work of a Maintenance again, or "" if no command does.
func (h Hints) Request(m *fettlev1alpha1.Maintenance, flags ...string) string {
	steps := m.Spec.Steps
	if len(steps) != 1 || steps[0].Reboot == nil && steps[0].Hold == nil && steps[0].TestGPUs == nil {
		return ""
	}
	args := []string{fleet.Verb(steps[0].Action()), m.Spec.NodeName, "--reason=" + m.Spec.Reason}
	if test := steps[0].TestGPUs; test != nil && test.Load() != fettlev1alpha1.DefaultGPUTestDuration {
		args = append(args, "--duration="+test.Load().String())
	}
	return h.Plugin(append(args, flags...)...)
}

// Kubectl returns a command of kubectl.
func (h Hints) Kubectl(args ...string) string {
	need, _ := roles.OfKubectl(args...)
	return h.WithRole(need, ShellLine("kubectl", slices.Concat(h.Flags, args)))
}

// Evict returns the command that evicts these pods, given as NAMESPACE/NAME, and no others. kubectl has no verb for that. A deletion would
// pass a PodDisruptionBudget, and shut down a virtual machine that an eviction migrates. The API server responds to the latter with an
// error, so no pod depends on the one before.
func (h Hints) Evict(pods ...string) string {
	var commands []string
	var lacking roles.Need
	for _, pod := range pods {
		namespace, name, _ := strings.Cut(pod, "/")
		body := ShellLine("echo", []string{fmt.Sprintf(`{"metadata":{"name":%q}}`, name)})
		post := slices.Concat(h.Flags, []string{"create", "--raw", "/api/v1/namespaces/" + namespace + "/pods/" + name + "/eviction", "-f", "-"})
		commands = append(commands, body+" | "+ShellLine("kubectl", post))
		if need := roles.Evict.In(namespace); h.Lacks != nil && h.Lacks(need) {
			lacking = need
		}
	}
	return h.WithRole(lacking, strings.Join(commands, "; "))
}

// WithRole adds the role to a command line, unless the reader may run it.
func (h Hints) WithRole(need roles.Need, line string) string {
	if need.Role == "" || h.Lacks == nil || !h.Lacks(need) {
		return line
	}
	return need.Note(line)
}

// ForTechnician returns the hints for a ticket. A technician reads it, even if another user prints it.
func (h Hints) ForTechnician() Hints {
	if lacks := h.Lacks; lacks != nil {
		h.Lacks = func(need roles.Need) bool { return need.Role != roles.Technician || lacks(need) }
	}
	return h
}

// ReleaseFaults returns the command that ends the remembered faults of a node without a quarantine.
func (h Hints) ReleaseFaults(args ...string) string {
	return h.WithRole(roles.ReleaseFaults, h.pluginLine(append([]string{"release"}, args...)...))
}

// ShellLine quotes the arguments, because agents supply some of them.
func ShellLine(program string, args []string) string {
	words := []string{program}
	for _, arg := range args {
		words = append(words, text.ShellWord(arg))
	}
	return strings.Join(words, " ")
}

// Silence returns the command that overrules a false alarm. nodes are the names of nodes, or "-l" and a selector. An empty part
// is left out.
func (h Hints) Silence(nodes []string, reason string, parts ...string) string {
	args := slices.Concat([]string{"silence"}, nodes, []string{reason})
	for _, part := range parts {
		if part != "" {
			args = append(args, "--part", part)
		}
	}
	return h.Plugin(append(args, "--for", "7d", "--comment", "false alarm")...)
}

// Drain returns the command that evicts the pods of a node.
func (h Hints) Drain(node string) string {
	return h.Kubectl("drain", "--ignore-daemonsets", "--delete-emptydir-data", "--force", node)
}

// Rejoin returns the command that replaces the kubeconfig of an agent that runs as a unit.
func (h Hints) Rejoin(node string) string {
	need, _ := roles.OfPlugin("join")
	install := ShellLine("ssh", []string{node, "sudo", "install", "-m", "0600", "/dev/stdin", "/etc/fettle/kubeconfig"})
	return h.WithRole(need.In(h.Namespace), h.pluginLine("join", node)+" | "+install)
}
