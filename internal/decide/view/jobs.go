package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/drains"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// ActivePods is the field selector for pods that are bound to a node and have not terminated.
const ActivePods = "spec.nodeName!=,status.phase!=Succeeded,status.phase!=Failed"

// Jobs has the running pods that are protected.
type Jobs struct {
	// ByNode has their sorted names, as NAMESPACE/NAME.
	ByNode map[string][]string
	// GraceEnds has, for the nodes on which all of them are terminating, the end of the last grace period.
	GraceEnds map[string]time.Time
	// problem describes an invalid selector.
	problem string
	// named has the results of the user's selectors if ByNode also has unnamed jobs, and is otherwise nil.
	named []Jobs
	// Unknown is true if the pods have not been listed. Overdue is true if that has lasted too long to delay work for its order.
	Unknown, Overdue bool
}

// Wait returns the reason for work to wait for the jobs of a node, or the zero Wait.
func (j Jobs) Wait(node string) planner.Wait {
	const shown = 3
	names := j.ByNode[node]
	detail := strings.Join(names[:min(len(names), shown)], ", ")
	switch {
	case j.problem != "":
		detail = j.problem
	case j.Unknown:
		detail = "the controller has not listed them yet"
	case len(names) == 0:
		return planner.Wait{}
	case len(names) > shown:
		detail += fmt.Sprintf(", %d more", len(names)-shown)
	}
	isNamed := slices.ContainsFunc(j.named, func(named Jobs) bool { return len(named.ByNode[node]) > 0 })
	if j.named != nil && !isNamed && !j.Unknown {
		detail += " (" + eviction.NoSelectorMessage + ")"
	}
	return planner.Wait{Reason: planner.NonInterruptPodsRunning, Detail: detail}
}

// JobsOf returns the pods that a drain would wait for.
func (c *Cluster) JobsOf(rules drains.Rules) Jobs {
	if problem := rules.Problem(); problem != "" {
		return Jobs{Unknown: true, problem: problem}
	}
	if c.Jobs == nil || !rules.Protects() {
		return Jobs{}
	}
	var each []Jobs
	for _, selector := range rules.ProtectedPods {
		each = append(each, c.Jobs(selector))
	}
	jobs := MergeJobs(each)
	if last := len(each) - 1; eviction.SelectsUnnamed(rules.ProtectedPods[last]) {
		jobs.named = each[:last]
	}
	return jobs
}

// MergeJobs returns the pods that any of several selectors protects. It does not change its input.
func MergeJobs(each []Jobs) Jobs {
	if len(each) == 1 {
		return each[0]
	}
	all := Jobs{ByNode: map[string][]string{}, GraceEnds: map[string]time.Time{}}
	running := map[string]bool{}
	for _, jobs := range each {
		all.Unknown = all.Unknown || jobs.Unknown
		all.Overdue = all.Overdue || jobs.Overdue
		for node, names := range jobs.ByNode {
			all.ByNode[node] = append(all.ByNode[node], names...)
			switch ends, terminating := jobs.GraceEnds[node]; {
			case !terminating:
				running[node] = true
			case ends.After(all.GraceEnds[node]):
				all.GraceEnds[node] = ends
			}
		}
	}
	for node, names := range all.ByNode {
		slices.Sort(names)
		all.ByNode[node] = slices.Compact(names)
		if running[node] || all.Unknown {
			delete(all.GraceEnds, node)
		}
	}
	return all
}

// isBusy reports whether a node has jobs, and adds it to JobsMatter.
func (c *Cluster) isBusy(jobs Jobs, node string) bool {
	if c.JobsMatter == nil {
		c.JobsMatter = map[string]bool{}
	}
	c.JobsMatter[node] = true
	return len(jobs.ByNode[node]) > 0
}

