package fleettest

import (
	"fmt"
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/roles"
)

// Reporting returns a change in which the Host has failing checks.
func Reporting(checks string) string {
	return `hosts: [{status: {health: {status: Unhealthy, checks: [` + checks + `]}}}]`
}

// Recording returns a change in which the Host has a record of faults.
func Recording(faults string) string { return `hosts: [{status: {faults: [` + faults + `]}}]` }

// Changes of the healthy cluster as Kubernetes and the controller make them while the node a is down. The node b stays up.
const (
	Workloads = `{nodes: [{}, {metadata: {name: b, uid: b}, status: {conditions: [{type: Ready, status: "True"}]}}],
  hosts: [{}, {metadata: {name: b}, spec: {nodeUID: b}, status: {conditions: [{type: Ready, status: "True"}]}}],
  deployments: [{metadata: {name: standby}, spec: {selector: {matchLabels: {app: standby}}}, status: {readyReplicas: 1}}],
  daemonSets: [{metadata: {name: agent}, spec: {selector: {matchLabels: {app: agent}}}, status: {desiredNumberScheduled: 2, numberReady: 2}}],
  pods: [{metadata: {labels: {app: standby, app.kubernetes.io/name: controller}}, spec: {nodeName: a}, status: {conditions: [{type: Ready, status: "True"}]}},
    {metadata: {labels: {app: agent}}, spec: {nodeName: a}, status: {conditions: [{type: Ready, status: "True"}]}},
    {metadata: {labels: {app: agent}}, spec: {nodeName: b}, status: {conditions: [{type: Ready, status: "True"}]}}]}`
	PodsUnready = `{deployments: [{status: {readyReplicas: 0}}], daemonSets: [{status: {numberReady: 1}}],
  pods: [{status: {conditions: [{status: "False"}]}}, {status: {conditions: [{status: "False"}]}}, {}]}`
	StandbyUnready = `{deployments: [{status: {readyReplicas: 0}}], pods: [{status: {conditions: [{status: "False"}]}}, {}, {}]}`
	StandbyNew     = `pods: [{status: {conditions: [{lastTransitionTime: "2026-01-01T11:59:50Z"}]}}, {}, {}]`
	Unreachable    = `nodes: [{spec: {taints: [{key: node.kubernetes.io/unreachable, effect: NoExecute}]},
  status: {conditions: [{status: Unknown, reason: NodeStatusUnknown, lastTransitionTime: "2026-01-01T11:59:30Z"}, {}]}}, {}]`
	Returned = `nodes: [{status: {conditions: [{lastTransitionTime: "2026-01-01T11:59:50Z"}, {}]}}, {}]`
	Marked   = `{hosts: [{status: {conditions: [{status: Unknown, reason: HostStatusUnknown}]}}, {}],
  nodes: [{status: {conditions: [{}, {status: Unknown, reason: AgentSilent}]}}, {}],
  rules: [{status: {nodes: {spared: 1}, conditions: [{type: AtBound, status: "True", reason: MaxTaintedReached}]}}]}`
	WorkWaits = `nodeWrights: [{status: {conditions: [{}, {type: AgentsSilent, status: "True", reason: AgentSilent},
  {type: Blocked, status: "True", reason: AgentSilent}]}}]`
	Applying = `{nodes: [{metadata: {annotations: {fettle.dev/cordoned: "true", nodewright.nvidia.com/cordon_w: "true"}}, spec: {unschedulable: true}}, {}],
  hostWorks: [{spec: {work: [{admission: {drained: true}}]}, status: {work: [{packages: [{name: p, stage: apply, state: in_progress, since: "2026-01-01T11:59:10Z"}]}]}}]}`
	Rebooting     = `hostWorks: [{status: {work: [{interrupt: {admissionID: i, type: reboot, state: in_progress}, packages: [{stage: interrupt}]}]}}]`
	Restarting    = `hostWorks: [{status: {work: [{interrupt: {admissionID: i, type: service, state: in_progress}, packages: [{stage: interrupt}]}]}}]`
	Restarted     = `hostWorks: [{status: {work: [{packages: [{stage: post-interrupt}]}]}}]`
	Acted         = `maintenances: [{status: {attempts: [{actionTime: "2026-01-01T11:59:00Z"}]}}]`
	Drained       = `maintenances: [{status: {admission: {drained: true}}}]`
	BlockedOnNode = `nodeWrights: [{status: {status: blocked, nodeStatus: {a: blocked}}}]`
	OnePackage    = `hostWorks: [{spec: {work: [{packages: [{name: p}]}]}}]`
	MuchLater     = `{now: "2026-01-01T12:40:00Z", leader: {spec: {renewTime: "2026-01-01T12:39:59.000000Z"}}}`
)

