apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"f936d38f6e2be42a0fbba75d","uid":"f6107bc3-7eed-42bb-b363-4dd23710b095","created":"2000-01-01T02:20:00Z","status":{"phase":"Quarantined","reason":"NeedsTechnician","message":"bmc
        reports FanFailed; to return the node to service, run: kubectl fettle release
        fan-busy","nodeUID":"3daa2664-4d46-4ec2-9bf0-97d44df6aed7","bootID":"fan-busy-boot-0","trigger":{"policy":"default","rule":"service-part","check":"bmc","reason":"FanFailed","message":"a
        fan has failed or is critically slow","subjects":["Fan 3"],"since":"2000-01-01T02:15:00Z","bootID":"fan-busy-boot-0"},"evidence":{"time":"2000-01-01T02:20:00Z","providerID":"metal://fan-busy","system":{"model":"Simulated
        server","serial":"fan-busy-part-5"},"faults":[{"check":"bmc","status":"degraded","reason":"FanFailed","class":"NeedsService","message":"a
        fan has failed or is critically slow","subjects":["Fan 3"],"since":"2000-01-01T02:15:00Z","condition":"fettle.dev/KernelReady"}],"otherParts":[{"kind":"GPU","address":"0000:10:00.0","serial":"fan-busy-part-1"},{"kind":"GPU","address":"0000:11:00.0","serial":"fan-busy-part-3"},{"kind":"RDMACard","address":"0000:80:00.0","name":"mlx5_0","serial":"fan-busy-part-2"},{"kind":"RDMACard","address":"0000:81:00.0","name":"mlx5_1","serial":"fan-busy-part-4"}]},"startTime":"2000-01-01T02:20:00Z","endTime":"2000-01-01T02:20:00Z","admission":{"id":"f6107bc3-7eed-42bb-b363-4dd23710b095","notAfter":"2000-01-01T04:20:00Z","picked":"2000-01-01T02:20:00Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"True","host":{"failing":[{"check":"bmc","status":"degraded","reason":"FanFailed","condition":"fettle.dev/KernelReady","class":"NeedsService"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"True"},{"type":"fettle.dev/Healthy","status":"True"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}}}'
      fettle.dev/repair-settings: 70236852389ac830
    creationTimestamp: "2000-01-01T02:20:00Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: fan-busy-49853f0b
    resourceVersion: "277"
    uid: f6107bc3-7eed-42bb-b363-4dd23710b095
  spec:
    drainConfig:
      deleteEmptyDirData: true
      force: true
      ignoreDaemonSets: true
      onTimeout: Wait
      timeout: 30m0s
    nodeName: fan-busy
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
        - XidReplaceAdvised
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
      id: f6107bc3-7eed-42bb-b363-4dd23710b095
      notAfter: "2000-01-01T04:20:00Z"
      picked: "2000-01-01T02:20:00Z"
    bootID: fan-busy-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T02:20:00Z"
      message: ""
      reason: Quarantined
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T02:20:00Z"
      message: ""
      reason: Quarantined
      status: "True"
      type: Finished
    - lastTransitionTime: "2000-01-01T02:20:00Z"
      message: 'not safe to switch off: NonInterruptPodsRunning: default/job-2 (protected
        by podNonInterruptLabels or protectedPods: waiting for it to finish)'
      reason: PodsRemain
      status: "False"
      type: SafeToSwitchOff
    endTime: "2000-01-01T02:20:00Z"
    evidence:
      faults:
      - check: bmc
        class: NeedsService
        condition: fettle.dev/KernelReady
        message: a fan has failed or is critically slow
        reason: FanFailed
        since: "2000-01-01T02:15:00Z"
        status: degraded
        subjects:
        - Fan 3
      otherParts:
      - address: "0000:10:00.0"
        kind: GPU
        serial: fan-busy-part-1
      - address: "0000:11:00.0"
        kind: GPU
        serial: fan-busy-part-3
      - address: 0000:80:00.0
        kind: RDMACard
        name: mlx5_0
        serial: fan-busy-part-2
      - address: 0000:81:00.0
        kind: RDMACard
        name: mlx5_1
        serial: fan-busy-part-4
      providerID: metal://fan-busy
      system:
        model: Simulated server
        serial: fan-busy-part-5
      time: "2000-01-01T02:20:00Z"
    message: 'bmc reports FanFailed; to return the node to service, run: kubectl fettle
      release fan-busy'
    nodeUID: 3daa2664-4d46-4ec2-9bf0-97d44df6aed7
    observedGeneration: 1
    phase: Quarantined
    reason: NeedsTechnician
    startTime: "2000-01-01T02:20:00Z"
    trigger:
      bootID: fan-busy-boot-0
      check: bmc
      message: a fan has failed or is critically slow
      policy: default
      reason: FanFailed
      rule: service-part
      since: "2000-01-01T02:15:00Z"
      subjects:
      - Fan 3
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"39fa8f8660bad8db980bb0bc","uid":"8fa30959-10d3-4f8a-affa-1c98d4d568c9","created":"2000-01-01T02:31:00Z","status":{"phase":"Quarantined","reason":"NeedsTechnician","message":"bmc
        reports FanFailed; to return the node to service, run: kubectl fettle release
        fan-drained","nodeUID":"f7490f58-1bb8-4c07-bc86-d55110171df1","bootID":"fan-drained-boot-0","trigger":{"policy":"default","rule":"service-part","check":"bmc","reason":"FanFailed","message":"a
        fan has failed or is critically slow","subjects":["Fan 3"],"since":"2000-01-01T02:26:00Z","bootID":"fan-drained-boot-0"},"evidence":{"time":"2000-01-01T02:31:00Z","providerID":"metal://fan-drained","system":{"model":"Simulated
        server","serial":"fan-drained-part-5"},"faults":[{"check":"bmc","status":"degraded","reason":"FanFailed","class":"NeedsService","message":"a
        fan has failed or is critically slow","subjects":["Fan 3"],"since":"2000-01-01T02:26:00Z","condition":"fettle.dev/KernelReady"}],"otherParts":[{"kind":"GPU","address":"0000:10:00.0","serial":"fan-drained-part-1"},{"kind":"GPU","address":"0000:11:00.0","serial":"fan-drained-part-3"},{"kind":"RDMACard","address":"0000:80:00.0","name":"mlx5_0","serial":"fan-drained-part-2"},{"kind":"RDMACard","address":"0000:81:00.0","name":"mlx5_1","serial":"fan-drained-part-4"}]},"handoverTime":"2000-01-01T02:31:00Z","startTime":"2000-01-01T02:31:00Z","endTime":"2000-01-01T02:31:00Z","admission":{"id":"8fa30959-10d3-4f8a-affa-1c98d4d568c9","notAfter":"2000-01-01T04:31:00Z","picked":"2000-01-01T02:31:00Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"True","host":{"failing":[{"check":"bmc","status":"degraded","reason":"FanFailed","condition":"fettle.dev/KernelReady","class":"NeedsService"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"True"},{"type":"fettle.dev/Healthy","status":"True"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}}}'
      fettle.dev/repair-settings: 70236852389ac830
    creationTimestamp: "2000-01-01T02:31:00Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: fan-drained-a99884a3
    resourceVersion: "327"
    uid: 8fa30959-10d3-4f8a-affa-1c98d4d568c9
  spec:
    drainConfig:
      deleteEmptyDirData: true
      force: true
      ignoreDaemonSets: true
      onTimeout: Wait
      timeout: 30m0s
    nodeName: fan-drained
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
        - XidReplaceAdvised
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
      id: 8fa30959-10d3-4f8a-affa-1c98d4d568c9
      notAfter: "2000-01-01T04:31:00Z"
      picked: "2000-01-01T02:31:00Z"
    bootID: fan-drained-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T02:31:00Z"
      message: ""
      reason: Quarantined
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T02:31:00Z"
      message: ""
      reason: Quarantined
      status: "True"
      type: Finished
    - lastTransitionTime: "2000-01-01T02:31:00Z"
      message: 'safe to switch off: no pods remain besides those of DaemonSets, the
        kubelet and Fettle'
      reason: NoPodsRemain
      status: "True"
      type: SafeToSwitchOff
    endTime: "2000-01-01T02:31:00Z"
    evidence:
      faults:
      - check: bmc
        class: NeedsService
        condition: fettle.dev/KernelReady
        message: a fan has failed or is critically slow
        reason: FanFailed
        since: "2000-01-01T02:26:00Z"
        status: degraded
        subjects:
        - Fan 3
      otherParts:
      - address: "0000:10:00.0"
        kind: GPU
        serial: fan-drained-part-1
      - address: "0000:11:00.0"
        kind: GPU
        serial: fan-drained-part-3
      - address: 0000:80:00.0
        kind: RDMACard
        name: mlx5_0
        serial: fan-drained-part-2
      - address: 0000:81:00.0
        kind: RDMACard
        name: mlx5_1
        serial: fan-drained-part-4
      providerID: metal://fan-drained
      system:
        model: Simulated server
        serial: fan-drained-part-5
      time: "2000-01-01T02:31:00Z"
    handoverTime: "2000-01-01T02:31:00Z"
    message: 'bmc reports FanFailed; to return the node to service, run: kubectl fettle
      release fan-drained'
    nodeUID: f7490f58-1bb8-4c07-bc86-d55110171df1
    observedGeneration: 1
    phase: Quarantined
    reason: NeedsTechnician
    startTime: "2000-01-01T02:31:00Z"
    trigger:
      bootID: fan-drained-boot-0
      check: bmc
      message: a fan has failed or is critically slow
      policy: default
      reason: FanFailed
      rule: service-part
      since: "2000-01-01T02:26:00Z"
      subjects:
      - Fan 3
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"33b324aaf5ee72b3f2617d98","uid":"2138f9da-afa6-424b-9b1b-e6005043cdfc","created":"2000-01-01T03:46:00Z","status":{"phase":"Quarantined","reason":"NeedsTechnician","message":"gpu-xid
        reports XidFatal; to return the node to service, run: kubectl fettle release
        harmed-1","nodeUID":"b33184e7-ee1c-407b-aecc-3f2f9349fe67","bootID":"harmed-1-boot-1","trigger":{"policy":"default","rule":"gpu-broken","check":"gpu-xid","reason":"XidFatal","message":"the
        driver logged a GPU or NVSwitch error that a reset or reboot does not fix","subjects":["0000:11:00.0"],"since":"2000-01-01T03:46:00Z"},"evidence":{"time":"2000-01-01T03:46:00Z","providerID":"metal://harmed-1","system":{"model":"Simulated
        server","serial":"harmed-1-part-5"},"faults":[{"check":"gpu-xid","status":"fatal","reason":"XidFatal","class":"Broken","message":"the
        driver logged a GPU or NVSwitch error that a reset or reboot does not fix","subjects":["0000:11:00.0"],"since":"2000-01-01T03:46:00Z","condition":"fettle.dev/GPUReady"}],"faultyParts":[{"kind":"GPU","address":"0000:11:00.0","serial":"harmed-1-part-3","model":"Simulated
        GPU"}],"otherParts":[{"kind":"GPU","address":"0000:10:00.0","serial":"harmed-1-part-1"},{"kind":"RDMACard","address":"0000:80:00.0","name":"mlx5_0","serial":"harmed-1-part-2"},{"kind":"RDMACard","address":"0000:81:00.0","name":"mlx5_1","serial":"harmed-1-part-4"}]},"handoverTime":"2000-01-01T03:46:00Z","startTime":"2000-01-01T03:46:00Z","endTime":"2000-01-01T03:46:00Z","admission":{"id":"2138f9da-afa6-424b-9b1b-e6005043cdfc","notAfter":"2000-01-01T05:46:00Z","picked":"2000-01-01T03:46:00Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"False","host":{"failing":[{"check":"gpu-xid","status":"fatal","reason":"XidFatal","condition":"fettle.dev/GPUReady","class":"Broken"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"False"},{"type":"fettle.dev/Healthy","status":"False"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}}}'
      fettle.dev/repair-settings: 5b7e5d8d947fa779
    creationTimestamp: "2000-01-01T03:46:00Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: harmed-1-d0f9f41d
    resourceVersion: "562"
    uid: 2138f9da-afa6-424b-9b1b-e6005043cdfc
  spec:
    drainConfig:
      deleteEmptyDirData: true
      force: true
      ignoreDaemonSets: true
      onTimeout: Wait
      timeout: 30m0s
    nodeName: harmed-1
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
      id: 2138f9da-afa6-424b-9b1b-e6005043cdfc
      notAfter: "2000-01-01T05:46:00Z"
      picked: "2000-01-01T03:46:00Z"
    bootID: harmed-1-boot-1
    conditions:
    - lastTransitionTime: "2000-01-01T03:46:00Z"
      message: ""
      reason: Quarantined
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T03:46:00Z"
      message: ""
      reason: Quarantined
      status: "True"
      type: Finished
    - lastTransitionTime: "2000-01-01T03:46:00Z"
      message: 'safe to switch off: no pods remain besides those of DaemonSets, the
        kubelet and Fettle'
      reason: NoPodsRemain
      status: "True"
      type: SafeToSwitchOff
    endTime: "2000-01-01T03:46:00Z"
    evidence:
      faults:
      - check: gpu-xid
        class: Broken
        condition: fettle.dev/GPUReady
        message: the driver logged a GPU or NVSwitch error that a reset or reboot
          does not fix
        reason: XidFatal
        since: "2000-01-01T03:46:00Z"
        status: fatal
        subjects:
        - "0000:11:00.0"
      faultyParts:
      - address: "0000:11:00.0"
        kind: GPU
        model: Simulated GPU
        serial: harmed-1-part-3
      otherParts:
      - address: "0000:10:00.0"
        kind: GPU
        serial: harmed-1-part-1
      - address: 0000:80:00.0
        kind: RDMACard
        name: mlx5_0
        serial: harmed-1-part-2
      - address: 0000:81:00.0
        kind: RDMACard
        name: mlx5_1
        serial: harmed-1-part-4
      providerID: metal://harmed-1
      system:
        model: Simulated server
        serial: harmed-1-part-5
      time: "2000-01-01T03:46:00Z"
    handoverTime: "2000-01-01T03:46:00Z"
    message: 'gpu-xid reports XidFatal; to return the node to service, run: kubectl
      fettle release harmed-1'
    nodeUID: b33184e7-ee1c-407b-aecc-3f2f9349fe67
    observedGeneration: 1
    phase: Quarantined
    reason: NeedsTechnician
    startTime: "2000-01-01T03:46:00Z"
    trigger:
      check: gpu-xid
      message: the driver logged a GPU or NVSwitch error that a reset or reboot does
        not fix
      policy: default
      reason: XidFatal
      rule: gpu-broken
      since: "2000-01-01T03:46:00Z"
      subjects:
      - "0000:11:00.0"
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"06d9175496f38f74ddb26799","uid":"44769341-c6a5-4f8e-bf61-6775b299226e","created":"2000-01-01T03:46:00Z","status":{"phase":"Quarantined","reason":"NeedsTechnician","message":"gpu-memory
        reports RowRemapFailed; to return the node to service, run: kubectl fettle
        release harmed-2","nodeUID":"e9bc6581-e077-428e-9b4e-07d732f8b5b9","bootID":"harmed-2-boot-1","trigger":{"policy":"default","rule":"gpu-broken","check":"gpu-memory","reason":"RowRemapFailed","message":"a
        faulty GPU memory row could not be remapped to a spare row","subjects":["0000:11:00.0"],"since":"2000-01-01T03:46:00Z"},"evidence":{"time":"2000-01-01T03:46:00Z","providerID":"metal://harmed-2","system":{"model":"Simulated
        server","serial":"harmed-2-part-5"},"faults":[{"check":"gpu-memory","status":"fatal","reason":"RowRemapFailed","class":"Broken","message":"a
        faulty GPU memory row could not be remapped to a spare row","subjects":["0000:11:00.0"],"since":"2000-01-01T03:46:00Z","condition":"fettle.dev/GPUReady"}],"faultyParts":[{"kind":"GPU","address":"0000:11:00.0","serial":"harmed-2-part-3","model":"Simulated
        GPU"}],"otherParts":[{"kind":"GPU","address":"0000:10:00.0","serial":"harmed-2-part-1"},{"kind":"RDMACard","address":"0000:80:00.0","name":"mlx5_0","serial":"harmed-2-part-2"},{"kind":"RDMACard","address":"0000:81:00.0","name":"mlx5_1","serial":"harmed-2-part-4"}]},"handoverTime":"2000-01-01T03:46:00Z","startTime":"2000-01-01T03:46:00Z","endTime":"2000-01-01T03:46:00Z","admission":{"id":"44769341-c6a5-4f8e-bf61-6775b299226e","notAfter":"2000-01-01T05:46:00Z","picked":"2000-01-01T03:46:00Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"False","host":{"failing":[{"check":"gpu-memory","status":"fatal","reason":"RowRemapFailed","condition":"fettle.dev/GPUReady","class":"Broken"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"False"},{"type":"fettle.dev/Healthy","status":"False"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}}}'
      fettle.dev/repair-settings: 5b7e5d8d947fa779
    creationTimestamp: "2000-01-01T03:46:00Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: harmed-2-b3e1d2c5
    resourceVersion: "573"
    uid: 44769341-c6a5-4f8e-bf61-6775b299226e
  spec:
    drainConfig:
      deleteEmptyDirData: true
      force: true
      ignoreDaemonSets: true
      onTimeout: Wait
      timeout: 30m0s
    nodeName: harmed-2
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
      id: 44769341-c6a5-4f8e-bf61-6775b299226e
      notAfter: "2000-01-01T05:46:00Z"
      picked: "2000-01-01T03:46:00Z"
    bootID: harmed-2-boot-1
    conditions:
    - lastTransitionTime: "2000-01-01T03:46:00Z"
      message: ""
      reason: Quarantined
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T03:46:00Z"
      message: ""
      reason: Quarantined
      status: "True"
      type: Finished
    - lastTransitionTime: "2000-01-01T03:46:00Z"
      message: 'safe to switch off: no pods remain besides those of DaemonSets, the
        kubelet and Fettle'
      reason: NoPodsRemain
      status: "True"
      type: SafeToSwitchOff
    endTime: "2000-01-01T03:46:00Z"
    evidence:
      faults:
      - check: gpu-memory
        class: Broken
        condition: fettle.dev/GPUReady
        message: a faulty GPU memory row could not be remapped to a spare row
        reason: RowRemapFailed
        since: "2000-01-01T03:46:00Z"
        status: fatal
        subjects:
        - "0000:11:00.0"
      faultyParts:
      - address: "0000:11:00.0"
        kind: GPU
        model: Simulated GPU
        serial: harmed-2-part-3
      otherParts:
      - address: "0000:10:00.0"
        kind: GPU
        serial: harmed-2-part-1
      - address: 0000:80:00.0
        kind: RDMACard
        name: mlx5_0
        serial: harmed-2-part-2
      - address: 0000:81:00.0
        kind: RDMACard
        name: mlx5_1
        serial: harmed-2-part-4
      providerID: metal://harmed-2
      system:
        model: Simulated server
        serial: harmed-2-part-5
      time: "2000-01-01T03:46:00Z"
    handoverTime: "2000-01-01T03:46:00Z"
    message: 'gpu-memory reports RowRemapFailed; to return the node to service, run:
      kubectl fettle release harmed-2'
    nodeUID: e9bc6581-e077-428e-9b4e-07d732f8b5b9
    observedGeneration: 1
    phase: Quarantined
    reason: NeedsTechnician
    startTime: "2000-01-01T03:46:00Z"
    trigger:
      check: gpu-memory
      message: a faulty GPU memory row could not be remapped to a spare row
      policy: default
      reason: RowRemapFailed
      rule: gpu-broken
      since: "2000-01-01T03:46:00Z"
      subjects:
      - "0000:11:00.0"
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"6e42aedd98cfb05f5a2798c2","uid":"89482763-1009-4b8e-91e9-d834b6c31ee5","created":"2000-01-01T03:46:00Z","status":{"phase":"Quarantined","reason":"NeedsTechnician","message":"nvme-health
        reports NVMeCriticalWarning; to return the node to service, run: kubectl fettle
        release harmed-3","nodeUID":"8cfc28fb-b96f-456b-9738-d8d44ba42323","bootID":"harmed-3-boot-1","trigger":{"policy":"default","rule":"service-part","check":"nvme-health","reason":"NVMeCriticalWarning","message":"an
        NVMe disk reports that it is at risk of losing data, or has become read-only","subjects":["nvme0"],"since":"2000-01-01T03:46:00Z","bootID":"harmed-3-boot-1"},"evidence":{"time":"2000-01-01T03:46:00Z","providerID":"metal://harmed-3","system":{"model":"Simulated
        server","serial":"harmed-3-part-5"},"faults":[{"check":"nvme-health","status":"fatal","reason":"NVMeCriticalWarning","class":"NeedsService","message":"an
        NVMe disk reports that it is at risk of losing data, or has become read-only","subjects":["nvme0"],"since":"2000-01-01T03:46:00Z","condition":"fettle.dev/StorageReady"}],"otherParts":[{"kind":"GPU","address":"0000:10:00.0","serial":"harmed-3-part-1"},{"kind":"GPU","address":"0000:11:00.0","serial":"harmed-3-part-3"},{"kind":"RDMACard","address":"0000:80:00.0","name":"mlx5_0","serial":"harmed-3-part-2"},{"kind":"RDMACard","address":"0000:81:00.0","name":"mlx5_1","serial":"harmed-3-part-4"}]},"handoverTime":"2000-01-01T03:46:00Z","startTime":"2000-01-01T03:46:00Z","endTime":"2000-01-01T03:46:00Z","admission":{"id":"89482763-1009-4b8e-91e9-d834b6c31ee5","notAfter":"2000-01-01T05:46:00Z","picked":"2000-01-01T03:46:00Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"True","host":{"failing":[{"check":"nvme-health","status":"fatal","reason":"NVMeCriticalWarning","condition":"fettle.dev/StorageReady","class":"NeedsService"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"True"},{"type":"fettle.dev/Healthy","status":"False"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"False"},{"type":"Ready","status":"True"}]}}}'
      fettle.dev/repair-settings: 70236852389ac830
    creationTimestamp: "2000-01-01T03:46:00Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: harmed-3-8ff5e26d
    resourceVersion: "575"
    uid: 89482763-1009-4b8e-91e9-d834b6c31ee5
  spec:
    drainConfig:
      deleteEmptyDirData: true
      force: true
      ignoreDaemonSets: true
      onTimeout: Wait
      timeout: 30m0s
    nodeName: harmed-3
    reason: nvme-health reports NVMeCriticalWarning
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
        - XidReplaceAdvised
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
          - check: nvme-health
            class: NeedsService
            condition: fettle.dev/StorageReady
            reason: NVMeCriticalWarning
            status: fatal
          offeredGPUs: true
        status: "True"
        type: fettle.dev/GPUHardwareHealthy
      - status: "True"
        type: fettle.dev/GPUReady
      - status: "False"
        type: fettle.dev/Healthy
      - status: "True"
        type: fettle.dev/KernelReady
      - status: "True"
        type: fettle.dev/NetworkReady
      - status: "False"
        type: fettle.dev/StorageReady
      - status: "True"
        type: Ready
      id: 89482763-1009-4b8e-91e9-d834b6c31ee5
      notAfter: "2000-01-01T05:46:00Z"
      picked: "2000-01-01T03:46:00Z"
    bootID: harmed-3-boot-1
    conditions:
    - lastTransitionTime: "2000-01-01T03:46:00Z"
      message: ""
      reason: Quarantined
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T03:46:00Z"
      message: ""
      reason: Quarantined
      status: "True"
      type: Finished
    - lastTransitionTime: "2000-01-01T03:46:00Z"
      message: 'safe to switch off: no pods remain besides those of DaemonSets, the
        kubelet and Fettle'
      reason: NoPodsRemain
      status: "True"
      type: SafeToSwitchOff
    endTime: "2000-01-01T03:46:00Z"
    evidence:
      faults:
      - check: nvme-health
        class: NeedsService
        condition: fettle.dev/StorageReady
        message: an NVMe disk reports that it is at risk of losing data, or has become
          read-only
        reason: NVMeCriticalWarning
        since: "2000-01-01T03:46:00Z"
        status: fatal
        subjects:
        - nvme0
      otherParts:
      - address: "0000:10:00.0"
        kind: GPU
        serial: harmed-3-part-1
      - address: "0000:11:00.0"
        kind: GPU
        serial: harmed-3-part-3
      - address: 0000:80:00.0
        kind: RDMACard
        name: mlx5_0
        serial: harmed-3-part-2
      - address: 0000:81:00.0
        kind: RDMACard
        name: mlx5_1
        serial: harmed-3-part-4
      providerID: metal://harmed-3
      system:
        model: Simulated server
        serial: harmed-3-part-5
      time: "2000-01-01T03:46:00Z"
    handoverTime: "2000-01-01T03:46:00Z"
    message: 'nvme-health reports NVMeCriticalWarning; to return the node to service,
      run: kubectl fettle release harmed-3'
    nodeUID: 8cfc28fb-b96f-456b-9738-d8d44ba42323
    observedGeneration: 1
    phase: Quarantined
    reason: NeedsTechnician
    startTime: "2000-01-01T03:46:00Z"
    trigger:
      bootID: harmed-3-boot-1
      check: nvme-health
      message: an NVMe disk reports that it is at risk of losing data, or has become
        read-only
      policy: default
      reason: NVMeCriticalWarning
      rule: service-part
      since: "2000-01-01T03:46:00Z"
      subjects:
      - nvme0
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"9f5103ade219365408d9db6e","uid":"6c499816-8aa9-4386-bdcf-c4bd6cfe320b","created":"2000-01-01T03:56:00Z","status":{"phase":"Waiting","nodeUID":"2b8d3bb0-5590-43b2-a0e8-ddbdbe58e50c","bootID":"requested-boot-0"}}'
    creationTimestamp: "2000-01-01T03:56:00Z"
    generation: 1
    name: requested
    resourceVersion: "611"
    uid: 6c499816-8aa9-4386-bdcf-c4bd6cfe320b
  spec:
    nodeName: requested
    reason: test
    steps:
    - reboot: {}
    urgency: Planned
    whenIdle: true
  status:
    bootID: requested-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T03:56:00Z"
      message: ""
      reason: Waiting
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T03:56:00Z"
      message: ""
      reason: Waiting
      status: "False"
      type: Finished
    - lastTransitionTime: "2000-01-01T03:56:00Z"
      message: 'waiting for protected pods to finish: default/job-4'
      reason: Waiting
      status: "True"
      type: Reconciling
    nodeUID: 2b8d3bb0-5590-43b2-a0e8-ddbdbe58e50c
    observedGeneration: 1
    phase: Waiting
    waitingFor:
      message: 'waiting for protected pods to finish: default/job-4'
      reason: NonInterruptPodsRunning
kind: List
