package year

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	pluginfleet "github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

const (
	// roundTime is how often the technician reads the ticket list.
	roundTime = time.Hour
	// swapTime is how long a replacement takes, and releaseTime how long the technician then waits for the checks.
	swapTime, releaseTime = 40 * time.Minute, 5 * time.Minute
	// secondReplacement is how long another part takes to arrive.
	secondReplacement = day
	// noFaultFoundTime is when the technician releases a node with nothing to replace. It exceeds returnTime, to hide no late return.
	noFaultFoundTime = day
)

// visit is the technician's record of a node, for as long as it is listed.
type visit struct {
	// lastWork is the time of the first reading, or of the last replacement or release.
	lastWork time.Duration
	// held is true during the technician's hold, and needsRelease once the node cannot return without the command.
	held, needsRelease bool
}

// makeRound reads the ticket list, and attends to the nodes that were also in the previous one.
func (r *replay) makeRound() {
	machines := slices.DeleteFunc(slices.Clone(r.machines), func(m *machine) bool { return !m.mayNeedVisit() })
	tickets := r.tickets(machines...)
	for _, m := range machines {
		switch ticket := tickets[m.name]; {
		case ticket == nil:
			if m.visit != nil && m.visit.held {
				m.release()
			}
			m.visit = nil
		case m.visit == nil:
			m.visit = &visit{lastWork: r.now()}
		default:
			m.change(func() { m.attend(ticket) })
		}
	}
	r.at(r.now()+roundTime, r.makeRound)
}

// mayNeedVisit is false if the technician could do nothing for the node, whatever its ticket says.
func (m *machine) mayNeedVisit() bool {
	switch faults := m.diagnosedFaults(); {
	case m.off:
		return false
	case len(faults) > 0:
		return slices.ContainsFunc(faults, func(f *fault) bool { return f.partArrives <= m.r.now()+roundTime })
	}
	return m.visit != nil || m.isWithheld()
}

func (m *machine) diagnosedFaults() []*fault {
	return slices.DeleteFunc(slices.Clone(m.faults), func(f *fault) bool { return !f.present || !f.diagnosed })
}

// attend replaces the parts that have arrived, as far as the ticket allows it.
func (m *machine) attend(ticket *pluginfleet.Ticket) {
	now := m.r.now()
	var ready []*fault
	blocked := false
	faults := m.diagnosedFaults()
	for _, f := range faults {
		switch {
		case now < f.partArrives:
		case f.part.needsBoot() && ticket.SafeToSwitchOff.Status != metav1.ConditionTrue:
			blocked = true
		default:
			ready = append(ready, f)
		}
	}
	switch {
	case len(ready) > 0:
		m.replace(ready, ticket.AutoRelease)
	case blocked && m.idleTime() > roundTime && !m.visit.held:
		m.visit.held = true
		m.r.score.holds++
		m.r.startPlugin("hold", m.name, "--urgent", "--reason=replacement")
	case len(faults) == 0 && now-max(m.visit.lastWork, m.availableSince) >= noFaultFoundTime:
		m.r.score.noFaultFound++
		m.release()
	}
}

// replace installs new parts. It finishes before the next round.
func (m *machine) replace(faults []*fault, autoRelease bool) {
	anonymous := slices.ContainsFunc(faults, func(f *fault) bool { return !f.part.hasSerial() })
	if anonymous || !autoRelease || m.visit.held {
		m.visit.needsRelease = true
	}
	m.visit.lastWork = m.r.now()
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
		if m.visit.needsRelease {
			m.after(releaseTime, m.release)
		}
	})
}

func (m *machine) swapPart(f *fault) {
	m.r.score.replacements++
	if !f.needsTwoParts || f.replaced {
		m.cure(f)
		return
	}
	m.r.logf("%s fault %q outlasts a replacement", m.name, f.name())
	f.replaced = true
	f.partArrives = m.r.now() + secondReplacement
	f.ticketDue = 0
	if f.hiddenFor > 0 { // nobody knows yet that the new part has the fault
		f.diagnosed = false
		m.setReported(f, false)
	}
}

func (m *machine) changeSerial(f *fault) {
	if f.part.hasSerial() {
		must.NoError(m.r.t, m.r.agents.ReplacePart(m.r.t.Context(), m.index, f.part.address(f.slot)))
	}
}

func (m *machine) release() {
	m.visit.held = false
	m.visit.lastWork = m.r.now()
	m.r.startPlugin("release", m.name)
}
