package repair

import (
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/await"
)

func TestFaultThatARebootHidesNeedsARelease(t *testing.T) {
	t.Parallel()
	s := newGPUServer(t)
	name := s.node.Name
	tainted := func(want bool) check { return s.Tainted(name, "readiness.k8s.io/gpu-hardware", want) }
	fail := func() {
		s.log.Print("NVRM: Xid (PCI:0000:df:00): 54, pid=4711, Auxiliary power is not connected")
		await.For(s.t, "the taint", s.hostHas(`"remembered":true`), tainted(true))
	}
	hide := func() {
		s.whileSwitchedOff(func() {})
		await.For(s.t, "the hidden fault", s.hostHas(`"releaseID"`), tainted(true))
	}
	released := await.All(s.hostHas(`"endedBy":"Released"`), tainted(false), s.inService(name))

	s.patch("repairpolicy/default", "{mode: DryRun}")
	fail()
	s.fettle("release "+name+" --yes", 2, "still finds XidFatal")
	if out := s.run("nodeagent clear-faults 2>&1 || echo status $?"); !strings.Contains(out, "status 1") {
		t.Errorf("while the check finds the fault: %s", out)
	}
	hide()
	if out := s.run("nodeagent check gpu-xid || true"); !strings.Contains(out, "XidFatal") {
		t.Errorf("a single run omits the fault: %s", out)
	}
	if out := s.run("cat /run/fettle/status.json"); !strings.Contains(out, "XidFatal") || strings.Contains(out, serialOf(7)) {
		t.Errorf("the world-readable status must have the fault without its serial number: %s", out)
	}
	s.fettle("why "+name, 0, "kubectl fettle release "+name)
	s.fettle("why -o wide "+name, 0, "nodeagent clear-faults")
	s.fettle("ticket "+name, 0, "replace the device", "kubectl fettle release "+name, "silence "+name+" Xid54 --part "+serialOf(7))
	s.fettle("release -l kubernetes.io/os=linux --yes --wait --timeout=1m", 0, "XidFatal (Xid54) on 0000:df:00.0", "has not changed")
	await.For(s.t, "the release without a quarantine", released)

	fail()
	hide()
	s.run("nodeagent clear-faults gpu-xid")
	await.For(s.t, "the release on the host", released)

	s.patch("repairpolicy/default", "{mode: Automatic, verify: {timeout: 5m}}")
	fail()
	await.For(s.t, "the quarantine", s.history(name, "Quarantined/NeedsTechnician"))
	hide()
	s.fettle("release "+name+" --yes --wait --timeout=5m", 0)
	await.For(s.t, "the release of the quarantine", released)
}
