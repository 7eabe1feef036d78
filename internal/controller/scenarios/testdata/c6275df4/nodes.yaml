apiVersion: v1
items:
- apiVersion: v1
  kind: Node
  metadata:
    annotations:
      fettle.dev/cordoned: "true"
      fettle.dev/judged: '["2878ac83-dc81-4226-9e61-b426ee811f5d","421da861-b449-4c14-acd6-3835586b2685","4cd09a59-52d4-4553-bee9-345f2faa4379"]'
      fettle.dev/maintenance: awaits-job-d574cdc9
      fettle.dev/maintenance-records: '[{"key":"1cf22df240ed3ea1518e3591","uid":"e80d0983-712c-453a-882e-9af4a6a4dec6","created":"2000-01-01T03:09:00Z","status":{"phase":"Waiting","nodeUID":"9c0ccc06-9ae9-408e-9397-f8e00a399e83","bootID":"awaits-job-boot-0","trigger":{"policy":"default","rule":"gpu-row-remap","check":"gpu-memory","reason":"RowRemapPending","message":"a
        faulty GPU memory row will be remapped at the next reset","subjects":["0000:11:00.0"],"since":"2000-01-01T03:09:00Z","bootID":"awaits-job-boot-0"},"closeTime":"2000-01-01T03:09:00Z"},"name":"awaits-job-d574cdc9","object":"e80d0983-712c-453a-882e-9af4a6a4dec6"}]'
      fettle.dev/opt-out-annotations: '{"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        RowRemapPending; gpu-memory reports RowRemapPending; Maintenance awaits-job-d574cdc9"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946696140,"cause":"fault","reason":"RowRemapPending"}],"gpus":2}'
      fettle.dev/tainted-for: '{"hardware-service":[{"check":"gpu-memory","reason":"RowRemapPending"}]}'
      fettle.dev/taints: '[{"key":"readiness.k8s.io/hardware-service","effect":"NoSchedule","rules":["421da861-b449-4c14-acd6-3835586b2685"]}]'
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: RowRemapPending; gpu-memory
        reports RowRemapPending; Maintenance awaits-job-d574cdc9'
      readiness.k8s.io/bootstrap-completed-9878cba9-ed8b-4ba7-92b5-9d53881e110c: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 3
    labels:
      kubernetes.io/os: linux
      nvidia.com/gpu-driver-upgrade.skip: "true"
      pool: gpus
    name: awaits-job
    resourceVersion: "541"
    uid: 9c0ccc06-9ae9-408e-9397-f8e00a399e83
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
      lastTransitionTime: "2000-01-01T03:09:00Z"
      reason: RequestedByFettle
      status: "True"
      type: MaintenancePlanned
    - lastHeartbeatTime: "2000-01-01T03:09:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T03:09:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T03:09:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T03:09:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T03:09:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T03:09:00Z"
      lastTransitionTime: "2000-01-01T03:09:00Z"
      message: a faulty GPU memory row will be remapped at the next reset
      reason: RowRemapPending
      status: "False"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T03:09:00Z"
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
      fettle.dev/judged: '["2878ac83-dc81-4226-9e61-b426ee811f5d","421da861-b449-4c14-acd6-3835586b2685","4cd09a59-52d4-4553-bee9-345f2faa4379"]'
      fettle.dev/maintenance: failed-disk-787b7f7d
      fettle.dev/maintenance-records: '[{"key":"3c163bbd3e40f21410fab306","uid":"672a017a-c03e-4d07-a791-69c31a5de12e","created":"2000-01-01T03:04:00Z","status":{"phase":"Quarantined","reason":"NeedsTechnician","message":"node-storage
        reports DataDiskFailed; to return the node to service, run: kubectl fettle
        release failed-disk","nodeUID":"6780d9a6-8e11-4f7a-9f5c-a37edbcf9d59","bootID":"failed-disk-boot-0","trigger":{"policy":"default","rule":"service-disk","check":"node-storage","reason":"DataDiskFailed","message":"a
        disk under the kubelet''s directory or the images has vanished or fails writes;
        the fault lasts until the filesystem is mounted and writable again, or until
        a release","subjects":["0000:c1:00.0"],"since":"2000-01-01T02:59:00Z"},"startTime":"2000-01-01T03:04:00Z","endTime":"2000-01-01T03:04:00Z","admission":{"id":"672a017a-c03e-4d07-a791-69c31a5de12e","notAfter":"2000-01-01T05:04:00Z","picked":"2000-01-01T03:04:00Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"True","host":{"failing":[{"check":"node-storage","status":"fatal","reason":"DataDiskFailed","condition":"fettle.dev/StorageReady","class":"Broken"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"True"},{"type":"fettle.dev/Healthy","status":"False"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"False"},{"type":"Ready","status":"True"}]}},"name":"failed-disk-787b7f7d","object":"672a017a-c03e-4d07-a791-69c31a5de12e"}]'
      fettle.dev/opt-out-annotations: '{"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        DataDiskFailed; node-storage reports DataDiskFailed; Maintenance failed-disk-787b7f7d"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946695540,"cause":"fault","reason":"DataDiskFailed"}],"gpus":2}'
      fettle.dev/tainted-for: '{"hardware-service":[{"check":"node-storage","reason":"DataDiskFailed"}]}'
      fettle.dev/taints: '[{"key":"readiness.k8s.io/hardware-service","effect":"NoSchedule","rules":["421da861-b449-4c14-acd6-3835586b2685"]}]'
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: DataDiskFailed; node-storage
        reports DataDiskFailed; Maintenance failed-disk-787b7f7d'
      readiness.k8s.io/bootstrap-completed-9878cba9-ed8b-4ba7-92b5-9d53881e110c: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 3
    labels:
      kubernetes.io/os: linux
      nvidia.com/gpu-driver-upgrade.skip: "true"
      pool: gpus
    name: failed-disk
    resourceVersion: "509"
    uid: 6780d9a6-8e11-4f7a-9f5c-a37edbcf9d59
  spec:
    providerID: metal://failed-disk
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
      lastTransitionTime: "2000-01-01T03:04:00Z"
      message: 'Maintenance failed-disk-787b7f7d: node-storage reports DataDiskFailed;
        safe to switch off: no pods remain besides those of DaemonSets, the kubelet
        and Fettle; to return the node to service, run: kubectl fettle release failed-disk'
      reason: Quarantined
      status: "True"
      type: repair.fettle.dev/Quarantined
    - lastHeartbeatTime: "2000-01-01T02:59:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T02:59:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T02:59:00Z"
      lastTransitionTime: "2000-01-01T02:59:00Z"
      message: a disk under the kubelet's directory or the images has vanished or
        fails writes; the fault lasts until the filesystem is mounted and writable
        again, or until a release
      reason: DataDiskFailed
      status: "False"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T02:59:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T02:59:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T02:59:00Z"
      lastTransitionTime: "2000-01-01T02:59:00Z"
      message: a disk under the kubelet's directory or the images has vanished or
        fails writes; the fault lasts until the filesystem is mounted and writable
        again, or until a release
      reason: DataDiskFailed
      status: "False"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T02:59:00Z"
      lastTransitionTime: "2000-01-01T02:59:00Z"
      message: a disk under the kubelet's directory or the images has vanished or
        fails writes; the fault lasts until the filesystem is mounted and writable
        again, or until a release
      reason: DataDiskFailed
      status: "False"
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
      bootID: failed-disk-boot-0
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
      fettle.dev/judged: '["2878ac83-dc81-4226-9e61-b426ee811f5d","421da861-b449-4c14-acd6-3835586b2685","4cd09a59-52d4-4553-bee9-345f2faa4379"]'
      fettle.dev/maintenance: fatal-xid-074c5b0f
      fettle.dev/maintenance-records: '[{"key":"f554ca3e8d54325089cc28f0","uid":"fdc1dbab-27fd-494b-b100-190826ea9444","created":"2000-01-01T02:54:00Z","status":{"phase":"Quarantined","reason":"NeedsTechnician","message":"gpu-xid
        reports XidFatal; to return the node to service, run: kubectl fettle release
        fatal-xid","nodeUID":"3eb4ae64-4ff9-4b96-8ac6-c37c27af40b4","bootID":"fatal-xid-boot-0","trigger":{"policy":"default","rule":"gpu-broken","check":"gpu-xid","reason":"XidFatal","message":"the
        driver logged a GPU or NVSwitch error that a reset or reboot does not fix","subjects":["0000:11:00.0"],"codes":{"0000:11:00.0":["Xid54"]},"since":"2000-01-01T02:54:00Z"},"startTime":"2000-01-01T02:54:00Z","endTime":"2000-01-01T02:54:00Z","admission":{"id":"fdc1dbab-27fd-494b-b100-190826ea9444","notAfter":"2000-01-01T04:54:00Z","picked":"2000-01-01T02:54:00Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"False","host":{"failing":[{"check":"gpu-xid","status":"fatal","reason":"XidFatal","condition":"fettle.dev/GPUReady","class":"Broken"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"False"},{"type":"fettle.dev/Healthy","status":"False"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}},"name":"fatal-xid-074c5b0f","object":"fdc1dbab-27fd-494b-b100-190826ea9444"}]'
      fettle.dev/opt-out-annotations: '{"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        XidFatal; gpu-xid reports XidFatal; Maintenance fatal-xid-074c5b0f"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946695240,"cause":"fault","reason":"XidFatal"}],"gpus":2}'
      fettle.dev/tainted-for: '{"gpu-hardware":[{"check":"gpu-xid","reason":"XidFatal"}]}'
      fettle.dev/taints: '[{"key":"readiness.k8s.io/gpu-hardware","effect":"NoSchedule","rules":["2878ac83-dc81-4226-9e61-b426ee811f5d"]}]'
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: XidFatal; gpu-xid reports
        XidFatal; Maintenance fatal-xid-074c5b0f'
      readiness.k8s.io/bootstrap-completed-9878cba9-ed8b-4ba7-92b5-9d53881e110c: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 3
    labels:
      kubernetes.io/os: linux
      nvidia.com/gpu-driver-upgrade.skip: "true"
      pool: gpus
    name: fatal-xid
    resourceVersion: "474"
    uid: 3eb4ae64-4ff9-4b96-8ac6-c37c27af40b4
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
      lastTransitionTime: "2000-01-01T02:54:00Z"
      message: 'Maintenance fatal-xid-074c5b0f: gpu-xid reports XidFatal; safe to
        switch off: no pods remain besides those of DaemonSets, the kubelet and Fettle;
        to return the node to service, run: kubectl fettle release fatal-xid'
      reason: Quarantined
      status: "True"
      type: repair.fettle.dev/Quarantined
    - lastHeartbeatTime: "2000-01-01T02:59:00Z"
      lastTransitionTime: "2000-01-01T02:54:00Z"
      message: the driver logged a GPU or NVSwitch error that a reset or reboot does
        not fix
      reason: XidFatal
      status: "False"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T02:59:00Z"
      lastTransitionTime: "2000-01-01T02:54:00Z"
      message: the driver logged a GPU or NVSwitch error that a reset or reboot does
        not fix
      reason: XidFatal
      status: "False"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T02:59:00Z"
      lastTransitionTime: "2000-01-01T02:54:00Z"
      message: the driver logged a GPU or NVSwitch error that a reset or reboot does
        not fix
      reason: XidFatal
      status: "False"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T02:59:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T02:59:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T02:59:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T02:59:00Z"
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
      fettle.dev/judged: '["2878ac83-dc81-4226-9e61-b426ee811f5d","421da861-b449-4c14-acd6-3835586b2685","4cd09a59-52d4-4553-bee9-345f2faa4379"]'
      fettle.dev/maintenance-records: '[{"key":"d7a75786ecd746efba0bd04f","uid":"2325e157-6551-4f7a-ae49-1a6018208be3","created":"2000-01-01T02:05:00Z","status":{"phase":"Succeeded","reason":"Verified","message":"reboot
        worked and the node is no less healthy than before","nodeUID":"4b4a13d8-1350-46bb-ad26-4f84b276a968","bootID":"finished-boot-0","startTime":"2000-01-01T02:05:00Z","endTime":"2000-01-01T02:06:00Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T02:05:00Z","actionTime":"2000-01-01T02:05:00Z","verifyTime":"2000-01-01T02:06:00Z","endTime":"2000-01-01T02:06:00Z","result":"Succeeded","bootIDBefore":"finished-boot-0","bootIDAfter":"finished-boot-1"}],"admission":{"id":"2325e157-6551-4f7a-ae49-1a6018208be3-1","notAfter":"2000-01-01T04:05:00Z","picked":"2000-01-01T02:05:00Z","knownFaults":[{"check":"gpu-xid"},{"check":"gpu-xid","reason":"XidFatal"}]}},"name":"finished","object":"2325e157-6551-4f7a-ae49-1a6018208be3"}]'
      fettle.dev/outages: '{"entries":[{"from":946692240,"to":946692600,"cause":"fault","reason":"XidFatal"}],"gpus":2}'
      readiness.k8s.io/bootstrap-completed-9878cba9-ed8b-4ba7-92b5-9d53881e110c: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 5
    labels:
      kubernetes.io/os: linux
      pool: gpus
    name: finished
    resourceVersion: "250"
    uid: 4b4a13d8-1350-46bb-ad26-4f84b276a968
  spec:
    providerID: metal://finished
  status:
    allocatable:
      nvidia.com/gpu: "2"
    capacity:
      nvidia.com/gpu: "2"
    conditions:
    - lastHeartbeatTime: "2000-01-01T02:10:00Z"
      lastTransitionTime: "2000-01-01T02:10:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T02:10:00Z"
      lastTransitionTime: "2000-01-01T02:10:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T02:10:00Z"
      lastTransitionTime: "2000-01-01T02:10:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T02:10:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T02:10:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T02:10:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T02:10:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T02:05:48Z"
      lastTransitionTime: "2000-01-01T02:05:48Z"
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
      fettle.dev/health-before: '{"driver":{"unverified":[{"type":"fettle.dev/GPUHardwareHealthy","status":"True","host":{"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"True"},{"type":"fettle.dev/Healthy","status":"True"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}],"versions":"6f55ae55c4c6b0da"}}'
      fettle.dev/judged: '["2878ac83-dc81-4226-9e61-b426ee811f5d","421da861-b449-4c14-acd6-3835586b2685","4cd09a59-52d4-4553-bee9-345f2faa4379"]'
      fettle.dev/mirror: '{"driver":"da73957e75a0"}'
      fettle.dev/nodewright-seen: "true"
      fettle.dev/opt-out-annotations: '{"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        NodeWright driver"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946696440,"to":946696500,"cause":"rollout","reason":"WorkInProgress"},{"from":946696500,"cause":"rollout","reason":"WorkFailed","work":"driver
        2.0.0"}],"gpus":2}'
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: NodeWright driver'
      nodewright.nvidia.com/cordon_driver: "true"
      nodewright.nvidia.com/nodeState_driver: '{"driver|2.0.0":{"name":"driver","version":"2.0.0","image":"example.com/driver","stage":"post-interrupt","state":"erroring","restarts":1}}'
      nodewright.nvidia.com/status_driver: erroring
      nodewright.nvidia.com/version_driver: 0.6.0-dev.0.gunknown
      readiness.k8s.io/bootstrap-completed-9878cba9-ed8b-4ba7-92b5-9d53881e110c: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 2
    labels:
      kubernetes.io/os: linux
      nodewright.nvidia.com/status: erroring
      nodewright.nvidia.com/status_driver: erroring
      nvidia.com/gpu-driver-upgrade.skip: "true"
      pool: gpus
      rollout: driver
    name: harmed
    resourceVersion: "592"
    uid: 46e45c9b-7f2b-4c9a-8fa7-9d599bbd25e6
  spec:
    providerID: metal://harmed
    unschedulable: true
  status:
    allocatable:
      nvidia.com/gpu: "2"
    capacity:
      nvidia.com/gpu: "2"
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T03:15:00Z"
      reason: Incomplete
      status: "True"
      type: nodewright.nvidia.com/driver/NotReady
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T03:15:00Z"
      reason: Package(s) Erroring or Unknown
      status: "True"
      type: nodewright.nvidia.com/driver/Erroring
    - lastHeartbeatTime: "2000-01-01T03:15:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T03:15:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T03:15:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T03:15:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T03:15:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T03:15:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T03:15:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T03:14:48Z"
      lastTransitionTime: "2000-01-01T03:14:48Z"
      message: node is shutting down
      reason: KubeletReady
      status: "True"
      type: Ready
    daemonEndpoints:
      kubeletEndpoint:
        Port: 0
    nodeInfo:
      architecture: ""
      bootID: harmed-boot-1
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
      fettle.dev/judged: '["2878ac83-dc81-4226-9e61-b426ee811f5d","421da861-b449-4c14-acd6-3835586b2685","4cd09a59-52d4-4553-bee9-345f2faa4379"]'
      fettle.dev/maintenance: rebooting-533e2fc3
      fettle.dev/maintenance-records: '[{"key":"2245b4c2d92ddf96471c0b83","uid":"bac00a53-31ec-4728-a837-b4e258513852","created":"2000-01-01T03:26:00Z","status":{"phase":"Working","nodeUID":"e8b7927a-0eb8-4b6d-a309-80c3bcbf1780","bootID":"rebooting-boot-0","trigger":{"policy":"default","rule":"gpu-reboot","check":"gpu-devices","reason":"GPULost","message":"the
        driver has lost a GPU: it fell off the bus or is not responding","subjects":["0000:11:00.0"],"since":"2000-01-01T03:26:00Z"},"startTime":"2000-01-01T03:26:00Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T03:26:00Z","actionTime":"2000-01-01T03:26:00Z","bootIDBefore":"rebooting-boot-0"}],"admission":{"id":"bac00a53-31ec-4728-a837-b4e258513852-1","drained":true,"notAfter":"2000-01-01T05:26:00Z","picked":"2000-01-01T03:26:00Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"False","host":{"failing":[{"check":"gpu-devices","status":"fatal","reason":"GPULost","condition":"fettle.dev/GPUReady","class":"Broken"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"False"},{"type":"fettle.dev/Healthy","status":"False"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}},"name":"rebooting-533e2fc3","object":"bac00a53-31ec-4728-a837-b4e258513852"}]'
      fettle.dev/opt-out-annotations: '{"cluster-autoscaler.kubernetes.io/scale-down-disabled":{"set":"true"},"karpenter.sh/do-not-disrupt":{"set":"true"},"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        GPULost; gpu-devices reports GPULost; Maintenance rebooting-533e2fc3"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946697160,"cause":"fault","reason":"GPULost"}],"gpus":2}'
      fettle.dev/tainted-for: '{"gpu-hardware":[{"check":"gpu-devices","reason":"GPULost"}]}'
      fettle.dev/taints: '[{"key":"readiness.k8s.io/gpu-hardware","effect":"NoSchedule","rules":["2878ac83-dc81-4226-9e61-b426ee811f5d"]}]'
      karpenter.sh/do-not-disrupt: "true"
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: GPULost; gpu-devices reports
        GPULost; Maintenance rebooting-533e2fc3'
      readiness.k8s.io/bootstrap-completed-9878cba9-ed8b-4ba7-92b5-9d53881e110c: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 3
    labels:
      kubernetes.io/os: linux
      nvidia.com/gpu-driver-upgrade.skip: "true"
      pool: gpus
    name: rebooting
    resourceVersion: "699"
    uid: e8b7927a-0eb8-4b6d-a309-80c3bcbf1780
  spec:
    providerID: metal://rebooting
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
      lastTransitionTime: "2000-01-01T03:26:00Z"
      reason: RequestedByFettle
      status: "True"
      type: MaintenanceInProgress
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T03:26:00Z"
      reason: RequestedByFettle
      status: "True"
      type: Drained
    - lastHeartbeatTime: "2000-01-01T03:26:00Z"
      lastTransitionTime: "2000-01-01T03:26:00Z"
      message: 'the driver has lost a GPU: it fell off the bus or is not responding'
      reason: GPULost
      status: "False"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T03:26:00Z"
      lastTransitionTime: "2000-01-01T03:26:00Z"
      message: 'the driver has lost a GPU: it fell off the bus or is not responding'
      reason: GPULost
      status: "False"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T03:26:00Z"
      lastTransitionTime: "2000-01-01T03:26:00Z"
      message: 'the driver has lost a GPU: it fell off the bus or is not responding'
      reason: GPULost
      status: "False"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T03:26:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T03:26:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T03:26:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T03:26:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T03:26:00Z"
      lastTransitionTime: "2000-01-01T03:26:00Z"
      message: node is shutting down
      reason: KubeletNotReady
      status: "False"
      type: Ready
    daemonEndpoints:
      kubeletEndpoint:
        Port: 0
    nodeInfo:
      architecture: ""
      bootID: rebooting-boot-0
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
      fettle.dev/judged: '["2878ac83-dc81-4226-9e61-b426ee811f5d","421da861-b449-4c14-acd6-3835586b2685","4cd09a59-52d4-4553-bee9-345f2faa4379"]'
      fettle.dev/outages: '{"entries":[{"from":946693560,"to":946694280,"cause":"fault","reason":"XidFatal"}],"gpus":2}'
      readiness.k8s.io/bootstrap-completed-9878cba9-ed8b-4ba7-92b5-9d53881e110c: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 7
    labels:
      kubernetes.io/os: linux
      pool: gpus
    name: released
    resourceVersion: "396"
    uid: 751fc4ee-9e3b-410c-82d6-86572f540dc3
  spec:
    providerID: metal://released
  status:
    allocatable:
      nvidia.com/gpu: "2"
    capacity:
      nvidia.com/gpu: "2"
    conditions:
    - lastHeartbeatTime: "2000-01-01T02:36:00Z"
      lastTransitionTime: "2000-01-01T02:36:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T02:36:00Z"
      lastTransitionTime: "2000-01-01T02:36:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T02:36:00Z"
      lastTransitionTime: "2000-01-01T02:36:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T02:36:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T02:36:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T02:36:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T02:36:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T02:32:48Z"
      lastTransitionTime: "2000-01-01T02:32:48Z"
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
      fettle.dev/judged: '["2878ac83-dc81-4226-9e61-b426ee811f5d","421da861-b449-4c14-acd6-3835586b2685","4cd09a59-52d4-4553-bee9-345f2faa4379"]'
      fettle.dev/mirror: '{"tuning":"691062e18b2e"}'
      fettle.dev/nodewright-seen: "true"
      fettle.dev/outages: '{"entries":[{"from":946696800,"to":946696860,"cause":"rollout","reason":"WorkInProgress"}],"gpus":2}'
      nodewright.nvidia.com/bootstrappedAt: "2000-01-01T03:21:00Z"
      nodewright.nvidia.com/nodeState_tuning: '{"tuning|1.0.0":{"name":"tuning","version":"1.0.0","image":"example.com/tuning","stage":"post-interrupt","state":"complete"}}'
      nodewright.nvidia.com/status_tuning: complete
      nodewright.nvidia.com/version_tuning: 0.6.0-dev.0.gunknown
      readiness.k8s.io/bootstrap-completed-9878cba9-ed8b-4ba7-92b5-9d53881e110c: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 3
    labels:
      kubernetes.io/os: linux
      nodewright.nvidia.com/bootstrapped: "true"
      nodewright.nvidia.com/status: complete
      nodewright.nvidia.com/status_tuning: complete
      pool: gpus
      rollout: tuning
    name: rolled
    resourceVersion: "651"
    uid: 92e4eea6-22a9-40d0-879d-7d3ef36bf26a
  spec:
    providerID: metal://rolled
  status:
    allocatable:
      nvidia.com/gpu: "2"
    capacity:
      nvidia.com/gpu: "2"
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T03:21:00Z"
      reason: Complete
      status: "False"
      type: nodewright.nvidia.com/tuning/NotReady
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T03:21:00Z"
      reason: Not Erroring
      status: "False"
      type: nodewright.nvidia.com/tuning/Erroring
    - lastHeartbeatTime: "2000-01-01T03:21:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T03:21:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T03:21:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T03:21:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T03:21:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T03:21:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T03:21:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T03:20:48Z"
      lastTransitionTime: "2000-01-01T03:20:48Z"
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
      fettle.dev/judged: '["2878ac83-dc81-4226-9e61-b426ee811f5d","421da861-b449-4c14-acd6-3835586b2685","4cd09a59-52d4-4553-bee9-345f2faa4379"]'
      fettle.dev/mirror: '{"tuning":"ccd54917240c"}'
      fettle.dev/nodewright-seen: "true"
      fettle.dev/opt-out-annotations: '{"cluster-autoscaler.kubernetes.io/scale-down-disabled":{"set":"true"},"karpenter.sh/do-not-disrupt":{"set":"true"},"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        NodeWright tuning"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946696860,"cause":"rollout","reason":"WorkInProgress"}],"gpus":2}'
      karpenter.sh/do-not-disrupt: "true"
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: NodeWright tuning'
      nodewright.nvidia.com/cordon_tuning: "true"
      nodewright.nvidia.com/nodeState_tuning: '{}'
      nodewright.nvidia.com/status_tuning: in_progress
      nodewright.nvidia.com/version_tuning: 0.6.0-dev.0.gunknown
      readiness.k8s.io/bootstrap-completed-9878cba9-ed8b-4ba7-92b5-9d53881e110c: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 2
    labels:
      kubernetes.io/os: linux
      nodewright.nvidia.com/status: in_progress
      nodewright.nvidia.com/status_tuning: in_progress
      nvidia.com/gpu-driver-upgrade.skip: "true"
      pool: gpus
      rollout: tuning
    name: rolling
    resourceVersion: "660"
    uid: 1a4fcba0-2188-4431-b5e9-ee95f8f81843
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
      lastTransitionTime: "2000-01-01T03:21:01Z"
      reason: RequestedByFettle
      status: "True"
      type: MaintenanceInProgress
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T03:21:01Z"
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
      fettle.dev/judged: '["2878ac83-dc81-4226-9e61-b426ee811f5d","421da861-b449-4c14-acd6-3835586b2685","4cd09a59-52d4-4553-bee9-345f2faa4379"]'
      readiness.k8s.io/bootstrap-completed-9878cba9-ed8b-4ba7-92b5-9d53881e110c: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    labels:
      kubernetes.io/os: linux
      pool: gpus
    name: silenced
    resourceVersion: "116"
    uid: e5057289-3b81-4543-ba14-5d588e8f9ab5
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
      fettle.dev/judged: '["2878ac83-dc81-4226-9e61-b426ee811f5d","421da861-b449-4c14-acd6-3835586b2685","4cd09a59-52d4-4553-bee9-345f2faa4379"]'
      readiness.k8s.io/bootstrap-completed-9878cba9-ed8b-4ba7-92b5-9d53881e110c: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    labels:
      kubernetes.io/os: linux
      pool: gpus
      rollout: tuning
    name: untouched
    resourceVersion: "612"
    uid: 7cf4ae86-8356-44c9-ba60-35fb6005128f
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
kind: List
