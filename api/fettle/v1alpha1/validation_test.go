package v1alpha1_test

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/controlplane"
)

var planes = &controlplane.Pool{Manifests: []string{"../../../deploy/crds"}}

func TestMain(m *testing.M) { planes.Main(m) }

// newClient returns an admin client for a cluster that has the CRDs.
func newClient(t *testing.T) client.Client {
	t.Helper()
	cp := planes.ForTest(t)
	scheme := runtime.NewScheme()
	if err := v1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	c, err := client.New(cp.Config(), client.Options{Scheme: scheme})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// TestHostSchema validates Hosts against the schema in a real API server.
func TestHostSchema(t *testing.T) {
	ctx := t.Context()
	c := newClient(t)
	host := &v1alpha1.Host{Name: "one", Spec: v1alpha1.HostSpec{NodeUID: "a"}}
	if err := c.Create(ctx, host); err != nil {
		t.Fatal(err)
	}

	if err := c.Create(ctx, &v1alpha1.Host{Name: "two"}); !errorContains(err, "nodeUID must not be empty") {
		t.Errorf("create Host without nodeUID: got %v, want a validation error", err)
	}
	moved := host.DeepCopy()
	moved.Spec.NodeUID = "b"
	if err := c.Update(ctx, moved); !errorContains(err, "nodeUID is immutable") {
		t.Errorf("change nodeUID: got %v, want a validation error", err)
	}
	for _, tc := range []struct {
		name    string
		edit    func(*v1alpha1.HostStatus)
		wantErr string // empty if the object is valid
	}{
		{"condition types with a prefix", func(s *v1alpha1.HostStatus) { s.ConditionTypes = []string{"fettle.dev/Healthy", "example.com/GPU"} }, ""},
		{"a built-in condition type", func(s *v1alpha1.HostStatus) { s.ConditionTypes = []string{"Ready"} }, "conditionTypes[0]"},
		{"an unknown mode", func(s *v1alpha1.HostStatus) { s.Agent.Mode = "Pod" }, "agent.mode"},
		{"a public key", func(s *v1alpha1.HostStatus) { s.Agent.PublicKey = "hpke-x25519:" + strings.Repeat("A", 43) + "=" }, ""},
		{"a public key in an unknown format", func(s *v1alpha1.HostStatus) { s.Agent.PublicKey = "-----BEGIN PUBLIC KEY-----" }, "agent.publicKey"},
		{"a passing check in the list", func(s *v1alpha1.HostStatus) { s.Health.Checks[0].Status = "ok" }, "checks[0].status"},
		{"a message that is too long", func(s *v1alpha1.HostStatus) { s.Health.Checks[0].Message = strings.Repeat("x", 1025) }, "checks[0].message"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			next := host.DeepCopy()
			now := metav1.NewTime(time.Now().Truncate(time.Second))
			next.Status = v1alpha1.HostStatus{
				Agent:  &v1alpha1.HostAgent{Version: "v", ID: "i", Mode: "Service", BootID: "b", StartedAt: now},
				Health: &v1alpha1.HostHealth{Status: "Degraded", Since: now, Checks: []v1alpha1.HostCheck{{Check: "c", Status: "degraded", Reason: "R", Since: now}}},
			}
			tc.edit(&next.Status)
			err := c.Status().Patch(ctx, next, client.MergeFrom(host))
			if tc.wantErr == "" && err != nil || tc.wantErr != "" && !errorContains(err, tc.wantErr) {
				t.Errorf("got error %v, want %q", err, tc.wantErr)
			}
		})
	}
}

func errorContains(err error, wantErr string) bool {
	return err != nil && strings.Contains(err.Error(), wantErr)
}

