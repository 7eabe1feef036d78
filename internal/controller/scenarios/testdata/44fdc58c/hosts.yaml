apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 2
    name: awaits-job
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: awaits-job
      uid: 79beb308-2c9d-4237-bacc-28634831cb7f
    resourceVersion: "12427"
    uid: 8ffcd59c-4da5-4c66-8d47-cc7c04f98782
  spec:
    nodeUID: 79beb308-2c9d-4237-bacc-28634831cb7f
    silences:
    - expires: "2000-01-08T02:19:02Z"
      reason: PowerSupplyFailed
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
      pods:
      - default/training
      reason: RowRemapPending
      serial: awaits-job-part-3
      start: "2000-01-01T02:21:13Z"
    faultsSince: "2000-01-01T02:19:02Z"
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
        since: "2000-01-01T02:21:13Z"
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
      since: "2000-01-01T02:21:13Z"
      status: Degraded
    workloads:
    - check: gpu-memory
      part: "0000:11:00.0"
      reason: RowRemapPending
      start: "2000-01-01T02:21:13Z"
      workload:
        kind: Job
        name: training
        namespace: default
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 2
    name: fatal-xid
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: fatal-xid
      uid: 4af93174-9003-41c4-a8b5-96d0505a90ac
    resourceVersion: "12284"
    uid: e72c6a9a-a744-4b77-ac6d-d161b2256d16
  spec:
    nodeUID: 4af93174-9003-41c4-a8b5-96d0505a90ac
    silences:
    - expires: "2000-01-08T02:19:02Z"
      reason: PowerSupplyFailed
  status:
    agent:
      bootID: fatal-xid-boot-0
      id: fatal-xid-simulated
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
    - check: gpu-xid
      class: Broken
      part: "0000:11:00.0"
      pods:
      - default/web-1
      reason: XidFatal
      remembered: true
      serial: fatal-xid-part-3
      start: "2000-01-01T02:20:12Z"
    faultsSince: "2000-01-01T00:00:00Z"
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: fatal-xid-part-1
        - address: "0000:11:00.0"
          serial: fatal-xid-part-3
        model: Simulated GPU
      location:
        chassis: "1821325191344"
        clique: 7f3c1a52-9be4-4d06-8a71-000000000003.2
        slot: "10"
        tray: "3"
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: fatal-xid-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: fatal-xid-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: fatal-xid-part-5
    health:
      checks:
      - check: gpu-xid
        class: Broken
        condition: fettle.dev/GPUReady
        kernelLog:
        - 'NVRM: Xid (PCI:0000:11:00): 54, pid=4711, Auxiliary power is not connected
          to the GPU board'
        message: the driver logged a GPU or NVSwitch error that a reset or reboot
          does not fix
        reason: XidFatal
        since: "2000-01-01T02:20:12Z"
        status: fatal
        subjects:
        - "0000:11:00.0"
      counts:
        degraded: 0
        fatal: 1
        notApplicable: 0
        ok: 7
        unknown: 0
      reason: XidFatal
      since: "2000-01-01T02:20:12Z"
      status: Unhealthy
    workloads:
    - check: gpu-xid
      part: "0000:11:00.0"
      reason: XidFatal
      start: "2000-01-01T02:20:12Z"
      workload:
        kind: Deployment
        name: web
        namespace: default
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 2
    name: finished
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: finished
      uid: c819724b-0be9-4edb-acc4-c5a148c3d2e4
    resourceVersion: "12153"
    uid: a1f11dac-9e89-4647-8f1a-0e3f295ddad0
  spec:
    nodeUID: c819724b-0be9-4edb-acc4-c5a148c3d2e4
    silences:
    - expires: "2000-01-08T02:19:02Z"
      reason: PowerSupplyFailed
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
    generation: 2
    name: incident-1
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: incident-1
      uid: 8a3e9c23-9534-4d0c-be77-3d621781e3af
    resourceVersion: "12441"
    uid: 45504560-0025-4bac-af10-d6d47498a4b8
  spec:
    nodeUID: 8a3e9c23-9534-4d0c-be77-3d621781e3af
    silences:
    - expires: "2000-01-08T02:19:02Z"
      reason: PowerSupplyFailed
  status:
    agent:
      bootID: incident-1-boot-0
      id: incident-1-simulated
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
      class: NeedsService
      part: Fan 3
      reason: FanFailed
      start: "2000-01-01T02:21:14Z"
    faultsSince: "2000-01-01T02:19:02Z"
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: incident-1-part-1
        - address: "0000:11:00.0"
          serial: incident-1-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: incident-1-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: incident-1-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: incident-1-part-5
    health:
      checks:
      - check: bmc
        class: NeedsService
        condition: fettle.dev/KernelReady
        message: a fan has failed or is critically slow
        reason: FanFailed
        since: "2000-01-01T02:21:14Z"
        status: degraded
        subjects:
        - Fan 3
      counts:
        degraded: 1
        fatal: 0
        notApplicable: 0
        ok: 7
        unknown: 0
      reason: FanFailed
      since: "2000-01-01T02:21:14Z"
      status: Degraded
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 2
    name: incident-2
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: incident-2
      uid: bfe3d359-4507-4176-b9fd-c294ac349063
    resourceVersion: "12444"
    uid: 6a293341-8b0b-4492-b811-83cfb59d6300
  spec:
    nodeUID: bfe3d359-4507-4176-b9fd-c294ac349063
    silences:
    - expires: "2000-01-08T02:19:02Z"
      reason: PowerSupplyFailed
  status:
    agent:
      bootID: incident-2-boot-0
      id: incident-2-simulated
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
      class: NeedsService
      part: Fan 3
      reason: FanFailed
      start: "2000-01-01T02:21:14Z"
    faultsSince: "2000-01-01T02:19:02Z"
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: incident-2-part-1
        - address: "0000:11:00.0"
          serial: incident-2-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: incident-2-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: incident-2-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: incident-2-part-5
    health:
      checks:
      - check: bmc
        class: NeedsService
        condition: fettle.dev/KernelReady
        message: a fan has failed or is critically slow
        reason: FanFailed
        since: "2000-01-01T02:21:14Z"
        status: degraded
        subjects:
        - Fan 3
      counts:
        degraded: 1
        fatal: 0
        notApplicable: 0
        ok: 7
        unknown: 0
      reason: FanFailed
      since: "2000-01-01T02:21:14Z"
      status: Degraded
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 2
    name: incident-3
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: incident-3
      uid: 5b7eefd0-c44f-4d96-9219-e5eb410aa3df
    resourceVersion: "12447"
    uid: d2119665-9206-4c74-a20b-85d6091c80d0
  spec:
    nodeUID: 5b7eefd0-c44f-4d96-9219-e5eb410aa3df
    silences:
    - expires: "2000-01-08T02:19:02Z"
      reason: PowerSupplyFailed
  status:
    agent:
      bootID: incident-3-boot-0
      id: incident-3-simulated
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
      class: NeedsService
      part: Fan 3
      reason: FanFailed
      start: "2000-01-01T02:21:14Z"
    faultsSince: "2000-01-01T02:19:02Z"
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: incident-3-part-1
        - address: "0000:11:00.0"
          serial: incident-3-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: incident-3-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: incident-3-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: incident-3-part-5
    health:
      checks:
      - check: bmc
        class: NeedsService
        condition: fettle.dev/KernelReady
        message: a fan has failed or is critically slow
        reason: FanFailed
        since: "2000-01-01T02:21:14Z"
        status: degraded
        subjects:
        - Fan 3
      counts:
        degraded: 1
        fatal: 0
        notApplicable: 0
        ok: 7
        unknown: 0
      reason: FanFailed
      since: "2000-01-01T02:21:14Z"
      status: Degraded
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 2
    name: incident-4
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: incident-4
      uid: d6627832-4539-498c-834d-63a5f213463f
    resourceVersion: "12558"
    uid: 7c7f8291-87dc-4f9b-b6c8-62242389831b
  spec:
    nodeUID: d6627832-4539-498c-834d-63a5f213463f
    silences:
    - expires: "2000-01-08T02:19:02Z"
      reason: PowerSupplyFailed
  status:
    agent:
      bootID: incident-4-boot-0
      id: incident-4-simulated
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
      class: NeedsService
      part: Fan 3
      reason: FanFailed
      start: "2000-01-01T02:22:14Z"
    faultsSince: "2000-01-01T02:19:02Z"
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: incident-4-part-1
        - address: "0000:11:00.0"
          serial: incident-4-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: incident-4-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: incident-4-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: incident-4-part-5
    health:
      checks:
      - check: bmc
        class: NeedsService
        condition: fettle.dev/KernelReady
        message: a fan has failed or is critically slow
        reason: FanFailed
        since: "2000-01-01T02:22:14Z"
        status: degraded
        subjects:
        - Fan 3
      counts:
        degraded: 1
        fatal: 0
        notApplicable: 0
        ok: 7
        unknown: 0
      reason: FanFailed
      since: "2000-01-01T02:22:14Z"
      status: Degraded
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    annotations:
      fettle.dev/released-faults: 335f837283a6
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 2
    name: released
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: released
      uid: 0dc612d7-ba78-47bd-83d7-3cd019f349ce
    resourceVersion: "12160"
    uid: 55f8aea3-5ae6-40b6-b5b3-fea108c93456
  spec:
    nodeUID: 0dc612d7-ba78-47bd-83d7-3cd019f349ce
    silences:
    - expires: "2000-01-08T02:19:02Z"
      reason: PowerSupplyFailed
  status:
    agent:
      bootID: released-boot-1
      id: released-simulated
      mode: DaemonSet
      planFormat: 2
      startedAt: "2000-01-01T02:04:50Z"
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
    - lastTransitionTime: "2000-01-01T02:04:50Z"
      message: ""
      reason: HeartbeatReceived
      status: "True"
      type: Ready
    faults:
    - check: gpu-xid
      class: Broken
      end: "2000-01-01T02:06:02Z"
      endedBy: Released
      part: "0000:11:00.0"
      reason: XidFatal
      serial: released-part-3
      start: "2000-01-01T02:04:01Z"
    faultsSince: "2000-01-01T02:04:01Z"
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: released-part-1
        - address: "0000:11:00.0"
          serial: released-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: released-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: released-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: released-part-5
    health:
      counts:
        degraded: 0
        fatal: 0
        notApplicable: 0
        ok: 7
        unknown: 0
      since: "2000-01-01T02:04:50Z"
      status: Healthy
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 2
    name: rolled
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: rolled
      uid: aa9d5175-b11b-4a43-9bc1-5c7c078902c2
    resourceVersion: "13769"
    uid: 33c53ea1-8e5c-4d7f-ab1a-3506687a47cf
  spec:
    nodeUID: aa9d5175-b11b-4a43-9bc1-5c7c078902c2
    silences:
    - check: gpu-clocks
      expires: "2000-01-08T02:19:02Z"
      reason: GPUOverheating
    - expires: "2000-01-08T02:19:02Z"
      reason: PowerSupplyFailed
  status:
    agent:
      bootID: rolled-boot-1
      id: rolled-simulated
      mode: DaemonSet
      planFormat: 2
      startedAt: "2000-01-01T02:34:03Z"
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
    - lastTransitionTime: "2000-01-01T02:34:03Z"
      message: ""
      reason: HeartbeatReceived
      status: "True"
      type: Ready
    faultsSince: "2000-01-01T02:19:02Z"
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
      since: "2000-01-01T02:34:03Z"
      status: Healthy
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 2
    name: rolling
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: rolling
      uid: 7e1c96a5-4005-490c-bfda-b22b9241dd94
    resourceVersion: "12161"
    uid: d7c957b1-8f84-4b22-babc-880579451c70
  spec:
    nodeUID: 7e1c96a5-4005-490c-bfda-b22b9241dd94
    silences:
    - check: gpu-clocks
      expires: "2000-01-08T02:19:02Z"
      reason: GPUOverheating
    - expires: "2000-01-08T02:19:02Z"
      reason: PowerSupplyFailed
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
    generation: 3
    name: silenced
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: silenced
      uid: 56bb2c2a-f55e-43eb-aa66-79c41326a22f
    resourceVersion: "12183"
    uid: 7df5a3d5-18b9-41a6-96cc-4c4b07d47945
  spec:
    nodeUID: 56bb2c2a-f55e-43eb-aa66-79c41326a22f
    silences:
    - expires: "2000-01-08T02:19:02Z"
      reason: PowerSupplyFailed
    - expires: "2000-01-08T02:19:02Z"
      part: "0000:11:00.0"
      reason: XidFatal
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
    draDriver: gpu.nvidia.com
    faults:
    - check: gpu-xid
      class: ForInformation
      part: "0000:11:00.0"
      reason: XidFatal
      silenced: true
      start: "2000-01-01T02:19:12Z"
    - check: bmc
      class: ForInformation
      part: PSU 2
      reason: PowerSupplyFailed
      silenced: true
      start: "2000-01-01T02:19:12Z"
    faultsSince: "2000-01-01T00:00:00Z"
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
    generation: 2
    name: untouched
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: untouched
      uid: fccdfcbc-2446-4e00-9b13-d8657581d386
    resourceVersion: "12164"
    uid: c8e60906-c6a3-42ad-a674-d603cb1406dc
  spec:
    nodeUID: fccdfcbc-2446-4e00-9b13-d8657581d386
    silences:
    - check: gpu-clocks
      expires: "2000-01-08T02:19:02Z"
      reason: GPUOverheating
    - expires: "2000-01-08T02:19:02Z"
      reason: PowerSupplyFailed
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
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 2
    name: with-provider
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: with-provider
      uid: 10c8cf4e-24ba-4cb6-828a-78dacf99fe92
    resourceVersion: "12305"
    uid: d788d974-7616-409c-93a4-7425d1651212
  spec:
    nodeUID: 10c8cf4e-24ba-4cb6-828a-78dacf99fe92
    silences:
    - expires: "2000-01-08T02:19:02Z"
      reason: PowerSupplyFailed
  status:
    agent:
      bootID: with-provider-boot-0
      id: with-provider-simulated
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
      part: "0000:11:00.0"
      reason: RowRemapFailed
      serial: with-provider-part-3
      start: "2000-01-01T02:20:13Z"
    faultsSince: "2000-01-01T02:19:02Z"
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: with-provider-part-1
        - address: "0000:11:00.0"
          serial: with-provider-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: with-provider-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: with-provider-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: with-provider-part-5
    health:
      checks:
      - check: gpu-memory
        class: Broken
        condition: fettle.dev/GPUReady
        message: a faulty GPU memory row could not be remapped to a spare row
        reason: RowRemapFailed
        since: "2000-01-01T02:20:13Z"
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
      since: "2000-01-01T02:20:13Z"
      status: Unhealthy
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 2
    name: working
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: working
      uid: 5f14b390-7db6-44f0-8d4e-89a3ebae8158
    resourceVersion: "12162"
    uid: 8b0f73d0-2a48-4ed0-abd7-13839544abf3
  spec:
    nodeUID: 5f14b390-7db6-44f0-8d4e-89a3ebae8158
    silences:
    - expires: "2000-01-08T02:19:02Z"
      reason: PowerSupplyFailed
  status:
    agent:
      bootID: working-boot-0
      id: working-simulated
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
          serial: working-part-1
        - address: "0000:11:00.0"
          serial: working-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: working-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: working-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: working-part-5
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
