package reporter

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/kubeclient"
	"github.com/fettle-dev/fettle/internal/health"
)

// strictServer is a fake API server with one Node and its Host. It allows changes only to condition types with certain
// prefixes.
type strictServer struct {
	mu                         sync.Mutex
	node                       kubeclient.Node
	listed                     []string // condition types of the Host
	nodePrefixes, hostPrefixes []string // allowed prefixes of condition types
	statusForbidden            bool     // all Node status writes are forbidden
	dropHostDryRun             bool     // the next dry run of the Host times out
	writes, dry, hosts         int
}

func (s *strictServer) Node(context.Context, string) (kubeclient.Node, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := s.node
	n.Conditions, n.Owned = slices.Clone(n.Conditions), slices.Clone(n.Owned)
	return n, nil
}

func (s *strictServer) PatchNodeStatus(context.Context, string, []byte) error { return nil }

func (s *strictServer) DropConnections() {}

func forbidden(what string) error {
	return apierrors.NewForbidden(schema.GroupResource{Resource: "nodes"}, "n", errors.New("denied: "+what))
}

func hasAnyPrefix(name string, prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(name, p) })
}

func (s *strictServer) ApplyNodeStatus(_ context.Context, _ string, body []byte, o kubeclient.ApplyOptions) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	var applied applyBody[nodeStatus]
	if err := json.Unmarshal(body, &applied); err != nil {
		return err
	}
	if s.statusForbidden {
		s.dry++
		return forbidden("no permission for nodes/status")
	}
	next := slices.DeleteFunc(slices.Clone(s.node.Conditions), func(c kubeclient.NodeCondition) bool { return slices.Contains(s.node.Owned, c.Type) })
	owned := []string{}
	for _, c := range applied.Status.Conditions {
		next, owned = append(withoutType(next, c.Type), c), append(owned, c.Type)
	}
	for _, c := range slices.Concat(next, s.node.Conditions) {
		before, existed := find(s.node.Conditions, c.Type)
		after, exists := find(next, c.Type)
		same := existed && exists && before.Status == after.Status && before.Reason == after.Reason && before.LastHeartbeatTime.Equal(&after.LastHeartbeatTime)
		if !same && !hasAnyPrefix(c.Type, s.nodePrefixes) {
			return forbidden("changed: " + c.Type)
		}
	}
	if o.DryRun {
		s.dry++
		return nil
	}
	s.writes++
	s.node.Conditions, s.node.Owned = next, owned
	return nil
}

func (s *strictServer) ApplyHostStatus(_ context.Context, _ string, body []byte, o kubeclient.ApplyOptions) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var applied applyBody[fettlev1alpha1.HostStatus]
	if err := json.Unmarshal(body, &applied); err != nil {
		return "", err
	}
	if o.DryRun && s.dropHostDryRun {
		s.dropHostDryRun = false
		return "", context.DeadlineExceeded
	}
	for _, name := range applied.Status.ConditionTypes {
		if !hasAnyPrefix(name, s.hostPrefixes) {
			return "", forbidden("listed: " + name)
		}
	}
	if !o.DryRun {
		s.hosts++
		s.listed = applied.Status.ConditionTypes
	}
	return "", nil
}

// advance sleeps for d, then calls then while holding the server's mutex.
func (s *strictServer) advance(d time.Duration, then func()) {
	time.Sleep(d)
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	then()
}