// TestFleetPolicySchema validates FleetPolicies against the schema in a real API server.
func TestFleetPolicySchema(t *testing.T) {
	ctx := t.Context()
	c := newClient(t)
	until := metav1.NewTime(time.Now().Add(time.Hour).Truncate(time.Second))
	for _, tc := range []struct {
		name    string
		edit    func(*v1alpha1.FleetPolicy)
		wantErr string // empty if the object is valid
	}{
		{"an empty spec", func(p *v1alpha1.FleetPolicy) { p.Spec.Silence = nil }, ""},
		{"a name other than default", func(p *v1alpha1.FleetPolicy) { p.Name = "other" }, "must be named default"},
		{"a zero window", func(p *v1alpha1.FleetPolicy) { p.Spec.Silence.Window = &metav1.Duration{} }, "window must be from 1s to 1h"},
		{"a window of 48 hours", func(p *v1alpha1.FleetPolicy) { p.Spec.Silence.Window = &metav1.Duration{Duration: 48 * time.Hour} }, "window must be from 1s to 1h"},
		{"a zero cooldown", func(p *v1alpha1.FleetPolicy) { p.Spec.Silence.Cooldown = &metav1.Duration{} }, ""},
		{"a negative cooldown", func(p *v1alpha1.FleetPolicy) { p.Spec.Silence.Cooldown = &metav1.Duration{Duration: -time.Second} }, "cooldown must be from 0s to 1h"},
		{"maxPerWindow 0", func(p *v1alpha1.FleetPolicy) { p.Spec.Silence.MaxPerWindow = new(int32(0)) }, "maxPerWindow"},
		{"maxPercentPerWindow 101", func(p *v1alpha1.FleetPolicy) { p.Spec.Silence.MaxPercentPerWindow = new(int32(101)) }, "maxPercentPerWindow"},
		{"suspendAbovePercent 0", func(p *v1alpha1.FleetPolicy) { p.Spec.Silence.SuspendAbovePercent = new(int32(0)) }, "suspendAbovePercent"},
		{"suspendAbovePercent 100", func(p *v1alpha1.FleetPolicy) { p.Spec.Silence.SuspendAbovePercent = new(int32(100)) }, ""},
		{"an override", func(*v1alpha1.FleetPolicy) {}, ""},
		{"maxUnavailable as a percentage", disruption(intstr.FromString("10%")), ""},
		{"maxUnavailable as a number", disruption(intstr.FromInt32(0)), ""},
		{"maxUnavailable above 100 percent", disruption(intstr.FromString("101%")), "maxUnavailable must be a number"},
		{"negative maxUnavailable", disruption(intstr.FromInt32(-1)), "maxUnavailable must be a number"},
		{"a health gate", gate(0, time.Minute), ""},
		{"a health gate with a soak of 48 hours", gate(48*time.Hour, time.Minute), "soak must be from 0s to 24h"},
		{"a health gate with a zero timeout", gate(0, 0), "timeout must be from 1s to 24h"},
		{"an override without a reason", func(p *v1alpha1.FleetPolicy) { p.Spec.Silence.Override.Reason = "" }, "override.reason"},
		{"an override without an end time", func(p *v1alpha1.FleetPolicy) { p.Spec.Silence.Override.Until = metav1.Time{} }, "override.until"},
		{"an override with the verdict Blind", func(p *v1alpha1.FleetPolicy) { p.Spec.Silence.Override.Verdict = "Blind" }, "override.verdict"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			policy := &v1alpha1.FleetPolicy{
				Name: v1alpha1.FleetPolicyName,
				Spec: v1alpha1.FleetPolicySpec{Silence: &v1alpha1.SilencePolicy{Override: &v1alpha1.SilenceOverride{Verdict: "Normal", Until: until, Reason: "test"}}},
			}
			tc.edit(policy)
			err := c.Create(ctx, policy, client.DryRunAll)
			if tc.wantErr == "" && err != nil || tc.wantErr != "" && !errorContains(err, tc.wantErr) {
				t.Errorf("got error %v, want %q", err, tc.wantErr)
			}
		})
	}
}

func disruption(limit intstr.IntOrString) func(*v1alpha1.FleetPolicy) {
	return func(p *v1alpha1.FleetPolicy) {
		p.Spec.Disruption = &v1alpha1.DisruptionPolicy{MaxUnavailable: limit}
	}
}

func gate(soak, timeout time.Duration) func(*v1alpha1.FleetPolicy) {
	return func(p *v1alpha1.FleetPolicy) {
		p.Spec.HealthGate = &v1alpha1.HealthGate{Soak: &metav1.Duration{Duration: soak}, Timeout: &metav1.Duration{Duration: timeout}}
	}
}