// DriverOf returns a change that adds the driver DaemonSet of an operator.
func DriverOf(group, kind, name, label string) string {
	return fmt.Sprintf(`otherDaemonSets: [{metadata: {namespace: ns, name: driver, labels: {%s},
  ownerReferences: [{apiVersion: %s/v1, kind: %s, name: %s, controller: true}]}, spec: {template: {spec: {nodeSelector: {pool: gpu}}}}}]`, label, group, kind, name)
}

// DriverSpec returns a change of that DaemonSet's pod template.
func DriverSpec(fields string) string {
	return `otherDaemonSets: [{spec: {template: {spec: {` + fields + `}}}}]`
}

// GPUDriver adds the driver of the GPU Operator.
var GPUDriver = DriverOf("nvidia.com", "ClusterPolicy", "cp", "app: nvidia-driver-daemonset")

// Changes that concern the DaemonSets of drivers.
const (
	DRAPlugin    = `otherDaemonSets: [{metadata: {namespace: ns, name: dra-driver-nvidia-gpu-kubelet-plugin}, spec: {template: {spec: {containers: [{name: gpus}]}}}}]`
	StoppedDRA   = `hosts: [{status: {stoppedDRADriver: gpu.nvidia.com}}]`
	Misscheduled = `otherDaemonSets: [{status: {numberMisscheduled: 1}}]`
	Upgrading    = `nodes: [{metadata: {labels: {nvidia.com/gpu-driver-upgrade-state: pod-restart-required}}}]`
	OtherTainted = `otherNodes: [{metadata: {name: b, labels: {pool: gpu}}, spec: {taints: [{key: example.com/net, effect: NoSchedule}]}}]`
)

// Changes of the healthy cluster that concern the record of faults.
const (
	RecordsFaults = `hosts: [{status: {faultsSince: "2025-12-20T00:00:00Z"}}]`
	PastFault     = `hosts: [{status: {faults: [{check: gpu, reason: GPULost, part: g0, class: Broken,
  start: "2026-01-01T11:45:00Z", end: "2026-01-01T11:55:00Z", endedBy: Rebooted}]}}]`
)

// WithEntry returns a change of the Host's first recorded fault.
func WithEntry(fields string) string { return `hosts: [{status: {faults: [{` + fields + `}]}}]` }

// ReaderWith returns the hints for a user who has only these roles.
func ReaderWith(has ...string) advice.Hints {
	h := Hints
	h.Lacks = func(need roles.Need) bool { return !slices.Contains(has, need.Role) }
	return h
}

// Now is the time of the healthy cluster.
var Now = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// Changes of the healthy cluster that concern maintenance.
const (
	GPULost = `hosts: [{status: {agent: {}, health: {status: Unhealthy, reason: GPULost,
  checks: [{check: gpu, status: fatal, reason: GPULost, since: "2026-01-01T11:55:00Z"}]}}}]`
	RepairPolicy = `repairPolicies: [{metadata: {name: p}, status: {nodes: 10, conditions: [{type: Ready, status: "True", reason: Automatic}]},
  spec: {nodeSelector: {matchLabels: {pool: gpu}}, mode: Automatic, rules: [{name: r, when: [{reasons: [GPULost]}], steps: [{restartUnits: {units: [u]}}, {reboot: {}}]}]}}]`
	RuleHalted = `repairPolicies: [{status: {rules: [{name: r, halted: NodesHarmed}], conditions: [{},
  {type: RuleHalted, status: "True", reason: NodesHarmed, message: "3 failed; check them, then run: kubectl fettle repairs resume p"}]}}]`
	Requested = `maintenances: [{metadata: {name: m, creationTimestamp: "2026-01-01T11:00:00Z"}, spec: {nodeName: a, reason: firmware, steps: [{reboot: {}}]},
  status: {nodeUID: a, phase: Waiting}}]`
	AsRepair  = `maintenances: [{spec: {urgency: Urgent, repair: {policy: p, rule: r}}}]`
	WhenIdle  = `maintenances: [{spec: {whenIdle: true}}]`
	AsHold    = `maintenances: [{spec: {steps: [{reboot: null, hold: {}}]}, status: {attempts: [{action: hold}]}}]`
	Started   = `maintenances: [{status: {phase: Working, startTime: "2026-01-01T11:50:00Z", admission: {id: i}, attempts: [{action: reboot}]}}]`
	OwnCordon = `nodes: [{metadata: {annotations: {fettle.dev/cordoned: "true", fettle.dev/maintenance: m}}, spec: {unschedulable: true}}]`
	Ended     = `maintenances: [{status: {endTime: "2026-01-01T11:58:00Z", admission: null}}]`
	Isolated  = `maintenances: [{status: {phase: Quarantined, reason: StepsFailed, attempts: [{actionTime: "2026-01-01T11:51:00Z", result: NotVerified, message: still broken}]}}]`
	Frozen    = `policy: {spec: {freezes: [{name: f, from: "2026-01-01T00:00:00Z", until: "2026-01-02T00:00:00Z"}]}}`
)

