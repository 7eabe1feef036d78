package adopt_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/fettle-dev/fettle/internal/packages/adopt"
	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/property"
)

const uid = "f5a1d42e-74e5-4606-8bbc-b504fbe0074d"

// config returns a config.json. As in real packages, its package_name may differ from the name in the plan.
func config(name, version string) []byte {
	return fmt.Appendf(nil, `{"schema_version": "v1", "package_name": %q, "package_version": %q, "expected_config_files": [],
		"modes": {"apply": [{"name": "a", "path": "a.sh", "arguments": [], "returncodes": [0], "on_host": true, "idempotence": true, "upgrade_step": false}],
		"apply-check": [{"name": "a", "path": "a.sh", "arguments": [], "returncodes": [0], "on_host": true, "idempotence": true, "upgrade_step": false}]}}`, name, version)
}

func newCopy(pkg, version string, generation int64, keys map[string]string) adopt.Copy {
	return adopt.Copy{
		Resource: format.Resource{NodeWright: "gpu", UID: uid, Generation: generation, Package: pkg, Version: version},
		Config:   config(strings.ReplaceAll(pkg, "-", "_"), version), Keys: keys,
	}
}

// history returns a history file in the agents' format. Versions are given newest first.
func history(versions ...string) []byte {
	h := format.History{}
	for _, v := range slices.Backward(versions) {
		h = h.Record(v, time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))
	}
	return h.Encode()
}

func entry(stage, state, more string) string {
	return fmt.Sprintf(`{"nvidia-tuning|1.2.3":{"name":"nvidia-tuning","version":"1.2.3","image":"ghcr.io/x/tuning","stage":%q,"state":%q%s}}`, stage, state, more)
}

func plan(change func(*stages.Package)) stages.Plan {
	p := stages.Package{Name: "nvidia-tuning", Version: "1.2.3"}
	if change != nil {
		change(&p)
	}
	return stages.Plan{Packages: []stages.Package{p}, Admitted: true, Drained: true}
}

func reboots(p *stages.Package) { p.Interrupt = &stages.Disruption{Type: stages.Reboot} }

