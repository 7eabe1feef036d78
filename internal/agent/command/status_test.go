package command

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/agent/server"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/pty"
)

// fakeSource provides the agent's state other than health.
type fakeSource struct {
	config     api.Configuration
	cluster    *api.Cluster
	credential *api.Credential
}

func (t fakeSource) Stalled() string                  { return "" }
func (t fakeSource) Configuration() api.Configuration { return t.config }
func (t fakeSource) Cluster() *api.Cluster            { return t.cluster }
func (t fakeSource) Credential() *api.Credential      { return t.credential }
func (t fakeSource) Counters() server.Counters        { return server.Counters{} }

// joined returns the state of a working agent in a cluster.
func joined() fakeSource {
	return fakeSource{
		config: api.Configuration{Path: "/etc/fettle/nodeagent.yaml", Generation: 3, LoadedAt: time.Now().Add(-time.Hour)},
		cluster: &api.Cluster{
			Joined: true, Server: "https://10.0.0.1:6443", Lease: api.Lease{Held: true, State: "Holding"},
			Publishing: api.Publishing{Current: true}, LastApplied: time.Now().Add(-2 * time.Hour),
		},
		credential: &api.Credential{Renews: true, ExpiresAt: time.Now().Add(30*time.Hour + time.Minute), RenewAt: time.Now().Add(24*time.Hour + time.Minute)},
	}
}

func reportOf(v health.Verdict, reason, message string) health.Report {
	counts := map[health.Verdict]health.Counts{health.OK: {OK: 2}, health.Fatal: {OK: 1, Fatal: 1}}[v]
	status := map[health.Verdict]health.Status{health.OK: health.StatusTrue, health.Fatal: health.StatusFalse}[v]
	at := time.Now().Add(-5 * time.Hour)
	summary := health.Summary{Verdict: v, Since: at}
	if v != health.OK {
		summary.Reason = reason
	}
	return health.Report{
		Decided: true, Counts: counts, Summary: summary,
		Conditions: []health.Condition{{Type: "fettle.dev/NetworkReady", Status: status, Reason: reason, Message: message}},
		Checks: []health.CheckState{
			{Name: "root-filesystem", Verdict: health.OK, Reason: "OK", Since: at},
			{Name: "cni-config", Verdict: v, Reason: reason, Message: message, Since: at},
		},
	}
}

// serve starts an agent server on a socket, and returns the flags that select it.
func serve(t *testing.T, source fakeSource, r health.Report) []string {
	t.Helper()
	dir := t.TempDir()
	board := server.NewHealthStore()
	board.SetChecks([]health.Check{{Name: "cni-config", Condition: "fettle.dev/NetworkReady"}, {Name: "root-filesystem"}})
	board.SetReport(r)
	o := server.Options{
		Socket: filepath.Join(dir, "s"), StatusFile: filepath.Join(dir, "status.json"), Store: board, Source: source,
		Agent: api.Agent{Version: "v1", Node: "gpu-17", Mode: "Service", PID: 42, PublicKey: "hpke-x25519:AAAA", StartedAt: time.Now().Add(-100 * time.Hour)},
		Log:   slog.New(slog.DiscardHandler),
	}
	srv := server.New(o)
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { srv.Run(ctx) })
	t.Cleanup(func() { stop(); running.Wait() })
	await.Observed(t, "the socket and the status file", func() (bool, string) {
		_, queryErr := api.GetStatus(t.Context(), o.Socket)
		_, readErr := api.ReadFile(o.StatusFile)
		return queryErr == nil && readErr == nil, fmt.Sprint(queryErr, readErr)
	})
	return []string{"--socket", o.Socket, "--status-file", o.StatusFile}
}

func status(t *testing.T, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	return run(t, append([]string{"status"}, args...)...)
}

func containsAll(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("no %q in\n%s", part, text)
		}
	}
}

func TestStatusFitsTheTerminal(t *testing.T) {
	message := strings.Repeat("設定ファイルがありません", 8) + " in " + strings.Repeat("/long-directory", 12)
	flags := serve(t, joined(), reportOf(health.Fatal, "Long"+strings.Repeat("Reason", 9), message))
	// The ages change between runs.
	withoutAges := func(s string) string { return regexp.MustCompile(`(\d+[hms])+`).ReplaceAllString(s, "0s") }
	piped, _, _ := status(t, flags...)
	containsAll(t, piped, message)
	for _, width := range []int{60, 80, 120} {
		shown := runOnTerminal(t, width, append([]string{"status"}, flags...)...)
		pty.AssertFits(t, withoutAges(shown), withoutAges(piped), width)
	}
}

