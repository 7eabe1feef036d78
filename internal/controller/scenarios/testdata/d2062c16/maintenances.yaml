apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"646bf391c56e468611058863","uid":"9d706923-642b-4c34-aa17-0aa24673159f","created":"2000-01-01T03:07:20Z","status":{"phase":"Waiting","nodeUID":"e8bcc952-63de-4c60-998d-d1863d12c42c","bootID":"awaits-job-boot-0","trigger":{"policy":"default","rule":"gpu-row-remap","check":"gpu-memory","reason":"RowRemapPending","message":"a
        faulty GPU memory row will be remapped at the next reset","subjects":["0000:11:00.0"],"since":"2000-01-01T03:07:20Z","bootID":"awaits-job-boot-0"},"evidence":{"time":"2000-01-01T03:07:20Z","faultySince":"2000-01-01T03:07:20Z","providerID":"metal://awaits-job","system":{"model":"Simulated
        server","serial":"awaits-job-part-5"},"faults":[{"check":"gpu-memory","status":"degraded","reason":"RowRemapPending","class":"NeedsService","message":"a
        faulty GPU memory row will be remapped at the next reset","subjects":["0000:11:00.0"],"since":"2000-01-01T03:07:20Z","condition":"fettle.dev/GPUReady"}],"faultyParts":[{"kind":"GPU","address":"0000:11:00.0","serial":"awaits-job-part-3","model":"Simulated
        GPU"}],"otherParts":[{"kind":"GPU","address":"0000:10:00.0","serial":"awaits-job-part-1"},{"kind":"RDMACard","address":"0000:80:00.0","name":"mlx5_0","serial":"awaits-job-part-2"},{"kind":"RDMACard","address":"0000:81:00.0","name":"mlx5_1","serial":"awaits-job-part-4"}]},"closeTime":"2000-01-01T03:07:20Z"}}'
      fettle.dev/repair-settings: e18f332b069e208a
    creationTimestamp: "2000-01-01T03:07:20Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: awaits-job-e0c574f6
    resourceVersion: "564"
    uid: 9d706923-642b-4c34-aa17-0aa24673159f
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
    closeTime: "2000-01-01T03:07:20Z"
    conditions:
    - lastTransitionTime: "2000-01-01T03:07:20Z"
      message: ""
      reason: Waiting
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T03:07:20Z"
      message: ""
      reason: Waiting
      status: "False"
      type: Finished
    - lastTransitionTime: "2000-01-01T03:07:20Z"
      message: 'waiting for protected pods to finish: default/job-0'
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
        since: "2000-01-01T03:07:20Z"
        status: degraded
        subjects:
        - "0000:11:00.0"
      faultyParts:
      - address: "0000:11:00.0"
        kind: GPU
        model: Simulated GPU
        serial: awaits-job-part-3
      faultySince: "2000-01-01T03:07:20Z"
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
      time: "2000-01-01T03:07:20Z"
    nodeUID: e8bcc952-63de-4c60-998d-d1863d12c42c
    observedGeneration: 1
    phase: Waiting
    trigger:
      bootID: awaits-job-boot-0
      check: gpu-memory
      message: a faulty GPU memory row will be remapped at the next reset
      policy: default
      reason: RowRemapPending
      rule: gpu-row-remap
      since: "2000-01-01T03:07:20Z"
      subjects:
      - "0000:11:00.0"
    waitingFor:
      message: 'waiting for protected pods to finish: default/job-0'
      reason: NonInterruptPodsRunning
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"9a369169494894a6a38dd6e1","uid":"e623aea8-377d-4773-b965-f0b72a72f957","created":"2000-01-01T02:15:00Z","status":{"phase":"Waiting","nodeUID":"309e21ff-cdf2-4ac9-b0b4-e2727bdf210f","bootID":"failed-remap-boot-0","trigger":{"policy":"default","rule":"gpu-row-remap","check":"gpu-memory","reason":"RowRemapPending","message":"a
        faulty GPU memory row will be remapped at the next reset","subjects":["0000:11:00.0"],"since":"2000-01-01T02:15:00Z","bootID":"failed-remap-boot-0"},"evidence":{"time":"2000-01-01T02:15:00Z","faultySince":"2000-01-01T02:15:00Z","providerID":"metal://failed-remap","system":{"model":"Simulated
        server","serial":"failed-remap-part-5"},"faults":[{"check":"gpu-memory","status":"degraded","reason":"RowRemapPending","class":"NeedsService","message":"a
        faulty GPU memory row will be remapped at the next reset","subjects":["0000:11:00.0"],"since":"2000-01-01T02:15:00Z","condition":"fettle.dev/GPUReady"}],"faultyParts":[{"kind":"GPU","address":"0000:11:00.0","serial":"failed-remap-part-3","model":"Simulated
        GPU"}],"otherParts":[{"kind":"GPU","address":"0000:10:00.0","serial":"failed-remap-part-1"},{"kind":"RDMACard","address":"0000:80:00.0","name":"mlx5_0","serial":"failed-remap-part-2"},{"kind":"RDMACard","address":"0000:81:00.0","name":"mlx5_1","serial":"failed-remap-part-4"}]},"closeTime":"2000-01-01T02:15:00Z"}}'
      fettle.dev/repair-settings: e18f332b069e208a
    creationTimestamp: "2000-01-01T02:15:00Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: failed-remap-aa312be0
    resourceVersion: "309"
    uid: e623aea8-377d-4773-b965-f0b72a72f957
  spec:
    drainConfig:
      deleteEmptyDirData: true
      force: true
      ignoreDaemonSets: true
      onTimeout: Wait
      timeout: 30m0s
    nodeName: failed-remap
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
    bootID: failed-remap-boot-0
    closeTime: "2000-01-01T02:15:00Z"
    conditions:
    - lastTransitionTime: "2000-01-01T02:15:00Z"
      message: ""
      reason: Waiting
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T02:15:00Z"
      message: ""
      reason: Waiting
      status: "False"
      type: Finished
    - lastTransitionTime: "2000-01-01T02:15:00Z"
      message: 'the check neither reports the fault nor passes: gpu-memory'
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
        since: "2000-01-01T02:15:00Z"
        status: degraded
        subjects:
        - "0000:11:00.0"
      faultyParts:
      - address: "0000:11:00.0"
        kind: GPU
        model: Simulated GPU
        serial: failed-remap-part-3
      faultySince: "2000-01-01T02:15:00Z"
      otherParts:
      - address: "0000:10:00.0"
        kind: GPU
        serial: failed-remap-part-1
      - address: 0000:80:00.0
        kind: RDMACard
        name: mlx5_0
        serial: failed-remap-part-2
      - address: 0000:81:00.0
        kind: RDMACard
        name: mlx5_1
        serial: failed-remap-part-4
      providerID: metal://failed-remap
      system:
        model: Simulated server
        serial: failed-remap-part-5
      time: "2000-01-01T02:15:00Z"
    nodeUID: 309e21ff-cdf2-4ac9-b0b4-e2727bdf210f
    observedGeneration: 1
    phase: Waiting
    trigger:
      bootID: failed-remap-boot-0
      check: gpu-memory
      message: a faulty GPU memory row will be remapped at the next reset
      policy: default
      reason: RowRemapPending
      rule: gpu-row-remap
      since: "2000-01-01T02:15:00Z"
      subjects:
      - "0000:11:00.0"
    waitingFor:
      message: 'the check neither reports the fault nor passes: gpu-memory'
      reason: FaultUnclear
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"bd6450c1916a3da0743cb66d","uid":"a21e388b-fba6-4ee4-a84f-5f08e3d71956","created":"2000-01-01T02:15:20Z","status":{"phase":"Quarantined","reason":"NeedsTechnician","message":"gpu-memory
        reports RowRemapFailed; to return the node to service, run: kubectl fettle
        release failed-remap","nodeUID":"309e21ff-cdf2-4ac9-b0b4-e2727bdf210f","bootID":"failed-remap-boot-0","trigger":{"policy":"default","rule":"gpu-broken","check":"gpu-memory","reason":"RowRemapFailed","message":"a
        faulty GPU memory row could not be remapped to a spare row","subjects":["0000:11:00.0"],"since":"2000-01-01T02:15:20Z"},"evidence":{"time":"2000-01-01T02:15:20Z","faultySince":"2000-01-01T02:15:00Z","providerID":"metal://failed-remap","system":{"model":"Simulated
        server","serial":"failed-remap-part-5"},"faults":[{"check":"gpu-memory","status":"fatal","reason":"RowRemapFailed","class":"Broken","message":"a
        faulty GPU memory row could not be remapped to a spare row","subjects":["0000:11:00.0"],"since":"2000-01-01T02:15:20Z","condition":"fettle.dev/GPUReady"}],"faultyParts":[{"kind":"GPU","address":"0000:11:00.0","serial":"failed-remap-part-3","model":"Simulated
        GPU"}],"otherParts":[{"kind":"GPU","address":"0000:10:00.0","serial":"failed-remap-part-1"},{"kind":"RDMACard","address":"0000:80:00.0","name":"mlx5_0","serial":"failed-remap-part-2"},{"kind":"RDMACard","address":"0000:81:00.0","name":"mlx5_1","serial":"failed-remap-part-4"}]},"handoverTime":"2000-01-01T02:16:50Z","startTime":"2000-01-01T02:15:20Z","endTime":"2000-01-01T02:15:20Z","admission":{"id":"a21e388b-fba6-4ee4-a84f-5f08e3d71956","notAfter":"2000-01-01T04:15:20Z","picked":"2000-01-01T02:15:20Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"False","host":{"failing":[{"check":"gpu-memory","status":"fatal","reason":"RowRemapFailed","condition":"fettle.dev/GPUReady","class":"Broken"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"False"},{"type":"fettle.dev/Healthy","status":"False"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}}}'
      fettle.dev/repair-settings: 5b7e5d8d947fa779
    creationTimestamp: "2000-01-01T02:15:20Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: failed-remap-b753388e
    resourceVersion: "339"
    uid: a21e388b-fba6-4ee4-a84f-5f08e3d71956
  spec:
    drainConfig:
      deleteEmptyDirData: true
      force: true
      ignoreDaemonSets: true
      onTimeout: Wait
      timeout: 30m0s
    nodeName: failed-remap
    reason: gpu-memory reports RowRemapFailed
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
      id: a21e388b-fba6-4ee4-a84f-5f08e3d71956
      notAfter: "2000-01-01T04:15:20Z"
      picked: "2000-01-01T02:15:20Z"
    bootID: failed-remap-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T02:15:20Z"
      message: ""
      reason: Quarantined
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T02:15:20Z"
      message: ""
      reason: Quarantined
      status: "True"
      type: Finished
    - lastTransitionTime: "2000-01-01T02:16:50Z"
      message: 'safe to switch off: no pods remain besides those of DaemonSets, the
        kubelet and Fettle'
      reason: NoPodsRemain
      status: "True"
      type: SafeToSwitchOff
    - lastTransitionTime: "2000-01-01T02:16:19Z"
      message: ""
      reason: Draining
      status: "True"
      type: DrainStarted
    endTime: "2000-01-01T02:15:20Z"
    evictedPods:
      count: 1
      names:
      - default/hit
    evidence:
      faults:
      - check: gpu-memory
        class: Broken
        condition: fettle.dev/GPUReady
        message: a faulty GPU memory row could not be remapped to a spare row
        reason: RowRemapFailed
        since: "2000-01-01T02:15:20Z"
        status: fatal
        subjects:
        - "0000:11:00.0"
      faultyParts:
      - address: "0000:11:00.0"
        kind: GPU
        model: Simulated GPU
        serial: failed-remap-part-3
      faultySince: "2000-01-01T02:15:00Z"
      otherParts:
      - address: "0000:10:00.0"
        kind: GPU
        serial: failed-remap-part-1
      - address: 0000:80:00.0
        kind: RDMACard
        name: mlx5_0
        serial: failed-remap-part-2
      - address: 0000:81:00.0
        kind: RDMACard
        name: mlx5_1
        serial: failed-remap-part-4
      providerID: metal://failed-remap
      system:
        model: Simulated server
        serial: failed-remap-part-5
      time: "2000-01-01T02:15:20Z"
    handoverTime: "2000-01-01T02:16:50Z"
    message: 'gpu-memory reports RowRemapFailed; to return the node to service, run:
      kubectl fettle release failed-remap'
    nodeUID: 309e21ff-cdf2-4ac9-b0b4-e2727bdf210f
    observedGeneration: 1
    phase: Quarantined
    reason: NeedsTechnician
    startTime: "2000-01-01T02:15:20Z"
    trigger:
      check: gpu-memory
      message: a faulty GPU memory row could not be remapped to a spare row
      policy: default
      reason: RowRemapFailed
      rule: gpu-broken
      since: "2000-01-01T02:15:20Z"
      subjects:
      - "0000:11:00.0"
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"5997140e60c0d0b31ca528f5","uid":"907c8003-d9ae-4ebb-aa33-a1384baa4c3f","created":"2000-01-01T02:03:00Z","status":{"phase":"Succeeded","reason":"Verified","message":"reboot
        worked and the node is no less healthy than before","nodeUID":"b4997158-bfac-4f95-bfe1-704bf594b538","bootID":"finished-boot-0","startTime":"2000-01-01T02:03:00Z","endTime":"2000-01-01T02:04:00Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T02:03:00Z","actionTime":"2000-01-01T02:03:00Z","verifyTime":"2000-01-01T02:04:00Z","endTime":"2000-01-01T02:04:00Z","result":"Succeeded","bootIDBefore":"finished-boot-0","bootIDAfter":"finished-boot-1"}]}}'
    creationTimestamp: "2000-01-01T02:03:00Z"
    generation: 1
    name: finished
    resourceVersion: "256"
    uid: 907c8003-d9ae-4ebb-aa33-a1384baa4c3f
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
    nodeUID: b4997158-bfac-4f95-bfe1-704bf594b538
    observedGeneration: 1
    phase: Succeeded
    reason: Verified
    startTime: "2000-01-01T02:03:00Z"
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"e5e29c6737bd04e422fb819b","uid":"cc72a16e-0c9d-49a9-99d5-baf9daa60486","created":"2000-01-01T02:26:20Z","status":{"phase":"Quarantined","reason":"StepsFailed","message":"reboot:
        the agent cannot run packages, restarts or reboots on this host: DBusDenied;
        to return the node to service, run: kubectl fettle release no-work","nodeUID":"1523a1d7-63a8-4ce5-b953-500194e55c29","bootID":"no-work-boot-0","trigger":{"policy":"default","rule":"gpu-reboot","check":"gpu-devices","reason":"GPULost","message":"the
        driver has lost a GPU: it fell off the bus or is not responding","subjects":["0000:11:00.0"],"since":"2000-01-01T02:26:20Z"},"evidence":{"time":"2000-01-01T02:26:20Z","faultySince":"2000-01-01T02:26:20Z","providerID":"metal://no-work","system":{"model":"Simulated
        server","serial":"no-work-part-5"},"faults":[{"check":"gpu-devices","status":"fatal","reason":"GPULost","class":"Broken","message":"the
        driver has lost a GPU: it fell off the bus or is not responding","subjects":["0000:11:00.0"],"since":"2000-01-01T02:26:20Z","condition":"fettle.dev/GPUReady"}],"faultyParts":[{"kind":"GPU","address":"0000:11:00.0","serial":"no-work-part-3","model":"Simulated
        GPU"}],"otherParts":[{"kind":"GPU","address":"0000:10:00.0","serial":"no-work-part-1"},{"kind":"RDMACard","address":"0000:80:00.0","name":"mlx5_0","serial":"no-work-part-2"},{"kind":"RDMACard","address":"0000:81:00.0","name":"mlx5_1","serial":"no-work-part-4"}]},"handoverTime":"2000-01-01T02:26:20Z","startTime":"2000-01-01T02:26:20Z","endTime":"2000-01-01T02:26:20Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T02:26:20Z","endTime":"2000-01-01T02:26:20Z","result":"Failed","message":"the
        agent cannot run packages, restarts or reboots on this host: DBusDenied"}],"admission":{"id":"cc72a16e-0c9d-49a9-99d5-baf9daa60486-1","notAfter":"2000-01-01T04:26:20Z","picked":"2000-01-01T02:26:20Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"False","host":{"failing":[{"check":"gpu-devices","status":"fatal","reason":"GPULost","condition":"fettle.dev/GPUReady","class":"Broken"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"False"},{"type":"fettle.dev/Healthy","status":"False"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}}}'
      fettle.dev/repair-settings: 27059bf38034676b
    creationTimestamp: "2000-01-01T02:26:20Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: no-work-ebd8b391
    resourceVersion: "376"
    uid: cc72a16e-0c9d-49a9-99d5-baf9daa60486
  spec:
    drainConfig:
      deleteEmptyDirData: true
      force: true
      ignoreDaemonSets: true
      onTimeout: Wait
      timeout: 30m0s
    nodeName: no-work
    reason: gpu-devices reports GPULost
    repair:
      policy: default
      rule: gpu-reboot
      when:
      - reasons:
        - XidRebootRequired
        - XidResetRequired
        - GPUFellOffTheBus
        - GPULost
        - GPUNeedsReboot
        - GPUNeedsReset
      - reasons:
        - AMDGPULost
        - NeuronHardwareError
      - for: 5m0s
        reasons:
        - NVMLHung
        - GPUInterruptFault
        - GPUUnknownError
      - for: 10m0s
        reasons:
        - GPUMissing
        - NVLinkDown
        - FabricFailed
    steps:
    - reboot: {}
    urgency: Urgent
    verify:
      soak: 2m0s
      timeout: 15m0s
  status:
    admission:
      before:
      - host:
          failing:
          - check: gpu-devices
            class: Broken
            condition: fettle.dev/GPUReady
            reason: GPULost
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
      id: cc72a16e-0c9d-49a9-99d5-baf9daa60486-1
      notAfter: "2000-01-01T04:26:20Z"
      picked: "2000-01-01T02:26:20Z"
    attempts:
    - action: reboot
      endTime: "2000-01-01T02:26:20Z"
      message: 'the agent cannot run packages, restarts or reboots on this host: DBusDenied'
      result: Failed
      startTime: "2000-01-01T02:26:20Z"
      step: 0
    bootID: no-work-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T02:26:20Z"
      message: ""
      reason: Quarantined
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T02:26:20Z"
      message: ""
      reason: Quarantined
      status: "True"
      type: Finished
    - lastTransitionTime: "2000-01-01T02:26:20Z"
      message: 'safe to switch off: no pods remain besides those of DaemonSets, the
        kubelet and Fettle'
      reason: NoPodsRemain
      status: "True"
      type: SafeToSwitchOff
    - lastTransitionTime: "2000-01-01T02:26:20Z"
      message: 'reboot: the agent cannot run packages, restarts or reboots on this
        host: DBusDenied; to return the node to service, run: kubectl fettle release
        no-work'
      reason: Quarantined
      status: "True"
      type: Stalled
    endTime: "2000-01-01T02:26:20Z"
    evidence:
      faults:
      - check: gpu-devices
        class: Broken
        condition: fettle.dev/GPUReady
        message: 'the driver has lost a GPU: it fell off the bus or is not responding'
        reason: GPULost
        since: "2000-01-01T02:26:20Z"
        status: fatal
        subjects:
        - "0000:11:00.0"
      faultyParts:
      - address: "0000:11:00.0"
        kind: GPU
        model: Simulated GPU
        serial: no-work-part-3
      faultySince: "2000-01-01T02:26:20Z"
      otherParts:
      - address: "0000:10:00.0"
        kind: GPU
        serial: no-work-part-1
      - address: 0000:80:00.0
        kind: RDMACard
        name: mlx5_0
        serial: no-work-part-2
      - address: 0000:81:00.0
        kind: RDMACard
        name: mlx5_1
        serial: no-work-part-4
      providerID: metal://no-work
      system:
        model: Simulated server
        serial: no-work-part-5
      time: "2000-01-01T02:26:20Z"
    handoverTime: "2000-01-01T02:26:20Z"
    message: 'reboot: the agent cannot run packages, restarts or reboots on this host:
      DBusDenied; to return the node to service, run: kubectl fettle release no-work'
    nodeUID: 1523a1d7-63a8-4ce5-b953-500194e55c29
    observedGeneration: 1
    phase: Quarantined
    reason: StepsFailed
    startTime: "2000-01-01T02:26:20Z"
    trigger:
      check: gpu-devices
      message: 'the driver has lost a GPU: it fell off the bus or is not responding'
      policy: default
      reason: GPULost
      rule: gpu-reboot
      since: "2000-01-01T02:26:20Z"
      subjects:
      - "0000:11:00.0"
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"68e7fa6695f8cff56f8fe590","uid":"1cdb4536-4b4a-4e69-9c5a-4c795eedba24","created":"2000-01-01T03:24:20Z","status":{"phase":"Waiting","nodeUID":"6c0aaf3a-fdf1-4424-8369-109d2b3d968a"}}'
    creationTimestamp: "2000-01-01T03:24:20Z"
    generation: 1
    name: scheduled
    resourceVersion: "658"
    uid: 1cdb4536-4b4a-4e69-9c5a-4c795eedba24
  spec:
    evictAfter: "2000-01-01T03:54:20Z"
    nodeName: scheduled
    notBefore: "2000-01-01T03:44:20Z"
    reason: test
    steps:
    - hold: {}
    urgency: Planned
  status:
    conditions:
    - lastTransitionTime: "2000-01-01T03:24:20Z"
      message: ""
      reason: Waiting
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T03:24:20Z"
      message: ""
      reason: Waiting
      status: "False"
      type: Finished
    - lastTransitionTime: "2000-01-01T03:24:20Z"
      message: the request does not start before 2000-01-01T03:44:20Z; pods that still
        run are evicted after 2000-01-01T03:54:20Z
      reason: Waiting
      status: "True"
      type: Reconciling
    nodeUID: 6c0aaf3a-fdf1-4424-8369-109d2b3d968a
    observedGeneration: 1
    phase: Waiting
    waitingFor:
      message: the request does not start before 2000-01-01T03:44:20Z; pods that still
        run are evicted after 2000-01-01T03:54:20Z
      reason: Scheduled
kind: List
