package catalogue_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/text"
	"github.com/fettle-dev/fettle/test/must"
)

// host runs the health engine with the shipped checks in simulated time. The test supplies their results.
type host struct {
	t        *testing.T
	checks   []health.Check
	engine   *health.Engine
	results  map[string]health.Result
	hardware *fettlev1alpha1.HostHardware
	now      time.Time
	boots    int
	silences []fettlev1alpha1.SilencedFault
}

func newHost(t *testing.T, entries string) *host {
	h := &host{t: t, results: map[string]health.Result{}, now: time.Unix(1e9, 0), engine: health.NewEngine(nil)}
	h.hardware = &fettlev1alpha1.HostHardware{
		System: fettlev1alpha1.HostSystem{Serial: "S"},
		GPUs:   []fettlev1alpha1.DeviceGroup{{Devices: []fettlev1alpha1.HostDevice{{Address: "a", Serial: "A"}, {Address: "b", Serial: "B"}}}},
	}
	h.configure(entries)
	h.restart()
	h.run(time.Minute)
	return h
}

func (h *host) configure(entries string) {
	c, err := config.Parse("f.yaml", []byte("checks: ["+entries+"]"), catalogue.Kinds())
	must.NoError(h.t, err)
	h.checks = catalogue.EngineChecks(c.Checks)
	h.engine.Reconfigure(h.checks, h.now)
}

func (h *host) restart() {
	stored, err := json.Marshal(h.engine.Snapshot())
	must.NoError(h.t, err)
	var saved health.Snapshot
	must.NoError(h.t, json.Unmarshal(stored, &saved))
	h.engine = health.NewEngine(h.checks)
	h.engine.Restore(saved, health.Boot{ID: strconv.Itoa(h.boots)}, h.now)
	h.engine.SetHardware(h.hardware.DeepCopy(), h.now)
}

// reboot hides every fault from the checks.
func (h *host) reboot() {
	h.boots++
	clear(h.results)
	h.restart()
}

func (h *host) run(d time.Duration) {
	for end := h.now.Add(d); h.now.Before(end); h.now = h.now.Add(10 * time.Second) {
		for _, c := range h.checks {
			r, fails := h.results[c.Name]
			if !fails {
				r = probes.OK("fine")
			}
			h.engine.Observe(c.Name, r, h.now)
		}
	}
}

// find makes the first check with a reason report it. After a "+" comes a reason that it hides, and after
// each "#" a code of a subject.
func (h *host) find(reason string, subjects ...string) {
	reason, hidden, hides := strings.Cut(reason, "+")
	c := h.checks[slices.IndexFunc(h.checks, func(c health.Check) bool { return c.Reasons.Has(reason) })]
	codes := map[string]fettlev1alpha1.FaultCodes{}
	for i, subject := range subjects {
		fields := strings.Split(subject, "#")
		subjects[i] = fields[0]
		codes[fields[0]] = fields[1:]
	}
	r := probes.ResultFor(c.Reasons, reason, "found").About(subjects...)
	r.Codes = health.NewCodes(codes)
	latest := map[string]uint64{"": uint64(h.now.Unix())}
	for _, part := range subjects {
		latest[part] = latest[""]
	}
	r.Occurrences = health.NewOccurrences(latest)
	if hides {
		r.Hidden = new(probes.ResultFor(c.Reasons, hidden, "found"))
	}
	h.results[c.Name] = r
}

// play runs the steps of a script, and the checks for a minute after each. REASON@PART is a result, -REASON@PART a silence,
// and CHECK=SEVERITY a setting.
func (h *host) play(script string) {
	gpus := h.hardware.GPUs[0].Devices
	steps := map[string]func(){
		"pass":      func() { clear(h.results) },
		"wait":      func() { h.run(5 * time.Minute) },
		"restart":   h.restart,
		"expire":    func() { h.run(silenceLength) },
		"unsilence": func() { h.engine.SetSilences(nil, h.now) },
		"reboot":    h.reboot,
		"release": func() {
			for _, f := range h.engine.Release(func(fettlev1alpha1.HostFault) bool { return true }, h.now) {
				delete(h.results, f.Check)
			}
		},
		"overrule": func() { h.engine.Release(func(fettlev1alpha1.HostFault) bool { return true }, h.now) }, // the check still finds it
		"unmount": func() {
			r := h.results["node-storage"]
			r.Remembered = true
			h.results["node-storage"] = r
		},
		"new-a":     func() { gpus[0].Serial += "'" },
		"new-b":     func() { gpus[1].Serial += "'" },
		"new-board": func() { h.hardware.System.Serial += "'" },
		"swap":      func() { gpus[0].Serial, gpus[1].Serial = gpus[1].Serial, gpus[0].Serial },
		"edit":      func() { h.configure("{name: gpu-xid, shipped: false}") },
		"disable":   func() { h.configure("{name: gpu-xid, disabled: true}") },
	}
	for step := range strings.FieldsSeq(script) {
		switch check, severity, isSetting := strings.Cut(step, "="); {
		case steps[step] != nil:
			steps[step]()
		case step[0] == '-':
			h.silence(step[1:])
		case isSetting:
			h.configure(fmt.Sprintf("{name: %s, severity: %s}", check, severity))
		default:
			fields := strings.Split(step, "@")
			h.find(fields[0], fields[1:]...)
		}
		h.engine.SetHardware(h.hardware.DeepCopy(), h.now)
		h.run(time.Minute)
	}
}

