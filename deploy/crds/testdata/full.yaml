# Objects that use every field of every kind between them.
apiVersion: readiness.node.x-k8s.io/v1alpha1
kind: NodeReadinessRule
metadata:
  name: full
  creationTimestamp: "2024-01-01T00:00:00Z"
  generation: 1
  labels: {a: b}
  ownerReferences:
  - {apiVersion: v1, kind: Node, name: node, uid: u, controller: true, blockOwnerDeletion: true}
spec:
  conditions:
  - {type: example.com/A, requiredStatus: "True", defaultStatus: "False", maxAge: 90s, for: {adding: 1m, removing: 1m}}
  conditionPolicy: allOf
  objects:
  - {name: a, daemonSet: {namespace: a, name: b}}
  - {name: b, object: {apiVersion: v1, kind: Node, namespace: a, name: b, statusHint: has-ready-condition}}
  - {name: c, allocatable: {resource: cpu, atLeast: "1"}}
  enforcementMode: continuous
  taint: {key: example.com/a, value: a, timeAdded: "2024-01-01T00:00:00Z", effect: NoSchedule}
  taints:
  - {key: example.com/b, value: a, timeAdded: "2024-01-01T00:00:00Z", effect: NoSchedule}
  allowEviction: true
  maxTainted: 10%
  limitPerFault: true
  regateOnReboot: false
  taintNewNodes: true
  suspend: true
  nodeSelector:
    matchLabels: {a: b}
    matchExpressions:
    - {key: a, operator: In, values: [b]}
  dryRun: true
status:
  observedGeneration: 1
  conditions:
  - {type: Ready, status: "True", reason: R, message: m, observedGeneration: 1, lastTransitionTime: "2024-01-01T00:00:00Z"}
  unseenConditionTypes: [a]
  nodes: {selected: 1, ready: 1, held: 1, failed: 1, spared: 1, unknown: 1}
  effect: NoSchedule
  taintedNodes: 1
  appliedNodes: [a]
  failedNodes:
  - {nodeName: a, reason: R, message: m, lastEvaluationTime: "2024-01-01T00:00:00Z"}
  nodeEvaluations:
  - nodeName: a
    conditionResults:
    - {type: a, currentStatus: "True", requiredStatus: "True", defaultStatus: "True", missing: true, stale: true, pending: true}
    objectResults:
    - {name: a, ready: "True", message: m}
    notReady: true
    taintStatus: Present
    lastEvaluationTime: "2024-01-01T00:00:00Z"
  dryRunResults:
    affectedNodes: 1
    taintsToAdd: 1
    taintsToRemove: 1
    riskyOperations: 1
    nodesToTaint: [a]
    nodesToUntaint: [a]
    missingConditions:
    - {type: a, count: 1, nodes: [a]}
    summary: s
---
apiVersion: fettle.dev/v1alpha1
kind: Silence
metadata: {name: full}
spec:
  nodeSelector: {matchLabels: {a: b}, matchExpressions: [{key: a, operator: In, values: [b]}]}
  reason: R
  part: p
  check: c
  expires: "2024-01-01T00:00:00Z"
  author: a
  comment: c
---
apiVersion: fettle.dev/v1alpha1
kind: Silence
metadata: {name: node}
spec: {nodeName: a, reason: R, expires: "2024-01-01T00:00:00Z", author: a, comment: c}
---
apiVersion: fettle.dev/v1alpha1
kind: Host
metadata: {name: full}
spec:
  nodeUID: u
  silences: [{reason: R, part: p, check: c, expires: "2024-01-01T00:00:00Z"}]
  labelsVersion: "1"
