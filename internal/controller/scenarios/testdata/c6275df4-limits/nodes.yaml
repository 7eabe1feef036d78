apiVersion: v1
items:
- apiVersion: v1
  kind: Node
  metadata:
    annotations:
      fettle.dev/cordoned: "true"
      fettle.dev/maintenance: failed-1-789e2bbe
      fettle.dev/maintenance-records: '[{"key":"26b27d24d0231a2203604878","uid":"20e6a417-5ce6-492f-9aee-37a49a6263b0","created":"2000-01-01T02:03:00Z","status":{"phase":"Quarantined","reason":"StepsFailed","message":"reboot:
        the fault is still there: gpu-devices reports GPULost; to return the node
        to service, run: kubectl fettle release failed-1","nodeUID":"a8c5f903-b62c-4315-ba1a-6c9af1262914","bootID":"failed-1-boot-0","trigger":{"policy":"own","rule":"gpu","check":"gpu-devices","reason":"GPULost","message":"the
        driver has lost a GPU: it fell off the bus or is not responding","subjects":["0000:11:00.0"],"since":"2000-01-01T02:03:00Z"},"handoverTime":"2000-01-01T02:05:03Z","startTime":"2000-01-01T02:03:00Z","endTime":"2000-01-01T02:05:03Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T02:03:00Z","actionTime":"2000-01-01T02:03:00Z","verifyTime":"2000-01-01T02:04:00Z","endTime":"2000-01-01T02:05:03Z","result":"NotVerified","message":"the
        fault is still there: gpu-devices reports GPULost","bootIDBefore":"failed-1-boot-0","bootIDAfter":"failed-1-boot-1"}],"admission":{"id":"20e6a417-5ce6-492f-9aee-37a49a6263b0-1","notAfter":"2000-01-01T04:03:00Z","picked":"2000-01-01T02:03:00Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"False","host":{"failing":[{"check":"gpu-devices","status":"fatal","reason":"GPULost","condition":"fettle.dev/GPUReady","class":"Broken"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"False"},{"type":"fettle.dev/Healthy","status":"False"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}},"name":"failed-1-789e2bbe","object":"20e6a417-5ce6-492f-9aee-37a49a6263b0"}]'
      fettle.dev/opt-out-annotations: '{"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        GPULost; gpu-devices reports GPULost; Maintenance failed-1-789e2bbe"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946692180,"cause":"fault","reason":"GPULost"}],"gpus":2}'
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: GPULost; gpu-devices reports
        GPULost; Maintenance failed-1-789e2bbe'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 2
    labels:
      kubernetes.io/os: linux
      nvidia.com/gpu-driver-upgrade.skip: "true"
      pool: gpus
    name: failed-1
    resourceVersion: "114"
    uid: a8c5f903-b62c-4315-ba1a-6c9af1262914
  spec:
    providerID: metal://failed-1
    unschedulable: true
  status:
    allocatable:
      nvidia.com/gpu: "2"
    capacity:
      nvidia.com/gpu: "2"
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T02:05:03Z"
      message: 'Maintenance failed-1-789e2bbe: reboot: the fault is still there: gpu-devices
        reports GPULost; safe to switch off: no pods remain besides those of DaemonSets,
        the kubelet and Fettle; to return the node to service, run: kubectl fettle
        release failed-1'
      reason: Quarantined
      status: "True"
      type: repair.fettle.dev/Quarantined
    - lastHeartbeatTime: "2000-01-01T02:04:00Z"
      lastTransitionTime: "2000-01-01T02:03:00Z"
      message: 'the driver has lost a GPU: it fell off the bus or is not responding'
      reason: GPULost
      status: "False"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T02:04:00Z"
      lastTransitionTime: "2000-01-01T02:03:00Z"
      message: 'the driver has lost a GPU: it fell off the bus or is not responding'
      reason: GPULost
      status: "False"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T02:04:00Z"
      lastTransitionTime: "2000-01-01T02:03:00Z"
      message: 'the driver has lost a GPU: it fell off the bus or is not responding'
      reason: GPULost
      status: "False"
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
      bootID: failed-1-boot-1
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
      fettle.dev/maintenance: failed-2-f7229056
      fettle.dev/maintenance-records: '[{"key":"7076cb93b1b84b4a1d5116b9","uid":"5b017164-0767-4a59-b68a-426147fa023b","created":"2000-01-01T02:24:00Z","status":{"phase":"Quarantined","reason":"StepsFailed","message":"reboot:
        the fault is still there: gpu-devices reports GPULost; to return the node
        to service, run: kubectl fettle release failed-2","nodeUID":"4b1f1092-6449-423d-8bde-2abfd2de97f2","bootID":"failed-2-boot-0","trigger":{"policy":"own","rule":"gpu","check":"gpu-devices","reason":"GPULost","message":"the
        driver has lost a GPU: it fell off the bus or is not responding","subjects":["0000:11:00.0"],"since":"2000-01-01T02:24:00Z"},"startTime":"2000-01-01T02:24:00Z","endTime":"2000-01-01T02:26:03Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T02:24:00Z","actionTime":"2000-01-01T02:24:00Z","verifyTime":"2000-01-01T02:25:00Z","endTime":"2000-01-01T02:26:03Z","result":"NotVerified","message":"the
        fault is still there: gpu-devices reports GPULost","bootIDBefore":"failed-2-boot-0","bootIDAfter":"failed-2-boot-1"}],"admission":{"id":"5b017164-0767-4a59-b68a-426147fa023b-1","notAfter":"2000-01-01T04:24:00Z","picked":"2000-01-01T02:24:00Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"False","host":{"failing":[{"check":"gpu-devices","status":"fatal","reason":"GPULost","condition":"fettle.dev/GPUReady","class":"Broken"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"False"},{"type":"fettle.dev/Healthy","status":"False"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}},"name":"failed-2-f7229056","object":"5b017164-0767-4a59-b68a-426147fa023b"}]'
      fettle.dev/opt-out-annotations: '{"nodeset.slinky.slurm.net/node-cordon-reason":{"set":"fettle:
        GPULost; gpu-devices reports GPULost; Maintenance failed-2-f7229056"}}'
      fettle.dev/opt-out-labels: '{"nvidia.com/gpu-driver-upgrade.skip":{"set":"true"}}'
      fettle.dev/outages: '{"entries":[{"from":946693440,"cause":"fault","reason":"GPULost"}],"gpus":2}'
      nodeset.slinky.slurm.net/node-cordon-reason: 'fettle: GPULost; gpu-devices reports
        GPULost; Maintenance failed-2-f7229056'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 2
    labels:
      kubernetes.io/os: linux
      nvidia.com/gpu-driver-upgrade.skip: "true"
      pool: gpus
    name: failed-2
    resourceVersion: "191"
    uid: 4b1f1092-6449-423d-8bde-2abfd2de97f2
  spec:
    providerID: metal://failed-2
    unschedulable: true
  status:
    allocatable:
      nvidia.com/gpu: "2"
    capacity:
      nvidia.com/gpu: "2"
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T02:26:03Z"
      message: 'Maintenance failed-2-f7229056: reboot: the fault is still there: gpu-devices
        reports GPULost; safe to switch off: no pods remain besides those of DaemonSets,
        the kubelet and Fettle; to return the node to service, run: kubectl fettle
        release failed-2'
      reason: Quarantined
      status: "True"
      type: repair.fettle.dev/Quarantined
    - lastHeartbeatTime: "2000-01-01T02:25:00Z"
      lastTransitionTime: "2000-01-01T02:24:00Z"
      message: 'the driver has lost a GPU: it fell off the bus or is not responding'
      reason: GPULost
      status: "False"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T02:25:00Z"
      lastTransitionTime: "2000-01-01T02:24:00Z"
      message: 'the driver has lost a GPU: it fell off the bus or is not responding'
      reason: GPULost
      status: "False"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T02:25:00Z"
      lastTransitionTime: "2000-01-01T02:24:00Z"
      message: 'the driver has lost a GPU: it fell off the bus or is not responding'
      reason: GPULost
      status: "False"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T02:25:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T02:25:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T02:25:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T02:25:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T02:24:48Z"
      lastTransitionTime: "2000-01-01T02:24:48Z"
      message: node is shutting down
      reason: KubeletReady
      status: "True"
      type: Ready
    daemonEndpoints:
      kubeletEndpoint:
        Port: 0
    nodeInfo:
      architecture: ""
      bootID: failed-2-boot-1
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
      kubernetes.io/os: linux
      pool: gpus
    name: healthy
    resourceVersion: "44"
    uid: 89b64e68-cca0-4d47-a219-ba06220d6ff2
  spec:
    providerID: metal://healthy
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
      bootID: healthy-boot-0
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
      kubernetes.io/os: linux
      pool: gpus
    name: unrepaired
    resourceVersion: "212"
    uid: ce6a001d-f01c-4d52-9621-0cc5e4938b4a
  spec:
    providerID: metal://unrepaired
  status:
    allocatable:
      nvidia.com/gpu: "2"
    capacity:
      nvidia.com/gpu: "2"
    conditions:
    - lastHeartbeatTime: "2000-01-01T02:45:00Z"
      lastTransitionTime: "2000-01-01T02:45:00Z"
      message: 'the driver has lost a GPU: it fell off the bus or is not responding'
      reason: GPULost
      status: "False"
      type: fettle.dev/GPUHardwareHealthy
    - lastHeartbeatTime: "2000-01-01T02:45:00Z"
      lastTransitionTime: "2000-01-01T02:45:00Z"
      message: 'the driver has lost a GPU: it fell off the bus or is not responding'
      reason: GPULost
      status: "False"
      type: fettle.dev/GPUReady
    - lastHeartbeatTime: "2000-01-01T02:45:00Z"
      lastTransitionTime: "2000-01-01T02:45:00Z"
      message: 'the driver has lost a GPU: it fell off the bus or is not responding'
      reason: GPULost
      status: "False"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T02:45:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/KernelReady
    - lastHeartbeatTime: "2000-01-01T02:45:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T02:45:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NoServiceNeeded
    - lastHeartbeatTime: "2000-01-01T02:45:00Z"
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
      bootID: unrepaired-boot-0
      containerRuntimeVersion: ""
      kernelVersion: ""
      kubeProxyVersion: ""
      kubeletVersion: ""
      machineID: ""
      operatingSystem: ""
      osImage: ""
      systemUUID: ""
kind: List
