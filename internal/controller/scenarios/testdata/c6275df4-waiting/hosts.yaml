apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    name: fan-busy
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: fan-busy
      uid: 3daa2664-4d46-4ec2-9bf0-97d44df6aed7
    resourceVersion: "251"
    uid: 9804925e-61f7-473f-851b-08a83cf3db7d
  spec:
    nodeUID: 3daa2664-4d46-4ec2-9bf0-97d44df6aed7
  status:
    agent:
      bootID: fan-busy-boot-0
      id: fan-busy-simulated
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
      start: "2000-01-01T02:15:00Z"
    faultsSince: "2000-01-01T02:15:00Z"
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: fan-busy-part-1
        - address: "0000:11:00.0"
          serial: fan-busy-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: fan-busy-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: fan-busy-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: fan-busy-part-5
    health:
      checks:
      - check: bmc
        class: NeedsService
        condition: fettle.dev/KernelReady
        message: a fan has failed or is critically slow
        reason: FanFailed
        since: "2000-01-01T02:15:00Z"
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
      since: "2000-01-01T02:15:00Z"
      status: Degraded
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    name: fan-drained
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: fan-drained
      uid: f7490f58-1bb8-4c07-bc86-d55110171df1
    resourceVersion: "301"
    uid: 2fd4e8ee-e986-45d0-8dac-0712701ddc5d
  spec:
    nodeUID: f7490f58-1bb8-4c07-bc86-d55110171df1
  status:
    agent:
      bootID: fan-drained-boot-0
      id: fan-drained-simulated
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
      start: "2000-01-01T02:26:00Z"
    faultsSince: "2000-01-01T02:26:00Z"
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: fan-drained-part-1
        - address: "0000:11:00.0"
          serial: fan-drained-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: fan-drained-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: fan-drained-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: fan-drained-part-5
    health:
      checks:
      - check: bmc
        class: NeedsService
        condition: fettle.dev/KernelReady
        message: a fan has failed or is critically slow
        reason: FanFailed
        since: "2000-01-01T02:26:00Z"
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
      since: "2000-01-01T02:26:00Z"
      status: Degraded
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
      uid: b33184e7-ee1c-407b-aecc-3f2f9349fe67
    resourceVersion: "526"
    uid: 54db5d47-4fa7-4f80-9eac-474e21bee80f
  spec:
    nodeUID: b33184e7-ee1c-407b-aecc-3f2f9349fe67
  status:
    agent:
      bootID: harmed-1-boot-1
      id: harmed-1-simulated
      mode: DaemonSet
      planFormat: 2
      startedAt: "2000-01-01T03:30:00Z"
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
    - lastTransitionTime: "2000-01-01T03:30:00Z"
      message: ""
      reason: HeartbeatReceived
      status: "True"
      type: Ready
    faults:
    - check: gpu-xid
      class: Broken
      part: "0000:11:00.0"
      reason: XidFatal
      remembered: true
      serial: harmed-1-part-3
      start: "2000-01-01T03:46:00Z"
    faultsSince: "2000-01-01T03:31:00Z"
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
      checks:
      - check: gpu-xid
        class: Broken
        condition: fettle.dev/GPUReady
        message: the driver logged a GPU or NVSwitch error that a reset or reboot
          does not fix
        reason: XidFatal
        since: "2000-01-01T03:46:00Z"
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
      since: "2000-01-01T03:46:00Z"
      status: Unhealthy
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
      uid: e9bc6581-e077-428e-9b4e-07d732f8b5b9
    resourceVersion: "532"
    uid: 7ad20d59-3d6d-4855-9410-09be2a884830
  spec:
    nodeUID: e9bc6581-e077-428e-9b4e-07d732f8b5b9
  status:
    agent:
      bootID: harmed-2-boot-1
      id: harmed-2-simulated
      mode: DaemonSet
      planFormat: 2
      startedAt: "2000-01-01T03:35:01Z"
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
    - lastTransitionTime: "2000-01-01T03:35:01Z"
      message: ""
      reason: HeartbeatReceived
      status: "True"
      type: Ready
    faults:
    - check: gpu-memory
      class: Broken
      part: "0000:11:00.0"
      reason: RowRemapFailed
      serial: harmed-2-part-3
      start: "2000-01-01T03:46:00Z"
    faultsSince: "2000-01-01T03:36:01Z"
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
      checks:
      - check: gpu-memory
        class: Broken
        condition: fettle.dev/GPUReady
        message: a faulty GPU memory row could not be remapped to a spare row
        reason: RowRemapFailed
        since: "2000-01-01T03:46:00Z"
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
      since: "2000-01-01T03:46:00Z"
      status: Unhealthy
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
      uid: 8cfc28fb-b96f-456b-9738-d8d44ba42323
    resourceVersion: "535"
    uid: b827840f-f1bf-45d9-9a4e-acbfb208837c
  spec:
    nodeUID: 8cfc28fb-b96f-456b-9738-d8d44ba42323
  status:
    agent:
      bootID: harmed-3-boot-1
      id: harmed-3-simulated
      mode: DaemonSet
      planFormat: 2
      startedAt: "2000-01-01T03:40:01Z"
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
    - lastTransitionTime: "2000-01-01T03:40:01Z"
      message: ""
      reason: HeartbeatReceived
      status: "True"
      type: Ready
    faults:
    - check: nvme-health
      class: NeedsService
      part: nvme0
      reason: NVMeCriticalWarning
      start: "2000-01-01T03:46:00Z"
    faultsSince: "2000-01-01T03:41:01Z"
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
      checks:
      - check: nvme-health
        class: NeedsService
        condition: fettle.dev/StorageReady
        message: an NVMe disk reports that it is at risk of losing data, or has become
          read-only
        reason: NVMeCriticalWarning
        since: "2000-01-01T03:46:00Z"
        status: fatal
        subjects:
        - nvme0
      counts:
        degraded: 0
        fatal: 1
        notApplicable: 0
        ok: 7
        unknown: 0
      reason: NVMeCriticalWarning
      since: "2000-01-01T03:46:00Z"
      status: Unhealthy
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    name: idle-1
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: idle-1
      uid: 08a44487-3766-4653-872c-733c6b7cd85c
    resourceVersion: "148"
    uid: 37b92577-6006-4476-ab11-54692b53091d
  spec:
    nodeUID: 08a44487-3766-4653-872c-733c6b7cd85c
  status:
    agent:
      bootID: idle-1-boot-0
      id: idle-1-simulated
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
          serial: idle-1-part-1
        - address: "0000:11:00.0"
          serial: idle-1-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: idle-1-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: idle-1-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: idle-1-part-5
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
    name: idle-2
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: idle-2
      uid: 1b6273de-aa59-4cc9-bc36-2784b1bd7bba
    resourceVersion: "140"
    uid: 11ed9f8a-85d4-4e85-aa3f-ccf63aaa667e
  spec:
    nodeUID: 1b6273de-aa59-4cc9-bc36-2784b1bd7bba
  status:
    agent:
      bootID: idle-2-boot-0
      id: idle-2-simulated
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
          serial: idle-2-part-1
        - address: "0000:11:00.0"
          serial: idle-2-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: idle-2-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: idle-2-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: idle-2-part-5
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
    name: idle-3
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: idle-3
      uid: 7177058e-502f-4679-a3f6-60d9ecab8919
    resourceVersion: "131"
    uid: 500a476c-d3a8-4864-9946-81614d40390c
  spec:
    nodeUID: 7177058e-502f-4679-a3f6-60d9ecab8919
  status:
    agent:
      bootID: idle-3-boot-0
      id: idle-3-simulated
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
          serial: idle-3-part-1
        - address: "0000:11:00.0"
          serial: idle-3-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: idle-3-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: idle-3-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: idle-3-part-5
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
    name: idle-4
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: idle-4
      uid: 95b7446d-3d2f-4757-92f4-04f3f861ffb5
    resourceVersion: "152"
    uid: 9da125a5-7d55-4fe2-a372-3a9fe95c8cbe
  spec:
    nodeUID: 95b7446d-3d2f-4757-92f4-04f3f861ffb5
  status:
    agent:
      bootID: idle-4-boot-0
      id: idle-4-simulated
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
          serial: idle-4-part-1
        - address: "0000:11:00.0"
          serial: idle-4-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: idle-4-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: idle-4-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: idle-4-part-5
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
    name: idle-5
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: idle-5
      uid: 7f4b7706-c0e2-4799-894e-1eaf2b2330a4
    resourceVersion: "142"
    uid: 0830bca3-535d-4d37-b825-62ca0bd54ed9
  spec:
    nodeUID: 7f4b7706-c0e2-4799-894e-1eaf2b2330a4
  status:
    agent:
      bootID: idle-5-boot-0
      id: idle-5-simulated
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
          serial: idle-5-part-1
        - address: "0000:11:00.0"
          serial: idle-5-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: idle-5-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: idle-5-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: idle-5-part-5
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
    name: requested
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: requested
      uid: 2b8d3bb0-5590-43b2-a0e8-ddbdbe58e50c
    resourceVersion: "144"
    uid: 28a74df0-2b3b-4c62-a7cc-63476b732c5a
  spec:
    nodeUID: 2b8d3bb0-5590-43b2-a0e8-ddbdbe58e50c
  status:
    agent:
      bootID: requested-boot-0
      id: requested-simulated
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
          serial: requested-part-1
        - address: "0000:11:00.0"
          serial: requested-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: requested-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: requested-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: requested-part-5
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
    name: silenced-fan
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: silenced-fan
      uid: f20c8396-b3fc-4d58-9b0f-c4d2494fd614
    resourceVersion: "224"
    uid: 0b394d0c-0586-40bc-9f42-cf32f9b7a490
  spec:
    nodeUID: f20c8396-b3fc-4d58-9b0f-c4d2494fd614
    silences:
    - expires: "2000-01-02T02:03:00Z"
      part: Fan 3
      reason: FanFailed
  status:
    agent:
      bootID: silenced-fan-boot-0
      id: silenced-fan-simulated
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
      reason: FanFailed
      silenced: true
      start: "2000-01-01T02:04:00Z"
    faultsSince: "2000-01-01T02:03:00Z"
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: silenced-fan-part-1
        - address: "0000:11:00.0"
          serial: silenced-fan-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: silenced-fan-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: silenced-fan-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: silenced-fan-part-5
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
    name: silenced-gpu
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: silenced-gpu
      uid: 90aa0a27-4574-47ff-bcb7-056c6a5deb13
    resourceVersion: "225"
    uid: b5cffe35-1cbc-4a27-acc9-183d50ad0a74
  spec:
    nodeUID: 90aa0a27-4574-47ff-bcb7-056c6a5deb13
    silences:
    - expires: "2000-01-02T02:03:00Z"
      part: "0000:11:00.0"
      reason: RowRemapFailed
  status:
    agent:
      bootID: silenced-gpu-boot-0
      id: silenced-gpu-simulated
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
      class: ForInformation
      part: "0000:11:00.0"
      reason: RowRemapFailed
      serial: silenced-gpu-part-3
      silenced: true
      start: "2000-01-01T02:04:00Z"
    faultsSince: "2000-01-01T02:03:00Z"
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: silenced-gpu-part-1
        - address: "0000:11:00.0"
          serial: silenced-gpu-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: silenced-gpu-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: silenced-gpu-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: silenced-gpu-part-5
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
    name: untouched-1
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: untouched-1
      uid: 2719df5b-8d04-42a2-b905-ca0b38800459
    resourceVersion: "138"
    uid: 0c25c856-b353-4445-96b9-d7533068868b
  spec:
    nodeUID: 2719df5b-8d04-42a2-b905-ca0b38800459
  status:
    agent:
      bootID: untouched-1-boot-0
      id: untouched-1-simulated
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
          serial: untouched-1-part-1
        - address: "0000:11:00.0"
          serial: untouched-1-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: untouched-1-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: untouched-1-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: untouched-1-part-5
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
    name: untouched-2
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: untouched-2
      uid: 54d9cf0f-fe8f-4071-abf7-7926c0fc915d
    resourceVersion: "157"
    uid: a1adb032-362d-4d96-a1b5-49e8903506a1
  spec:
    nodeUID: 54d9cf0f-fe8f-4071-abf7-7926c0fc915d
  status:
    agent:
      bootID: untouched-2-boot-0
      id: untouched-2-simulated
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
          serial: untouched-2-part-1
        - address: "0000:11:00.0"
          serial: untouched-2-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: untouched-2-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: untouched-2-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: untouched-2-part-5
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