status:
  gpuTest: {unavailable: a, last: {result: Failed, time: "2024-01-01T00:00:00Z", message: a, gpus: [{address: "0000:1b:00.0", result: Failed, reason: R, message: a, figures: {memoryMiB: 1, memoryGBps: 1, memoryBusGBps: 1, fromHostMBps: 1, toHostMBps: 1, toPeerMBps: 1, integerGOPS: 1, fp32GFLOPS: 1, fp64GFLOPS: 1, tensorGFLOPS: 1, watts: 1, wattsLimit: 1}}]}}
  overlayLabels: [pool=training, "!spot"]
  conditions:
  - {type: Ready, status: "True", reason: R, message: m, observedGeneration: 1, lastTransitionTime: "2024-01-01T00:00:00Z"}
  agent: {version: v, id: i, mode: Service, bootID: b, startedAt: "2024-01-01T00:00:00Z", publicKey: "a:b=", planFormat: 2}
  health:
    status: Healthy
    reason: R
    since: "2024-01-01T00:00:00Z"
    counts: {ok: 1, degraded: 1, fatal: 1, unknown: 1, notApplicable: 1}
    shortages: [{kind: GPUs, check: c, condition: A, present: 1, seenSinceBoot: 1, expected: 2}]
    checks:
    - {check: c, condition: A, status: fatal, reason: R, class: Broken, message: m, subjects: [s], codes: {s: [Xid1]}, kernelLog: [l], since: "2024-01-01T00:00:00Z"}
  conditionTypes: [example.com/A]
  workOff: NoSystemd
  draDriver: gpu.nvidia.com
  stoppedDRADriver: gpu.nvidia.com
  faults:
  - {check: c, reason: R, part: p, serial: s, class: Broken, start: "2024-01-01T00:00:00Z", end: "2024-01-01T00:00:00Z", endedBy: Released,
     repeats: 1, firstStart: "2024-01-01T00:00:00Z", remembered: true, releaseID: i, silenced: true, codes: [Xid1], pods: [a/b],
     podList: Complete, faultySince: "2024-01-01T00:00:00Z"}
  workloads: [{workload: {kind: Job, namespace: a, name: b}, inferred: true, check: c, reason: R, part: p, start: "2024-01-01T00:00:00Z"}]
  faultsSince: "2024-01-01T00:00:00Z"
  hardware:
    system: {vendor: v, model: m, serial: s, biosVersion: b}
    gpus:
    - model: m
      partNumber: p
      firmware: f
      devices: [{address: "0000:1b:00.0", name: a, slot: "1", serial: s, uuid: u, state: Missing}]
    rdmaCards:
    - model: m
      partNumber: p
      firmware: f
      devices: [{address: "0000:1b:00.0", name: a, slot: "1", serial: s, uuid: u, state: Unreadable}]
    disks:
    - model: m
      partNumber: p
      firmware: f
      devices: [{address: "0000:1c:00.0", name: a, slot: "1", serial: s, uuid: u, state: Missing}]
    gpuDriver: d
    location: {clique: c, chassis: c, tray: "0", slot: "1"}
    omitted: 1
---
apiVersion: fettle.dev/v1alpha1
kind: FleetPolicy
metadata: {name: default}
spec:
  pause: {reason: incident, by: on-call, since: "2026-01-01T00:00:00Z"}
  silence:
    window: 1m
    maxPerWindow: 20
    maxPercentPerWindow: 10
    suspendAbovePercent: 30
    cooldown: 1m
    override: {verdict: Normal, until: "2024-01-01T00:00:00Z", reason: r}
  disruption: {maxUnavailable: 10%, topologyKey: a, wholeRacks: true}
  healthGate:
    conditions: [a]
    soak: 1m
    timeout: 1m
    ignore: [a]
    objects: [{apiVersion: v1, kind: Node, namespace: a, name: b}]
  windows:
  - {name: a, nodeSelector: {matchLabels: {a: b}, matchExpressions: [{key: a, operator: In, values: [b]}]}, days: [Sat], weeksOfMonth: [1], start: "22:00", duration: 1h, timeZone: UTC}
  freezes:
  - {name: a, nodeSelector: {matchLabels: {a: b}, matchExpressions: [{key: a, operator: In, values: [b]}]}, from: "2024-01-01T00:00:00Z", until: "2025-01-01T00:00:00Z"}
  protectedPods: [{matchLabels: {a: b}, matchExpressions: [{key: a, operator: In, values: [b]}]}]
  servicePods: [{matchLabels: {a: b}, matchExpressions: [{key: a, operator: In, values: [b]}]}]
  optOutLabels: {a: b}
  podNonInterruptLabels: {matchLabels: {a: b}, matchExpressions: [{key: a, operator: In, values: [b]}]}