// isClosed reports whether a shipped rule taints the node while it serves.
func (h *host) isClosed() bool {
	files, err := filepath.Glob("../../../deploy/examples/*.yaml")
	must.NoError(h.t, err)
	for _, file := range files {
		manifest, err := os.ReadFile(file)
		must.NoError(h.t, err)
		var rule struct {
			Spec struct {
				Conditions      []struct{ Type string }
				EnforcementMode string
			}
		}
		must.NoError(h.t, yaml.Unmarshal(manifest, &rule))
		for _, required := range rule.Spec.Conditions {
			fails := func(c health.Condition) bool { return c.Type == required.Type && c.Status == health.StatusFalse }
			if rule.Spec.EnforcementMode == "continuous" && slices.ContainsFunc(h.engine.Report().Conditions, fails) {
				return true
			}
		}
	}
	return false
}

// record describes the published faults.
func (h *host) record() string {
	var entries []string
	for _, f := range h.engine.Report().Faults {
		repeats := strings.TrimSuffix(fmt.Sprintf("+%d", f.Repeats), "+0")
		entries = append(entries, text.Join(" ", f.Reason, strings.Join(f.Codes, " "), f.Part, f.Serial, string(f.Class), string(f.EndedBy), repeats))
	}
	return strings.Join(entries, ", ")
}

func TestShippedRuleClosesTheNodeForEveryHardwareFault(t *testing.T) {
	for _, kind := range catalogue.Kinds() {
		entry := ""
		if kind.Template {
			entry = "{name: own, kind: " + kind.Name + "}"
		}
		for _, name := range slices.Concat(kind.Reasons.OfClass(reasons.Broken), kind.Reasons.OfClass(reasons.NeedsService)) {
			h := newHost(t, entry)
			h.results[map[bool]string{true: "own", false: kind.Name}[kind.Template]] = probes.ResultFor(kind.Reasons, name, "found")
			h.run(time.Minute + kind.Reasons.Find(name).Grace)
			if class := h.engine.Report().Failing()[0].Class; !h.isClosed() || class != kind.Reasons.Find(name).Class {
				t.Errorf("%s of %s has the class %q; closed: %t", name, kind.Name, class, h.isClosed())
			}
		}
	}
}

func TestEveryFatalReasonClosesTheNodeOrStatesWhyNot(t *testing.T) {
	for _, kind := range catalogue.Kinds() {
		for _, r := range kind.Reasons {
			if r.Severity != reasons.Fatal || kind.Template || r.Class.OfHardware() {
				continue
			}
			h := newHost(t, "")
			h.results[kind.Name] = probes.ResultFor(kind.Reasons, r.Name, "found")
			h.run(time.Minute)
			if why := catalogue.WhyOpen(kind, r); h.isClosed() == (why != "") {
				t.Errorf("%s of %s: closed: %t, and why not: %q; set either Closes or StaysOpen", r.Name, kind.Name, h.isClosed(), why)
			}
			if class := h.engine.Report().Failing()[0].Class; class.OfHardware() {
				t.Errorf("%s of %s has the class %s", r.Name, kind.Name, class)
			}
		}
	}
}