// ExpiredRequest is a change of Requested in which it has expired, and the node has not rebooted since.
const ExpiredRequest = `{nodes: [{status: {nodeInfo: {bootID: first}}}], maintenances: [{status: {phase: Cancelled, reason: Expired, bootID: first,
  endTime: "2026-01-01T11:58:00Z", message: "expired before it could start: waiting for protected pods to finish: ns/job"}}]}`

// WaitsWith returns a change in which the Maintenance waits.
func WaitsWith(phase, reason, message string) string {
	return fmt.Sprintf(`maintenances: [{status: {phase: %s, waitingFor: {reason: %s, message: %q}}}]`, phase, reason, message)
}

// Changes of the healthy cluster that concern quarantines.
const (
	WithHardware = `{nodes: [{spec: {providerID: "cloud://now"}}], hosts: [{status: {hardware: {system: {serial: HOST-NOW},
  gpus: [{devices: [{address: "0000:10:00.0", serial: GPU-NOW}]}]}}}]}`
	NamesGPU     = `hosts: [{status: {health: {checks: [{subjects: ["0000:10:00.0"], kernelLog: [live line]}]}}}]`
	WithTrigger  = `maintenances: [{spec: {repair: {when: [{reasons: [GPULost]}]}}, status: {trigger: {check: gpu, reason: GPULost, subjects: ["0000:10:00.0"]}}}]`
	WithEvidence = `maintenances: [{status: {evidence: {time: "2026-01-01T11:50:00Z", providerID: "cloud://then", system: {serial: HOST-THEN},
  faults: [{check: gpu, reason: GPULost, message: it is gone, kernelLog: [saved line]}], faultyParts: [{kind: GPU, address: "0000:10:00.0", serial: GPU-THEN}]}}}]`
	Emptied       = `maintenances: [{status: {conditions: [{type: SafeToSwitchOff, status: "True", message: "safe to switch off: no pods remain"}]}}]`
	LostItsNode   = `maintenances: [{status: {releaseTime: "2026-01-01T11:59:00Z", releaseReason: NodeDeleted}}]`
	UserReleased  = `maintenances: [{status: {releaseTime: "2026-01-01T11:59:00Z", releaseReason: Released}}]`
	NoNode        = `{nodes: [], hosts: []}`
	NewNode       = `{nodes: [{metadata: {uid: new}}], hosts: [{spec: {nodeUID: new}}]}`
	KubeletSilent = `nodes: [{status: {conditions: [{status: Unknown}]}}]`
	DrainTimedOut = `maintenances: [{status: {reason: DrainTimedOut, attempts: [{actionTime: null, result: TimedOut}]}}]`
	AutoRelease   = `repairPolicies: [{spec: {quarantine: {autoRelease: true}}}]`
	FanQuarantine = `maintenances: [{}, {metadata: {name: fan, creationTimestamp: "2026-01-01T11:30:00Z"}, spec: {nodeName: a, repair: {policy: p}},
  status: {nodeUID: a, phase: Quarantined, reason: StepsFailed, endTime: "2026-01-01T11:30:00Z", trigger: {check: bmc, reason: FanFailed},
  conditions: [{type: SafeToSwitchOff, status: "False", message: ns/job remains}]}}]`
	SecondOnB = `{nodes: [{}, {metadata: {name: b, uid: b}, status: {conditions: [{type: Ready, status: "True"}]}}],
  maintenances: [{}, {spec: {nodeName: b}, status: {nodeUID: b}}]}`
)

