package nodewright_test

import (
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/nodewright"
)

type (
	object = v1alpha1.NodeWright
	pkg    = v1alpha1.Package
)

func valid() *object {
	return &object{Spec: v1alpha1.NodeWrightSpec{
		NodeSelectors: metav1.LabelSelector{MatchLabels: map[string]string{"gpu": "true"}},
		Packages: map[string]pkg{
			"tuning": {Version: "1.2.3", Image: "localhost:5000/org/tuning", ConfigMap: map[string]string{"tuning.conf": "x"}},
			"driver": {Version: "2.0.0", Image: "ghcr.io/org/driver", DependsOn: map[string]v1alpha1.PackageVersion{"tuning": "1.2.3"}},
		},
	}}
}

// editTuning changes the package tuning.
func editTuning(change func(*pkg)) func(*object) {
	return func(nw *object) {
		p := nw.Spec.Packages["tuning"]
		change(&p)
		nw.Spec.Packages["tuning"] = p
	}
}

func quantity(text string) *resource.Quantity   { return new(resource.MustParse(text)) }
func duration(d time.Duration) *metav1.Duration { return &metav1.Duration{Duration: d} }

func TestValidate(t *testing.T) {
	for _, tc := range []struct {
		name     string
		change   func(*object)
		wantText []string // empty if valid
	}{
		{name: "valid", change: func(*object) {}},
		{name: "empty", change: func(nw *object) { nw.Spec = v1alpha1.NodeWrightSpec{} }},
		{name: "invalid node selector", change: func(nw *object) {
			nw.Spec.NodeSelectors.MatchExpressions = []metav1.LabelSelectorRequirement{{Key: "a", Operator: "Near"}}
		}, wantText: []string{"spec.nodeSelectors"}},
		{name: "invalid selector for protected pods", change: func(nw *object) {
			nw.Spec.PodNonInterruptLabels.MatchLabels = map[string]string{"a b": "c"}
		}, wantText: []string{"spec.podNonInterruptLabels"}},
		{name: "a budget and a policy", change: func(nw *object) {
			nw.Spec.InterruptionBudget, nw.Spec.DeploymentPolicy = &v1alpha1.InterruptionBudget{Count: new(int32(1))}, "x"
		}, wantText: []string{"cannot be combined with deploymentPolicy"}},
		{name: "two budgets", change: func(nw *object) {
			nw.Spec.InterruptionBudget = &v1alpha1.InterruptionBudget{Count: new(int32(-1)), Percent: new(int32(101))}
		}, wantText: []string{"not both", "percent: Invalid value: 101", "count: Invalid value: -1"}},
		{name: "a negative priority", change: func(nw *object) { nw.Spec.Priority = -1 }, wantText: []string{"spec.priority"}},
		{name: "an unknown sequencing", change: func(nw *object) { nw.Spec.Sequencing = "some" }, wantText: []string{`supported values: "node", "all"`}},
		{name: "negative drain durations", change: func(nw *object) {
			nw.Spec.DrainConfig = &v1alpha1.DrainConfig{Timeout: duration(-1), GracePeriod: duration(-1)}
		}, wantText: []string{"drainConfig.timeout", "drainConfig.gracePeriod"}},
		{name: "drain onTimeout without a timeout", change: func(nw *object) {
			nw.Spec.DrainConfig = &v1alpha1.DrainConfig{OnTimeout: v1alpha1.OnTimeoutAbort}
		}, wantText: []string{"drainConfig.onTimeout"}},
		{name: "negative timeout for protected pods", change: func(nw *object) {
			nw.Spec.PodNonInterruptConfig = &v1alpha1.PodNonInterruptConfig{Timeout: duration(-1), OnTimeout: v1alpha1.OnTimeoutDrain}
		}, wantText: []string{"podNonInterruptConfig.timeout", "podNonInterruptConfig.onTimeout"}},
		{name: "onTimeout Delete for protected pods", change: func(nw *object) {
			nw.Spec.PodNonInterruptConfig = &v1alpha1.PodNonInterruptConfig{Timeout: duration(1), OnTimeout: v1alpha1.OnTimeoutDelete}
		}, wantText: []string{"podNonInterruptConfig.onTimeout"}},
		{name: "unknown drain onTimeout", change: func(nw *object) {
			nw.Spec.DrainConfig = &v1alpha1.DrainConfig{Timeout: duration(1), OnTimeout: "Hope"}
		}, wantText: []string{"drainConfig.onTimeout"}},
		{name: "a name with capitals", change: func(nw *object) { nw.Spec.Packages["Tuning"] = pkg{Version: "1.0.0", Image: "x"} }, wantText: []string{"spec.packages[Tuning]: Invalid value"}},
		{name: "a name of one letter", change: func(nw *object) { nw.Spec.Packages["a"] = pkg{Version: "1.0.0", Image: "x"} }, wantText: []string{"spec.packages[a]"}},
		{name: "a name of 43 letters", change: func(nw *object) { nw.Spec.Packages[strings.Repeat("a", 43)] = pkg{Version: "1.0.0", Image: "x"} }},
		{name: "a name of 44 letters", change: func(nw *object) { nw.Spec.Packages[strings.Repeat("a", 44)] = pkg{Version: "1.0.0", Image: "x"} }, wantText: []string{"must match"}},
		{name: "name field set", change: editTuning(func(p *pkg) { p.Name = "tuning" }), wantText: []string{"spec.packages[tuning].name: Forbidden"}},
		{name: "no version, no image", change: editTuning(func(p *pkg) { p.Version, p.Image = "", "" }), wantText: []string{"version: Required", "image: Required"}},
		{name: "a loose version", change: func(nw *object) { nw.Spec.Packages["loose"] = pkg{Version: "1.2", Image: "x"} }},
		{name: "invalid version", change: editTuning(func(p *pkg) { p.Version = "latest" }), wantText: []string{"must be a semantic version"}},
		{name: "an image with a tag", change: editTuning(func(p *pkg) { p.Image = "localhost:5000/x:1" }), wantText: []string{"must not have a tag"}},
		{name: "an image with a digest", change: editTuning(func(p *pkg) { p.Image = "x@sha256:0" }), wantText: []string{"must not have a digest"}},
		{name: "an image with a space", change: editTuning(func(p *pkg) { p.Image = "x y" }), wantText: []string{"must not contain whitespace"}},
		{name: "a short digest", change: editTuning(func(p *pkg) { p.ContainerSHA = "sha256:00" }), wantText: []string{"64 lower-case"}},
		{name: "an unknown interrupt", change: editTuning(func(p *pkg) { p.Interrupt = &v1alpha1.Interrupt{Type: "kexec"} }), wantText: []string{"interrupt.type: Unsupported value"}},
		{name: "missing dependency", change: editTuning(func(p *pkg) { p.DependsOn = map[string]v1alpha1.PackageVersion{"other": ""} }), wantText: []string{"dependsOn[other]: Required", "dependsOn[other]: Not found"}},
		{name: "dependency version mismatch", change: editTuning(func(p *pkg) { p.Version = "1.2.4" }), wantText: []string{`spec.packages[driver].dependsOn[tuning]: Invalid value: "1.2.3": must be the version of package tuning, 1.2.4`}},
		{name: "a cycle", change: editTuning(func(p *pkg) { p.DependsOn = map[string]v1alpha1.PackageVersion{"driver": "2.0.0"} }), wantText: []string{"driver → tuning → driver"}},
		{name: "a key that is a path", change: editTuning(func(p *pkg) { p.ConfigMap = map[string]string{"a/b": "x"} }), wantText: []string{"configMap[a/b]"}},
		{name: "a binary value", change: editTuning(func(p *pkg) { p.ConfigMap = map[string]string{"a": "\xff"} }), wantText: []string{"must be valid UTF-8"}},
		{name: "a pattern that matches", change: editTuning(func(p *pkg) { p.ConfigInterrupts = map[string]v1alpha1.Interrupt{"*.conf": {Type: "noop"}} })},
		{name: "a pattern that matches nothing", change: editTuning(func(p *pkg) { p.ConfigInterrupts = map[string]v1alpha1.Interrupt{"*.cfg": {Type: "noop"}} }), wantText: []string{"configInterrupts[*.cfg]: Invalid value", "matches no key"}},
		{name: "variables", change: editTuning(func(p *pkg) {
			p.Env = []v1alpha1.EnvVar{{Name: "A", Value: "1"}, {Name: "b.c-d", ValueFrom: &v1alpha1.EnvVarSource{FieldRef: &v1alpha1.ObjectFieldSelector{FieldPath: "spec.nodeName"}}}}
		})},
		{name: "invalid variables", change: editTuning(func(p *pkg) {
			p.Env = []v1alpha1.EnvVar{{Value: "1"}, {Name: "A=B"}, {Name: "C", Value: "\x00"}, {Name: "D", Value: "1", ValueFrom: &v1alpha1.EnvVarSource{}}}
		}), wantText: []string{"env[0].name: Required", "env[1].name: Invalid value: \"A=B\"", "env[2].value", "env[3].valueFrom: Invalid value: \"\": cannot be combined with value", "exactly one source, not 0"}},
		{name: "partial resources", change: editTuning(func(p *pkg) { p.Resources = &v1alpha1.PackageResources{CPULimit: quantity("1")} }), wantText: []string{"cpuRequest: Required", "memoryLimit: Required"}},
		{name: "limits below requests", change: editTuning(func(p *pkg) {
			p.Resources = &v1alpha1.PackageResources{CPURequest: quantity("2"), CPULimit: quantity("1500m"), MemoryRequest: quantity("1Gi"), MemoryLimit: quantity("0")}
		}), wantText: []string{"cpuLimit: Invalid value: \"1500m\": must not be less than cpuRequest", "memoryLimit: Invalid value: \"0\": must be more than 0"}},
		{name: "negative durations", change: editTuning(func(p *pkg) { p.GracefulShutdown, p.StageTimeout = duration(-1), duration(-1) }), wantText: []string{"gracefulShutdown", "stageTimeout"}},
		{name: "an uninstall that is not enabled", change: editTuning(func(p *pkg) { p.Uninstall = &v1alpha1.Uninstall{Apply: true} }), wantText: []string{"uninstall.apply: Invalid value: true: requires uninstall.enabled"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			nw := valid()
			tc.change(nw)
			errs := nodewright.Validate(nw)
			if (len(errs) == 0) != (len(tc.wantText) == 0) {
				t.Errorf("%v", errs)
			}
			for _, want := range tc.wantText {
				if !strings.Contains(errs.ToAggregate().Error(), want) {
					t.Errorf("error does not contain %q: %v", want, errs.ToAggregate())
				}
			}
		})
	}
}

