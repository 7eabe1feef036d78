package podstate

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

func TestHasEnded(t *testing.T) {
	const (
		one, two       = "containers: [{name: a}]", "containers: [{name: a}, {name: b}]"
		never          = "restartPolicy: Never, "
		done, failed   = "{name: a, state: {terminated: {exitCode: 0}}}", "{name: a, state: {terminated: {exitCode: 1}}}"
		initFailed     = "initContainerStatuses: [{name: i, state: {terminated: {exitCode: 1}}}]"
		sidecar        = ", initContainers: [{name: i, restartPolicy: Always}]"
		waits, deleted = "{name: a, state: {waiting: {}}}", "deletionTimestamp: 2027-01-01T00:00:00Z"
	)
	rule := func(operator string) string {
		return never + "containers: [{name: a, restartPolicy: Never, restartPolicyRules: [{action: Restart, exitCodes: {operator: " + operator + ", values: [1]}}]}]"
	}
	for name, tc := range map[string]struct {
		metadata, spec, containers, status string
		want                               bool
	}{
		"by its phase":                     {status: "phase: Failed", want: true},
		"without a status":                 {spec: never + one},
		"without a spec":                   {},
		"succeeded":                        {spec: never + one, containers: done, want: true},
		"failed":                           {spec: never + one, containers: failed, want: true},
		"succeeded with OnFailure":         {spec: "restartPolicy: OnFailure, " + one, containers: done, want: true},
		"failed with OnFailure":            {spec: "restartPolicy: OnFailure, " + one, containers: failed},
		"a server between two runs":        {spec: "restartPolicy: Always, " + one, containers: done},
		"a deleted server":                 {metadata: deleted, spec: "restartPolicy: Always, " + one, containers: done, want: true},
		"deleted while it starts":          {metadata: deleted, spec: never + one, containers: waits},
		"another container runs":           {spec: never + two, containers: done + ", {name: b, state: {running: {}}}"},
		"another container has yet to run": {spec: never + two, containers: done + ", {name: b, state: {waiting: {}}}"},
		"its sidecar runs":                 {spec: never + one + sidecar, containers: done, status: "initContainerStatuses: [{name: i, state: {running: {}}}]"},
		"its sidecar was stopped":          {spec: never + one + sidecar, containers: done, status: initFailed, want: true},
		"its sidecar crashes at the start": {spec: never + one + sidecar, containers: waits, status: initFailed},
		"an init container has failed":     {spec: never + one + ", initContainers: [{name: i}]", containers: waits, status: initFailed, want: true},
		"an init container is done":        {spec: never + one + ", initContainers: [{name: i}]", containers: waits, status: "initContainerStatuses: [{name: i, state: {terminated: {}}}]"},
		"a policy of the container":        {spec: never + "containers: [{name: a, restartPolicy: OnFailure}]", containers: failed},
		"a rule for the exit code":         {spec: rule("In"), containers: failed},
		"a rule for other exit codes":      {spec: rule("NotIn"), containers: failed, want: true},
	} {
		var pod corev1.Pod
		if err := yaml.UnmarshalStrict(fmt.Appendf(nil, "{metadata: {%s}, spec: {%s}, status: {containerStatuses: [%s], %s}}", tc.metadata, tc.spec, tc.containers, tc.status), &pod); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got := HasEnded(&pod); got != tc.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
