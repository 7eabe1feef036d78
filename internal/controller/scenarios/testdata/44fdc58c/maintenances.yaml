apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"cf32941d00fda6d5bd0e04c4","uid":"97487192-7ee0-4f0b-80f0-1d98343ba94e","created":"2000-01-01T02:21:14Z","status":{"phase":"Waiting","nodeUID":"79beb308-2c9d-4237-bacc-28634831cb7f","bootID":"awaits-job-boot-0","trigger":{"policy":"default","rule":"gpu-row-remap","check":"gpu-memory","reason":"RowRemapPending","message":"a
        faulty GPU memory row will be remapped at the next reset","subjects":["0000:11:00.0"],"since":"2000-01-01T02:21:13Z","bootID":"awaits-job-boot-0"},"evidence":{"time":"2000-01-01T02:21:14Z","providerID":"metal://awaits-job","system":{"model":"Simulated
        server","serial":"awaits-job-part-5"},"faults":[{"check":"gpu-memory","status":"degraded","reason":"RowRemapPending","class":"NeedsService","message":"a
        faulty GPU memory row will be remapped at the next reset","subjects":["0000:11:00.0"],"since":"2000-01-01T02:21:13Z","condition":"fettle.dev/GPUReady"}],"faultyParts":[{"kind":"GPU","address":"0000:11:00.0","serial":"awaits-job-part-3","model":"Simulated
        GPU"}],"otherParts":[{"kind":"GPU","address":"0000:10:00.0","serial":"awaits-job-part-1"},{"kind":"RDMACard","address":"0000:80:00.0","name":"mlx5_0","serial":"awaits-job-part-2"},{"kind":"RDMACard","address":"0000:81:00.0","name":"mlx5_1","serial":"awaits-job-part-4"}]},"closeTime":"2000-01-01T02:21:14Z"}}'
      fettle.dev/repair-settings: e18f332b069e208a
    creationTimestamp: "2000-01-01T02:21:14Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: awaits-job-febc9c75
    resourceVersion: "12458"
    uid: 97487192-7ee0-4f0b-80f0-1d98343ba94e
  spec:
    drainConfig:
      deleteEmptyDirData: true
      force: true
      ignoreDaemonSets: true
      onTimeout: Wait
      timeout: 30m0s
    nodeName: awaits-job
    reason: gpu-memory reports RowRemapPending
    repair:
      finishJobs: true
      policy: default
      rule: gpu-row-remap
      when:
      - reasons:
        - RowRemapPending
        - PageRetirementPending
        - GPURepairPending
        - GPUNeedsDrainAndReset
    steps:
    - reboot: {}
    urgency: Urgent
    verify:
      soak: 2m0s
      timeout: 15m0s
  status:
    bootID: awaits-job-boot-0
    closeTime: "2000-01-01T02:21:14Z"
    conditions:
    - lastTransitionTime: "2000-01-01T02:21:14Z"
      message: ""
      reason: Waiting
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T02:21:14Z"
      message: ""
      reason: Waiting
      status: "False"
      type: Finished
    - lastTransitionTime: "2000-01-01T02:21:14Z"
      message: 'waiting for protected pods to finish: default/training'
      reason: Waiting
      status: "True"
      type: Reconciling
    evidence:
      faults:
      - check: gpu-memory
        class: NeedsService
        condition: fettle.dev/GPUReady
        message: a faulty GPU memory row will be remapped at the next reset
        reason: RowRemapPending
        since: "2000-01-01T02:21:13Z"
        status: degraded
        subjects:
        - "0000:11:00.0"
      faultyParts:
      - address: "0000:11:00.0"
        kind: GPU
        model: Simulated GPU
        serial: awaits-job-part-3
      otherParts:
      - address: "0000:10:00.0"
        kind: GPU
        serial: awaits-job-part-1
      - address: 0000:80:00.0
        kind: RDMACard
        name: mlx5_0
        serial: awaits-job-part-2
      - address: 0000:81:00.0
        kind: RDMACard
        name: mlx5_1
        serial: awaits-job-part-4
      providerID: metal://awaits-job
      system:
        model: Simulated server
        serial: awaits-job-part-5
      time: "2000-01-01T02:21:14Z"
    nodeUID: 79beb308-2c9d-4237-bacc-28634831cb7f
    observedGeneration: 1
    phase: Waiting
    trigger:
      bootID: awaits-job-boot-0
      check: gpu-memory
      message: a faulty GPU memory row will be remapped at the next reset
      policy: default
      reason: RowRemapPending
      rule: gpu-row-remap
      since: "2000-01-01T02:21:13Z"
      subjects:
      - "0000:11:00.0"
    waitingFor:
      message: 'waiting for protected pods to finish: default/training'
      reason: NonInterruptPodsRunning
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"7b379915b9f7da07eca91927","uid":"cf5a3c8f-500b-413f-880d-6eb3b21d231f","created":"2000-01-01T02:20:13Z","status":{"phase":"Quarantined","reason":"NeedsTechnician","message":"gpu-xid
        reports XidFatal; to return the node to service, run: kubectl fettle release
        fatal-xid","nodeUID":"4af93174-9003-41c4-a8b5-96d0505a90ac","bootID":"fatal-xid-boot-0","trigger":{"policy":"default","rule":"gpu-broken","check":"gpu-xid","reason":"XidFatal","message":"the
        driver logged a GPU or NVSwitch error that a reset or reboot does not fix","subjects":["0000:11:00.0"],"since":"2000-01-01T02:20:12Z"},"evidence":{"time":"2000-01-01T02:20:13Z","providerID":"metal://fatal-xid","system":{"model":"Simulated
        server","serial":"fatal-xid-part-5"},"location":{"clique":"7f3c1a52-9be4-4d06-8a71-000000000003.2","chassis":"1821325191344","tray":"3","slot":"10"},"faults":[{"check":"gpu-xid","status":"fatal","reason":"XidFatal","class":"Broken","message":"the
        driver logged a GPU or NVSwitch error that a reset or reboot does not fix","subjects":["0000:11:00.0"],"kernelLog":["NVRM:
        Xid (PCI:0000:11:00): 54, pid=4711, Auxiliary power is not connected to the
        GPU board"],"since":"2000-01-01T02:20:12Z","condition":"fettle.dev/GPUReady"}],"faultyParts":[{"kind":"GPU","address":"0000:11:00.0","serial":"fatal-xid-part-3","model":"Simulated
        GPU"}],"otherParts":[{"kind":"GPU","address":"0000:10:00.0","serial":"fatal-xid-part-1"},{"kind":"RDMACard","address":"0000:80:00.0","name":"mlx5_0","serial":"fatal-xid-part-2"},{"kind":"RDMACard","address":"0000:81:00.0","name":"mlx5_1","serial":"fatal-xid-part-4"}]},"handoverTime":"2000-01-01T02:20:43Z","startTime":"2000-01-01T02:20:13Z","endTime":"2000-01-01T02:20:13Z","admission":{"id":"cf5a3c8f-500b-413f-880d-6eb3b21d231f","notAfter":"2000-01-01T04:20:13Z","picked":"2000-01-01T02:20:13Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"False","host":{"failing":[{"check":"gpu-xid","status":"fatal","reason":"XidFatal","condition":"fettle.dev/GPUReady","class":"Broken"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"False"},{"type":"fettle.dev/Healthy","status":"False"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}}}'
      fettle.dev/repair-settings: 5b7e5d8d947fa779
    creationTimestamp: "2000-01-01T02:20:13Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: fatal-xid-3249ae59
    resourceVersion: "12373"
    uid: cf5a3c8f-500b-413f-880d-6eb3b21d231f
  spec:
    drainConfig:
      deleteEmptyDirData: true
      force: true
      ignoreDaemonSets: true
      onTimeout: Wait
      timeout: 30m0s
    nodeName: fatal-xid
    reason: gpu-xid reports XidFatal
    repair:
      policy: default
      rule: gpu-broken
      when:
      - reasons:
        - XidFatal
        - RowRemapFailed
        - SRAMThresholdExceeded
        - GPUMemoryUnrepairable
    steps:
    - quarantine: {}
    urgency: Urgent
    verify:
      soak: 2m0s
      timeout: 15m0s
  status:
    admission:
      before:
      - host:
          failing:
          - check: gpu-xid
            class: Broken
            condition: fettle.dev/GPUReady
            reason: XidFatal
            status: fatal
          offeredGPUs: true
        status: "False"
        type: fettle.dev/GPUHardwareHealthy
      - status: "False"
        type: fettle.dev/GPUReady
      - status: "False"
        type: fettle.dev/Healthy
      - status: "True"
        type: fettle.dev/KernelReady
      - status: "True"
        type: fettle.dev/NetworkReady
      - status: "True"
        type: fettle.dev/StorageReady
      - status: "True"
        type: Ready
      id: cf5a3c8f-500b-413f-880d-6eb3b21d231f
      notAfter: "2000-01-01T04:20:13Z"
      picked: "2000-01-01T02:20:13Z"
    bootID: fatal-xid-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T02:20:13Z"
      message: ""
      reason: Quarantined
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T02:20:13Z"
      message: ""
      reason: Quarantined
      status: "True"
      type: Finished
    - lastTransitionTime: "2000-01-01T02:20:43Z"
      message: 'safe to switch off: no pods remain besides those of DaemonSets, the
        kubelet and Fettle'
      reason: NoPodsRemain
      status: "True"
      type: SafeToSwitchOff
    - lastTransitionTime: "2000-01-01T02:20:12Z"
      message: ""
      reason: Draining
      status: "True"
      type: DrainStarted
    endTime: "2000-01-01T02:20:13Z"
    evictedPods:
      count: 1
      names:
      - default/web-1
    evidence:
      faults:
      - check: gpu-xid
        class: Broken
        condition: fettle.dev/GPUReady
        kernelLog:
        - 'NVRM: Xid (PCI:0000:11:00): 54, pid=4711, Auxiliary power is not connected
          to the GPU board'
        message: the driver logged a GPU or NVSwitch error that a reset or reboot
          does not fix
        reason: XidFatal
        since: "2000-01-01T02:20:12Z"
        status: fatal
        subjects:
        - "0000:11:00.0"
      faultyParts:
      - address: "0000:11:00.0"
        kind: GPU
        model: Simulated GPU
        serial: fatal-xid-part-3
      location:
        chassis: "1821325191344"
        clique: 7f3c1a52-9be4-4d06-8a71-000000000003.2
        slot: "10"
        tray: "3"
      otherParts:
      - address: "0000:10:00.0"
        kind: GPU
        serial: fatal-xid-part-1
      - address: 0000:80:00.0
        kind: RDMACard
        name: mlx5_0
        serial: fatal-xid-part-2
      - address: 0000:81:00.0
        kind: RDMACard
        name: mlx5_1
        serial: fatal-xid-part-4
      providerID: metal://fatal-xid
      system:
        model: Simulated server
        serial: fatal-xid-part-5
      time: "2000-01-01T02:20:13Z"
    handoverTime: "2000-01-01T02:20:43Z"
    message: 'gpu-xid reports XidFatal; to return the node to service, run: kubectl
      fettle release fatal-xid'
    nodeUID: 4af93174-9003-41c4-a8b5-96d0505a90ac
    observedGeneration: 1
    phase: Quarantined
    reason: NeedsTechnician
    startTime: "2000-01-01T02:20:13Z"
    trigger:
      check: gpu-xid
      message: the driver logged a GPU or NVSwitch error that a reset or reboot does
        not fix
      policy: default
      reason: XidFatal
      rule: gpu-broken
      since: "2000-01-01T02:20:12Z"
      subjects:
      - "0000:11:00.0"
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"5997140e60c0d0b31ca528f5","uid":"2c4d8d31-f77b-4fa4-9ed5-b2a49fb9e948","created":"2000-01-01T02:03:00Z","status":{"phase":"Succeeded","reason":"Verified","message":"reboot
        worked and the node is no less healthy than before","nodeUID":"c819724b-0be9-4edb-acc4-c5a148c3d2e4","bootID":"finished-boot-0","startTime":"2000-01-01T02:03:00Z","endTime":"2000-01-01T02:04:00Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T02:03:00Z","actionTime":"2000-01-01T02:03:00Z","verifyTime":"2000-01-01T02:04:00Z","endTime":"2000-01-01T02:04:00Z","result":"Succeeded","bootIDBefore":"finished-boot-0","bootIDAfter":"finished-boot-1"}]}}'
    creationTimestamp: "2000-01-01T02:03:00Z"
    generation: 1
    name: finished
    resourceVersion: "10635"
    uid: 2c4d8d31-f77b-4fa4-9ed5-b2a49fb9e948
  spec:
    nodeName: finished
    reason: test
    steps:
    - reboot: {}
    urgency: Planned
  status:
    attempts:
    - action: reboot
      actionTime: "2000-01-01T02:03:00Z"
      bootIDAfter: finished-boot-1
      bootIDBefore: finished-boot-0
      endTime: "2000-01-01T02:04:00Z"
      result: Succeeded
      startTime: "2000-01-01T02:03:00Z"
      step: 0
      verifyTime: "2000-01-01T02:04:00Z"
    bootID: finished-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T02:04:00Z"
      message: ""
      reason: Succeeded
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T02:04:00Z"
      message: ""
      reason: Succeeded
      status: "True"
      type: Finished
    endTime: "2000-01-01T02:04:00Z"
    message: reboot worked and the node is no less healthy than before
    nodeUID: c819724b-0be9-4edb-acc4-c5a148c3d2e4
    observedGeneration: 1
    phase: Succeeded
    reason: Verified
    startTime: "2000-01-01T02:03:00Z"
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"dbe238020119552d9604f6b7","uid":"3ce36b2b-87fa-4205-af07-f4ace1df4a70","created":"2000-01-01T02:26:14Z","status":{"phase":"Quarantined","reason":"NeedsTechnician","message":"bmc
        reports FanFailed; other nodes share the fault, and the node is verified when
        it ends; to return the node to service, run: kubectl fettle release incident-1","nodeUID":"8a3e9c23-9534-4d0c-be77-3d621781e3af","bootID":"incident-1-boot-0","trigger":{"policy":"default","rule":"service-part","check":"bmc","reason":"FanFailed","message":"a
        fan has failed or is critically slow","subjects":["Fan 3"],"since":"2000-01-01T02:21:14Z","bootID":"incident-1-boot-0"},"evidence":{"time":"2000-01-01T02:26:14Z","providerID":"metal://incident-1","system":{"model":"Simulated
        server","serial":"incident-1-part-5"},"faults":[{"check":"bmc","status":"degraded","reason":"FanFailed","class":"NeedsService","message":"a
        fan has failed or is critically slow","subjects":["Fan 3"],"since":"2000-01-01T02:21:14Z","condition":"fettle.dev/KernelReady"}],"otherParts":[{"kind":"GPU","address":"0000:10:00.0","serial":"incident-1-part-1"},{"kind":"GPU","address":"0000:11:00.0","serial":"incident-1-part-3"},{"kind":"RDMACard","address":"0000:80:00.0","name":"mlx5_0","serial":"incident-1-part-2"},{"kind":"RDMACard","address":"0000:81:00.0","name":"mlx5_1","serial":"incident-1-part-4"}]},"handoverTime":"2000-01-01T02:26:14Z","startTime":"2000-01-01T02:26:14Z","endTime":"2000-01-01T02:26:14Z","admission":{"id":"3ce36b2b-87fa-4205-af07-f4ace1df4a70","notAfter":"2000-01-01T04:26:14Z","picked":"2000-01-01T02:26:14Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"True","host":{"failing":[{"check":"bmc","status":"degraded","reason":"FanFailed","condition":"fettle.dev/KernelReady","class":"NeedsService"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"True"},{"type":"fettle.dev/Healthy","status":"True"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}}}'
      fettle.dev/repair-settings: c639eeb03e9600fc
      fettle.dev/shared-cause: '{"check":"bmc","reason":"FanFailed","since":"2000-01-01T02:21:14Z"}'
    creationTimestamp: "2000-01-01T02:26:14Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: incident-1-48371099
    resourceVersion: "12971"
    uid: 3ce36b2b-87fa-4205-af07-f4ace1df4a70
  spec:
    drainConfig:
      deleteEmptyDirData: true
      force: true
      ignoreDaemonSets: true
      onTimeout: Wait
      timeout: 30m0s
    nodeName: incident-1
    reason: bmc reports FanFailed
    repair:
      finishJobs: true
      policy: default
      rule: service-part
      when:
      - for: 5m0s
        reasons:
        - FanFailed
        - PowerSupplyFailed
        - GPUOverheating
        - GPUPowerBrake
      - for: 5m0s
        reasons:
        - InfiniBandFlapping
        - InfiniBandPortErrors
        - NVLinkRecovering
        - NVLinkErrors
      - reasons:
        - NVMeCriticalWarning
        - TooManyRowsRemapped
        - ECCErrorsOverLife
    steps:
    - quarantine: {}
    urgency: Urgent
    verify:
      soak: 2m0s
      timeout: 15m0s
  status:
    admission:
      before:
      - host:
          failing:
          - check: bmc
            class: NeedsService
            condition: fettle.dev/KernelReady
            reason: FanFailed
            status: degraded
          offeredGPUs: true
        status: "True"
        type: fettle.dev/GPUHardwareHealthy
      - status: "True"
        type: fettle.dev/GPUReady
      - status: "True"
        type: fettle.dev/Healthy
      - status: "True"
        type: fettle.dev/KernelReady
      - status: "True"
        type: fettle.dev/NetworkReady
      - status: "True"
        type: fettle.dev/StorageReady
      - status: "True"
        type: Ready
      id: 3ce36b2b-87fa-4205-af07-f4ace1df4a70
      notAfter: "2000-01-01T04:26:14Z"
      picked: "2000-01-01T02:26:14Z"
    bootID: incident-1-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T02:26:14Z"
      message: ""
      reason: Quarantined
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T02:26:14Z"
      message: ""
      reason: Quarantined
      status: "True"
      type: Finished
    - lastTransitionTime: "2000-01-01T02:26:14Z"
      message: 'safe to switch off: no pods remain besides those of DaemonSets, the
        kubelet and Fettle'
      reason: NoPodsRemain
      status: "True"
      type: SafeToSwitchOff
    endTime: "2000-01-01T02:26:14Z"
    evidence:
      faults:
      - check: bmc
        class: NeedsService
        condition: fettle.dev/KernelReady
        message: a fan has failed or is critically slow
        reason: FanFailed
        since: "2000-01-01T02:21:14Z"
        status: degraded
        subjects:
        - Fan 3
      otherParts:
      - address: "0000:10:00.0"
        kind: GPU
        serial: incident-1-part-1
      - address: "0000:11:00.0"
        kind: GPU
        serial: incident-1-part-3
      - address: 0000:80:00.0
        kind: RDMACard
        name: mlx5_0
        serial: incident-1-part-2
      - address: 0000:81:00.0
        kind: RDMACard
        name: mlx5_1
        serial: incident-1-part-4
      providerID: metal://incident-1
      system:
        model: Simulated server
        serial: incident-1-part-5
      time: "2000-01-01T02:26:14Z"
    handoverTime: "2000-01-01T02:26:14Z"
    message: 'bmc reports FanFailed; other nodes share the fault, and the node is
      verified when it ends; to return the node to service, run: kubectl fettle release
      incident-1'
    nodeUID: 8a3e9c23-9534-4d0c-be77-3d621781e3af
    observedGeneration: 1
    phase: Quarantined
    reason: NeedsTechnician
    startTime: "2000-01-01T02:26:14Z"
    trigger:
      bootID: incident-1-boot-0
      check: bmc
      message: a fan has failed or is critically slow
      policy: default
      reason: FanFailed
      rule: service-part
      since: "2000-01-01T02:21:14Z"
      subjects:
      - Fan 3
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"5cce2d7f92a161d6dad8d9f5","uid":"905fb8f4-3bff-40df-9685-d94704f5ea48","created":"2000-01-01T02:26:14Z","status":{"phase":"Quarantined","reason":"NeedsTechnician","message":"bmc
        reports FanFailed; other nodes share the fault, and the node is verified when
        it ends; to return the node to service, run: kubectl fettle release incident-2","nodeUID":"bfe3d359-4507-4176-b9fd-c294ac349063","bootID":"incident-2-boot-0","trigger":{"policy":"default","rule":"service-part","check":"bmc","reason":"FanFailed","message":"a
        fan has failed or is critically slow","subjects":["Fan 3"],"since":"2000-01-01T02:21:14Z","bootID":"incident-2-boot-0"},"evidence":{"time":"2000-01-01T02:26:14Z","providerID":"metal://incident-2","system":{"model":"Simulated
        server","serial":"incident-2-part-5"},"faults":[{"check":"bmc","status":"degraded","reason":"FanFailed","class":"NeedsService","message":"a
        fan has failed or is critically slow","subjects":["Fan 3"],"since":"2000-01-01T02:21:14Z","condition":"fettle.dev/KernelReady"}],"otherParts":[{"kind":"GPU","address":"0000:10:00.0","serial":"incident-2-part-1"},{"kind":"GPU","address":"0000:11:00.0","serial":"incident-2-part-3"},{"kind":"RDMACard","address":"0000:80:00.0","name":"mlx5_0","serial":"incident-2-part-2"},{"kind":"RDMACard","address":"0000:81:00.0","name":"mlx5_1","serial":"incident-2-part-4"}]},"handoverTime":"2000-01-01T02:26:14Z","startTime":"2000-01-01T02:26:14Z","endTime":"2000-01-01T02:26:14Z","admission":{"id":"905fb8f4-3bff-40df-9685-d94704f5ea48","notAfter":"2000-01-01T04:26:14Z","picked":"2000-01-01T02:26:14Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"True","host":{"failing":[{"check":"bmc","status":"degraded","reason":"FanFailed","condition":"fettle.dev/KernelReady","class":"NeedsService"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"True"},{"type":"fettle.dev/Healthy","status":"True"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}}}'
      fettle.dev/repair-settings: c639eeb03e9600fc
      fettle.dev/shared-cause: '{"check":"bmc","reason":"FanFailed","since":"2000-01-01T02:21:14Z"}'
    creationTimestamp: "2000-01-01T02:26:14Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: incident-2-f8cf7c44
    resourceVersion: "12966"
    uid: 905fb8f4-3bff-40df-9685-d94704f5ea48
  spec:
    drainConfig:
      deleteEmptyDirData: true
      force: true
      ignoreDaemonSets: true
      onTimeout: Wait
      timeout: 30m0s
    nodeName: incident-2
    reason: bmc reports FanFailed
    repair:
      finishJobs: true
      policy: default
      rule: service-part
      when:
      - for: 5m0s
        reasons:
        - FanFailed
        - PowerSupplyFailed
        - GPUOverheating
        - GPUPowerBrake
      - for: 5m0s
        reasons:
        - InfiniBandFlapping
        - InfiniBandPortErrors
        - NVLinkRecovering
        - NVLinkErrors
      - reasons:
        - NVMeCriticalWarning
        - TooManyRowsRemapped
        - ECCErrorsOverLife
    steps:
    - quarantine: {}
    urgency: Urgent
    verify:
      soak: 2m0s
      timeout: 15m0s
  status:
    admission:
      before:
      - host:
          failing:
          - check: bmc
            class: NeedsService
            condition: fettle.dev/KernelReady
            reason: FanFailed
            status: degraded
          offeredGPUs: true
        status: "True"
        type: fettle.dev/GPUHardwareHealthy
      - status: "True"
        type: fettle.dev/GPUReady
      - status: "True"
        type: fettle.dev/Healthy
      - status: "True"
        type: fettle.dev/KernelReady
      - status: "True"
        type: fettle.dev/NetworkReady
      - status: "True"
        type: fettle.dev/StorageReady
      - status: "True"
        type: Ready
      id: 905fb8f4-3bff-40df-9685-d94704f5ea48
      notAfter: "2000-01-01T04:26:14Z"
      picked: "2000-01-01T02:26:14Z"
    bootID: incident-2-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T02:26:14Z"
      message: ""
      reason: Quarantined
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T02:26:14Z"
      message: ""
      reason: Quarantined
      status: "True"
      type: Finished
    - lastTransitionTime: "2000-01-01T02:26:14Z"
      message: 'safe to switch off: no pods remain besides those of DaemonSets, the
        kubelet and Fettle'
      reason: NoPodsRemain
      status: "True"
      type: SafeToSwitchOff
    endTime: "2000-01-01T02:26:14Z"
    evidence:
      faults:
      - check: bmc
        class: NeedsService
        condition: fettle.dev/KernelReady
        message: a fan has failed or is critically slow
        reason: FanFailed
        since: "2000-01-01T02:21:14Z"
        status: degraded
        subjects:
        - Fan 3
      otherParts:
      - address: "0000:10:00.0"
        kind: GPU
        serial: incident-2-part-1
      - address: "0000:11:00.0"
        kind: GPU
        serial: incident-2-part-3
      - address: 0000:80:00.0
        kind: RDMACard
        name: mlx5_0
        serial: incident-2-part-2
      - address: 0000:81:00.0
        kind: RDMACard
        name: mlx5_1
        serial: incident-2-part-4
      providerID: metal://incident-2
      system:
        model: Simulated server
        serial: incident-2-part-5
      time: "2000-01-01T02:26:14Z"
    handoverTime: "2000-01-01T02:26:14Z"
    message: 'bmc reports FanFailed; other nodes share the fault, and the node is
      verified when it ends; to return the node to service, run: kubectl fettle release
      incident-2'
    nodeUID: bfe3d359-4507-4176-b9fd-c294ac349063
    observedGeneration: 1
    phase: Quarantined
    reason: NeedsTechnician
    startTime: "2000-01-01T02:26:14Z"
    trigger:
      bootID: incident-2-boot-0
      check: bmc
      message: a fan has failed or is critically slow
      policy: default
      reason: FanFailed
      rule: service-part
      since: "2000-01-01T02:21:14Z"
      subjects:
      - Fan 3
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"16ff46b28cbbda29802d2f29","uid":"3b737f5c-df2c-4e9e-a203-60e78955d749","created":"2000-01-01T02:26:14Z","status":{"phase":"Quarantined","reason":"NeedsTechnician","message":"bmc
        reports FanFailed; other nodes share the fault, and the node is verified when
        it ends; to return the node to service, run: kubectl fettle release incident-3","nodeUID":"5b7eefd0-c44f-4d96-9219-e5eb410aa3df","bootID":"incident-3-boot-0","trigger":{"policy":"default","rule":"service-part","check":"bmc","reason":"FanFailed","message":"a
        fan has failed or is critically slow","subjects":["Fan 3"],"since":"2000-01-01T02:21:14Z","bootID":"incident-3-boot-0"},"evidence":{"time":"2000-01-01T02:26:14Z","providerID":"metal://incident-3","system":{"model":"Simulated
        server","serial":"incident-3-part-5"},"faults":[{"check":"bmc","status":"degraded","reason":"FanFailed","class":"NeedsService","message":"a
        fan has failed or is critically slow","subjects":["Fan 3"],"since":"2000-01-01T02:21:14Z","condition":"fettle.dev/KernelReady"}],"otherParts":[{"kind":"GPU","address":"0000:10:00.0","serial":"incident-3-part-1"},{"kind":"GPU","address":"0000:11:00.0","serial":"incident-3-part-3"},{"kind":"RDMACard","address":"0000:80:00.0","name":"mlx5_0","serial":"incident-3-part-2"},{"kind":"RDMACard","address":"0000:81:00.0","name":"mlx5_1","serial":"incident-3-part-4"}]},"handoverTime":"2000-01-01T02:26:14Z","startTime":"2000-01-01T02:26:14Z","endTime":"2000-01-01T02:26:14Z","admission":{"id":"3b737f5c-df2c-4e9e-a203-60e78955d749","notAfter":"2000-01-01T04:26:14Z","picked":"2000-01-01T02:26:14Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"True","host":{"failing":[{"check":"bmc","status":"degraded","reason":"FanFailed","condition":"fettle.dev/KernelReady","class":"NeedsService"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"True"},{"type":"fettle.dev/Healthy","status":"True"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}}}'
      fettle.dev/repair-settings: c639eeb03e9600fc
      fettle.dev/shared-cause: '{"check":"bmc","reason":"FanFailed","since":"2000-01-01T02:21:14Z"}'
    creationTimestamp: "2000-01-01T02:26:14Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: incident-3-c865a842
    resourceVersion: "12960"
    uid: 3b737f5c-df2c-4e9e-a203-60e78955d749
  spec:
    drainConfig:
      deleteEmptyDirData: true
      force: true
      ignoreDaemonSets: true
      onTimeout: Wait
      timeout: 30m0s
    nodeName: incident-3
    reason: bmc reports FanFailed
    repair:
      finishJobs: true
      policy: default
      rule: service-part
      when:
      - for: 5m0s
        reasons:
        - FanFailed
        - PowerSupplyFailed
        - GPUOverheating
        - GPUPowerBrake
      - for: 5m0s
        reasons:
        - InfiniBandFlapping
        - InfiniBandPortErrors
        - NVLinkRecovering
        - NVLinkErrors
      - reasons:
        - NVMeCriticalWarning
        - TooManyRowsRemapped
        - ECCErrorsOverLife
    steps:
    - quarantine: {}
    urgency: Urgent
    verify:
      soak: 2m0s
      timeout: 15m0s
  status:
    admission:
      before:
      - host:
          failing:
          - check: bmc
            class: NeedsService
            condition: fettle.dev/KernelReady
            reason: FanFailed
            status: degraded
          offeredGPUs: true
        status: "True"
        type: fettle.dev/GPUHardwareHealthy
      - status: "True"
        type: fettle.dev/GPUReady
      - status: "True"
        type: fettle.dev/Healthy
      - status: "True"
        type: fettle.dev/KernelReady
      - status: "True"
        type: fettle.dev/NetworkReady
      - status: "True"
        type: fettle.dev/StorageReady
      - status: "True"
        type: Ready
      id: 3b737f5c-df2c-4e9e-a203-60e78955d749
      notAfter: "2000-01-01T04:26:14Z"
      picked: "2000-01-01T02:26:14Z"
    bootID: incident-3-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T02:26:14Z"
      message: ""
      reason: Quarantined
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T02:26:14Z"
      message: ""
      reason: Quarantined
      status: "True"
      type: Finished
    - lastTransitionTime: "2000-01-01T02:26:14Z"
      message: 'safe to switch off: no pods remain besides those of DaemonSets, the
        kubelet and Fettle'
      reason: NoPodsRemain
      status: "True"
      type: SafeToSwitchOff
    endTime: "2000-01-01T02:26:14Z"
    evidence:
      faults:
      - check: bmc
        class: NeedsService
        condition: fettle.dev/KernelReady
        message: a fan has failed or is critically slow
        reason: FanFailed
        since: "2000-01-01T02:21:14Z"
        status: degraded
        subjects:
        - Fan 3
      otherParts:
      - address: "0000:10:00.0"
        kind: GPU
        serial: incident-3-part-1
      - address: "0000:11:00.0"
        kind: GPU
        serial: incident-3-part-3
      - address: 0000:80:00.0
        kind: RDMACard
        name: mlx5_0
        serial: incident-3-part-2
      - address: 0000:81:00.0
        kind: RDMACard
        name: mlx5_1
        serial: incident-3-part-4
      providerID: metal://incident-3
      system:
        model: Simulated server
        serial: incident-3-part-5
      time: "2000-01-01T02:26:14Z"
    handoverTime: "2000-01-01T02:26:14Z"
    message: 'bmc reports FanFailed; other nodes share the fault, and the node is
      verified when it ends; to return the node to service, run: kubectl fettle release
      incident-3'
    nodeUID: 5b7eefd0-c44f-4d96-9219-e5eb410aa3df
    observedGeneration: 1
    phase: Quarantined
    reason: NeedsTechnician
    startTime: "2000-01-01T02:26:14Z"
    trigger:
      bootID: incident-3-boot-0
      check: bmc
      message: a fan has failed or is critically slow
      policy: default
      reason: FanFailed
      rule: service-part
      since: "2000-01-01T02:21:14Z"
      subjects:
      - Fan 3
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"8ff6e42fa67e8c0234aa4351","uid":"e4d2f03e-31e4-4208-aa9f-fcbb1976c8b5","created":"2000-01-01T02:04:02Z","status":{"phase":"Quarantined","reason":"NeedsTechnician","message":"the
        node passed its verification during the quarantine; GPU 0000:11:00.0 (released-part-3)
        has not changed","nodeUID":"0dc612d7-ba78-47bd-83d7-3cd019f349ce","bootID":"released-boot-0","trigger":{"policy":"default","rule":"gpu-broken","check":"gpu-xid","reason":"XidFatal","message":"the
        driver logged a GPU or NVSwitch error that a reset or reboot does not fix","subjects":["0000:11:00.0"],"since":"2000-01-01T02:04:01Z"},"evidence":{"time":"2000-01-01T02:04:02Z","providerID":"metal://released","system":{"model":"Simulated
        server","serial":"released-part-5"},"faults":[{"check":"gpu-xid","status":"fatal","reason":"XidFatal","class":"Broken","message":"the
        driver logged a GPU or NVSwitch error that a reset or reboot does not fix","subjects":["0000:11:00.0"],"since":"2000-01-01T02:04:01Z","condition":"fettle.dev/GPUReady"}],"faultyParts":[{"kind":"GPU","address":"0000:11:00.0","serial":"released-part-3","model":"Simulated
        GPU"}]},"handoverTime":"2000-01-01T02:04:02Z","startTime":"2000-01-01T02:04:02Z","endTime":"2000-01-01T02:04:02Z","releaseTime":"2000-01-01T02:08:02Z","releaseReason":"Released","recheck":{"step":0,"action":"verify","startTime":"2000-01-01T02:06:02Z","verifyTime":"2000-01-01T02:06:02Z","endTime":"2000-01-01T02:08:02Z","result":"Succeeded"},"admission":{"id":"e4d2f03e-31e4-4208-aa9f-fcbb1976c8b5-verify-946692362","notAfter":"2000-01-01T04:04:02Z","picked":"2000-01-01T02:04:02Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"False","host":{"failing":[{"check":"gpu-xid","status":"fatal","reason":"XidFatal","condition":"fettle.dev/GPUReady","class":"Broken"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"False"},{"type":"fettle.dev/Healthy","status":"False"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}}}'
      fettle.dev/repair-settings: 5b7e5d8d947fa779
    creationTimestamp: "2000-01-01T02:04:02Z"
    generation: 2
    name: released-a13d0b04
    resourceVersion: "11089"
    uid: e4d2f03e-31e4-4208-aa9f-fcbb1976c8b5
  spec:
    drainConfig:
      deleteEmptyDirData: true
      force: true
      ignoreDaemonSets: true
      onTimeout: Wait
      timeout: 30m0s
    nodeName: released
    reason: gpu-xid reports XidFatal
    released: true
    repair:
      policy: default
      rule: gpu-broken
      when:
      - reasons:
        - XidFatal
        - RowRemapFailed
        - SRAMThresholdExceeded
        - GPUMemoryUnrepairable
    steps:
    - quarantine: {}
    urgency: Urgent
    verify:
      soak: 2m0s
      timeout: 15m0s
  status:
    admission:
      before:
      - host:
          failing:
          - check: gpu-xid
            class: Broken
            condition: fettle.dev/GPUReady
            reason: XidFatal
            status: fatal
          offeredGPUs: true
        status: "False"
        type: fettle.dev/GPUHardwareHealthy
      - status: "False"
        type: fettle.dev/GPUReady
      - status: "False"
        type: fettle.dev/Healthy
      - status: "True"
        type: fettle.dev/KernelReady
      - status: "True"
        type: fettle.dev/NetworkReady
      - status: "True"
        type: fettle.dev/StorageReady
      - status: "True"
        type: Ready
      id: e4d2f03e-31e4-4208-aa9f-fcbb1976c8b5-verify-946692362
      notAfter: "2000-01-01T04:04:02Z"
      picked: "2000-01-01T02:04:02Z"
    bootID: released-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T02:04:02Z"
      message: ""
      reason: Quarantined
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T02:04:02Z"
      message: ""
      reason: Quarantined
      status: "True"
      type: Finished
    endTime: "2000-01-01T02:04:02Z"
    evidence:
      faults:
      - check: gpu-xid
        class: Broken
        condition: fettle.dev/GPUReady
        message: the driver logged a GPU or NVSwitch error that a reset or reboot
          does not fix
        reason: XidFatal
        since: "2000-01-01T02:04:01Z"
        status: fatal
        subjects:
        - "0000:11:00.0"
      faultyParts:
      - address: "0000:11:00.0"
        kind: GPU
        model: Simulated GPU
        serial: released-part-3
      providerID: metal://released
      system:
        model: Simulated server
        serial: released-part-5
      time: "2000-01-01T02:04:02Z"
    handoverTime: "2000-01-01T02:04:02Z"
    message: the node passed its verification during the quarantine; GPU 0000:11:00.0
      (released-part-3) has not changed
    nodeUID: 0dc612d7-ba78-47bd-83d7-3cd019f349ce
    observedGeneration: 2
    phase: Quarantined
    reason: NeedsTechnician
    recheck:
      action: verify
      endTime: "2000-01-01T02:08:02Z"
      result: Succeeded
      startTime: "2000-01-01T02:06:02Z"
      step: 0
      verifyTime: "2000-01-01T02:06:02Z"
    releaseReason: Released
    releaseTime: "2000-01-01T02:08:02Z"
    startTime: "2000-01-01T02:04:02Z"
    trigger:
      check: gpu-xid
      message: the driver logged a GPU or NVSwitch error that a reset or reboot does
        not fix
      policy: default
      reason: XidFatal
      rule: gpu-broken
      since: "2000-01-01T02:04:01Z"
      subjects:
      - "0000:11:00.0"
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"af301befe4fa7c4714855182","uid":"035dfdb5-2b9e-4a72-9cdd-5186a69f82e5","created":"2000-01-01T02:20:13Z","status":{"phase":"Working","nodeUID":"10c8cf4e-24ba-4cb6-828a-78dacf99fe92","bootID":"with-provider-boot-0","trigger":{"policy":"default","rule":"report","check":"gpu-memory","reason":"RowRemapFailed","message":"a
        faulty GPU memory row could not be remapped to a spare row","subjects":["0000:11:00.0"],"since":"2000-01-01T02:20:13Z"},"evidence":{"time":"2000-01-01T02:20:13Z","providerID":"metal://with-provider","system":{"model":"Simulated
        server","serial":"with-provider-part-5"},"faults":[{"check":"gpu-memory","status":"fatal","reason":"RowRemapFailed","class":"Broken","message":"a
        faulty GPU memory row could not be remapped to a spare row","subjects":["0000:11:00.0"],"since":"2000-01-01T02:20:13Z","condition":"fettle.dev/GPUReady"}],"faultyParts":[{"kind":"GPU","address":"0000:11:00.0","serial":"with-provider-part-3","model":"Simulated
        GPU"}],"otherParts":[{"kind":"GPU","address":"0000:10:00.0","serial":"with-provider-part-1"},{"kind":"RDMACard","address":"0000:80:00.0","name":"mlx5_0","serial":"with-provider-part-2"},{"kind":"RDMACard","address":"0000:81:00.0","name":"mlx5_1","serial":"with-provider-part-4"}]},"startTime":"2000-01-01T02:20:13Z","attempts":[{"step":0,"action":"provider","startTime":"2000-01-01T02:20:13Z","actionTime":"2000-01-01T02:20:13Z","bootIDBefore":"with-provider-boot-0"}],"admission":{"id":"035dfdb5-2b9e-4a72-9cdd-5186a69f82e5-1","drained":true,"notAfter":"2000-01-01T04:20:13Z","picked":"2000-01-01T02:20:13Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"False","host":{"failing":[{"check":"gpu-memory","status":"fatal","reason":"RowRemapFailed","condition":"fettle.dev/GPUReady","class":"Broken"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"False"},{"type":"fettle.dev/Healthy","status":"False"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}}}'
      fettle.dev/repair-settings: d5aba33e4a2b5f44
    creationTimestamp: "2000-01-01T02:20:13Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: with-provider-2f172243
    resourceVersion: "12320"
    uid: 035dfdb5-2b9e-4a72-9cdd-5186a69f82e5
  spec:
    drainConfig:
      deleteEmptyDirData: true
      force: true
      ignoreDaemonSets: true
      onTimeout: Wait
      timeout: 30m0s
    nodeName: with-provider
    reason: gpu-memory reports RowRemapFailed
    repair:
      policy: default
      rule: report
      when:
      - reasons:
        - RowRemapFailed
    steps:
    - provider:
        faultAnnotation: cloud.google.com/fault-description
        label: cloud.google.com/fault-behavior
        value: XID
    urgency: Urgent
    verify:
      soak: 2m0s
      timeout: 15m0s
  status:
    admission:
      before:
      - host:
          failing:
          - check: gpu-memory
            class: Broken
            condition: fettle.dev/GPUReady
            reason: RowRemapFailed
            status: fatal
          offeredGPUs: true
        status: "False"
        type: fettle.dev/GPUHardwareHealthy
      - status: "False"
        type: fettle.dev/GPUReady
      - status: "False"
        type: fettle.dev/Healthy
      - status: "True"
        type: fettle.dev/KernelReady
      - status: "True"
        type: fettle.dev/NetworkReady
      - status: "True"
        type: fettle.dev/StorageReady
      - status: "True"
        type: Ready
      drained: true
      id: 035dfdb5-2b9e-4a72-9cdd-5186a69f82e5-1
      notAfter: "2000-01-01T04:20:13Z"
      picked: "2000-01-01T02:20:13Z"
    attempts:
    - action: provider
      actionTime: "2000-01-01T02:20:13Z"
      bootIDBefore: with-provider-boot-0
      labelTime: "2000-01-01T02:20:13Z"
      startTime: "2000-01-01T02:20:13Z"
      step: 0
    bootID: with-provider-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T02:20:13Z"
      message: ""
      reason: Working
      status: "True"
      type: Drained
    - lastTransitionTime: "2000-01-01T02:20:13Z"
      message: ""
      reason: Working
      status: "False"
      type: Finished
    - lastTransitionTime: "2000-01-01T02:20:13Z"
      message: asked the provider with cloud.google.com/fault-behavior=XID; the label
        is still set
      reason: Working
      status: "True"
      type: Reconciling
    evidence:
      faults:
      - check: gpu-memory
        class: Broken
        condition: fettle.dev/GPUReady
        message: a faulty GPU memory row could not be remapped to a spare row
        reason: RowRemapFailed
        since: "2000-01-01T02:20:13Z"
        status: fatal
        subjects:
        - "0000:11:00.0"
      faultyParts:
      - address: "0000:11:00.0"
        kind: GPU
        model: Simulated GPU
        serial: with-provider-part-3
      otherParts:
      - address: "0000:10:00.0"
        kind: GPU
        serial: with-provider-part-1
      - address: 0000:80:00.0
        kind: RDMACard
        name: mlx5_0
        serial: with-provider-part-2
      - address: 0000:81:00.0
        kind: RDMACard
        name: mlx5_1
        serial: with-provider-part-4
      providerID: metal://with-provider
      system:
        model: Simulated server
        serial: with-provider-part-5
      time: "2000-01-01T02:20:13Z"
    nodeUID: 10c8cf4e-24ba-4cb6-828a-78dacf99fe92
    observedGeneration: 1
    phase: Working
    startTime: "2000-01-01T02:20:13Z"
    trigger:
      check: gpu-memory
      message: a faulty GPU memory row could not be remapped to a spare row
      policy: default
      reason: RowRemapFailed
      rule: report
      since: "2000-01-01T02:20:13Z"
      subjects:
      - "0000:11:00.0"
    waitingFor:
      message: asked the provider with cloud.google.com/fault-behavior=XID; the label
        is still set
      reason: AwaitsProvider
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"a9b7eac17ec84b9a4430b874","uid":"90d93a7b-5b87-455f-8d14-f773b0f05848","created":"2000-01-01T02:37:14Z","status":{"phase":"Working","nodeUID":"5f14b390-7db6-44f0-8d4e-89a3ebae8158","bootID":"working-boot-0","startTime":"2000-01-01T02:37:14Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T02:37:14Z","actionTime":"2000-01-01T02:37:14Z","bootIDBefore":"working-boot-0"}],"admission":{"id":"90d93a7b-5b87-455f-8d14-f773b0f05848-1","drained":true,"notAfter":"2000-01-01T04:37:14Z","picked":"2000-01-01T02:37:14Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"True","host":{"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"True"},{"type":"fettle.dev/Healthy","status":"True"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}}}'
    creationTimestamp: "2000-01-01T02:37:14Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: working
    resourceVersion: "14072"
    uid: 90d93a7b-5b87-455f-8d14-f773b0f05848
  spec:
    nodeName: working
    reason: test
    steps:
    - reboot: {}
    urgency: Planned
  status:
    admission:
      before:
      - host:
          offeredGPUs: true
        status: "True"
        type: fettle.dev/GPUHardwareHealthy
      - status: "True"
        type: fettle.dev/GPUReady
      - status: "True"
        type: fettle.dev/Healthy
      - status: "True"
        type: fettle.dev/KernelReady
      - status: "True"
        type: fettle.dev/NetworkReady
      - status: "True"
        type: fettle.dev/StorageReady
      - status: "True"
        type: Ready
      drained: true
      id: 90d93a7b-5b87-455f-8d14-f773b0f05848-1
      notAfter: "2000-01-01T04:37:14Z"
      picked: "2000-01-01T02:37:14Z"
    attempts:
    - action: reboot
      actionTime: "2000-01-01T02:37:14Z"
      bootIDBefore: working-boot-0
      startTime: "2000-01-01T02:37:14Z"
      step: 0
    bootID: working-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T02:37:14Z"
      message: ""
      reason: Working
      status: "True"
      type: Drained
    - lastTransitionTime: "2000-01-01T02:37:14Z"
      message: ""
      reason: Working
      status: "False"
      type: Finished
    - lastTransitionTime: "2000-01-01T02:37:14Z"
      message: ""
      reason: Working
      status: "True"
      type: Reconciling
    nodeUID: 5f14b390-7db6-44f0-8d4e-89a3ebae8158
    observedGeneration: 1
    phase: Working
    startTime: "2000-01-01T02:37:14Z"
kind: List
