package scenarios

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
	"github.com/fettle-dev/fettle/test/tier"
)

const (
	providerWorked      = "Succeeded/Verified provider=Succeeded*"
	providerReplaced    = "Succeeded/NodeReplaced provider=Succeeded"
	providerFailed      = "Quarantined/StepsFailed provider=Failed"
	providerNotVerified = "Quarantined/StepsFailed provider=NotVerified"
	reportsToGKE        = "[{provider: {label: cloud.google.com/fault-behavior, value: SDC}}]"
)

func TestProviderOnGKE(t *testing.T) {
	t.Parallel()
	remembered := fleet.Failure("gpu-xid", "XidFatal", fleet.GPUAddress(1))
	machineCheck := fleet.Failure("kernel-log", "HardwareError")
	fleetSetup{gpuNodes: 4}.onCloud(t, "gke", "", map[string]func(*cloud){
		"the drained node returns much later with another GPU": func(c *cloud) {
			unblock := c.blockDrain(c.Name(0))
			c.fail(remembered, 0)
			c.after(2*time.Minute, c.evicting(c.Name(0)), c.asked())
			unblock()
			c.after(3*time.Minute, c.asked("XID"), c.contains("node/"+c.Name(0), `{.metadata.annotations.cloud\.google\.com/fault-description}`, "XidFatal on "+fleet.GPUAddress(1)))
			c.endRequest(0)
			c.after(10 * time.Minute)
			c.powerOff(0)
			c.after(23*time.Hour, c.is(withProvider), c.tickets().none())
			c.after(time.Duration(tier.Scale(1, 15*24))*time.Hour, c.is(withProvider), c.hasProviderTicket("XidFatal", "start the instance"))
			c.service(remembered, 0)
			c.within(repairTime, c.is(providerWorked), c.closed().none(), c.asked("XID"), c.tickets().none())
		},
		"a request whose label stays gets a ticket after a day, and the wait goes on": func(c *cloud) {
			c.request(c.Name(0), reportsToGKE)
			c.after(25*time.Hour, c.is(withProvider), c.labelIs("SDC"), c.hasProviderTicket("test", "ask the provider"))
		},
		"a repair of the same host ends a machine check, also with a new leader": func(c *cloud) {
			c.report(machineCheck, 0)
			c.endRequest(0)
			c.leader.Stop()
			must.NoError(c.t, c.Reboot(c.t.Context(), 0, bootTime, machineCheck.Check))
			c.startLeader()
			c.within(repairTime, c.is(providerWorked), c.closed().none(), c.tickets().none())
		},
		"a repair ends no fault of an unchanged GPU together with a machine check": func(c *cloud) {
			c.report(machineCheck, 0)
			c.fail(remembered, 0)
			c.after(time.Minute)
			c.endRequest(0)
			must.NoError(c.t, c.Reboot(c.t.Context(), 0, bootTime, machineCheck.Check, remembered.Check))
			c.after(repairTime, c.closed().are(0), c.shows("host/"+c.Name(0), "{.status.faults[?(@.remembered==true)].reason}", "XidFatal"))
		},
		"a machine check on the repaired host ends in a ticket": func(c *cloud) {
			c.report(machineCheck, 0)
			c.endRequest(0)
			must.NoError(c.t, c.Reboot(c.t.Context(), 0, bootTime))
			c.within(70*time.Minute, c.is(providerNotVerified), c.tickets().are(0))
		},
		"a crash under the label ends no machine check, but a new host does": func(c *cloud) {
			c.report(machineCheck, 0)
			must.NoError(c.t, c.Reboot(c.t.Context(), 0, bootTime, machineCheck.Check))
			c.within(3*time.Hour, c.is(providerNotVerified), c.tickets().are(0))
			c.powerOff(0)
			for gpu := range 2 {
				must.NoError(c.t, c.ReplacePart(c.t.Context(), 0, fleet.GPUAddress(gpu)))
			}
			c.powerOn(0)
			c.within(repairTime, c.closed().none(), c.tickets().none())
		},
		"a failed array goes to the provider": func(c *cloud) {
			c.report(fleet.Failure("raid-arrays", "ArrayFailed", "md0"), 0)
			c.after(time.Minute, c.asked("unspecified"), c.tickets().none())
		},
		"a withheld GPU gets a reboot after the jobs": func(c *cloud) {
			c.startJobs(0)
			(&shortFleet{gpuFleet: c.gpuFleet}).register(0, wholeGPU, 2, 1)
			c.failUntilReboot(notAllocatable, 0)
			c.after(shortageTime, c.rebooted().none(), c.closed().none())
			c.endJobs(0)
			c.within(repairTime, c.rebooted().are(0), c.closed().none(), c.asked())
		},
		"the wait delays no repair and no rollout": func(c *cloud) {
			c.report(failedRemap, 0)
			c.powerOff(0)
			c.failUntilReboot(lostGPU, 1)
			c.after(repairTime, c.rebooted().are(1), c.closed().are(0))
			c.rollOutDriver("1.0.0")
			c.within(time.Hour, c.updatedTo("1.0.0").are(1, 2, 3), c.rolloutIsComplete(), c.tickets().none())
			c.endRequest(0)
			c.service(failedRemap, 0)
			c.within(time.Hour, c.updatedTo("1.0.0").are(c.all()...), c.closed().none())
		},
		"in a storm, idle nodes are still rebooted, but not reported": func(c *cloud) {
			for i := range 2 {
				c.report(lostGPU, i)
				c.after(incidentGap)
			}
			c.fail(lostGPU, 2)
			c.after(2*repairTime, c.rebooted().are(0, 1, 2), c.asked("unspecified", "unspecified"))
		},
		"a remembered fault on the same GPU ends in a ticket": func(c *cloud) {
			c.report(remembered, 0)
			c.endRequest(0)
			must.NoError(c.t, c.Reboot(c.t.Context(), 0, bootTime, remembered.Check))
			c.within(repairTime, c.is(providerNotVerified), c.tickets().are(0), c.asked("XID"))
		},
		"a failure ends in a ticket, also with a new leader": func(c *cloud) {
			c.report(failedRemap, 0)
			c.leader.Stop()
			c.endRequest(0)
			c.startLeader()
			c.after(70*time.Minute, c.is(providerFailed), c.tickets().are(0), c.asked("XID"))
		},
		"a leader that could not record its label leaves no second request": func(c *cloud) {
			c.f.sim.ControllerConn.SetFaults(memapi.Faults{Intercept: func(r memapi.Request) error {
				if r.Resource == "maintenances" && r.Verb == "update" && c.asked("XID")(c.t.Context()) == nil {
					return errors.New("unavailable")
				}
				return nil
			}})
			c.fail(failedRemap, 0)
			c.after(3*time.Minute, c.is("Working/LabelingNode *"), c.asked("XID"))
			c.leader.Stop()
			c.endRequest(0)
			c.f.sim.ControllerConn.SetFaults(memapi.Faults{})
			c.startLeader()
			c.after(time.Minute, c.is(withProvider), c.asked("XID"))
		},
		"a backup from the drain repeats no request": func(c *cloud) {
			unblock := c.blockDrain(c.Name(0))
			c.request(c.Name(0), reportsToGKE)
			c.after(2*time.Minute, c.is("Draining/*"))
			saved := c.backUp()
			unblock()
			c.after(3*time.Minute, c.is(withProvider))
			c.restore(saved)
			c.after(3*time.Minute, c.is(withProvider), c.labelIs("SDC"))
			c.patchOpen(c.Name(0), "{cancelled: true, released: true}")
			c.after(time.Minute, c.cordons().none(), c.labelIs(""))
			c.restore(saved)
			c.after(repairTime, c.asked("SDC"))
		},
		"a repair that its policy creates again repeats no request": func(c *cloud) {
			c.report(failedRemap, 0)
			c.patchOpen(c.Name(0), "{cancelled: true, released: true}")
			c.after(time.Minute, c.labelIs(""))
			c.lose(c.backUp())
			c.after(repairTime, c.is(withProvider), c.asked("XID"))
		},
		"a label that stays is removed, and the next request works": func(c *cloud) {
			c.report(failedRemap, 0)
			c.service(failedRemap, 0)
			c.after(30*time.Minute, c.is(withProvider))
			c.after(40*time.Minute, c.is(providerWorked), c.labelIs(""), c.closed().none())
			c.request(c.Name(0), reportsToGKE)
			c.within(repairTime, c.asked("XID", "SDC"))
		},
		"the same fault on a recreated Node ends in a ticket": func(c *cloud) {
			c.report(remembered, 0)
			c.deleteNode(0)
			c.after(bootTime, c.is(providerReplaced), c.tickets().none())
			must.NoError(c.t, c.Rejoin(c.t.Context(), 0))
			c.powerOn(0)
			c.within(repairTime, c.is(providerReplaced, "Quarantined/Relapse*"), c.tickets().are(0), c.asked("XID"))
		},
		"a cancellation removes the label, and the node waits for an hour": func(c *cloud) {
			request := c.request(c.Name(0), reportsToGKE)
			c.after(3*time.Minute, c.labelIs("SDC"))
			c.patch(request, "{cancelled: true}")
			c.after(50*time.Minute, c.labelIs(""), c.cordons().are(0))
			c.after(20*time.Minute, c.is("Cancelled/Requested provider=Stopped"), c.closed().none())
		},
		"a release ends no wait, and a node that is down after a cancellation gets a ticket": func(c *cloud) {
			c.report(failedRemap, 0)
			c.report(remembered, 1)
			c.powerOff(1)
			c.patchOpen(c.Name(0), "{released: true}")
			c.patchOpen(c.Name(1), "{cancelled: true}")
			c.after(70*time.Minute, c.is(withProvider), c.cordons().are(0, 1), c.tickets().are(1))
		},
		"a rejected request for a dead node ends in a ticket": func(c *cloud) {
			c.powerOff(0)
			c.after(time.Minute) // a node that goes down with the request shows that the provider acts
			c.request(c.Name(0), reportsToGKE)
			c.within(repairTime, c.is(withProvider))
			c.endRequest(0)
			c.after(70*time.Minute, c.is(providerFailed), c.tickets().are(0))
		},
		"other keys fail before the drain": func(c *cloud) {
			c.startReplicas(0, 1)
			for i, keys := range []string{"label: example.com/other", "label: " + c.key + ", faultAnnotation: example.com/other"} {
				steps := "[{provider: {value: XID, " + keys + "}}]"
				request := c.request(c.Name(i), steps)
				c.patch("repairpolicy/default", "{rules: [{name: gpu, when: [{reasons: [XidFatal]}], steps: "+steps+"}]}")
				c.after(time.Minute, c.history(c.Name(i), "Cancelled/NotStarted provider=Failed"), c.contains(request, "{.status.message}", "controller.providerKeys"),
					c.shows("repairpolicy/default", specWarning, "KeyNotAllowed"), c.evicted().none(), c.asked())
			}
		},
		"planned work waits only for maintenance within a day": func(c *cloud) {
			for i, in := range []time.Duration{time.Hour, 48 * time.Hour} {
				c.label(c.Name(i), "cloud.google.com/scheduled-maintenance-time", fmt.Sprint(time.Now().Add(in).Unix()))
				c.f.deliverWrites()
				c.request(c.Name(i), reboot)
			}
			c.after(2*repairTime, c.rebooted().are(1))
		},
	})
}