func TestLifeOfAFault(t *testing.T) {
	const closed, open = true, false
	for name, tc := range map[string]struct {
		script string
		closed bool
		record string
	}{
		"it ends by itself":             {"FanFailed@f pass", open, "FanFailed f NeedsService Recovered"},
		"an oops closes the node":       {"KernelOops", closed, "KernelOops NotHardware"},
		"a reboot ends an oops":         {"KernelOops reboot", open, "KernelOops NotHardware Rebooted"},
		"a lowered oops":                {"kernel-log=degraded KernelOops", open, "KernelOops ForInformation"},
		"process IDs run out":           {"ProcessIDsExhausted", closed, "ProcessIDsExhausted NotHardware"},
		"process IDs are freed":         {"ProcessIDsExhausted pass", open, "ProcessIDsExhausted NotHardware Recovered"},
		"file handles run out":          {"FileHandlesExhausted", closed, "FileHandlesExhausted NotHardware"},
		"a critical task hangs":         {"CriticalTaskHung", closed, "CriticalTaskHung NotHardware"},
		"the root is read-only":         {"FilesystemReadOnly", closed, "FilesystemReadOnly NotHardware"},
		"the kubelet's space runs out":  {"SpaceExhausted", open, "SpaceExhausted NotHardware"},
		"each part has its own":         {"FanFailed@f@g FanFailed@g", closed, "FanFailed g NeedsService, FanFailed f NeedsService Recovered"},
		"repeats are merged":            {"FanFailed pass FanFailed", closed, "FanFailed NeedsService +1"},
		"a restart is no repeat":        {"FanFailed restart", closed, "FanFailed NeedsService"},
		"a reboot cures it":             {"ECCErrors@a reboot", open, "ECCErrors a A NeedsService Rebooted"},
		"a new part cures it":           {"ECCErrors@a reboot new-a", open, "ECCErrors a A NeedsService PartReplaced"},
		"it outlasts its part briefly":  {"ECCErrors@a new-a reboot", open, "ECCErrors a A NeedsService PartReplaced"},
		"it takes another form":         {"GPUFellOffTheBus GPUMissing", closed, "GPUMissing Broken, GPUFellOffTheBus Broken Superseded"},
		"reboots hide an Xid":           {"XidFatal@a reboot restart reboot", closed, "XidFatal a A Broken"},
		"a reboot hides bad memory":     {"MemoryErrorsUncorrected reboot", closed, "MemoryErrorsUncorrected NeedsService"},
		"a machine check expires":       {"HardwareError pass", closed, "HardwareError NeedsService"},
		"an oops hides a machine check": {"KernelOops+HardwareError reboot", closed, "HardwareError NeedsService, KernelOops NotHardware Rebooted"},
		"the driver is missing":         {"XidFatal reboot DriverNotLoaded", closed, "XidFatal Broken, DriverNotLoaded NotHardware"},
		"its part changes":              {"XidFatal@a reboot new-a", open, "XidFatal a A Broken PartReplaced"},
		"another part changes":          {"XidFatal@a reboot new-b new-board", closed, "XidFatal a A Broken"},
		"its part moves":                {"XidFatal@a reboot swap", closed, "XidFatal b A Broken"},
		"its part changes after a move": {"XidFatal@a reboot swap new-b", open, "XidFatal b A Broken PartReplaced"},
		"one of two parts changes":      {"XidFatal@a reboot XidFatal@b reboot new-b", closed, "XidFatal a A Broken, XidFatal b B Broken PartReplaced"},
		"the new part fails too":        {"XidFatal@a reboot new-a XidFatal@a", closed, "XidFatal a A' Broken, XidFatal a A Broken PartReplaced"},
		"a GPU cures no machine check":  {"HardwareError reboot new-a", closed, "HardwareError NeedsService"},
		"a new system does":             {"HardwareError reboot new-board", open, "HardwareError NeedsService PartReplaced"},
		"a release":                     {"XidFatal reboot release restart reboot", open, "XidFatal Broken Released"},
		"a lost disk is mounted again":  {"DataDiskFailed@d unmount pass", open, "DataDiskFailed d Broken Recovered"},
		"a lost disk is released":       {"DataDiskFailed@d unmount restart release", open, "DataDiskFailed d Broken Released"},
		"a dead disk is still mounted":  {"DataDiskFailed@d release", closed, "DataDiskFailed d Broken"},
		"a release while it is found":   {"XidFatal release reboot", closed, "XidFatal Broken"},
		"it returns after a release":    {"XidFatal reboot release XidFatal reboot", closed, "XidFatal Broken +1"},
		"the third release":             {strings.Repeat("XidFatal reboot release ", 3), open, "XidFatal Broken Released +2"},
		"its check gets other options":  {"XidFatal reboot edit", closed, "XidFatal Broken"},
		"its check is disabled":         {"XidFatal reboot disable", open, "XidFatal Broken Reconfigured"},
		"its severity is lowered":       {"XidFatal reboot gpu-xid=degraded", open, "XidFatal Broken Reconfigured"},
		"its severity was lowered":      {"gpu-xid=degraded XidFatal reboot", open, "XidFatal ForInformation Rebooted"},
		"a lowered link":                {"gpu-nvlink=degraded NVLinkDown", open, "NVLinkDown ForInformation"},
		"a lowered disk":                {"raid-arrays=degraded ArrayFailed", open, "ArrayFailed ForInformation"},
		"the severity info":             {"bmc=info FanFailed", open, ""},
		"the fabric starts":             {"FabricNotReady", open, "FabricNotReady NotHardware"},
		"the fabric never starts":       {"FabricNotReady wait restart", closed, "FabricNotReady Broken"},
		"the manager stays down":        {"FabricManagerDown wait", closed, "FabricManagerDown Broken"},
		"a route recovers":              {"FabricDegraded", open, "FabricDegraded ForInformation"},
		"a route stays unhealthy":       {"FabricDegraded wait", closed, "FabricDegraded NeedsService"},
		"the fabric fails":              {"FabricFailed", closed, "FabricFailed Broken"},
		"its driver's pod is deleted":   {"FabricFailed NVMLLibraryMissing", open, "FabricFailed Broken, NVMLLibraryMissing NotHardware"},
		"its driver stops working":      {"FabricFailed NVMLFailed", open, "FabricFailed Broken, NVMLFailed NotHardware"},
		"the RDMA driver never starts":  {"InfiniBandDriverMissing" + strings.Repeat(" wait", 5), open, "InfiniBandDriverMissing NotHardware"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t, "")
			h.play(tc.script)
			if got := h.record(); got != tc.record || h.isClosed() != tc.closed {
				t.Errorf("got %q, closed: %t; want %q", got, h.isClosed(), tc.record)
			}
			if r := h.engine.Report(); len(r.Failing()) > 0 != slices.ContainsFunc(r.Faults, fettlev1alpha1.HostFault.IsOpen) {
				t.Errorf("the failing checks disagree with the record: %+v", r.Failing())
			}
			before := h.engine.Revision()
			if h.run(time.Minute); h.engine.Revision() != before {
				t.Error("the state changes while the host does not")
			}
		})
	}
}

