apiVersion: v1
items:
- apiVersion: v1
  kind: Node
  metadata:
    annotations:
      fettle.dev/cordoned: "true"
      fettle.dev/judged: '["310c058b-c02a-4d23-b011-60f2c0122767","3ccfb3ed-bef7-4009-8360-385be3e6ef9d","7780447b-b759-4282-a9d9-b49c3553550c"]'
      fettle.dev/maintenance: awaits-job-febc9c75
      fettle.dev/maintenance-records: '[{"key":"cf32941d00fda6d5bd0e04c4","uid":"97487192-7ee0-4f0b-80f0-1d98343ba94e","created":"2000-01-01T02:21:14Z","status":{"phase":"Waiting","nodeUID":"79beb308-2c9d-4237-bacc-28634831cb7f","bootID":"awaits-job-boot-0","trigger":{"policy":"default","rule":"gpu-row-remap","check":"gpu-memory","reason":"RowRemapPending","message":"a
        faulty GPU memory row will be remapped at the next reset","subjects":["0000:11:00.0"],"since":"2000-01-01T02:21:13Z","bootID":"awaits-job-boot-0"},"closeTime":"2000-01-01T02:21:14Z"},"name":"awaits-job-febc9c75","object":"97487192-7ee0-4f0b-80f0-1d98343ba94e"}]'
      fettle.dev/opt-out-annotations: '{"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        RowRemapPending; gpu-memory reports RowRemapPending; Maintenance awaits-job-febc9c75"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946693273,"cause":"fault","reason":"RowRemapPending"}],"gpus":2}'
      fettle.dev/tainted-for: '{"hardware-service":[{"check":"gpu-memory","reason":"RowRemapPending"}]}'
      fettle.dev/taints: '[{"key":"readiness.k8s.io/hardware-service","effect":"NoSchedule","rules":["310c058b-c02a-4d23-b011-60f2c0122767"]}]'
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: RowRemapPending; gpu-memory
        reports RowRemapPending; Maintenance awaits-job-febc9c75'
      readiness.k8s.io/bootstrap-completed-4aa8fc37-2f2d-4d1a-8dbb-2038320c8bd7: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 3
    labels:
      kubernetes.io/os: linux
      nvidia.com/gpu-driver-upgrade.skip: "true"
      pool: gpus
    name: awaits-job
    resourceVersion: "12457"
    uid: 79beb308-2c9d-4237-bacc-28634831cb7f
  spec:
    providerID: metal://awaits-job
    taints:
    - effect: NoSchedule
      key: readiness.k8s.io/hardware-service
      value: pending
    unschedulable: true
  status:
    allocatable:
      nvidia.com/gpu: "2"
    capacity:
      nvidia.com/gpu: "2"
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T02:21:14Z"
      reason: RequestedByFettle
      status: "True"
      type: MaintenancePlanned
    - lastHeartbeatTime: "2000-01-01T02:21:13Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T02:21:13Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T02:21:13Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T02:21:13Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T02:21:13Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T02:21:13Z"
      lastTransitionTime: "2000-01-01T02:21:13Z"
      message: a faulty GPU memory row will be remapped at the next reset
      reason: RowRemapPending
      status: "False"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T02:21:13Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: KubeletReady
      status: "True"
      type: Ready
    daemonEndpoints:
      kubeletEndpoint:
        Port: 0
    nodeInfo:
      architecture: ""
      bootID: awaits-job-boot-0
      containerRuntimeVersion: ""
      kernelVersion: ""
      kubeProxyVersion: ""
      kubeletVersion: ""
      machineID: ""
      operatingSystem: ""
      osImage: ""
      systemUUID: ""