func TestProviderOnHyperPod(t *testing.T) {
	t.Parallel()
	const reboots, replaces = "UnschedulablePendingReboot", "UnschedulablePendingReplacement"
	fleetSetup{gpuNodes: 4}.onCloud(t, "hyperpod", "Schedulable", map[string]func(*cloud){
		"a reboot is verified after the deep checks, and HyperPod's own request then stops ours": func(c *cloud) {
			c.report(lostGPU, 0)
			must.NoError(c.t, c.Reboot(c.t.Context(), 0, bootTime, lostGPU.Check))
			c.label(c.Name(0), c.key, "Unschedulable")
			c.after(70*time.Minute, c.is(withProvider))
			c.endRequest(0)
			c.within(repairTime, c.is(providerWorked), c.closed().none(), c.labelIs(c.idle), c.asked(reboots))
			c.label(c.Name(0), c.key, reboots)
			c.f.deliverWrites()
			request := c.request(c.Name(0), reboot)
			c.after(time.Minute, c.contains(request, "{.status.waitingFor.message}", c.key+"=Schedulable"), c.labelIs(reboots))
		},
		"a reboot ends no remembered fault": func(c *cloud) {
			c.patch("repairpolicy/default", "{rules: [{name: host, when: [{reasons: [HardwareError]}], steps: [{provider: {label: "+c.key+", value: "+reboots+"}}]}]}")
			c.report(fleet.Failure("kernel-log", "HardwareError"), 0)
			must.NoError(c.t, c.Reboot(c.t.Context(), 0, bootTime, "kernel-log"))
			c.endRequest(0)
			c.within(70*time.Minute, c.is(providerNotVerified))
		},
		"a replacement follows a reboot that has not helped": func(c *cloud) {
			c.report(lostGPU, 0)
			must.NoError(c.t, c.Reboot(c.t.Context(), 0, bootTime))
			c.endRequest(0)
			c.within(repairTime, c.asked(reboots, replaces))
			c.deleteNode(0)
			c.after(time.Minute, c.is("Succeeded/NodeReplaced provider=NotVerified provider=Succeeded"), c.tickets().none())
		},
		"a node that HyperPod is about to replace is not rebooted": func(c *cloud) {
			c.label(c.Name(0), c.key, replaces)
			c.fail(pendingRemap, 0)
			c.after(repairTime, c.is("Waiting/OtherController*"), c.rebooted().none())
		},
		"ignored requests time out, and the label gets its earlier value": func(c *cloud) {
			const step = "{provider: {label: %s, value: %s}, timeout: 5m}"
			c.request(c.Name(0), fmt.Sprintf("["+step+", "+step+"]", c.key, reboots, c.key, replaces))
			c.after(20*time.Minute, c.is("Quarantined/StepsFailed provider=TimedOut provider=TimedOut"), c.asked(reboots, replaces), c.labelIs(c.idle), c.tickets().are(0))
		},
		"a rebooted node with the label is verified at a short timeout": func(c *cloud) {
			c.request(c.Name(0), "[{provider: {label: "+c.key+", value: "+reboots+"}, timeout: 10m}]")
			c.after(time.Minute, c.asked(reboots))
			must.NoError(c.t, c.Reboot(c.t.Context(), 0, bootTime))
			c.within(repairTime, c.is(providerWorked), c.labelIs(c.idle))
		},
		"replaced nodes keep their places in the share of their fault": func(c *cloud) {
			for i := range 2 {
				c.report(failedRemap, i)
				c.deleteNode(i)
				c.after(incidentGap)
			}
			c.fail(failedRemap, 2)
			c.after(repairTime, c.asked(replaces, replaces))
		},
		"a Planned rule obeys the hourly limit": func(c *cloud) {
			c.patch("repairpolicy/default", "{limits: {maxPerHour: 1}, rules: [{name: gpu, urgency: Planned, when: [{reasons: [RowRemapPending]}], steps: [{provider: {label: "+c.key+", value: "+replaces+"}}]}]}")
			c.report(pendingRemap, 1)
			c.deleteNode(1)
			c.fail(pendingRemap, 0)
			c.after(repairTime, c.is("Waiting/MaxPerHour*"))
		},
	})
}