status:
  observedGeneration: 1
  verdict: Normal
  computed: Normal
  since: "2024-01-01T00:00:00Z"
  reason: R
  message: m
  agents: {expected: 1, stale: 1, waiting: 1, new: 1, silent: 1, away: 1, neverReported: 1}
  disruption: {away: 1, max: 1, unavailableRacks: 1, maxRacks: 1, holds: [a]}
  conditions:
  - {type: Overridden, status: "True", reason: R, message: m, observedGeneration: 1, lastTransitionTime: "2024-01-01T00:00:00Z"}
---
apiVersion: fettle.dev/v1alpha1
kind: Operation
metadata: {name: full}
spec:
  action: Rerun
  nodeWright: a
  package: a
  stage: config
  currentConfig: true
  nodes: [a]
status:
  observedGeneration: 1
  conditions:
  - {type: Stalled, status: "True", reason: R, message: m, observedGeneration: 1, lastTransitionTime: "2024-01-01T00:00:00Z"}
  phase: Done
  message: m
  bootIDs: {a: b}
  ended: "2024-01-01T00:00:00Z"
---
apiVersion: fettle.dev/v1alpha1
kind: HostWork
metadata: {name: full}
spec:
  nodeUID: u
  formatVersion: 1
  work:
  - nodeWright: a
    uid: u
    generation: 1
    revision: r
    serial: true
    rollback: true
    nodeOrder: 1
    packages:
    - name: a
      spec:
        name: a
        version: 1.0.0
        image: x
        containerSHA: sha256:0000000000000000000000000000000000000000000000000000000000000000
        agentImageOverride: x
        interrupt: {type: service, services: [a]}
        dependsOn: {b: 1.0.0}
        configMap: {a: b}
        configInterrupts: {"a": {type: service, services: [a]}}
        env:
        - name: A
          value: b
          valueFrom:
            fieldRef: {apiVersion: v1, fieldPath: a}
            resourceFieldRef: {containerName: a, resource: cpu, divisor: "1"}
            configMapKeyRef: {name: a, key: b, optional: true}
            secretKeyRef: {name: a, key: b, optional: true}
            fileKeyRef: {volumeName: a, path: b, key: c, optional: true}
        resources: {cpuRequest: "1", cpuLimit: "1", memoryRequest: "1", memoryLimit: "1"}
        gracefulShutdown: 1m
        stageTimeout: 1m
        uninstall: {enabled: true, apply: true}
      digest: sha256:0000000000000000000000000000000000000000000000000000000000000000
      desired: Applied
      config: {configMap: a, hash: b}
      rerun: {id: a, stage: config}
      retry: a
    sealed: {a: b}
    adopted: "{}"
    admission:
      id: a
      drained: true
      drainBegan: "2024-01-01T00:00:00Z"
      drainTook: 1m
      waitBegan: "2024-01-01T00:00:00Z"
      waitTook: 1m
      waited: true
      reason: R
      notAfter: "2024-01-01T00:00:00Z"
      compartment: a
      batch: 1
      picked: "2024-01-01T00:00:00Z"
      before:
      - type: a
        status: "True"
        host:
          offeredGPUs: true
          failing: [{check: c, status: fatal, reason: R, class: Broken, condition: A}]
          shortages: [{kind: GPUs, check: c, condition: A, present: 1, seenSinceBoot: 1, expected: 2}]
      outcome: Succeeded
      closed: "2024-01-01T00:00:00Z"
      knownFaults: [{check: c, reason: R}]
    hold: Paused
    maintenance: {name: a, interrupt: {type: service, services: [a]}, config: {a: b}, testGPUs: {duration: 1m}}