- apiVersion: v1
  kind: Node
  metadata:
    annotations:
      fettle.dev/cordoned: "true"
      fettle.dev/judged: '["310c058b-c02a-4d23-b011-60f2c0122767","3ccfb3ed-bef7-4009-8360-385be3e6ef9d","7780447b-b759-4282-a9d9-b49c3553550c"]'
      fettle.dev/maintenance: fatal-xid-3249ae59
      fettle.dev/maintenance-records: '[{"key":"7b379915b9f7da07eca91927","uid":"cf5a3c8f-500b-413f-880d-6eb3b21d231f","created":"2000-01-01T02:20:13Z","status":{"phase":"Quarantined","reason":"NeedsTechnician","message":"gpu-xid
        reports XidFatal; to return the node to service, run: kubectl fettle release
        fatal-xid","nodeUID":"4af93174-9003-41c4-a8b5-96d0505a90ac","bootID":"fatal-xid-boot-0","trigger":{"policy":"default","rule":"gpu-broken","check":"gpu-xid","reason":"XidFatal","message":"the
        driver logged a GPU or NVSwitch error that a reset or reboot does not fix","subjects":["0000:11:00.0"],"since":"2000-01-01T02:20:12Z"},"startTime":"2000-01-01T02:20:13Z","endTime":"2000-01-01T02:20:13Z","admission":{"id":"cf5a3c8f-500b-413f-880d-6eb3b21d231f","notAfter":"2000-01-01T04:20:13Z","picked":"2000-01-01T02:20:13Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"False","host":{"failing":[{"check":"gpu-xid","status":"fatal","reason":"XidFatal","condition":"fettle.dev/GPUReady","class":"Broken"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"False"},{"type":"fettle.dev/Healthy","status":"False"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}},"name":"fatal-xid-3249ae59","object":"cf5a3c8f-500b-413f-880d-6eb3b21d231f"}]'
      fettle.dev/opt-out-annotations: '{"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        XidFatal; gpu-xid reports XidFatal; Maintenance fatal-xid-3249ae59"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946693212,"cause":"fault","reason":"XidFatal"}],"gpus":2}'
      fettle.dev/tainted-for: '{"gpu-hardware":[{"check":"gpu-xid","reason":"XidFatal"}]}'
      fettle.dev/taints: '[{"key":"readiness.k8s.io/gpu-hardware","effect":"NoSchedule","rules":["7780447b-b759-4282-a9d9-b49c3553550c"]}]'
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: XidFatal; gpu-xid reports
        XidFatal; Maintenance fatal-xid-3249ae59'
      readiness.k8s.io/bootstrap-completed-4aa8fc37-2f2d-4d1a-8dbb-2038320c8bd7: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 3
    labels:
      kubernetes.io/os: linux
      nvidia.com/gpu-driver-upgrade.skip: "true"
      pool: gpus
    name: fatal-xid
    resourceVersion: "12374"
    uid: 4af93174-9003-41c4-a8b5-96d0505a90ac
  spec:
    providerID: metal://fatal-xid
    taints:
    - effect: NoSchedule
      key: readiness.k8s.io/gpu-hardware
      value: pending
    unschedulable: true
  status:
    allocatable:
      nvidia.com/gpu: "2"
    capacity:
      nvidia.com/gpu: "2"
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T02:20:13Z"
      message: 'Maintenance fatal-xid-3249ae59: gpu-xid reports XidFatal; safe to
        switch off: no pods remain besides those of DaemonSets, the kubelet and Fettle;
        to return the node to service, run: kubectl fettle release fatal-xid'
      reason: Quarantined
      status: "True"
      type: repair.fettle.dev/Quarantined
    - lastHeartbeatTime: "2000-01-01T02:20:12Z"
      lastTransitionTime: "2000-01-01T02:20:12Z"
      message: the driver logged a GPU or NVSwitch error that a reset or reboot does
        not fix
      reason: XidFatal
      status: "False"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T02:20:12Z"
      lastTransitionTime: "2000-01-01T02:20:12Z"
      message: the driver logged a GPU or NVSwitch error that a reset or reboot does
        not fix
      reason: XidFatal
      status: "False"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T02:20:12Z"
      lastTransitionTime: "2000-01-01T02:20:12Z"
      message: the driver logged a GPU or NVSwitch error that a reset or reboot does
        not fix
      reason: XidFatal
      status: "False"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T02:20:12Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T02:20:12Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T02:20:12Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T02:20:12Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: KubeletReady
      status: "True"
      type: Ready
    daemonEndpoints:
      kubeletEndpoint:
        Port: 0
    nodeInfo:
      architecture: ""
      bootID: fatal-xid-boot-0
      containerRuntimeVersion: ""
      kernelVersion: ""
      kubeProxyVersion: ""
      kubeletVersion: ""
      machineID: ""
      operatingSystem: ""
      osImage: ""
      systemUUID: ""
- apiVersion: v1
  kind: Node
  metadata:
    annotations:
      fettle.dev/judged: '["310c058b-c02a-4d23-b011-60f2c0122767","3ccfb3ed-bef7-4009-8360-385be3e6ef9d","7780447b-b759-4282-a9d9-b49c3553550c"]'
      fettle.dev/maintenance-records: '[{"key":"5997140e60c0d0b31ca528f5","uid":"2c4d8d31-f77b-4fa4-9ed5-b2a49fb9e948","created":"2000-01-01T02:03:00Z","status":{"phase":"Succeeded","reason":"Verified","message":"reboot
        worked and the node is no less healthy than before","nodeUID":"c819724b-0be9-4edb-acc4-c5a148c3d2e4","bootID":"finished-boot-0","startTime":"2000-01-01T02:03:00Z","endTime":"2000-01-01T02:04:00Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T02:03:00Z","actionTime":"2000-01-01T02:03:00Z","verifyTime":"2000-01-01T02:04:00Z","endTime":"2000-01-01T02:04:00Z","result":"Succeeded","bootIDBefore":"finished-boot-0","bootIDAfter":"finished-boot-1"}]},"name":"finished","object":"2c4d8d31-f77b-4fa4-9ed5-b2a49fb9e948"}]'
      fettle.dev/outages: '{"entries":[{"from":946692180,"to":946692240,"cause":"request","reason":"reboot"}],"gpus":2}'
      readiness.k8s.io/bootstrap-completed-4aa8fc37-2f2d-4d1a-8dbb-2038320c8bd7: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 3
    labels:
      kubernetes.io/os: linux
      pool: gpus
    name: finished
    resourceVersion: "10633"
    uid: c819724b-0be9-4edb-acc4-c5a148c3d2e4
  spec:
    providerID: metal://finished
  status:
    allocatable:
      nvidia.com/gpu: "2"
    capacity:
      nvidia.com/gpu: "2"
    conditions:
    - lastHeartbeatTime: "2000-01-01T02:04:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T02:04:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T02:04:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T02:04:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T02:04:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T02:04:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T02:04:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T02:03:48Z"
      lastTransitionTime: "2000-01-01T02:03:48Z"
      message: node is shutting down
      reason: KubeletReady
      status: "True"
      type: Ready
    daemonEndpoints:
      kubeletEndpoint:
        Port: 0
    nodeInfo:
      architecture: ""
      bootID: finished-boot-1
      containerRuntimeVersion: ""
      kernelVersion: ""
      kubeProxyVersion: ""
      kubeletVersion: ""
      machineID: ""
      operatingSystem: ""
      osImage: ""
      systemUUID: ""
