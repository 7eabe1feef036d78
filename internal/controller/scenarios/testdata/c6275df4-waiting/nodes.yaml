apiVersion: v1
items:
- apiVersion: v1
  kind: Node
  metadata:
    annotations:
      fettle.dev/cordoned: "true"
      fettle.dev/judged: '["4a65d884-630a-4fdc-838c-0a0dcc3e5e53","7a32384f-478d-4892-a44a-9cea92ac8636","ecc0db2e-eb1a-4161-981c-3e20237710ca"]'
      fettle.dev/maintenance: fan-busy-49853f0b
      fettle.dev/maintenance-records: '[{"key":"f936d38f6e2be42a0fbba75d","uid":"f6107bc3-7eed-42bb-b363-4dd23710b095","created":"2000-01-01T02:20:00Z","status":{"phase":"Quarantined","reason":"NeedsTechnician","message":"bmc
        reports FanFailed; to return the node to service, run: kubectl fettle release
        fan-busy","nodeUID":"3daa2664-4d46-4ec2-9bf0-97d44df6aed7","bootID":"fan-busy-boot-0","trigger":{"policy":"default","rule":"service-part","check":"bmc","reason":"FanFailed","message":"a
        fan has failed or is critically slow","subjects":["Fan 3"],"since":"2000-01-01T02:15:00Z","bootID":"fan-busy-boot-0"},"startTime":"2000-01-01T02:20:00Z","endTime":"2000-01-01T02:20:00Z","admission":{"id":"f6107bc3-7eed-42bb-b363-4dd23710b095","notAfter":"2000-01-01T04:20:00Z","picked":"2000-01-01T02:20:00Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"True","host":{"failing":[{"check":"bmc","status":"degraded","reason":"FanFailed","condition":"fettle.dev/KernelReady","class":"NeedsService"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"True"},{"type":"fettle.dev/Healthy","status":"True"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}},"name":"fan-busy-49853f0b","object":"f6107bc3-7eed-42bb-b363-4dd23710b095"}]'
      fettle.dev/opt-out-annotations: '{"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        FanFailed; bmc reports FanFailed; Maintenance fan-busy-49853f0b"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946692900,"cause":"fault","reason":"FanFailed"}],"gpus":2}'
      fettle.dev/tainted-for: '{"hardware-service":[{"check":"bmc","reason":"FanFailed"}]}'
      fettle.dev/taints: '[{"key":"readiness.k8s.io/hardware-service","effect":"NoSchedule","rules":["7a32384f-478d-4892-a44a-9cea92ac8636"]}]'
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: FanFailed; bmc reports
        FanFailed; Maintenance fan-busy-49853f0b'
      readiness.k8s.io/bootstrap-completed-e91d2771-e9f6-49c9-b99c-00067eaf81ce: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 3
    labels:
      kubernetes.io/os: linux
      nvidia.com/gpu-driver-upgrade.skip: "true"
      pool: gpus
    name: fan-busy
    resourceVersion: "278"
    uid: 3daa2664-4d46-4ec2-9bf0-97d44df6aed7
  spec:
    providerID: metal://fan-busy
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
      lastTransitionTime: "2000-01-01T02:20:00Z"
      message: 'Maintenance fan-busy-49853f0b: bmc reports FanFailed; not safe to
        switch off: NonInterruptPodsRunning: default/job-2 (protected by podNonInterruptLabels
        or protectedPods: waiting for it to finish); to return the node to service,
        run: kubectl fettle release fan-busy'
      reason: Quarantined
      status: "True"
      type: repair.fettle.dev/Quarantined
    - lastHeartbeatTime: "2000-01-01T02:15:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T02:15:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T02:15:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T02:15:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T02:15:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T02:15:00Z"
      lastTransitionTime: "2000-01-01T02:15:00Z"
      message: a fan has failed or is critically slow
      reason: FanFailed
      status: "False"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T02:15:00Z"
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
      bootID: fan-busy-boot-0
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
      fettle.dev/judged: '["4a65d884-630a-4fdc-838c-0a0dcc3e5e53","7a32384f-478d-4892-a44a-9cea92ac8636","ecc0db2e-eb1a-4161-981c-3e20237710ca"]'
      fettle.dev/maintenance: fan-drained-a99884a3
      fettle.dev/maintenance-records: '[{"key":"39fa8f8660bad8db980bb0bc","uid":"8fa30959-10d3-4f8a-affa-1c98d4d568c9","created":"2000-01-01T02:31:00Z","status":{"phase":"Quarantined","reason":"NeedsTechnician","message":"bmc
        reports FanFailed; to return the node to service, run: kubectl fettle release
        fan-drained","nodeUID":"f7490f58-1bb8-4c07-bc86-d55110171df1","bootID":"fan-drained-boot-0","trigger":{"policy":"default","rule":"service-part","check":"bmc","reason":"FanFailed","message":"a
        fan has failed or is critically slow","subjects":["Fan 3"],"since":"2000-01-01T02:26:00Z","bootID":"fan-drained-boot-0"},"startTime":"2000-01-01T02:31:00Z","endTime":"2000-01-01T02:31:00Z","admission":{"id":"8fa30959-10d3-4f8a-affa-1c98d4d568c9","notAfter":"2000-01-01T04:31:00Z","picked":"2000-01-01T02:31:00Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"True","host":{"failing":[{"check":"bmc","status":"degraded","reason":"FanFailed","condition":"fettle.dev/KernelReady","class":"NeedsService"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"True"},{"type":"fettle.dev/Healthy","status":"True"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}},"name":"fan-drained-a99884a3","object":"8fa30959-10d3-4f8a-affa-1c98d4d568c9"}]'
      fettle.dev/opt-out-annotations: '{"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        FanFailed; bmc reports FanFailed; Maintenance fan-drained-a99884a3"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946693560,"cause":"fault","reason":"FanFailed"}],"gpus":2}'
      fettle.dev/tainted-for: '{"hardware-service":[{"check":"bmc","reason":"FanFailed"}]}'
      fettle.dev/taints: '[{"key":"readiness.k8s.io/hardware-service","effect":"NoSchedule","rules":["7a32384f-478d-4892-a44a-9cea92ac8636"]}]'
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: FanFailed; bmc reports
        FanFailed; Maintenance fan-drained-a99884a3'
      readiness.k8s.io/bootstrap-completed-e91d2771-e9f6-49c9-b99c-00067eaf81ce: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 3
    labels:
      kubernetes.io/os: linux
      nvidia.com/gpu-driver-upgrade.skip: "true"
      pool: gpus
    name: fan-drained
    resourceVersion: "328"
    uid: f7490f58-1bb8-4c07-bc86-d55110171df1
  spec:
    providerID: metal://fan-drained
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
      lastTransitionTime: "2000-01-01T02:31:00Z"
      message: 'Maintenance fan-drained-a99884a3: bmc reports FanFailed; safe to switch
        off: no pods remain besides those of DaemonSets, the kubelet and Fettle; to
        return the node to service, run: kubectl fettle release fan-drained'
      reason: Quarantined
      status: "True"
      type: repair.fettle.dev/Quarantined
    - lastHeartbeatTime: "2000-01-01T02:26:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T02:26:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T02:26:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T02:26:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T02:26:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T02:26:00Z"
      lastTransitionTime: "2000-01-01T02:26:00Z"
      message: a fan has failed or is critically slow
      reason: FanFailed
      status: "False"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T02:26:00Z"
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
      bootID: fan-drained-boot-0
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
      fettle.dev/judged: '["4a65d884-630a-4fdc-838c-0a0dcc3e5e53","7a32384f-478d-4892-a44a-9cea92ac8636","ecc0db2e-eb1a-4161-981c-3e20237710ca"]'
      fettle.dev/maintenance: harmed-1-d0f9f41d
      fettle.dev/maintenance-records: '[{"key":"33b324aaf5ee72b3f2617d98","uid":"2138f9da-afa6-424b-9b1b-e6005043cdfc","created":"2000-01-01T03:46:00Z","status":{"phase":"Quarantined","reason":"NeedsTechnician","message":"gpu-xid
        reports XidFatal; to return the node to service, run: kubectl fettle release
        harmed-1","nodeUID":"b33184e7-ee1c-407b-aecc-3f2f9349fe67","bootID":"harmed-1-boot-1","trigger":{"policy":"default","rule":"gpu-broken","check":"gpu-xid","reason":"XidFatal","message":"the
        driver logged a GPU or NVSwitch error that a reset or reboot does not fix","subjects":["0000:11:00.0"],"since":"2000-01-01T03:46:00Z"},"startTime":"2000-01-01T03:46:00Z","endTime":"2000-01-01T03:46:00Z","admission":{"id":"2138f9da-afa6-424b-9b1b-e6005043cdfc","notAfter":"2000-01-01T05:46:00Z","picked":"2000-01-01T03:46:00Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"False","host":{"failing":[{"check":"gpu-xid","status":"fatal","reason":"XidFatal","condition":"fettle.dev/GPUReady","class":"Broken"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"False"},{"type":"fettle.dev/Healthy","status":"False"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}},"name":"harmed-1-d0f9f41d","object":"2138f9da-afa6-424b-9b1b-e6005043cdfc"}]'
      fettle.dev/mirror: '{"driver":"385292682458"}'
      fettle.dev/nodewright-seen: "true"
      fettle.dev/opt-out-annotations: '{"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        XidFatal; gpu-xid reports XidFatal; Maintenance harmed-1-d0f9f41d"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946697160,"to":946697460,"cause":"rollout","reason":"WorkInProgress"},{"from":946698360,"cause":"fault","reason":"XidFatal"}],"gpus":2}'
      fettle.dev/tainted-for: '{"gpu-hardware":[{"check":"gpu-xid","reason":"XidFatal"}]}'
      fettle.dev/taints: '[{"key":"readiness.k8s.io/gpu-hardware","effect":"NoSchedule","rules":["ecc0db2e-eb1a-4161-981c-3e20237710ca"]}]'
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: XidFatal; gpu-xid reports
        XidFatal; Maintenance harmed-1-d0f9f41d'
      nodewright.nvidia.com/bootstrappedAt: "2000-01-01T03:31:00Z"
      nodewright.nvidia.com/nodeState_driver: '{"driver|2.0.0":{"name":"driver","version":"2.0.0","image":"example.com/driver","stage":"post-interrupt","state":"complete"}}'
      nodewright.nvidia.com/status_driver: complete
      nodewright.nvidia.com/version_driver: 0.6.0-dev.0.gunknown
      readiness.k8s.io/bootstrap-completed-e91d2771-e9f6-49c9-b99c-00067eaf81ce: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 5
    labels:
      kubernetes.io/os: linux
      nodewright.nvidia.com/bootstrapped: "true"
      nodewright.nvidia.com/status: complete
      nodewright.nvidia.com/status_driver: complete
      nvidia.com/gpu-driver-upgrade.skip: "true"
      pool: gpus
      rollout: driver
    name: harmed-1
    resourceVersion: "564"
    uid: b33184e7-ee1c-407b-aecc-3f2f9349fe67
  spec:
    providerID: metal://harmed-1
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
      lastTransitionTime: "2000-01-01T03:46:00Z"
      message: 'Maintenance harmed-1-d0f9f41d: gpu-xid reports XidFatal; safe to switch
        off: no pods remain besides those of DaemonSets, the kubelet and Fettle; to
        return the node to service, run: kubectl fettle release harmed-1'
      reason: Quarantined
      status: "True"
      type: repair.fettle.dev/Quarantined
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T03:31:00Z"
      reason: Complete
      status: "False"
      type: nodewright.nvidia.com/driver/NotReady
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T03:31:00Z"
      reason: Not Erroring
      status: "False"
      type: nodewright.nvidia.com/driver/Erroring
    - lastHeartbeatTime: "2000-01-01T03:46:00Z"
      lastTransitionTime: "2000-01-01T03:46:00Z"
      message: the driver logged a GPU or NVSwitch error that a reset or reboot does
        not fix
      reason: XidFatal
      status: "False"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T03:46:00Z"
      lastTransitionTime: "2000-01-01T03:46:00Z"
      message: the driver logged a GPU or NVSwitch error that a reset or reboot does
        not fix
      reason: XidFatal
      status: "False"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T03:46:00Z"
      lastTransitionTime: "2000-01-01T03:46:00Z"
      message: the driver logged a GPU or NVSwitch error that a reset or reboot does
        not fix
      reason: XidFatal
      status: "False"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T03:46:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T03:46:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T03:46:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T03:46:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T03:30:00Z"
      lastTransitionTime: "2000-01-01T03:30:00Z"
      message: node is shutting down
      reason: KubeletReady
      status: "True"
      type: Ready
    daemonEndpoints:
      kubeletEndpoint:
        Port: 0
    nodeInfo:
      architecture: ""
      bootID: harmed-1-boot-1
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
      fettle.dev/judged: '["4a65d884-630a-4fdc-838c-0a0dcc3e5e53","7a32384f-478d-4892-a44a-9cea92ac8636","ecc0db2e-eb1a-4161-981c-3e20237710ca"]'
      fettle.dev/maintenance: harmed-2-b3e1d2c5
      fettle.dev/maintenance-records: '[{"key":"06d9175496f38f74ddb26799","uid":"44769341-c6a5-4f8e-bf61-6775b299226e","created":"2000-01-01T03:46:00Z","status":{"phase":"Quarantined","reason":"NeedsTechnician","message":"gpu-memory
        reports RowRemapFailed; to return the node to service, run: kubectl fettle
        release harmed-2","nodeUID":"e9bc6581-e077-428e-9b4e-07d732f8b5b9","bootID":"harmed-2-boot-1","trigger":{"policy":"default","rule":"gpu-broken","check":"gpu-memory","reason":"RowRemapFailed","message":"a
        faulty GPU memory row could not be remapped to a spare row","subjects":["0000:11:00.0"],"since":"2000-01-01T03:46:00Z"},"startTime":"2000-01-01T03:46:00Z","endTime":"2000-01-01T03:46:00Z","admission":{"id":"44769341-c6a5-4f8e-bf61-6775b299226e","notAfter":"2000-01-01T05:46:00Z","picked":"2000-01-01T03:46:00Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"False","host":{"failing":[{"check":"gpu-memory","status":"fatal","reason":"RowRemapFailed","condition":"fettle.dev/GPUReady","class":"Broken"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"False"},{"type":"fettle.dev/Healthy","status":"False"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}},"name":"harmed-2-b3e1d2c5","object":"44769341-c6a5-4f8e-bf61-6775b299226e"}]'
      fettle.dev/mirror: '{"driver":"385292682458"}'
      fettle.dev/nodewright-seen: "true"
      fettle.dev/opt-out-annotations: '{"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        RowRemapFailed; gpu-memory reports RowRemapFailed; Maintenance harmed-2-b3e1d2c5"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946697461,"to":946697761,"cause":"rollout","reason":"WorkInProgress"},{"from":946698360,"cause":"fault","reason":"RowRemapFailed"}],"gpus":2}'
      fettle.dev/tainted-for: '{"gpu-hardware":[{"check":"gpu-memory","reason":"RowRemapFailed"}]}'
      fettle.dev/taints: '[{"key":"readiness.k8s.io/gpu-hardware","effect":"NoSchedule","rules":["ecc0db2e-eb1a-4161-981c-3e20237710ca"]}]'
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: RowRemapFailed; gpu-memory
        reports RowRemapFailed; Maintenance harmed-2-b3e1d2c5'
      nodewright.nvidia.com/bootstrappedAt: "2000-01-01T03:36:01Z"
      nodewright.nvidia.com/nodeState_driver: '{"driver|2.0.0":{"name":"driver","version":"2.0.0","image":"example.com/driver","stage":"post-interrupt","state":"complete"}}'
      nodewright.nvidia.com/status_driver: complete
      nodewright.nvidia.com/version_driver: 0.6.0-dev.0.gunknown
      readiness.k8s.io/bootstrap-completed-e91d2771-e9f6-49c9-b99c-00067eaf81ce: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 5
    labels:
      kubernetes.io/os: linux
      nodewright.nvidia.com/bootstrapped: "true"
      nodewright.nvidia.com/status: complete
      nodewright.nvidia.com/status_driver: complete
      nvidia.com/gpu-driver-upgrade.skip: "true"
      pool: gpus
      rollout: driver
    name: harmed-2
    resourceVersion: "574"
    uid: e9bc6581-e077-428e-9b4e-07d732f8b5b9
  spec:
    providerID: metal://harmed-2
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
      lastTransitionTime: "2000-01-01T03:46:00Z"
      message: 'Maintenance harmed-2-b3e1d2c5: gpu-memory reports RowRemapFailed;
        safe to switch off: no pods remain besides those of DaemonSets, the kubelet
        and Fettle; to return the node to service, run: kubectl fettle release harmed-2'
      reason: Quarantined
      status: "True"
      type: repair.fettle.dev/Quarantined
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T03:36:01Z"
      reason: Complete
      status: "False"
      type: nodewright.nvidia.com/driver/NotReady
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T03:36:01Z"
      reason: Not Erroring
      status: "False"
      type: nodewright.nvidia.com/driver/Erroring
    - lastHeartbeatTime: "2000-01-01T03:46:00Z"
      lastTransitionTime: "2000-01-01T03:46:00Z"
      message: a faulty GPU memory row could not be remapped to a spare row
      reason: RowRemapFailed
      status: "False"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T03:46:00Z"
      lastTransitionTime: "2000-01-01T03:46:00Z"
      message: a faulty GPU memory row could not be remapped to a spare row
      reason: RowRemapFailed
      status: "False"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T03:46:00Z"
      lastTransitionTime: "2000-01-01T03:46:00Z"
      message: a faulty GPU memory row could not be remapped to a spare row
      reason: RowRemapFailed
      status: "False"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T03:46:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T03:46:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T03:46:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T03:46:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T03:35:01Z"
      lastTransitionTime: "2000-01-01T03:35:01Z"
      message: node is shutting down
      reason: KubeletReady
      status: "True"
      type: Ready
    daemonEndpoints:
      kubeletEndpoint:
        Port: 0
    nodeInfo:
      architecture: ""
      bootID: harmed-2-boot-1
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
      fettle.dev/judged: '["4a65d884-630a-4fdc-838c-0a0dcc3e5e53","7a32384f-478d-4892-a44a-9cea92ac8636","ecc0db2e-eb1a-4161-981c-3e20237710ca"]'
      fettle.dev/maintenance: harmed-3-8ff5e26d
      fettle.dev/maintenance-records: '[{"key":"6e42aedd98cfb05f5a2798c2","uid":"89482763-1009-4b8e-91e9-d834b6c31ee5","created":"2000-01-01T03:46:00Z","status":{"phase":"Quarantined","reason":"NeedsTechnician","message":"nvme-health
        reports NVMeCriticalWarning; to return the node to service, run: kubectl fettle
        release harmed-3","nodeUID":"8cfc28fb-b96f-456b-9738-d8d44ba42323","bootID":"harmed-3-boot-1","trigger":{"policy":"default","rule":"service-part","check":"nvme-health","reason":"NVMeCriticalWarning","message":"an
        NVMe disk reports that it is at risk of losing data, or has become read-only","subjects":["nvme0"],"since":"2000-01-01T03:46:00Z","bootID":"harmed-3-boot-1"},"startTime":"2000-01-01T03:46:00Z","endTime":"2000-01-01T03:46:00Z","admission":{"id":"89482763-1009-4b8e-91e9-d834b6c31ee5","notAfter":"2000-01-01T05:46:00Z","picked":"2000-01-01T03:46:00Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"True","host":{"failing":[{"check":"nvme-health","status":"fatal","reason":"NVMeCriticalWarning","condition":"fettle.dev/StorageReady","class":"NeedsService"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"True"},{"type":"fettle.dev/Healthy","status":"False"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"False"},{"type":"Ready","status":"True"}]}},"name":"harmed-3-8ff5e26d","object":"89482763-1009-4b8e-91e9-d834b6c31ee5"}]'
      fettle.dev/mirror: '{"driver":"385292682458"}'
      fettle.dev/nodewright-seen: "true"
      fettle.dev/opt-out-annotations: '{"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        NVMeCriticalWarning; nvme-health reports NVMeCriticalWarning; Maintenance
        harmed-3-8ff5e26d"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946697761,"to":946698061,"cause":"rollout","reason":"WorkInProgress"},{"from":946698360,"cause":"fault","reason":"NVMeCriticalWarning"}],"gpus":2}'
      fettle.dev/tainted-for: '{"hardware-service":[{"check":"nvme-health","reason":"NVMeCriticalWarning"}]}'
      fettle.dev/taints: '[{"key":"readiness.k8s.io/hardware-service","effect":"NoSchedule","rules":["7a32384f-478d-4892-a44a-9cea92ac8636"]}]'
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: NVMeCriticalWarning; nvme-health
        reports NVMeCriticalWarning; Maintenance harmed-3-8ff5e26d'
      nodewright.nvidia.com/bootstrappedAt: "2000-01-01T03:41:01Z"
      nodewright.nvidia.com/nodeState_driver: '{"driver|2.0.0":{"name":"driver","version":"2.0.0","image":"example.com/driver","stage":"post-interrupt","state":"complete"}}'
      nodewright.nvidia.com/status_driver: complete
      nodewright.nvidia.com/version_driver: 0.6.0-dev.0.gunknown
      readiness.k8s.io/bootstrap-completed-e91d2771-e9f6-49c9-b99c-00067eaf81ce: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 5
    labels:
      kubernetes.io/os: linux
      nodewright.nvidia.com/bootstrapped: "true"
      nodewright.nvidia.com/status: complete
      nodewright.nvidia.com/status_driver: complete
      nvidia.com/gpu-driver-upgrade.skip: "true"
      pool: gpus
      rollout: driver
    name: harmed-3
    resourceVersion: "571"
    uid: 8cfc28fb-b96f-456b-9738-d8d44ba42323
  spec:
    providerID: metal://harmed-3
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
      lastTransitionTime: "2000-01-01T03:46:00Z"
      message: 'Maintenance harmed-3-8ff5e26d: nvme-health reports NVMeCriticalWarning;
        safe to switch off: no pods remain besides those of DaemonSets, the kubelet
        and Fettle; to return the node to service, run: kubectl fettle release harmed-3'
      reason: Quarantined
      status: "True"
      type: repair.fettle.dev/Quarantined
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T03:41:01Z"
      reason: Complete
      status: "False"
      type: nodewright.nvidia.com/driver/NotReady
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T03:41:01Z"
      reason: Not Erroring
      status: "False"
      type: nodewright.nvidia.com/driver/Erroring
    - lastHeartbeatTime: "2000-01-01T03:46:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T03:46:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T03:46:00Z"
      lastTransitionTime: "2000-01-01T03:46:00Z"
      message: an NVMe disk reports that it is at risk of losing data, or has become
        read-only
      reason: NVMeCriticalWarning
      status: "False"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T03:46:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T03:46:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T03:46:00Z"
      lastTransitionTime: "2000-01-01T03:46:00Z"
      message: an NVMe disk reports that it is at risk of losing data, or has become
        read-only
      reason: NVMeCriticalWarning
      status: "False"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T03:46:00Z"
      lastTransitionTime: "2000-01-01T03:46:00Z"
      message: an NVMe disk reports that it is at risk of losing data, or has become
        read-only
      reason: NVMeCriticalWarning
      status: "False"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T03:40:01Z"
      lastTransitionTime: "2000-01-01T03:40:01Z"
      message: node is shutting down
      reason: KubeletReady
      status: "True"
      type: Ready
    daemonEndpoints:
      kubeletEndpoint:
        Port: 0
    nodeInfo:
      architecture: ""
      bootID: harmed-3-boot-1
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
      fettle.dev/judged: '["4a65d884-630a-4fdc-838c-0a0dcc3e5e53","7a32384f-478d-4892-a44a-9cea92ac8636","ecc0db2e-eb1a-4161-981c-3e20237710ca"]'
      readiness.k8s.io/bootstrap-completed-e91d2771-e9f6-49c9-b99c-00067eaf81ce: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    labels:
      kubernetes.io/os: linux
      pool: gpus
    name: idle-1
    resourceVersion: "147"
    uid: 08a44487-3766-4653-872c-733c6b7cd85c
  spec:
    providerID: metal://idle-1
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
      bootID: idle-1-boot-0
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
      fettle.dev/judged: '["4a65d884-630a-4fdc-838c-0a0dcc3e5e53","7a32384f-478d-4892-a44a-9cea92ac8636","ecc0db2e-eb1a-4161-981c-3e20237710ca"]'
      readiness.k8s.io/bootstrap-completed-e91d2771-e9f6-49c9-b99c-00067eaf81ce: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    labels:
      kubernetes.io/os: linux
      pool: gpus
    name: idle-2
    resourceVersion: "139"
    uid: 1b6273de-aa59-4cc9-bc36-2784b1bd7bba
  spec:
    providerID: metal://idle-2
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
      bootID: idle-2-boot-0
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
      fettle.dev/judged: '["4a65d884-630a-4fdc-838c-0a0dcc3e5e53","7a32384f-478d-4892-a44a-9cea92ac8636","ecc0db2e-eb1a-4161-981c-3e20237710ca"]'
      readiness.k8s.io/bootstrap-completed-e91d2771-e9f6-49c9-b99c-00067eaf81ce: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    labels:
      kubernetes.io/os: linux
      pool: gpus
    name: idle-3
    resourceVersion: "130"
    uid: 7177058e-502f-4679-a3f6-60d9ecab8919
  spec:
    providerID: metal://idle-3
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
      bootID: idle-3-boot-0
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
      fettle.dev/judged: '["4a65d884-630a-4fdc-838c-0a0dcc3e5e53","7a32384f-478d-4892-a44a-9cea92ac8636","ecc0db2e-eb1a-4161-981c-3e20237710ca"]'
      readiness.k8s.io/bootstrap-completed-e91d2771-e9f6-49c9-b99c-00067eaf81ce: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    labels:
      kubernetes.io/os: linux
      pool: gpus
    name: idle-4
    resourceVersion: "151"
    uid: 95b7446d-3d2f-4757-92f4-04f3f861ffb5
  spec:
    providerID: metal://idle-4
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
      bootID: idle-4-boot-0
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
      fettle.dev/judged: '["4a65d884-630a-4fdc-838c-0a0dcc3e5e53","7a32384f-478d-4892-a44a-9cea92ac8636","ecc0db2e-eb1a-4161-981c-3e20237710ca"]'
      readiness.k8s.io/bootstrap-completed-e91d2771-e9f6-49c9-b99c-00067eaf81ce: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    labels:
      kubernetes.io/os: linux
      pool: gpus
    name: idle-5
    resourceVersion: "141"
    uid: 7f4b7706-c0e2-4799-894e-1eaf2b2330a4
  spec:
    providerID: metal://idle-5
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
      bootID: idle-5-boot-0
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
      fettle.dev/judged: '["4a65d884-630a-4fdc-838c-0a0dcc3e5e53","7a32384f-478d-4892-a44a-9cea92ac8636","ecc0db2e-eb1a-4161-981c-3e20237710ca"]'
      readiness.k8s.io/bootstrap-completed-e91d2771-e9f6-49c9-b99c-00067eaf81ce: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    labels:
      kubernetes.io/os: linux
      pool: gpus
    name: requested
    resourceVersion: "609"
    uid: 2b8d3bb0-5590-43b2-a0e8-ddbdbe58e50c
  spec:
    providerID: metal://requested
  status:
    allocatable:
      nvidia.com/gpu: "2"
    capacity:
      nvidia.com/gpu: "2"
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T03:56:00Z"
      reason: RequestedByFettle
      status: "True"
      type: MaintenancePlanned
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
      bootID: requested-boot-0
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
      fettle.dev/judged: '["4a65d884-630a-4fdc-838c-0a0dcc3e5e53","7a32384f-478d-4892-a44a-9cea92ac8636","ecc0db2e-eb1a-4161-981c-3e20237710ca"]'
      readiness.k8s.io/bootstrap-completed-e91d2771-e9f6-49c9-b99c-00067eaf81ce: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    labels:
      kubernetes.io/os: linux
      pool: gpus
    name: silenced-fan
    resourceVersion: "149"
    uid: f20c8396-b3fc-4d58-9b0f-c4d2494fd614
  spec:
    providerID: metal://silenced-fan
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
      bootID: silenced-fan-boot-0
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
      fettle.dev/judged: '["4a65d884-630a-4fdc-838c-0a0dcc3e5e53","7a32384f-478d-4892-a44a-9cea92ac8636","ecc0db2e-eb1a-4161-981c-3e20237710ca"]'
      readiness.k8s.io/bootstrap-completed-e91d2771-e9f6-49c9-b99c-00067eaf81ce: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    labels:
      kubernetes.io/os: linux
      pool: gpus
    name: silenced-gpu
    resourceVersion: "145"
    uid: 90aa0a27-4574-47ff-bcb7-056c6a5deb13
  spec:
    providerID: metal://silenced-gpu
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
      bootID: silenced-gpu-boot-0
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
      fettle.dev/judged: '["4a65d884-630a-4fdc-838c-0a0dcc3e5e53","7a32384f-478d-4892-a44a-9cea92ac8636","ecc0db2e-eb1a-4161-981c-3e20237710ca"]'
      fettle.dev/mirror: '{"driver":"ccd54917240c"}'
      fettle.dev/nodewright-seen: "true"
      fettle.dev/outages: '{"entries":[{"from":946698062,"to":946698360,"cause":"rollout","reason":"WorkInProgress"}],"gpus":2}'
      nodewright.nvidia.com/nodeState_driver: '{}'
      nodewright.nvidia.com/status_driver: in_progress
      nodewright.nvidia.com/version_driver: 0.6.0-dev.0.gunknown
      readiness.k8s.io/bootstrap-completed-e91d2771-e9f6-49c9-b99c-00067eaf81ce: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 3
    labels:
      kubernetes.io/os: linux
      nodewright.nvidia.com/status: waiting
      nodewright.nvidia.com/status_driver: in_progress
      pool: gpus
      rollout: driver
    name: untouched-1
    resourceVersion: "553"
    uid: 2719df5b-8d04-42a2-b905-ca0b38800459
  spec:
    providerID: metal://untouched-1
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
      bootID: untouched-1-boot-0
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
      fettle.dev/judged: '["4a65d884-630a-4fdc-838c-0a0dcc3e5e53","7a32384f-478d-4892-a44a-9cea92ac8636","ecc0db2e-eb1a-4161-981c-3e20237710ca"]'
      readiness.k8s.io/bootstrap-completed-e91d2771-e9f6-49c9-b99c-00067eaf81ce: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    labels:
      kubernetes.io/os: linux
      pool: gpus
      rollout: driver
    name: untouched-2
    resourceVersion: "544"
    uid: 54d9cf0f-fe8f-4071-abf7-7926c0fc915d
  spec:
    providerID: metal://untouched-2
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
      bootID: untouched-2-boot-0
      containerRuntimeVersion: ""
      kernelVersion: ""
      kubeProxyVersion: ""
      kubeletVersion: ""
      machineID: ""
      operatingSystem: ""
      osImage: ""
      systemUUID: ""
kind: List
