package xid

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/kmsg"
	"github.com/fettle-dev/fettle/internal/host/kmsg/tally"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestParse(t *testing.T) {
	for _, tc := range []struct {
		driver, text string
		want         flatEvent
	}{
		{"2012", "NVRM: Xid (0000:03:00): 6, PE0005", flatEvent{address: "0000:03:00.0", code: 6, text: ", PE0005"}},
		{"2016", "NVRM: Xid (PCI:0000:03:00): 14, Channel 00000001", flatEvent{address: "0000:03:00.0", code: 14, text: ", Channel 00000001"}},
		{"470", "NVRM: Xid (PCI:0000:05:00): 79, pid='<unknown>', name=<unknown>, GPU has fallen off the bus.", flatEvent{address: "0000:05:00.0", code: 79, text: ", pid='<unknown>', name=<unknown>, GPU has fallen off the bus."}},
		{"535", "NVRM: Xid (PCI:0000:9B:00): 31, pid=1234, name=python, Ch 00000008, intr 00000000.", flatEvent{address: "0000:9b:00.0", code: 31, text: ", pid=1234, name=python, Ch 00000008, intr 00000000."}},
		{"535, partitioned", "NVRM: Xid (PCI:0000:b7:00 GPU-I:05): 13, pid=1, name=x, Graphics SM Warp Exception", flatEvent{address: "0000:b7:00.0", code: 13, text: ", pid=1, name=x, Graphics SM Warp Exception"}},
		{"580", "NVRM: Xid (PCI:00000018:01:00.0): 149, NETIR_LINK_EVT Fatal XC1 i0 Link 08", flatEvent{address: "0018:01:00.0", code: 149, text: ", NETIR_LINK_EVT Fatal XC1 i0 Link 08"}},
		{"565", "NVRM: Xid (PCI:0000:9b:00): 154, GPU recovery action changed from 0x0 (None) to 0x1 (GPU Reset Required)", flatEvent{address: "0000:9b:00.0", code: 154, text: "1 (GPU Reset Required)"}},
		{"470", "nvidia-nvswitch3: SXid (PCI:0000:c2:00.0): 24007, Fatal, Link 45 sourcequeue", flatEvent{isSwitch: true, address: "0000:c2:00.0", code: 24007, text: ", Fatal, Link 45 sourcequeue"}},
		{"535", "NVRM: GPU 0000:05:00.0: GPU has fallen off the bus.", flatEvent{address: "0000:05:00.0", code: 79}},
		{"550", "NVRM: The NVIDIA GPU 0000:04:00.0 (PCI ID: 10de:2330) has fallen off the bus and is not responding to commands.", flatEvent{address: "0000:04:00.0", code: 79}},
		{"535, multi-line", "NVRM: The NVIDIA GPU 0000:04:00.0\nNVRM: (PCI ID: 10de:2330) installed in this system has\nNVRM: fallen off the bus and is not responding to commands.", flatEvent{address: "0000:04:00.0", code: 79}},
		{"390", "NVRM: GPU at 0000:04:00.0 has fallen off the bus.", flatEvent{address: "0000:04:00.0", code: 79}},
	} {
		t.Run(tc.driver+"/"+tc.text, func(t *testing.T) {
			if got, ok := parseFlat(tc.text); !ok || got != tc.want {
				t.Errorf("got %+v, %t", got, ok)
			}
			if !slices.ContainsFunc(Rule{Switch: tc.want.isSwitch, Codes: []int{tc.want.code}}.texts(), func(text string) bool { return strings.Contains(tc.text, text) }) {
				t.Error("the rule's prefilter does not match the message")
			}
		})
	}
	for _, text := range []string{
		"", "NVRM: Xid (PCI:0000:03:00): x", "NVRM: Xid (PCI:03): 14", "NVRM: Xid (PCI:0000:03:00", "python: NVRM: Xid (PCI:0000:03:00): 79, quoted",
		"NVRM: GPU at PCI:0000:05:00: GPU-7d2b", "NVRM: Xid (PCI:0000:03:00): 99999999999999999999, x",
	} {
		if got, ok := parse(text); ok {
			t.Errorf("%q: got %+v, want no match", text, got)
		}
	}
}