- apiVersion: v1
  kind: Node
  metadata:
    annotations:
      fettle.dev/cordoned: "true"
      fettle.dev/judged: '["310c058b-c02a-4d23-b011-60f2c0122767","3ccfb3ed-bef7-4009-8360-385be3e6ef9d","7780447b-b759-4282-a9d9-b49c3553550c"]'
      fettle.dev/maintenance: incident-1-48371099
      fettle.dev/maintenance-records: '[{"key":"dbe238020119552d9604f6b7","uid":"3ce36b2b-87fa-4205-af07-f4ace1df4a70","created":"2000-01-01T02:26:14Z","status":{"phase":"Quarantined","reason":"NeedsTechnician","message":"bmc
        reports FanFailed; other nodes share the fault, and the node is verified when
        it ends; to return the node to service, run: kubectl fettle release incident-1","nodeUID":"8a3e9c23-9534-4d0c-be77-3d621781e3af","bootID":"incident-1-boot-0","trigger":{"policy":"default","rule":"service-part","check":"bmc","reason":"FanFailed","message":"a
        fan has failed or is critically slow","subjects":["Fan 3"],"since":"2000-01-01T02:21:14Z","bootID":"incident-1-boot-0"},"startTime":"2000-01-01T02:26:14Z","endTime":"2000-01-01T02:26:14Z","admission":{"id":"3ce36b2b-87fa-4205-af07-f4ace1df4a70","notAfter":"2000-01-01T04:26:14Z","picked":"2000-01-01T02:26:14Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"True","host":{"failing":[{"check":"bmc","status":"degraded","reason":"FanFailed","condition":"fettle.dev/KernelReady","class":"NeedsService"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"True"},{"type":"fettle.dev/Healthy","status":"True"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}},"name":"incident-1-48371099","object":"3ce36b2b-87fa-4205-af07-f4ace1df4a70"}]'
      fettle.dev/opt-out-annotations: '{"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        FanFailed; bmc reports FanFailed; Maintenance incident-1-48371099"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946693274,"cause":"fault","reason":"FanFailed"}],"gpus":2}'
      fettle.dev/tainted-for: '{"hardware-service":[{"check":"bmc","reason":"FanFailed"}]}'
      fettle.dev/taints: '[{"key":"readiness.k8s.io/hardware-service","effect":"NoSchedule","rules":["310c058b-c02a-4d23-b011-60f2c0122767"]}]'
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: FanFailed; bmc reports
        FanFailed; Maintenance incident-1-48371099'
      readiness.k8s.io/bootstrap-completed-4aa8fc37-2f2d-4d1a-8dbb-2038320c8bd7: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 3
    labels:
      kubernetes.io/os: linux
      nvidia.com/gpu-driver-upgrade.skip: "true"
      pool: gpus
    name: incident-1
    resourceVersion: "12972"
    uid: 8a3e9c23-9534-4d0c-be77-3d621781e3af
  spec:
    providerID: metal://incident-1
    taints:
    - effect: NoSchedule
      key: readiness.k8s.io/hardware-service
      value: pending
    unschedulable: true
  status:
    allocatable:
      nvidia.com/gpu: "2"
    capacity:
      nvidia.com/gpu: "2"
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T02:26:14Z"
      message: 'Maintenance incident-1-48371099: bmc reports FanFailed; other nodes
        share the fault, and the node is verified when it ends; safe to switch off:
        no pods remain besides those of DaemonSets, the kubelet and Fettle; to return
        the node to service, run: kubectl fettle release incident-1'
      reason: Quarantined
      status: "True"
      type: repair.fettle.dev/Quarantined
    - lastHeartbeatTime: "2000-01-01T02:21:14Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T02:21:14Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T02:21:14Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T02:21:14Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T02:21:14Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T02:21:14Z"
      lastTransitionTime: "2000-01-01T02:21:14Z"
      message: a fan has failed or is critically slow
      reason: FanFailed
      status: "False"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T02:21:14Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: KubeletReady
      status: "True"
      type: Ready
    daemonEndpoints:
      kubeletEndpoint:
        Port: 0
    nodeInfo:
      architecture: ""
      bootID: incident-1-boot-0
      containerRuntimeVersion: ""
      kernelVersion: ""
      kubeProxyVersion: ""
      kubeletVersion: ""
      machineID: ""
      operatingSystem: ""
      osImage: ""
      systemUUID: ""
