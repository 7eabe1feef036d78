package history

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/spread"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

// episode is one fault, request, interruption by a rollout or external cordon.
type episode struct {
	node string
	capacity.Why
	began, ended time.Time
	// out is when the node left service. It is zero if it did not, or if that is unknown.
	out time.Time
	// logged is true if the episode is from the Node's log, which is exact.
	logged bool
	// lasts is true if the node is out of service now, even if out is unknown.
	lasts bool
	// shares are the episode's parts of the node's time out of service in the period. gpus is the number of the node's GPUs.
	shares []span
	gpus   int
	// repeats is how often the agent has seen the fault earlier in the period. count is 1 plus those of them that have no episode.
	repeats, count int
	// first is when the first of the repeats began.
	first time.Time
	// parts are the faulty parts. isEcho is true for a fault that only reports the failure of an earlier episode again.
	parts  []faultyPart
	isEcho bool
	// silenced is true if a silence has ended the fault, or that of one of its parts.
	silenced bool
	// work names the NodeWright of a rollout. harmed is when that broke the node, or zero.
	work   string
	harmed time.Time
}

// span is a time in Unix seconds.
type span struct{ from, to int64 }

// isFalseAlarm reports whether a person has overruled a fault. Its time is lost, but the node has not failed.
func (e *episode) isFalseAlarm() bool { return e.silenced && len(e.parts) == 0 }

// class returns the class of a fault's reason.
func (e *episode) class() fettlev1alpha1.FaultClass { return builtin.Reason(e.Reason).Class }

func (e *episode) seconds() (sum int64) {
	for _, s := range e.shares {
		sum += s.to - s.from
	}
	return sum
}

// episodes returns what has happened since a time. Several objects can describe one episode, but it appears once, and so does each second.
func episodes(o *fleet.Objects, from time.Time) (all []episode) {
	byNode := map[string][]episode{}
	history := fleet.History(o.Maintenances)
	for _, e := range slices.Concat(loggedEpisodes(o), maintenanceEpisodes(o), rolloutEpisodes(o), currentEpisodes(o), recordedEpisodes(o, from)) {
		byNode[e.node] = append(byNode[e.node], asRollout(e, history[e.node]))
	}
	nodes := fleet.Index(o.Nodes)
	hosts := fleet.Index(o.Hosts)
	coverage := coverage(o)
	for name, episodes := range byNode {
		shareTime(episodes, from.Unix(), loggedFrom(o, nodes[name], coverage), o.Now.Unix())
		byNode[name] = joinRepeated(episodes)
	}
	blameRollouts(byNode)
	for _, name := range slices.Sorted(maps.Keys(byNode)) {
		gpus := gpusOf(o, nodes[name], hosts[name], history[name])
		inPeriod := slices.DeleteFunc(joinRepeated(byNode[name]), func(e episode) bool { return !e.ended.After(from) })
		for _, e := range markEchoes(countUnlisted(inPeriod)) {
			e.gpus = gpus
			all = append(all, e)
		}
	}
	return all
}

// gpusOf returns how many GPUs an outage costs. node and host may be nil.
func gpusOf(o *fleet.Objects, node *corev1.Node, host *fettlev1alpha1.Host, history []*fettlev1alpha1.Maintenance) (count int) {
	if node != nil {
		return capacity.Node{Node: node, Log: capacity.ReadLog(node, o.Now)}.GPUs(capacity.InstalledGPUs(&fleet.HostOf(node, host).Status), 0)
	}
	isOther := func(p fettlev1alpha1.Part) bool { return p.Kind != fettlev1alpha1.PartGPU }
	for _, m := range history {
		if e := m.Status.Evidence; e != nil {
			count = max(count, len(slices.DeleteFunc(slices.Concat(e.FaultyParts, e.OtherParts), isOther)))
		}
	}
	return count
}

// loggedFrom returns the Unix time from which the log of a node, which may be nil, is the only source of times.
func loggedFrom(o *fleet.Objects, node *corev1.Node, coverage capacity.Coverage) int64 {
	if node == nil {
		return o.Now.Unix()
	}
	log := capacity.ReadLog(node, o.Now)
	switch {
	case len(log.Entries) == 0:
		return o.Now.Unix()
	case coverage.From.IsZero():
		return log.Entries[0].From
	}
	return min(log.Entries[0].From, max(coverage.From.Unix(), log.LostUntil, node.CreationTimestamp.Unix()))
}