func TestConformanceA1NodeState(t *testing.T) {
	managed := adopt.Host{NodeWright: "gpu", HasStateDir: true, Copies: []adopt.Copy{newCopy("nvidia-tuning", "1.2.3", 4, nil)}}
	with := func(change func(*adopt.Host)) adopt.Host { h := managed; change(&h); return h }
	annotated := func(stage, state, more string) adopt.Host {
		return with(func(h *adopt.Host) { h.NodeState = entry(stage, state, more) })
	}
	id := managed.Copies[0].Resource.ID()
	for _, tc := range []struct {
		name string
		plan stages.Plan
		host adopt.Host
		// next is the first stage to run, or "" if the package is complete.
		next    stages.Stage
		adopted bool
		pending bool
		why     string
	}{
		{name: "complete without an interrupt", host: annotated("config", "complete", ""), adopted: true, why: "annotation reports config complete"},
		{name: "complete with an interrupt", plan: plan(reboots), host: annotated("post-interrupt", "complete", ""), adopted: true, why: "annotation reports"},
		{name: "complete after a config change without an interrupt", plan: plan(reboots), host: annotated("config", "complete", ""), adopted: true, why: "annotation reports"},
		{name: "config complete, interrupt pending", plan: plan(reboots), host: annotated("config", "complete", `,"interruptPending":true`), next: stages.Interrupt, adopted: true, pending: true, why: "annotation reports"},
		{name: "apply complete", plan: plan(reboots), host: annotated("apply", "complete", ""), next: stages.Config, adopted: true, pending: true, why: "annotation reports"},
		{name: "apply in progress", host: annotated("apply", "in_progress", ""), next: stages.Apply, adopted: true, why: "annotation reports"},
		{name: "apply failed", host: annotated("apply", "erroring", `,"restarts":7`), next: stages.Apply, adopted: true, why: "annotation reports"},
		{name: "operator reported the state unknown", host: annotated("apply", "unknown", ""), next: stages.Apply, adopted: true, why: "annotation reports"},
		{name: "upgrade in progress", host: annotated("upgrade", "in_progress", ""), next: stages.Upgrade, adopted: true, why: "annotation reports"},
		{name: "interrupt skipped for another package's interrupt", plan: plan(reboots), host: annotated("interrupt", "skipped", ""), next: stages.Interrupt, adopted: true, pending: true, why: "annotation reports"},
		{name: "interrupt in progress", plan: plan(reboots), host: annotated("interrupt", "in_progress", ""), next: stages.Interrupt, adopted: true, pending: true, why: "annotation reports"},
		{name: "interrupt complete", plan: plan(reboots), host: annotated("interrupt", "complete", ""), next: stages.PostInterrupt, adopted: true, why: "annotation reports"},
		{name: "post-interrupt failed", plan: plan(reboots), host: annotated("post-interrupt", "erroring", ""), next: stages.PostInterrupt, adopted: true, why: "annotation reports"},
		{name: "uninstall in progress, package requested again", host: annotated("uninstall", "in_progress", ""), next: stages.Apply, adopted: true, why: "annotation reports"},
		{name: "uninstall failed and is still requested", plan: plan(func(p *stages.Package) { p.Uninstall = true }), host: annotated("uninstall", "erroring", ""), next: stages.Uninstall, adopted: true, why: "annotation reports"},
		{
			name: "uninstall-interrupt in progress", plan: plan(func(p *stages.Package) { reboots(p); p.Uninstall = true }), host: annotated("uninstall-interrupt", "in_progress", ""),
			next: stages.UninstallInterrupt, adopted: true, pending: true, why: "annotation reports",
		},
		{name: "uninstall complete", host: annotated("uninstall", "complete", ""), next: stages.Apply, why: "the package is uninstalled"},
		{name: "uninstall-interrupt complete", host: annotated("uninstall-interrupt", "complete", ""), next: stages.Apply, why: "the package is uninstalled"},
		{
			name: "uninstall complete, interrupt pending", plan: plan(func(p *stages.Package) { reboots(p); p.Uninstall = true }), host: annotated("uninstall", "complete", ""),
			next: stages.UninstallInterrupt, adopted: true, pending: true, why: "annotation reports",
		},
		{name: "all packages uninstalled", host: with(func(h *adopt.Host) { h.NodeState = "{}" }), next: stages.Apply},
		{
			name: "host reinstalled", host: adopt.Host{NodeWright: "gpu", NodeState: entry("config", "complete", "")},
			next: stages.Apply, why: "the host was replaced or reinstalled",
		},
		{name: "apply not complete and no files on the host", host: adopt.Host{NodeWright: "gpu", NodeState: entry("apply", "in_progress", "")}, next: stages.Apply, adopted: true, why: "annotation reports"},
		{name: "invalid stage", host: annotated("dance", "complete", ""), next: stages.Apply, why: `unknown stage "dance"`},
		{name: "invalid state", host: annotated("apply", "glad", ""), next: stages.Apply, why: `unknown state "glad"`},
		{
			name: "configuration matches the plan", plan: plan(func(p *stages.Package) { p.Config = map[string]string{"a": "1"} }),
			host: with(func(h *adopt.Host) {
				h.NodeState, h.Copies = entry("config", "complete", ""), []adopt.Copy{newCopy("nvidia-tuning", "1.2.3", 4, map[string]string{"a": "1", "written by a step": "x"})}
			}),
			adopted: true, why: "annotation reports",
		},
		{
			name: "configuration differs from the plan", plan: plan(func(p *stages.Package) { p.Config = map[string]string{"a": "1"} }),
			host: with(func(h *adopt.Host) {
				h.NodeState, h.Copies = entry("config", "complete", ""), []adopt.Copy{newCopy("nvidia-tuning", "1.2.3", 4, map[string]string{"a": "2"})}
			}),
			next: stages.Config, adopted: true, why: "annotation reports",
		},
		{
			name: "configuration unknown", plan: plan(func(p *stages.Package) { p.Config = map[string]string{"a": "1"} }), host: annotated("config", "complete", ""),
			next: stages.Config, adopted: true, why: "the applied configuration is unknown",
		},
		{
			name: "no annotation, version in the history", host: with(func(h *adopt.Host) { h.History = map[string][]byte{"nvidia_tuning": history("1.2.3")} }),
			next: stages.Config, adopted: true, why: "the history of nvidia_tuning contains 1.2.3",
		},
		{
			name: "no annotation, history has a later entry from another package of the same image",
			host: with(func(h *adopt.Host) { h.History = map[string][]byte{"nvidia_tuning": history("2.0.0", "1.2.3")} }),
			next: stages.Config, adopted: true, why: "the history of nvidia_tuning contains 1.2.3",
		},
		{
			name: "no annotation, uninstalled", host: with(func(h *adopt.Host) {
				h.History = map[string][]byte{"nvidia_tuning": history("uninstalled", "1.2.3")}
			}),
			next: stages.Apply, why: "ends with uninstalled",
		},
		{
			name: "no annotation, corrupt history", host: with(func(h *adopt.Host) { h.History = map[string][]byte{"nvidia_tuning": []byte("{")} }),
			next: stages.Apply, why: "the history of nvidia_tuning is missing or invalid",
		},
		{
			name: "no annotation, corrupt copy", host: adopt.Host{NodeWright: "gpu", HasStateDir: true, Copies: []adopt.Copy{{Resource: managed.Copies[0].Resource}}},
			next: stages.Apply, why: "cannot read config.json",
		},
		{name: "no annotation, no files", host: adopt.Host{NodeWright: "gpu"}, next: stages.Apply, why: "no files of the package"},
		{
			name: "no annotation, older version", host: adopt.Host{
				NodeWright: "gpu", HasStateDir: true, Copies: []adopt.Copy{newCopy("nvidia-tuning", "1.1.0", 2, nil)}, History: map[string][]byte{"nvidia_tuning": history("1.1.0")},
			},
			next: stages.Upgrade, adopted: true, why: "the history of nvidia_tuning contains 1.1.0",
		},
		{
			name: "no annotation, interrupt ran", plan: plan(reboots), host: with(func(h *adopt.Host) {
				h.History, h.InterruptFlags = map[string][]byte{"nvidia_tuning": history("1.2.3")}, map[string][]string{id: {"node_restart_0.complete"}}
			}),
			next: stages.PostInterrupt, adopted: true, why: "and its interrupt ran",
		},
		{
			name: "no annotation, another package ran a more disruptive interrupt",
			plan: plan(func(p *stages.Package) {
				p.Interrupt = &stages.Disruption{Type: stages.Service, Services: []string{"x"}}
			}),
			host: with(func(h *adopt.Host) {
				h.History = map[string][]byte{"nvidia_tuning": history("1.2.3")}
				h.InterruptFlags = map[string][]string{strings.Replace(id, "nvidia-tuning", "other", 1): {"node_restart_0.complete"}}
			}),
			next: stages.PostInterrupt, adopted: true, why: "and its interrupt ran",
		},
		{
			name: "no annotation, only a less disruptive interrupt ran", plan: plan(reboots), host: with(func(h *adopt.Host) {
				h.History, h.InterruptFlags = map[string][]byte{"nvidia_tuning": history("1.2.3")}, map[string][]string{id: {"service_restart_1.complete"}}
			}),
			next: stages.Config, adopted: true, pending: true, why: "there is no record that its interrupt ran",
		},
		{
			name: "no annotation, interrupt ran in another generation", plan: plan(reboots), host: with(func(h *adopt.Host) {
				h.History = map[string][]byte{"nvidia_tuning": history("1.2.3")}
				h.InterruptFlags = map[string][]string{strings.Replace(id, "-4_", "-3_", 1): {"node_restart_0.complete"}}
			}),
			next: stages.Config, adopted: true, pending: true, why: "there is no record that its interrupt ran",
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if tc.plan.Packages == nil {
				tc.plan = plan(nil)
			}
			host, findings, err := adopt.Adopt(tc.plan, tc.host)
			if err != nil {
				t.Fatal(err)
			}
			if tc.why != "" && (len(findings) != 1 || findings[0].Adopted != tc.adopted || !strings.Contains(findings[0].String(), tc.why)) {
				t.Errorf("unexpected findings: %+v", findings)
			}
			if tc.adopted && (len(host.Records) != 1 || host.Records[0].InterruptPending != tc.pending) || !tc.adopted && len(host.Records) > 0 {
				t.Errorf("unexpected records: %+v", host.Records)
			}
			now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
			host = stages.Reconcile(tc.plan, host, now)
			var next stages.Stage
			if tasks := stages.Next(tc.plan, host, now).Tasks; len(tasks) > 0 {
				next = tasks[0].Stage
			}
			if next != tc.next || stages.IsComplete(tc.plan, host) != (tc.next == "") {
				t.Errorf("unexpected next stage %q for records %+v", next, host.Records)
			}
		})
	}
}