- apiVersion: v1
  kind: Node
  metadata:
    annotations:
      fettle.dev/cordoned: "true"
      fettle.dev/judged: '["310c058b-c02a-4d23-b011-60f2c0122767","3ccfb3ed-bef7-4009-8360-385be3e6ef9d","7780447b-b759-4282-a9d9-b49c3553550c"]'
      fettle.dev/maintenance: incident-2-f8cf7c44
      fettle.dev/maintenance-records: '[{"key":"5cce2d7f92a161d6dad8d9f5","uid":"905fb8f4-3bff-40df-9685-d94704f5ea48","created":"2000-01-01T02:26:14Z","status":{"phase":"Quarantined","reason":"NeedsTechnician","message":"bmc
        reports FanFailed; other nodes share the fault, and the node is verified when
        it ends; to return the node to service, run: kubectl fettle release incident-2","nodeUID":"bfe3d359-4507-4176-b9fd-c294ac349063","bootID":"incident-2-boot-0","trigger":{"policy":"default","rule":"service-part","check":"bmc","reason":"FanFailed","message":"a
        fan has failed or is critically slow","subjects":["Fan 3"],"since":"2000-01-01T02:21:14Z","bootID":"incident-2-boot-0"},"startTime":"2000-01-01T02:26:14Z","endTime":"2000-01-01T02:26:14Z","admission":{"id":"905fb8f4-3bff-40df-9685-d94704f5ea48","notAfter":"2000-01-01T04:26:14Z","picked":"2000-01-01T02:26:14Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"True","host":{"failing":[{"check":"bmc","status":"degraded","reason":"FanFailed","condition":"fettle.dev/KernelReady","class":"NeedsService"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"True"},{"type":"fettle.dev/Healthy","status":"True"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}},"name":"incident-2-f8cf7c44","object":"905fb8f4-3bff-40df-9685-d94704f5ea48"}]'
      fettle.dev/opt-out-annotations: '{"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        FanFailed; bmc reports FanFailed; Maintenance incident-2-f8cf7c44"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946693274,"cause":"fault","reason":"FanFailed"}],"gpus":2}'
      fettle.dev/tainted-for: '{"hardware-service":[{"check":"bmc","reason":"FanFailed"}]}'
      fettle.dev/taints: '[{"key":"readiness.k8s.io/hardware-service","effect":"NoSchedule","rules":["310c058b-c02a-4d23-b011-60f2c0122767"]}]'
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: FanFailed; bmc reports
        FanFailed; Maintenance incident-2-f8cf7c44'
      readiness.k8s.io/bootstrap-completed-4aa8fc37-2f2d-4d1a-8dbb-2038320c8bd7: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 3
    labels:
      kubernetes.io/os: linux
      nvidia.com/gpu-driver-upgrade.skip: "true"
      pool: gpus
    name: incident-2
    resourceVersion: "12968"
    uid: bfe3d359-4507-4176-b9fd-c294ac349063
  spec:
    providerID: metal://incident-2
    taints:
    - effect: NoSchedule
      key: readiness.k8s.io/hardware-service
      value: pending
    unschedulable: true
  status:
    allocatable:
      nvidia.com/gpu: "2"
    capacity:
      nvidia.com/gpu: "2"
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T02:26:14Z"
      message: 'Maintenance incident-2-f8cf7c44: bmc reports FanFailed; other nodes
        share the fault, and the node is verified when it ends; safe to switch off:
        no pods remain besides those of DaemonSets, the kubelet and Fettle; to return
        the node to service, run: kubectl fettle release incident-2'
      reason: Quarantined
      status: "True"
      type: repair.fettle.dev/Quarantined
    - lastHeartbeatTime: "2000-01-01T02:21:14Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T02:21:14Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T02:21:14Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T02:21:14Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T02:21:14Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T02:21:14Z"
      lastTransitionTime: "2000-01-01T02:21:14Z"
      message: a fan has failed or is critically slow
      reason: FanFailed
      status: "False"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T02:21:14Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: KubeletReady
      status: "True"
      type: Ready
    daemonEndpoints:
      kubeletEndpoint:
        Port: 0
    nodeInfo:
      architecture: ""
      bootID: incident-2-boot-0
      containerRuntimeVersion: ""
      kernelVersion: ""
      kubeProxyVersion: ""
      kubeletVersion: ""
      machineID: ""
      operatingSystem: ""
      osImage: ""
      systemUUID: ""
- apiVersion: v1
  kind: Node
  metadata:
    annotations:
      fettle.dev/cordoned: "true"
      fettle.dev/judged: '["310c058b-c02a-4d23-b011-60f2c0122767","3ccfb3ed-bef7-4009-8360-385be3e6ef9d","7780447b-b759-4282-a9d9-b49c3553550c"]'
      fettle.dev/maintenance: incident-3-c865a842
      fettle.dev/maintenance-records: '[{"key":"16ff46b28cbbda29802d2f29","uid":"3b737f5c-df2c-4e9e-a203-60e78955d749","created":"2000-01-01T02:26:14Z","status":{"phase":"Quarantined","reason":"NeedsTechnician","message":"bmc
        reports FanFailed; other nodes share the fault, and the node is verified when
        it ends; to return the node to service, run: kubectl fettle release incident-3","nodeUID":"5b7eefd0-c44f-4d96-9219-e5eb410aa3df","bootID":"incident-3-boot-0","trigger":{"policy":"default","rule":"service-part","check":"bmc","reason":"FanFailed","message":"a
        fan has failed or is critically slow","subjects":["Fan 3"],"since":"2000-01-01T02:21:14Z","bootID":"incident-3-boot-0"},"startTime":"2000-01-01T02:26:14Z","endTime":"2000-01-01T02:26:14Z","admission":{"id":"3b737f5c-df2c-4e9e-a203-60e78955d749","notAfter":"2000-01-01T04:26:14Z","picked":"2000-01-01T02:26:14Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"True","host":{"failing":[{"check":"bmc","status":"degraded","reason":"FanFailed","condition":"fettle.dev/KernelReady","class":"NeedsService"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"True"},{"type":"fettle.dev/Healthy","status":"True"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}},"name":"incident-3-c865a842","object":"3b737f5c-df2c-4e9e-a203-60e78955d749"}]'
      fettle.dev/opt-out-annotations: '{"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        FanFailed; bmc reports FanFailed; Maintenance incident-3-c865a842"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946693274,"cause":"fault","reason":"FanFailed"}],"gpus":2}'
      fettle.dev/tainted-for: '{"hardware-service":[{"check":"bmc","reason":"FanFailed"}]}'
      fettle.dev/taints: '[{"key":"readiness.k8s.io/hardware-service","effect":"NoSchedule","rules":["310c058b-c02a-4d23-b011-60f2c0122767"]}]'
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: FanFailed; bmc reports
        FanFailed; Maintenance incident-3-c865a842'
      readiness.k8s.io/bootstrap-completed-4aa8fc37-2f2d-4d1a-8dbb-2038320c8bd7: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 3
    labels:
      kubernetes.io/os: linux
      nvidia.com/gpu-driver-upgrade.skip: "true"
      pool: gpus
    name: incident-3
    resourceVersion: "12962"
    uid: 5b7eefd0-c44f-4d96-9219-e5eb410aa3df
  spec:
    providerID: metal://incident-3
    taints:
    - effect: NoSchedule
      key: readiness.k8s.io/hardware-service
      value: pending
    unschedulable: true
  status:
    allocatable:
      nvidia.com/gpu: "2"
    capacity:
      nvidia.com/gpu: "2"
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T02:26:14Z"
      message: 'Maintenance incident-3-c865a842: bmc reports FanFailed; other nodes
        share the fault, and the node is verified when it ends; safe to switch off:
        no pods remain besides those of DaemonSets, the kubelet and Fettle; to return
        the node to service, run: kubectl fettle release incident-3'
      reason: Quarantined
      status: "True"
      type: repair.fettle.dev/Quarantined
    - lastHeartbeatTime: "2000-01-01T02:21:14Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T02:21:14Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T02:21:14Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T02:21:14Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T02:21:14Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T02:21:14Z"
      lastTransitionTime: "2000-01-01T02:21:14Z"
      message: a fan has failed or is critically slow
      reason: FanFailed
      status: "False"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T02:21:14Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: KubeletReady
      status: "True"
      type: Ready
    daemonEndpoints:
      kubeletEndpoint:
        Port: 0
    nodeInfo:
      architecture: ""
      bootID: incident-3-boot-0
      containerRuntimeVersion: ""
      kernelVersion: ""
      kubeProxyVersion: ""
      kubeletVersion: ""
      machineID: ""
      operatingSystem: ""
      osImage: ""
      systemUUID: ""