func TestRememberedFaultShowsAtOnceAndBeforeMilderOnes(t *testing.T) {
	for reason, milder := range map[string]string{"XidFatal": "XidResetAdvised", "HardwareError": "AMDGPUUncorrectableError"} {
		h := newHost(t, "")
		h.play(reason + "@a@b")
		before := h.engine.Report().Failing()[0]
		if h.reboot(); !h.isClosed() {
			t.Errorf("%s: the node is open", reason)
		}
		h.play(milder)
		if got := h.engine.Report().Failing()[0]; got.Reason != reason || got.Class != before.Class || got.Subjects != before.Subjects || !got.Since.Equal(before.Since) {
			t.Errorf("got %+v, and %+v before the reboot", got, before)
		}
	}
}

func TestOldReleaseDoesNotEndALaterOccurrence(t *testing.T) {
	h := newHost(t, "")
	h.play("XidFatal reboot")
	released := &fettlev1alpha1.Host{}
	released.Annotations = map[string]string{fettlev1alpha1.ReleasedFaultsAnnotation: "other," + h.engine.Report().Faults[0].ReleaseID}
	for _, want := range []int{1, 0} {
		if ended := h.engine.Release(released.Releases, h.now); len(ended) != want {
			t.Errorf("%v have ended, want %d", ended, want)
		}
		h.play("XidFatal reboot")
	}
}

func TestRecordKeepsWhatMattersWithinItsLimits(t *testing.T) {
	h := newHost(t, "")
	h.play("XidFatal ECCErrors reboot")
	for i := range 2 * health.MaxFaults {
		h.find("TaskHung", fmt.Sprint(i, strings.Repeat("<", 100)))
		h.run(time.Second)
	}
	list := h.engine.Report().Faults
	encoded, err := json.Marshal(list)
	must.NoError(h.t, err)
	if stored := len(h.engine.Snapshot().Faults); len(encoded) > health.MaxFaultBytes || stored > health.MaxFaults || list[0].Reason != "XidFatal" || list[2].Reason != "ECCErrors" {
		t.Errorf("%d faults are stored, and %d bytes published: %.600s", stored, len(encoded), encoded)
	}
	h.now = h.now.AddDate(0, 2, 0)
	h.play("pass")
	if list := h.engine.Report().Faults; len(list) != 2 {
		t.Errorf("after two months: %v", list)
	}
}