// The record is kept because the package's files are still on the host.
func TestPackageMissingFromPlanKeepsItsRecord(t *testing.T) {
	host, findings, err := adopt.Adopt(stages.Plan{}, adopt.Host{HasStateDir: true, NodeState: entry("post-interrupt", "complete", "")})
	if err != nil || len(findings) != 1 || len(host.Records) != 1 || host.Records[0].State != stages.Complete {
		t.Errorf("got %+v, findings %+v, error %v; want one complete record", host, findings, err)
	}
}

func TestCorruptAnnotationIsRejected(t *testing.T) {
	for _, text := range []string{"{", "[]", `{"a|1":{"name":"b","version":"1"}}`, `{"|":{}}`, `{"a|1":3}`} {
		host, _, err := adopt.Adopt(plan(nil), adopt.Host{HasStateDir: true, NodeState: text})
		if err == nil || len(host.Records) > 0 || !strings.Contains(err.Error(), "nodeState") {
			t.Errorf("%s: got %+v, error %v; want a nodeState error and no records", text, host, err)
		}
	}
}

// For any annotation, the stage machine must complete the adopted plan in a finite number of steps.
func TestAdoptedPackageAlwaysCompletes(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		pl := plan(func(p *stages.Package) {
			if rapid.Bool().Draw(t, "interrupt") {
				reboots(p)
			}
			p.Uninstall = rapid.Bool().Draw(t, "uninstall")
			if rapid.Bool().Draw(t, "configured") {
				p.Config = map[string]string{"a": "1"}
			}
		})
		stage := rapid.SampledFrom([]string{"apply", "upgrade", "config", "interrupt", "post-interrupt", "uninstall", "uninstall-interrupt"}).Draw(t, "stage")
		state := rapid.SampledFrom([]string{"complete", "in_progress", "skipped", "erroring", "unknown"}).Draw(t, "state")
		more := rapid.SampledFrom([]string{"", `,"interruptPending":true`}).Draw(t, "pending")
		host, _, err := adopt.Adopt(pl, adopt.Host{HasStateDir: true, NodeState: entry(stage, state, more)})
		if err != nil {
			t.Fatal(err)
		}
		now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
		for range 20 {
			host = stages.Reconcile(pl, host, now)
			choice := stages.Next(pl, host, now)
			if len(choice.Tasks) == 0 {
				if !stages.IsComplete(pl, host) {
					t.Fatalf("stuck at %+v: %v", host, choice.Waits)
				}
				return
			}
			for _, task := range choice.Tasks {
				host = stages.Finish(pl, stages.Start(pl, host, task), task, stages.Succeeded, now)
			}
		}
		t.Fatalf("plan did not complete: %+v", host)
	})
}