- apiVersion: v1
  kind: Node
  metadata:
    annotations:
      fettle.dev/judged: '["310c058b-c02a-4d23-b011-60f2c0122767","3ccfb3ed-bef7-4009-8360-385be3e6ef9d","7780447b-b759-4282-a9d9-b49c3553550c"]'
      readiness.k8s.io/bootstrap-completed-4aa8fc37-2f2d-4d1a-8dbb-2038320c8bd7: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    labels:
      kubernetes.io/os: linux
      pool: gpus
    name: incident-4
    resourceVersion: "12557"
    uid: d6627832-4539-498c-834d-63a5f213463f
  spec:
    providerID: metal://incident-4
  status:
    allocatable:
      nvidia.com/gpu: "2"
    capacity:
      nvidia.com/gpu: "2"
    conditions:
    - lastHeartbeatTime: "2000-01-01T02:22:14Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T02:22:14Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T02:22:14Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T02:22:14Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T02:22:14Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T02:22:14Z"
      lastTransitionTime: "2000-01-01T02:22:14Z"
      message: a fan has failed or is critically slow
      reason: FanFailed
      status: "False"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T02:22:14Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: KubeletReady
      status: "True"
      type: Ready
    daemonEndpoints:
      kubeletEndpoint:
        Port: 0
    nodeInfo:
      architecture: ""
      bootID: incident-4-boot-0
      containerRuntimeVersion: ""
      kernelVersion: ""
      kubeProxyVersion: ""
      kubeletVersion: ""
      machineID: ""
      operatingSystem: ""
      osImage: ""
      systemUUID: ""
- apiVersion: v1
  kind: Node
  metadata:
    annotations:
      fettle.dev/judged: '["310c058b-c02a-4d23-b011-60f2c0122767","3ccfb3ed-bef7-4009-8360-385be3e6ef9d","7780447b-b759-4282-a9d9-b49c3553550c"]'
      fettle.dev/outages: '{"entries":[{"from":946692241,"to":946692482,"cause":"fault","reason":"XidFatal"}],"gpus":2}'
      readiness.k8s.io/bootstrap-completed-4aa8fc37-2f2d-4d1a-8dbb-2038320c8bd7: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 7
    labels:
      kubernetes.io/os: linux
      pool: gpus
    name: released
    resourceVersion: "11090"
    uid: 0dc612d7-ba78-47bd-83d7-3cd019f349ce
  spec:
    providerID: metal://released
  status:
    allocatable:
      nvidia.com/gpu: "2"
    capacity:
      nvidia.com/gpu: "2"
    conditions:
    - lastHeartbeatTime: "2000-01-01T02:06:02Z"
      lastTransitionTime: "2000-01-01T02:06:02Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T02:06:02Z"
      lastTransitionTime: "2000-01-01T02:06:02Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T02:06:02Z"
      lastTransitionTime: "2000-01-01T02:06:02Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T02:06:02Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T02:06:02Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T02:06:02Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T02:06:02Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T02:04:50Z"
      lastTransitionTime: "2000-01-01T02:04:50Z"
      message: node is shutting down
      reason: KubeletReady
      status: "True"
      type: Ready
    daemonEndpoints:
      kubeletEndpoint:
        Port: 0
    nodeInfo:
      architecture: ""
      bootID: released-boot-1
      containerRuntimeVersion: ""
      kernelVersion: ""
      kubeProxyVersion: ""
      kubeletVersion: ""
      machineID: ""
      operatingSystem: ""
      osImage: ""
      systemUUID: ""
