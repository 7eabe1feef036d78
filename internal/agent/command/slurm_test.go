package command

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/text"
)

// fakeScontrol shows the node in $SHOWN, and records the arguments of any other call.
const fakeScontrol = `if [ "$*" = "show node gpu-17" ]; then printf %s "$SHOWN"; else printf '<%s>' "$@" >>"$0.calls"; fi`

// slurmHost is a directory with a script named scontrol and the socket of an agent.
type slurmHost struct {
	t   *testing.T
	dir string
}

func newSlurmHost(t *testing.T, script, state, reason string) slurmHost {
	h := slurmHost{t, t.TempDir()}
	if err := os.WriteFile(filepath.Join(h.dir, "scontrol"), []byte("#!/bin/sh\n"+script), 0o755); err != nil {
		t.Fatal(err)
	}
	shown := "NodeName=gpu-17 Arch=x86_64 CoresPerSocket=1\n   State=" + state + " ThreadsPerCore=1 TmpDisk=0\n   NextState=DOWN\n"
	if reason != "" {
		shown += "   Reason=" + reason + " [root@2027-01-02T13:00:00]\n"
	}
	t.Chdir(h.dir) // the path of a socket must be short
	t.Setenv("SHOWN", shown+"   Comment=was Reason=fettle: GPULost\n\n")
	t.Setenv("PATH", h.dir)
	t.Setenv("SLURMD_NODENAME", "gpu-17")
	return h
}

func (h slurmHost) startAgent(s api.Status) {
	listener, err := net.Listen("unix", "agent.sock")
	if err != nil {
		h.t.Fatal(err)
	}
	go http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { json.NewEncoder(w).Encode(s) }))
	h.t.Cleanup(func() { listener.Close() })
}

func (h slurmHost) check() (calls, stderr string, code int) {
	_, stderr, code = run(h.t, "slurm-health-check", "--socket=agent.sock")
	recorded, _ := os.ReadFile("scontrol.calls")
	return string(recorded), stderr, code
}

func statusWithFans(parts ...string) api.Status {
	s := api.Status{Health: api.Health{Decided: true}}
	for _, part := range parts {
		s.Health.Faults = append(s.Health.Faults, fettlev1alpha1.HostFault{Check: "bmc", Reason: "FanFailed", Part: part, Class: fettlev1alpha1.ClassNeedsService})
	}
	return s
}