// addJobs marks the busy members of a rollout that still has nodes to drain.
func (c *Cluster) addJobs(w *NodeWright, r *planner.Rollout) {
	jobsMatter := func(m planner.Member) bool {
		return m.State == planner.Idle || c.hasRacks() && m.State == planner.Working && !m.Drained
	}
	if !w.Disruptive || w.Invalid || !slices.ContainsFunc(r.Members, jobsMatter) {
		return
	}
	jobs := c.JobsOf(w.Rules)
	r.PodsUnknown = jobs.Unknown && !jobs.Overdue
	for i := range r.Members {
		m := &r.Members[i]
		m.Busy = m.State != planner.Complete && c.isBusy(jobs, c.Nodes[m.Node].Name)
	}
	if c.hasRacks() {
		c.shareJobs(r)
	}
}

// orderRequests adds what decides the order of the waiting requests, which state.AddRequests has added to the fleet. A request for
// a busy node waits until it is minAge old, so that those for idle nodes that were made with it can go first.
func (c *Cluster) orderRequests(f *planner.Fleet, state repair.Fleet, requests []repair.Request, minAge time.Duration) {
	started := lastStarts(f, state)
	jobsOf := c.cachedJobs()
	for i := range requests {
		m := requests[i].Maintenance
		r := &f.Requests[i]
		if at := started[f.Nodes[r.Node].Domain]; at.After(r.Created.Add(-repair.CreationSpread)) {
			r.DomainStarted = at
		}
		c.addTurns(r, m)
		if r.Active {
			continue
		}
		rules, mustEnd := c.jobsBefore(&requests[i], r)
		jobs := jobsOf(rules)
		if sound, waits := c.soundJobs(&requests[i], r, state.Nodes[r.Node].Health, jobsOf); waits {
			jobs = sound
			mustEnd = true
		}
		r.WhenIdle = maintenance.AwaitsIdleNode(m, c.Now)
		busy := c.isBusy(jobs, m.Spec.NodeName)
		if c.passesStuckPods(m, state.Nodes[r.Node].Health, jobs) {
			continue
		}
		if at, silent := state.Nodes[r.Node].DeadAt(); silent && !c.before(at) { // its jobs cannot finish
			continue
		}
		r.Busy = busy
		unordered := jobs.Unknown && !jobs.Overdue || r.Busy && c.before(r.Created.Add(minAge))
		switch keeps := requests[i].Permit.KeepsJobs; {
		case r.Busy && keeps != planner.Wait{}:
			keeps.Detail += "; waiting for " + jobs.Wait(m.Spec.NodeName).Detail + hangHint(m, keeps.Reason)
			r.Wait = cmp.Or(r.Wait, keeps)
		case mustEnd || unordered:
			r.Wait = cmp.Or(r.Wait, jobs.Wait(m.Spec.NodeName))
		}
	}
	if c.hasRacks() {
		c.groupRequests(f, state, requests, minAge, jobsOf)
	}
}

// passesStuckPods reports whether all jobs on the node of a Maintenance are pods that only its reboot can end.
func (c *Cluster) passesStuckPods(m *fettlev1alpha1.Maintenance, h faults.Health, jobs Jobs) bool {
	at, passes := maintenance.PassesStuckPodsAt(m, h, jobs.GraceEnds[m.Spec.NodeName])
	return passes && !c.before(at)
}

// soundJobs returns the jobs on the node of a repair that its faults have not broken. waits is false if it need not wait for any.
func (c *Cluster) soundJobs(request *repair.Request, r *planner.Request, h faults.Health, jobsOf func(drains.Rules) Jobs) (_ Jobs, waits bool) {
	m := request.Maintenance
	reach := repair.ReachOf(m, h, c.Now)
	if !reach.Limited || r.OnlyQuarantines || !maintenance.StartsWithDrain(m) {
		return Jobs{}, false
	}
	c.before(reach.Changes)
	all := jobsOf(drains.RulesFor(c.Snapshot.Protected, m, true))
	node := m.Spec.NodeName
	sound := reach.Spared(all.ByNode[node])
	waits = c.isBusy(all, node) && len(sound) > 0 || all.Unknown
	all.ByNode = map[string][]string{node: sound}
	return all, waits
}

