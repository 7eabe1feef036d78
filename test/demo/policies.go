package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/yaml"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

const (
	// speedup turns the minutes for which the policies wait into seconds.
	speedup          = 60
	soak             = 2 * time.Second
	probation        = 10 * time.Second
	failedRepairTime = 4 * time.Second
)

// createPolicies creates the shipped policies. The introduction tells the user how they differ from the defaults.
func (c *cluster) createPolicies(ctx context.Context) error {
	var fleet fettlev1alpha1.FleetPolicy
	var repair fettlev1alpha1.RepairPolicy
	if err := errors.Join(readManifest("deploy/rollouts/fleetpolicy.yaml", &fleet), readManifest("deploy/repair/repairpolicy.yaml", &repair)); err != nil {
		return err
	}
	fleet.Spec.HealthGate.Timeout.Duration /= speedup
	fleet.Spec.PodNonInterruptLabels = &metav1.LabelSelector{
		MatchExpressions: []metav1.LabelSelectorRequirement{{Key: batchv1.JobNameLabel, Operator: metav1.LabelSelectorOpExists}},
	}
	repair.Spec.Mode = fettlev1alpha1.RepairAutomatic
	repair.Spec.Limits = &fettlev1alpha1.RepairLimits{MaxPerHour: new(intstr.FromString("100%"))}
	for i, rule := range repair.Spec.Rules {
		for _, fault := range rule.When {
			if fault.For != nil {
				fault.For.Duration /= speedup
			}
		}
		verify := fettlev1alpha1.Verification{Soak: &metav1.Duration{Duration: soak}}
		if rule.Verify != nil && rule.Verify.TestGPUs != nil {
			verify.TestGPUs = &fettlev1alpha1.GPUTest{Duration: &metav1.Duration{Duration: fettlev1alpha1.DefaultGPUTestDuration / speedup}}
		}
		if rule.FinishJobs { // no reboot cures the demo's faults of these rules
			verify.Timeout = &metav1.Duration{Duration: failedRepairTime}
		}
		repair.Spec.Rules[i].Verify = &fettlev1alpha1.RepairVerification{Verification: verify, Probation: &metav1.Duration{Duration: probation}}
	}
	return errors.Join(c.client.Create(ctx, &fleet), c.client.Create(ctx, &repair))
}

func readManifest[T any](path string, into *T) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if err := yaml.UnmarshalStrict(text, into); err != nil {
		return fmt.Errorf("read %s: %w", path, err)
	}
	return nil
}
