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
      uid: 9c0ccc06-9ae9-408e-9397-f8e00a399e83
    resourceVersion: "532"
    uid: dfc72ba8-394c-4565-8d09-a359e00f3fdc
  spec:
    nodeUID: 9c0ccc06-9ae9-408e-9397-f8e00a399e83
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
      start: "2000-01-01T03:09:00Z"
    faultsSince: "2000-01-01T03:09:00Z"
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
        since: "2000-01-01T03:09:00Z"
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
      since: "2000-01-01T03:09:00Z"
      status: Degraded
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    name: failed-disk
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: failed-disk
      uid: 6780d9a6-8e11-4f7a-9f5c-a37edbcf9d59
    resourceVersion: "479"
    uid: df7a5b55-e137-49fa-9e94-1e30eb963ed8
  spec:
    nodeUID: 6780d9a6-8e11-4f7a-9f5c-a37edbcf9d59
  status:
    agent:
      bootID: failed-disk-boot-0
      id: failed-disk-simulated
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
    - check: node-storage
      class: Broken
      part: 0000:c1:00.0
      reason: DataDiskFailed
      serial: S64HNE0T500001
      start: "2000-01-01T02:59:00Z"
    faultsSince: "2000-01-01T02:59:00Z"
    hardware:
      disks:
      - devices:
        - address: 0000:c1:00.0
          name: nvme0
          serial: S64HNE0T500001
        model: SAMSUNG MZQL23T8HCLS
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: failed-disk-part-1
        - address: "0000:11:00.0"
          serial: failed-disk-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: failed-disk-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: failed-disk-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: failed-disk-part-5
    health:
      checks:
      - check: node-storage
        class: Broken
        condition: fettle.dev/StorageReady
        message: a disk under the kubelet's directory or the images has vanished or
          fails writes; the fault lasts until the filesystem is mounted and writable
          again, or until a release
        reason: DataDiskFailed
        since: "2000-01-01T02:59:00Z"
        status: fatal
        subjects:
        - 0000:c1:00.0
      counts:
        degraded: 0
        fatal: 1
        notApplicable: 0
        ok: 7
        unknown: 0
      reason: DataDiskFailed
      since: "2000-01-01T02:59:00Z"
      status: Unhealthy
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    name: fatal-xid
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: fatal-xid
      uid: 3eb4ae64-4ff9-4b96-8ac6-c37c27af40b4
    resourceVersion: "475"
    uid: eba0c1d6-4b79-451e-80f1-1d3ad084f074
  spec:
    nodeUID: 3eb4ae64-4ff9-4b96-8ac6-c37c27af40b4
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
      codes:
      - Xid54
      part: "0000:11:00.0"
      reason: XidFatal
      remembered: true
      serial: fatal-xid-part-3
      start: "2000-01-01T02:54:00Z"
    faultsSince: "2000-01-01T02:53:00Z"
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
        class: Broken
        codes:
          "0000:11:00.0":
          - Xid54
        condition: fettle.dev/GPUReady
        message: the driver logged a GPU or NVSwitch error that a reset or reboot
          does not fix
        reason: XidFatal
        since: "2000-01-01T02:54:00Z"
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
      since: "2000-01-01T02:54:00Z"
      status: Unhealthy
    stoppedDRADriver: gpu.nvidia.com
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    annotations:
      fettle.dev/released-faults: 455756d4c5d7
      released-by.fettle.dev/00475890-946692240: technician
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    name: finished
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: finished
      uid: 4b4a13d8-1350-46bb-ad26-4f84b276a968
    resourceVersion: "254"
    uid: c910c920-cfc6-4f94-b225-128b6c17e561
  spec:
    nodeUID: 4b4a13d8-1350-46bb-ad26-4f84b276a968
  status:
    agent:
      bootID: finished-boot-1
      id: finished-simulated
      mode: DaemonSet
      planFormat: 2
      startedAt: "2000-01-01T02:05:48Z"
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
    - lastTransitionTime: "2000-01-01T02:05:48Z"
      message: ""
      reason: HeartbeatReceived
      status: "True"
      type: Ready
    faults:
    - check: gpu-xid
      class: Broken
      codes:
      - Xid54
      end: "2000-01-01T02:10:00Z"
      endedBy: Released
      part: "0000:11:00.0"
      reason: XidFatal
      serial: finished-part-3
      start: "2000-01-01T02:04:00Z"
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
      since: "2000-01-01T02:05:48Z"
      status: Healthy
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    name: harmed
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: harmed
      uid: 46e45c9b-7f2b-4c9a-8fa7-9d599bbd25e6
    resourceVersion: "586"
    uid: f4bd53c9-ae60-4cc9-9ea8-3fdc8931f589
  spec:
    nodeUID: 46e45c9b-7f2b-4c9a-8fa7-9d599bbd25e6
  status:
    agent:
      bootID: harmed-boot-1
      id: harmed-simulated
      mode: DaemonSet
      planFormat: 2
      startedAt: "2000-01-01T03:14:48Z"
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
    - lastTransitionTime: "2000-01-01T03:14:48Z"
      message: ""
      reason: HeartbeatReceived
      status: "True"
      type: Ready
    faultsSince: "2000-01-01T03:15:00Z"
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
      counts:
        degraded: 0
        fatal: 0
        notApplicable: 0
        ok: 7
        unknown: 0
      since: "2000-01-01T03:14:48Z"
      status: Healthy
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    name: rebooting
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: rebooting
      uid: e8b7927a-0eb8-4b6d-a309-80c3bcbf1780
    resourceVersion: "685"
    uid: 0504b879-4fe4-4c77-bcff-d0c941788c4f
  spec:
    nodeUID: e8b7927a-0eb8-4b6d-a309-80c3bcbf1780
  status:
    agent:
      bootID: rebooting-boot-0
      id: rebooting-simulated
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
      serial: rebooting-part-3
      start: "2000-01-01T03:26:00Z"
    faultsSince: "2000-01-01T03:26:00Z"
    hardware:
      gpus:
      - devices:
        - address: "0000:10:00.0"
          serial: rebooting-part-1
        - address: "0000:11:00.0"
          serial: rebooting-part-3
        model: Simulated GPU
      rdmaCards:
      - devices:
        - address: 0000:80:00.0
          name: mlx5_0
          serial: rebooting-part-2
        - address: 0000:81:00.0
          name: mlx5_1
          serial: rebooting-part-4
        model: Simulated card
      system:
        model: Simulated server
        serial: rebooting-part-5
    health:
      checks:
      - check: gpu-devices
        class: Broken
        condition: fettle.dev/GPUReady
        message: 'the driver has lost a GPU: it fell off the bus or is not responding'
        reason: GPULost
        since: "2000-01-01T03:26:00Z"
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
      since: "2000-01-01T03:26:00Z"
      status: Unhealthy
