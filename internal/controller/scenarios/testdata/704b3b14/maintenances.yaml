apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"c7d287f9be39335e7a105a81","uid":"c9eab04e-3bfd-4fd6-ae76-c9f8a9738602","created":"2000-01-01T00:21:21Z","status":{"phase":"Quarantined","reason":"Requested","message":"bmc
        reports FanFailed; to return the node to service, run: kubectl fettle release
        failed-fan","nodeUID":"77361568-9827-4a17-8777-e0cef13cdda7","bootID":"failed-fan-boot-0","trigger":{"policy":"default","rule":"service-part","check":"bmc","reason":"FanFailed","message":"a
        fan has failed or is critically slow","subjects":["Fan 3"],"since":"2000-01-01T00:16:21Z","bootID":"failed-fan-boot-0"},"evidence":{"time":"2000-01-01T00:21:21Z","providerID":"metal://failed-fan","system":{"model":"Simulated
        server","serial":"failed-fan-part-5"},"faults":[{"check":"bmc","status":"degraded","reason":"FanFailed","message":"a
        fan has failed or is critically slow","subjects":["Fan 3"],"since":"2000-01-01T00:16:21Z","condition":"fettle.dev/KernelReady"}],"otherParts":[{"kind":"GPU","address":"0000:10:00.0","serial":"failed-fan-part-1"},{"kind":"GPU","address":"0000:11:00.0","serial":"failed-fan-part-3"},{"kind":"RDMACard","address":"0000:80:00.0","name":"mlx5_0","serial":"failed-fan-part-2"},{"kind":"RDMACard","address":"0000:81:00.0","name":"mlx5_1","serial":"failed-fan-part-4"}]},"startTime":"2000-01-01T00:21:21Z","endTime":"2000-01-01T00:21:21Z","admission":{"id":"c9eab04e-3bfd-4fd6-ae76-c9f8a9738602","notAfter":"2000-01-01T02:21:21Z","picked":"2000-01-01T00:21:21Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"True","host":{"failing":[{"check":"bmc","status":"degraded","reason":"FanFailed","condition":"fettle.dev/KernelReady"}]}},{"type":"fettle.dev/GPUReady","status":"True"},{"type":"fettle.dev/Healthy","status":"True"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}}}'
      fettle.dev/repair-settings: c639eeb03e9600fc
    creationTimestamp: "2000-01-01T00:21:21Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: failed-fan-3052ec41
    resourceVersion: "1394"
    uid: c9eab04e-3bfd-4fd6-ae76-c9f8a9738602
  spec:
    drainConfig:
      deleteEmptyDirData: true
      force: true
      ignoreDaemonSets: true
      onTimeout: Wait
      timeout: 30m0s
    nodeName: failed-fan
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
            condition: fettle.dev/KernelReady
            reason: FanFailed
            status: degraded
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
      id: c9eab04e-3bfd-4fd6-ae76-c9f8a9738602
      notAfter: "2000-01-01T02:21:21Z"
      picked: "2000-01-01T00:21:21Z"
    bootID: failed-fan-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T00:21:21Z"
      message: ""
      reason: Quarantined
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T00:21:21Z"
      message: ""
      reason: Quarantined
      status: "True"
      type: Finished
    - lastTransitionTime: "2000-01-01T00:21:21Z"
      message: 'safe to switch off: no pods remain besides those of DaemonSets, the
        kubelet and Fettle'
      reason: NoPodsRemain
      status: "True"
      type: SafeToSwitchOff
    endTime: "2000-01-01T00:21:21Z"
    evidence:
      faults:
      - check: bmc
        condition: fettle.dev/KernelReady
        message: a fan has failed or is critically slow
        reason: FanFailed
        since: "2000-01-01T00:16:21Z"
        status: degraded
        subjects:
        - Fan 3
      otherParts:
      - address: "0000:10:00.0"
        kind: GPU
        serial: failed-fan-part-1
      - address: "0000:11:00.0"
        kind: GPU
        serial: failed-fan-part-3
      - address: 0000:80:00.0
        kind: RDMACard
        name: mlx5_0
        serial: failed-fan-part-2
      - address: 0000:81:00.0
        kind: RDMACard
        name: mlx5_1
        serial: failed-fan-part-4
      providerID: metal://failed-fan
      system:
        model: Simulated server
        serial: failed-fan-part-5
      time: "2000-01-01T00:21:21Z"
    message: 'bmc reports FanFailed; to return the node to service, run: kubectl fettle
      release failed-fan'
    nodeUID: 77361568-9827-4a17-8777-e0cef13cdda7
    observedGeneration: 1
    phase: Quarantined
    reason: Requested
    startTime: "2000-01-01T00:21:21Z"
    trigger:
      bootID: failed-fan-boot-0
      check: bmc
      message: a fan has failed or is critically slow
      policy: default
      reason: FanFailed
      rule: service-part
      since: "2000-01-01T00:16:21Z"
      subjects:
      - Fan 3
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"ef36847a1189a199cc8336b5","uid":"039a2c55-f309-4678-9baa-4deba3278138","created":"2000-01-01T00:16:21Z","status":{"phase":"Quarantined","reason":"Requested","message":"gpu-xid
        reports XidFatal; to return the node to service, run: kubectl fettle release
        fatal-xid","nodeUID":"d8f61cea-3c97-417d-9dce-5a39c088208b","bootID":"fatal-xid-boot-0","trigger":{"policy":"default","rule":"gpu-broken","check":"gpu-xid","reason":"XidFatal","message":"the
        driver logged a GPU or NVSwitch error that a reset or reboot does not fix","subjects":["0000:11:00.0"],"since":"2000-01-01T00:16:20Z"},"evidence":{"time":"2000-01-01T00:16:21Z","providerID":"metal://fatal-xid","system":{"model":"Simulated
        server","serial":"fatal-xid-part-5"},"faults":[{"check":"gpu-xid","status":"fatal","reason":"XidFatal","message":"the
        driver logged a GPU or NVSwitch error that a reset or reboot does not fix","subjects":["0000:11:00.0"],"kernelLog":["NVRM:
        Xid (PCI:0000:11:00): 64, Row Remapper Error"],"since":"2000-01-01T00:16:20Z","condition":"fettle.dev/GPUReady"}],"faultyParts":[{"kind":"GPU","address":"0000:11:00.0","serial":"fatal-xid-part-3","model":"Simulated
        GPU"}],"otherParts":[{"kind":"GPU","address":"0000:10:00.0","serial":"fatal-xid-part-1"},{"kind":"RDMACard","address":"0000:80:00.0","name":"mlx5_0","serial":"fatal-xid-part-2"},{"kind":"RDMACard","address":"0000:81:00.0","name":"mlx5_1","serial":"fatal-xid-part-4"}]},"startTime":"2000-01-01T00:16:21Z","endTime":"2000-01-01T00:16:21Z","admission":{"id":"039a2c55-f309-4678-9baa-4deba3278138","notAfter":"2000-01-01T02:16:21Z","picked":"2000-01-01T00:16:21Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"False","host":{"failing":[{"check":"gpu-xid","status":"fatal","reason":"XidFatal","condition":"fettle.dev/GPUReady"}]}},{"type":"fettle.dev/GPUReady","status":"False"},{"type":"fettle.dev/Healthy","status":"False"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}}}'
      fettle.dev/repair-settings: 0274d3fd4b0dca7b
    creationTimestamp: "2000-01-01T00:16:21Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: fatal-xid-87e57fcb
    resourceVersion: "1081"
    uid: 039a2c55-f309-4678-9baa-4deba3278138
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
            condition: fettle.dev/GPUReady
            reason: XidFatal
            status: fatal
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
      id: 039a2c55-f309-4678-9baa-4deba3278138
      notAfter: "2000-01-01T02:16:21Z"
      picked: "2000-01-01T00:16:21Z"
    bootID: fatal-xid-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T00:16:21Z"
      message: ""
      reason: Quarantined
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T00:16:21Z"
      message: ""
      reason: Quarantined
      status: "True"
      type: Finished
    - lastTransitionTime: "2000-01-01T00:16:21Z"
      message: 'safe to switch off: no pods remain besides those of DaemonSets, the
        kubelet and Fettle'
      reason: NoPodsRemain
      status: "True"
      type: SafeToSwitchOff
    endTime: "2000-01-01T00:16:21Z"
    evidence:
      faults:
      - check: gpu-xid
        condition: fettle.dev/GPUReady
        kernelLog:
        - 'NVRM: Xid (PCI:0000:11:00): 64, Row Remapper Error'
        message: the driver logged a GPU or NVSwitch error that a reset or reboot
          does not fix
        reason: XidFatal
        since: "2000-01-01T00:16:20Z"
        status: fatal
        subjects:
        - "0000:11:00.0"
      faultyParts:
      - address: "0000:11:00.0"
        kind: GPU
        model: Simulated GPU
        serial: fatal-xid-part-3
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
      time: "2000-01-01T00:16:21Z"
    message: 'gpu-xid reports XidFatal; to return the node to service, run: kubectl
      fettle release fatal-xid'
    nodeUID: d8f61cea-3c97-417d-9dce-5a39c088208b
    observedGeneration: 1
    phase: Quarantined
    reason: Requested
    startTime: "2000-01-01T00:16:21Z"
    trigger:
      check: gpu-xid
      message: the driver logged a GPU or NVSwitch error that a reset or reboot does
        not fix
      policy: default
      reason: XidFatal
      rule: gpu-broken
      since: "2000-01-01T00:16:20Z"
      subjects:
      - "0000:11:00.0"
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"5997140e60c0d0b31ca528f5","uid":"949fa683-07a4-476b-911a-5169234b0e84","created":"2000-01-01T00:28:34Z","status":{"phase":"Succeeded","reason":"Verified","message":"reboot
        worked and the node is no less healthy than before","nodeUID":"8bc02a86-b9f0-4329-b251-c4df87711f15","bootID":"finished-boot-0","startTime":"2000-01-01T00:28:34Z","endTime":"2000-01-01T00:29:04Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T00:28:34Z","actionTime":"2000-01-01T00:28:34Z","verifyTime":"2000-01-01T00:29:04Z","endTime":"2000-01-01T00:29:04Z","result":"Succeeded","bootIDBefore":"finished-boot-0","bootIDAfter":"finished-boot-1"}]}}'
    creationTimestamp: "2000-01-01T00:28:34Z"
    generation: 1
    name: finished
    resourceVersion: "1825"
    uid: 949fa683-07a4-476b-911a-5169234b0e84
  spec:
    nodeName: finished
    reason: test
    steps:
    - reboot: {}
    urgency: Planned
  status:
    attempts:
    - action: reboot
      actionTime: "2000-01-01T00:28:34Z"
      bootIDAfter: finished-boot-1
      bootIDBefore: finished-boot-0
      endTime: "2000-01-01T00:29:04Z"
      result: Succeeded
      startTime: "2000-01-01T00:28:34Z"
      step: 0
      verifyTime: "2000-01-01T00:29:04Z"
    bootID: finished-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T00:29:04Z"
      message: ""
      reason: Succeeded
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T00:29:04Z"
      message: ""
      reason: Succeeded
      status: "True"
      type: Finished
    endTime: "2000-01-01T00:29:04Z"
    message: reboot worked and the node is no less healthy than before
    nodeUID: 8bc02a86-b9f0-4329-b251-c4df87711f15
    observedGeneration: 1
    phase: Succeeded
    reason: Verified
    startTime: "2000-01-01T00:28:34Z"
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"f7fafaf5b7a68aa688887c6e","uid":"e6ee8280-268a-4d8e-80fe-4beaf5adbf33","created":"2000-01-01T00:00:02Z","status":{"phase":"Quarantined","reason":"StepsFailed","message":"reboot:
        the fault is still there: gpu-devices reports GPULost; to return the node
        to service, run: kubectl fettle release lost-gpu","nodeUID":"d904ea09-1c2c-4640-a0fd-3abae96cdde7","bootID":"lost-gpu-boot-0","trigger":{"policy":"default","rule":"gpu-reboot","check":"gpu-devices","reason":"GPULost","message":"the
        driver has lost a GPU: it fell off the bus or is not responding","subjects":["0000:11:00.0"],"since":"2000-01-01T00:00:00Z"},"evidence":{"time":"2000-01-01T00:00:03Z","providerID":"metal://lost-gpu","system":{"model":"Simulated
        server","serial":"lost-gpu-part-5"},"faults":[{"check":"gpu-devices","status":"fatal","reason":"GPULost","message":"the
        driver has lost a GPU: it fell off the bus or is not responding","subjects":["0000:11:00.0"],"kernelLog":["NVRM:
        Xid (PCI:0000:11:00): 79, GPU has fallen off the bus."],"since":"2000-01-01T00:00:00Z","condition":"fettle.dev/GPUReady"}],"faultyParts":[{"kind":"GPU","address":"0000:11:00.0","serial":"lost-gpu-part-3","model":"Simulated
        GPU"}],"otherParts":[{"kind":"GPU","address":"0000:10:00.0","serial":"lost-gpu-part-1"},{"kind":"RDMACard","address":"0000:80:00.0","name":"mlx5_0","serial":"lost-gpu-part-2"},{"kind":"RDMACard","address":"0000:81:00.0","name":"mlx5_1","serial":"lost-gpu-part-4"}]},"startTime":"2000-01-01T00:00:03Z","endTime":"2000-01-01T00:15:33Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T00:00:03Z","actionTime":"2000-01-01T00:00:03Z","verifyTime":"2000-01-01T00:00:33Z","endTime":"2000-01-01T00:15:33Z","result":"NotVerified","message":"the
        fault is still there: gpu-devices reports GPULost","bootIDBefore":"lost-gpu-boot-0","bootIDAfter":"lost-gpu-boot-1"}],"admission":{"id":"e6ee8280-268a-4d8e-80fe-4beaf5adbf33-1","notAfter":"2000-01-01T02:00:03Z","picked":"2000-01-01T00:00:03Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"False","host":{"failing":[{"check":"gpu-devices","status":"fatal","reason":"GPULost","condition":"fettle.dev/GPUReady"}]}},{"type":"fettle.dev/GPUReady","status":"False"},{"type":"fettle.dev/Healthy","status":"False"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}}}'
      fettle.dev/repair-settings: 27059bf38034676b
    creationTimestamp: "2000-01-01T00:00:02Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: lost-gpu-4e0da246
    resourceVersion: "1018"
    uid: e6ee8280-268a-4d8e-80fe-4beaf5adbf33
  spec:
    drainConfig:
      deleteEmptyDirData: true
      force: true
      ignoreDaemonSets: true
      onTimeout: Wait
      timeout: 30m0s
    nodeName: lost-gpu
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
            condition: fettle.dev/GPUReady
            reason: GPULost
            status: fatal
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
      id: e6ee8280-268a-4d8e-80fe-4beaf5adbf33-1
      notAfter: "2000-01-01T02:00:03Z"
      picked: "2000-01-01T00:00:03Z"
    attempts:
    - action: reboot
      actionTime: "2000-01-01T00:00:03Z"
      bootIDAfter: lost-gpu-boot-1
      bootIDBefore: lost-gpu-boot-0
      endTime: "2000-01-01T00:15:33Z"
      message: 'the fault is still there: gpu-devices reports GPULost'
      result: NotVerified
      startTime: "2000-01-01T00:00:03Z"
      step: 0
      verifyTime: "2000-01-01T00:00:33Z"
    bootID: lost-gpu-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T00:15:33Z"
      message: ""
      reason: Quarantined
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T00:15:33Z"
      message: ""
      reason: Quarantined
      status: "True"
      type: Finished
    - lastTransitionTime: "2000-01-01T00:15:33Z"
      message: 'safe to switch off: no pods remain besides those of DaemonSets, the
        kubelet and Fettle'
      reason: NoPodsRemain
      status: "True"
      type: SafeToSwitchOff
    - lastTransitionTime: "2000-01-01T00:15:33Z"
      message: 'reboot: the fault is still there: gpu-devices reports GPULost; to
        return the node to service, run: kubectl fettle release lost-gpu'
      reason: Quarantined
      status: "True"
      type: Stalled
    endTime: "2000-01-01T00:15:33Z"
    evidence:
      faults:
      - check: gpu-devices
        condition: fettle.dev/GPUReady
        kernelLog:
        - 'NVRM: Xid (PCI:0000:11:00): 79, GPU has fallen off the bus.'
        message: 'the driver has lost a GPU: it fell off the bus or is not responding'
        reason: GPULost
        since: "2000-01-01T00:00:00Z"
        status: fatal
        subjects:
        - "0000:11:00.0"
      faultyParts:
      - address: "0000:11:00.0"
        kind: GPU
        model: Simulated GPU
        serial: lost-gpu-part-3
      otherParts:
      - address: "0000:10:00.0"
        kind: GPU
        serial: lost-gpu-part-1
      - address: 0000:80:00.0
        kind: RDMACard
        name: mlx5_0
        serial: lost-gpu-part-2
      - address: 0000:81:00.0
        kind: RDMACard
        name: mlx5_1
        serial: lost-gpu-part-4
      providerID: metal://lost-gpu
      system:
        model: Simulated server
        serial: lost-gpu-part-5
      time: "2000-01-01T00:00:03Z"
    message: 'reboot: the fault is still there: gpu-devices reports GPULost; to return
      the node to service, run: kubectl fettle release lost-gpu'
    nodeUID: d904ea09-1c2c-4640-a0fd-3abae96cdde7
    observedGeneration: 1
    phase: Quarantined
    reason: StepsFailed
    startTime: "2000-01-01T00:00:03Z"
    trigger:
      check: gpu-devices
      message: 'the driver has lost a GPU: it fell off the bus or is not responding'
      policy: default
      reason: GPULost
      rule: gpu-reboot
      since: "2000-01-01T00:00:00Z"
      subjects:
      - "0000:11:00.0"
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"a9b7eac17ec84b9a4430b874","uid":"2da21fad-a8cb-4a5f-8de4-0bf6dd0b2ae2","created":"2000-01-01T00:34:18Z","status":{"phase":"Working","nodeUID":"fec766ee-5549-4c84-8a1d-4ba2dc1de528","bootID":"working-boot-0","startTime":"2000-01-01T00:34:18Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T00:34:18Z","actionTime":"2000-01-01T00:34:18Z","bootIDBefore":"working-boot-0"}],"admission":{"id":"2da21fad-a8cb-4a5f-8de4-0bf6dd0b2ae2-1","drained":true,"notAfter":"2000-01-01T02:34:18Z","picked":"2000-01-01T00:34:18Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"True","host":{}},{"type":"fettle.dev/GPUReady","status":"True"},{"type":"fettle.dev/Healthy","status":"True"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}}}'
    creationTimestamp: "2000-01-01T00:34:18Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: working
    resourceVersion: "2198"
    uid: 2da21fad-a8cb-4a5f-8de4-0bf6dd0b2ae2
  spec:
    nodeName: working
    reason: test
    steps:
    - reboot: {}
    urgency: Planned
  status:
    admission:
      before:
      - host: {}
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
      id: 2da21fad-a8cb-4a5f-8de4-0bf6dd0b2ae2-1
      notAfter: "2000-01-01T02:34:18Z"
      picked: "2000-01-01T00:34:18Z"
    attempts:
    - action: reboot
      actionTime: "2000-01-01T00:34:18Z"
      bootIDBefore: working-boot-0
      startTime: "2000-01-01T00:34:18Z"
      step: 0
    bootID: working-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T00:34:18Z"
      message: ""
      reason: Working
      status: "True"
      type: Drained
    - lastTransitionTime: "2000-01-01T00:34:18Z"
      message: ""
      reason: Working
      status: "False"
      type: Finished
    - lastTransitionTime: "2000-01-01T00:34:18Z"
      message: ""
      reason: Working
      status: "True"
      type: Reconciling
    nodeUID: fec766ee-5549-4c84-8a1d-4ba2dc1de528
    observedGeneration: 1
    phase: Working
    startTime: "2000-01-01T00:34:18Z"
kind: List
