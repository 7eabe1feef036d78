package promises

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

// candidate is work that would go on if no protection stood against it. In doubt, work is no candidate.
type candidate struct {
	work
	awaits moment
}

type candidateKey struct {
	workKey
	fault  string
	awaits moment
}

func (c candidate) key() candidateKey { return candidateKey{c.workKey, c.fault, c.awaits} }

func candidates(h *history) (all []candidate) {
	s := h.now()
	for node := range s.nodes {
		if !h.canStartWork(node) {
			continue
		}
		for _, w := range slices.Concat(s.wantedRequests(node), h.wantedRepairs(node), s.wantedRollouts(node)) {
			w.node = node
			w.started = time.Now()
			w.steps = true
			w.disruptive = true
			all = append(all, candidate{w, admission})
		}
	}
	for _, w := range s.work {
		if s.isDone(w) {
			all = append(all, candidate{w, success})
		}
	}
	return all
}

// canStartWork reports whether a node is free, and has an agent that reports.
func (h *history) canStartWork(node string) bool {
	s := h.now()
	busy := s.runsProtectedPod(node) || s.hasWork(node, hasSteps)
	cordoned := s.hasForeignCordon(node) && !h.hasFreshCordon(node) || s.hasCordonedPeer(node) && !peerIsFreshlyCordoned(h, work{node: node})
	reports := IsReady(s.node(node)) && !s.machines[node].Silent
	return reports && !busy && !cordoned && !s.ignored(node)
}

func drains(step fettlev1alpha1.MaintenanceStep) bool {
	return step.RestartUnits == nil && step.Quarantine == nil
}

func (s *state) wantedRequests(node string) (wanted []work) {
	for _, m := range s.maintenances {
		waits := m.Status.StartTime == nil && !m.Finished() && !m.Spec.Cancelled && (m.Spec.NotBefore == nil || m.Spec.NotBefore.Time.Before(time.Now()))
		isOwn := m.Spec.NodeName == node && m.Spec.Repair == nil
		if waits && isOwn && drains(m.Spec.Steps[0]) {
			wanted = append(wanted, s.specifiedWork(m))
		}
	}
	return wanted
}

// wantedRepairs follows from the faults, because a limit can prevent the Maintenance or make it quarantine the node at once. It
// leaves out the rules that have repaired the node before, which have fewer steps left.
func (h *history) wantedRepairs(node string) (wanted []work) {
	s := h.now()
	for _, policy := range s.repairPolicies {
		for _, rule := range policy.Spec.Rules {
			fault := s.machines[node].faultFor(rule)
			if fault == "" || s.inControlPlane(node) || !drains(rule.Steps[0]) {
				continue
			}
			tried := anyOf(h.repairs.byName, func(r repair) bool { return r.node == node && r.fault == fault && r.acted })
			taken := anyOf(s.maintenances, func(m *fettlev1alpha1.Maintenance) bool {
				return m.Spec.NodeName == node && m.Quarantines() && repairedFault(m) != fault
			})
			if !tried && !taken {
				wanted = append(wanted, work{policy: policy.Name, fault: fault, urgent: rule.Urgency != fettlev1alpha1.UrgencyPlanned})
			}
		}
	}
	return wanted
}

// wantedRollouts leaves out all NodeWrights if there are several, because one may wait for another.
func (s *state) wantedRollouts(node string) (wanted []work) {
	hasMaintenance := anyOf(s.maintenances, func(m *fettlev1alpha1.Maintenance) bool { return m.Spec.NodeName == node && !m.Finished() })
	if len(s.nodeWrights) > 1 || hasMaintenance || !TakesPods(s.node(node)) {
		return nil
	}
	for name, nw := range s.nodeWrights {
		p := nw.Spec.Packages[name]
		if p.Interrupt != nil && s.machines[node].Versions[name] != p.Version && s.hasFreeSlot(nw) {
			wanted = append(wanted, work{NodeWright: name, version: p.Version})
		}
	}
	return wanted
}

// hasFreeSlot relies on every DeploymentPolicy having a budget of two nodes.
func (s *state) hasFreeSlot(nw *nodewrightv1alpha1.NodeWright) bool {
	free := 1
	if limit := nw.Spec.InterruptionBudget; limit != nil && limit.Count != nil {
		free = int(*limit.Count)
	}
	if nw.Spec.DeploymentPolicy != "" {
		free = 2
	}
	for _, w := range s.work {
		switch {
		case w.NodeWright != nw.Name || !w.open:
		case w.parked:
			free--
		default:
			return false
		}
	}
	return free > 0
}

// isDone reports whether a sound machine has ended the tasks of work, and the soak time has passed.
func (s *state) isDone(w work) bool {
	machine := s.machines[w.node]
	gate := cmp.Or(s.fleetPolicy.Spec.HealthGate, &fettlev1alpha1.HealthGate{})
	soak := cmp.Or(gate.Soak, &metav1.Duration{})
	if m := s.maintenances[w.Maintenance]; m != nil && m.Spec.Verify != nil {
		soak = cmp.Or(m.Spec.Verify.Soak, soak)
	}
	ended := machine.TaskEnded.After(w.started) && time.Since(machine.TaskEnded) > soak.Duration
	runs := w.open && !w.parked && !w.awaitsStep
	return runs && ended && len(machine.Faults) == 0
}