func (s *strictServer) conditions() string {
	var all []string
	for _, c := range s.node.Conditions {
		all = append(all, fmt.Sprintf("%s=%s", c.Type, c.Status))
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

const raid = "example.com/Raid"

// uniformReport returns a report in which all types have the same status.
func uniformReport(status health.Status, types ...string) health.Report {
	r := health.Report{Decided: true}
	for _, name := range types {
		r.Conditions = append(r.Conditions, health.Condition{Type: name, Status: status, Reason: "Because"})
	}
	return r
}

func TestRejectedTypeDoesNotBlockOthers(t *testing.T) {
	limiter, every := []string{"fettle.dev/"}, []string{"fettle.dev/", "example.com/"}
	initial := []kubeclient.NodeCondition{nodeCondition("Ready", "True", "KubeletReady", before), nodeCondition(raid, "True", "OK", before)}
	for _, tc := range []struct {
		name             string
		there            []kubeclient.NodeCondition
		owned            []string
		nodeMay, hostMay []string
		reported         []string // condition types in the report
		want             string
		rejected         []string
	}{
		{name: "all types accepted", nodeMay: every, hostMay: every, reported: []string{"fettle.dev/A", raid}, want: "example.com/Raid=False fettle.dev/A=False"},
		{name: "a new rejected type is omitted", nodeMay: limiter, hostMay: limiter, reported: []string{"fettle.dev/A", "fettle.dev/B", raid}, want: "fettle.dev/A=False fettle.dev/B=False", rejected: []string{raid}},
		{name: "an existing type that cannot be changed is kept", there: initial, owned: []string{raid}, nodeMay: limiter, hostMay: limiter,
			reported: []string{"fettle.dev/A", raid}, want: "Ready=True example.com/Raid=True fettle.dev/A=False", rejected: []string{raid}},
		{name: "a frozen type is kept even if it is no longer reported", there: initial, owned: []string{raid}, nodeMay: limiter, hostMay: limiter,
			reported: []string{"fettle.dev/A"}, want: "Ready=True example.com/Raid=True fettle.dev/A=False", rejected: []string{raid}},
		{name: "a type of another owner is untouched", there: initial, nodeMay: limiter, hostMay: limiter,
			reported: []string{"fettle.dev/A", raid}, want: "Ready=True example.com/Raid=True fettle.dev/A=False", rejected: []string{raid}},
		{name: "a type that the Host may not list is removed, because it would never become Unknown", there: initial, owned: []string{raid}, nodeMay: every, hostMay: limiter,
			reported: []string{"fettle.dev/A", raid}, want: "Ready=True fettle.dev/A=False", rejected: []string{raid}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &strictServer{node: kubeclient.Node{Name: "n", UID: "u", Conditions: tc.there, Owned: tc.owned}, nodePrefixes: tc.nodeMay, hostPrefixes: tc.hostMay}
				r, notified := runReporter(t, s)
				r.SetReport(uniformReport(health.StatusFalse, tc.reported...))
				s.advance(time.Minute, func() {
					if got := s.conditions(); got != tc.want {
						t.Errorf("got conditions %q, want %q", got, tc.want)
					}
					if r.Status() != Published || s.hosts == 0 {
						t.Errorf("got status %q after %d Host writes", r.Status(), s.hosts)
					}
					for _, name := range tc.rejected {
						if !strings.Contains(r.RejectedConditions(), name) || slices.Contains(s.listed, name) {
							t.Errorf("got rejections %q, Host types %v", r.RejectedConditions(), s.listed)
						}
					}
					if (r.RejectedConditions() != "") != (len(tc.rejected) > 0) || (notified.Load() > 0) != (len(tc.rejected) > 0) {
						t.Errorf("got rejections %q and %d notifications", r.RejectedConditions(), notified.Load())
					}
				})

				r.SetReport(uniformReport(health.StatusTrue, tc.reported...))
				s.advance(time.Minute, func() {
					if got, want := s.conditions(), strings.ReplaceAll(tc.want, "=False", "=True"); got != want {
						t.Errorf("after the second report: got conditions %q, want %q", got, want)
					}
					s.nodePrefixes, s.hostPrefixes = every, every
				})

				dry := 0
				s.advance(rescanInterval+time.Minute, func() {
					for _, name := range tc.reported {
						if c, ok := find(s.node.Conditions, name); !ok || c.Reason != "Because" || !slices.Contains(s.listed, name) {
							t.Errorf("after allowing all types: %s is %+v, Host types %v", name, c, s.listed)
						}
					}
					if r.RejectedConditions() != "" {
						t.Errorf("still rejected: %s", r.RejectedConditions())
					}
					dry = s.dry
				})
				s.advance(time.Hour, func() {
					if s.dry != dry {
						t.Error("got dry runs although nothing is rejected")
					}
				})
			})
		})
	}
}

// A dry run of the Host without a response must be repeated, not treated as accepted.
func TestLostHostDryRunIsRetried(t *testing.T) {
	for _, when := range []string{"first scan", "rescan"} {
		t.Run(when, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &strictServer{node: kubeclient.Node{Name: "n", UID: "u"}, nodePrefixes: []string{""}, hostPrefixes: []string{"fettle.dev/"}, dropHostDryRun: when == "first scan"}
				r, notified := runReporter(t, s)
				r.SetReport(uniformReport(health.StatusTrue, "fettle.dev/A", raid))
				rejected := func() {
					if s.dropHostDryRun || !strings.Contains(r.RejectedConditions(), raid) || notified.Load() != 1 || s.conditions() != "fettle.dev/A=True" || r.Status() != Published {
						t.Errorf("response lost: %t; status %q, rejections %q, %d notifications, conditions %s", !s.dropHostDryRun, r.Status(), r.RejectedConditions(), notified.Load(), s.conditions())
					}
				}
				s.advance(time.Minute, func() {
					rejected()
					s.dropHostDryRun = when != "first scan"
				})
				s.advance(rescanInterval, rejected)
			})
		})
	}
}

