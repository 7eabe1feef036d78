package reasons

import (
	"strings"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/text"
)

// Remedy is advice that a step of a Maintenance can also follow.
type Remedy struct {
	Step fettlev1alpha1.StepAction `json:"step"`
	Text string                    `json:"text"`
}

// Restart returns the advice to start or restart a systemd unit.
func Restart(advice string) Remedy { return Remedy{fettlev1alpha1.StepRestartUnits, advice} }

// Reset returns the advice to reset a device, which a repair does with a package.
func Reset(advice string) Remedy { return Remedy{fettlev1alpha1.StepRunPackage, advice} }

// Reboot returns the advice to reboot or power-cycle the host.
func Reboot(advice string) Remedy { return Remedy{fettlev1alpha1.StepReboot, advice} }

// Program is one of Fettle's binaries, as a user calls it.
type Program string

// The programs of a Command.
const (
	Agent  Program = "nodeagent"
	Plugin Program = "kubectl fettle"
)

// CheckArg in the arguments of a Command stands for the name of the check.
const CheckArg = "CHECK"

// Command is a command of Fettle. The plugin prints it in the form that reaches the user's cluster and node.
type Command struct {
	// When is a clause that ", run" can follow, such as "if this is intended" or "to list all errors".
	When    string  `json:"when"`
	Program Program `json:"program"`
	// Args are separated by spaces.
	Args string `json:"args"`
}

// Run returns a command of the program.
func (p Program) Run(when, args string) Command { return Command{when, p, args} }

// FindSilence leads to the commands that overrule a false alarm on many nodes. Only the plugin reads the parts and kinds of all hosts.
var FindSilence = Plugin.Run("to see how to silence a false alarm", "status")

// For returns the command for one check.
func (c Command) For(check string) Command {
	c.Args = strings.ReplaceAll(c.Args, CheckArg, check)
	return c
}

// String returns the command as a clause of a message, or "" for the zero value.
func (c Command) String() string { return c.quoted("") }

func (c Command) quoted(quote string) string {
	if c == (Command{}) {
		return ""
	}
	return c.When + ", " + commandMarker + quote + string(c.Program) + " " + c.Args + quote
}

// Fix returns the remedy and the action in Markdown.
func (r Reason) Fix() string {
	return text.Join("; if the fault stays or returns, ", r.Remedy.Text, r.Action)
}

// Advice returns all advice in Markdown, in the order in which to follow it.
func (r Reason) Advice() string {
	return text.Join("; ", r.Diagnosis, r.Fix(), r.Command.quoted("`"))
}