func TestSlurmHealthCheck(t *testing.T) {
	const (
		ours    = "fettle: FanFailed on FAN3"
		wasDown = ours + "; was: Not responding"
		drained = "IDLE+DRAIN"
		resume  = "<update><nodename=gpu-17><state=undrain>"
	)
	drain := func(reason string) string { return "<update><nodename=gpu-17><state=drain><reason=" + reason + ">" }
	withCheck := func(c api.Check) api.Status {
		c.Name = "data"
		return api.Status{Health: api.Health{Decided: true, Checks: []api.Check{c}}}
	}
	withFault := func(f fettlev1alpha1.HostFault) api.Status {
		f.Reason = "XidFatal"
		return api.Status{Health: api.Health{Decided: true, Faults: []fettlev1alpha1.HostFault{f}}}
	}
	healthy := statusWithFans()
	faulty := statusWithFans("FAN3")
	unknown := withCheck(api.Check{Verdict: "unknown", Reason: "Stale"})
	software := withCheck(api.Check{Verdict: "fatal", Reason: "MountMissing", Class: fettlev1alpha1.ClassNotHardware})
	software.Health.Faults = []fettlev1alpha1.HostFault{{Check: "data", Reason: "MountMissing", Class: fettlev1alpha1.ClassNotHardware}}
	remembered := withFault(fettlev1alpha1.HostFault{Class: fettlev1alpha1.ClassBroken, Remembered: true})
	remembered.Health.Decided = false

	type testCase struct {
		name, state, reason string
		agent               api.Status
		want                string
	}
	cases := []testCase{
		{"healthy", "IDLE", "", healthy, ""},
		{"fault on a busy node", "MIXED", "", faulty, drain(ours)},
		{"fault during a reservation", "IDLE+MAINTENANCE+RESERVED", "", faulty, drain(ours)},
		{"same fault", "MIXED+DRAIN", ours, faulty, ""},
		{"same fault with brackets", drained, ours + " [rear]", statusWithFans("FAN3 [rear]"), ""},
		{"another fault", drained, ours, statusWithFans("FAN4"), drain("fettle: FanFailed on FAN4")},
		{"ended fault", drained, ours, withFault(fettlev1alpha1.HostFault{Class: fettlev1alpha1.ClassBroken, End: new(metav1.Now())}), resume},
		{"silenced fault", drained, ours, withFault(fettlev1alpha1.HostFault{Class: fettlev1alpha1.ClassForInformation, Silenced: true}), resume},
		{"remembered fault at the start", "IDLE", "", remembered, drain("fettle: XidFatal")},
		{"starting agent drains nothing", "IDLE", "", api.Status{}, ""},
		{"starting agent resumes nothing", drained, ours, api.Status{}, ""},
		{"stalled agent", drained, ours, api.Status{Health: healthy.Health, Agent: api.Agent{Stalled: "stuck"}}, ""},
		{"stopping agent", drained, ours, api.Status{Health: healthy.Health, Agent: api.Agent{ShuttingDown: true}}, ""},
		{"unknown check drains nothing", "IDLE", "", unknown, ""},
		{"unknown check resumes nothing", drained, ours, unknown, drain("fettle: waiting for data (Stale)")},
		{"fault that is not hardware", "IDLE", "", software, drain("fettle: data (MountMissing)")},
		{"dry run", drained, ours, withCheck(api.Check{Verdict: "unknown", DryRun: true}), resume},
		{"resumed in a dynamic cluster", "IDLE+DRAIN+DYNAMIC_FUTURE", ours, healthy, resume},
		{"our drain was lost in a slow reboot", "DOWN", ours + " : reboot issued : reboot timed out", faulty, drain(ours)},
		{"fault of a node that stays down", "DOWN+DRAIN", wasDown, statusWithFans("FAN4"), ""},
		{"unknown check of a node that stays down", "DOWN+DRAIN", wasDown, unknown, ""},
		{"a node that stays down gets Slurm's reason back", "DOWN+DRAIN", wasDown, healthy, resume + "<reason=Not responding>"},
		{"a node that has returned loses Slurm's reason", drained, wasDown, faulty, drain(ours)},
		{"text stays text", "IDLE", "", statusWithFans("$(id)\n state=down|\x1b\"a\""), drain("fettle: FanFailed on $(id) state=down/ 'a'")},
	}
	for name, agent := range map[string]api.Status{"healthy": healthy, "faulty": statusWithFans("FAN4")} {
		for _, reason := range []string{"", "NHC: check failed", "ticket 7, was " + ours} {
			cases = append(cases, testCase{fmt.Sprintf("%s and drained for %q", name, reason), drained, reason, agent, ""})
		}
		for _, state := range []string{"DOWN", "DOWN+DRAIN", "IDLE+FAIL", "MIXED+DRAIN+REBOOT_REQUESTED", "MIXED@+DRAIN", "MIXED+DRAIN+POWER_DOWN",
			"DOWN+DRAIN+REBOOT_ISSUED", "IDLE+POWERING_DOWN", "IDLE+DRAIN+INVALID_REG"} {
			cases = append(cases, testCase{name + " and " + state, state, ours, agent, ""})
		}
		for _, reason := range []string{"ticket 7", "Not responding since Monday", "new BIOS : reboot issued : reboot complete"} {
			cases = append(cases, testCase{fmt.Sprintf("%s and set down for %q", name, reason), "DOWN+NOT_RESPONDING", reason, agent, ""})
		}
		cases = append(cases, testCase{name + " and down with another's drain", "DOWN+DRAIN", "Not responding", agent, ""})
	}
	for _, open := range []struct{ state, reason string }{
		{"MIXED+REBOOT_REQUESTED", "reboot requested"},
		{"ALLOCATED+REBOOT_REQUESTED", "new BIOS"},
		{"MIXED@", ""},
		{"DOWN+REBOOT_ISSUED", "new BIOS : reboot issued"},
		{"IDLE+DYNAMIC_FUTURE", ""},
		{"FUTURE+DYNAMIC_FUTURE", ""},
		{"MIXED+POWER_DOWN", ""},
		{"IDLE+POWERED_DOWN", ""},
		{"DOWN+NOT_RESPONDING", "Not responding"},
		{"DOWN*", "Not responding"},
		{"DOWN", "Node unexpectedly rebooted"},
		{"DOWN+CLOUD+POWERED_DOWN", "ResumeTimeout reached"},
		{"DOWN", "new BIOS : reboot issued : reboot timed out"},
	} {
		name := open.state + " " + open.reason
		cases = append(cases,
			testCase{"faulty and " + name, open.state, open.reason, faulty, drain(ours + text.Prefixed("; was: ", open.reason))},
			testCase{"healthy and " + name, open.state, open.reason, healthy, ""})
	}
	for _, tc := range cases {
		t.Run(tc.name, func(t *testing.T) {
			h := newSlurmHost(t, fakeScontrol, tc.state, tc.reason)
			h.startAgent(tc.agent)
			if calls, stderr, code := h.check(); calls != tc.want || code != 0 {
				t.Errorf("got %q, want %q; exit status %d, %s", calls, tc.want, code, stderr)
			}
		})
	}
}

func TestSlurmHealthCheckChangesNothingAfterAnError(t *testing.T) {
	for _, tc := range []struct {
		name, script, remove, unset, want string
		code                              int
	}{
		{name: "no agent", remove: "agent.sock", want: "systemctl status nodeagent", code: 2},
		{name: "no scontrol", remove: "scontrol", want: "to PATH", code: 2},
		{name: "no node name", unset: "SLURMD_NODENAME", want: "SLURMD_NODENAME is not set", code: 64},
		{name: "no state", unset: "SHOWN", want: "shows no state", code: 2},
		{name: "no slurmctld", script: "echo Unable to contact >&2; exit 1;", want: "Unable to contact", code: 2},
		{name: "rejected update", script: "[ $1 = show ] || { echo Invalid user id; exit 1; };", want: "Invalid user id", code: 2},
	} {
		t.Run(tc.name, func(t *testing.T) {
			h := newSlurmHost(t, tc.script+fakeScontrol, "IDLE+DRAIN", "fettle: GPULost")
			h.startAgent(statusWithFans())
			os.Remove(tc.remove)
			os.Unsetenv(tc.unset)
			if calls, stderr, code := h.check(); calls != "" || code != tc.code || !strings.Contains(stderr, tc.want) {
				t.Errorf("got %q, exit status %d, %s", calls, code, stderr)
			}
		})
	}
}

func TestSlurmClientIsKilledAtTheDeadline(t *testing.T) {
	newSlurmHost(t, "exec /bin/sleep 3600", "", "")
	ctx, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	if _, err := scontrol(ctx, "show"); err == nil || !strings.Contains(err.Error(), "timed out") {
		t.Errorf("got %v", err)
	}
}
