package ui

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/taints"
)

const gpuAddress = "0000:9d:00.0"

func gpuSerial(node int) string { return fmt.Sprintf("165%010d", 4000+node) }

var (
	remapFailed = fettlev1alpha1.HostCheck{
		Check: "gpu-memory", Status: "fatal", Reason: "RowRemapFailed", Condition: fettlev1alpha1.ConditionGPUReady,
		Message: "GPU " + gpuAddress + ": a faulty GPU memory row could not be remapped to a spare row", Subjects: []string{gpuAddress},
	}
	gpuLost = fettlev1alpha1.HostCheck{
		Check: "gpu-devices", Status: "fatal", Reason: "GPULost", Condition: fettlev1alpha1.ConditionGPUReady,
		Message: "lost: " + gpuAddress, Subjects: []string{gpuAddress},
	}
	portLost = fettlev1alpha1.HostCheck{
		Check: "infiniband", Status: "degraded", Reason: "InfiniBandPortLost", Condition: fettlev1alpha1.ConditionNoServiceNeeded,
		Message: "the GPUs have lost ports: mlx5_4", Subjects: []string{"mlx5_4"},
	}
)

// cloudName returns a name as long as those that cloud providers give.
func cloudName(i int) string {
	return fmt.Sprintf("ip-10-128-%d-%d.ap-southeast-2.compute.internal", 100+i/100, 100+i%100)
}

// gpuFleet returns healthy GPU nodes in racks of 24, with their usual conditions and a rule that taints them.
func gpuFleet(nodes int, name func(int) string) *simulation {
	s := simulateNamed(nodes, name)
	s.Policy.Spec.Disruption.TopologyKey = rackLabel
	s.Rules = []readinessv1alpha1.NodeReadinessRule{{
		Name: "healthy", UID: "rule",
		Spec: readinessv1alpha1.NodeReadinessRuleSpec{
			Conditions: []readinessv1alpha1.ConditionRequirement{{Type: fettlev1alpha1.ConditionHealthy, RequiredStatus: corev1.ConditionTrue}},
			Taint:      readinessv1alpha1.TaintSpec{Key: "readiness.k8s.io/healthy", Effect: corev1.TaintEffectNoSchedule},
		},
	}}
	for i := range s.Nodes {
		node := &s.Nodes[i]
		node.Labels[rackLabel] = fmt.Sprintf("rack-%02d", i/24+1)
		passes := func(kind corev1.NodeConditionType, status corev1.ConditionStatus, reason string) {
			s.setCondition(i, corev1.NodeCondition{Type: kind, Status: status, Reason: reason, LastTransitionTime: node.CreationTimestamp})
		}
		passes(corev1.NodeMemoryPressure, corev1.ConditionFalse, "KubeletHasSufficientMemory")
		passes(corev1.NodeDiskPressure, corev1.ConditionFalse, "KubeletHasNoDiskPressure")
		for _, kind := range []corev1.NodeConditionType{
			fettlev1alpha1.ConditionHealthy, fettlev1alpha1.ConditionGPUReady, fettlev1alpha1.ConditionGPUHardwareHealthy, fettlev1alpha1.ConditionNoServiceNeeded,
		} {
			passes(kind, corev1.ConditionTrue, "ChecksPassed")
		}
		s.Hosts[i].Status.Agent.Mode = "Service"
	}
	return s
}

func (s *simulation) setCondition(i int, c corev1.NodeCondition) {
	sameType := func(old corev1.NodeCondition) bool { return old.Type == c.Type }
	s.Nodes[i].Status.Conditions = append(slices.DeleteFunc(slices.Clone(s.Nodes[i].Status.Conditions), sameType), c)
}

// hardware returns eight GPUs and eight cards. The GPU with gpuAddress and gpuSerial is in slot 5.
func hardware(node int) *fettlev1alpha1.HostHardware {
	var gpus, cards []fettlev1alpha1.HostDevice
	for i, bus := range []int{0x1b, 0x43, 0x52, 0x61, 0x9d, 0xc3, 0xd1, 0xdf} {
		gpus = append(gpus, fettlev1alpha1.HostDevice{Address: fmt.Sprintf("0000:%x:00.0", bus), Slot: fmt.Sprint(i + 1), Serial: gpuSerial(node + (i+4)%8*10000)})
		cards = append(cards, fettlev1alpha1.HostDevice{
			Address: fmt.Sprintf("0000:%x:00.0", bus-3), Slot: fmt.Sprint(16 - i), Name: fmt.Sprint("mlx5_", i), Serial: fmt.Sprintf("MT240%dX%05d", i, node),
		})
	}
	return &fettlev1alpha1.HostHardware{
		System:    fettlev1alpha1.HostSystem{Vendor: "Example", Model: "G8", Serial: fmt.Sprintf("SYS%05d", node), BIOSVersion: "2.4"},
		GPUs:      []fettlev1alpha1.DeviceGroup{{Model: "NVIDIA H100 80GB HBM3", Devices: gpus}},
		RDMACards: []fettlev1alpha1.DeviceGroup{{Model: "ConnectX-7", Devices: cards}},
	}
}