func TestParseCopyName(t *testing.T) {
	for _, want := range []format.Resource{
		{Package: "tuning", Version: "1.2.3", Generation: 1},
		{Package: "a-b", Version: "2024.7.7-test-2", Generation: 12},
		{Package: "x1-9y", Version: "1.2", Generation: 3},
		{Package: "nvidia-535-open", Version: "1.0.0", Generation: 3}, // or 535-open-1.0.0 of nvidia
		{Package: "nvidia", Version: "535-open-1.0.0", Generation: 3},
	} {
		want.NodeWright, want.UID = "gpu", uid
		name := strings.TrimPrefix(format.Dirs{Root: "/r", NodeWright: "gpu"}.Copy(want), "/r/gpu/")
		got := adopt.ParseCopyName("gpu", name)
		if !slices.Contains(got, want) || strings.Contains(name, "535") != (len(got) == 2) {
			t.Errorf("ParseCopyName(%s) returned unexpected %+v", name, got)
		}
	}
	for _, name := range []string{"flags", "history", "interrupts", "tuning-1.2.3", "tuning-x-" + uid + "-1", "tuning-1.2.3-" + uid, "tuning-1.2.3-" + uid + "-x", "-1-" + uid + "-1"} {
		if got := adopt.ParseCopyName("gpu", name); got != nil {
			t.Errorf("ParseCopyName(%s) returned unexpected %+v", name, got)
		}
	}
}