func TestWarnings(t *testing.T) {
	for _, tc := range []struct {
		name     string
		change   func(*object)
		wantText string
	}{
		{name: "valid", change: func(*object) {}},
		{name: "empty node selector", change: func(nw *object) { nw.Spec.NodeSelectors = metav1.LabelSelector{} }, wantText: "every node of the cluster"},
		{name: "interrupt without a budget", change: editTuning(func(p *pkg) { p.Interrupt = &v1alpha1.Interrupt{Type: "noop"} }), wantText: "all selected nodes are interrupted at once"},
		{name: "reboot without a timeout", change: editTuning(func(p *pkg) {
			p.ConfigInterrupts, p.StageTimeout = map[string]v1alpha1.Interrupt{"*": {Type: "reboot"}}, duration(0)
		}), wantText: "spec.packages[tuning].stageTimeout is 0"},
		{name: "service interrupt without services", change: editTuning(func(p *pkg) { p.Interrupt = &v1alpha1.Interrupt{Type: "service"} }), wantText: "services is empty"},
		{name: "pause annotation in upper case", change: func(nw *object) { nw.Annotations = map[string]string{v1alpha1.PauseAnnotation: "True"} }, wantText: "has no effect"},
		{name: "pause annotation is false", change: func(nw *object) { nw.Annotations = map[string]string{v1alpha1.PauseAnnotation: "false"} }},
		{name: "memory in millibytes", change: editTuning(func(p *pkg) { p.Resources = &v1alpha1.PackageResources{MemoryLimit: quantity("512m")} }), wantText: "memoryLimit is 512m"},
		{name: "a loose version", change: editTuning(func(p *pkg) { p.Version = "1.2" }), wantText: `"1.2" is not a strict semantic version`},
		{name: "an agent image", change: editTuning(func(p *pkg) { p.AgentImageOverride = "x:1" }), wantText: "agentImageOverride has no effect"},
		{name: "zero budget", change: func(nw *object) { nw.Spec.InterruptionBudget = &v1alpha1.InterruptionBudget{Percent: new(int32(0))} }, wantText: "one node at a time is still admitted"},
		{name: "wait config for the FleetPolicy's jobs", change: func(nw *object) { nw.Spec.PodNonInterruptConfig = &v1alpha1.PodNonInterruptConfig{} }},
		{name: "autoTaintNewNodes without runtimeRequired", change: func(nw *object) { nw.Spec.AutoTaintNewNodes = true }, wantText: "without runtimeRequired"},
	} {
		nw := valid()
		tc.change(nw)
		got := strings.Join(nodewright.Warnings(nw), "; ")
		if (got == "") != (tc.wantText == "") || !strings.Contains(got, tc.wantText) {
			t.Errorf("%s: %q", tc.name, got)
		}
	}
}

func TestServicesMustBeUnitNames(t *testing.T) {
	for service, wantValid := range map[string]bool{
		"containerd": true, "getty@tty1.service": true, `mnt-my\x2ddata.mount`: true,
		"contianerd*": false, "kube[l]et": false, "a, b": false, "a b": false, "--force": false, "": false, "a\n": false, strings.Repeat("a", 256): false,
	} {
		interrupt := v1alpha1.Interrupt{Type: v1alpha1.InterruptService, Services: []string{service}}
		nw := valid()
		editTuning(func(p *pkg) {
			p.Interrupt, p.ConfigInterrupts = &interrupt, map[string]v1alpha1.Interrupt{"tuning.conf": interrupt}
		})(nw)
		if errs := nodewright.Validate(nw); wantValid && len(errs) > 0 || !wantValid && len(errs) != 2 {
			t.Errorf("%q: got %v; valid: %t", service, errs, wantValid)
		}
	}
}
