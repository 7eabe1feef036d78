package status

import (
	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// repairProblems returns the problems of a policy. In dry run, no limit stops anything.
func repairProblems(o *fleet.Objects, p *fleet.RepairPolicy, hints advice.Hints) (problems []Problem) {
	subject := "repairpolicy/" + p.Name
	if p.State == repair.Invalid {
		problems = append(problems, Problem{Subject: subject, Reason: p.State, Message: p.Message, Command: advice.EditRepairPolicy(o, p.Name, hints)})
	}
	if p.Mode == fettlev1alpha1.RepairDryRun {
		return problems
	}
	if p.RuleHalt != "" {
		command := hints.Plugin("repairs", "resume", p.Name)
		problems = append(problems, Problem{Subject: subject, Reason: fettlev1alpha1.RepairPolicyRuleHalted, Message: p.RuleHalt, Command: command})
	}
	if p.SharedCause != "" {
		problems = append(problems, Problem{Subject: subject, Reason: fettlev1alpha1.RepairPolicySharedCause, Message: p.SharedCause, Command: hints.Plugin("hosts", "--by", "reason")})
	}
	if p.Storm != "" {
		storm := Problem{Subject: subject, Reason: fettlev1alpha1.RepairPolicyStorm, Message: p.Storm, Command: hints.Plugin("hosts", "--by", "reason")}
		storm.offerSilences(advice.StormSilences(o, p.Name, hints))
		problems = append(problems, storm)
	}
	return problems
}
