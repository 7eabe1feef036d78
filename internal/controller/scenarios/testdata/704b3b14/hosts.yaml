apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    name: failed-fan
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: failed-fan
      uid: 77361568-9827-4a17-8777-e0cef13cdda7
    resourceVersion: "1085"
    uid: bc357a3c-6821-4d98-81fe-f53e387a74c1
  spec:
    nodeUID: 77361568-9827-4a17-8777-e0cef13cdda7
  status:
    agent:
      bootID: failed-fan-boot-0
      id: failed-fan-simulated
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
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: failed-fan-part-1
        - address: "0000:11:00.0"
          serial: failed-fan-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: failed-fan-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: failed-fan-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: failed-fan-part-5
    health:
      checks:
      - check: bmc
        condition: fettle.dev/KernelReady
        message: a fan has failed or is critically slow
        reason: FanFailed
        since: "2000-01-01T00:16:21Z"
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
      since: "2000-01-01T00:16:21Z"
      status: Degraded
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    name: fatal-xid
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: fatal-xid
      uid: d8f61cea-3c97-417d-9dce-5a39c088208b
    resourceVersion: "1072"
    uid: 11acbef6-b126-4f4e-9a7e-e4acfd67beac
  spec:
    nodeUID: d8f61cea-3c97-417d-9dce-5a39c088208b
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
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: fatal-xid-part-1
        - address: "0000:11:00.0"
          serial: fatal-xid-part-3
        model: Simulated GPU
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
        condition: fettle.dev/GPUReady
        kernelLog:
        - 'NVRM: Xid (PCI:0000:11:00): 64, Row Remapper Error'
        message: the driver logged a GPU or NVSwitch error that a reset or reboot
          does not fix
        reason: XidFatal
        since: "2000-01-01T00:16:20Z"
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
      since: "2000-01-01T00:16:20Z"
      status: Unhealthy
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    name: finished
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: finished
      uid: 8bc02a86-b9f0-4329-b251-c4df87711f15
    resourceVersion: "1818"
    uid: 783bc69e-2cc7-4ff3-bf56-bad155c15235
  spec:
    nodeUID: 8bc02a86-b9f0-4329-b251-c4df87711f15
  status:
    agent:
      bootID: finished-boot-1
      id: finished-simulated
      mode: DaemonSet
      planFormat: 2
      startedAt: "2000-01-01T00:28:58Z"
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
    - lastTransitionTime: "2000-01-01T00:28:58Z"
      message: ""
      reason: HeartbeatReceived
      status: "True"
      type: Ready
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
      since: "2000-01-01T00:28:58Z"
      status: Healthy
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
      uid: cee19dc5-d944-4d7f-91f2-1830d910a32c
    resourceVersion: "2070"
    uid: 7c34bd4d-c3a5-426b-9f4c-f20ccfda1714
  spec:
    nodeUID: cee19dc5-d944-4d7f-91f2-1830d910a32c
  status:
    agent:
      bootID: harmed-boot-1
      id: harmed-simulated
      mode: DaemonSet
      planFormat: 2
      startedAt: "2000-01-01T00:30:30Z"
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
    - lastTransitionTime: "2000-01-01T00:30:30Z"
      message: ""
      reason: HeartbeatReceived
      status: "True"
      type: Ready
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: harmed-part-1
        - address: "0000:11:00.0"
          serial: harmed-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: harmed-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: harmed-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: harmed-part-5
    health:
      checks:
      - check: disks
        message: broken
        reason: Simulated
        since: "2000-01-01T00:32:18Z"
        status: fatal
      counts:
        degraded: 0
        fatal: 1
        notApplicable: 0
        ok: 7
        unknown: 0
      reason: Simulated
      since: "2000-01-01T00:32:18Z"
      status: Unhealthy
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    name: lost-gpu
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: lost-gpu
      uid: d904ea09-1c2c-4640-a0fd-3abae96cdde7
    resourceVersion: "110"
    uid: ee7d376a-6bb0-41bb-8324-9c5a48ef6e06
  spec:
    nodeUID: d904ea09-1c2c-4640-a0fd-3abae96cdde7
  status:
    agent:
      bootID: lost-gpu-boot-1
      id: lost-gpu-simulated
      mode: DaemonSet
      planFormat: 2
      startedAt: "2000-01-01T00:00:27Z"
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
    - lastTransitionTime: "2000-01-01T00:00:27Z"
      message: ""
      reason: HeartbeatReceived
      status: "True"
      type: Ready
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: lost-gpu-part-1
        - address: "0000:11:00.0"
          serial: lost-gpu-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: lost-gpu-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: lost-gpu-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: lost-gpu-part-5
    health:
      checks:
      - check: gpu-devices
        condition: fettle.dev/GPUReady
        kernelLog:
        - 'NVRM: Xid (PCI:0000:11:00): 79, GPU has fallen off the bus.'
        message: 'the driver has lost a GPU: it fell off the bus or is not responding'
        reason: GPULost
        since: "2000-01-01T00:00:00Z"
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
      since: "2000-01-01T00:00:00Z"
      status: Unhealthy
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    name: rolling
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: rolling
      uid: 3c36cce0-3f2d-4f71-acd1-8169b8bcc632
    resourceVersion: "51"
    uid: b10d3f7e-33b3-4a51-a6b1-bb575d85ef54
  spec:
    nodeUID: 3c36cce0-3f2d-4f71-acd1-8169b8bcc632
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
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    name: untouched
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: untouched
      uid: 0cc5be56-71a9-4132-881a-27a0e76228d1
    resourceVersion: "52"
    uid: 3a7c945f-59d6-44c3-b5a9-0b9c10ada138
  spec:
    nodeUID: 0cc5be56-71a9-4132-881a-27a0e76228d1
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
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    name: working
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: working
      uid: fec766ee-5549-4c84-8a1d-4ba2dc1de528
    resourceVersion: "48"
    uid: 6b063cce-8ef9-4306-bc0f-7abf215df5a0
  spec:
    nodeUID: fec766ee-5549-4c84-8a1d-4ba2dc1de528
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