func TestStatusOfHealthyHost(t *testing.T) {
	at := serve(t, joined(), reportOf(health.OK, "OK", ""))
	out, _, code := status(t, at...)
	if code != 0 {
		t.Errorf("exit status %d", code)
	}
	containsAll(t, out,
		"Host           Healthy for 5h0m: 2 ok\n",
		"Agent          Service on node gpu-17, version v1, PID 42, up 4d4h\n",
		"Cluster        joined at https://10.0.0.1:6443\n",
		"Lease          Holding\n",
		"Published      yes, last written 2h0m ago\n",
		"Credential     expires in 30h0m, renewal in 24h0m\n",
		"Configuration  /etc/fettle/nodeagent.yaml, generation 3, loaded 1h0m ago\n",
		"CHECK            VERDICT  REASON  SINCE  LAST RUN  MESSAGE\n",
	)
}

func TestStatusOfUnhealthyHostShowsCause(t *testing.T) {
	out, _, code := status(t, serve(t, joined(), reportOf(health.Fatal, "CNIConfigMissing", "no file in /etc/cni/net.d"))...)
	if code != 1 {
		t.Errorf("exit status %d", code)
	}
	containsAll(t, out, "Host           Unhealthy for 5h0m (CNIConfigMissing): 1 fatal, 1 ok\n", "fettle.dev/NetworkReady  False   CNIConfigMissing  no file in /etc/cni/net.d\n")
	if strings.Index(out, "\ncni-config") > strings.Index(out, "\nroot-filesystem") {
		t.Errorf("the failing check is not listed first:\n%s", out)
	}
}

func TestStatusOfHealthyHostThatIsNotPublished(t *testing.T) {
	for name, tc := range map[string]struct {
		change   func(*api.Cluster)
		wantText string
	}{
		"no API server": {func(c *api.Cluster) { *c = api.Cluster{} }, "Cluster        not joined: no API server found yet\n"},
		"no lease":      {func(c *api.Cluster) { c.Lease = api.Lease{State: "Failing", Detail: "timeout"} }, "Lease          Failing: timeout\n"},
		"not published": {func(c *api.Cluster) { c.Publishing = api.Publishing{Detail: "forbidden"} }, "Published      NO: forbidden"},
	} {
		t.Run(name, func(t *testing.T) {
			source := joined()
			tc.change(source.cluster)
			out, _, code := status(t, serve(t, source, reportOf(health.OK, "OK", ""))...)
			if code != 1 {
				t.Errorf("exit status %d", code)
			}
			containsAll(t, out, tc.wantText)
		})
	}
}

func TestStatusStandaloneWithInvalidConfiguration(t *testing.T) {
	source := fakeSource{config: api.Configuration{Error: "a.yaml:3: checks: x\na.yaml:4: log: y", RestartNeeded: []string{"stateDir"}}, credential: &api.Credential{ExpiresAt: time.Now().Add(-time.Hour), Detail: "a file is delivered", Error: "refused"}}
	out, _, code := status(t, serve(t, source, reportOf(health.OK, "OK", ""))...)
	if code != 0 {
		t.Errorf("exit status %d", code)
	}
	containsAll(t, out, "none in the active configuration (the configuration is invalid); running standalone", "EXPIRED 1h0m ago, not renewed by the agent: a file is delivered: refused", "RESTART THE AGENT to apply stateDir", ", NOT FULLY APPLIED\n", "\n  a.yaml:3: checks: x\n  a.yaml:4: log: y\n")
}

func TestStatusOfCredentialWithoutExpiry(t *testing.T) {
	source := fakeSource{credential: &api.Credential{Detail: "it is not a JSON Web Token"}}
	out, _, _ := status(t, serve(t, source, reportOf(health.OK, "OK", ""))...)
	containsAll(t, out, "none configured; running standalone", "expiry unknown, not renewed by the agent: it is not a JSON Web Token")
}

// An agent that ran for only one command may exit before all checks have a verdict.
func TestStatusOfExitedAgent(t *testing.T) {
	now := time.Now()
	for want, decided := range map[string]bool{
		"NO AGENT IS RUNNING. The last one exited 10s ago. This is its final status. To start one, run: systemctl start nodeagent":                                  true,
		"NO AGENT IS RUNNING. The last one exited 10s ago, before all checks had a verdict. This is its final status. To start one, run: systemctl start nodeagent": false,
	} {
		reported := api.Status{ReportedAt: now.Add(-10 * time.Second), EndedAt: now.Add(-10 * time.Second), Health: api.Health{Decided: decided}}
		for _, queryErr := range []error{errNoSocket, fs.ErrNotExist} {
			if got := resultFromFile(reported, queryErr, now); got.warning != want || got.current {
				t.Errorf("decided %v: current %v, %s", decided, got.current, got.warning)
			}
		}
	}
}