// TestWorkSchema validates Operations and HostWorks against the schema in a real API server.
func TestWorkSchema(t *testing.T) {
	ctx := t.Context()
	c := newClient(t)
	for _, tc := range []struct {
		name    string
		spec    v1alpha1.OperationSpec
		wantErr string // empty if the object is valid
	}{
		{"a rerun", v1alpha1.OperationSpec{Action: "Rerun", Package: "p", Stage: "config", Nodes: []string{"n"}}, ""},
		{"a rerun without a stage", v1alpha1.OperationSpec{Action: "Rerun", Package: "p"}, "stage is required for Rerun"},
		{"a rerun without a package", v1alpha1.OperationSpec{Action: "Rerun", Stage: "config"}, "package is required for Rerun and Retry"},
		{"a rerun of an uninstall", v1alpha1.OperationSpec{Action: "Rerun", Package: "p", Stage: "uninstall"}, "other stages cannot"},
		{"a retry", v1alpha1.OperationSpec{Action: "Retry", Package: "p"}, ""},
		{"a retry of a stage", v1alpha1.OperationSpec{Action: "Retry", Package: "p", Stage: "config"}, "stage is required for Rerun, and forbidden for other actions"},
		{"a reset", v1alpha1.OperationSpec{Action: "Reset", Nodes: []string{"n"}}, ""},
		{"a reset of a package", v1alpha1.OperationSpec{Action: "Reset", Package: "p"}, "forbidden for other actions"},
		{"a reset of batches", v1alpha1.OperationSpec{Action: "ResetBatches"}, ""},
		{"a reset of batches for one node", v1alpha1.OperationSpec{Action: "ResetBatches", Nodes: []string{"n"}}, "ResetBatches applies to all nodes and cannot select any"},
		{"an unknown action", v1alpha1.OperationSpec{Action: "Reboot"}, "spec.action"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			tc.spec.NodeWright = "gpu"
			err := c.Create(ctx, &v1alpha1.Operation{Name: "o", Spec: tc.spec}, client.DryRunAll)
			if tc.wantErr == "" && err != nil || tc.wantErr != "" && !errorContains(err, tc.wantErr) {
				t.Errorf("got error %v, want %q", err, tc.wantErr)
			}
		})
	}
	operation := &v1alpha1.Operation{Name: "o", Spec: v1alpha1.OperationSpec{Action: "Reset", NodeWright: "gpu"}}
	if err := c.Create(ctx, operation); err != nil {
		t.Fatal(err)
	}
	operation.Spec.NodeWright = "other"
	if err := c.Update(ctx, operation); !errorContains(err, "an Operation cannot be changed") {
		t.Errorf("update Operation: got %v, want a validation error", err)
	}

	plan := v1alpha1.PlannedWork{NodeWright: "gpu", UID: "u", Generation: 1, Revision: "r", Packages: []v1alpha1.PlannedPackage{{
		Name: "tuning", Desired: v1alpha1.DesiredApplied,
		// A HostWork does not include the configMap that these configInterrupts refer to.
		Spec: nodewrightv1alpha1.Package{Version: "1.2.3", Image: "x", ConfigInterrupts: map[string]nodewrightv1alpha1.Interrupt{"*.conf": {Type: "reboot"}}},
	}}}
	work := &v1alpha1.HostWork{Name: "n", Spec: v1alpha1.HostWorkSpec{NodeUID: "u", FormatVersion: v1alpha1.HostWorkFormat, Work: []v1alpha1.PlannedWork{plan}}}
	if err := c.Create(ctx, work); err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		edit    func(*v1alpha1.HostWork)
		wantErr string
	}{
		"changed nodeUID":           {func(w *v1alpha1.HostWork) { w.Spec.NodeUID = "v" }, "nodeUID is immutable"},
		"duplicate NodeWright":      {func(w *v1alpha1.HostWork) { w.Spec.Work = append(w.Spec.Work, plan) }, "Duplicate value"},
		"missing formatVersion":     {func(w *v1alpha1.HostWork) { w.Spec.FormatVersion = 0 }, "formatVersion"},
		"unknown desired state":     {func(w *v1alpha1.HostWork) { w.Spec.Work[0].Packages[0].Desired = "Gone" }, "desired"},
		"package without a version": {func(w *v1alpha1.HostWork) { w.Spec.Work[0].Packages[0].Spec.Version = "" }, "version"},
	} {
		next := work.DeepCopy()
		tc.edit(next)
		if err := c.Update(ctx, next, client.DryRunAll); !errorContains(err, tc.wantErr) {
			t.Errorf("%s: got error %v, want %q", name, err, tc.wantErr)
		}
	}
	if err := c.Create(ctx, &v1alpha1.HostWork{Name: "m", Spec: v1alpha1.HostWorkSpec{FormatVersion: 1}}, client.DryRunAll); !errorContains(err, "nodeUID must not be empty") {
		t.Errorf("create HostWork without nodeUID: got %v, want a validation error", err)
	}
}
