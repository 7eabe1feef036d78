package command

import (
	"strings"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/text"
)

// slurmReasonPrefix marks the drains that Fettle may change or end.
const slurmReasonPrefix = "fettle: "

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
	reason := between("\n   Reason=", "\n")
	if stamp := strings.LastIndex(reason, " ["); stamp >= 0 { // [USER@TIME]
		reason = reason[:stamp]
	}
	return slurmNode{name: between("NodeName=", " "), state: between("\n   State=", " "), reason: reason}
}

func (n slurmNode) isDrained() bool { return strings.Contains(n.state, "DRAIN") }

// belongsToOthers reports whether Slurm, an operator or another tool has taken the node out of service.
func (n slurmNode) belongsToOthers() bool {
	// DOWN also matches the states of power saving. The symbols are the short forms of the flags for a reboot.
	for _, part := range []string{"DOWN", "FAIL", "FUTURE", "INVAL", "REBOOT", "@", "^"} {
		if strings.Contains(n.state, part) {
			return true
		}
	}
	return n.isDrained() && !strings.HasPrefix(n.reason, slurmReasonPrefix)
}

// slurmUpdate returns the arguments for `scontrol update`, or nil if the node stays as it is.
func slurmUpdate(node slurmNode, s api.Status) []string {
	faults, unverified := obstaclesToJobs(s.Health)
	isCurrent := s.Health.Decided && s.Agent.Stalled == "" && !s.Agent.ShuttingDown
	const listed = 3
	switch {
	case node.belongsToOthers():
		return nil
	case len(faults) > 0:
		return node.drainFor(text.Some(faults, listed))
	case !node.isDrained(), !isCurrent:
		return nil
	case len(unverified) > 0:
		return node.drainFor("waiting for " + text.Some(unverified, listed))
	}
	return []string{"state=undrain"} // state=resume would also return a node that has just been set down
}

// drainFor returns nil for an unchanged reason, so that Slurm keeps the time of the drain.
func (n slurmNode) drainFor(cause string) []string {
	// scontrol drops a final double quote, and Slurm's tables separate their columns with a bar.
	cause = strings.ReplaceAll(strings.ReplaceAll(cause, `"`, "'"), "|", "/")
	reason := health.Normalise(slurmReasonPrefix + cause)
	if n.isDrained() && n.reason == reason {
		return nil
	}
	return []string{"state=drain", "reason=" + reason}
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
