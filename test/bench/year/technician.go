package year

import (
	"maps"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
	"github.com/fettle-dev/fettle/test/must"
)

// roundTime is how often the replay reads the ticket list. People react after readingTime.
const roundTime = 5 * time.Minute

// visit is the technician's record of a node, for as long as it is listed.
type visit struct {
	// lastWork is the time at which it was listed, or of the last replacement or release.
	lastWork time.Duration
	// listed has the time from which the ticket has had each fault.
	listed map[*fault]time.Duration
	// held is true during the technician's hold, and needsRelease once the node cannot return without the command.
	held, needsRelease bool
}

// makeRound attends to the nodes in the ticket list.
func (r *replay) makeRound() {
	var machines []*machine
	for _, m := range r.machines {
		if m.mayNeedVisit() {
			machines = append(machines, m)
		}
	}
	tickets := r.tickets(machines...)
	for _, m := range machines {
		ticket := tickets[m.name]
		if ticket == nil {
			if m.visit != nil && m.visit.held {
				m.release()
			}
			m.visit = nil
			continue
		}
		if m.visit == nil {
			m.visit = &visit{lastWork: r.now(), listed: map[*fault]time.Duration{}}
		}
		m.change(func() { m.attend(ticket) })
	}
	r.at(r.now()+roundTime, r.makeRound)
}

// mayNeedVisit is false if people could do nothing for the node, whatever is in its ticket.
func (m *machine) mayNeedVisit() bool {
	switch {
	case m.off && !m.lacksSpare() || m.rebooting || m.swapping:
		return false
	case slices.ContainsFunc(m.faults, func(f *fault) bool { return m.isKnown(f) && (!f.ordered || f.partArrives <= m.r.now()) }):
		return true
	case slices.ContainsFunc(m.faults, m.isKnown):
		return m.isClosedInVain()
	}
	return m.visit != nil || m.isWithheld()
}

// isKnown reports whether a ticket leads people to the fault. For a stopped host, they read its fans and power supplies from the BMC.
func (m *machine) isKnown(f *fault) bool {
	return f.isDiagnosed() || f.present && f.part.isRedundant() && m.lacksSpare()
}

// isClosedInVain reports whether the node is closed although it can work.
func (m *machine) isClosedInVain() bool { return m.isWithheld() && !m.isFaulty() }

// attend reads the ticket after readingTime, and replaces the parts that have arrived, as far as the ticket allows it.
func (m *machine) attend(ticket *tickets.Ticket) {
	now := m.r.now()
	var ready []*fault
	blocked := false
	for _, f := range m.faults {
		switch {
		case !m.isKnown(f):
		case !f.ordered:
			m.read(f)
		case now < f.partArrives:
		case f.part.needsBoot() && ticket.SafeToSwitchOff.Status != metav1.ConditionTrue:
			blocked = true
		default:
			ready = append(ready, f)
		}
	}
	nothingToReplace := !slices.ContainsFunc(m.faults, m.isKnown) || m.isClosedInVain()
	switch {
	case m.rebooting:
	case len(ready) > 0:
		m.replace(ready, ticket.AutoRelease)
	case blocked && m.idleTime() > patience && !m.visit.held:
		m.visit.held = true
		m.r.score.holds++
		m.r.startPlugin("hold", m.name, "--urgent", "--reason=replacement")
	case nothingToReplace && now-max(m.visit.lastWork, m.availableSince) >= noFaultFoundTime:
		m.r.score.visits++
		m.r.score.noFaultFound++
		m.release()
	}
}

// read ends a hung job, and orders the part if no reboot is left to try. In a dry run, a person makes that reboot.
func (m *machine) read(f *fault) {
	if _, listed := m.visit.listed[f]; !listed {
		m.visit.listed[f] = m.r.now()
	}
	if m.r.now() < m.visit.listed[f]+readingTime || m.rebooting {
		return
	}
	for _, s := range m.seats {
		if s.job != nil && s.job.hung {
			s.endJob()
		}
	}
	delaysReboot := func(s *seat) bool { return s.runsSoundJob() && !f.allowsEviction(s) }
	switch {
	case !m.awaitsReboot(f):
		m.order(f)
	case m.r.mode == dryRun && !slices.ContainsFunc(m.seats, delaysReboot):
		m.rebootByHand(f)
	}
}

