package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
)

// repairRuntime returns the steps in which a RepairPolicy restarts a stopped container runtime, after approval.
func repairRuntime(s *stack.Stack) []step {
	victim := s.Node("rack2-a")
	breakRuntime := func(ctx context.Context) error {
		if err := victim.PrepareFaults(ctx); err != nil { // installs a stand-in for containerd
			return err
		}
		if err := s.Client.Create(ctx, repairPolicy()); err != nil {
			return fmt.Errorf("create the RepairPolicy: %w", err)
		}
		_, err := victim.Machine.Exec(ctx, "systemctl", "stop", "containerd")
		return err
	}
	counted := func(ctx context.Context) error {
		policy := repairPolicy()
		if err := s.Client.Get(ctx, client.ObjectKeyFromObject(policy), policy); err != nil || policy.Status.Waiting > 0 {
			return err
		}
		return errors.New("the RepairPolicy counts no waiting repair")
	}
	approve := func(ctx context.Context) error {
		defer fmt.Println()
		return runPlugin(ctx, s, "repairs approve "+victim.Name+" --wait --timeout 3m --yes")
	}
	return []step{
		{action: "stopping containerd on " + victim.Name, do: breakRuntime, result: "the RepairPolicy requested a repair, which waits for approval",
			done: await.All(hasMaintenance(s, victim, fettlev1alpha1.MaintenanceWaiting), counted), commands: []string{"repairs list"}},
		{action: "approving the repair", do: approve, result: "the agent restarted containerd, and the node passed the verification",
			done: hasMaintenance(s, victim, fettlev1alpha1.MaintenanceSucceeded), commands: []string{"history " + victim.Name, "status --wait"}},
	}
}

// repairPolicy returns a policy that restarts containerd, and reboots the node if that does not help.
func repairPolicy() *fettlev1alpha1.RepairPolicy {
	return &fettlev1alpha1.RepairPolicy{
		Name: "workers",
		Spec: fettlev1alpha1.RepairPolicySpec{
			NodeSelector: metav1.LabelSelector{MatchLabels: map[string]string{stack.WorkerLabel: ""}},
			Mode:         fettlev1alpha1.RepairApprove,
			Rules: []fettlev1alpha1.RepairRule{{
				Name: "runtime", When: []fettlev1alpha1.FaultMatch{{Check: "systemd-units"}},
				Steps: []fettlev1alpha1.MaintenanceStep{
					{RestartUnits: &fettlev1alpha1.RestartUnitsStep{Units: []string{"containerd"}}}, {Reboot: &fettlev1alpha1.EmptyStep{}},
				},
			}},
			Verify: &fettlev1alpha1.RepairVerification{Soak: &metav1.Duration{Duration: 2 * time.Second}},
		},
	}
}

// hasMaintenance checks that the node has one Maintenance, and that it is in the phase.
func hasMaintenance(s *stack.Stack, n *stack.Node, phase fettlev1alpha1.MaintenancePhase) func(context.Context) error {
	return func(ctx context.Context) error {
		var list fettlev1alpha1.MaintenanceList
		switch err := s.Client.List(ctx, &list, client.MatchingFields{"spec.nodeName": n.Name}); {
		case err != nil:
			return err
		case len(list.Items) != 1:
			return fmt.Errorf("node %s has %d Maintenances", n.Name, len(list.Items))
		case list.Items[0].Status.Phase != phase:
			return fmt.Errorf("the Maintenance of node %s is %q", n.Name, list.Items[0].Status.Phase)
		}
		return nil
	}
}