- apiVersion: v1
  kind: Node
  metadata:
    annotations:
      cluster-autoscaler.kubernetes.io/scale-down-disabled: "true"
      fettle.dev/cordoned: "true"
      fettle.dev/judged: '["310c058b-c02a-4d23-b011-60f2c0122767","3ccfb3ed-bef7-4009-8360-385be3e6ef9d","7780447b-b759-4282-a9d9-b49c3553550c"]'
      fettle.dev/mirror: '{"tuning":"691062e18b2e"}'
      fettle.dev/nodewright-seen: "true"
      fettle.dev/opt-out-annotations: '{"cluster-autoscaler.kubernetes.io/scale-down-disabled":{"set":"true"},"karpenter.sh/do-not-disrupt":{"set":"true"},"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        kept until the work on the rest of the rack has ended"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946693995,"cause":"rollout","reason":"WorkInProgress"}],"gpus":2}'
      fettle.dev/rack: nvidia.com/gpu.clique=7f3c1a52-9be4-4d06-8a71-000000000001.2
      fettle.dev/rack-cordon: InProgress
      karpenter.sh/do-not-disrupt: "true"
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: kept until the work on
        the rest of the rack has ended'
      nodewright.nvidia.com/bootstrappedAt: "2000-01-01T02:34:15Z"
      nodewright.nvidia.com/nodeState_tuning: '{"tuning|1.0.0":{"name":"tuning","version":"1.0.0","image":"example.com/tuning","stage":"post-interrupt","state":"complete"}}'
      nodewright.nvidia.com/status_tuning: complete
      nodewright.nvidia.com/version_tuning: 0.5.0-dev.0.gunknown
      readiness.k8s.io/bootstrap-completed-4aa8fc37-2f2d-4d1a-8dbb-2038320c8bd7: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 2
    labels:
      kubernetes.io/os: linux
      nodewright.nvidia.com/bootstrapped: "true"
      nodewright.nvidia.com/status: complete
      nodewright.nvidia.com/status_tuning: complete
      nvidia.com/gpu-driver-upgrade.skip: "true"
      nvidia.com/gpu.clique: 7f3c1a52-9be4-4d06-8a71-000000000001.2
      pool: gpus
      rollout: tuning
    name: rolled
    resourceVersion: "13774"
    uid: aa9d5175-b11b-4a43-9bc1-5c7c078902c2
  spec:
    providerID: metal://rolled
    unschedulable: true
  status:
    allocatable:
      nvidia.com/gpu: "2"
    capacity:
      nvidia.com/gpu: "2"
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T02:34:15Z"
      reason: Complete
      status: "False"
      type: nodewright.nvidia.com/tuning/NotReady
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T02:34:15Z"
      reason: Not Erroring
      status: "False"
      type: nodewright.nvidia.com/tuning/Erroring
    - lastHeartbeatTime: "2000-01-01T02:34:15Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T02:34:15Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T02:34:15Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T02:34:15Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T02:34:15Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T02:34:15Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T02:34:15Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T02:34:03Z"
      lastTransitionTime: "2000-01-01T02:34:03Z"
      message: node is shutting down
      reason: KubeletReady
      status: "True"
      type: Ready
    daemonEndpoints:
      kubeletEndpoint:
        Port: 0
    nodeInfo:
      architecture: ""
      bootID: rolled-boot-1
      containerRuntimeVersion: ""
      kernelVersion: ""
      kubeProxyVersion: ""
      kubeletVersion: ""
      machineID: ""
      operatingSystem: ""
      osImage: ""
      systemUUID: ""
- apiVersion: v1
  kind: Node
  metadata:
    annotations:
      cluster-autoscaler.kubernetes.io/scale-down-disabled: "true"
      fettle.dev/cordoned: "true"
      fettle.dev/health-before: '{"tuning":{"backup":[{"type":"fettle.dev/GPUHardwareHealthy","status":"True","host":{"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"True"},{"type":"fettle.dev/Healthy","status":"True"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}],"versions":"008a5146d5511fc4"}}'
      fettle.dev/judged: '["310c058b-c02a-4d23-b011-60f2c0122767","3ccfb3ed-bef7-4009-8360-385be3e6ef9d","7780447b-b759-4282-a9d9-b49c3553550c"]'
      fettle.dev/mirror: '{"tuning":"ccd54917240c"}'
      fettle.dev/nodewright-seen: "true"
      fettle.dev/opt-out-annotations: '{"cluster-autoscaler.kubernetes.io/scale-down-disabled":{"set":"true"},"karpenter.sh/do-not-disrupt":{"set":"true"},"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        NodeWright tuning"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946693995,"cause":"rollout","reason":"WorkInProgress"}],"gpus":2}'
      fettle.dev/rack: nvidia.com/gpu.clique=7f3c1a52-9be4-4d06-8a71-000000000001.2
      karpenter.sh/do-not-disrupt: "true"
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: NodeWright tuning'
      nodewright.nvidia.com/cordon_tuning: "true"
      nodewright.nvidia.com/nodeState_tuning: '{}'
      nodewright.nvidia.com/status_tuning: in_progress
      nodewright.nvidia.com/version_tuning: 0.5.0-dev.0.gunknown
      readiness.k8s.io/bootstrap-completed-4aa8fc37-2f2d-4d1a-8dbb-2038320c8bd7: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 2
    labels:
      kubernetes.io/os: linux
      nodewright.nvidia.com/status: in_progress
      nodewright.nvidia.com/status_tuning: in_progress
      nvidia.com/gpu-driver-upgrade.skip: "true"
      nvidia.com/gpu.clique: 7f3c1a52-9be4-4d06-8a71-000000000001.2
      pool: gpus
      rollout: tuning
    name: rolling
    resourceVersion: "13668"
    uid: 7e1c96a5-4005-490c-bfda-b22b9241dd94
  spec:
    providerID: metal://rolling
    unschedulable: true
  status:
    allocatable:
      nvidia.com/gpu: "2"
    capacity:
      nvidia.com/gpu: "2"
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T02:33:15Z"
      reason: RequestedByFettle
      status: "True"
      type: MaintenanceInProgress
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T02:33:15Z"
      reason: RequestedByFettle
      status: "True"
      type: DrainInProgress
    - lastHeartbeatTime: "2000-01-01T02:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T02:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T02:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T02:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T02:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T02:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T02:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: KubeletReady
      status: "True"
      type: Ready
    daemonEndpoints:
      kubeletEndpoint:
        Port: 0
    nodeInfo:
      architecture: ""
      bootID: rolling-boot-0
      containerRuntimeVersion: ""
      kernelVersion: ""
      kubeProxyVersion: ""
      kubeletVersion: ""
      machineID: ""
      operatingSystem: ""
      osImage: ""
      systemUUID: ""
