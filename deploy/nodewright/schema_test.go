// Package nodewright holds the CustomResourceDefinitions of NodeWright's kinds; the tests apply them to a real API server.
package nodewright

import (
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/controlplane"
)

type (
	object = v1alpha1.NodeWright
	pkg    = v1alpha1.Package
	policy = v1alpha1.DeploymentPolicy
)

func valid() *object {
	return &object{
		GenerateName: "nw-",
		Spec: v1alpha1.NodeWrightSpec{Packages: map[string]pkg{
			"tuning": {Version: "1.2.3", Image: "localhost:5000/org/tuning", ConfigMap: map[string]string{"tuning.conf": "x"}},
			"driver": {Version: "2.0.0", Image: "ghcr.io/org/driver", DependsOn: map[string]v1alpha1.PackageVersion{"tuning": "1.2.3"}},
		}},
	}
}

// withTuning returns a function that applies change to the package "tuning".
func withTuning(change func(*pkg)) func(*object) {
	return func(nw *object) {
		p := nw.Spec.Packages["tuning"]
		change(&p)
		nw.Spec.Packages["tuning"] = p
	}
}

func named(name string) func(*object) {
	return func(nw *object) { nw.Spec.Packages[name] = pkg{Version: "1.0.0", Image: "x"} }
}

func budget(percent, count *int32) func(*object) {
	return func(nw *object) {
		nw.Spec.InterruptionBudget = &v1alpha1.InterruptionBudget{Percent: percent, Count: count}
	}
}

func drain(timeout, grace time.Duration) func(*object) {
	return func(nw *object) {
		nw.Spec.DrainConfig = &v1alpha1.DrainConfig{Timeout: duration(timeout), GracePeriod: duration(grace)}
	}
}

func onTimeout(what v1alpha1.OnTimeout, timeout time.Duration) func(*object) {
	return func(nw *object) {
		nw.Spec.DrainConfig = &v1alpha1.DrainConfig{Timeout: duration(timeout), OnTimeout: what}
	}
}

func resources(cpuRequest, cpuLimit, memoryRequest, memoryLimit string) func(*object) {
	quantity := func(text string) *resource.Quantity {
		if text == "" {
			return nil
		}
		return new(resource.MustParse(text))
	}
	return withTuning(func(p *pkg) {
		p.Resources = &v1alpha1.PackageResources{CPURequest: quantity(cpuRequest), CPULimit: quantity(cpuLimit), MemoryRequest: quantity(memoryRequest), MemoryLimit: quantity(memoryLimit)}
	})
}

func interrupts(pattern string) func(*object) {
	return withTuning(func(p *pkg) { p.ConfigInterrupts = map[string]v1alpha1.Interrupt{pattern: {Type: "noop"}} })
}

func image(repository string) func(*object) { return withTuning(func(p *pkg) { p.Image = repository }) }
func version(text string) func(*object)     { return withTuning(func(p *pkg) { p.Version = text }) }
func duration(d time.Duration) *metav1.Duration {
	return &metav1.Duration{Duration: d}
}

// TestDefinitions applies the CRDs to one real API server, which all subtests share.
func TestDefinitions(t *testing.T) {
	admin, c := cluster(t)
	t.Run("NodeWright", func(t *testing.T) { testNodeWrights(t, admin) })
	t.Run("DeploymentPolicy", func(t *testing.T) { testPolicies(t, admin) })
	t.Run("kubectl", func(t *testing.T) { testKubectlOutput(t, admin, c) })
}