status:
  observedGeneration: 1
  conditions:
  - {type: Stalled, status: "True", reason: R, message: m, observedGeneration: 1, lastTransitionTime: "2024-01-01T00:00:00Z"}
  observedFormatVersion: 1
  summary: verifying
  stateLost: true
  reason: R
  message: m
  bootID: b
  work:
  - gpuTest: {result: Failed, time: "2024-01-01T00:00:00Z", message: a, gpus: [{address: "0000:1b:00.0", result: Failed, reason: R, message: a, figures: {memoryMiB: 1, memoryGBps: 1, memoryBusGBps: 1, fromHostMBps: 1, toHostMBps: 1, toPeerMBps: 1, integerGOPS: 1, fp32GFLOPS: 1, fp64GFLOPS: 1, tensorGFLOPS: 1, watts: 1, wattsLimit: 1}}]}
    nodeWright: a
    uid: u
    revision: r
    admissionID: a
    ended: true
    status: complete
    needsDrain: true
    needsAdmission: true
    failing: [{check: c, status: fatal, reason: R, class: Broken, condition: A}]
    shortages: [{kind: GPUs, check: c, condition: A, present: 1, seenSinceBoot: 1, expected: 2}]
    unverified: [{type: fettle.dev/GPUReady, status: Pending}]
    reason: R
    message: m
    since: "2024-01-01T00:00:00Z"
    packages:
    - {name: a, version: b, image: c, containerSHA: d, stage: config, state: complete, restarts: 1, interruptPending: true, digest: d, reason: R, message: m, since: "2024-01-01T00:00:00Z"}
    interrupt: {admissionID: a, type: service, services: [a], state: complete, phase: Done, bootIDBefore: b, restarts: 1, message: m}
---
apiVersion: nodewright.nvidia.com/v1alpha1
kind: NodeWright
metadata: {name: full}
spec:
  nodeSelectors:
    matchLabels: {a: b}
    matchExpressions: [{key: a, operator: In, values: [b]}]
  interruptionBudget: {percent: 1}
  deploymentPolicyOptions: {resetBatchStateOnCompletion: true}
  priority: 1
  sequencing: node
  serial: true
  podNonInterruptLabels:
    matchLabels: {a: b}
    matchExpressions: [{key: a, operator: In, values: [b]}]
  podNonInterruptConfig: {beforeCordon: true, timeout: 1m, onTimeout: Drain}
  drainConfig: {disableEviction: true, deleteEmptyDirData: true, force: true, ignoreDaemonSets: true, timeout: 1m, onTimeout: Abort, gracePeriod: 1m}
  additionalTolerations: [{key: a, operator: Equal, value: b, effect: NoExecute, tolerationSeconds: 1}]
  runtimeRequired: true
  runtimeRequiredCordonAfter: true
  autoTaintNewNodes: true
  packages:
    aa:
      version: 1.0.0
      image: x
      uninstall: {enabled: true, apply: true}
    bb:
      version: 1.0.0
      image: x
      containerSHA: sha256:0000000000000000000000000000000000000000000000000000000000000000
      agentImageOverride: x
      interrupt: {type: service, services: [a]}
      dependsOn: {aa: 1.0.0}
      configMap: {a: b}
      configInterrupts: {"a": {type: service, services: [a]}}
      env:
      - name: A
        value: b
        valueFrom:
          fieldRef: {apiVersion: v1, fieldPath: a}
          resourceFieldRef: {containerName: a, resource: cpu, divisor: "1"}
          configMapKeyRef: {name: a, key: b, optional: true}
          secretKeyRef: {name: a, key: b, optional: true}
          fileKeyRef: {volumeName: a, path: b, key: c, optional: true}
      resources: {cpuRequest: "1", cpuLimit: "1", memoryRequest: "1", memoryLimit: "1"}
      gracefulShutdown: 1m
      stageTimeout: 1m
status:
  observedGeneration: 1
  status: complete
  conditions:
  - {type: Ready, status: "True", reason: R, message: m, observedGeneration: 1, lastTransitionTime: "2024-01-01T00:00:00Z"}
  nodeStatus: {a: complete}
  nodeState:
    a:
      b|c: {name: a, version: b, image: c, containerSHA: d, stage: config, state: complete, restarts: 1, interruptPending: true}
  nodesInProgress: 1
  completeNodes: a
  packageList: a
  uninstallablePackages: {a: 1.0.0}
  compartmentStatuses:
    a:
      matched: 1
      ceiling: 1
      inProgress: 1
      completed: 1
      progressPercent: 1
      batchState: {currentBatch: 1, consecutiveFailures: 1, completedNodes: 1, failedNodes: 1, shouldStop: true, lastBatchSize: 1, lastBatchFailed: true, began: "2024-01-01T00:00:00Z", packages: x}