// InQuarantine returns the changes for a lost GPU that a reboot has not cured.
func InQuarantine(more ...string) []string {
	return append([]string{WithHardware, GPULost, NamesGPU, RepairPolicy, Requested, AsRepair, WithTrigger, Started, Ended, Isolated, OwnCordon}, more...)
}

// RememberedXid is a change in which the agent remembers a fatal Xid.
const RememberedXid = `hosts: [{status: {faults: [{check: gpu-xid, reason: XidFatal, part: "0000:1b:00.0", serial: S1, class: Broken,
  start: "2026-01-01T10:00:00Z", remembered: true, releaseID: r1}], hardware: {gpus: [{devices: [{address: "0000:1b:00.0", serial: S1}]}]}}}]`

// Changes of the healthy cluster that concern waiting repairs and shared faults.
const (
	closedAt  = `maintenances: [{status: {closeTime: "2026-01-01T11:56:00Z"}}]`
	Busy      = `nodes: [{status: {conditions: [{}, {}, {type: MaintenancePlanned, status: "True", reason: RequestedByFettle}]}}]`
	PoolStorm = `repairPolicies: [{status: {storms: [{check: gpu, reason: GPULost, nodes: 8, limit: 3}], rules: [{name: r, storm: true}],
  conditions: [{}, {type: Storm, status: "True", message: GPULost is a storm}]}}]`
	InIncident = `maintenances: [{metadata: {annotations: {fettle.dev/shared-cause: "{}"}}, status: {reason: SharedCause, attempts: []}}]`
	KeepsPods  = `{repairPolicies: [{spec: {quarantine: {drain: true}}}], maintenances: [{status: {endTime: "2026-01-01T11:56:00Z",
  conditions: [{type: SafeToSwitchOff, status: "False", reason: PodsRemain, message: ns/job remains}]}}]}`
	TenPercent = `policy: {spec: {disruption: {maxUnavailable: 10%}}}`
)

// ClosedFor returns the changes for a repair that has cordoned its node, and waits for a reason.
func ClosedFor(reason string, more ...string) []string {
	return append([]string{GPULost, RepairPolicy, Requested, AsRepair, WithTrigger, closedAt, OwnCordon, WaitsWith("Waiting", reason, "ns/job")}, more...)
}

// LongDead is a change in which the kubelet has been silent for 30 minutes.
const LongDead = `nodes: [{status: {conditions: [{status: Unknown, reason: NodeStatusUnknown, lastTransitionTime: "2026-01-01T11:30:00Z"}]}}]`

// FailingCheck returns a change in which one check fails.
func FailingCheck(check, reason string) string {
	return fmt.Sprintf(`hosts: [{status: {health: {status: Degraded, checks: [{check: %q, reason: %s}]}}}]`, check, reason)
}

// Changes in which a node has a fault.
const (
	CNIFails     = `hosts: [{status: {health: {status: Degraded, reason: CNIConfigMissing, checks: [{check: cni, status: degraded, reason: CNIConfigMissing}]}}}]`
	GPULostTaint = `nodes: [{status: {conditions: [{}, {status: "False", reason: GPULost}]}}]`
)

// Changes that concern the load test of the GPUs. AsGPUTest is a change of Requested.
const (
	CanTestGPUs = `hosts: [{status: {gpuTest: {}}}]`
	GPUsPassed  = `hosts: [{status: {gpuTest: {last: {result: Passed, time: "2025-12-24T10:00:00Z", message: 1 of 1 GPU passed the load test,
  gpus: [{address: "0000:10:00.0", result: Passed, figures: {watts: 690}}]}}}}]`
	AsGPUTest = `maintenances: [{spec: {steps: [{reboot: null, testGPUs: {duration: 10m}}]}}]`
)

// FailedGPUTest returns the changes for a GPU that has failed a load test, and that the agent remembers.
func FailedGPUTest(more ...string) []string {
	return append([]string{
		WithHardware, `hosts: [{status: {hardware: {gpus: [{devices: [{slot: SXM4}]}]}, gpuTest: {last: {result: Failed, time: "2026-01-01T11:55:00Z", message: wrong data}}}}]`,
		Reporting(`{check: gpu-load-test, status: fatal, reason: GPUTestFailed, subjects: ["0000:10:00.0"]}`),
		Recording(`{check: gpu-load-test, reason: GPUTestFailed, part: "0000:10:00.0", class: Broken, remembered: true, releaseID: r1}`),
	}, more...)
}