// Rejections do not carry over to a recreated Node or to a Node in another cluster.
func TestRejectionsResetForNewNode(t *testing.T) {
	for _, tc := range []struct {
		name     string
		nodeMay  []string
		want     string
		rejected bool
	}{
		{name: "new Node accepts all types", nodeMay: []string{""}, want: "example.com/Raid=True fettle.dev/A=True"},
		{name: "new Node rejects the same type", nodeMay: []string{"fettle.dev/"}, want: "fettle.dev/A=True", rejected: true},
		{name: "new Node rejects a different type", nodeMay: []string{"example.com/"}, want: "example.com/Raid=True", rejected: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &strictServer{node: kubeclient.Node{Name: "n", UID: "u"}, nodePrefixes: []string{"fettle.dev/"}, hostPrefixes: []string{""}}
				r, _ := runReporter(t, s)
				r.SetReport(uniformReport(health.StatusTrue, "fettle.dev/A", raid))
				s.advance(time.Minute, func() {
					if !strings.Contains(r.RejectedConditions(), raid) {
						t.Fatalf("got rejections %q", r.RejectedConditions())
					}
					s.node, s.nodePrefixes = kubeclient.Node{Name: "n", UID: "u2"}, tc.nodeMay
				})
				r.Reapply("node was replaced")
				s.advance(time.Minute, func() {
					if s.conditions() != tc.want || r.Status() != Published || (r.RejectedConditions() != "") != tc.rejected {
						t.Errorf("got status %q, rejections %q, conditions %s", r.Status(), r.RejectedConditions(), s.conditions())
					}
				})
			})
		})
	}
}

// If all writes are forbidden, the reporter must not scan repeatedly or remove conditions.
func TestLostPermissionRejectsNoSpecificType(t *testing.T) {
	for _, tc := range []struct {
		name string
		lose func(*strictServer)
	}{
		{name: "status is forbidden", lose: func(s *strictServer) { s.statusForbidden = true }},
		{name: "every type is forbidden", lose: func(s *strictServer) { s.nodePrefixes = nil }},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &strictServer{node: kubeclient.Node{Name: "n", UID: "u"}, nodePrefixes: []string{""}, hostPrefixes: []string{""}}
				r, _ := runReporter(t, s)
				r.SetReport(uniformReport(health.StatusTrue, "fettle.dev/A", "fettle.dev/B"))
				s.advance(time.Minute, func() { tc.lose(s) })
				r.SetReport(uniformReport(health.StatusFalse, "fettle.dev/A", "fettle.dev/B"))
				s.advance(10*time.Minute, func() {
					if r.Status() != Failing || r.RejectedConditions() != "" || s.conditions() != "fettle.dev/A=True fettle.dev/B=True" {
						t.Errorf("got status %s, rejections %q, conditions %s", r.Status(), r.RejectedConditions(), s.conditions())
					}
					if s.dry > 60 {
						t.Errorf("got %d dry runs in 10 minutes", s.dry)
					}
					s.statusForbidden, s.nodePrefixes = false, []string{""}
				})
				s.advance(time.Minute, func() {
					if r.Status() != Published || s.conditions() != "fettle.dev/A=False fettle.dev/B=False" {
						t.Errorf("after restoring the permission: status %s, conditions %s", r.Status(), s.conditions())
					}
				})
			})
		})
	}
}

// runReporter runs a reporter. notified counts the calls to OnRejectionsChanged.
func runReporter(t *testing.T, s *strictServer) (r *Reporter, notified *atomic.Int32) {
	t.Helper()
	notified = new(atomic.Int32)
	r = New(s, Options{
		Node: "n", Lease: func() Lease { return Held }, OnNodeSuspect: func() {}, OnRejectionsChanged: func() { notified.Add(1) }, Log: slog.New(slog.DiscardHandler),
	})
	r.SetRuntime(Runtime{Reachable: true})
	r.SetHost(&fettlev1alpha1.Host{UID: "h", Spec: fettlev1alpha1.HostSpec{NodeUID: "u"}})
	ctx, end := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { r.Run(ctx); close(done) }()
	t.Cleanup(func() { end(); <-done })
	return r, notified
}
