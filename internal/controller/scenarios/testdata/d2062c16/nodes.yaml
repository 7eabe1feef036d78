apiVersion: v1
items:
- apiVersion: v1
  kind: Node
  metadata:
    annotations:
      fettle.dev/cordoned: "true"
      fettle.dev/judged: '["0b611d43-3951-44de-b7f5-4bb9e162260f","50f2624d-4088-4eb8-abfb-9da12707ea8f","81024c36-7dd5-460e-b748-eaf23fc73770"]'
      fettle.dev/maintenance: awaits-job-e0c574f6
      fettle.dev/maintenance-records: '[{"key":"646bf391c56e468611058863","uid":"9d706923-642b-4c34-aa17-0aa24673159f","created":"2000-01-01T03:07:20Z","status":{"phase":"Waiting","nodeUID":"e8bcc952-63de-4c60-998d-d1863d12c42c","bootID":"awaits-job-boot-0","trigger":{"policy":"default","rule":"gpu-row-remap","check":"gpu-memory","reason":"RowRemapPending","message":"a
        faulty GPU memory row will be remapped at the next reset","subjects":["0000:11:00.0"],"since":"2000-01-01T03:07:20Z","bootID":"awaits-job-boot-0"},"closeTime":"2000-01-01T03:07:20Z"},"name":"awaits-job-e0c574f6","object":"9d706923-642b-4c34-aa17-0aa24673159f"}]'
      fettle.dev/opt-out-annotations: '{"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        RowRemapPending; gpu-memory reports RowRemapPending; Maintenance awaits-job-e0c574f6"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946696040,"cause":"fault","reason":"RowRemapPending"}],"gpus":2}'
      fettle.dev/tainted-for: '{"hardware-service":[{"check":"gpu-memory","reason":"RowRemapPending","since":"2000-01-01T03:07:20Z"}]}'
      fettle.dev/taints: '[{"key":"readiness.k8s.io/hardware-service","effect":"NoSchedule","rules":["81024c36-7dd5-460e-b748-eaf23fc73770"]}]'
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: RowRemapPending; gpu-memory
        reports RowRemapPending; Maintenance awaits-job-e0c574f6'
      readiness.k8s.io/bootstrap-completed-fe2c0918-cfe3-4cbc-96b6-ac09f75dfe04: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 3
    labels:
      kubernetes.io/hostname: awaits-job
      kubernetes.io/os: linux
      nvidia.com/gpu-driver-upgrade.skip: "true"
    name: awaits-job
    resourceVersion: "566"
    uid: e8bcc952-63de-4c60-998d-d1863d12c42c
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
      lastTransitionTime: "2000-01-01T03:07:20Z"
      reason: RequestedByFettle
      status: "True"
      type: MaintenancePlanned
    - lastHeartbeatTime: "2000-01-01T03:07:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T03:07:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T03:07:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T03:07:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T03:07:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T03:07:20Z"
      lastTransitionTime: "2000-01-01T03:07:20Z"
      message: a faulty GPU memory row will be remapped at the next reset
      reason: RowRemapPending
      status: "False"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T03:07:20Z"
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
      fettle.dev/judged: '["0b611d43-3951-44de-b7f5-4bb9e162260f","50f2624d-4088-4eb8-abfb-9da12707ea8f","81024c36-7dd5-460e-b748-eaf23fc73770"]'
      fettle.dev/maintenance: failed-remap-aa312be0
      fettle.dev/maintenance-records: '[{"key":"bd6450c1916a3da0743cb66d","uid":"a21e388b-fba6-4ee4-a84f-5f08e3d71956","created":"2000-01-01T02:15:20Z","status":{"phase":"Quarantined","reason":"NeedsTechnician","message":"gpu-memory
        reports RowRemapFailed; to return the node to service, run: kubectl fettle
        release failed-remap","nodeUID":"309e21ff-cdf2-4ac9-b0b4-e2727bdf210f","bootID":"failed-remap-boot-0","trigger":{"policy":"default","rule":"gpu-broken","check":"gpu-memory","reason":"RowRemapFailed","message":"a
        faulty GPU memory row could not be remapped to a spare row","subjects":["0000:11:00.0"],"since":"2000-01-01T02:15:20Z"},"startTime":"2000-01-01T02:15:20Z","endTime":"2000-01-01T02:15:20Z","admission":{"id":"a21e388b-fba6-4ee4-a84f-5f08e3d71956","notAfter":"2000-01-01T04:15:20Z","picked":"2000-01-01T02:15:20Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"False","host":{"failing":[{"check":"gpu-memory","status":"fatal","reason":"RowRemapFailed","condition":"fettle.dev/GPUReady","class":"Broken"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"False"},{"type":"fettle.dev/Healthy","status":"False"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}},"name":"failed-remap-b753388e","object":"a21e388b-fba6-4ee4-a84f-5f08e3d71956"},{"key":"9a369169494894a6a38dd6e1","uid":"e623aea8-377d-4773-b965-f0b72a72f957","created":"2000-01-01T02:15:00Z","status":{"phase":"Waiting","nodeUID":"309e21ff-cdf2-4ac9-b0b4-e2727bdf210f","bootID":"failed-remap-boot-0","trigger":{"policy":"default","rule":"gpu-row-remap","check":"gpu-memory","reason":"RowRemapPending","message":"a
        faulty GPU memory row will be remapped at the next reset","subjects":["0000:11:00.0"],"since":"2000-01-01T02:15:00Z","bootID":"failed-remap-boot-0"},"closeTime":"2000-01-01T02:15:00Z"},"name":"failed-remap-aa312be0","object":"e623aea8-377d-4773-b965-f0b72a72f957"}]'
      fettle.dev/opt-out-annotations: '{"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        RowRemapFailed; gpu-memory reports RowRemapFailed; Maintenance failed-remap-b753388e;
        RowRemapPending; gpu-memory reports RowRemapPending; Maintenance failed-remap-aa312be0"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946692900,"cause":"fault","reason":"RowRemapPending"}],"gpus":2}'
      fettle.dev/tainted-for: '{"gpu-hardware":[{"check":"gpu-memory","reason":"RowRemapFailed","since":"2000-01-01T02:15:20Z"}],"hardware-service":[{"check":"gpu-memory","reason":"RowRemapFailed","since":"2000-01-01T02:15:20Z"},{"check":"gpu-memory","reason":"RowRemapPending","since":"2000-01-01T02:15:00Z"}]}'
      fettle.dev/taints: '[{"key":"readiness.k8s.io/gpu-hardware","effect":"NoSchedule","rules":["0b611d43-3951-44de-b7f5-4bb9e162260f"]},{"key":"readiness.k8s.io/hardware-service","effect":"NoSchedule","rules":["81024c36-7dd5-460e-b748-eaf23fc73770"]}]'
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: RowRemapFailed; gpu-memory
        reports RowRemapFailed; Maintenance failed-remap-b753388e; RowRemapPending;
        gpu-memory reports RowRemapPending; Maintenance failed-remap-aa312be0'
      readiness.k8s.io/bootstrap-completed-fe2c0918-cfe3-4cbc-96b6-ac09f75dfe04: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 4
    labels:
      kubernetes.io/hostname: failed-remap
      kubernetes.io/os: linux
      nvidia.com/gpu-driver-upgrade.skip: "true"
    name: failed-remap
    resourceVersion: "340"
    uid: 309e21ff-cdf2-4ac9-b0b4-e2727bdf210f
  spec:
    providerID: metal://failed-remap
    taints:
    - effect: NoSchedule
      key: readiness.k8s.io/hardware-service
      value: pending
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
      lastTransitionTime: "2000-01-01T02:15:20Z"
      message: 'Maintenance failed-remap-b753388e: gpu-memory reports RowRemapFailed;
        to return the node to service, run: kubectl fettle release failed-remap'
      reason: Quarantined
      status: "True"
      type: repair.fettle.dev/Quarantined
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T02:15:00Z"
      reason: RequestedByFettle
      status: "True"
      type: MaintenancePlanned
    - lastHeartbeatTime: "2000-01-01T02:15:20Z"
      lastTransitionTime: "2000-01-01T02:15:20Z"
      message: a faulty GPU memory row could not be remapped to a spare row
      reason: RowRemapFailed
      status: "False"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T02:15:20Z"
      lastTransitionTime: "2000-01-01T02:15:20Z"
      message: a faulty GPU memory row could not be remapped to a spare row
      reason: RowRemapFailed
      status: "False"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T02:15:20Z"
      lastTransitionTime: "2000-01-01T02:15:20Z"
      message: a faulty GPU memory row could not be remapped to a spare row
      reason: RowRemapFailed
      status: "False"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T02:15:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T02:15:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T02:15:20Z"
      lastTransitionTime: "2000-01-01T02:15:00Z"
      message: a faulty GPU memory row could not be remapped to a spare row
      reason: RowRemapFailed
      status: "False"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T02:15:20Z"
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
      bootID: failed-remap-boot-0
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
      fettle.dev/judged: '["0b611d43-3951-44de-b7f5-4bb9e162260f","50f2624d-4088-4eb8-abfb-9da12707ea8f","81024c36-7dd5-460e-b748-eaf23fc73770"]'
      fettle.dev/maintenance-records: '[{"key":"5997140e60c0d0b31ca528f5","uid":"907c8003-d9ae-4ebb-aa33-a1384baa4c3f","created":"2000-01-01T02:03:00Z","status":{"phase":"Succeeded","reason":"Verified","message":"reboot
        worked and the node is no less healthy than before","nodeUID":"b4997158-bfac-4f95-bfe1-704bf594b538","bootID":"finished-boot-0","startTime":"2000-01-01T02:03:00Z","endTime":"2000-01-01T02:04:00Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T02:03:00Z","actionTime":"2000-01-01T02:03:00Z","verifyTime":"2000-01-01T02:04:00Z","endTime":"2000-01-01T02:04:00Z","result":"Succeeded","bootIDBefore":"finished-boot-0","bootIDAfter":"finished-boot-1"}]},"name":"finished","object":"907c8003-d9ae-4ebb-aa33-a1384baa4c3f"}]'
      fettle.dev/outages: '{"entries":[{"from":946692180,"to":946692240,"cause":"request","reason":"reboot"}],"gpus":2}'
      readiness.k8s.io/bootstrap-completed-fe2c0918-cfe3-4cbc-96b6-ac09f75dfe04: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 3
    labels:
      kubernetes.io/hostname: finished
      kubernetes.io/os: linux
    name: finished
    resourceVersion: "257"
    uid: b4997158-bfac-4f95-bfe1-704bf594b538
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
      fettle.dev/health-before: '{"driver":{"unverified":[{"type":"fettle.dev/GPUHardwareHealthy","status":"True","host":{"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"True"},{"type":"fettle.dev/Healthy","status":"True"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}],"versions":"0fd56836d80a81d1"}}'
      fettle.dev/judged: '["0b611d43-3951-44de-b7f5-4bb9e162260f","50f2624d-4088-4eb8-abfb-9da12707ea8f","81024c36-7dd5-460e-b748-eaf23fc73770"]'
      fettle.dev/mirror: '{"driver":"c23c3c38c2ec"}'
      fettle.dev/nodewright-seen: "true"
      fettle.dev/opt-out-annotations: '{"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        NodeWright driver"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946694240,"to":946694300,"cause":"rollout","reason":"WorkInProgress"},{"from":946694300,"cause":"rollout","reason":"WorkFailed","work":"driver
        2.0.0"}],"gpus":2}'
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: NodeWright driver'
      nodewright.nvidia.com/cordon_driver: "true"
      nodewright.nvidia.com/nodeState_driver: '{"driver|2.0.0":{"name":"driver","version":"2.0.0","image":"example.com/driver","stage":"post-interrupt","state":"erroring","restarts":1},"tools|1.0.0":{"name":"tools","version":"1.0.0","image":"example.com/tools","stage":"config","state":"complete"}}'
      nodewright.nvidia.com/status_driver: erroring
      nodewright.nvidia.com/version_driver: 0.7.0-dev.0.gunknown
      readiness.k8s.io/bootstrap-completed-fe2c0918-cfe3-4cbc-96b6-ac09f75dfe04: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 2
    labels:
      kubernetes.io/hostname: harmed-1
      kubernetes.io/os: linux
      nodewright.nvidia.com/status: erroring
      nodewright.nvidia.com/status_driver: erroring
      nvidia.com/gpu-driver-upgrade.skip: "true"
      rollout: driver
    name: harmed-1
    resourceVersion: "518"
    uid: 5c665988-210c-48a0-93fe-44a7610af167
  spec:
    providerID: metal://harmed-1
    unschedulable: true
  status:
    allocatable:
      nvidia.com/gpu: "2"
    capacity:
      nvidia.com/gpu: "2"
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T02:38:20Z"
      reason: Incomplete
      status: "True"
      type: nodewright.nvidia.com/driver/NotReady
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T02:52:20Z"
      reason: Package(s) Erroring or Unknown
      status: "True"
      type: nodewright.nvidia.com/driver/Erroring
    - lastHeartbeatTime: "2000-01-01T02:38:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T02:38:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T02:38:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T02:38:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T02:38:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T02:38:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T02:38:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T02:38:08Z"
      lastTransitionTime: "2000-01-01T02:38:08Z"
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
      fettle.dev/health-before: '{"driver":{"unverified":[{"type":"fettle.dev/GPUHardwareHealthy","status":"True","host":{"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"True"},{"type":"fettle.dev/Healthy","status":"True"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}],"versions":"0fd56836d80a81d1"}}'
      fettle.dev/judged: '["0b611d43-3951-44de-b7f5-4bb9e162260f","50f2624d-4088-4eb8-abfb-9da12707ea8f","81024c36-7dd5-460e-b748-eaf23fc73770"]'
      fettle.dev/mirror: '{"driver":"c23c3c38c2ec"}'
      fettle.dev/nodewright-seen: "true"
      fettle.dev/opt-out-annotations: '{"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        NodeWright driver"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946694240,"to":946694300,"cause":"rollout","reason":"WorkInProgress"},{"from":946694300,"to":946695140,"cause":"rollout","reason":"WorkFailed","work":"driver
        2.0.0"},{"from":946695140,"cause":"rollout","reason":"WorkFailed","work":"driver"}],"gpus":2}'
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: NodeWright driver'
      nodewright.nvidia.com/cordon_driver: "true"
      nodewright.nvidia.com/nodeState_driver: '{"driver|2.0.0":{"name":"driver","version":"2.0.0","image":"example.com/driver","stage":"post-interrupt","state":"erroring","restarts":1},"tools|1.0.0":{"name":"tools","version":"1.0.0","image":"example.com/tools","stage":"config","state":"complete"}}'
      nodewright.nvidia.com/status_driver: erroring
      nodewright.nvidia.com/version_driver: 0.7.0-dev.0.gunknown
      readiness.k8s.io/bootstrap-completed-fe2c0918-cfe3-4cbc-96b6-ac09f75dfe04: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 2
    labels:
      kubernetes.io/hostname: harmed-2
      kubernetes.io/os: linux
      nodewright.nvidia.com/status: erroring
      nodewright.nvidia.com/status_driver: erroring
      nvidia.com/gpu-driver-upgrade.skip: "true"
      rollout: driver
    name: harmed-2
    resourceVersion: "517"
    uid: d8a38569-56b5-4caf-9050-4a2c3709cf86
  spec:
    providerID: metal://harmed-2
    unschedulable: true
  status:
    allocatable:
      nvidia.com/gpu: "2"
    capacity:
      nvidia.com/gpu: "2"
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T02:38:20Z"
      reason: Incomplete
      status: "True"
      type: nodewright.nvidia.com/driver/NotReady
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T02:52:20Z"
      reason: Package(s) Erroring or Unknown
      status: "True"
      type: nodewright.nvidia.com/driver/Erroring
    - lastHeartbeatTime: "2000-01-01T02:38:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T02:38:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T02:38:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T02:38:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T02:38:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T02:38:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T02:38:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T02:38:08Z"
      lastTransitionTime: "2000-01-01T02:38:08Z"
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
      fettle.dev/health-before: '{"driver":{"unverified":[{"type":"fettle.dev/GPUHardwareHealthy","status":"True","host":{"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"True"},{"type":"fettle.dev/Healthy","status":"True"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}],"versions":"0fd56836d80a81d1"}}'
      fettle.dev/judged: '["0b611d43-3951-44de-b7f5-4bb9e162260f","50f2624d-4088-4eb8-abfb-9da12707ea8f","81024c36-7dd5-460e-b748-eaf23fc73770"]'
      fettle.dev/mirror: '{"driver":"c23c3c38c2ec"}'
      fettle.dev/nodewright-seen: "true"
      fettle.dev/opt-out-annotations: '{"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        NodeWright driver"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946694240,"to":946694300,"cause":"rollout","reason":"WorkInProgress"},{"from":946694300,"to":946695140,"cause":"rollout","reason":"WorkFailed","work":"driver
        2.0.0"},{"from":946695140,"cause":"rollout","reason":"WorkFailed","work":"driver"}],"gpus":2}'
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: NodeWright driver'
      nodewright.nvidia.com/cordon_driver: "true"
      nodewright.nvidia.com/nodeState_driver: '{"driver|2.0.0":{"name":"driver","version":"2.0.0","image":"example.com/driver","stage":"post-interrupt","state":"erroring","restarts":1},"tools|1.0.0":{"name":"tools","version":"1.0.0","image":"example.com/tools","stage":"config","state":"complete"}}'
      nodewright.nvidia.com/status_driver: erroring
      nodewright.nvidia.com/version_driver: 0.7.0-dev.0.gunknown
      readiness.k8s.io/bootstrap-completed-fe2c0918-cfe3-4cbc-96b6-ac09f75dfe04: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 2
    labels:
      kubernetes.io/hostname: harmed-3
      kubernetes.io/os: linux
      nodewright.nvidia.com/status: erroring
      nodewright.nvidia.com/status_driver: erroring
      nvidia.com/gpu-driver-upgrade.skip: "true"
      rollout: driver
    name: harmed-3
    resourceVersion: "520"
    uid: 5db79425-0e5d-4481-9441-6c7eeff58651
  spec:
    providerID: metal://harmed-3
    unschedulable: true
  status:
    allocatable:
      nvidia.com/gpu: "2"
    capacity:
      nvidia.com/gpu: "2"
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T02:38:20Z"
      reason: Incomplete
      status: "True"
      type: nodewright.nvidia.com/driver/NotReady
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T02:52:20Z"
      reason: Package(s) Erroring or Unknown
      status: "True"
      type: nodewright.nvidia.com/driver/Erroring
    - lastHeartbeatTime: "2000-01-01T02:38:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T02:38:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T02:38:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T02:38:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T02:38:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T02:38:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T02:38:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T02:38:08Z"
      lastTransitionTime: "2000-01-01T02:38:08Z"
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
      fettle.dev/cordoned: "true"
      fettle.dev/judged: '["0b611d43-3951-44de-b7f5-4bb9e162260f","50f2624d-4088-4eb8-abfb-9da12707ea8f","81024c36-7dd5-460e-b748-eaf23fc73770"]'
      fettle.dev/maintenance: no-work-ebd8b391
      fettle.dev/maintenance-records: '[{"key":"e5e29c6737bd04e422fb819b","uid":"cc72a16e-0c9d-49a9-99d5-baf9daa60486","created":"2000-01-01T02:26:20Z","status":{"phase":"Quarantined","reason":"StepsFailed","message":"reboot:
        the agent cannot run packages, restarts or reboots on this host: DBusDenied;
        to return the node to service, run: kubectl fettle release no-work","nodeUID":"1523a1d7-63a8-4ce5-b953-500194e55c29","bootID":"no-work-boot-0","trigger":{"policy":"default","rule":"gpu-reboot","check":"gpu-devices","reason":"GPULost","message":"the
        driver has lost a GPU: it fell off the bus or is not responding","subjects":["0000:11:00.0"],"since":"2000-01-01T02:26:20Z"},"startTime":"2000-01-01T02:26:20Z","endTime":"2000-01-01T02:26:20Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T02:26:20Z","endTime":"2000-01-01T02:26:20Z","result":"Failed","message":"the
        agent cannot run packages, restarts or reboots on this host: DBusDenied"}],"admission":{"id":"cc72a16e-0c9d-49a9-99d5-baf9daa60486-1","notAfter":"2000-01-01T04:26:20Z","picked":"2000-01-01T02:26:20Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"False","host":{"failing":[{"check":"gpu-devices","status":"fatal","reason":"GPULost","condition":"fettle.dev/GPUReady","class":"Broken"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"False"},{"type":"fettle.dev/Healthy","status":"False"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}},"name":"no-work-ebd8b391","object":"cc72a16e-0c9d-49a9-99d5-baf9daa60486"}]'
      fettle.dev/opt-out-annotations: '{"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        GPULost; gpu-devices reports GPULost; Maintenance no-work-ebd8b391"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946693580,"cause":"fault","reason":"GPULost"}],"gpus":2}'
      fettle.dev/tainted-for: '{"gpu-hardware":[{"check":"gpu-devices","reason":"GPULost","since":"2000-01-01T02:26:20Z"}]}'
      fettle.dev/taints: '[{"key":"readiness.k8s.io/gpu-hardware","effect":"NoSchedule","rules":["0b611d43-3951-44de-b7f5-4bb9e162260f"]}]'
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: GPULost; gpu-devices reports
        GPULost; Maintenance no-work-ebd8b391'
      readiness.k8s.io/bootstrap-completed-fe2c0918-cfe3-4cbc-96b6-ac09f75dfe04: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 3
    labels:
      kubernetes.io/hostname: no-work
      kubernetes.io/os: linux
      nvidia.com/gpu-driver-upgrade.skip: "true"
    name: no-work
    resourceVersion: "377"
    uid: 1523a1d7-63a8-4ce5-b953-500194e55c29
  spec:
    providerID: metal://no-work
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
      lastTransitionTime: "2000-01-01T02:26:20Z"
      message: 'Maintenance no-work-ebd8b391: gpu-devices reports GPULost; reboot:
        the agent cannot run packages, restarts or reboots on this host: DBusDenied;
        to return the node to service, run: kubectl fettle release no-work'
      reason: Quarantined
      status: "True"
      type: repair.fettle.dev/Quarantined
    - lastHeartbeatTime: "2000-01-01T02:26:20Z"
      lastTransitionTime: "2000-01-01T02:26:20Z"
      message: 'the driver has lost a GPU: it fell off the bus or is not responding'
      reason: GPULost
      status: "False"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T02:26:20Z"
      lastTransitionTime: "2000-01-01T02:26:20Z"
      message: 'the driver has lost a GPU: it fell off the bus or is not responding'
      reason: GPULost
      status: "False"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T02:26:20Z"
      lastTransitionTime: "2000-01-01T02:26:20Z"
      message: 'the driver has lost a GPU: it fell off the bus or is not responding'
      reason: GPULost
      status: "False"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T02:26:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T02:26:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T02:26:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T02:26:20Z"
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
      bootID: no-work-boot-0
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
      fettle.dev/judged: '["0b611d43-3951-44de-b7f5-4bb9e162260f","50f2624d-4088-4eb8-abfb-9da12707ea8f","81024c36-7dd5-460e-b748-eaf23fc73770"]'
      readiness.k8s.io/bootstrap-completed-fe2c0918-cfe3-4cbc-96b6-ac09f75dfe04: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    labels:
      kubernetes.io/hostname: one-fan
      kubernetes.io/os: linux
    name: one-fan
    resourceVersion: "128"
    uid: 3ed665b5-9ba8-4d6e-955c-06c173aa4200
  spec:
    providerID: metal://one-fan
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
      bootID: one-fan-boot-0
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
      fettle.dev/judged: '["0b611d43-3951-44de-b7f5-4bb9e162260f","50f2624d-4088-4eb8-abfb-9da12707ea8f","81024c36-7dd5-460e-b748-eaf23fc73770"]'
      readiness.k8s.io/bootstrap-completed-fe2c0918-cfe3-4cbc-96b6-ac09f75dfe04: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    labels:
      kubernetes.io/hostname: relabelled
      kubernetes.io/os: linux
      pool: gpus
    name: relabelled
    resourceVersion: "661"
    uid: 514f3071-29f7-47bb-8aab-2ed28b8cd087
  spec:
    providerID: metal://relabelled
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
      bootID: relabelled-boot-0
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
      fettle.dev/judged: '["0b611d43-3951-44de-b7f5-4bb9e162260f","50f2624d-4088-4eb8-abfb-9da12707ea8f","81024c36-7dd5-460e-b748-eaf23fc73770"]'
      fettle.dev/mirror: '{"tuning":"691062e18b2e"}'
      fettle.dev/nodewright-seen: "true"
      fettle.dev/outages: '{"entries":[{"from":946696700,"to":946696760,"cause":"rollout","reason":"WorkInProgress"}],"gpus":2}'
      nodewright.nvidia.com/bootstrappedAt: "2000-01-01T03:19:20Z"
      nodewright.nvidia.com/nodeState_tuning: '{"tuning|1.0.0":{"name":"tuning","version":"1.0.0","image":"example.com/tuning","stage":"post-interrupt","state":"complete"}}'
      nodewright.nvidia.com/status_tuning: complete
      nodewright.nvidia.com/version_tuning: 0.7.0-dev.0.gunknown
      readiness.k8s.io/bootstrap-completed-fe2c0918-cfe3-4cbc-96b6-ac09f75dfe04: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 3
    labels:
      kubernetes.io/hostname: rolled
      kubernetes.io/os: linux
      nodewright.nvidia.com/bootstrapped: "true"
      nodewright.nvidia.com/status: complete
      nodewright.nvidia.com/status_tuning: complete
      rollout: tuning
    name: rolled
    resourceVersion: "626"
    uid: 69951985-7eba-46f6-bc32-83402924c391
  spec:
    providerID: metal://rolled
  status:
    allocatable:
      nvidia.com/gpu: "2"
    capacity:
      nvidia.com/gpu: "2"
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T03:19:20Z"
      reason: Complete
      status: "False"
      type: nodewright.nvidia.com/tuning/NotReady
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T03:19:20Z"
      reason: Not Erroring
      status: "False"
      type: nodewright.nvidia.com/tuning/Erroring
    - lastHeartbeatTime: "2000-01-01T03:19:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T03:19:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T03:19:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T03:19:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T03:19:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T03:19:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T03:19:20Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T03:19:08Z"
      lastTransitionTime: "2000-01-01T03:19:08Z"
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
      fettle.dev/judged: '["0b611d43-3951-44de-b7f5-4bb9e162260f","50f2624d-4088-4eb8-abfb-9da12707ea8f","81024c36-7dd5-460e-b748-eaf23fc73770"]'
      fettle.dev/mirror: '{"tuning":"ccd54917240c"}'
      fettle.dev/nodewright-seen: "true"
      fettle.dev/opt-out-annotations: '{"cluster-autoscaler.kubernetes.io/scale-down-disabled":{"set":"true"},"karpenter.sh/do-not-disrupt":{"set":"true"},"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        NodeWright tuning"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946696760,"cause":"rollout","reason":"WorkInProgress"}],"gpus":2}'
      karpenter.sh/do-not-disrupt: "true"
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: NodeWright tuning'
      nodewright.nvidia.com/cordon_tuning: "true"
      nodewright.nvidia.com/nodeState_tuning: '{}'
      nodewright.nvidia.com/status_tuning: in_progress
      nodewright.nvidia.com/version_tuning: 0.7.0-dev.0.gunknown
      readiness.k8s.io/bootstrap-completed-fe2c0918-cfe3-4cbc-96b6-ac09f75dfe04: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 2
    labels:
      kubernetes.io/hostname: rolling
      kubernetes.io/os: linux
      nodewright.nvidia.com/status: in_progress
      nodewright.nvidia.com/status_tuning: in_progress
      nvidia.com/gpu-driver-upgrade.skip: "true"
      rollout: tuning
    name: rolling
    resourceVersion: "636"
    uid: a2c95b99-f637-4660-82c2-54f54fe141be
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
      lastTransitionTime: "2000-01-01T03:19:21Z"
      reason: RequestedByFettle
      status: "True"
      type: MaintenanceInProgress
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T03:19:21Z"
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
      fettle.dev/judged: '["0b611d43-3951-44de-b7f5-4bb9e162260f","50f2624d-4088-4eb8-abfb-9da12707ea8f","81024c36-7dd5-460e-b748-eaf23fc73770"]'
      readiness.k8s.io/bootstrap-completed-fe2c0918-cfe3-4cbc-96b6-ac09f75dfe04: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    labels:
      kubernetes.io/hostname: scheduled
      kubernetes.io/os: linux
    name: scheduled
    resourceVersion: "136"
    uid: 6c0aaf3a-fdf1-4424-8369-109d2b3d968a
  spec:
    providerID: metal://scheduled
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
      bootID: scheduled-boot-0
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
      fettle.dev/judged: '["0b611d43-3951-44de-b7f5-4bb9e162260f","50f2624d-4088-4eb8-abfb-9da12707ea8f","81024c36-7dd5-460e-b748-eaf23fc73770"]'
      readiness.k8s.io/bootstrap-completed-fe2c0918-cfe3-4cbc-96b6-ac09f75dfe04: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    labels:
      kubernetes.io/hostname: silenced
      kubernetes.io/os: linux
    name: silenced
    resourceVersion: "130"
    uid: b8ecd1b6-b0b6-4c4f-9b55-8408c7a8c532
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
      fettle.dev/judged: '["0b611d43-3951-44de-b7f5-4bb9e162260f","50f2624d-4088-4eb8-abfb-9da12707ea8f","81024c36-7dd5-460e-b748-eaf23fc73770"]'
      readiness.k8s.io/bootstrap-completed-fe2c0918-cfe3-4cbc-96b6-ac09f75dfe04: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    labels:
      kubernetes.io/hostname: spared
      kubernetes.io/os: linux
      rollout: driver
    name: spared
    resourceVersion: "400"
    uid: 96fa10a2-2f51-4551-952d-12cd057a87a6
  spec:
    providerID: metal://spared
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
      bootID: spared-boot-0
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
      fettle.dev/judged: '["0b611d43-3951-44de-b7f5-4bb9e162260f","50f2624d-4088-4eb8-abfb-9da12707ea8f","81024c36-7dd5-460e-b748-eaf23fc73770"]'
      readiness.k8s.io/bootstrap-completed-fe2c0918-cfe3-4cbc-96b6-ac09f75dfe04: '{"rule-name":"storage-bootstrap"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    labels:
      kubernetes.io/hostname: untouched
      kubernetes.io/os: linux
      rollout: tuning
    name: untouched
    resourceVersion: "588"
    uid: b33e3d86-b20b-427a-8f0a-736ae1b015ae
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
