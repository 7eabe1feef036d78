apiVersion: v1
items:
- apiVersion: v1
  kind: Node
  metadata:
    annotations:
      fettle.dev/cordoned: "true"
      fettle.dev/maintenance: failed-fan-3052ec41
      fettle.dev/maintenance-records: '[{"key":"c7d287f9be39335e7a105a81","uid":"c9eab04e-3bfd-4fd6-ae76-c9f8a9738602","created":"2000-01-01T00:21:21Z","status":{"phase":"Quarantined","reason":"Requested","message":"bmc
        reports FanFailed; to return the node to service, run: kubectl fettle release
        failed-fan","nodeUID":"77361568-9827-4a17-8777-e0cef13cdda7","bootID":"failed-fan-boot-0","trigger":{"policy":"default","rule":"service-part","check":"bmc","reason":"FanFailed","message":"a
        fan has failed or is critically slow","subjects":["Fan 3"],"since":"2000-01-01T00:16:21Z","bootID":"failed-fan-boot-0"},"startTime":"2000-01-01T00:21:21Z","endTime":"2000-01-01T00:21:21Z","admission":{"id":"c9eab04e-3bfd-4fd6-ae76-c9f8a9738602","notAfter":"2000-01-01T02:21:21Z","picked":"2000-01-01T00:21:21Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"True","host":{"failing":[{"check":"bmc","status":"degraded","reason":"FanFailed","condition":"fettle.dev/KernelReady"}]}},{"type":"fettle.dev/GPUReady","status":"True"},{"type":"fettle.dev/Healthy","status":"True"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}},"name":"failed-fan-3052ec41","object":"c9eab04e-3bfd-4fd6-ae76-c9f8a9738602"}]'
      fettle.dev/opt-out-annotations: '{"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        FanFailed; bmc reports FanFailed; Maintenance failed-fan-3052ec41"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946686081,"cause":"fault","reason":"FanFailed"}],"gpus":2}'
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: FanFailed; bmc reports
        FanFailed; Maintenance failed-fan-3052ec41'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 2
    labels:
      nvidia.com/gpu-driver-upgrade.skip: "true"
      pool: gpus
    name: failed-fan
    resourceVersion: "1395"
    uid: 77361568-9827-4a17-8777-e0cef13cdda7
  spec:
    providerID: metal://failed-fan
    unschedulable: true
  status:
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T00:21:21Z"
      message: 'Maintenance failed-fan-3052ec41: bmc reports FanFailed; safe to switch
        off: no pods remain besides those of DaemonSets, the kubelet and Fettle; to
        return the node to service, run: kubectl fettle release failed-fan'
      reason: Quarantined
      status: "True"
      type: repair.fettle.dev/Quarantined
    - lastHeartbeatTime: "2000-01-01T00:16:21Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T00:16:21Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T00:16:21Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T00:16:21Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T00:16:21Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T00:16:21Z"
      lastTransitionTime: "2000-01-01T00:16:21Z"
      message: a fan has failed or is critically slow
      reason: FanFailed
      status: "False"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T00:16:21Z"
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
      bootID: failed-fan-boot-0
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
      fettle.dev/maintenance: fatal-xid-87e57fcb
      fettle.dev/maintenance-records: '[{"key":"ef36847a1189a199cc8336b5","uid":"039a2c55-f309-4678-9baa-4deba3278138","created":"2000-01-01T00:16:21Z","status":{"phase":"Quarantined","reason":"Requested","message":"gpu-xid
        reports XidFatal; to return the node to service, run: kubectl fettle release
        fatal-xid","nodeUID":"d8f61cea-3c97-417d-9dce-5a39c088208b","bootID":"fatal-xid-boot-0","trigger":{"policy":"default","rule":"gpu-broken","check":"gpu-xid","reason":"XidFatal","message":"the
        driver logged a GPU or NVSwitch error that a reset or reboot does not fix","subjects":["0000:11:00.0"],"since":"2000-01-01T00:16:20Z"},"startTime":"2000-01-01T00:16:21Z","endTime":"2000-01-01T00:16:21Z","admission":{"id":"039a2c55-f309-4678-9baa-4deba3278138","notAfter":"2000-01-01T02:16:21Z","picked":"2000-01-01T00:16:21Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"False","host":{"failing":[{"check":"gpu-xid","status":"fatal","reason":"XidFatal","condition":"fettle.dev/GPUReady"}]}},{"type":"fettle.dev/GPUReady","status":"False"},{"type":"fettle.dev/Healthy","status":"False"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}},"name":"fatal-xid-87e57fcb","object":"039a2c55-f309-4678-9baa-4deba3278138"}]'
      fettle.dev/opt-out-annotations: '{"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        XidFatal; gpu-xid reports XidFatal; Maintenance fatal-xid-87e57fcb"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946685781,"cause":"fault","reason":"XidFatal"}],"gpus":2}'
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: XidFatal; gpu-xid reports
        XidFatal; Maintenance fatal-xid-87e57fcb'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 2
    labels:
      nvidia.com/gpu-driver-upgrade.skip: "true"
      pool: gpus
    name: fatal-xid
    resourceVersion: "1082"
    uid: d8f61cea-3c97-417d-9dce-5a39c088208b
  spec:
    providerID: metal://fatal-xid
    unschedulable: true
  status:
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T00:16:21Z"
      message: 'Maintenance fatal-xid-87e57fcb: gpu-xid reports XidFatal; safe to
        switch off: no pods remain besides those of DaemonSets, the kubelet and Fettle;
        to return the node to service, run: kubectl fettle release fatal-xid'
      reason: Quarantined
      status: "True"
      type: repair.fettle.dev/Quarantined
    - lastHeartbeatTime: "2000-01-01T00:16:20Z"
      lastTransitionTime: "2000-01-01T00:16:20Z"
      message: the driver logged a GPU or NVSwitch error that a reset or reboot does
        not fix
      reason: XidFatal
      status: "False"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T00:16:20Z"
      lastTransitionTime: "2000-01-01T00:16:20Z"
      message: the driver logged a GPU or NVSwitch error that a reset or reboot does
        not fix
      reason: XidFatal
      status: "False"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T00:16:20Z"
      lastTransitionTime: "2000-01-01T00:16:20Z"
      message: the driver logged a GPU or NVSwitch error that a reset or reboot does
        not fix
      reason: XidFatal
      status: "False"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T00:16:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T00:16:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T00:16:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T00:16:20Z"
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
      fettle.dev/maintenance-records: '[{"key":"5997140e60c0d0b31ca528f5","uid":"949fa683-07a4-476b-911a-5169234b0e84","created":"2000-01-01T00:28:34Z","status":{"phase":"Succeeded","reason":"Verified","message":"reboot
        worked and the node is no less healthy than before","nodeUID":"8bc02a86-b9f0-4329-b251-c4df87711f15","bootID":"finished-boot-0","startTime":"2000-01-01T00:28:34Z","endTime":"2000-01-01T00:29:04Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T00:28:34Z","actionTime":"2000-01-01T00:28:34Z","verifyTime":"2000-01-01T00:29:04Z","endTime":"2000-01-01T00:29:04Z","result":"Succeeded","bootIDBefore":"finished-boot-0","bootIDAfter":"finished-boot-1"}]},"name":"finished","object":"949fa683-07a4-476b-911a-5169234b0e84"}]'
      fettle.dev/outages: '{"entries":[{"from":946686514,"to":946686544,"cause":"request","reason":"reboot"}],"gpus":2}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 3
    labels:
      pool: gpus
    name: finished
    resourceVersion: "1824"
    uid: 8bc02a86-b9f0-4329-b251-c4df87711f15
  spec:
    providerID: metal://finished
  status:
    conditions:
    - lastHeartbeatTime: "2000-01-01T00:29:04Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T00:29:04Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T00:29:04Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T00:29:04Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T00:29:04Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T00:29:04Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T00:29:04Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T00:28:58Z"
      lastTransitionTime: "2000-01-01T00:28:58Z"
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
      fettle.dev/mirror: '{"tuning":"691062e18b2e"}'
      fettle.dev/nodewright-seen: "true"
      fettle.dev/outages: '{"entries":[{"from":946686546,"to":946686666,"cause":"rollout","reason":"WorkInProgress"}],"gpus":2}'
      nodewright.nvidia.com/bootstrappedAt: "2000-01-01T00:31:06Z"
      nodewright.nvidia.com/nodeState_tuning: '{"tuning|1.0.0":{"name":"tuning","version":"1.0.0","image":"example.com/tuning","stage":"post-interrupt","state":"complete"}}'
      nodewright.nvidia.com/status_tuning: complete
      nodewright.nvidia.com/version_tuning: 0.4.0-dev.0.gunknown
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 3
    labels:
      nodewright.nvidia.com/bootstrapped: "true"
      nodewright.nvidia.com/status: complete
      nodewright.nvidia.com/status_tuning: complete
      pool: gpus
      rollout: tuning
    name: harmed
    resourceVersion: "2069"
    uid: cee19dc5-d944-4d7f-91f2-1830d910a32c
  spec:
    providerID: metal://harmed
  status:
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T00:31:06Z"
      reason: Complete
      status: "False"
      type: nodewright.nvidia.com/tuning/NotReady
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T00:31:06Z"
      reason: Not Erroring
      status: "False"
      type: nodewright.nvidia.com/tuning/Erroring
    - lastHeartbeatTime: "2000-01-01T00:32:18Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T00:32:18Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T00:32:18Z"
      lastTransitionTime: "2000-01-01T00:32:18Z"
      message: broken
      reason: Simulated
      status: "False"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T00:32:18Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T00:32:18Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T00:32:18Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T00:32:18Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T00:30:30Z"
      lastTransitionTime: "2000-01-01T00:30:30Z"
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
      fettle.dev/cordoned: "true"
      fettle.dev/maintenance: lost-gpu-4e0da246
      fettle.dev/maintenance-records: '[{"key":"f7fafaf5b7a68aa688887c6e","uid":"e6ee8280-268a-4d8e-80fe-4beaf5adbf33","created":"2000-01-01T00:00:02Z","status":{"phase":"Quarantined","reason":"StepsFailed","message":"reboot:
        the fault is still there: gpu-devices reports GPULost; to return the node
        to service, run: kubectl fettle release lost-gpu","nodeUID":"d904ea09-1c2c-4640-a0fd-3abae96cdde7","bootID":"lost-gpu-boot-0","trigger":{"policy":"default","rule":"gpu-reboot","check":"gpu-devices","reason":"GPULost","message":"the
        driver has lost a GPU: it fell off the bus or is not responding","subjects":["0000:11:00.0"],"since":"2000-01-01T00:00:00Z"},"startTime":"2000-01-01T00:00:03Z","endTime":"2000-01-01T00:15:33Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T00:00:03Z","actionTime":"2000-01-01T00:00:03Z","verifyTime":"2000-01-01T00:00:33Z","endTime":"2000-01-01T00:15:33Z","result":"NotVerified","message":"the
        fault is still there: gpu-devices reports GPULost","bootIDBefore":"lost-gpu-boot-0","bootIDAfter":"lost-gpu-boot-1"}],"admission":{"id":"e6ee8280-268a-4d8e-80fe-4beaf5adbf33-1","notAfter":"2000-01-01T02:00:03Z","picked":"2000-01-01T00:00:03Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"False","host":{"failing":[{"check":"gpu-devices","status":"fatal","reason":"GPULost","condition":"fettle.dev/GPUReady"}]}},{"type":"fettle.dev/GPUReady","status":"False"},{"type":"fettle.dev/Healthy","status":"False"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}},"name":"lost-gpu-4e0da246","object":"e6ee8280-268a-4d8e-80fe-4beaf5adbf33"}]'
      fettle.dev/opt-out-annotations: '{"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        GPULost; gpu-devices reports GPULost; Maintenance lost-gpu-4e0da246"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946684803,"cause":"fault","reason":"GPULost"}],"gpus":2}'
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: GPULost; gpu-devices reports
        GPULost; Maintenance lost-gpu-4e0da246'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 2
    labels:
      nvidia.com/gpu-driver-upgrade.skip: "true"
      pool: gpus
    name: lost-gpu
    resourceVersion: "1021"
    uid: d904ea09-1c2c-4640-a0fd-3abae96cdde7
  spec:
    providerID: metal://lost-gpu
    unschedulable: true
  status:
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T00:15:33Z"
      message: 'Maintenance lost-gpu-4e0da246: reboot: the fault is still there: gpu-devices
        reports GPULost; safe to switch off: no pods remain besides those of DaemonSets,
        the kubelet and Fettle; to return the node to service, run: kubectl fettle
        release lost-gpu'
      reason: Quarantined
      status: "True"
      type: repair.fettle.dev/Quarantined
    - lastHeartbeatTime: "2000-01-01T00:00:33Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      message: 'the driver has lost a GPU: it fell off the bus or is not responding'
      reason: GPULost
      status: "False"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T00:00:33Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      message: 'the driver has lost a GPU: it fell off the bus or is not responding'
      reason: GPULost
      status: "False"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T00:00:33Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      message: 'the driver has lost a GPU: it fell off the bus or is not responding'
      reason: GPULost
      status: "False"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T00:00:33Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T00:00:33Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T00:00:33Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T00:00:33Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T00:00:27Z"
      lastTransitionTime: "2000-01-01T00:00:27Z"
      message: node is shutting down
      reason: KubeletReady
      status: "True"
      type: Ready
    daemonEndpoints:
      kubeletEndpoint:
        Port: 0
    nodeInfo:
      architecture: ""
      bootID: lost-gpu-boot-1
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
      fettle.dev/health-before: '{"tuning":{"backup":[{"type":"fettle.dev/GPUHardwareHealthy","status":"True","host":{}},{"type":"fettle.dev/GPUReady","status":"True"},{"type":"fettle.dev/Healthy","status":"True"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}],"versions":"008a5146d5511fc4"}}'
      fettle.dev/mirror: '{"tuning":"ccd54917240c"}'
      fettle.dev/nodewright-seen: "true"
      fettle.dev/opt-out-annotations: '{"cluster-autoscaler.kubernetes.io/scale-down-disabled":{"set":"true"},"karpenter.sh/do-not-disrupt":{"set":"true"},"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        NodeWright tuning"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946686666,"cause":"rollout","reason":"WorkInProgress"}],"gpus":2}'
      karpenter.sh/do-not-disrupt: "true"
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: NodeWright tuning'
      nodewright.nvidia.com/cordon_tuning: "true"
      nodewright.nvidia.com/nodeState_tuning: '{}'
      nodewright.nvidia.com/status_tuning: in_progress
      nodewright.nvidia.com/version_tuning: 0.4.0-dev.0.gunknown
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 2
    labels:
      nodewright.nvidia.com/status: in_progress
      nodewright.nvidia.com/status_tuning: in_progress
      nvidia.com/gpu-driver-upgrade.skip: "true"
      pool: gpus
      rollout: tuning
    name: rolling
    resourceVersion: "1995"
    uid: 3c36cce0-3f2d-4f71-acd1-8169b8bcc632
  spec:
    providerID: metal://rolling
    unschedulable: true
  status:
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T00:31:06Z"
      reason: RequestedByFettle
      status: "True"
      type: MaintenanceInProgress
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T00:31:06Z"
      reason: RequestedByFettle
      status: "True"
      type: DrainInProgress
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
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
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    labels:
      pool: gpus
      rollout: tuning
    name: untouched
    resourceVersion: "1834"
    uid: 0cc5be56-71a9-4132-881a-27a0e76228d1
  spec:
    providerID: metal://untouched
  status:
    conditions:
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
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
      cluster-autoscaler.kubernetes.io/scale-down-disabled: "true"
      fettle.dev/cordoned: "true"
      fettle.dev/maintenance: working
      fettle.dev/maintenance-records: '[{"key":"a9b7eac17ec84b9a4430b874","uid":"2da21fad-a8cb-4a5f-8de4-0bf6dd0b2ae2","created":"2000-01-01T00:34:18Z","status":{"phase":"Working","nodeUID":"fec766ee-5549-4c84-8a1d-4ba2dc1de528","bootID":"working-boot-0","startTime":"2000-01-01T00:34:18Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T00:34:18Z","actionTime":"2000-01-01T00:34:18Z","bootIDBefore":"working-boot-0"}],"admission":{"id":"2da21fad-a8cb-4a5f-8de4-0bf6dd0b2ae2-1","drained":true,"notAfter":"2000-01-01T02:34:18Z","picked":"2000-01-01T00:34:18Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"True","host":{}},{"type":"fettle.dev/GPUReady","status":"True"},{"type":"fettle.dev/Healthy","status":"True"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}},"name":"working","object":"2da21fad-a8cb-4a5f-8de4-0bf6dd0b2ae2"}]'
      fettle.dev/opt-out-annotations: '{"cluster-autoscaler.kubernetes.io/scale-down-disabled":{"set":"true"},"karpenter.sh/do-not-disrupt":{"set":"true"},"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        test; Maintenance working"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946686858,"cause":"request","reason":"reboot"}],"gpus":2}'
      karpenter.sh/do-not-disrupt: "true"
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: test; Maintenance working'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 2
    labels:
      nvidia.com/gpu-driver-upgrade.skip: "true"
      pool: gpus
    name: working
    resourceVersion: "2203"
    uid: fec766ee-5549-4c84-8a1d-4ba2dc1de528
  spec:
    providerID: metal://working
    unschedulable: true
  status:
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T00:34:18Z"
      reason: RequestedByFettle
      status: "True"
      type: MaintenanceInProgress
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T00:34:18Z"
      reason: RequestedByFettle
      status: "True"
      type: Drained
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T00:34:18Z"
      lastTransitionTime: "2000-01-01T00:34:18Z"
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
