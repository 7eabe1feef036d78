package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/bench/ground"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/programs"
)

const manifests = `
apiVersion: readiness.node.x-k8s.io/v1alpha1
kind: NodeReadinessRule
metadata: {name: network}
spec:
  nodeSelector: {matchLabels: {kubernetes.io/os: linux}}
  conditions: [{type: fettle.dev/NetworkReady, requiredStatus: "True"}]
  taint: {key: readiness.k8s.io/network, effect: NoSchedule}
  enforcementMode: continuous
---
apiVersion: nodewright.nvidia.com/v1alpha1
kind: NodeWright
metadata: {name: tuning}
spec:
  interruptionBudget: {count: 250}
  packages:
    tuning: {version: 1.0.0, image: registry.example.com/packages/tuning}
`

// cloudLabels are typical of a cloud provider's nodes.
var cloudLabels = map[string]string{
	"kubernetes.io/os": "linux", "kubernetes.io/arch": "amd64", "beta.kubernetes.io/os": "linux", "beta.kubernetes.io/arch": "amd64",
	"node.kubernetes.io/instance-type": "p5.48xlarge", "topology.kubernetes.io/region": "us-east-1", "topology.kubernetes.io/zone": "us-east-1a",
	"node-role.kubernetes.io/worker": "", "example.com/pool": "training",
}

// minFailing is the number of harmed nodes that halts a rollout.
const minFailing = 3

// failing returns how many of the nodes fail a check. Their faults follow the rollout, which therefore halts, also in a small run.
func failing(nodes int) int { return max(nodes/100, minFailing) }

// populate creates the nodes, rolls a package out to them, and then breaks the first ones. It stops the agents, and adds
// past faults and the shipped RepairPolicy.
func populate(ctx context.Context, env *ground.Env, nodes int) error {
	var conditions []fleet.Condition
	for _, name := range []string{"AgentReady", "GPUReady", "Healthy", "KernelReady", "NetworkReady", "RuntimeReady", "StorageReady"} {
		conditions = append(conditions, fleet.Condition{Type: fettlev1alpha1.ConditionPrefix + name, Status: corev1.ConditionTrue, Message: "6 checks pass"})
	}
	f, err := fleet.Start(ctx, env.Config(), fleet.Options{
		Nodes: nodes, Labels: cloudLabels, Conditions: conditions, Images: 50, GPUs: 8, Work: &fleet.Work{}, LeaseInterval: 10 * time.Minute,
	})
	if err != nil {
		return err
	}
	defer f.Stop()
	path := filepath.Join(env.Dir(), "bench.yaml")
	if err := os.WriteFile(path, []byte(manifests), 0o600); err != nil {
		return err
	}
	running, err := env.StartController(ctx)
	if err != nil {
		return err
	}
	defer func() {
		if running != nil {
			running.Shutdown()
		}
	}()
	awaitField := func(object, jsonPath, want string) error {
		return ground.Until(ctx, time.Hour, time.Second, func() string {
			if got, _ := env.Kubectl(ctx, "get", object, "-o", "jsonpath="+jsonPath); strings.TrimSpace(got) != want {
				return fmt.Sprintf("%s of %s is %q, not %s", jsonPath, object, got, want)
			}
			return ""
		}, func(ctx context.Context) (err error) {
			running, err = env.RestartIfExited(ctx, os.Stderr, running)
			return err
		})
	}
	if err := env.Apply(ctx, path); err != nil {
		return err
	}
	if err := awaitField("nodewright/tuning", "{.status.completeNodes}", fmt.Sprintf("%d/%[1]d", nodes)); err != nil {
		return err
	}
	for i := range failing(nodes) {
		err := f.SetCondition(ctx, i, fleet.Condition{
			Type: fettlev1alpha1.ConditionNetworkReady, Status: corev1.ConditionFalse, Reason: "CNIConfigMissing", Message: "no configuration in /etc/cni/net.d",
		})
		if err != nil {
			return err
		}
	}
	if err := awaitField("nodereadinessrule/network", "{.status.taintedNodes}", fmt.Sprint(failing(nodes))); err != nil {
		return err
	}
	running.Shutdown()
	running = nil
	f.Stop()
	root, err := programs.RepoRoot()
	if err != nil {
		return err
	}
	if err := env.Apply(ctx, filepath.Join(root, "deploy", "repair")); err != nil {
		return err
	}
	return writeRecords(ctx, env, f)
}
