package year

import (
	"fmt"
	"slices"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/fleet"
)

const (
	// transientTime is the length of the longest fault that a reboot cures.
	transientTime = time.Hour
	// xidHiddenTime is how long a lasting Xid takes to return after a boot.
	xidHiddenTime = 2 * time.Hour
	// One in failsOneIn first replacements cures nothing. The next one follows after secondReplacement.
	failsOneIn, secondReplacement = 5, day
)

// fault is an incident on a machine.
type fault struct {
	incident
	symptom
	slot          int
	needsTwoParts bool

	present, replaced bool
	// visible is the time from which the check reports the fault.
	visible time.Duration
	// keptOff and badReturn are true once the score has them.
	keptOff, badReturn bool
}

func (f *fault) stopsHost() bool { return f.present && (!f.isHardware() || f.part == mainboard) }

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
	if f.stopsHost() && !m.off {
		m.switchOff()
	}
}

func (m *machine) showAfter(f *fault, delay time.Duration) {
	f.visible = m.r.now() + delay
	m.after(delay, m.report)
	if f.lasting != "" {
		m.after(delay+lastingTime, m.report)
	}
}

// end is the visit of the technician, or the end of an event that needs none.
func (m *machine) end(f *fault) {
	if !f.present {
		return
	}
	if f.needsTwoParts && !f.replaced {
		m.r.logf("%s fault %q outlasts a replacement", m.name, f.name())
		m.after(secondReplacement, func() { m.end(f) })
	} else {
		m.cure(f)
	}
	f.replaced = true
	if f.part.needsBoot() && !slices.ContainsFunc(m.faults, (*fault).stopsHost) {
		m.boot()
	}
	m.report()
	switch {
	case f.part.hasSerial():
		m.r.must(m.r.agents.ReplacePart(m.r.t.Context(), m.index, f.part.address(f.slot)))
	case f.isHardware():
		m.release()
	}
}

func (m *machine) cure(f *fault) {
	m.r.logf("%s fault %q ends", m.name, f.name())
	f.present = false
	m.healthySince = m.r.now()
}

// release writes what kubectl fettle release writes for a quarantine. Without one, it ends the remembered faults on the host.
func (m *machine) release() {
	quarantined := false
	for _, repair := range m.repairs {
		if repair.Quarantines() {
			quarantined = true
			m.r.logf("%s is released from %s", m.name, repair.Name)
			patch := fmt.Appendf(nil, `{"spec":{"released":true,"releaseRequests":%d}}`, repair.Status.FailedReleases+1)
			m.r.must(client.IgnoreNotFound(m.r.Patch(m.r.t.Context(), repair.DeepCopy(), client.RawPatch(types.MergePatchType, patch))))
		}
	}
	if !quarantined {
		m.after(time.Hour, func() { m.r.must(m.r.agents.ClearFaults(m.r.t.Context(), m.index)) }) // after the boot
	}
}

func (m *machine) switchOff() {
	m.off = true
	m.r.skipper.Wake()
	m.r.must(m.r.agents.KillNode(m.r.t.Context(), m.index))
	m.endJob()
}

// boot starts or restarts the host in no time. The agent stays down until the present action has ended.
func (m *machine) boot() {
	if m.off {
		m.r.skipper.Wake()
	}
	m.off = false
	go func() { _ = m.r.agents.RestoreNode(m.r.t.Context(), m.index) }() // it fails only when the replay ends
	synctest.Wait()
	m.endJob(client.GracePeriodSeconds(0))
}

// booted applies the effects of any boot to the faults.
func (m *machine) booted() {
	if m.off { // the host has failed at the moment of its reboot
		m.switchOff()
		return
	}
	for _, f := range m.faults {
		switch {
		case !f.present:
		case f.end-f.start <= transientTime:
			m.cure(f)
		case f.check == xidCheck:
			m.showAfter(f, xidHiddenTime)
		default:
			m.showAfter(f, 0)
		}
	}
	m.report()
}

// report updates the agent's checks and missing devices.
func (m *machine) report() {
	ctx := m.r.t.Context()
	failing := m.failingChecks()
	for _, f := range m.faults {
		if check, fails := failing[f.check]; fails {
			m.r.must(m.r.agents.SetCheck(ctx, m.index, check))
		} else {
			m.r.must(m.r.agents.ClearCheck(ctx, m.index, f.check))
		}
	}
	if slices.ContainsFunc(m.faults, func(f *fault) bool { return f.missing != "" }) {
		m.reportMissing()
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
	m.r.must(m.r.agents.SetShortages(m.r.t.Context(), m.index, shortages...))
	m.r.must(m.r.agents.ChangeHardware(m.r.t.Context(), m.index, func(h *fettlev1alpha1.HostHardware) {
		for _, d := range fettlev1alpha1.DevicesIn(h.GPUs, h.RDMACards) {
			d.State = states[d.Address]
		}
	}))
}