---
apiVersion: nodewright.nvidia.com/v1alpha1
kind: DeploymentPolicy
metadata: {name: full}
spec:
  default:
    budget: {percent: 1}
    strategy:
      fixed: {initialBatch: 1, batchThreshold: 1, failureThreshold: 1, safetyLimit: 1}
  compartments:
  - name: a
    selector:
      matchLabels: {a: b}
      matchExpressions: [{key: a, operator: In, values: [b]}]
    budget: {count: 1}
    strategy:
      linear: {initialBatch: 1, batchThreshold: 1, failureThreshold: 1, safetyLimit: 1, delta: 1}
  - name: b
    selector: {}
    budget: {percent: 1}
    strategy:
      exponential: {initialBatch: 1, batchThreshold: 1, failureThreshold: 1, safetyLimit: 1, growthFactor: 2}
  - name: c
    selector: {}
    budget: {percent: 1}
    strategy:
      fixed: {initialBatch: 1, batchThreshold: 1, failureThreshold: 1, safetyLimit: 1}
  resetBatchStateOnCompletion: true
---
apiVersion: nodewright.nvidia.com/v1alpha1
kind: NodeWright
metadata: {name: by-number}
spec:
  interruptionBudget: {count: 1}
  packages:
    aa: {name: "", version: 1.0.0, image: x}
---
apiVersion: nodewright.nvidia.com/v1alpha1
kind: NodeWright
metadata: {name: by-policy}
spec:
  deploymentPolicy: a
---
apiVersion: nodewright.nvidia.com/v1alpha1
kind: DeploymentPolicy
metadata: {name: linear}
spec:
  default:
    budget: {count: 1}
    strategy:
      linear: {initialBatch: 1, batchThreshold: 1, failureThreshold: 1, safetyLimit: 1, delta: 1}
---
apiVersion: nodewright.nvidia.com/v1alpha1
kind: DeploymentPolicy
metadata: {name: exponential}
spec:
  default:
    budget: {percent: 1}
    strategy:
      exponential: {initialBatch: 1, batchThreshold: 1, failureThreshold: 1, safetyLimit: 1, growthFactor: 2}
---
apiVersion: fettle.dev/v1alpha1
kind: Operation
metadata: {name: resume}
spec: {action: Resume, repairPolicy: a}
---
apiVersion: fettle.dev/v1alpha1
kind: Maintenance
metadata: {name: full}
spec:
  nodeName: a
  reason: r
  steps:
  - {restartUnits: {units: [a]}, timeout: 1m}
  - runPackage: &package
      image: x
      version: 1.0.0
      containerSHA: sha256:0000000000000000000000000000000000000000000000000000000000000000
      configMap: {a: b}
      env:
      - name: A
        value: b
        valueFrom:
          fieldRef: {apiVersion: v1, fieldPath: a}
          resourceFieldRef: {containerName: a, resource: cpu, divisor: "1"}
          configMapKeyRef: {name: a, key: b, optional: true}
          secretKeyRef: {name: a, key: b, optional: true}
          fileKeyRef: {volumeName: a, path: b, key: c, optional: true}
  - reboot: {}
  - external: {template: {apiVersion: a/v1, kind: ATemplate, namespace: a, name: a}}
  - replace: {}
  - provider: {label: example.com/repair, value: now, faultAnnotation: example.com/fault}
  - hold: {}
  - quarantine: {}
  urgency: Urgent
  whenIdle: true
  expires: "2024-01-01T00:00:00Z"
  verify: {soak: 1m, timeout: 1m, testGPUs: {duration: 1m}, package: *package}
  drainConfig: {disableEviction: true, deleteEmptyDirData: true, force: true, ignoreDaemonSets: true, timeout: 1m, onTimeout: Wait, gracePeriod: 1m}
  podNonInterruptLabels: {matchLabels: {a: b}, matchExpressions: [{key: a, operator: In, values: [b]}]}
  repair: {policy: a, rule: a, firstStep: 1, finishJobs: true, relapseSeconds: 1, when: [{check: a, reasons: [R], for: 1m}, {condition: A, status: "True"}]}
  approved: true
  released: true
  releaseRequests: 2
  cancelled: true
  bulk: true