func TestProviderGetsNoHostOfAnIncident(t *testing.T) {
	t.Parallel()
	racksOfSix(12).onCloud(t, "gke", "", map[string]func(*cloud){
		"a reboot cures the rack at once": func(c *cloud) {
			c.failUntilReboot(nvLinkDown, c.rack(0)...)
			c.expectRackCured(40*time.Minute, c.rack(0))
		},
		"a switch fault has one ticket": func(c *cloud) {
			c.fail(nvLinkDown, c.rack(0)...)
			c.after(45*time.Minute, c.ticketCountIs(1), c.rackTicket(0).are(c.rack(0)...), c.asked())
			c.endFault(nvLinkDown, c.rack(0)...)
			c.within(12*time.Minute, c.closed().none())
		},
		"a power fault has one ticket": func(c *cloud) {
			c.fail(powerBrake, c.rack(0)...)
			c.after(15*time.Minute, c.ticketCountIs(1), c.rackTicket(0).are(c.rack(0)...), c.asked())
		},
		"the others do not wait for a host that was reported before": func(c *cloud) {
			c.report(fatalXid, 0)
			c.fail(fatalXid, 1, 6)
			c.after(5*time.Minute, c.is(withProvider), c.tickets().are(1, 6), c.asked("XID"))
		},
	})
	racksOfSix(12).onCloud(t, "hyperpod", "Schedulable", map[string]func(*cloud){
		"the provider's reboot cures the rack at once": func(c *cloud) {
			c.fail(lostGPU, c.rack(0)...)
			c.within(repairTime, c.is(withProvider))
			must.NoError(c.t, c.Reboot(c.t.Context(), 0, bootTime, lostGPU.Check))
			c.endRequest(0)
			c.within(repairTime, c.asked(slices.Repeat([]string{"UnschedulablePendingReboot"}, 6)...))
		},
	})
}