func TestStatusWithoutAnAgent(t *testing.T) {
	at := serve(t, joined(), reportOf(health.OK, "OK", ""))
	file := at[3]
	reported, err := api.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	reported.ReportedAt = time.Now().Add(-3 * time.Hour)
	body, err := json.Marshal(reported)
	if err != nil {
		t.Fatal(err)
	}
	last := filepath.Join(t.TempDir(), "status.json")
	if err := os.WriteFile(last, body, 0o600); err != nil {
		t.Fatal(err)
	}
	out, _, code := status(t, "--socket=/nowhere/s", "--status-file", last)
	if code != 2 {
		t.Errorf("exit status %d", code)
	}
	containsAll(t, out, "THE AGENT IS NOT RESPONDING. This status was written 3h0m ago; to investigate, run: systemctl status nodeagent; journalctl -u nodeagent\n", "Host           Healthy")

	if _, stderr, code := status(t, "--socket=/nowhere/s", "--status-file="); code != 2 || !strings.Contains(stderr, "the agent is not responding") || !strings.Contains(stderr, "--status-file is empty") {
		t.Errorf("exit status %d, %s", code, stderr)
	}
	pipe := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, stderr, code := status(t, "--socket=/nowhere/s", "--status-file", pipe); code != 2 || !strings.Contains(stderr, pipe) {
		t.Errorf("pipe without a writer: exit status %d, %s", code, stderr)
	}
	out, stderr, code := status(t, "--socket=/nowhere/s", "--status-file=/nowhere/f")
	if code != 2 || out != "" {
		t.Errorf("exit status %d, %q", code, out)
	}
	containsAll(t, stderr, "the agent is not responding", "/nowhere/s", "/nowhere/f", "systemctl status nodeagent")
}

// An agent can be configured without a socket.
func TestStatusWithoutSocket(t *testing.T) {
	at := serve(t, joined(), reportOf(health.OK, "OK", ""))
	out, _, code := status(t, append(at, "--socket=")...)
	if code != 0 {
		t.Errorf("exit status %d", code)
	}
	containsAll(t, out, "The agent was not queried. This status was written ", "Host           Healthy")
}

func TestStatusFormats(t *testing.T) {
	r := reportOf(health.Fatal, "CNIConfigMissing", "true")
	r.Checks[0].Message = "007"
	at := serve(t, joined(), r)
	asJSON, _, _ := status(t, append(at, "-o=json")...)
	asYAML, _, code := status(t, append(at, "-o=yaml")...)
	if code != 1 || !strings.Contains(asYAML, "\n    version: v1\n") && !strings.Contains(asYAML, "\n  version: v1\n") {
		t.Errorf("exit status %d\n%s", code, asYAML)
	}
	var a, b any
	if err := json.Unmarshal([]byte(asJSON), &a); err != nil {
		t.Fatal(err)
	}
	var viaYAML map[string]any
	if err := yaml.Unmarshal([]byte(asYAML), &viaYAML); err != nil {
		t.Fatal(err)
	}
	delete(viaYAML, "saidAt")
	delete(a.(map[string]any), "saidAt")
	again, err := json.Marshal(viaYAML)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(again, &b); err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(a, b) {
		t.Errorf("as JSON %v\nas YAML %v", a, b)
	}
	if _, stderr, code := status(t, append(at, "-o=xml")...); code != 2 || !strings.Contains(stderr, "allowed: table, wide, json, yaml") {
		t.Errorf("exit status %d, %s", code, stderr)
	}
}

func TestMetricsOfTheRunningAgent(t *testing.T) {
	at := serve(t, joined(), reportOf(health.OK, "OK", ""))
	if out, _, code := run(t, "metrics", "--socket", at[1]); code != 0 || !strings.Contains(out, "\nfettle_lease_held 1\n") {
		t.Errorf("exit status %d\n%s", code, out)
	}
	if _, stderr, code := run(t, "metrics", "--socket=/nowhere/s"); code != 2 || !strings.Contains(stderr, "systemctl status nodeagent") {
		t.Errorf("exit status %d, %s", code, stderr)
	}
}

// `make generate` writes the page from the metrics table.
func TestMetricsReferenceIsCurrent(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	if err := server.DescribeMetrics(&out); err != nil {
		t.Fatal(err)
	}
	if !strings.HasSuffix(string(page), out.String()) {
		t.Error("docs/reference/metrics.md is not what `nodeagent metrics describe` prints; run make generate")
	}
}

func TestStatusFoldsChecksThatDoNotApply(t *testing.T) {
	report := reportOf(health.OK, "OK", "")
	absent := report.Checks[0]
	absent.Name = "gpu-xid"
	absent.Verdict = health.NotApplicable
	report.Checks = append(report.Checks, absent)
	args := serve(t, joined(), report)
	for output, folded := range map[string]bool{"table": true, "wide": false, "json": false} {
		stdout, _, _ := status(t, append(args, "-o", output)...)
		if strings.Contains(stdout, "gpu-xid") == folded || strings.Contains(stdout, "1 not applicable (-o wide") != folded {
			t.Errorf("-o %s:\n%s", output, stdout)
		}
	}
}
