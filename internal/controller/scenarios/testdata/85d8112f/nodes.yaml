apiVersion: v1
items:
- apiVersion: v1
  kind: Node
  metadata:
    annotations:
      cluster-autoscaler.kubernetes.io/scale-down-disabled: "true"
      fettle.dev/cordoned: "true"
      fettle.dev/maintenance: draining
      fettle.dev/maintenance-records: '[{"key":"12766d1a774bc2fc63776041","uid":"b26b0b06-2821-4572-bea6-9256a9dc6732","created":"2000-01-01T00:20:27Z","status":{"phase":"Draining","nodeUID":"9d98b4b5-28a6-4860-b7e6-9ecfb3bd10e2","bootID":"draining-boot-0","startTime":"2000-01-01T00:20:27Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T00:20:27Z"}],"admission":{"id":"b26b0b06-2821-4572-bea6-9256a9dc6732-1","notAfter":"2000-01-01T02:20:27Z","picked":"2000-01-01T00:20:27Z","before":[{"type":"fettle.dev/Healthy","status":"True","host":{}},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}},"name":"draining","object":"b26b0b06-2821-4572-bea6-9256a9dc6732"}]'
      fettle.dev/opt-out-annotations: '{"cluster-autoscaler.kubernetes.io/scale-down-disabled":{"set":"true"},"karpenter.sh/do-not-disrupt":{"set":"true"}}'
      karpenter.sh/do-not-disrupt: "true"
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 2
    labels:
      pool: other
    name: draining
    resourceVersion: "1002"
    uid: 9d98b4b5-28a6-4860-b7e6-9ecfb3bd10e2
  spec:
    unschedulable: true
  status:
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T00:20:27Z"
      reason: RequestedByFettle
      status: "True"
      type: MaintenanceInProgress
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T00:20:27Z"
      reason: RequestedByFettle
      status: "True"
      type: DrainInProgress
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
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
      bootID: draining-boot-0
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
      fettle.dev/maintenance-records: '[{"key":"5997140e60c0d0b31ca528f5","uid":"b7167d72-69b8-4590-9e71-dd676c1ad4bb","created":"2000-01-01T00:04:02Z","status":{"phase":"Succeeded","reason":"Verified","message":"reboot
        worked and the node is no less healthy than before","nodeUID":"ab622c3b-0ae1-4522-b274-c5f9540ee5b7","bootID":"finished-boot-0","startTime":"2000-01-01T00:04:03Z","endTime":"2000-01-01T00:05:03Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T00:04:03Z","actionTime":"2000-01-01T00:04:03Z","verifyTime":"2000-01-01T00:05:03Z","endTime":"2000-01-01T00:05:03Z","result":"Succeeded","bootIDBefore":"finished-boot-0","bootIDAfter":"finished-boot-1"}]},"name":"finished","object":"b7167d72-69b8-4590-9e71-dd676c1ad4bb"}]'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 3
    labels:
      pool: other
    name: finished
    resourceVersion: "386"
    uid: ab622c3b-0ae1-4522-b274-c5f9540ee5b7
  spec: {}
  status:
    conditions:
    - lastHeartbeatTime: "2000-01-01T00:05:03Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T00:05:03Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T00:05:03Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T00:04:51Z"
      lastTransitionTime: "2000-01-01T00:04:51Z"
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
      fettle.dev/maintenance: halted-948fd307
      fettle.dev/maintenance-records: '[{"key":"03540bc3e376d31dc8ce1294","uid":"60372eb0-c638-4ad5-9943-3486240a62f6","created":"2000-01-01T00:04:03Z","status":{"phase":"Quarantined","reason":"StepsFailed","message":"reboot:
        reboot: simulated failure; to return the node to service, run: kubectl fettle
        release halted","nodeUID":"fe763f8e-da40-4f74-827c-30f4baaa90cf","bootID":"halted-boot-0","trigger":{"policy":"halted","rule":"gpu","check":"gpu-xid","reason":"Simulated","message":"broken","since":"2000-01-01T00:04:03Z"},"startTime":"2000-01-01T00:04:04Z","endTime":"2000-01-01T00:05:04Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T00:04:04Z","actionTime":"2000-01-01T00:04:04Z","endTime":"2000-01-01T00:05:04Z","result":"Failed","message":"reboot:
        simulated failure","bootIDBefore":"halted-boot-0","bootIDAfter":"halted-boot-0"}]},"name":"halted-948fd307","object":"60372eb0-c638-4ad5-9943-3486240a62f6"}]'
      fettle.dev/taints: '[{"key":"r.example.com/network","effect":"NoSchedule","rules":["76595ee7-f74f-41b6-ae55-774d352777f2"]}]'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 3
    labels:
      pool: halted
    name: halted
    resourceVersion: "406"
    uid: fe763f8e-da40-4f74-827c-30f4baaa90cf
  spec:
    taints:
    - effect: NoSchedule
      key: r.example.com/network
      value: pending
    unschedulable: true
  status:
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T00:05:04Z"
      message: 'Maintenance halted-948fd307: reboot: reboot: simulated failure; to
        return the node to service, run: kubectl fettle release halted'
      reason: Quarantined
      status: "True"
      type: repair.fettle.dev/Quarantined
    - lastHeartbeatTime: "2000-01-01T00:04:03Z"
      lastTransitionTime: "2000-01-01T00:04:03Z"
      message: broken
      reason: Simulated
      status: "False"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T00:04:03Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T00:04:03Z"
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
      bootID: halted-boot-0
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
      fettle.dev/health-before: '{"tuning":{"unverified":[{"type":"fettle.dev/Healthy","status":"True","host":{}},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}],"versions":"008a5146d5511fc4"}}'
      fettle.dev/mirror: '{"tuning":"4c5e4e441d00"}'
      fettle.dev/nodewright-seen: "true"
      nodewright.nvidia.com/cordon_tuning: "true"
      nodewright.nvidia.com/nodeState_tuning: '{"tuning|1.0.0":{"name":"tuning","version":"1.0.0","image":"example.com/tuning","stage":"post-interrupt","state":"complete"}}'
      nodewright.nvidia.com/status_tuning: erroring
      nodewright.nvidia.com/version_tuning: devel
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 2
    labels:
      nodewright.nvidia.com/status: erroring
      nodewright.nvidia.com/status_tuning: erroring
      pool: a
    name: harmed
    resourceVersion: "731"
    uid: f723358e-f008-483f-984c-d28d002073d5
  spec:
    unschedulable: true
  status:
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T00:14:02Z"
      reason: Incomplete
      status: "True"
      type: nodewright.nvidia.com/tuning/NotReady
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T00:14:02Z"
      reason: Package(s) Erroring or Unknown
      status: "True"
      type: nodewright.nvidia.com/tuning/Erroring
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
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
      bootID: harmed-boot-0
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
      fettle.dev/maintenance: hold
      fettle.dev/maintenance-records: '[{"key":"b81d82da52421d599d08a307","uid":"fb0405a8-5ce7-4c0d-ab7d-d4fc092b0f47","created":"2000-01-01T00:04:02Z","status":{"phase":"OnHold","nodeUID":"8dee5930-fab8-4baf-bae1-7291c4a44fc0","bootID":"hold-boot-0","startTime":"2000-01-01T00:04:03Z","attempts":[{"step":0,"action":"hold","startTime":"2000-01-01T00:04:03Z","actionTime":"2000-01-01T00:04:03Z","bootIDBefore":"hold-boot-0"}],"admission":{"id":"fb0405a8-5ce7-4c0d-ab7d-d4fc092b0f47-1","drained":true,"notAfter":"2000-01-01T02:04:03Z","picked":"2000-01-01T00:04:03Z","before":[{"type":"fettle.dev/Healthy","status":"True","host":{}},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}},"name":"hold","object":"fb0405a8-5ce7-4c0d-ab7d-d4fc092b0f47"}]'
      fettle.dev/opt-out-annotations: '{"cluster-autoscaler.kubernetes.io/scale-down-disabled":{"set":"true"},"karpenter.sh/do-not-disrupt":{"set":"true"}}'
      karpenter.sh/do-not-disrupt: "true"
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 2
    labels:
      pool: other
    name: hold
    resourceVersion: "293"
    uid: 8dee5930-fab8-4baf-bae1-7291c4a44fc0
  spec:
    unschedulable: true
  status:
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T00:04:03Z"
      reason: RequestedByFettle
      status: "True"
      type: MaintenanceInProgress
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T00:04:03Z"
      reason: RequestedByFettle
      status: "True"
      type: Drained
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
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
      bootID: hold-boot-0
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
      fettle.dev/maintenance: over-budget-a9c0da85
      fettle.dev/maintenance-records: '[{"key":"da9033e6ffecad4c79eaf6b3","uid":"0709f4ee-64f6-484b-8506-2920790b1d66","created":"2000-01-01T00:19:25Z","status":{"phase":"Working","nodeUID":"43128a94-e364-4851-90aa-5a38af352396","bootID":"over-budget-boot-0","trigger":{"policy":"resumed","rule":"gpu","check":"gpu-xid","reason":"Simulated","message":"broken","since":"2000-01-01T00:19:25Z"},"startTime":"2000-01-01T00:19:25Z","overBudget":true,"attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T00:19:25Z","actionTime":"2000-01-01T00:19:25Z","bootIDBefore":"over-budget-boot-0"}],"admission":{"id":"0709f4ee-64f6-484b-8506-2920790b1d66-1","drained":true,"notAfter":"2000-01-01T02:19:25Z","picked":"2000-01-01T00:19:25Z","before":[{"type":"fettle.dev/Healthy","status":"False","host":{"failing":[{"check":"gpu-xid","status":"fatal","reason":"Simulated"}]}},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}},"name":"over-budget-a9c0da85","object":"0709f4ee-64f6-484b-8506-2920790b1d66"}]'
      fettle.dev/opt-out-annotations: '{"cluster-autoscaler.kubernetes.io/scale-down-disabled":{"set":"true"},"karpenter.sh/do-not-disrupt":{"set":"true"}}'
      karpenter.sh/do-not-disrupt: "true"
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 2
    labels:
      pool: resumed
    name: over-budget
    resourceVersion: "975"
    uid: 43128a94-e364-4851-90aa-5a38af352396
  spec:
    unschedulable: true
  status:
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T00:19:25Z"
      reason: RequestedByFettle
      status: "True"
      type: MaintenanceInProgress
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T00:19:25Z"
      reason: RequestedByFettle
      status: "True"
      type: Drained
    - lastHeartbeatTime: "2000-01-01T00:20:25Z"
      lastTransitionTime: "2000-01-01T00:19:25Z"
      message: broken
      reason: Simulated
      status: "False"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T00:20:25Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T00:20:25Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T00:20:13Z"
      lastTransitionTime: "2000-01-01T00:20:13Z"
      message: node is shutting down
      reason: KubeletReady
      status: "True"
      type: Ready
    daemonEndpoints:
      kubeletEndpoint:
        Port: 0
    nodeInfo:
      architecture: ""
      bootID: over-budget-boot-1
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
      fettle.dev/maintenance: resumed-5922d739
      fettle.dev/maintenance-records: '[{"key":"71125d5990ace978512c2016","uid":"acd0e42f-7e2c-4e7c-8507-8a59e0b8f3d2","created":"2000-01-01T00:04:03Z","status":{"phase":"Quarantined","reason":"StepsFailed","message":"reboot:
        reboot: simulated failure; to return the node to service, run: kubectl fettle
        release resumed","nodeUID":"9a81dce4-5436-4814-b213-6d043ebc29c9","bootID":"resumed-boot-0","trigger":{"policy":"resumed","rule":"gpu","check":"gpu-xid","reason":"Simulated","message":"broken","since":"2000-01-01T00:04:03Z"},"startTime":"2000-01-01T00:04:04Z","endTime":"2000-01-01T00:05:04Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T00:04:04Z","actionTime":"2000-01-01T00:04:04Z","endTime":"2000-01-01T00:05:04Z","result":"Failed","message":"reboot:
        simulated failure","bootIDBefore":"resumed-boot-0","bootIDAfter":"resumed-boot-0"}]},"name":"resumed-5922d739","object":"acd0e42f-7e2c-4e7c-8507-8a59e0b8f3d2"}]'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 2
    labels:
      pool: resumed
    name: resumed
    resourceVersion: "405"
    uid: 9a81dce4-5436-4814-b213-6d043ebc29c9
  spec:
    unschedulable: true
  status:
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T00:05:04Z"
      message: 'Maintenance resumed-5922d739: reboot: reboot: simulated failure; to
        return the node to service, run: kubectl fettle release resumed'
      reason: Quarantined
      status: "True"
      type: repair.fettle.dev/Quarantined
    - lastHeartbeatTime: "2000-01-01T00:04:03Z"
      lastTransitionTime: "2000-01-01T00:04:03Z"
      message: broken
      reason: Simulated
      status: "False"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T00:04:03Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T00:04:03Z"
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
      bootID: resumed-boot-0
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
    generation: 3
    labels:
      pool: resumed
    name: self-healed
    resourceVersion: "311"
    uid: bfb4c5a5-1513-480b-b05d-dac5193ccc1e
  spec: {}
  status:
    conditions:
    - lastHeartbeatTime: "2000-01-01T00:04:03Z"
      lastTransitionTime: "2000-01-01T00:04:03Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T00:04:03Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T00:04:03Z"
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
      bootID: self-healed-boot-0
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
      pool: a
    name: untouched
    resourceVersion: "26"
    uid: d258ac00-085a-4eaf-9f56-ddd7ac444fbe
  spec: {}
  status:
    conditions:
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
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
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    labels:
      pool: other
    name: waiting
    resourceVersion: "40"
    uid: bd55a9d5-f1c3-4efc-b972-f49f9b5509b7
  spec: {}
  status:
    conditions:
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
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
      bootID: waiting-boot-0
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
      fettle.dev/maintenance-records: '[{"key":"a9b7eac17ec84b9a4430b874","uid":"21a3cfee-a66d-4949-9dad-afc6f2fa9112","created":"2000-01-01T00:20:27Z","status":{"phase":"Working","nodeUID":"625e5863-db0c-43ba-98f9-6eb9b6163f84","bootID":"working-boot-0","startTime":"2000-01-01T00:20:27Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T00:20:27Z","actionTime":"2000-01-01T00:20:27Z","bootIDBefore":"working-boot-0"}],"admission":{"id":"21a3cfee-a66d-4949-9dad-afc6f2fa9112-1","drained":true,"notAfter":"2000-01-01T02:20:27Z","picked":"2000-01-01T00:20:27Z","before":[{"type":"fettle.dev/Healthy","status":"True","host":{}},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}},"name":"working","object":"21a3cfee-a66d-4949-9dad-afc6f2fa9112"}]'
      fettle.dev/opt-out-annotations: '{"cluster-autoscaler.kubernetes.io/scale-down-disabled":{"set":"true"},"karpenter.sh/do-not-disrupt":{"set":"true"}}'
      karpenter.sh/do-not-disrupt: "true"
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 2
    labels:
      pool: other
    name: working
    resourceVersion: "1005"
    uid: 625e5863-db0c-43ba-98f9-6eb9b6163f84
  spec:
    unschedulable: true
  status:
    conditions:
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T00:20:27Z"
      reason: RequestedByFettle
      status: "True"
      type: MaintenanceInProgress
    - lastHeartbeatTime: null
      lastTransitionTime: "2000-01-01T00:20:27Z"
      reason: RequestedByFettle
      status: "True"
      type: Drained
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/Healthy
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/NetworkReady
    - lastHeartbeatTime: "2000-01-01T00:00:00Z"
      lastTransitionTime: "2000-01-01T00:00:00Z"
      reason: AllChecksOK
      status: "True"
      type: fettle.dev/StorageReady
    - lastHeartbeatTime: "2000-01-01T00:20:27Z"
      lastTransitionTime: "2000-01-01T00:20:27Z"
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