- apiVersion: v1
  kind: Node
  metadata:
    annotations:
      fettle.dev/judged: '["310c058b-c02a-4d23-b011-60f2c0122767","3ccfb3ed-bef7-4009-8360-385be3e6ef9d","7780447b-b759-4282-a9d9-b49c3553550c"]'
      readiness.k8s.io/bootstrap-completed-4aa8fc37-2f2d-4d1a-8dbb-2038320c8bd7: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    labels:
      kubernetes.io/os: linux
      pool: gpus
    name: silenced
    resourceVersion: "10200"
    uid: 56bb2c2a-f55e-43eb-aa66-79c41326a22f
  spec:
    providerID: metal://silenced
  status:
    allocatable:
      nvidia.com/gpu: "2"
    capacity:
      nvidia.com/gpu: "2"
    conditions:
    - lastHeartbeatTime: "2000-01-01T02:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T02:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T02:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T02:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T02:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T02:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T02:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: KubeletReady
      status: "True"
      type: Ready
    daemonEndpoints:
      kubeletEndpoint:
        Port: 0
    nodeInfo:
      architecture: ""
      bootID: silenced-boot-0
      containerRuntimeVersion: ""
      kernelVersion: ""
      kubeProxyVersion: ""
      kubeletVersion: ""
      machineID: ""
      operatingSystem: ""
      osImage: ""
      systemUUID: ""
- apiVersion: v1
  kind: Node
  metadata:
    annotations:
      fettle.dev/judged: '["310c058b-c02a-4d23-b011-60f2c0122767","3ccfb3ed-bef7-4009-8360-385be3e6ef9d","7780447b-b759-4282-a9d9-b49c3553550c"]'
      fettle.dev/rack: nvidia.com/gpu.clique=7f3c1a52-9be4-4d06-8a71-000000000002.2
      readiness.k8s.io/bootstrap-completed-4aa8fc37-2f2d-4d1a-8dbb-2038320c8bd7: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    labels:
      kubernetes.io/os: linux
      nvidia.com/gpu.clique: 7f3c1a52-9be4-4d06-8a71-000000000002.2
      pool: gpus
      rollout: tuning
    name: untouched
    resourceVersion: "10179"
    uid: fccdfcbc-2446-4e00-9b13-d8657581d386
  spec:
    providerID: metal://untouched
  status:
    allocatable:
      nvidia.com/gpu: "2"
    capacity:
      nvidia.com/gpu: "2"
    conditions:
    - lastHeartbeatTime: "2000-01-01T02:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T02:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T02:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T02:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T02:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T02:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T02:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: KubeletReady
      status: "True"
      type: Ready
    daemonEndpoints:
      kubeletEndpoint:
        Port: 0
    nodeInfo:
      architecture: ""
      bootID: untouched-boot-0
      containerRuntimeVersion: ""
      kernelVersion: ""
      kubeProxyVersion: ""
      kubeletVersion: ""
      machineID: ""
      operatingSystem: ""
      osImage: ""
      systemUUID: ""
- apiVersion: v1
  kind: Node
  metadata:
    annotations:
      cloud.google.com/fault-description: 'gpu-memory reports RowRemapFailed on 0000:11:00.0:
        a faulty GPU memory row could not be remapped to a spare row'
      cluster-autoscaler.kubernetes.io/scale-down-disabled: "true"
      fettle.dev/cordoned: "true"
      fettle.dev/judged: '["310c058b-c02a-4d23-b011-60f2c0122767","3ccfb3ed-bef7-4009-8360-385be3e6ef9d","7780447b-b759-4282-a9d9-b49c3553550c"]'
      fettle.dev/maintenance: with-provider-2f172243
      fettle.dev/maintenance-records: '[{"key":"af301befe4fa7c4714855182","uid":"035dfdb5-2b9e-4a72-9cdd-5186a69f82e5","created":"2000-01-01T02:20:13Z","status":{"phase":"Working","nodeUID":"10c8cf4e-24ba-4cb6-828a-78dacf99fe92","bootID":"with-provider-boot-0","trigger":{"policy":"default","rule":"report","check":"gpu-memory","reason":"RowRemapFailed","message":"a
        faulty GPU memory row could not be remapped to a spare row","subjects":["0000:11:00.0"],"since":"2000-01-01T02:20:13Z"},"startTime":"2000-01-01T02:20:13Z","attempts":[{"step":0,"action":"provider","startTime":"2000-01-01T02:20:13Z","actionTime":"2000-01-01T02:20:13Z","bootIDBefore":"with-provider-boot-0"}],"admission":{"id":"035dfdb5-2b9e-4a72-9cdd-5186a69f82e5-1","drained":true,"notAfter":"2000-01-01T04:20:13Z","picked":"2000-01-01T02:20:13Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"False","host":{"failing":[{"check":"gpu-memory","status":"fatal","reason":"RowRemapFailed","condition":"fettle.dev/GPUReady","class":"Broken"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"False"},{"type":"fettle.dev/Healthy","status":"False"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}},"name":"with-provider-2f172243","object":"035dfdb5-2b9e-4a72-9cdd-5186a69f82e5"}]'
      fettle.dev/opt-out-annotations: '{"cluster-autoscaler.kubernetes.io/scale-down-disabled":{"set":"true"},"karpenter.sh/do-not-disrupt":{"set":"true"},"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        RowRemapFailed; gpu-memory reports RowRemapFailed; Maintenance with-provider-2f172243"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946693213,"cause":"fault","reason":"RowRemapFailed"}],"gpus":2}'
      fettle.dev/provider-request: '{"label":"cloud.google.com/fault-behavior","value":"XID","faultAnnotation":"cloud.google.com/fault-description","maintenance":"035dfdb5-2b9e-4a72-9cdd-5186a69f82e5","step":0,"time":"2000-01-01T02:20:13Z","bootID":"with-provider-boot-0","open":true}'
      fettle.dev/tainted-for: '{"gpu-hardware":[{"check":"gpu-memory","reason":"RowRemapFailed"}]}'
      fettle.dev/taints: '[{"key":"readiness.k8s.io/gpu-hardware","effect":"NoSchedule","rules":["7780447b-b759-4282-a9d9-b49c3553550c"]}]'
      karpenter.sh/do-not-disrupt: "true"
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: RowRemapFailed; gpu-memory
        reports RowRemapFailed; Maintenance with-provider-2f172243'
      readiness.k8s.io/bootstrap-completed-4aa8fc37-2f2d-4d1a-8dbb-2038320c8bd7: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 3
    labels:
      cloud.google.com/fault-behavior: XID
      kubernetes.io/os: linux
      nvidia.com/gpu-driver-upgrade.skip: "true"
      pool: gpus
    name: with-provider
    resourceVersion: "12319"
    uid: 10c8cf4e-24ba-4cb6-828a-78dacf99fe92
  spec:
    providerID: metal://with-provider
    taints:
    - effect: NoSchedule
      key: readiness.k8s.io/gpu-hardware
      value: pending
    unschedulable: true
  status:
    allocatable:
      nvidia.com/gpu: "2"
    capacity:
      nvidia.com/gpu: "2"
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T02:20:13Z"
      reason: RequestedByFettle
      status: "True"
      type: MaintenanceInProgress
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T02:20:13Z"
      reason: RequestedByFettle
      status: "True"
      type: Drained
    - lastHeartbeatTime: "2000-01-01T02:20:13Z"
      lastTransitionTime: "2000-01-01T02:20:13Z"
      message: a faulty GPU memory row could not be remapped to a spare row
      reason: RowRemapFailed
      status: "False"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T02:20:13Z"
      lastTransitionTime: "2000-01-01T02:20:13Z"
      message: a faulty GPU memory row could not be remapped to a spare row
      reason: RowRemapFailed
      status: "False"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T02:20:13Z"
      lastTransitionTime: "2000-01-01T02:20:13Z"
      message: a faulty GPU memory row could not be remapped to a spare row
      reason: RowRemapFailed
      status: "False"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T02:20:13Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T02:20:13Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T02:20:13Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T02:20:13Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: KubeletReady
      status: "True"
      type: Ready
    daemonEndpoints:
      kubeletEndpoint:
        Port: 0
    nodeInfo:
      architecture: ""
      bootID: with-provider-boot-0
      containerRuntimeVersion: ""
      kernelVersion: ""
      kubeProxyVersion: ""
      kubeletVersion: ""
      machineID: ""
      operatingSystem: ""
      osImage: ""
      systemUUID: ""