// shareTime sets the shares of one node's episodes. Where they overlap, the earlier one gets the time.
func shareTime(episodes []episode, from, loggedFrom, until int64) {
	slices.SortStableFunc(episodes, func(a, b episode) int { return a.out.Compare(b.out) })
	for i := range episodes {
		e := &episodes[i]
		start := max(e.out.Unix(), from)
		end := min(e.ended.Unix(), until)
		if !e.logged {
			end = min(end, loggedFrom)
		}
		if !e.out.IsZero() && end > start {
			e.shares = []span{{start, end}}
			from = end
		}
	}
}

// joinRepeated joins the episodes of one node that have the same reason at the same time.
func joinRepeated(episodes []episode) (joined []episode) {
	slices.SortStableFunc(episodes, func(a, b episode) int { return a.began.Compare(b.began) })
	latest := map[capacity.Why]int{}
	for _, e := range episodes {
		at, found := latest[e.Why]
		if !found || e.began.After(joined[at].ended) {
			latest[e.Why] = len(joined)
			joined = append(joined, e)
			continue
		}
		joined[at].absorb(&e)
	}
	return joined
}

// absorb adds an episode that has begun during e.
func (e *episode) absorb(other *episode) {
	e.shares = slices.Concat(e.shares, other.shares)
	e.parts = slices.Concat(e.parts, other.parts)
	e.lasts = e.lasts || other.lasts
	e.silenced = e.silenced || other.silenced
	e.ended = Later(e.ended, other.ended)
	e.harmed = Later(e.harmed, other.harmed)
	if other.repeats > e.repeats {
		e.repeats = other.repeats
		e.first = other.first
	}
	if e.work == "" || other.logged && other.work != "" { // only the log has the version that failed
		e.work = other.work
	}
}

// markEchoes sets isEcho in the sorted episodes of one node, because several checks usually report one failure.
func markEchoes(episodes []episode) []episode {
	var failure *episode
	for i := range episodes {
		e := &episodes[i]
		if e.Cause != capacity.Fault || e.isFalseAlarm() {
			continue
		}
		e.isEcho = failure != nil && !e.began.After(failure.ended) && e.began.Sub(failure.began) <= spread.SameTime
		if !e.isEcho {
			failure = e
		}
	}
	return episodes
}

// countUnlisted sets count in the sorted episodes of one node.
func countUnlisted(episodes []episode) []episode {
	earlier := map[capacity.Why]int{}
	for i := range episodes {
		e := &episodes[i]
		e.count = 1 + max(e.repeats-earlier[e.Why], 0)
		earlier[e.Why] += e.count
	}
	return episodes
}

// recordedEpisodes returns the faults in the agents' records that stop jobs or are failures of parts. Repeats have no times, so they
// count only if all of them began since from.
func recordedEpisodes(o *fleet.Objects, from time.Time) (all []episode) {
	hosts := fleet.Index(o.Hosts)
	for i := range o.Nodes {
		node := &o.Nodes[i]
		host := fleet.HostOf(node, hosts[node.Name])
		for _, f := range host.Status.Faults {
			e := episode{node: node.Name, Cause: capacity.Fault, Reason: f.Reason, began: f.Start.Time, ended: cmp.Or(fleet.TimeOf(f.End), o.Now)}
			if !fleet.TimeOf(f.FirstStart).Before(from) {
				e.repeats = int(f.Repeats)
				e.first = fleet.TimeOf(f.FirstStart)
			}
			if f.Class.StopsJobs() || isPartFailure(f.Class) {
				e.parts = recordedPart(host, f, e.repeats)
				e.silenced = f.EndedBy == fettlev1alpha1.FaultSilenced
				all = append(all, e)
			}
		}
	}
	return all
}

func loggedEpisodes(o *fleet.Objects) (all []episode) {
	for i := range o.Nodes {
		for _, out := range outagesOf(o, &o.Nodes[i]) {
			all = append(all, episode{node: o.Nodes[i].Name, Why: out.Why, began: out.Started, out: out.Started, ended: cmp.Or(out.Ended, o.Now), logged: true, work: out.Work})
		}
	}
	return all
}

// Outage is a time in which a node took no new pods.
type Outage struct {
	capacity.Why
	Started time.Time `json:"started"`
	// Ended is absent while the outage lasts.
	Ended time.Time `json:"ended,omitzero"`
	// Work names the NodeWright whose work has failed, if that is recorded.
	Work string `json:"work,omitempty"`
}

// outagesOf returns the log of a node. An outage whose end the controller has not recorded ends when that last ran.
func outagesOf(o *fleet.Objects, node *corev1.Node) (all []Outage) {
	for _, e := range capacity.ReadLog(node, o.Now).Entries {
		if e.To == 0 && capacity.TakesPods(node, o.ProblemTaints(node)) {
			e.To = max(e.From, coverage(o).Until.Unix())
		}
		out := Outage{Why: e.Why, Started: time.Unix(e.From, 0).UTC(), Work: e.Work}
		if e.To != 0 {
			out.Ended = time.Unix(e.To, 0).UTC()
		}
		all = append(all, out)
	}
	return all
}