// hangHint returns the command that evicts the jobs which a repair keeps, as the end of a message.
func hangHint(m *fettlev1alpha1.Maintenance, keeps planner.Reason) string {
	if keeps == planner.SharedCause {
		return reasons.Plugin.Run("if a job hangs", "repairs resume "+m.Spec.Repair.Policy).Clause()
	}
	return "; if a job hangs, run: kubectl drain --ignore-daemonsets --delete-emptydir-data --force " + m.Spec.NodeName
}

// cachedJobs returns a JobsOf that reads each selector once.
func (c *Cluster) cachedJobs() func(drains.Rules) Jobs {
	bySelector := map[string]Jobs{}
	return func(rules drains.Rules) Jobs {
		key := fmt.Sprint(eviction.Key(rules.ProtectedPods...), rules.Invalid)
		if _, known := bySelector[key]; !known {
			bySelector[key] = c.JobsOf(rules)
		}
		return bySelector[key]
	}
}

// jobsBefore returns the rules for the pods that make the node of a waiting request busy. mustEnd is true if it is not admitted while
// they run, and false if they only decide the order.
func (c *Cluster) jobsBefore(request *repair.Request, r *planner.Request) (_ drains.Rules, mustEnd bool) {
	m := request.Maintenance
	drainsFirst := maintenance.StartsWithDrain(m)
	keeps := request.Permit.KeepsJobs.Reason
	switch rules := drains.RulesAt(c.Snapshot.Protected, m, keeps != "", c.Now); {
	case maintenance.AwaitsIdleNode(m, c.Now):
		return rules, true
	case r.OnlyQuarantines, !drainsFirst && keeps == planner.TooManyOutOfService:
	case keeps != "", r.Kind == planner.UrgentRepair && drainsFirst && rules.Protects():
		return rules, true
	case request.IdleFirst:
		return drains.RulesFor(c.Snapshot.Protected, m, true), false
	case !r.Kind.Urgent() && drainsFirst, m.Spec.EvictAfter != nil && drainsFirst:
		return rules, false
	}
	return drains.Rules{}, false
}

// lastStarts returns when a Planned Maintenance last started in each domain.
func lastStarts(f *planner.Fleet, state repair.Fleet) map[string]time.Time {
	started := map[string]time.Time{}
	for i := range f.Nodes {
		n := &f.Nodes[i]
		for _, m := range state.History[n.Name] {
			if at := m.Status.StartTime; at != nil && !maintenance.IsUrgent(m) && at.After(started[n.Domain]) {
				started[n.Domain] = at.Time
			}
		}
	}
	return started
}

// PlannedNodes returns the nodes that need the condition MaintenancePlanned: the busy ones on which work waits. A node keeps it
// until it is drained, so that it does not get the next job, and so that the condition does not flap while its pods are listed.
// requests has the Maintenances in the order of f.Requests. wasPlanned reports whether the previous pass chose a node, which
// the cache may not show yet.
func (c *Cluster) PlannedNodes(f *planner.Fleet, requests []repair.Request, wasPlanned func(*corev1.Node) bool) map[string]bool {
	planned := map[string]bool{}
	add := func(node int, busy bool) {
		if n := c.Nodes[node]; busy || wasPlanned(n) || nodemeta.IsPlanned(n) {
			planned[n.Name] = true
		}
	}
	for i := range f.Nodes {
		if state := f.Nodes[i].Parking.State; state != planner.NotParked {
			add(i, state == planner.ParkedForPods)
		}
	}
	for i := range requests {
		m := requests[i].Maintenance
		started := m.Finished() || maintenance.IsDrained(m) || maintenance.Acted(m)
		if r := &f.Requests[i]; !r.Active || !started {
			add(r.Node, r.Busy)
		}
	}
	for i := range f.Rollouts {
		r := &f.Rollouts[i]
		if !r.Disrupts || r.Paused || r.Disabled || r.Halt != "" {
			continue
		}
		for _, m := range r.Members {
			queued := m.State == planner.Idle && !m.Skipped() && !r.Compartments[m.Compartment].Batches.Stopped
			admitted := m.State == planner.Working && !m.Drained
			if (queued || admitted) && !f.Nodes[m.Node].Ignored {
				add(m.Node, m.Busy && !m.Unknown)
			}
		}
	}
	return planned
}
