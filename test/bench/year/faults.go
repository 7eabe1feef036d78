package year

import (
	"slices"
	"testing/synctest"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

// fault is an incident on a machine.
type fault struct {
	incident
	symptom
	// node counts across all fleets.
	node, slot                          int
	needsTwoParts, hangsJobs, failsTest bool

	// replaced is true after a replacement that has failed.
	present, replaced bool
	// visible is the time from which the check reports the fault. It is never while the fault waits for load.
	visible time.Duration
	// reported is true while the agent reports or must remember a fault that needs a repair. diagnosed stays true when a reboot hides it.
	reported, diagnosed bool
	inStorm             bool
	// judgedFrom is the start of the report, or the end of its last storm.
	judgedFrom time.Duration
	// ticketDue is 0 unless the deadline of the ticket has started.
	ticketDue time.Duration
	// partArrives is set once the part is ordered.
	ordered, rebootedByHand bool
	partArrives             time.Duration
	// These are true once the score has them.
	badReturn, leftOpen, lateTicket bool
}

// needsPart reports whether only the technician ends the fault.
func (f *fault) needsPart() bool { return f.needsRepair() && !f.endsWithBoot() }

func (f *fault) endsWithBoot() bool {
	return f.stopsJobs() && f.end-f.start <= transientTime && f.part.needsBoot() && !f.isRemembered()
}

// deliveryTime returns how long the next part takes from its order. The trace has that only for a first part that was needed.
func (f *fault) deliveryTime() time.Duration {
	if f.replaced || f.isFalseAlarm() || !f.needsPart() {
		return deliveryTime
	}
	return f.end - f.start
}

func (f *fault) getsNewSerial() bool { return f.part.hasSerial() && !f.isFalseAlarm() }

// outlastsItsPart reports whether the agent remembers the fault until it is released.
func (f *fault) outlastsItsPart() bool { return f.isRemembered() && !f.getsNewSerial() }

func (f *fault) isOutage() bool { return !f.isHardware() && !f.isFalseAlarm() || f.part == mainboard }

func (f *fault) stopsHost() bool { return f.present && f.isOutage() }

// usesSpare reports whether the fault is a failure of one of the redundant parts p.
func (f *fault) usesSpare(p part) bool { return f.part == p && p.isRedundant() && !f.isFalseAlarm() }

// lacksSpare reports whether so many fans or power supplies have failed that the host stops.
func (m *machine) lacksSpare() bool {
	var fans, supplies int
	for _, f := range m.faults {
		switch {
		case !f.present:
		case f.usesSpare(fanPart):
			fans++
		case f.usesSpare(supplyPart):
			supplies++
		}
	}
	return max(fans, supplies) > spareParts
}

func (m *machine) isStopped() bool {
	return slices.ContainsFunc(m.faults, (*fault).stopsHost) || m.lacksSpare()
}

func (f *fault) isDiagnosed() bool { return f.present && f.diagnosed }

// allowsEviction reports whether Fettle may evict the job of a seat for the fault.
func (f *fault) allowsEviction(s *seat) bool {
	ofOneGPU := f.part == gpu && !f.unnamed
	return f.reported && declared(f.check, f.finalReason()).Class == reasons.Broken && (!ofOneGPU || s.has(f))
}

// seat returns the seat of its node that the fault affects.
func (f *fault) seat() int { return f.slot * seatsOf(f.node) / gpusPerNode }

// reasonAt returns what the check reports, or "".
func (f *fault) reasonAt(now time.Duration) string {
	switch {
	case !f.present || now < f.visible:
		return ""
	case f.lasting != "" && now >= f.visible+lastingTime:
		return f.lasting
	}
	return f.reason
}

func (m *machine) begin(f *fault) {
	m.r.logf("%s fault %q begins", m.name, f.name())
	f.present = true
	m.faults = append(m.faults, f)
	if f.isHardware() {
		m.r.score.of(f.faultType).faults++
	}
	m.showAfter(f, f.delay())
	m.breakJobs()
	m.updatePower()
	m.after(f.end-f.start, func() { m.end(f) })
}

func (m *machine) showAfter(f *fault, delay time.Duration) {
	f.visible = m.r.now() + delay
	m.after(delay, m.report)
	if f.lasting != "" {
		m.after(delay+lastingTime, m.report)
	}
}

// load brings back the faults that a reboot has hidden.
func (s *seat) load() {
	for _, f := range s.m.faults {
		if f.present && f.visible == never && s.has(f) {
			s.m.showAfter(f, f.hiddenFor)
		}
	}
}

// end is the end in the trace. For a fault that Fettle must handle, only the way its hours count changes.
func (m *machine) end(f *fault) {
	if f.needsRepair() {
		return
	}
	m.cure(f)
	m.updatePower()
	m.report()
	if f.part == mainboard {
		m.changeSerial(f)
	}
}

func (m *machine) cure(f *fault) {
	m.r.logf("%s fault %q ends", m.name, f.name())
	if f.stopsHost() || f.stopsJobs() || m.lacksSpare() {
		m.availableSince = m.r.now()
		m.expectReturn(f)
	}
	f.present = false
	m.setReported(f, false)
}

// updatePower stops or starts the host, as its faults and the technician require.
func (m *machine) updatePower() {
	switch off := m.unplugged || m.isStopped(); {
	case off && !m.off:
		m.switchOff()
	case !off && m.off:
		m.boot()
	}
}

func (m *machine) switchOff() {
	m.off = true
	m.r.skipper.Wake()
	must.NoError(m.r.t, m.r.agents.KillNode(m.r.t.Context(), m.index))
	m.endJobs()
}

// boot starts the host in no time. The agent stays down until the present action has ended.
func (m *machine) boot() {
	m.r.skipper.Wake()
	m.off = false
	m.resetFaults()
	go func() { _ = m.r.agents.RestoreNode(m.r.t.Context(), m.index) }() // it fails only when the replay ends
	synctest.Wait()
	m.endJobs(client.GracePeriodSeconds(0))
}

// booted applies the effects of any boot to the faults.
func (m *machine) booted() {
	if m.off { // the host has failed at the moment of its reboot
		m.switchOff()
		return
	}
	m.resetFaults()
	m.report()
}

// resetFaults cures or hides the faults that a boot affects.
func (m *machine) resetFaults() {
	for _, f := range m.faults {
		switch {
		case !f.present:
		case f.endsWithBoot():
			m.cure(f)
		case f.hiddenFor > 0:
			f.visible = never
			m.setReported(f, f.reported && f.isRemembered())
		}
	}
}

// report updates the agent's checks and missing devices.
func (m *machine) report() {
	ctx := m.r.t.Context()
	m.breakJobs()
	m.namePods()
	failing := m.failingChecks()
	for _, f := range m.faults {
		if !m.off && f.needsRepair() && f.reasonAt(m.r.now()) == f.finalReason() {
			m.setReported(f, true)
		}
		if check, fails := failing[f.check]; fails {
			must.NoError(m.r.t, m.r.agents.SetCheck(ctx, m.index, check))
		} else {
			must.NoError(m.r.t, m.r.agents.ClearCheck(ctx, m.index, f.check))
		}
	}
	if slices.ContainsFunc(m.faults, func(f *fault) bool { return f.missing != "" }) {
		m.reportMissing()
	}
}

// namePods lets the kubelet name the pod of each GPU while one has a fault. The agent queries it only then.
func (m *machine) namePods() {
	if !slices.ContainsFunc(m.faults, func(f *fault) bool { return f.part == gpu && f.reasonAt(m.r.now()) != "" }) {
		return
	}
	for _, s := range m.seats {
		if s.job == nil || s.named {
			continue
		}
		s.named = true
		each := gpusPerNode / len(m.seats)
		for n := range each {
			must.NoError(m.r.t, m.r.agents.AssignGPU(m.r.t.Context(), m.index, fleet.GPUAddress(s.index*each+n), client.ObjectKeyFromObject(s.pod).String()))
		}
	}
}

// failingChecks returns the most urgent reason of each check, with all parts that have it.
func (m *machine) failingChecks() map[string]fettlev1alpha1.HostCheck {
	failing := map[string]fettlev1alpha1.HostCheck{}
	for _, f := range m.faults {
		reason := f.reasonAt(m.r.now())
		if reason == "" {
			continue
		}
		check, fails := failing[f.check]
		if !fails || declared(f.check, reason).Urgency() > declared(f.check, check.Reason).Urgency() {
			check = fleet.Failure(f.check, reason)
		}
		if address := f.part.address(f.slot); check.Reason == reason && address != "" && !f.unnamed {
			check.Subjects = append(check.Subjects, address)
		}
		failing[f.check] = check
	}
	return failing
}

func (m *machine) reportMissing() {
	var shortages []fettlev1alpha1.DeviceShortage
	states := map[string]fettlev1alpha1.DeviceState{}
	for _, f := range m.faults {
		if f.missing != "" && f.reasonAt(m.r.now()) != "" {
			states[f.part.address(f.slot)] = fettlev1alpha1.DeviceMissing
			shortages = append(shortages, fettlev1alpha1.DeviceShortage{
				Kind: f.missing, Check: f.check, Condition: fleet.CheckKind(f.check).Condition, Present: gpusPerNode - 1, SeenSinceBoot: gpusPerNode - 1, Expected: gpusPerNode,
			})
		}
	}
	must.NoError(m.r.t, m.r.agents.SetShortages(m.r.t.Context(), m.index, shortages...))
	must.NoError(m.r.t, m.r.agents.ChangeHardware(m.r.t.Context(), m.index, func(h *fettlev1alpha1.HostHardware) {
		for _, d := range fettlev1alpha1.DevicesIn(h.GPUs, h.RDMACards) {
			d.State = states[d.Address]
		}
	}))
}