func maintenanceEpisodes(o *fleet.Objects) (all []episode) {
	for i := range o.Maintenances {
		m, _ := maintenance.WithIdentity(&o.Maintenances[i])
		e := episode{node: m.Spec.NodeName, Why: capacity.OfMaintenance(m), out: CordonTime(m), ended: o.Now}
		e.began = e.out
		if !fleet.IsOpen(m) {
			e.ended = cmp.Or(m.Status.ReleaseTime, m.Status.EndTime).Time
		}
		if m.Spec.Repair != nil {
			e.began = m.CreationTimestamp.Time
			e.parts = savedParts(m)
			e.silenced = m.Status.ReleaseReason == fettlev1alpha1.ReleasedSilenced
			if fault := maintenance.FaultOf(m); fault != nil && !fault.Since.IsZero() && fault.Since.Time.Before(e.began) {
				e.began = fault.Since.Time
			}
		}
		if m.Spec.Repair != nil || !e.out.IsZero() {
			all = append(all, e)
		}
	}
	return all
}

// CordonTime returns when a Maintenance cordoned its node, or zero if it did not.
func CordonTime(m *fettlev1alpha1.Maintenance) time.Time {
	if closed := m.Status.CloseTime; closed != nil {
		return closed.Time
	}
	for _, a := range m.Status.Attempts {
		if maintenance.StepCordons(a.Action) {
			return cmp.Or(a.StartTime.Time, fleet.TimeOf(m.Status.StartTime))
		}
	}
	if m.Status.Phase == fettlev1alpha1.MaintenanceQuarantined {
		return fleet.TimeOf(m.Status.EndTime)
	}
	return time.Time{}
}

// rolloutEpisodes have no time out of service, because a HostWork does not record when its node was cordoned.
func rolloutEpisodes(o *fleet.Objects) (all []episode) {
	for i := range o.HostWorks {
		for _, in := range interruptions(o, &o.HostWorks[i]) {
			e := episode{node: o.HostWorks[i].Name, Why: capacity.Updating, began: in.Started, ended: in.Ended, work: in.NodeWright}
			if in.Open {
				e.ended = o.Now
			}
			all = append(all, e)
		}
	}
	return all
}

// failedEpisode lasts from the admission to the failure. It explains the faults of a node that stays in service. work may be nil.
func failedEpisode(o *fleet.Objects, node *corev1.Node, work *fettlev1alpha1.HostWork, finding *fleet.Node) episode {
	e := episode{node: node.Name, Why: capacity.RolloutFailed, ended: cmp.Or(finding.Since, o.Now), work: strings.TrimPrefix(finding.Source, "nodewright/")}
	e.began = e.ended
	e.harmed = e.ended
	if started := o.RolloutWork(node, work).Started; !started.IsZero() && started.Before(e.ended) {
		e.began = started
	}
	return e
}

// currentEpisodes returns the outages that nodes have now, and the faults that neither an outage nor a repair covers.
func currentEpisodes(o *fleet.Objects) (all []episode) {
	history := fleet.History(o.Maintenances)
	nodes := fleet.Index(o.Nodes)
	works := fleet.Index(o.HostWorks)
	rules := o.CompileRules()
	summaries := o.Summarize()
	for i := range summaries {
		n := &summaries[i]
		node := nodes[n.Name]
		log := capacity.ReadLog(node, o.Now)
		why := capacity.Node{Node: node, Rules: rules, Maintenances: history[n.Name], Log: log}.Why(o.Now)
		if why.Cause == capacity.Startup {
			continue
		}
		if !n.TakesPods {
			e := episode{node: n.Name, Why: cmp.Or(log.Current(), why), out: capacity.KnownSince(node, o.ProblemTaints(node), o.Now), ended: o.Now}
			e.began = e.out
			e.lasts = true
			all = append(all, e)
		}
		inRepair := slices.ContainsFunc(history[n.Name], func(m *fettlev1alpha1.Maintenance) bool { return m.Spec.Repair != nil && fleet.IsOpen(m) })
		isCovered := inRepair || why.Cause == capacity.Fault
		if work := o.WorkFinding(node); work.Verdict == fleet.Failed {
			all = append(all, failedEpisode(o, node, works[n.Name], &work))
		}
		if !isCovered && n.IsFaulty() {
			fault := capacity.Why{Cause: capacity.Fault, Reason: cmp.Or(n.Reason, n.Verdict.Label())}
			all = append(all, episode{node: n.Name, Why: fault, began: n.Since, ended: o.Now})
		}
	}
	return all
}