status:
  gpuTest: {result: Failed, time: "2024-01-01T00:00:00Z", message: a, gpus: [{address: "0000:1b:00.0", result: Failed, reason: R, message: a, figures: {memoryMiB: 1, memoryGBps: 1, memoryBusGBps: 1, fromHostMBps: 1, toHostMBps: 1, toPeerMBps: 1, integerGOPS: 1, fp32GFLOPS: 1, fp64GFLOPS: 1, tensorGFLOPS: 1, watts: 1, wattsLimit: 1}}]}
  observedGeneration: 1
  phase: Waiting
  waitingFor: {reason: R, message: m}
  reason: R
  message: m
  nodeUID: u
  bootID: b
  trigger: {bootID: b, policy: a, rule: a, check: a, condition: A, reason: R, message: m, subjects: [s], codes: {s: [Xid1]}, since: "2024-01-01T00:00:00Z"}
  startTime: "2024-01-01T00:00:00Z"
  endTime: "2024-01-01T00:00:00Z"
  releaseTime: "2024-01-01T00:00:00Z"
  attempts:
  - step: 1
    action: reboot
    startTime: "2024-01-01T00:00:00Z"
    actionTime: "2024-01-01T00:00:00Z"
    verifyTime: "2024-01-01T00:00:00Z"
    labelTime: "2024-01-01T00:00:00Z"
    providerIdleTime: "2024-01-01T00:00:00Z"
    endTime: "2024-01-01T00:00:00Z"
    result: Failed
    message: m
    bootIDBefore: a
    bootIDAfter: b
    digest: sha256:a
    nodeAway: true
  recheck:
    step: 1
    action: verifyPackage
    startTime: "2024-01-01T00:00:00Z"
    actionTime: "2024-01-01T00:00:00Z"
    verifyTime: "2024-01-01T00:00:00Z"
    labelTime: "2024-01-01T00:00:00Z"
    providerIdleTime: "2024-01-01T00:00:00Z"
    endTime: "2024-01-01T00:00:00Z"
    result: Failed
    message: m
    nodeAway: true
    bootIDBefore: a
    bootIDAfter: b
    digest: sha256:a
  releaseReason: Recovered
  failedReleases: 1
  evictedPods: {count: 1, names: [a/a]}
  changedParts: [{kind: GPU, address: a, old: a, new: b, faulty: true, time: "2024-01-01T00:00:00Z"}]
  evidence:
    time: "2024-01-01T00:00:00Z"
    providerID: p
    kernelVersion: k
    faultySince: "2024-01-01T00:00:00Z"
    gpuDriver: d
    location: {clique: c, chassis: c, tray: "0", slot: "1"}
    system: {vendor: v, model: m, serial: s, biosVersion: b}
    faults: &checks [{check: c, condition: A, status: fatal, reason: R, class: Broken, message: m, subjects: [s], codes: {s: [Xid1]}, kernelLog: [l], since: "2024-01-01T00:00:00Z"}]
    otherChecks: *checks
    faultyParts: &parts [{kind: GPU, address: a, name: a, slot: "1", serial: s, uuid: u, state: Missing, model: m, partNumber: p, firmware: f}]
    otherParts: *parts
    truncated: true
  expiryPauseTime: "2024-01-01T00:00:00Z"
  expiryDelaySeconds: 1
  closeTime: "2024-01-01T00:00:00Z"
  handoverTime: "2024-01-01T00:00:00Z"
  harmed: true
  admission:
    id: a
    drained: true
    drainBegan: "2024-01-01T00:00:00Z"
    drainTook: 1m
    waitBegan: "2024-01-01T00:00:00Z"
    waitTook: 1m
    waited: true
    reason: R
    notAfter: "2024-01-01T00:00:00Z"
    compartment: a
    batch: 1
    picked: "2024-01-01T00:00:00Z"
    before:
    - type: a
      status: "True"
      host:
        offeredGPUs: true
        failing: [{check: c, status: fatal, reason: R, class: Broken, condition: A}]
        shortages: [{kind: GPUs, check: c, condition: A, present: 1, seenSinceBoot: 1, expected: 2}]
    outcome: Succeeded
    closed: "2024-01-01T00:00:00Z"
    knownFaults: [{check: c, reason: R}]
  conditions:
  - {type: Ready, status: "True", reason: R, message: m, observedGeneration: 1, lastTransitionTime: "2024-01-01T00:00:00Z"}