// Overriding one code must not reset the counts of other codes, even those listed in the same built-in rule.
func TestOverrideDoesNotAffectOtherRules(t *testing.T) {
	definitions := func(p policy) map[string]string {
		all := map[string]string{}
		for i, r := range p.rules() {
			all[fmt.Sprint(p[i].Switch, p[i].Codes, p[i].Text)] = r.Definition()
		}
		return all
	}
	builtin := builtinPolicy(t)
	was := definitions(builtin.split())
	is := definitions(builtin.withOverrides([]Rule{{Codes: []int{119}, Severity: info}, {Codes: []int{31}, Severity: info}}).split())
	changed := 0
	for rule, definition := range was {
		if is[rule] != definition {
			changed++
		}
	}
	// The changed rules are that of 119 and the one that counts 13, 31 and 69 together.
	if _, kept := is["false [120]"]; !kept || changed != 2 || is["false [120]"] != was["false [120]"] || is["false [119]"] == was["false [119]"] {
		t.Errorf("%d rules changed, want 2, including 119 but not 120", changed)
	}
}

func (p policy) evaluate(faults []tally.Fault) health.Result { return evaluate(p.interpret(faults, 0)) }

func evaluateMessages(p policy, texts ...string) (health.Result, *tally.Counter) {
	counts := tally.New(p.rules())
	for i, text := range texts {
		counts.Observe(kmsg.Record{At: time.Duration(i) * time.Second, Text: text})
	}
	return p.evaluate(counts.ActiveFaults(time.Duration(len(texts)) * time.Second)), counts
}

func xid(code int, text string) string {
	return fmt.Sprintf("NVRM: Xid (PCI:0000:05:00): %d, %s", code, text)
}