- apiVersion: fettle.dev/v1alpha1
  kind: Host
  metadata:
    annotations:
      fettle.dev/released-faults: "626113584509"
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    name: released
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: released
      uid: 751fc4ee-9e3b-410c-82d6-86572f540dc3
    resourceVersion: "372"
    uid: 6de1168f-e1ce-4d9e-b283-a417f66791ea
  spec:
    nodeUID: 751fc4ee-9e3b-410c-82d6-86572f540dc3
  status:
    agent:
      bootID: released-boot-1
      id: released-simulated
      mode: DaemonSet
      planFormat: 2
      startedAt: "2000-01-01T02:32:48Z"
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
    - lastTransitionTime: "2000-01-01T02:32:48Z"
      message: ""
      reason: HeartbeatReceived
      status: "True"
      type: Ready
    faults:
    - check: gpu-xid
      class: Broken
      codes:
      - Xid54
      end: "2000-01-01T02:36:00Z"
      endedBy: Released
      part: "0000:11:00.0"
      reason: XidFatal
      serial: released-part-3
      start: "2000-01-01T02:26:00Z"
    faultsSince: "2000-01-01T02:26:00Z"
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
      since: "2000-01-01T02:32:48Z"
      status: Healthy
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
      uid: 92e4eea6-22a9-40d0-879d-7d3ef36bf26a
    resourceVersion: "646"
    uid: bc6bf88d-3129-4c75-a89d-065dbf558f6b
  spec:
    nodeUID: 92e4eea6-22a9-40d0-879d-7d3ef36bf26a
  status:
    agent:
      bootID: rolled-boot-1
      id: rolled-simulated
      mode: DaemonSet
      planFormat: 2
      startedAt: "2000-01-01T03:20:48Z"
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
    - lastTransitionTime: "2000-01-01T03:20:48Z"
      message: ""
      reason: HeartbeatReceived
      status: "True"
      type: Ready
    faultsSince: "2000-01-01T03:21:00Z"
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
      since: "2000-01-01T03:20:48Z"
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
      uid: 1a4fcba0-2188-4431-b5e9-ee95f8f81843
    resourceVersion: "115"
    uid: d0a9cf22-6926-4f51-ab0e-f33f81d4abaf
  spec:
    nodeUID: 1a4fcba0-2188-4431-b5e9-ee95f8f81843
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
      uid: e5057289-3b81-4543-ba14-5d588e8f9ab5
    resourceVersion: "431"
    uid: f7ae2be8-d12d-43ed-b3ca-dd5a755ac224
  spec:
    nodeUID: e5057289-3b81-4543-ba14-5d588e8f9ab5
    silences:
    - expires: "2000-01-08T02:52:00Z"
      part: silenced-part-3
      reason: RowRemapFailed
    - expires: "2000-01-08T02:52:00Z"
      reason: Xid54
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
    - check: gpu-xid
      class: ForInformation
      codes:
      - Xid54
      part: "0000:11:00.0"
      reason: XidFatal
      serial: silenced-part-3
      silenced: true
      start: "2000-01-01T02:53:00Z"
    - check: gpu-memory
      class: ForInformation
      part: "0000:11:00.0"
      reason: RowRemapFailed
      serial: silenced-part-3
      silenced: true
      start: "2000-01-01T02:53:00Z"
    faultsSince: "2000-01-01T02:52:00Z"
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
    name: untouched
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: untouched
      uid: 7cf4ae86-8356-44c9-ba60-35fb6005128f
    resourceVersion: "108"
    uid: a9f5ded8-6af6-4adc-bdfb-89f396bf3948
  spec:
    nodeUID: 7cf4ae86-8356-44c9-ba60-35fb6005128f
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