---
apiVersion: fettle.dev/v1alpha1
kind: RepairPolicy
metadata: {name: full}
spec:
  nodeSelector: {matchLabels: {a: b}, matchExpressions: [{key: a, operator: In, values: [b]}]}
  mode: Approve
  paused: true
  rules:
  - name: a
    when: [{check: a, reasons: [R], for: 1m}, {condition: A, status: "True"}]
    steps:
    - {restartUnits: {units: [a]}, timeout: 1m}
    - runPackage: &package
        image: x
        version: 1.0.0
        containerSHA: sha256:0000000000000000000000000000000000000000000000000000000000000000
        configMap: {a: b}
        env:
        - name: A
          value: b
          valueFrom:
            fieldRef: {apiVersion: v1, fieldPath: a}
            resourceFieldRef: {containerName: a, resource: cpu, divisor: "1"}
            configMapKeyRef: {name: a, key: b, optional: true}
            secretKeyRef: {name: a, key: b, optional: true}
            fileKeyRef: {volumeName: a, path: b, key: c, optional: true}
    - reboot: {}
    - external: {template: {apiVersion: a/v1, kind: ATemplate, namespace: a, name: a}}
    - replace: {}
    - provider: {label: example.com/repair, value: now, faultAnnotation: example.com/fault}
    - hold: {}
    - quarantine: {}
    urgency: Planned
    whenIdle: true
    finishJobs: true
    verify: &verify {soak: 1m, timeout: 1m, probation: 1m, testGPUs: {duration: 1m}, package: *package}
  verify: *verify
  quarantine: {drain: true, autoRelease: true}
  limits:
    maxActive: 2%
    maxPerHour: 3
    perNode: {count: 3, within: 1h}
  drainConfig: {disableEviction: true, deleteEmptyDirData: true, force: true, ignoreDaemonSets: true, timeout: 1m, onTimeout: Wait, gracePeriod: 1m}
  podNonInterruptLabels: {matchLabels: {a: b}, matchExpressions: [{key: a, operator: In, values: [b]}]}
status:
  observedGeneration: 1
  nodes: 1
  matching: 1
  active: 1
  waiting: 1
  quarantined: 1
  wouldRepair: 1
  rules:
  - {name: a, matching: 1, active: 1, waiting: 1, quarantined: 1, wouldRepair: 1, wouldRepairNodes: [a], halted: NodesHarmed, sharedCause: 5, storm: true}
  storms: [{check: a, reason: A, gpuPool: true, since: "2024-01-01T00:00:00Z", nodes: 4, limit: 3, ends: "2024-01-01T00:00:00Z"}]
  resumeTime: "2024-01-01T00:00:00Z"
  conditions:
  - {type: Ready, status: "True", reason: R, message: m, observedGeneration: 1, lastTransitionTime: "2024-01-01T00:00:00Z"}
---
apiVersion: fettle.dev/v1alpha1
kind: Maintenance
metadata: {name: not-before}
spec: {nodeName: a, reason: r, steps: [{hold: {}}], notBefore: "2024-01-01T00:00:00Z"}
---
apiVersion: fettle.dev/v1alpha1
kind: Maintenance
metadata: {name: evict-after}
spec: {nodeName: a, reason: r, steps: [{hold: {}}], evictAfter: "2024-01-01T00:00:00Z"}
---
apiVersion: fettle.dev/v1alpha1
kind: Maintenance
metadata: {name: test-gpus}
spec: {nodeName: a, reason: r, steps: [{testGPUs: {duration: 1m}}]}
---
apiVersion: fettle.dev/v1alpha1
kind: RepairPolicy
metadata: {name: test-gpus}
spec: {nodeSelector: {}, rules: [{name: a, when: [{check: a}], urgency: Planned, steps: [{testGPUs: {duration: 1m}}]}]}