// failPart gives a node of a gpuFleet a check that names one of its parts.
func (s *simulation) failPart(i int, check fettlev1alpha1.HostCheck) {
	s.Hosts[i].Status.Hardware = hardware(i)
	s.failCheck(i, check)
	s.setCondition(i, corev1.NodeCondition{
		Type: corev1.NodeConditionType(check.Condition), Status: corev1.ConditionFalse, Reason: check.Reason, LastTransitionTime: ago(14 * time.Minute),
	})
	if check.Status == "fatal" {
		metav1.SetMetaDataAnnotation(&s.Nodes[i].ObjectMeta, taints.RecordAnnotation, `[{"key":"readiness.k8s.io/healthy","effect":"NoSchedule","rules":["rule"]}]`)
	}
}

// repairPart adds a fault of a part, and the repair that has cordoned the node for it.
func (s *simulation) repairPart(i int, check fettlev1alpha1.HostCheck, rule string, phase fettlev1alpha1.MaintenancePhase) *fettlev1alpha1.Maintenance {
	s.failPart(i, check)
	node := &s.Nodes[i]
	m := s.repair(i, phase)
	m.Spec.Repair.Rule = rule
	m.Spec.Repair.When = []fettlev1alpha1.FaultMatch{{Reasons: []string{check.Reason}}}
	m.Status.Trigger = &fettlev1alpha1.Trigger{Check: check.Check, Reason: check.Reason, Message: check.Message, Subjects: check.Subjects, Since: ago(14 * time.Minute)}
	m.Spec.Reason = faults.Describe(m.Status.Trigger)
	m.Status.Evidence = maintenance.Collect(faults.Of(node, &s.Hosts[i]), m.Spec.Repair, s.Now)
	node.Spec.Unschedulable = true
	metav1.SetMetaDataAnnotation(&node.ObjectMeta, fettlev1alpha1.MaintenanceAnnotation, m.Name)
	metav1.SetMetaDataAnnotation(&node.ObjectMeta, nodemeta.CordonRecord, "true")
	s.RepairPolicies[0].Status.Matching++
	return m
}

func (s *simulation) rebootForGPU(i int) {
	s.repairPart(i, gpuLost, "gpu-reboot", fettlev1alpha1.MaintenanceWorking).Status.Attempts[0].ActionTime = new(ago(2 * time.Minute))
}

func (s *simulation) awaitJob(i int) {
	m := s.repairPart(i, portLost, "service-reboot", fettlev1alpha1.MaintenanceWaiting)
	m.Status.CloseTime = new(ago(12 * time.Minute))
	m.Spec.Repair.FinishJobs = true
	m.Spec.PodNonInterruptLabels = &metav1.LabelSelector{MatchLabels: map[string]string{"workload": "training"}}
	m.Status.WaitingFor = &fettlev1alpha1.WaitingFor{Reason: planner.NonInterruptPodsRunning, Message: "waiting for protected pods to finish: research/pretrain-70b-worker-12"}
}

func (s *simulation) quarantineGPU(i int) {
	m := s.repairPart(i, remapFailed, "gpu-broken", fettlev1alpha1.MaintenanceQuarantined)
	m.Spec.Steps = nil
	m.Status.Attempts = nil
	m.Status.Reason = ""
	m.Status.Conditions = []metav1.Condition{{
		Type: fettlev1alpha1.MaintenanceSafeToSwitchOff, Status: metav1.ConditionTrue,
		Message: maintenance.SafeMessage,
	}}
	s.setCondition(i, corev1.NodeCondition{Type: fettlev1alpha1.ConditionGPUHardwareHealthy, Status: corev1.ConditionFalse, Reason: remapFailed.Reason})
	s.setCondition(i, corev1.NodeCondition{Type: fettlev1alpha1.ConditionQuarantined, Status: corev1.ConditionTrue, Reason: "Quarantined", LastTransitionTime: *m.Status.EndTime})
}

// quarantinedNode is the node of gpuDay that waits for a technician.
const quarantinedNode = 253

// gpuDay returns 600 GPU nodes with a few hardware faults and a rollout.
func gpuDay() *simulation {
	s := gpuFleet(600, nodeName)
	s.rebootForGPU(87)
	s.quarantineGPU(quarantinedNode)
	s.awaitJob(331)
	s.silence(468)
	s.failPart(512, gpuLost)
	s.rollOut("gpu-driver", 168, 1, 2, 4, 4, 4).Spec.NodeSelectors.MatchLabels = map[string]string{rackLabel: "rack-08"}
	return s
}