// testNodeWrights validates NodeWrights against the schema and its CEL rules.
func testNodeWrights(t *testing.T, c client.Client) {
	for _, tc := range []struct {
		name    string
		change  func(*object)
		wantErr string // part of the error message; empty if the object is valid
	}{
		{name: "unchanged", change: func(*object) {}},
		{name: "empty", change: func(nw *object) { nw.Spec = v1alpha1.NodeWrightSpec{} }},
		{name: "a name of 53 characters", change: func(nw *object) { nw.Name = strings.Repeat("a", 53) }},
		{name: "a name of 54 characters", change: func(nw *object) { nw.Name = strings.Repeat("a", 54) }, wantErr: "at most 53 characters"},
		{name: "a budget by percentage", change: budget(new(int32(0)), nil)},
		{name: "a budget by number", change: budget(nil, new(int32(5)))},
		{name: "two budgets", change: budget(new(int32(1)), new(int32(1))), wantErr: "percent or count, not both"},
		{name: "a budget above 100 percent", change: budget(new(int32(101)), nil), wantErr: "interruptionBudget.percent"},
		{name: "a negative budget", change: budget(nil, new(int32(-1))), wantErr: "interruptionBudget.count"},
		{name: "a policy", change: func(nw *object) { nw.Spec.DeploymentPolicy = "p" }},
		{name: "a budget and a policy", change: func(nw *object) { budget(nil, new(int32(1)))(nw); nw.Spec.DeploymentPolicy = "p" }, wantErr: "mutually exclusive"},
		{name: "a negative priority", change: func(nw *object) { nw.Spec.Priority = -1 }, wantErr: "spec.priority"},
		{name: "all", change: func(nw *object) { nw.Spec.Sequencing = v1alpha1.SequencingAll }},
		{name: "an unknown sequencing", change: func(nw *object) { nw.Spec.Sequencing = "some" }, wantErr: `supported values: "node", "all"`},
		{name: "drain timeout and grace period", change: drain(0, time.Second)},
		{name: "a negative drain timeout", change: drain(-time.Second, 0), wantErr: "timeout must not be negative"},
		{name: "onTimeout for protected pods without a timeout", change: func(nw *object) {
			nw.Spec.PodNonInterruptConfig = &v1alpha1.PodNonInterruptConfig{OnTimeout: v1alpha1.OnTimeoutDrain}
		}, wantErr: "onTimeout requires timeout"},
		{name: "onTimeout for a drain with a timeout", change: onTimeout(v1alpha1.OnTimeoutDelete, time.Second)},
		{name: "onTimeout for a drain without a timeout", change: onTimeout(v1alpha1.OnTimeoutAbort, 0), wantErr: "onTimeout requires timeout"},
		{name: "an unknown onTimeout", change: onTimeout("Hope", time.Second), wantErr: "Unsupported value"},
		{name: "a negative grace period", change: drain(0, -time.Second), wantErr: "gracePeriod must not be negative"},
		{name: "a name of one letter", change: named("a"), wantErr: "names of packages must match"},
		{name: "a name of 43 letters", change: named(strings.Repeat("a", 43))},
		{name: "a name of 44 letters", change: named(strings.Repeat("a", 44)), wantErr: "names of packages must match"},
		{name: "a name with capitals", change: named("Tuning"), wantErr: "names of packages must match"},
		{name: "a name field in a package", change: withTuning(func(p *pkg) { p.Name = "tuning" }), wantErr: "name must not be set"},
		{name: "no version", change: version(""), wantErr: "packages.tuning.version"},
		{name: "a loose version", change: version("1.2")},
		{name: "a version with prerelease and build metadata", change: version("v2024.7.7-test.1+build.5")},
		{name: "an invalid version", change: version("latest"), wantErr: "version must be a semantic version"},
		{name: "a version of four numbers", change: version("1.2.3.4"), wantErr: "version must be a semantic version"},
		{name: "no image", change: image(""), wantErr: "packages.tuning.image"},
		{name: "an image with a tag", change: image("localhost:5000/x:1"), wantErr: "without tag, digest and spaces"},
		{name: "an image with a digest", change: image("x@sha256:0"), wantErr: "without tag, digest and spaces"},
		{name: "an image with a space", change: image("x y"), wantErr: "without tag, digest and spaces"},
		{name: "a short digest", change: withTuning(func(p *pkg) { p.ContainerSHA = "sha256:00" }), wantErr: "containerSHA"},
		{name: "a digest", change: withTuning(func(p *pkg) { p.ContainerSHA = "sha256:" + strings.Repeat("0", 64) })},
		{name: "an unknown interrupt", change: withTuning(func(p *pkg) { p.Interrupt = &v1alpha1.Interrupt{Type: "kexec"} }), wantErr: "interrupt.type"},
		{name: "a service without a name", change: withTuning(func(p *pkg) { p.Interrupt = &v1alpha1.Interrupt{Type: "service", Services: []string{""}} }), wantErr: "interrupt.services[0]"},
		{name: "a dependency without a version", change: withTuning(func(p *pkg) { p.DependsOn = map[string]v1alpha1.PackageVersion{"driver": ""} }), wantErr: "a dependency must have a version"},
		{name: "a missing dependency", change: withTuning(func(p *pkg) { p.DependsOn = map[string]v1alpha1.PackageVersion{"other": "1.0.0"} }), wantErr: "dependsOn must name packages of this NodeWright"},
		{name: "a key that is a path", change: withTuning(func(p *pkg) { p.ConfigMap = map[string]string{"a/b": "x"} }), wantErr: "keys of configMap must be file names"},
		{name: "an interrupt for a key", change: interrupts("tuning.conf")},
		{name: "an interrupt for a pattern", change: interrupts("*.conf")},
		{name: "an interrupt for anything", change: interrupts("*")},
		{name: "a wildcard that matches a dot", change: interrupts("tuning*conf")},
		{name: "a pattern that matches nothing", change: interrupts("*-conf"), wantErr: "must match a key of configMap"},
		{name: "a missing key", change: interrupts("tuning_conf"), wantErr: "must match a key of configMap"},
		{name: "interrupts without a configMap", change: func(nw *object) { interrupts("a")(nw); withTuning(func(p *pkg) { p.ConfigMap = nil })(nw) }, wantErr: "must match a key of configMap"},
		{name: "resources", change: resources("500m", "500m", "128Mi", "1Gi")},
		{name: "resources that only the webhook rejects", change: resources("1e15", "0", "1e18", "1")},
		{name: "incomplete resources", change: resources("", "1", "", ""), wantErr: "all four of"},
		{name: "times", change: withTuning(func(p *pkg) { p.GracefulShutdown, p.StageTimeout = duration(0), duration(0) })},
		{name: "a negative gracefulShutdown", change: withTuning(func(p *pkg) { p.GracefulShutdown = duration(-time.Second) }), wantErr: "gracefulShutdown must not be negative"},
		{name: "a negative stageTimeout", change: withTuning(func(p *pkg) { p.StageTimeout = duration(-time.Second) }), wantErr: "stageTimeout must not be negative"},
		{name: "an uninstall", change: withTuning(func(p *pkg) { p.Uninstall = &v1alpha1.Uninstall{Enabled: true, Apply: true} })},
		{name: "an uninstall that is not enabled", change: withTuning(func(p *pkg) { p.Uninstall = &v1alpha1.Uninstall{Apply: true} }), wantErr: "uninstall.apply needs uninstall.enabled"},
		{name: "tolerations and variables", change: func(nw *object) {
			nw.Spec.AdditionalTolerations = []v1alpha1.Toleration{{Key: "nvidia.com/gpu", Operator: "Exists", TolerationSeconds: new(int64(5))}}
			withTuning(func(p *pkg) {
				p.Env = []v1alpha1.EnvVar{{Name: "A", ValueFrom: &v1alpha1.EnvVarSource{SecretKeyRef: &v1alpha1.KeySelector{Name: "s", Key: "k"}}}}
			})(nw)
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			nw := valid()
			tc.change(nw)
			assertValidation(t, c.Create(t.Context(), nw, client.DryRunAll), tc.wantErr)
		})
	}
	t.Run("unset fields get their defaults", func(t *testing.T) {
		nw := &object{Name: "defaults", Spec: v1alpha1.NodeWrightSpec{DrainConfig: &v1alpha1.DrainConfig{}}}
		if err := c.Create(t.Context(), nw, client.DryRunAll); err != nil {
			t.Fatal(err)
		}
		s := nw.Spec
		if s.Priority != v1alpha1.DefaultPriority || s.Sequencing != v1alpha1.SequencingNode || s.Serial || s.DrainConfig.DisableEviction ||
			!*s.DrainConfig.DeleteEmptyDirData || !*s.DrainConfig.Force || !*s.DrainConfig.IgnoreDaemonSets || s.DrainConfig.Timeout != nil || s.DrainConfig.OnTimeout != v1alpha1.OnTimeoutWait || s.DrainConfig.GracePeriod != nil {
			t.Errorf("%+v, %+v", s, s.DrainConfig)
		}
	})
}

