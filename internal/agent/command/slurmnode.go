package command

import (
	"slices"
	"strings"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/text"
)

const (
	// slurmReasonPrefix marks the drains that Fettle may change or end.
	slurmReasonPrefix = "fettle: "
	// slurmFormerReason precedes the reason that such a drain has replaced.
	slurmFormerReason = "; was: "
)

// slurmOutageReasons are the reasons with which Slurm itself sets a node down.
var slurmOutageReasons = []string{"Not responding", "Node unexpectedly rebooted", "ResumeTimeout reached", "reboot timed out"}

// slurmShortFlags expands the symbols that old releases append to a base state.
var slurmShortFlags = strings.NewReplacer("*", "+NOT_RESPONDING", "@", "+REBOOT_REQUESTED", "^", "+REBOOT_ISSUED", "!", "+POWER_DOWN",
	"%", "+POWERING_DOWN", "~", "+POWERED_DOWN", "#", "+POWERING_UP", "$", "+MAINTENANCE")

// slurmNode is a node as Slurm shows it.
type slurmNode struct {
	name string
	// state is a base state with flags, such as MIXED+DRAIN.
	state  string
	reason string
}

// parseSlurmNode reads the output of `scontrol show node`.
func parseSlurmNode(shown string) slurmNode {
	between := func(start, end string) string {
		_, rest, _ := strings.Cut(shown, start)
		value, _, _ := strings.Cut(rest, end)
		return value
	}
	reason, _, _ := strings.CutLast(between("\n   Reason=", "\n"), " [") // [USER@TIME] follows
	return slurmNode{name: between("NodeName=", " "), state: slurmShortFlags.Replace(between("\n   State=", " ")), reason: reason}
}

// is reports whether the node has one of these base states or flags.
func (n slurmNode) is(states ...string) bool {
	return slices.ContainsFunc(strings.Split(n.state, "+"), func(s string) bool { return slices.Contains(states, s) })
}

// isSlurmOutage reports whether Slurm has given a reason. It appends the stages of a reboot to the reason that a node has.
func isSlurmOutage(reason string) bool {
	stages := strings.Split(reason, " : ")
	return slices.Contains(slurmOutageReasons, stages[len(stages)-1])
}

// mayGetJobs reports whether Slurm can give the node a job now, or once slurmd has registered. slurmd runs the health check first.
func (n slurmNode) mayGetJobs() bool {
	switch {
	case n.is("DRAIN", "FAIL", "POWERING_DOWN"):
		return false
	case n.is("DOWN"):
		return n.is("REBOOT_ISSUED") || isSlurmOutage(n.reason)
	}
	return true
}

// hasOwnDrain reports whether Fettle has drained the node, and nobody else relies on that. A request to reboot or power down as soon as
// possible drains a node too, and keeps the reason that it has.
func (n slurmNode) hasOwnDrain() bool {
	isShared := n.is("REBOOT_REQUESTED", "REBOOT_ISSUED", "REBOOT", "POWER_DOWN", "POWERING_DOWN", "FAIL", "INVALID_REG", "INVAL")
	return n.is("DRAIN") && strings.HasPrefix(n.reason, slurmReasonPrefix) && !isShared
}

// slurmUpdate returns the arguments for `scontrol update`, or nil if the node stays as it is.
func slurmUpdate(node slurmNode, s api.Status) []string {
	faults, unverified := obstaclesToJobs(s.Health)
	isCurrent := s.Health.Decided && s.Agent.Stalled == "" && !s.Agent.ShuttingDown
	isFit := isCurrent && len(faults) == 0 && len(unverified) == 0
	const listed = 3
	switch {
	case len(faults) > 0 && node.mayGetJobs():
		return node.drainFor(text.Some(faults, listed))
	case !node.hasOwnDrain():
		return nil
	case isFit:
		return node.undrain()
	case node.is("DOWN"): // its reason must keep that of Slurm
		return nil
	case len(faults) > 0:
		return node.drainFor(text.Some(faults, listed))
	case isCurrent:
		return node.drainFor("waiting for " + text.Some(unverified, listed))
	}
	return nil
}

// drainFor returns nil for an unchanged reason, so that Slurm keeps the time of the drain.
func (n slurmNode) drainFor(cause string) []string {
	reason := health.Normalise(slurmReasonPrefix + cause)
	if !strings.HasPrefix(n.reason, slurmReasonPrefix) {
		reason += text.Prefixed(slurmFormerReason, n.reason)
	}
	// scontrol drops a final double quote, and Slurm's tables separate their columns with a bar.
	reason = strings.NewReplacer(`"`, "'", "|", "/").Replace(reason)
	if n.is("DRAIN") && n.reason == reason {
		return nil
	}
	return []string{"state=drain", "reason=" + reason}
}

// undrain ends Fettle's drain. state=resume would also return a node that is down, which is Slurm's decision. With ReturnToService=1
// that depends on the reason, so the node gets Slurm's back.
func (n slurmNode) undrain() []string {
	if !n.is("DOWN") {
		return []string{"state=undrain"}
	}
	if _, former, _ := strings.Cut(n.reason, slurmFormerReason); isSlurmOutage(former) {
		return []string{"state=undrain", "reason=" + former}
	}
	return nil
}

// obstaclesToJobs describes the faults that drain a node, and the checks that only keep it drained. Unlike in Kubernetes, a fault that
// is not hardware closes the node too, because no job brings its fix.
func obstaclesToJobs(h api.Health) (faults, unverified []string) {
	for _, f := range h.Faults {
		if f.IsOpen() && f.Class.OfHardware() {
			faults = append(faults, f.Describe())
		}
	}
	for _, c := range h.Checks {
		description := c.Name + " (" + c.Reason + ")"
		switch {
		case c.DryRun:
		case c.Class == fettlev1alpha1.ClassNotHardware:
			faults = append(faults, description)
		case c.Verdict == string(health.Unknown), c.Class.StopsJobs():
			unverified = append(unverified, description)
		}
	}
	return faults, unverified
}
