apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    name: harmed
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: harmed
      uid: f723358e-f008-483f-984c-d28d002073d5
    resourceVersion: "142"
    uid: 823e0006-dda1-49cb-a0de-06195ff7a091
  spec:
    nodeUID: f723358e-f008-483f-984c-d28d002073d5
  status:
    agent:
      bootID: harmed-boot-0
      id: harmed-simulated
      mode: DaemonSet
      planFormat: 2
      startedAt: "2000-01-01T00:00:00Z"
      version: simulated
    conditionTypes:
    - fettle.dev/Healthy
    - fettle.dev/NetworkReady
    - fettle.dev/StorageReady
    conditions:
    - lastTransitionTime: "2000-01-01T00:00:00Z"
      message: ""
      reason: HeartbeatReceived
      status: "True"
      type: Ready
    health:
      checks:
      - check: gpu-pci
        reason: GPUCountLow
        since: "2000-01-01T00:01:00Z"
        status: degraded
      counts:
        degraded: 1
        fatal: 0
        notApplicable: 0
        ok: 3
        unknown: 0
      reason: GPUCountLow
      since: "2000-01-01T00:01:00Z"
      status: Degraded
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    name: over-budget
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: over-budget
      uid: 43128a94-e364-4851-90aa-5a38af352396
    resourceVersion: "976"
    uid: b150d601-28b1-4341-908e-d064885bbf40
  spec:
    nodeUID: 43128a94-e364-4851-90aa-5a38af352396
  status:
    agent:
      bootID: over-budget-boot-1
      id: over-budget-simulated
      mode: DaemonSet
      planFormat: 2
      startedAt: "2000-01-01T00:20:13Z"
      version: simulated
    conditionTypes:
    - fettle.dev/Healthy
    - fettle.dev/NetworkReady
    - fettle.dev/StorageReady
    conditions:
    - lastTransitionTime: "2000-01-01T00:20:13Z"
      message: ""
      reason: HeartbeatReceived
      status: "True"
      type: Ready
    health:
      checks:
      - check: gpu-xid
        message: broken
        reason: Simulated
        since: "2000-01-01T00:19:25Z"
        status: fatal
      counts:
        degraded: 0
        fatal: 1
        notApplicable: 0
        ok: 3
        unknown: 0
      reason: Simulated
      since: "2000-01-01T00:19:25Z"
      status: Unhealthy
kind: List
