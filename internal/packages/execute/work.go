package execute

import (
	"cmp"
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/interrupts"
	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// Work is the desired state of one NodeWright on this host.
type Work struct {
	NodeWright string
	UID        string
	Generation int64
	// Admission is the ID of the admission that permits interrupting the host. It permits one reboot.
	Admission string
	// Node is the UID of the Node that the work was planned for, or "" if there is none. Tasks that run for another
	// Node are stopped.
	Node string
	// Rollback is true if the work restores an earlier spec.
	Rollback bool
	// Removed is true if the NodeWright no longer exists for this host.
	Removed bool
	// Order is the host's position in the rollout.
	Order int
	Plan  stages.Plan
	// Packages holds the run settings of each package in the plan, by name.
	Packages map[string]Package
	// Metadata holds the files of the node-metadata directory.
	Metadata map[string][]byte
	// Adopt, if set, takes over the work that NodeWright's own agent did on this host.
	Adopt *Adoption
}

// Package holds the settings for running a package.
type Package struct {
	Image image.Reference
	// LearnedDigest is the digest that another node reported for the tag. It never selects an image: the package waits
	// unless the tag has that digest here too.
	LearnedDigest string `json:",omitempty"`
	// File is an OCI layout or archive on the host to use instead of the registry.
	File string
	Env  map[string]string
	// SecretEnv names the variables of Env whose values come from Secrets.
	SecretEnv []string `json:",omitempty"`
	// ConfigMap holds the files of the configmaps directory.
	ConfigMap map[string]string
	Resources Resources
	// StageTimeout limits one attempt at a stage, where zero means no limit. It also limits all attempts at an
	// interrupt together, where zero means interrupts.DefaultLimit.
	StageTimeout time.Duration
	// GracefulShutdown is how long a stopped step has to exit.
	GracefulShutdown time.Duration
	// Inhibit blocks shutdowns of the host while a step runs.
	Inhibit bool
}

// Resources are the requests and limits of a step. Zero means unset.
type Resources struct {
	// CPURequest and CPULimit are in millicores.
	CPURequest, CPULimit int64
	// MemoryRequest and MemoryLimit are in bytes.
	MemoryRequest, MemoryLimit int64
}

// PlanAfter returns the plan with Rebooted set according to the last reboot.
func (w Work) PlanAfter(last interrupts.Reboot) stages.Plan {
	plan := w.Plan
	plan.Rebooted = last.Used(w.Admission)
	return plan
}

// Resource returns the ID of the package directory of a task.
func (w Work) Resource(task stages.Task) format.Resource {
	name := cmp.Or(w.Policy().ResourceName, w.NodeWright)
	return format.Resource{NodeWright: name, UID: w.UID, Generation: w.Generation, Package: task.Name, Version: task.Version}
}

// modes returns the modes that a stage runs, in order.
func modes(stage stages.Stage) []format.Mode {
	mode := format.Mode(stage) // package stages have the same names as their modes
	return []format.Mode{mode, mode.Check()}
}

// Adoption takes over the work that NodeWright's own agent did on this host. It applies only if the runner has no state
// for the NodeWright.
type Adoption struct {
	// NodeState is the value of the node's annotation nodeState_<name>. If it is empty, only the host's files are used.
	NodeState string
}

// isBare reports whether a task is an interrupt that belongs to no package.
func (w Work) isBare(task stages.Task) bool {
	return slices.ContainsFunc(w.Plan.Packages, func(p stages.Package) bool { return p.Name == task.Name && p.InterruptOnly })
}
