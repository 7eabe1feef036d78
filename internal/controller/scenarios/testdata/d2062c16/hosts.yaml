apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    name: awaits-job
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: awaits-job
      uid: e8bcc952-63de-4c60-998d-d1863d12c42c
    resourceVersion: "555"
    uid: 25530f55-4690-4bf8-8f75-72999c251dcf
  spec:
    nodeUID: e8bcc952-63de-4c60-998d-d1863d12c42c
  status:
    agent:
      bootID: awaits-job-boot-0
      id: awaits-job-simulated
      mode: DaemonSet
      planFormat: 2
      startedAt: "2000-01-01T00:00:00Z"
      version: simulated
    conditionTypes:
    - fettle.dev/GPUHardwareHealthy
    - fettle.dev/GPUReady
    - fettle.dev/Healthy
    - fettle.dev/KernelReady
    - fettle.dev/NetworkReady
    - fettle.dev/NoServiceNeeded
    - fettle.dev/StorageReady
    conditions:
    - lastTransitionTime: "2000-01-01T00:00:00Z"
      message: ""
      reason: HeartbeatReceived
      status: "True"
      type: Ready
    faults:
    - check: gpu-memory
      class: NeedsService
      part: "0000:11:00.0"
      reason: RowRemapPending
      serial: awaits-job-part-3
      start: "2000-01-01T03:07:20Z"
    faultsSince: "2000-01-01T03:07:20Z"
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: awaits-job-part-1
        - address: "0000:11:00.0"
          serial: awaits-job-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: awaits-job-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: awaits-job-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: awaits-job-part-5
    health:
      checks:
      - check: gpu-memory
        class: NeedsService
        condition: fettle.dev/GPUReady
        message: a faulty GPU memory row will be remapped at the next reset
        reason: RowRemapPending
        since: "2000-01-01T03:07:20Z"
        status: degraded
        subjects:
        - "0000:11:00.0"
      counts:
        degraded: 1
        fatal: 0
        notApplicable: 0
        ok: 7
        unknown: 0
      reason: RowRemapPending
      since: "2000-01-01T03:07:20Z"
      status: Degraded
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    name: failed-remap
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: failed-remap
      uid: 309e21ff-cdf2-4ac9-b0b4-e2727bdf210f
    resourceVersion: "308"
    uid: f8496948-b018-4788-beee-9975df434c30
  spec:
    nodeUID: 309e21ff-cdf2-4ac9-b0b4-e2727bdf210f
  status:
    agent:
      bootID: failed-remap-boot-0
      id: failed-remap-simulated
      mode: DaemonSet
      planFormat: 2
      startedAt: "2000-01-01T00:00:00Z"
      version: simulated
    conditionTypes:
    - fettle.dev/GPUHardwareHealthy
    - fettle.dev/GPUReady
    - fettle.dev/Healthy
    - fettle.dev/KernelReady
    - fettle.dev/NetworkReady
    - fettle.dev/NoServiceNeeded
    - fettle.dev/StorageReady
    conditions:
    - lastTransitionTime: "2000-01-01T00:00:00Z"
      message: ""
      reason: HeartbeatReceived
      status: "True"
      type: Ready
    faults:
    - check: gpu-memory
      class: Broken
      faultySince: "2000-01-01T02:15:00Z"
      part: "0000:11:00.0"
      podList: Complete
      pods:
      - default/hit
      reason: RowRemapFailed
      serial: failed-remap-part-3
      start: "2000-01-01T02:15:20Z"
    - check: gpu-memory
      class: NeedsService
      part: "0000:11:00.0"
      podList: Complete
      pods:
      - default/hit
      reason: RowRemapPending
      serial: failed-remap-part-3
      start: "2000-01-01T02:15:00Z"
    faultsSince: "2000-01-01T02:15:00Z"
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: failed-remap-part-1
        - address: "0000:11:00.0"
          serial: failed-remap-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: failed-remap-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: failed-remap-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: failed-remap-part-5
    health:
      checks:
      - check: gpu-memory
        class: Broken
        condition: fettle.dev/GPUReady
        message: a faulty GPU memory row could not be remapped to a spare row
        reason: RowRemapFailed
        since: "2000-01-01T02:15:20Z"
        status: fatal
        subjects:
        - "0000:11:00.0"
      counts:
        degraded: 0
        fatal: 1
        notApplicable: 0
        ok: 7
        unknown: 0
      reason: RowRemapFailed
      since: "2000-01-01T02:15:20Z"
      status: Unhealthy
    workloads:
    - check: gpu-memory
      part: "0000:11:00.0"
      reason: RowRemapPending
      start: "2000-01-01T02:15:00Z"
      workload:
        kind: Job
        name: hit
        namespace: default
    - check: gpu-memory
      part: "0000:11:00.0"
      reason: RowRemapFailed
      start: "2000-01-01T02:15:20Z"
      workload:
        kind: Job
        name: hit
        namespace: default
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    name: finished
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: finished
      uid: b4997158-bfac-4f95-bfe1-704bf594b538
    resourceVersion: "250"
    uid: a46e2039-684d-41e7-a9ff-3e08a30a9d7c
  spec:
    nodeUID: b4997158-bfac-4f95-bfe1-704bf594b538
  status:
    agent:
      bootID: finished-boot-1
      id: finished-simulated
      mode: DaemonSet
      planFormat: 2
      startedAt: "2000-01-01T02:03:48Z"
      version: simulated
    conditionTypes:
    - fettle.dev/GPUHardwareHealthy
    - fettle.dev/GPUReady
    - fettle.dev/Healthy
    - fettle.dev/KernelReady
    - fettle.dev/NetworkReady
    - fettle.dev/NoServiceNeeded
    - fettle.dev/StorageReady
    conditions:
    - lastTransitionTime: "2000-01-01T02:03:48Z"
      message: ""
      reason: HeartbeatReceived
      status: "True"
      type: Ready
    faultsSince: "2000-01-01T02:04:00Z"
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: finished-part-1
        - address: "0000:11:00.0"
          serial: finished-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: finished-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: finished-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: finished-part-5
    health:
      counts:
        degraded: 0
        fatal: 0
        notApplicable: 0
        ok: 7
        unknown: 0
      since: "2000-01-01T02:03:48Z"
      status: Healthy
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    name: harmed-1
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: harmed-1
      uid: 5c665988-210c-48a0-93fe-44a7610af167
    resourceVersion: "457"
    uid: 1a042f11-e466-4b8b-881b-62024f55339d
  spec:
    nodeUID: 5c665988-210c-48a0-93fe-44a7610af167
  status:
    agent:
      bootID: harmed-1-boot-1
      id: harmed-1-simulated
      mode: DaemonSet
      planFormat: 2
      startedAt: "2000-01-01T02:38:08Z"
      version: simulated
    conditionTypes:
    - fettle.dev/GPUHardwareHealthy
    - fettle.dev/GPUReady
    - fettle.dev/Healthy
    - fettle.dev/KernelReady
    - fettle.dev/NetworkReady
    - fettle.dev/NoServiceNeeded
    - fettle.dev/StorageReady
    conditions:
    - lastTransitionTime: "2000-01-01T02:38:08Z"
      message: ""
      reason: HeartbeatReceived
      status: "True"
      type: Ready
    faultsSince: "2000-01-01T02:38:20Z"
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: harmed-1-part-1
        - address: "0000:11:00.0"
          serial: harmed-1-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: harmed-1-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: harmed-1-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: harmed-1-part-5
    health:
      counts:
        degraded: 0
        fatal: 0
        notApplicable: 0
        ok: 7
        unknown: 0
      since: "2000-01-01T02:38:08Z"
      status: Healthy
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    name: harmed-2
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: harmed-2
      uid: d8a38569-56b5-4caf-9050-4a2c3709cf86
    resourceVersion: "455"
    uid: 9c9af200-2e88-4f3f-94bb-9f9155bc99ed
  spec:
    nodeUID: d8a38569-56b5-4caf-9050-4a2c3709cf86
  status:
    agent:
      bootID: harmed-2-boot-1
      id: harmed-2-simulated
      mode: DaemonSet
      planFormat: 2
      startedAt: "2000-01-01T02:38:08Z"
      version: simulated
    conditionTypes:
    - fettle.dev/GPUHardwareHealthy
    - fettle.dev/GPUReady
    - fettle.dev/Healthy
    - fettle.dev/KernelReady
    - fettle.dev/NetworkReady
    - fettle.dev/NoServiceNeeded
    - fettle.dev/StorageReady
    conditions:
    - lastTransitionTime: "2000-01-01T02:38:08Z"
      message: ""
      reason: HeartbeatReceived
      status: "True"
      type: Ready
    faultsSince: "2000-01-01T02:38:20Z"
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: harmed-2-part-1
        - address: "0000:11:00.0"
          serial: harmed-2-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: harmed-2-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: harmed-2-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: harmed-2-part-5
    health:
      counts:
        degraded: 0
        fatal: 0
        notApplicable: 0
        ok: 7
        unknown: 0
      since: "2000-01-01T02:38:08Z"
      status: Healthy
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    name: harmed-3
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: harmed-3
      uid: 5db79425-0e5d-4481-9441-6c7eeff58651
    resourceVersion: "466"
    uid: 9665031e-4910-471d-802b-0add056b0bbf
  spec:
    nodeUID: 5db79425-0e5d-4481-9441-6c7eeff58651
  status:
    agent:
      bootID: harmed-3-boot-1
      id: harmed-3-simulated
      mode: DaemonSet
      planFormat: 2
      startedAt: "2000-01-01T02:38:08Z"
      version: simulated
    conditionTypes:
    - fettle.dev/GPUHardwareHealthy
    - fettle.dev/GPUReady
    - fettle.dev/Healthy
    - fettle.dev/KernelReady
    - fettle.dev/NetworkReady
    - fettle.dev/NoServiceNeeded
    - fettle.dev/StorageReady
    conditions:
    - lastTransitionTime: "2000-01-01T02:38:08Z"
      message: ""
      reason: HeartbeatReceived
      status: "True"
      type: Ready
    faultsSince: "2000-01-01T02:38:20Z"
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: harmed-3-part-1
        - address: "0000:11:00.0"
          serial: harmed-3-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: harmed-3-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: harmed-3-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: harmed-3-part-5
    health:
      counts:
        degraded: 0
        fatal: 0
        notApplicable: 0
        ok: 7
        unknown: 0
      since: "2000-01-01T02:38:08Z"
      status: Healthy
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    name: no-work
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: no-work
      uid: 1523a1d7-63a8-4ce5-b953-500194e55c29
    resourceVersion: "362"
    uid: 6d71f2a6-82a9-4bd1-b5e5-c7e6e2f0ddd0
  spec:
    nodeUID: 1523a1d7-63a8-4ce5-b953-500194e55c29
  status:
    agent:
      bootID: no-work-boot-0
      id: no-work-simulated
      mode: DaemonSet
      planFormat: 2
      startedAt: "2000-01-01T00:00:00Z"
      version: simulated
    conditionTypes:
    - fettle.dev/GPUHardwareHealthy
    - fettle.dev/GPUReady
    - fettle.dev/Healthy
    - fettle.dev/KernelReady
    - fettle.dev/NetworkReady
    - fettle.dev/NoServiceNeeded
    - fettle.dev/StorageReady
    conditions:
    - lastTransitionTime: "2000-01-01T00:00:00Z"
      message: ""
      reason: HeartbeatReceived
      status: "True"
      type: Ready
    faults:
    - check: gpu-devices
      class: Broken
      part: "0000:11:00.0"
      reason: GPULost
      serial: no-work-part-3
      start: "2000-01-01T02:26:20Z"
    faultsSince: "2000-01-01T02:26:20Z"
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: no-work-part-1
        - address: "0000:11:00.0"
          serial: no-work-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: no-work-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: no-work-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: no-work-part-5
    health:
      checks:
      - check: gpu-devices
        class: Broken
        condition: fettle.dev/GPUReady
        message: 'the driver has lost a GPU: it fell off the bus or is not responding'
        reason: GPULost
        since: "2000-01-01T02:26:20Z"
        status: fatal
        subjects:
        - "0000:11:00.0"
      counts:
        degraded: 0
        fatal: 1
        notApplicable: 0
        ok: 7
        unknown: 0
      reason: GPULost
      since: "2000-01-01T02:26:20Z"
      status: Unhealthy
    workOff: DBusDenied
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    name: one-fan
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: one-fan
      uid: 3ed665b5-9ba8-4d6e-955c-06c173aa4200
    resourceVersion: "216"
    uid: d63f3a66-0640-4083-a003-c9fca3bbb34d
  spec:
    nodeUID: 3ed665b5-9ba8-4d6e-955c-06c173aa4200
  status:
    agent:
      bootID: one-fan-boot-0
      id: one-fan-simulated
      mode: DaemonSet
      planFormat: 2
      startedAt: "2000-01-01T00:00:00Z"
      version: simulated
    conditionTypes:
    - fettle.dev/GPUHardwareHealthy
    - fettle.dev/GPUReady
    - fettle.dev/Healthy
    - fettle.dev/KernelReady
    - fettle.dev/NetworkReady
    - fettle.dev/NoServiceNeeded
    - fettle.dev/StorageReady
    conditions:
    - lastTransitionTime: "2000-01-01T00:00:00Z"
      message: ""
      reason: HeartbeatReceived
      status: "True"
      type: Ready
    faults:
    - check: bmc
      class: NeedsVisit
      part: Fan 3
      reason: FanRedundancyLost
      start: "2000-01-01T02:03:00Z"
    faultsSince: "2000-01-01T02:03:00Z"
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: one-fan-part-1
        - address: "0000:11:00.0"
          serial: one-fan-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: one-fan-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: one-fan-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: one-fan-part-5
    health:
      checks:
      - check: bmc
        class: NeedsVisit
        condition: fettle.dev/KernelReady
        message: one fan has failed, or the fans are not fully redundant
        reason: FanRedundancyLost
        since: "2000-01-01T02:03:00Z"
        status: degraded
        subjects:
        - Fan 3
      counts:
        degraded: 1
        fatal: 0
        notApplicable: 0
        ok: 7
        unknown: 0
      reason: FanRedundancyLost
      since: "2000-01-01T02:03:00Z"
      status: Degraded
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 2
    name: relabelled
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: relabelled
      uid: 514f3071-29f7-47bb-8aab-2ed28b8cd087
    resourceVersion: "662"
    uid: a5c163b0-0b1f-43e3-8ee5-bb9b75416e6a
  spec:
    labelsVersion: "661"
    nodeUID: 514f3071-29f7-47bb-8aab-2ed28b8cd087
  status:
    agent:
      bootID: relabelled-boot-0
      id: relabelled-simulated
      mode: DaemonSet
      planFormat: 2
      startedAt: "2000-01-01T00:00:00Z"
      version: simulated
    conditionTypes:
    - fettle.dev/GPUHardwareHealthy
    - fettle.dev/GPUReady
    - fettle.dev/Healthy
    - fettle.dev/KernelReady
    - fettle.dev/NetworkReady
    - fettle.dev/NoServiceNeeded
    - fettle.dev/StorageReady
    conditions:
    - lastTransitionTime: "2000-01-01T00:00:00Z"
      message: ""
      reason: HeartbeatReceived
      status: "True"
      type: Ready
    faultsSince: "2000-01-01T00:00:00Z"
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: relabelled-part-1
        - address: "0000:11:00.0"
          serial: relabelled-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: relabelled-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: relabelled-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: relabelled-part-5
    health:
      counts:
        degraded: 0
        fatal: 0
        notApplicable: 0
        ok: 7
        unknown: 0
      since: "2000-01-01T00:00:00Z"
      status: Healthy
    overlayLabels:
    - '!pool'
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    name: rolled
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: rolled
      uid: 69951985-7eba-46f6-bc32-83402924c391
    resourceVersion: "621"
    uid: 7fc6ed36-7d09-46e4-bcb6-1367117f65f6
  spec:
    nodeUID: 69951985-7eba-46f6-bc32-83402924c391
  status:
    agent:
      bootID: rolled-boot-1
      id: rolled-simulated
      mode: DaemonSet
      planFormat: 2
      startedAt: "2000-01-01T03:19:08Z"
      version: simulated
    conditionTypes:
    - fettle.dev/GPUHardwareHealthy
    - fettle.dev/GPUReady
    - fettle.dev/Healthy
    - fettle.dev/KernelReady
    - fettle.dev/NetworkReady
    - fettle.dev/NoServiceNeeded
    - fettle.dev/StorageReady
    conditions:
    - lastTransitionTime: "2000-01-01T03:19:08Z"
      message: ""
      reason: HeartbeatReceived
      status: "True"
      type: Ready
    faultsSince: "2000-01-01T03:19:20Z"
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: rolled-part-1
        - address: "0000:11:00.0"
          serial: rolled-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: rolled-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: rolled-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: rolled-part-5
    health:
      counts:
        degraded: 0
        fatal: 0
        notApplicable: 0
        ok: 7
        unknown: 0
      since: "2000-01-01T03:19:08Z"
      status: Healthy
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    name: rolling
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: rolling
      uid: a2c95b99-f637-4660-82c2-54f54fe141be
    resourceVersion: "157"
    uid: b0229b9e-4a52-415e-bd3b-7b546ad27394
  spec:
    nodeUID: a2c95b99-f637-4660-82c2-54f54fe141be
  status:
    agent:
      bootID: rolling-boot-0
      id: rolling-simulated
      mode: DaemonSet
      planFormat: 2
      startedAt: "2000-01-01T00:00:00Z"
      version: simulated
    conditionTypes:
    - fettle.dev/GPUHardwareHealthy
    - fettle.dev/GPUReady
    - fettle.dev/Healthy
    - fettle.dev/KernelReady
    - fettle.dev/NetworkReady
    - fettle.dev/NoServiceNeeded
    - fettle.dev/StorageReady
    conditions:
    - lastTransitionTime: "2000-01-01T00:00:00Z"
      message: ""
      reason: HeartbeatReceived
      status: "True"
      type: Ready
    faultsSince: "2000-01-01T00:00:00Z"
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: rolling-part-1
        - address: "0000:11:00.0"
          serial: rolling-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: rolling-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: rolling-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: rolling-part-5
    health:
      counts:
        degraded: 0
        fatal: 0
        notApplicable: 0
        ok: 7
        unknown: 0
      since: "2000-01-01T00:00:00Z"
      status: Healthy
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    name: scheduled
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: scheduled
      uid: 6c0aaf3a-fdf1-4424-8369-109d2b3d968a
    resourceVersion: "137"
    uid: b16b7e57-280c-47f8-b847-250814db5b1b
  spec:
    nodeUID: 6c0aaf3a-fdf1-4424-8369-109d2b3d968a
  status:
    agent:
      bootID: scheduled-boot-0
      id: scheduled-simulated
      mode: DaemonSet
      planFormat: 2
      startedAt: "2000-01-01T00:00:00Z"
      version: simulated
    conditionTypes:
    - fettle.dev/GPUHardwareHealthy
    - fettle.dev/GPUReady
    - fettle.dev/Healthy
    - fettle.dev/KernelReady
    - fettle.dev/NetworkReady
    - fettle.dev/NoServiceNeeded
    - fettle.dev/StorageReady
    conditions:
    - lastTransitionTime: "2000-01-01T00:00:00Z"
      message: ""
      reason: HeartbeatReceived
      status: "True"
      type: Ready
    faultsSince: "2000-01-01T00:00:00Z"
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: scheduled-part-1
        - address: "0000:11:00.0"
          serial: scheduled-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: scheduled-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: scheduled-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: scheduled-part-5
    health:
      counts:
        degraded: 0
        fatal: 0
        notApplicable: 0
        ok: 7
        unknown: 0
      since: "2000-01-01T00:00:00Z"
      status: Healthy
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 2
    name: silenced
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: silenced
      uid: b8ecd1b6-b0b6-4c4f-9b55-8408c7a8c532
    resourceVersion: "247"
    uid: 4a38dc0c-ba63-458a-8be9-e9a093be13bc
  spec:
    nodeUID: b8ecd1b6-b0b6-4c4f-9b55-8408c7a8c532
    silences:
    - expires: "2000-01-08T02:03:00Z"
      part: Fan 3
      reason: FanRedundancyLost
  status:
    agent:
      bootID: silenced-boot-0
      id: silenced-simulated
      mode: DaemonSet
      planFormat: 2
      startedAt: "2000-01-01T00:00:00Z"
      version: simulated
    conditionTypes:
    - fettle.dev/GPUHardwareHealthy
    - fettle.dev/GPUReady
    - fettle.dev/Healthy
    - fettle.dev/KernelReady
    - fettle.dev/NetworkReady
    - fettle.dev/NoServiceNeeded
    - fettle.dev/StorageReady
    conditions:
    - lastTransitionTime: "2000-01-01T00:00:00Z"
      message: ""
      reason: HeartbeatReceived
      status: "True"
      type: Ready
    faults:
    - check: bmc
      class: ForInformation
      part: Fan 3
      reason: FanRedundancyLost
      silenced: true
      start: "2000-01-01T02:04:00Z"
    faultsSince: "2000-01-01T02:03:00Z"
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: silenced-part-1
        - address: "0000:11:00.0"
          serial: silenced-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: silenced-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: silenced-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: silenced-part-5
    health:
      counts:
        degraded: 0
        fatal: 0
        notApplicable: 0
        ok: 7
        unknown: 0
      since: "2000-01-01T00:00:00Z"
      status: Healthy
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    name: spared
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: spared
      uid: 96fa10a2-2f51-4551-952d-12cd057a87a6
    resourceVersion: "152"
    uid: ca91c026-b297-4994-93b6-e057dac36444
  spec:
    nodeUID: 96fa10a2-2f51-4551-952d-12cd057a87a6
  status:
    agent:
      bootID: spared-boot-0
      id: spared-simulated
      mode: DaemonSet
      planFormat: 2
      startedAt: "2000-01-01T00:00:00Z"
      version: simulated
    conditionTypes:
    - fettle.dev/GPUHardwareHealthy
    - fettle.dev/GPUReady
    - fettle.dev/Healthy
    - fettle.dev/KernelReady
    - fettle.dev/NetworkReady
    - fettle.dev/NoServiceNeeded
    - fettle.dev/StorageReady
    conditions:
    - lastTransitionTime: "2000-01-01T00:00:00Z"
      message: ""
      reason: HeartbeatReceived
      status: "True"
      type: Ready
    faultsSince: "2000-01-01T00:00:00Z"
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: spared-part-1
        - address: "0000:11:00.0"
          serial: spared-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: spared-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: spared-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: spared-part-5
    health:
      counts:
        degraded: 0
        fatal: 0
        notApplicable: 0
        ok: 7
        unknown: 0
      since: "2000-01-01T00:00:00Z"
      status: Healthy
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    name: untouched
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: untouched
      uid: b33e3d86-b20b-427a-8f0a-736ae1b015ae
    resourceVersion: "154"
    uid: 86af2cfe-941a-48d8-ab05-216cfc57636c
  spec:
    nodeUID: b33e3d86-b20b-427a-8f0a-736ae1b015ae
  status:
    agent:
      bootID: untouched-boot-0
      id: untouched-simulated
      mode: DaemonSet
      planFormat: 2
      startedAt: "2000-01-01T00:00:00Z"
      version: simulated
    conditionTypes:
    - fettle.dev/GPUHardwareHealthy
    - fettle.dev/GPUReady
    - fettle.dev/Healthy
    - fettle.dev/KernelReady
    - fettle.dev/NetworkReady
    - fettle.dev/NoServiceNeeded
    - fettle.dev/StorageReady
    conditions:
    - lastTransitionTime: "2000-01-01T00:00:00Z"
      message: ""
      reason: HeartbeatReceived
      status: "True"
      type: Ready
    faultsSince: "2000-01-01T00:00:00Z"
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: untouched-part-1
        - address: "0000:11:00.0"
          serial: untouched-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: untouched-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: untouched-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: untouched-part-5
    health:
      counts:
        degraded: 0
        fatal: 0
        notApplicable: 0
        ok: 7
        unknown: 0
      since: "2000-01-01T00:00:00Z"
      status: Healthy
kind: List