func strategy(s v1alpha1.DeploymentStrategy) func(*policy) {
	return func(p *policy) { p.Spec.Default.Strategy = s }
}

func defaultBudget(percent, count *int32) func(*policy) {
	return func(p *policy) { p.Spec.Default.Budget = v1alpha1.DeploymentBudget{Percent: percent, Count: count} }
}

func compartments(names ...string) func(*policy) {
	return func(p *policy) {
		for _, name := range names {
			p.Spec.Compartments = append(p.Spec.Compartments, v1alpha1.Compartment{
				Name: name, Selector: metav1.LabelSelector{MatchLabels: map[string]string{"in": name}}, Budget: v1alpha1.DeploymentBudget{Count: new(int32(1))},
			})
		}
	}
}

func fixed(l v1alpha1.BatchLimits) v1alpha1.DeploymentStrategy {
	return v1alpha1.DeploymentStrategy{Fixed: &v1alpha1.FixedStrategy{BatchLimits: l}}
}

// testPolicies validates DeploymentPolicies against the schema and its CEL rules.
func testPolicies(t *testing.T, c client.Client) {
	for _, tc := range []struct {
		name    string
		change  func(*policy)
		wantErr string
	}{
		{name: "unchanged", change: func(*policy) {}},
		{name: "no budget", change: defaultBudget(nil, nil), wantErr: "budget takes either percent or count"},
		{name: "two budgets", change: defaultBudget(new(int32(1)), new(int32(1))), wantErr: "budget takes either percent or count"},
		{name: "a budget of 100 percent", change: defaultBudget(new(int32(100)), nil)},
		{name: "a budget above 100 percent", change: defaultBudget(new(int32(101)), nil), wantErr: "budget.percent"},
		{name: "a budget of zero", change: defaultBudget(nil, new(int32(0))), wantErr: "budget.count"},
		{name: "no strategy", change: strategy(v1alpha1.DeploymentStrategy{}), wantErr: "exactly one of fixed, linear and exponential"},
		{name: "two strategies", change: strategy(v1alpha1.DeploymentStrategy{Fixed: &v1alpha1.FixedStrategy{}, Linear: &v1alpha1.LinearStrategy{}}), wantErr: "exactly one of"},
		{name: "linear", change: strategy(v1alpha1.DeploymentStrategy{Linear: &v1alpha1.LinearStrategy{Delta: 5}})},
		{name: "linear with a negative delta", change: strategy(v1alpha1.DeploymentStrategy{Linear: &v1alpha1.LinearStrategy{Delta: -1}}), wantErr: "linear.delta"},
		{name: "exponential", change: strategy(v1alpha1.DeploymentStrategy{Exponential: &v1alpha1.ExponentialStrategy{GrowthFactor: 4}})},
		{name: "exponential without growth", change: strategy(v1alpha1.DeploymentStrategy{Exponential: &v1alpha1.ExponentialStrategy{GrowthFactor: 1}}), wantErr: "exponential.growthFactor"},
		{name: "limits", change: strategy(fixed(v1alpha1.BatchLimits{InitialBatch: 3, BatchThreshold: 100, SafetyLimit: 1, FailureThreshold: new(int32(1))}))},
		{name: "a negative initialBatch", change: strategy(fixed(v1alpha1.BatchLimits{InitialBatch: -1})), wantErr: "fixed.initialBatch"},
		{name: "a batchThreshold above 100", change: strategy(fixed(v1alpha1.BatchLimits{BatchThreshold: 101})), wantErr: "fixed.batchThreshold"},
		{name: "a safetyLimit above 100", change: strategy(fixed(v1alpha1.BatchLimits{SafetyLimit: 101})), wantErr: "fixed.safetyLimit"},
		{name: "a failureThreshold of zero", change: strategy(fixed(v1alpha1.BatchLimits{FailureThreshold: new(int32(0))})), wantErr: "fixed.failureThreshold"},
		{name: "compartments", change: compartments("a", "b")},
		{name: "a duplicate name", change: compartments("a", "a"), wantErr: "Duplicate value"},
		{name: "no name", change: compartments(""), wantErr: "compartments[0].name"},
		{name: "the name of the default compartment", change: compartments(v1alpha1.DefaultCompartment), wantErr: "is reserved for the nodes that no compartment selects"},
		{name: "a long name", change: compartments(strings.Repeat("a", 64)), wantErr: "compartments[0].name"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			p := validPolicy()
			tc.change(p)
			assertValidation(t, c.Create(t.Context(), p, client.DryRunAll), tc.wantErr)
		})
	}
	t.Run("unset fields get their defaults", func(t *testing.T) {
		p := validPolicy()
		strategy(v1alpha1.DeploymentStrategy{Exponential: &v1alpha1.ExponentialStrategy{}})(p)
		if err := c.Create(t.Context(), p, client.DryRunAll); err != nil {
			t.Fatal(err)
		}
		got := *p.Spec.Default.Strategy.Exponential
		want := v1alpha1.ExponentialStrategy{InitialBatch: 1, BatchThreshold: 100, SafetyLimit: 50, GrowthFactor: 2}
		if got != want || p.Spec.ResetBatchStateOnCompletion == nil || !*p.Spec.ResetBatchStateOnCompletion {
			t.Errorf("%+v", p.Spec)
		}
	})
}

func validPolicy() *policy {
	p := &policy{GenerateName: "p-"}
	defaultBudget(new(int32(10)), nil)(p)
	strategy(fixed(v1alpha1.BatchLimits{}))(p)
	return p
}

func assertValidation(t *testing.T, err error, wantErr string) {
	t.Helper()
	switch {
	case wantErr == "" && err != nil:
		t.Errorf("rejected: %v", err)
	case wantErr != "" && err == nil:
		t.Error("accepted")
	case wantErr != "" && !strings.Contains(err.Error(), wantErr):
		t.Errorf("the message lacks %q: %v", wantErr, err)
	}
}

// cluster starts an API server with the CRDs and returns an admin client for it.
func cluster(t *testing.T) (client.Client, *controlplane.ControlPlane) {
	t.Helper()
	c := controlplane.ForTest(t, controlplane.Options{})
	if err := c.Apply(t.Context(), "."); err != nil {
		t.Fatal(err)
	}
	scheme := runtime.NewScheme()
	if err := v1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	admin, err := client.New(c.Config(), client.Options{Scheme: scheme})
	if err != nil {
		t.Fatal(err)
	}
	return admin, c
}
