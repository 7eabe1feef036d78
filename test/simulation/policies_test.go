package simulation

import (
	"fmt"
	"strings"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/simulation/promises"
)

var (
	fleetPolicy  = &fettlev1alpha1.FleetPolicy{Name: fettlev1alpha1.FleetPolicyName}
	repairPolicy = &fettlev1alpha1.RepairPolicy{Name: "repair"}
)

func (w *world) createPolicies(d dice) {
	w.commit(`
apiVersion: nodewright.nvidia.com/v1alpha1
kind: DeploymentPolicy
metadata: {name: careful}
spec:
  default:
    budget: {count: 2}
    strategy: {fixed: {initialBatch: 1, failureThreshold: 1}}`)

	s := w.setup
	if s.gpuNodes > 0 {
		w.installShipped()
		return
	}
	protected := protection(d)
	if s.technicians {
		protected = "null"
	}
	w.commit(fmt.Sprintf(`
apiVersion: fettle.dev/v1alpha1
kind: FleetPolicy
metadata: {name: default}
spec:
  disruption: %s
  windows: [%s]
  podNonInterruptLabels: %s
  healthGate: {soak: %s, objects: [%s]}`,
		s.disruption, s.windows, s.protected, s.soak, s.gateObjects))

	w.commit(fmt.Sprintf(`
apiVersion: fettle.dev/v1alpha1
kind: RepairPolicy
metadata: {name: repair}
spec:
  nodeSelector: {}
  mode: Automatic
  podNonInterruptLabels: %s
  quarantine: {drain: %t, autoRelease: %t}
  verify: {timeout: %s}
  limits: {maxActive: %s, maxPerHour: %d, perNode: %s}
  rules: [%s]`,
		protected, s.technicians, s.technicians, s.verifyTimeout, s.maxActive, s.maxPerHour, s.perNode, repairRules(d, s)))
}

func repairRules(d dice, s setup) string {
	rules := []string{
		fmt.Sprintf("{name: %s, when: [{check: %[1]s}], steps: [%s]}", promises.QuarantineFault, quarantineStep),
		fmt.Sprintf("{name: %s, when: [{reasons: [RebootRequired]}], urgency: Planned, whenIdle: %t, steps: [%s]}", updateDue, d.oneIn(2), rebootStep),
		fmt.Sprintf("{name: %s, when: [{check: %[1]s}], steps: [%s]}", gpuFault, s.gpuSteps),
		fmt.Sprintf("{name: %s, when: [{check: %[1]s}], steps: [%s, %s]}", runtimeFault, restartStep, rebootStep),
		fmt.Sprintf("{name: %s, when: [{check: %[1]s}], urgency: %s, whenIdle: %t, steps: [%s]}", memoryFault, pick(d, "Planned", "Urgent"), d.oneIn(3), replaceStep),
	}
	if !s.leavesDeadNodes {
		step := pick(d, externalStep, externalStep, replaceStep)
		rules = append(rules, fmt.Sprintf("{name: %s, when: [{condition: Ready, status: Unknown, for: 3m}], steps: [%s]}", promises.Dead, step))
	}
	if s.technicians {
		const service = "{name: %s, when: [{check: %[1]s}], finishJobs: true, steps: [%s]}"
		rules = append(rules, fmt.Sprintf(service, promises.FanFault, quarantineStep), fmt.Sprintf(service, promises.LinkFault, rebootStep))
	}
	return strings.Join(rules, ",")
}