func builtinPolicy(t testing.TB) policy {
	t.Helper()
	p, err := loadBuiltinPolicy()
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestBuiltinPolicy(t *testing.T) {
	p := builtinPolicy(t)
	for i, r := range p {
		if r.Says == "" {
			t.Errorf("rule %d has no description: %+v", i, r)
		}
	}
	times := func(n int, text string) []string { return slices.Repeat([]string{text}, n) }
	for _, tc := range []struct {
		name    string
		logged  []string
		reason  string
		message string
	}{
		{name: "nothing", reason: health.ReasonOK, message: "the driver has logged no GPU faults"},
		{name: "informational and unknown codes", logged: append(times(20, xid(45, "x")), xid(63, "x"), xid(43, "x"), xid(12345, "x")), reason: health.ReasonOK, message: "the driver has logged no GPU faults"},
		{name: "single application fault", logged: []string{xid(31, "x")}, reason: health.ReasonOK, message: "the driver has logged no GPU faults"},
		{name: "one crash with many messages", logged: times(10, xid(31, "x")), reason: health.ReasonOK, message: "the driver has logged no GPU faults"},
		{name: "repeated application faults", logged: times(50, xid(31, "x")), reason: ApplicationFault, message: "0000:05:00.0 Xid 31 (a program uses the GPU wrongly again and again)"},
		{name: "repeated failures to access a peer", logged: times(50, xid(145, "RLW_RXPIPE Nonfatal XC0")), reason: ApplicationFault, message: "0000:05:00.0 Xid 145 (programs repeatedly fail to access other GPUs)"},
		{name: "fallen off the bus", logged: []string{xid(79, "GPU has fallen off the bus.")}, reason: RebootRequired, message: "0000:05:00.0 Xid 79 (the GPU fell off the bus)"},
		{name: "fallen off the bus, without a code", logged: []string{"NVRM: GPU 0000:05:00.0: GPU has fallen off the bus."}, reason: RebootRequired, message: "0000:05:00.0 Xid 79 (the GPU fell off the bus)"},
		{name: "timeout caused by memory", logged: []string{xid(175, "x")}, reason: ResetRequired, message: "0000:05:00.0 Xid 175 (the GPU's system processor timed out because of its memory)"},
		{name: "pending bank remapping", logged: []string{xid(177, "x")}, reason: ResetAdvised, message: "0000:05:00.0 Xid 177 (a memory bank will be remapped at the next reset)"},
		{name: "single NVLink error", logged: []string{xid(74, "x")}, reason: ResetAdvised, message: "0000:05:00.0 Xid 74 (NVLink error)"},
		{name: "two NVLink errors", logged: times(2, xid(74, "x")), reason: ResetRequired, message: "0000:05:00.0 Xid 74 (NVLink error again and again)"},
		{name: "non-fatal NVLink error with a newer code", logged: []string{xid(149, "NETIR_LINK_EVT Nonfatal XC0 i0 Link 08")}, reason: ContactSupport, message: "0000:05:00.0 Xid 149 (NVLink error)"},
		{name: "fatal NVLink error with a newer code", logged: []string{xid(149, "NETIR_LINK_EVT Fatal XC1 i0 Link 08")}, reason: ResetRequired, message: "0000:05:00.0 Xid 149 (fatal NVLink error)"},
		{name: "fatal NVSwitch error", logged: []string{"nvidia-nvswitch3: SXid (PCI:0000:c2:00.0): 24007, Fatal, Link 45 sourcequeue"}, reason: ResetRequired, message: "0000:c2:00.0 SXid 24007 (fatal error of an NVSwitch)"},
		{name: "non-fatal NVSwitch error", logged: []string{"nvidia-nvswitch3: SXid (PCI:0000:c2:00.0): 20034, Non-fatal, Link 45 LTSSM Fault Up"}, reason: health.ReasonOK, message: "the driver has logged no GPU faults"},
		{name: "only the worst reason is reported, for all devices", logged: []string{
			xid(94, "x"), "NVRM: Xid (PCI:0000:06:00): 95, x", "NVRM: Xid (PCI:0000:05:00): 48, x",
		}, reason: ResetRequired, message: "0000:05:00.0 Xid 48 (uncorrectable memory error); 0000:06:00.0 Xid 95 (a memory error that was not contained)"},
		{name: "the driver requests a reset", logged: []string{xid(154, "GPU recovery action changed from 0x0 (None) to 0x1 (GPU Reset Required)")}, reason: ResetRequired, message: "0000:05:00.0 Xid 154 (the driver wants the GPU reset)"},
		{name: "the driver requests a reset, then a reboot", logged: []string{
			xid(154, "GPU recovery action changed from 0x0 (None) to 0x1 (GPU Reset Required)"),
			xid(154, "GPU recovery action changed from 0x1 (GPU Reset Required) to 0x2 (Node Reboot Required)"),
		}, reason: RebootRequired, message: "0000:05:00.0 Xid 154 (the driver wants the machine rebooted)"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r, _ := evaluateMessages(p, tc.logged...)
			if r.Reason != tc.reason || r.Message != tc.message {
				t.Errorf("got  %+v\nwant %s: %s", r, tc.reason, tc.message)
			}
			if err := Xid.ValidateResult(r); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestDriverFailureDoesNotHideAdvisedReset(t *testing.T) {
	p := policy{{Codes: []int{168}, Severity: degraded, Action: reset}}
	for i := range driverRules {
		if got := p.evaluate([]tally.Fault{{Rule: len(p) + i}, {Rule: 0}}); got.Reason != ResetAdvised {
			t.Errorf("got %s, want %s", got.Reason, ResetAdvised)
		}
	}
}

func TestFaultClearing(t *testing.T) {
	p := builtinPolicy(t)
	lost := []string{xid(79, "x"), "NVRM: Xid (PCI:0000:06:00): 48, x"}
	for _, tc := range []struct {
		name, text, left string
	}{
		{name: "recovery action changes to None", text: xid(154, "GPU recovery action changed from 0x2 (Node Reboot Required) to 0x0 (None)"), left: "0000:06:00.0 Xid 48 (uncorrectable memory error)"},
		{name: "the driver is reloaded", text: "NVRM: loading NVIDIA UNIX x86_64 Kernel Module  535.129.03  Thu Oct 19 18:56:32 UTC 2023"},
		{name: "the open driver is reloaded", text: "NVRM: loading NVIDIA UNIX Open Kernel Module for x86_64  550.54.15  Release Build"},
		{name: "a GPU is enumerated at the address", text: "pci 0000:05:00.0: [10de:2330] type 00 class 0x030200", left: "0000:06:00.0 Xid 48 (uncorrectable memory error)"},
		{name: "another vendor's device is enumerated at the address", text: "pci 0000:05:00.0: [8086:2330] type 00 class 0x020000", left: "0000:05:00.0 Xid 79 (the GPU fell off the bus)"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r, counts := evaluateMessages(p, append(slices.Clone(lost), tc.text)...)
			if tc.left == "" && r.Verdict != health.OK || tc.left != "" && r.Message != tc.left {
				t.Errorf("got %+v, want %q", r, tc.left)
			}
			if len(counts.ActiveFaults(1000*time.Hour)) == 0 && tc.left != "" {
				t.Error("the fault expired, want it to persist")
			}
		})
	}
}

func TestConfiguredRulesOverrideBuiltinPolicy(t *testing.T) {
	p := builtinPolicy(t).withOverrides([]Rule{
		{Codes: []int{79}, Severity: info},
		{Codes: []int{45}, Severity: degraded, Action: contact, Count: 2, Says: "custom description"},
		{Switch: true, Codes: []int{20034}, Severity: degraded, Action: reset},
	})
	if r, _ := evaluateMessages(p, xid(79, "x")); r.Verdict != health.OK {
		t.Errorf("79: %+v", r)
	}
	if r, _ := evaluateMessages(p, xid(45, "x"), xid(45, "x")); r.Message != "0000:05:00.0 Xid 45 (custom description)" || r.Reason != ContactSupport {
		t.Errorf("45: %+v", r)
	}
	if r, _ := evaluateMessages(p, "nvidia-nvswitch3: SXid (PCI:0000:c2:00.0): 20034, Fatal, x"); r.Reason != ResetAdvised || r.Message != "0000:c2:00.0 SXid 20034" {
		t.Errorf("20034: %+v", r)
	}
	if r, _ := evaluateMessages(p, "nvidia-nvswitch3: SXid (PCI:0000:c2:00.0): 20035, Fatal, x"); r.Reason != ResetRequired {
		t.Errorf("20035: %+v", r)
	}
	if r, _ := evaluateMessages(p, xid(48, "x")); r.Reason != ResetRequired {
		t.Errorf("48: %+v", r)
	}
}

// newGPUHost creates a fake host with one GPU-class PCI device from the given vendor.
func newGPUHost(t *testing.T, vendor string) (probes.Env, *hostfs.Root) {
	t.Helper()
	dir := t.TempDir()
	device := filepath.Join(dir, "sys/bus/pci/devices/0000:05:00.0")
	if err := os.MkdirAll(device, 0o755); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"vendor": vendor, "class": "0x030200", "config": "\xde\x10\x30\x23"} {
		if err := os.WriteFile(filepath.Join(device, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	host, err := hostfs.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = host.Close() })
	return probes.Env{Host: host, NVIDIA: nvidia.New(host, func(string) string { return "" })}, host
}

func TestHostWithoutGPUsIsNotApplicable(t *testing.T) {
	env, _ := newGPUHost(t, "0x8086")
	p := Xid.Build(env, Xid.NewOptions())
	if r := p.Run(t.Context()); r.Verdict != health.NotApplicable {
		t.Errorf("%+v", r)
	}
}

// An unreadable bus must not be mistaken for a host without GPUs.
func TestUnreadablePCIBusIsUnknown(t *testing.T) {
	env, _ := newGPUHost(t, "0x8086")
	p := Xid.Build(env, Xid.NewOptions())
	devices := env.Host.Path("/sys/bus/pci/devices")
	if err := errors.Join(os.Rename(devices, devices+"-moved"), os.WriteFile(devices, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if r := p.Run(t.Context()); r.Verdict != health.Unknown || r.Reason != NotJudged {
		t.Errorf("%+v", r)
	}
	if err := errors.Join(os.Remove(devices), os.Rename(devices+"-moved", devices)); err != nil {
		t.Fatal(err)
	}
	if r := p.Run(t.Context()); r.Verdict != health.NotApplicable {
		t.Errorf("after restoring the bus: got %+v, want NotApplicable", r)
	}
}

// A GPU that fell off the bus may no longer be listed when the agent restarts.
func TestGPUSeenBeforeRestartKeepsCheckActive(t *testing.T) {
	file := filepath.Join(t.TempDir(), "baselines.json")
	follows := func(vendor, boot string) bool {
		env, _ := newGPUHost(t, vendor)
		env.Baselines = baselines.Open(file, boot, slog.New(slog.DiscardHandler))
		defer env.Baselines.Close()
		return Xid.Build(env, Xid.NewOptions()).Run(t.Context()).Message != "there is no NVIDIA GPU on the PCI bus"
	}
	for _, tc := range []struct {
		name, vendor, boot string
		want               bool
	}{
		{"GPU is present", "0x10de", "one", true},
		{"GPU is gone after an agent restart", "0x8086", "one", true},
		{"GPU is gone after a reboot", "0x8086", "two", false},
	} {
		if got := follows(tc.vendor, tc.boot); got != tc.want {
			t.Errorf("%s: check applies: %t, want the opposite", tc.name, got)
		}
	}
}

// The test writes driver messages to the real kernel log of the test host.
func TestFaultAndRecoveryThroughRealKernelLog(t *testing.T) {
	tier.Root(t)
	env, _ := newGPUHost(t, "0x10de")
	root, err := hostfs.Open("/")
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	device, err := os.OpenFile("/dev/kmsg", os.O_WRONLY, 0)
	if err != nil {
		t.Skip("cannot write to the kernel log: ", err)
	}
	defer device.Close()
	log := kmsg.New(root, slog.New(slog.DiscardHandler))
	defer log.Close()
	env.KernelLog = log
	o := Xid.NewOptions().(*Options)
	o.FromProcesses = true
	p := Xid.Build(env, o)
	address := fmt.Sprintf("%04x:05:00", os.Getpid()&0xffff)
	waitFor := func(what string, is func(health.Result) bool) {
		t.Helper()
		for began := time.Now(); ; time.Sleep(time.Millisecond) {
			r := p.Run(t.Context())
			if is(r) {
				return
			}
			if time.Since(began) > time.Minute {
				t.Fatalf("timed out waiting for state %s: %+v", what, r)
			}
		}
	}
	named := func(r health.Result) bool { return strings.Contains(r.Message, address) }
	waitFor("healthy", func(r health.Result) bool { return !named(r) && r.Verdict != health.Unknown })
	fmt.Fprintf(device, "<4>NVRM: Xid (PCI:%s): 79, pid='<unknown>', name=<unknown>, GPU has fallen off the bus.\n", address)
	waitFor("lost", func(r health.Result) bool { return named(r) && r.Reason == RebootRequired })
	fmt.Fprintf(device, "<4>NVRM: Xid (PCI:%s): 154, GPU recovery action changed from 0x2 (Node Reboot Required) to 0x0 (None)\n", address)
	waitFor("recovered", func(r health.Result) bool { return !named(r) })
}

func TestResetRecordClearsResetFaults(t *testing.T) {
	p := builtinPolicy(t)
	const isSwitch = "nvidia-nvswitch3: SXid (PCI:0000:c2:00.0): 24007, Fatal, Link 45 sourcequeue"
	for _, tc := range []struct{ name, fault, record, reason string }{
		{"same GPU", xid(48, "x"), "fettle: GPU reset: 0000:05:00.0", health.ReasonOK},
		{"address in nvidia-smi format", xid(74, "x"), "fettle: GPU reset: 00000000:05:00.0", health.ReasonOK},
		{"all devices", isSwitch, "fettle: GPU reset: all", health.ReasonOK},
		{"different GPU", xid(48, "x"), "fettle: GPU reset: 0000:06:00.0", ResetRequired},
		{"empty address", xid(48, "x"), "fettle: GPU reset: ", ResetRequired},
		{"quoted", xid(48, "x"), "sudo[7]: fettle: GPU reset: all", ResetRequired},
		{"fault requires a reboot", xid(79, "x"), "fettle: GPU reset: all", RebootRequired},
	} {
		_, counts := evaluateMessages(p, tc.fault)
		counts.ObserveRepair(kmsg.Record{Text: tc.record, FromProcess: true})
		if r := p.evaluate(counts.ActiveFaults(time.Second)); r.Reason != tc.reason {
			t.Errorf("%s: %+v", tc.name, r)
		}
	}
}

func FuzzMessages(f *testing.F) {
	for _, text := range []string{xid(79, "x"), xid(154, "(None)"), "NVRM: GPU 0000:05:00.0: GPU has fallen off the bus.", "pci 0000:05:00.0: [10de:2330] type", "nvidia-nvswitch3: SXid (PCI:0000:c2:00.0): 24007, Fatal"} {
		f.Add(text)
	}
	p := builtinPolicy(f)
	f.Fuzz(func(t *testing.T, text string) {
		r, _ := evaluateMessages(p, text, text)
		if err := Xid.ValidateResult(r); err != nil {
			t.Errorf("%+v: %v", r, err)
		}
	})
}

func FuzzResetRecord(f *testing.F) {
	f.Add("all")
	f.Add("0000:05:00.0")
	f.Fuzz(func(t *testing.T, device string) {
		if address, is := parseResetRecord(resetRecord + device); is && address == "" && strings.TrimSpace(device) != "all" {
			t.Errorf("%q clears the faults of all GPUs", device)
		}
	})
}

func TestRepeatedXidKeepsItsFirstLine(t *testing.T) {
	p := builtinPolicy(t)
	counter := tally.New(p.rules())
	for i := range 3 {
		counter.Observe(kmsg.Record{At: time.Duration(7+i) * time.Second, Text: xid(79, fmt.Sprint("pid=", i))})
		got := p.evaluate(counter.ActiveFaults(time.Minute))
		if string(got.KernelLog) != "[7.000000] "+xid(79, "pid=0") || got.Subjects != "0000:05:00.0" {
			t.Errorf("after line %d: %+v", i, got)
		}
	}
}
