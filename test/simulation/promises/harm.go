package promises

import (
	"cmp"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

const (
	// harmLimit is the number of harmed nodes that halts work. No cause of the simulation reaches 50 nodes, so all of them count.
	harmLimit = 3
	// lateTime is how long after a node's return its faults count against the work.
	lateTime = time.Hour
	// sameTime is how far apart the beginnings of a fault may be if they have one cause.
	sameTime = 10 * time.Minute
	// day is how long a node counts as touched by work, or as out of service after its deletion.
	day = 24 * time.Hour
)

// cause is what one halt stops. An urgent request for one node has the zero cause.
type cause struct{ nodeWright, version, rule, reason string }

func (w work) cause() cause {
	switch {
	case w.NodeWright != "":
		return cause{nodeWright: w.NodeWright, version: w.version}
	case w.policy != "":
		return cause{rule: w.fault}
	case w.urgent && !w.bulk:
		return cause{}
	}
	return cause{reason: w.reason}
}

// visit is work that has changed a sound machine.
type visit struct {
	work
	uid      types.UID
	returned time.Time
	// harm is the fault that the machine got, or has no name.
	harm onset
	// evident is when the harm became evident: the node failed, was deleted, or showed its late fault. It may be zero.
	evident time.Time
	// late is true if the node had returned, and lost if it was deleted.
	late, lost bool
	// record is the RecordAnnotation that its Maintenance had when that was last deleted.
	record string
}

// harmLog remembers the harm that surely counts. In doubt, a node is not harmed.
type harmLog struct {
	visits []*visit
	// resumed has the last resume of each NodeWright and of the requests with each reason.
	resumed map[cause]time.Time
}

func (l *harmLog) record(h *history, e event) {
	switch e := e.(type) {
	case Rebooted:
		l.visit(h, workKey{e.Source, e.Node})
	case Harmed:
		if v := l.visit(h, workKey{e.Source, e.Node}); v != nil && v.isHarmedBy(e.Fault) {
			v.harm = onset{e.Node, e.Fault, h.now().machines[e.Node].Faults[e.Fault]}
		}
	case succeeded:
		if v := l.find(e.work); v != nil {
			v.returned = time.Now()
		}
	case quarantined:
		if v := l.find(h.now().work[workKey{Source{Maintenance: e.Name}, e.Spec.NodeName}]); v != nil && v.harm.at.Before(h.horizon()) {
			v.noteFailure(h.now())
		}
	case nodeDeleted:
		for _, v := range l.visits {
			if v.uid == e.UID {
				v.noteDeletion(h)
			}
		}
	case written:
		l.noteWrite(e)
	case Tick:
		for _, v := range l.visits {
			if now := h.now().work[v.workKey]; v.NodeWright != "" && now.parked && now.started.Equal(v.started) {
				v.noteFailure(h.now())
			}
			v.findLateFault(h)
		}
	}
}

func (l *harmLog) noteWrite(e written) {
	l.visits = slices.DeleteFunc(l.visits, func(v *visit) bool { return v.losesRecord(e) })
	switch o := e.object.(type) {
	case nil: // a HostWork has the time of a node's return
		if lost, is := e.old.(*fettlev1alpha1.HostWork); is {
			l.visits = slices.DeleteFunc(l.visits, func(v *visit) bool {
				return v.NodeWright != "" && v.node == lost.Name && v.evident.IsZero()
			})
		}
	case *fettlev1alpha1.Operation:
		if o.Spec.Action == fettlev1alpha1.ActionResetBatches {
			l.resumed[cause{nodeWright: o.Spec.NodeWright}] = time.Now()
		}
	case *fettlev1alpha1.Maintenance:
		if !e.Controller && o.Annotations[fettlev1alpha1.ResumedAnnotation] != "" {
			l.resumed[cause{reason: o.Spec.Reason}] = time.Now()
		}
	}
}

// losesRecord reports whether the Maintenance of a deleted node is created again from a manifest or an older backup. No object
// has the harm then.
func (v *visit) losesRecord(e written) bool {
	m, is := cmp.Or(e.object, e.old).(*fettlev1alpha1.Maintenance)
	if !is || m.Name != v.Maintenance {
		return false
	}
	if e.object == nil {
		v.record = m.Annotations[fettlev1alpha1.RecordAnnotation]
	}
	return e.old == nil && v.lost && m.Annotations[fettlev1alpha1.RecordAnnotation] != v.record
}

func (l *harmLog) find(w work) *visit {
	for _, v := range l.visits {
		if v.workKey == w.workKey && v.started.Equal(w.started) && v.version == w.version {
			return v
		}
	}
	return nil
}

// visit returns the visit of open work, or nil if the node had other trouble or a cordon before.
func (l *harmLog) visit(h *history, key workKey) *visit {
	w := h.now().work[key]
	if v := l.find(w); v != nil || !w.open {
		return v
	}
	before := h.before(w)
	troubled := before.unavailable(w.node) || h.ranOtherVersion(w) || !h.foreignCordons[w.node].IsZero()
	for fault := range before.machines[w.node].Faults {
		troubled = troubled || fault != w.fault
	}
	if troubled {
		return nil
	}
	l.visits = append(l.visits, &visit{work: w, uid: h.now().node(w.node).UID})
	return l.visits[len(l.visits)-1]
}

// ranOtherVersion reports whether an earlier version has run under the admission of work. Its damage must not halt the fix.
func (h *history) ranOtherVersion(w work) bool {
	return h.ever(w.started, func(s *state) bool {
		earlier := s.work[w.workKey]
		return earlier.open && (earlier.committed || earlier.parked) && earlier.version != w.version
	})
}

// before returns the last state before the start of work.
func (h *history) before(w work) *state {
	return h.lastBefore(func(s *state) bool { return !s.at.Before(w.started) })
}

// isNew is false for a fault that the machine also had before the work, which leaves it no worse.
func (h *history) isNew(e Harmed) bool {
	w := h.now().work[workKey{e.Source, e.Node}]
	return !w.open || !h.before(w).machines[e.Node].Has(e.Fault)
}

// isHarmedBy is false for another form of the fault of an urgent repair.
func (v *visit) isHarmedBy(fault string) bool {
	return !v.urgent || fault != MissingGPU && ConditionOf(fault) != ConditionOf(v.fault)
}

func (v *visit) noteFailure(s *state) {
	if v.evident.IsZero() && s.stillHas(v.harm) {
		v.evident = time.Now()
	}
}

func (v *visit) noteDeletion(h *history) {
	before := h.states[len(h.states)-2]
	if !v.evident.IsZero() {
		v.lost = before.stillHas(v.harm)
		return
	}
	w := before.work[v.workKey]
	inWork := w.open && w.started.Equal(v.started) && !w.handedOver
	explained := h.ever(v.started, func(s *state) bool { return mayBeRemoved(s.node(v.node)) || s.work[v.workKey].open && s.suspended(w) })
	if inWork && !explained {
		v.evident = time.Now()
		v.lost = true
	}
}

// findLateFault looks only at the first fault since a node's return.
func (v *visit) findLateFault(h *history) {
	if v.urgent && !v.bulk || !v.evident.IsZero() || time.Since(v.returned) > day-lag {
		return
	}
	at := slices.IndexFunc(h.onsets, func(o onset) bool { return o.node == v.node && o.at.After(v.started) && isFatal(o.fault) })
	if at < 0 {
		return
	}
	o := h.onsets[at]
	inTime := o.at.After(v.returned.Add(time.Second)) && o.at.Before(v.returned.Add(lateTime-lag))
	shows := func(s *state) bool {
		n := s.node(v.node)
		inService := n.UID == v.uid && !n.Spec.Unschedulable && s.foreignWork(v.node) == "" && !s.ignored(v.node)
		isLastWork := s.work[v.workKey].started.Equal(v.started)
		return inService && isLastWork && s.stillHas(o) && IsReady(n) == (o.fault != Dead)
	}
	if inTime && h.lasted(lag+reconnectTime, shows) {
		v.harm = o
		v.late = true
		v.evident = time.Now()
	}
}

// counts reports whether the controller must count a visit as harm now.
func (l *harmLog) counts(h *history, v *visit) bool {
	s := h.now()
	resumed := l.resumed[cause{nodeWright: v.NodeWright, reason: v.cause().reason}]
	if v.policy != "" {
		resumed = h.repairs.lastResume
	}
	known := !v.evident.IsZero() && v.evident.Before(h.horizon())
	remains := v.lost || s.stillHas(v.harm) && !s.ignored(v.node)
	if !known || !remains || !v.started.After(resumed) || v.late && l.beganElsewhere(h, v) {
		return false
	}
	if v.NodeWright == "" {
		return s.maintenances[v.Maintenance] != nil
	}
	nw := s.nodeWrights[v.NodeWright]
	return nw != nil && (v.late || nw.Spec.DeploymentPolicy == "") // every DeploymentPolicy has a failureThreshold
}

// beganElsewhere reports whether a late fault may also have begun on a node that the work had not touched.
func (l *harmLog) beganElsewhere(h *history, v *visit) bool {
	return slices.ContainsFunc(h.onsets, func(o onset) bool {
		touched := func(other *visit) bool {
			return other.node == o.node && other.cause() == v.cause() && other.started.Before(o.at) && o.at.Sub(other.started) < day
		}
		return o.fault == v.harm.fault && o.at.Sub(v.harm.at).Abs() < sameTime+lag && !slices.ContainsFunc(l.visits, touched)
	})
}

// haltedForHarm returns whether planned work has harmed too many nodes. late says whether it takes late faults to reach the limit.
func haltedForHarm(late bool) func(*history, work) bool {
	return func(h *history, w work) bool {
		early := sets.New[types.UID]()
		all := sets.New[types.UID]()
		for _, v := range h.harm.visits {
			if v.cause() != w.cause() || !h.harm.counts(h, v) {
				continue
			}
			all.Insert(v.uid)
			if !v.late {
				early.Insert(v.uid)
			}
		}
		return all.Len() >= harmLimit && late == (early.Len() < harmLimit) && !h.mayRetry(w)
	}
}

func haltedForAnyHarm(h *history, w work) bool {
	return haltedForHarm(false)(h, w) || haltedForHarm(true)(h, w)
}

// mayRetry reports whether a rollout returns to a node that it has left unfinished, or is being deleted.
func (h *history) mayRetry(w work) bool {
	if w.NodeWright == "" {
		return false
	}
	for _, s := range slices.Backward(h.states) {
		if earlier, found := s.work[w.workKey]; found && !earlier.started.Equal(w.started) {
			return !earlier.succeeded || earlier.version == w.version
		}
	}
	return withdrawn(h, w.Source)
}

// harmedInARow reports whether an urgent rule has harmed too many nodes in a row.
func harmedInARow(h *history, w work) bool {
	var all []repair
	for _, r := range h.repairs.byName {
		if r.fault == w.fault && r.acted {
			all = append(all, r)
		}
	}
	slices.SortFunc(all, func(a, b repair) int { return cmp.Or(a.started.Compare(b.started), cmp.Compare(a.node, b.node)) })
	row := 0
	for _, r := range all {
		row++
		if v := h.harm.find(r.work); v == nil || !h.harm.counts(h, v) {
			row = 0
		}
		if row == harmLimit {
			return true
		}
	}
	return false
}