func TestFilesCountOnlyForTheirOwnPackage(t *testing.T) {
	tuning := newCopy("nvidia-tuning", "1.2.3", 4, nil)
	twin, peer := newCopy("twin", "1.2.3", 4, nil), newCopy("peer", "1.0.0", 4, nil)
	twin.Config = tuning.Config
	older := newCopy("nvidia-tuning", "1.0.0", 3, nil)
	older.Config = tuning.Config // its config.json has the version 1.2.3 too
	configured := tuning
	configured.Config = []byte(strings.ReplaceAll(string(tuning.Config), `"apply`, `"config`))
	rebootedBy := func(c adopt.Copy) map[string][]string {
		return map[string][]string{c.Resource.ID(): {"node_restart_0.complete"}}
	}
	for _, tc := range []struct {
		name       string
		copies     []adopt.Copy
		interrupts map[string][]string
		next       stages.Stage
	}{
		{"unshared history", []adopt.Copy{tuning, peer}, nil, stages.Config},
		{"shared history", []adopt.Copy{tuning, twin}, nil, stages.Apply},
		{"shared history, the other package rebooted", []adopt.Copy{tuning, twin}, rebootedBy(twin), stages.Apply},
		{"shared history, this package rebooted", []adopt.Copy{tuning, twin}, rebootedBy(tuning), stages.PostInterrupt},
		{"another package rebooted, config step flags missing", []adopt.Copy{configured, peer}, rebootedBy(peer), stages.Config},
		{"shared history of an older version", []adopt.Copy{older, twin}, nil, stages.Apply},
		{"shared history of an older version that rebooted", []adopt.Copy{older, twin}, rebootedBy(older), stages.Upgrade},
		{"two tags with one version in config.json", []adopt.Copy{tuning, older}, nil, stages.Upgrade},
		{"two tags with one version in config.json, the newer rebooted", []adopt.Copy{tuning, older}, rebootedBy(tuning), stages.PostInterrupt},
		{"later attempt with another version", []adopt.Copy{newCopy("nvidia-tuning", "2.0.0", 5, nil), tuning}, nil, stages.Apply},
	} {
		t.Run(tc.name, func(t *testing.T) {
			host, findings, err := adopt.Adopt(plan(reboots), adopt.Host{
				NodeWright: "gpu", HasStateDir: true, Copies: tc.copies, InterruptFlags: tc.interrupts, History: map[string][]byte{"nvidia_tuning": history("1.2.3")},
			})
			if err != nil {
				t.Fatal(err)
			}
			if tasks := stages.Next(plan(reboots), host, time.Now()).Tasks; len(tasks) != 1 || tasks[0].Stage != tc.next {
				t.Errorf("got tasks %v, want %s; findings: %v", tasks, tc.next, findings)
			}
		})
	}
}
