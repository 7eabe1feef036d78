package status

import (
	"cmp"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// addDrivers adds a problem for a driver whose upgrades a taint has stalled, and a warning if one can, or if it can keep a
// DRA driver off a node. An operator can have a DaemonSet for each kernel, so those with the same fix share an entry.
func addDrivers(o *fleet.Objects, s *Status, hints advice.Hints) {
	var stalled, atRisk []Problem
	for op, d := range o.Drivers() {
		gap := advice.TolerationGapOf(o, d, o.Nodes)
		p := Problem{Subject: "daemonset/" + d.Name, Fix: gap.Fix}
		p.Reason, p.Message = gap.Describe(op)
		if gap.StallsUpgrades() {
			p.Command = hints.Plugin("why", gap.Tainted[0])
			stalled = append(stalled, p)
		} else if len(gap.Possible) > 0 {
			atRisk = append(atRisk, p)
		}
	}
	for i := range o.OtherDaemonSets {
		d := &o.OtherDaemonSets[i]
		if !fleet.IsDRAPlugin(d) {
			continue
		}
		if gap := advice.TolerationGapOf(o, d, o.Nodes); len(gap.Possible) > 0 {
			atRisk = append(atRisk, Problem{Subject: "daemonset/" + d.Name, Reason: advice.ReasonTaintNotTolerated, Fix: gap.Fix,
				Message: "an upgrade of the DRA driver removes it from tainted nodes, where pods with claims then cannot end; it does not tolerate " + strings.Join(gap.Possible, ", "),
			})
		}
	}
	shown := map[advice.Action]bool{}
	repeats := func(p Problem) bool {
		repeated := shown[p.Fix]
		shown[p.Fix] = true
		return repeated
	}
	s.Problems = append(s.Problems, slices.DeleteFunc(stalled, repeats)...)
	s.Warnings = append(s.Warnings, slices.DeleteFunc(atRisk, repeats)...)
}

// movedPartWarnings returns an entry for each part in the fleet that has failed on another node.
func movedPartWarnings(o *fleet.Objects, hints advice.Hints) (warnings []Problem) {
	failures := fleet.FailuresIn(o.Maintenances)
	if len(failures) == 0 {
		return nil
	}
	for i := range o.Hosts {
		host := &o.Hosts[i]
		for _, move := range parts.Moved(host.Name, host.Status.Hardware, failures) {
			p := aboutNodes([]string{host.Name}, maintenance.EventFailedPart, hints)
			p.Message = move.String()
			warnings = append(warnings, p)
		}
	}
	slices.SortStableFunc(warnings, func(a, b Problem) int { return slices.Compare(a.Nodes, b.Nodes) })
	return warnings
}

// lastingShortage is when status lists a shortage of GPUs. An open repair does not hide it, because a busy node may never become idle.
const lastingShortage = 15 * time.Minute

// stoppedComputeDomains returns the check that misses the driver for ComputeDomains, or nil. The agent cannot see that it was uninstalled.
func stoppedComputeDomains(o *fleet.Objects, h faults.Health) *fettlev1alpha1.HostCheck {
	at := slices.IndexFunc(h.Checks, func(c fettlev1alpha1.HostCheck) bool { return c.Reason == fleet.ComputeDomainDown })
	runsIt := func(d appsv1.DaemonSet) bool { return fleet.HasContainer(&d, fleet.ComputeDomainContainer) }
	if at < 0 || !h.Reporting || !o.OtherDaemonSetsForbidden && !slices.ContainsFunc(o.OtherDaemonSets, runsIt) {
		return nil
	}
	return &h.Checks[at]
}

// shortages returns one problem for each reason for which nodes in service have long offered too few GPUs.
func shortages(o *fleet.Objects, nodes []fleet.Node, hints advice.Hints) (problems []Problem) {
	byName := fleet.Index(o.Nodes)
	hosts := fleet.Index(o.Hosts)
	var short []fleet.Node
	for i := range nodes {
		name := nodes[i].Name
		health := faults.Of(byName[name], hosts[name])
		c := cmp.Or(fleet.ShortageOf(health), stoppedComputeDomains(o, health))
		if c != nil && nodes[i].InService() && o.Now.Sub(c.Since.Time) >= lastingShortage {
			short = append(short, fleet.Node{Name: name, Verdict: fleet.Degraded, Source: c.Check, Reason: c.Reason, Message: c.Message, Since: c.Since.Time})
		}
	}
	for _, c := range fleet.GroupByReason(short) {
		p := aboutNodes(c.Nodes, c.Reason, hints)
		p.Since = c.Since
		p.Message = "pods cannot get all GPUs until the device plugin or DRA driver starts again" + fleet.Detail(c.Message)
		if c.Reason == fleet.ComputeDomainDown {
			p.Message = "pods with a ComputeDomain can neither start nor end" + fleet.Detail(c.Message)
		}
		problems = append(problems, p)
	}
	return problems
}

// addSilences adds the active silences, and warns of those that cannot work.
func addSilences(o *fleet.Objects, status *Status, hints advice.Hints) {
	for _, s := range o.MatchSilences(o.Silences) {
		subject := "silence/" + s.Name
		switch {
		case s.Expired:
			continue
		case s.Invalid != "":
			status.Problems = append(status.Problems, Problem{Subject: subject, Reason: "Invalid", Message: "spec.nodeSelector: " + s.Invalid, Command: hints.Kubectl("edit", "silences.fettle.dev", s.Name)})
			continue
		}
		status.Silences = append(status.Silences, s)
	}
}
