package promises

import "time"

// cordonTime is how long a foreign cordon is a sign of work.
const cordonTime = time.Hour

// foreignCordons has the time at which someone else cordoned each node that Fettle did not have.
type foreignCordons map[string]time.Time

func (f foreignCordons) record(h *history, e event) {
	switch e := e.(type) {
	case cordonChanged:
		delete(f, e.node)
		mayBeOwn := h.possibly(func(s *state) bool {
			inUse := anyOf(s.work, func(w work) bool { return w.node == e.node && (w.open || w.ending) })
			return inUse || s.closedForRepair(e.node) || s.inQuarantine(e.node) || s != h.now() && s.node(e.node).Spec.Unschedulable
		})
		if !e.cordoned || e.Controller {
			return
		}
		h.cordonedByOthers.Insert(e.node)
		if !mayBeOwn {
			f[e.node] = time.Now()
		}
	case nodeDeleted:
		delete(f, e.Name)
	}
}

func (h *history) hasFreshCordon(node string) bool {
	since := h.foreignCordons[node]
	return since.Before(h.horizon()) && time.Since(since) < cordonTime-lag
}

func isFreshlyCordoned(h *history, w work) bool { return h.hasFreshCordon(w.node) }

// wasCordonedBeforeFault needs a controller that saw the cordon in time, because no other one dates it here.
func wasCordonedBeforeFault(h *history, w work) bool {
	since, cordoned := h.foreignCordons[w.node]
	began := h.now().machines[w.node].Faults[w.fault]
	return cordoned && began.Sub(since) > lag && !h.ever(since.Add(-reconnectTime), func(s *state) bool { return s.Outage && s.at.Before(began) })
}

// mayFollowCordon reports whether someone else may have cordoned a node before a fault began. It then counts towards no storm or incident.
func (h *history) mayFollowCordon(o onset) bool {
	cordonedThen := func(s *state) bool { return s.at.Before(o.at.Add(lag)) && s.hasForeignCordon(o.node) }
	since, stands := h.foreignCordons[o.node] // also under a later quarantine
	return stands && since.Before(o.at) || h.cordonedByOthers.Has(o.node) && h.ever(o.at, cordonedThen)
}

func awaitsReplacement(h *history, w work) bool {
	return h.surely(func(s *state) bool { return hasNotice(s.node(w.node)) })
}

// peerIsFreshlyCordoned reports whether work takes a Ready member of the control plane while another one has a fresh cordon.
func peerIsFreshlyCordoned(h *history, w work) bool {
	for other := range h.foreignCordons {
		if other != w.node && h.now().inControlPlane(other) && h.hasFreshCordon(other) {
			return h.surely(func(s *state) bool { return s.inControlPlane(w.node) && IsReady(s.node(w.node)) })
		}
	}
	return false
}