// awaitsReboot reports whether Fettle or a person has yet to try the policy's reboot for a fault.
func (m *machine) awaitsReboot(f *fault) bool {
	switch {
	case !m.r.rebootsFor.Has(f.finalReason()):
		return false
	case m.r.mode == dryRun:
		return !f.rebootedByHand
	}
	repairs := slices.Collect(maps.Values(m.repairs))
	return len(repairs) > 0 && !slices.ContainsFunc(repairs, (*fettlev1alpha1.Maintenance).Quarantines)
}

func (m *machine) order(f *fault) {
	m.r.logf("%s gets an order for %q", m.name, f.name())
	f.ordered = true
	f.partArrives = m.r.now() + f.deliveryTime()
}

// rebootByHand reboots the node without Fettle. The person watches, and orders the part if the fault is still reported.
func (m *machine) rebootByHand(f *fault) {
	m.r.logf("%s is rebooted by hand", m.name)
	m.r.score.manualReboots++
	f.rebootedByHand = true
	m.rebooting = true
	m.evictJobs()
	m.r.skipper.Wake()
	go func() { _ = m.r.agents.Reboot(m.r.t.Context(), m.index, rebootTime) }() // it fails only when the replay ends
	m.after(rebootTime+checkTime, func() {
		m.rebooting = false
		delete(m.visit.listed, f)
		if f.reported {
			m.order(f)
		}
	})
}

// replace installs new parts.
func (m *machine) replace(faults []*fault, autoRelease bool) {
	m.r.score.visits++
	needsRelease := func(f *fault) bool { return f.stopsJobs() && (!f.getsNewSerial() || !autoRelease || m.visit.held) }
	if slices.ContainsFunc(faults, needsRelease) {
		m.visit.needsRelease = true
	}
	m.swapping = true
	m.unplugged = slices.ContainsFunc(faults, func(f *fault) bool { return f.part.needsBoot() })
	m.updatePower()
	m.after(swapTime, func() {
		for _, f := range faults {
			m.swapPart(f)
		}
		m.unplugged = false
		m.updatePower()
		m.report()
		for _, f := range faults {
			m.changeSerial(f)
		}
	})
	m.after(swapTime+releaseTime, func() {
		m.swapping = false
		m.visit.lastWork = m.r.now()
		if m.visit.held && slices.ContainsFunc(faults, (*fault).outlastsItsPart) { // the first release ends only the hold, and says so
			m.after(checkTime, func() { m.r.startPlugin("release", m.name) })
		}
		if m.visit.needsRelease {
			m.release()
		}
	})
}

// swapPart ends a false alarm without a part, as if the technician had corrected its sensor.
func (m *machine) swapPart(f *fault) {
	if f.isFalseAlarm() {
		m.r.score.noFaultFound++
	} else {
		m.r.score.replacements++
	}
	if !f.needsTwoParts || f.replaced {
		m.cure(f)
		return
	}
	m.r.logf("%s fault %q outlasts a replacement", m.name, f.name())
	f.replaced = true
	f.ordered = false
	f.ticketDue = 0
	delete(m.visit.listed, f)
	if f.hiddenFor == 0 {
		m.order(f)
		return
	}
	f.diagnosed = false // nobody knows yet that the new part has the fault
	m.setReported(f, false)
}

func (m *machine) changeSerial(f *fault) {
	if f.getsNewSerial() {
		must.NoError(m.r.t, m.r.agents.ReplacePart(m.r.t.Context(), m.index, f.part.address(f.slot)))
	}
}

func (m *machine) release() {
	m.visit.held = false
	m.visit.lastWork = m.r.now()
	m.r.startPlugin("release", m.name)
}
