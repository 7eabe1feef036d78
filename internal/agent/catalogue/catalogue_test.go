package catalogue_test

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/host/unixgrpc"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/profile"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/strictyaml"
)

// conditions are the condition types that built-in checks feed. They are part of the public API.
var conditions = []string{
	"fettle.dev/Healthy", "fettle.dev/AgentReady", "fettle.dev/GPUReady", "fettle.dev/KernelReady", "fettle.dev/NetworkReady",
	"fettle.dev/RuntimeReady", "fettle.dev/StorageReady", "fettle.dev/GPUsTested",
}

func TestKindsAreFullyDeclared(t *testing.T) {
	names, descriptions := map[string]bool{}, map[string]string{}
	for _, k := range catalogue.Kinds() {
		if !regexp.MustCompile(`^[a-z][a-z-]+[a-z]$`).MatchString(k.Name) || names[k.Name] {
			t.Errorf("invalid or duplicate name %q", k.Name)
		}
		names[k.Name] = true
		if !slices.Contains(conditions, k.Condition) {
			t.Errorf("%s feeds %s, which is not a condition type of the API", k.Name, k.Condition)
		}
		if k.Description == "" || k.Timeout <= 0 || k.Interval <= k.Timeout || k.Thresholds.Failure < 1 || k.Thresholds.Success < 1 {
			t.Errorf("%s: %+v", k.Name, k)
		}
		var described strings.Builder
		if err := catalogue.Describe(&described, k); err != nil {
			t.Fatal(err)
		}
		for what, text := range map[string]string{"reads": k.Reads, "needs": k.Needs, "costs": k.Costs} {
			if text == "" || !strings.Contains(described.String(), text) {
				t.Errorf("the description does not include what %s %s", k.Name, what)
			}
		}
		for _, r := range append(slices.Clone(k.Reasons), probes.Common...) {
			if !regexp.MustCompile(`^[A-Z][A-Za-z]+$`).MatchString(r.Name) || r.Description == "" || r.Fix() == "" {
				t.Errorf("%s: %+v", k.Name, r)
			}
			if !slices.Contains([]reasons.Severity{reasons.Info, reasons.Degraded, reasons.Fatal, reasons.Unknown}, r.Severity) {
				t.Errorf("%s: reason %s has invalid severity %q", k.Name, r.Name, r.Severity)
			}
			if other, twice := descriptions[r.Name]; twice && other != r.Description {
				t.Errorf("reason %s has two different descriptions", r.Name)
			}
			descriptions[r.Name] = r.Description
		}
	}
}

// An option with the same name as a common key could not be set.
func TestOptionsDoNotShadowCommonKeys(t *testing.T) {
	var common []string
	for _, s := range strictyaml.Settings(&config.CheckSettings{}) {
		key, _, _ := strings.Cut(s.Path, ".")
		common = append(common, key)
	}
	for _, k := range catalogue.Kinds() {
		for _, s := range strictyaml.Settings(k.NewOptions()) {
			if key, _, _ := strings.Cut(s.Path, "."); slices.Contains(common, key) {
				t.Errorf("%s: option %q collides with a common key", k.Name, s.Path)
			}
		}
	}
}

// Each profile that a kind refers to must exist, and its settings must parse.
func TestProfileSettingsAreValid(t *testing.T) {
	for _, k := range catalogue.Kinds() {
		for name := range k.Profiles {
			if !slices.Contains(profile.All, name) || k.Template {
				t.Errorf("%s has unexpected settings for profile %q", k.Name, name)
			}
		}
	}
	for _, name := range profile.All {
		if _, err := config.Parse("f.yaml", []byte("profile: "+name), catalogue.Kinds()); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// systemd restarts the kubelet after 10 s and containerd after 5 s. A pod takes longer.
func TestDefaultsTolerateServiceRestart(t *testing.T) {
	c, err := config.Parse("", nil, catalogue.Kinds())
	if err != nil {
		t.Fatal(err)
	}
	restartTime := map[string]time.Duration{
		"kubelet": 15 * time.Second, "container-runtime": 15 * time.Second, "runtime-network": 15 * time.Second,
		"csi-drivers": 45 * time.Second, "gpu-device-plugin": 2 * time.Minute,
	}
	scheduled, checks := catalogue.Build(c.Checks, probes.Env{Getenv: os.Getenv})
	for i, l := range scheduled {
		if tolerated := time.Duration(checks[i].Thresholds.Failure-1) * min(l.FailureSpacing, l.Interval); tolerated < restartTime[l.Name] {
			t.Errorf("%s tolerates an outage of only %s", l.Name, tolerated)
		}
	}
}

func TestKindsDependOnChecksThatExist(t *testing.T) {
	for _, k := range catalogue.Kinds() {
		for _, on := range k.DependsOn {
			if !slices.ContainsFunc(catalogue.Kinds(), func(k probes.Kind) bool { return k.Name == on && !k.Template }) {
				t.Errorf("%s depends on %q, which does not exist", k.Name, on)
			}
		}
	}
}

// On any host, every probe must finish in time and report only declared reasons.
func TestEveryKindRunsOnThisHost(t *testing.T) {
	host, err := hostfs.Open("/")
	if err != nil {
		t.Fatal(err)
	}
	defer host.Close()
	c, err := config.Parse("", nil, catalogue.Kinds())
	if err != nil {
		t.Fatal(err)
	}
	scheduled, checks := catalogue.Build(c.Checks, probes.Env{Host: host, Getenv: os.Getenv, Sockets: unixgrpc.New(), NVIDIA: nvidia.New(host, os.Getenv)})
	if len(scheduled) != len(c.Checks) || len(checks) != len(scheduled) {
		t.Fatalf("%d checks configured, got %d for the scheduler and %d for the engine", len(c.Checks), len(scheduled), len(checks))
	}
	for i, l := range scheduled {
		start := time.Now()
		r := l.Probe.Run(t.Context())
		if r.Reason == probes.ReasonUndeclared || r.Message == "" || r.Message != health.Normalise(r.Message) {
			t.Errorf("%s: %+v", l.Name, r)
		}
		if took := time.Since(start); took > l.Timeout {
			t.Errorf("%s took %s", l.Name, took)
		}
		if checks[i].Name != l.Name {
			t.Errorf("check %d is %s for the engine, %s for the scheduler", i, checks[i].Name, l.Name)
		}
	}
}