- apiVersion: v1
  kind: Node
  metadata:
    annotations:
      cluster-autoscaler.kubernetes.io/scale-down-disabled: "true"
      fettle.dev/cordoned: "true"
      fettle.dev/judged: '["310c058b-c02a-4d23-b011-60f2c0122767","3ccfb3ed-bef7-4009-8360-385be3e6ef9d","7780447b-b759-4282-a9d9-b49c3553550c"]'
      fettle.dev/maintenance: working
      fettle.dev/maintenance-records: '[{"key":"a9b7eac17ec84b9a4430b874","uid":"90d93a7b-5b87-455f-8d14-f773b0f05848","created":"2000-01-01T02:37:14Z","status":{"phase":"Working","nodeUID":"5f14b390-7db6-44f0-8d4e-89a3ebae8158","bootID":"working-boot-0","startTime":"2000-01-01T02:37:14Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T02:37:14Z","actionTime":"2000-01-01T02:37:14Z","bootIDBefore":"working-boot-0"}],"admission":{"id":"90d93a7b-5b87-455f-8d14-f773b0f05848-1","drained":true,"notAfter":"2000-01-01T04:37:14Z","picked":"2000-01-01T02:37:14Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"True","host":{"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"True"},{"type":"fettle.dev/Healthy","status":"True"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}},"name":"working","object":"90d93a7b-5b87-455f-8d14-f773b0f05848"}]'
      fettle.dev/opt-out-annotations: '{"cluster-autoscaler.kubernetes.io/scale-down-disabled":{"set":"true"},"karpenter.sh/do-not-disrupt":{"set":"true"},"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        test; Maintenance working"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946694234,"cause":"request","reason":"reboot"}],"gpus":2}'
      karpenter.sh/do-not-disrupt: "true"
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: test; Maintenance working'
      readiness.k8s.io/bootstrap-completed-4aa8fc37-2f2d-4d1a-8dbb-2038320c8bd7: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 2
    labels:
      kubernetes.io/os: linux
      nvidia.com/gpu-driver-upgrade.skip: "true"
      pool: gpus
    name: working
    resourceVersion: "14077"
    uid: 5f14b390-7db6-44f0-8d4e-89a3ebae8158
  spec:
    providerID: metal://working
    unschedulable: true
  status:
    allocatable:
      nvidia.com/gpu: "2"
    capacity:
      nvidia.com/gpu: "2"
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T02:37:14Z"
      reason: RequestedByFettle
      status: "True"
      type: MaintenanceInProgress
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T02:37:14Z"
      reason: RequestedByFettle
      status: "True"
      type: Drained
    - lastHeartbeatTime: "2000-01-01T02:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T02:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T02:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T02:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T02:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T02:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T02:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T02:37:14Z"
      lastTransitionTime: "2000-01-01T02:37:14Z"
      message: node is shutting down
      reason: KubeletNotReady
      status: "False"
      type: Ready
    daemonEndpoints:
      kubeletEndpoint:
        Port: 0
    nodeInfo:
      architecture: ""
      bootID: working-boot-0
      containerRuntimeVersion: ""
      kernelVersion: ""
      kubeProxyVersion: ""
      kubeletVersion: ""
      machineID: ""
      operatingSystem: ""
      osImage: ""
      systemUUID: ""
kind: List
