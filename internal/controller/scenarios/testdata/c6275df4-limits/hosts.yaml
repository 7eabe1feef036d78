apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    name: failed-1
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: failed-1
      uid: a8c5f903-b62c-4315-ba1a-6c9af1262914
    resourceVersion: "95"
    uid: 52805ca8-c2fa-413d-b22f-a1489a2495ee
  spec:
    nodeUID: a8c5f903-b62c-4315-ba1a-6c9af1262914
  status:
    agent:
      bootID: failed-1-boot-1
      id: failed-1-simulated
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
    faults:
    - check: gpu-devices
      class: Broken
      part: "0000:11:00.0"
      reason: GPULost
      serial: failed-1-part-3
      start: "2000-01-01T02:03:00Z"
    faultsSince: "2000-01-01T02:03:00Z"
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: failed-1-part-1
        - address: "0000:11:00.0"
          serial: failed-1-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: failed-1-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: failed-1-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: failed-1-part-5
    health:
      checks:
      - check: gpu-devices
        class: Broken
        condition: fettle.dev/GPUReady
        message: 'the driver has lost a GPU: it fell off the bus or is not responding'
        reason: GPULost
        since: "2000-01-01T02:03:00Z"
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
      since: "2000-01-01T02:03:00Z"
      status: Unhealthy
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    name: failed-2
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: failed-2
      uid: 4b1f1092-6449-423d-8bde-2abfd2de97f2
    resourceVersion: "167"
    uid: c95cdb0a-713e-495f-a83c-c86f0a1dfdcc
  spec:
    nodeUID: 4b1f1092-6449-423d-8bde-2abfd2de97f2
  status:
    agent:
      bootID: failed-2-boot-1
      id: failed-2-simulated
      mode: DaemonSet
      planFormat: 2
      startedAt: "2000-01-01T02:24:48Z"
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
    - lastTransitionTime: "2000-01-01T02:24:48Z"
      message: ""
      reason: HeartbeatReceived
      status: "True"
      type: Ready
    faults:
    - check: gpu-devices
      class: Broken
      part: "0000:11:00.0"
      reason: GPULost
      serial: failed-2-part-3
      start: "2000-01-01T02:24:00Z"
    faultsSince: "2000-01-01T02:24:00Z"
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: failed-2-part-1
        - address: "0000:11:00.0"
          serial: failed-2-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: failed-2-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: failed-2-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: failed-2-part-5
    health:
      checks:
      - check: gpu-devices
        class: Broken
        condition: fettle.dev/GPUReady
        message: 'the driver has lost a GPU: it fell off the bus or is not responding'
        reason: GPULost
        since: "2000-01-01T02:24:00Z"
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
      since: "2000-01-01T02:24:00Z"
      status: Unhealthy
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    name: healthy
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: healthy
      uid: 89b64e68-cca0-4d47-a219-ba06220d6ff2
    resourceVersion: "45"
    uid: bdbc767a-c457-439c-8bcf-7c6ce07f6dab
  spec:
    nodeUID: 89b64e68-cca0-4d47-a219-ba06220d6ff2
  status:
    agent:
      bootID: healthy-boot-0
      id: healthy-simulated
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
          serial: healthy-part-1
        - address: "0000:11:00.0"
          serial: healthy-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: healthy-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: healthy-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: healthy-part-5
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
    name: unrepaired
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: unrepaired
      uid: ce6a001d-f01c-4d52-9621-0cc5e4938b4a
    resourceVersion: "213"
    uid: 5354c303-af82-4a05-9aa4-f4ea3e15bf43
  spec:
    nodeUID: ce6a001d-f01c-4d52-9621-0cc5e4938b4a
  status:
    agent:
      bootID: unrepaired-boot-0
      id: unrepaired-simulated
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
      serial: unrepaired-part-3
      start: "2000-01-01T02:45:00Z"
    faultsSince: "2000-01-01T02:45:00Z"
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: unrepaired-part-1
        - address: "0000:11:00.0"
          serial: unrepaired-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: unrepaired-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: unrepaired-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: unrepaired-part-5
    health:
      checks:
      - check: gpu-devices
        class: Broken
        condition: fettle.dev/GPUReady
        message: 'the driver has lost a GPU: it fell off the bus or is not responding'
        reason: GPULost
        since: "2000-01-01T02:45:00Z"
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
      since: "2000-01-01T02:45:00Z"
      status: Unhealthy
kind: List
