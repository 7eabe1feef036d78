apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"1cf22df240ed3ea1518e3591","uid":"e80d0983-712c-453a-882e-9af4a6a4dec6","created":"2000-01-01T03:09:00Z","status":{"phase":"Waiting","nodeUID":"9c0ccc06-9ae9-408e-9397-f8e00a399e83","bootID":"awaits-job-boot-0","trigger":{"policy":"default","rule":"gpu-row-remap","check":"gpu-memory","reason":"RowRemapPending","message":"a
        faulty GPU memory row will be remapped at the next reset","subjects":["0000:11:00.0"],"since":"2000-01-01T03:09:00Z","bootID":"awaits-job-boot-0"},"evidence":{"time":"2000-01-01T03:09:00Z","providerID":"metal://awaits-job","system":{"model":"Simulated
        server","serial":"awaits-job-part-5"},"faults":[{"check":"gpu-memory","status":"degraded","reason":"RowRemapPending","class":"NeedsService","message":"a
        faulty GPU memory row will be remapped at the next reset","subjects":["0000:11:00.0"],"since":"2000-01-01T03:09:00Z","condition":"fettle.dev/GPUReady"}],"faultyParts":[{"kind":"GPU","address":"0000:11:00.0","serial":"awaits-job-part-3","model":"Simulated
        GPU"}],"otherParts":[{"kind":"GPU","address":"0000:10:00.0","serial":"awaits-job-part-1"},{"kind":"RDMACard","address":"0000:80:00.0","name":"mlx5_0","serial":"awaits-job-part-2"},{"kind":"RDMACard","address":"0000:81:00.0","name":"mlx5_1","serial":"awaits-job-part-4"}]},"closeTime":"2000-01-01T03:09:00Z"}}'
      fettle.dev/repair-settings: e18f332b069e208a
    creationTimestamp: "2000-01-01T03:09:00Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: awaits-job-d574cdc9
    resourceVersion: "540"
    uid: e80d0983-712c-453a-882e-9af4a6a4dec6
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
    closeTime: "2000-01-01T03:09:00Z"
    conditions:
    - lastTransitionTime: "2000-01-01T03:09:00Z"
      message: ""
      reason: Waiting
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T03:09:00Z"
      message: ""
      reason: Waiting
      status: "False"
      type: Finished
    - lastTransitionTime: "2000-01-01T03:09:00Z"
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
        since: "2000-01-01T03:09:00Z"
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
      time: "2000-01-01T03:09:00Z"
    nodeUID: 9c0ccc06-9ae9-408e-9397-f8e00a399e83
    observedGeneration: 1
    phase: Waiting
    trigger:
      bootID: awaits-job-boot-0
      check: gpu-memory
      message: a faulty GPU memory row will be remapped at the next reset
      policy: default
      reason: RowRemapPending
      rule: gpu-row-remap
      since: "2000-01-01T03:09:00Z"
      subjects:
      - "0000:11:00.0"
    waitingFor:
      message: 'waiting for protected pods to finish: default/job-0'
      reason: NonInterruptPodsRunning
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"3c163bbd3e40f21410fab306","uid":"672a017a-c03e-4d07-a791-69c31a5de12e","created":"2000-01-01T03:04:00Z","status":{"phase":"Quarantined","reason":"NeedsTechnician","message":"node-storage
        reports DataDiskFailed; to return the node to service, run: kubectl fettle
        release failed-disk","nodeUID":"6780d9a6-8e11-4f7a-9f5c-a37edbcf9d59","bootID":"failed-disk-boot-0","trigger":{"policy":"default","rule":"service-disk","check":"node-storage","reason":"DataDiskFailed","message":"a
        disk under the kubelet''s directory or the images has vanished or fails writes;
        the fault lasts until the filesystem is mounted and writable again, or until
        a release","subjects":["0000:c1:00.0"],"since":"2000-01-01T02:59:00Z"},"evidence":{"time":"2000-01-01T03:04:00Z","providerID":"metal://failed-disk","system":{"model":"Simulated
        server","serial":"failed-disk-part-5"},"faults":[{"check":"node-storage","status":"fatal","reason":"DataDiskFailed","class":"Broken","message":"a
        disk under the kubelet''s directory or the images has vanished or fails writes;
        the fault lasts until the filesystem is mounted and writable again, or until
        a release","subjects":["0000:c1:00.0"],"since":"2000-01-01T02:59:00Z","condition":"fettle.dev/StorageReady"}],"faultyParts":[{"kind":"Disk","address":"0000:c1:00.0","name":"nvme0","serial":"S64HNE0T500001","model":"SAMSUNG
        MZQL23T8HCLS"}],"otherParts":[{"kind":"GPU","address":"0000:10:00.0","serial":"failed-disk-part-1"},{"kind":"GPU","address":"0000:11:00.0","serial":"failed-disk-part-3"},{"kind":"RDMACard","address":"0000:80:00.0","name":"mlx5_0","serial":"failed-disk-part-2"},{"kind":"RDMACard","address":"0000:81:00.0","name":"mlx5_1","serial":"failed-disk-part-4"}]},"handoverTime":"2000-01-01T03:04:00Z","startTime":"2000-01-01T03:04:00Z","endTime":"2000-01-01T03:04:00Z","admission":{"id":"672a017a-c03e-4d07-a791-69c31a5de12e","notAfter":"2000-01-01T05:04:00Z","picked":"2000-01-01T03:04:00Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"True","host":{"failing":[{"check":"node-storage","status":"fatal","reason":"DataDiskFailed","condition":"fettle.dev/StorageReady","class":"Broken"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"True"},{"type":"fettle.dev/Healthy","status":"False"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"False"},{"type":"Ready","status":"True"}]}}}'
      fettle.dev/repair-settings: 582223cf8625a1f4
    creationTimestamp: "2000-01-01T03:04:00Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: failed-disk-787b7f7d
    resourceVersion: "508"
    uid: 672a017a-c03e-4d07-a791-69c31a5de12e
  spec:
    drainConfig:
      deleteEmptyDirData: true
      force: true
      ignoreDaemonSets: true
      onTimeout: Wait
      timeout: 30m0s
    nodeName: failed-disk
    reason: node-storage reports DataDiskFailed
    repair:
      policy: default
      rule: service-disk
      when:
      - for: 5m0s
        reasons:
        - ArrayFailed
        - DiskMissing
        - StorageDeviceLost
        - DataDiskFailed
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
          - check: node-storage
            class: Broken
            condition: fettle.dev/StorageReady
            reason: DataDiskFailed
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
      id: 672a017a-c03e-4d07-a791-69c31a5de12e
      notAfter: "2000-01-01T05:04:00Z"
      picked: "2000-01-01T03:04:00Z"
    bootID: failed-disk-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T03:04:00Z"
      message: ""
      reason: Quarantined
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T03:04:00Z"
      message: ""
      reason: Quarantined
      status: "True"
      type: Finished
    - lastTransitionTime: "2000-01-01T03:04:00Z"
      message: 'safe to switch off: no pods remain besides those of DaemonSets, the
        kubelet and Fettle'
      reason: NoPodsRemain
      status: "True"
      type: SafeToSwitchOff
    endTime: "2000-01-01T03:04:00Z"
    evidence:
      faults:
      - check: node-storage
        class: Broken
        condition: fettle.dev/StorageReady
        message: a disk under the kubelet's directory or the images has vanished or
          fails writes; the fault lasts until the filesystem is mounted and writable
          again, or until a release
        reason: DataDiskFailed
        since: "2000-01-01T02:59:00Z"
        status: fatal
        subjects:
        - 0000:c1:00.0
      faultyParts:
      - address: 0000:c1:00.0
        kind: Disk
        model: SAMSUNG MZQL23T8HCLS
        name: nvme0
        serial: S64HNE0T500001
      otherParts:
      - address: "0000:10:00.0"
        kind: GPU
        serial: failed-disk-part-1
      - address: "0000:11:00.0"
        kind: GPU
        serial: failed-disk-part-3
      - address: 0000:80:00.0
        kind: RDMACard
        name: mlx5_0
        serial: failed-disk-part-2
      - address: 0000:81:00.0
        kind: RDMACard
        name: mlx5_1
        serial: failed-disk-part-4
      providerID: metal://failed-disk
      system:
        model: Simulated server
        serial: failed-disk-part-5
      time: "2000-01-01T03:04:00Z"
    handoverTime: "2000-01-01T03:04:00Z"
    message: 'node-storage reports DataDiskFailed; to return the node to service,
      run: kubectl fettle release failed-disk'
    nodeUID: 6780d9a6-8e11-4f7a-9f5c-a37edbcf9d59
    observedGeneration: 1
    phase: Quarantined
    reason: NeedsTechnician
    startTime: "2000-01-01T03:04:00Z"
    trigger:
      check: node-storage
      message: a disk under the kubelet's directory or the images has vanished or
        fails writes; the fault lasts until the filesystem is mounted and writable
        again, or until a release
      policy: default
      reason: DataDiskFailed
      rule: service-disk
      since: "2000-01-01T02:59:00Z"
      subjects:
      - 0000:c1:00.0
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"f554ca3e8d54325089cc28f0","uid":"fdc1dbab-27fd-494b-b100-190826ea9444","created":"2000-01-01T02:54:00Z","status":{"phase":"Quarantined","reason":"NeedsTechnician","message":"gpu-xid
        reports XidFatal; to return the node to service, run: kubectl fettle release
        fatal-xid","nodeUID":"3eb4ae64-4ff9-4b96-8ac6-c37c27af40b4","bootID":"fatal-xid-boot-0","trigger":{"policy":"default","rule":"gpu-broken","check":"gpu-xid","reason":"XidFatal","message":"the
        driver logged a GPU or NVSwitch error that a reset or reboot does not fix","subjects":["0000:11:00.0"],"codes":{"0000:11:00.0":["Xid54"]},"since":"2000-01-01T02:54:00Z"},"evidence":{"time":"2000-01-01T02:54:00Z","providerID":"metal://fatal-xid","system":{"model":"Simulated
        server","serial":"fatal-xid-part-5"},"faults":[{"check":"gpu-xid","status":"fatal","reason":"XidFatal","class":"Broken","message":"the
        driver logged a GPU or NVSwitch error that a reset or reboot does not fix","subjects":["0000:11:00.0"],"codes":{"0000:11:00.0":["Xid54"]},"since":"2000-01-01T02:54:00Z","condition":"fettle.dev/GPUReady"}],"faultyParts":[{"kind":"GPU","address":"0000:11:00.0","serial":"fatal-xid-part-3","model":"Simulated
        GPU"}],"otherParts":[{"kind":"GPU","address":"0000:10:00.0","serial":"fatal-xid-part-1"},{"kind":"RDMACard","address":"0000:80:00.0","name":"mlx5_0","serial":"fatal-xid-part-2"},{"kind":"RDMACard","address":"0000:81:00.0","name":"mlx5_1","serial":"fatal-xid-part-4"}]},"handoverTime":"2000-01-01T02:54:00Z","startTime":"2000-01-01T02:54:00Z","endTime":"2000-01-01T02:54:00Z","admission":{"id":"fdc1dbab-27fd-494b-b100-190826ea9444","notAfter":"2000-01-01T04:54:00Z","picked":"2000-01-01T02:54:00Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"False","host":{"failing":[{"check":"gpu-xid","status":"fatal","reason":"XidFatal","condition":"fettle.dev/GPUReady","class":"Broken"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"False"},{"type":"fettle.dev/Healthy","status":"False"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}}}'
      fettle.dev/repair-settings: 5b7e5d8d947fa779
    creationTimestamp: "2000-01-01T02:54:00Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: fatal-xid-074c5b0f
    resourceVersion: "455"
    uid: fdc1dbab-27fd-494b-b100-190826ea9444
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
      id: fdc1dbab-27fd-494b-b100-190826ea9444
      notAfter: "2000-01-01T04:54:00Z"
      picked: "2000-01-01T02:54:00Z"
    bootID: fatal-xid-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T02:54:00Z"
      message: ""
      reason: Quarantined
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T02:54:00Z"
      message: ""
      reason: Quarantined
      status: "True"
      type: Finished
    - lastTransitionTime: "2000-01-01T02:54:00Z"
      message: 'safe to switch off: no pods remain besides those of DaemonSets, the
        kubelet and Fettle'
      reason: NoPodsRemain
      status: "True"
      type: SafeToSwitchOff
    endTime: "2000-01-01T02:54:00Z"
    evidence:
      faults:
      - check: gpu-xid
        class: Broken
        codes:
          "0000:11:00.0":
          - Xid54
        condition: fettle.dev/GPUReady
        message: the driver logged a GPU or NVSwitch error that a reset or reboot
          does not fix
        reason: XidFatal
        since: "2000-01-01T02:54:00Z"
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
      time: "2000-01-01T02:54:00Z"
    handoverTime: "2000-01-01T02:54:00Z"
    message: 'gpu-xid reports XidFatal; to return the node to service, run: kubectl
      fettle release fatal-xid'
    nodeUID: 3eb4ae64-4ff9-4b96-8ac6-c37c27af40b4
    observedGeneration: 1
    phase: Quarantined
    reason: NeedsTechnician
    startTime: "2000-01-01T02:54:00Z"
    trigger:
      check: gpu-xid
      codes:
        "0000:11:00.0":
        - Xid54
      message: the driver logged a GPU or NVSwitch error that a reset or reboot does
        not fix
      policy: default
      reason: XidFatal
      rule: gpu-broken
      since: "2000-01-01T02:54:00Z"
      subjects:
      - "0000:11:00.0"
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"d7a75786ecd746efba0bd04f","uid":"2325e157-6551-4f7a-ae49-1a6018208be3","created":"2000-01-01T02:05:00Z","status":{"phase":"Succeeded","reason":"Verified","message":"reboot
        worked and the node is no less healthy than before","nodeUID":"4b4a13d8-1350-46bb-ad26-4f84b276a968","bootID":"finished-boot-0","startTime":"2000-01-01T02:05:00Z","endTime":"2000-01-01T02:06:00Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T02:05:00Z","actionTime":"2000-01-01T02:05:00Z","verifyTime":"2000-01-01T02:06:00Z","endTime":"2000-01-01T02:06:00Z","result":"Succeeded","bootIDBefore":"finished-boot-0","bootIDAfter":"finished-boot-1"}],"admission":{"id":"2325e157-6551-4f7a-ae49-1a6018208be3-1","notAfter":"2000-01-01T04:05:00Z","picked":"2000-01-01T02:05:00Z","knownFaults":[{"check":"gpu-xid"},{"check":"gpu-xid","reason":"XidFatal"}]}}}'
    creationTimestamp: "2000-01-01T02:05:00Z"
    generation: 1
    name: finished
    resourceVersion: "233"
    uid: 2325e157-6551-4f7a-ae49-1a6018208be3
  spec:
    nodeName: finished
    reason: ""
    steps:
    - reboot: {}
    urgency: Planned
  status:
    admission:
      id: 2325e157-6551-4f7a-ae49-1a6018208be3-1
      knownFaults:
      - check: gpu-xid
      - check: gpu-xid
        reason: XidFatal
      notAfter: "2000-01-01T04:05:00Z"
      picked: "2000-01-01T02:05:00Z"
    attempts:
    - action: reboot
      actionTime: "2000-01-01T02:05:00Z"
      bootIDAfter: finished-boot-1
      bootIDBefore: finished-boot-0
      endTime: "2000-01-01T02:06:00Z"
      result: Succeeded
      startTime: "2000-01-01T02:05:00Z"
      step: 0
      verifyTime: "2000-01-01T02:06:00Z"
    bootID: finished-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T02:06:00Z"
      message: ""
      reason: Succeeded
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T02:06:00Z"
      message: ""
      reason: Succeeded
      status: "True"
      type: Finished
    endTime: "2000-01-01T02:06:00Z"
    message: reboot worked and the node is no less healthy than before
    nodeUID: 4b4a13d8-1350-46bb-ad26-4f84b276a968
    observedGeneration: 1
    phase: Succeeded
    reason: Verified
    startTime: "2000-01-01T02:05:00Z"
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"2245b4c2d92ddf96471c0b83","uid":"bac00a53-31ec-4728-a837-b4e258513852","created":"2000-01-01T03:26:00Z","status":{"phase":"Working","nodeUID":"e8b7927a-0eb8-4b6d-a309-80c3bcbf1780","bootID":"rebooting-boot-0","trigger":{"policy":"default","rule":"gpu-reboot","check":"gpu-devices","reason":"GPULost","message":"the
        driver has lost a GPU: it fell off the bus or is not responding","subjects":["0000:11:00.0"],"since":"2000-01-01T03:26:00Z"},"evidence":{"time":"2000-01-01T03:26:00Z","providerID":"metal://rebooting","system":{"model":"Simulated
        server","serial":"rebooting-part-5"},"faults":[{"check":"gpu-devices","status":"fatal","reason":"GPULost","class":"Broken","message":"the
        driver has lost a GPU: it fell off the bus or is not responding","subjects":["0000:11:00.0"],"since":"2000-01-01T03:26:00Z","condition":"fettle.dev/GPUReady"}],"faultyParts":[{"kind":"GPU","address":"0000:11:00.0","serial":"rebooting-part-3","model":"Simulated
        GPU"}],"otherParts":[{"kind":"GPU","address":"0000:10:00.0","serial":"rebooting-part-1"},{"kind":"RDMACard","address":"0000:80:00.0","name":"mlx5_0","serial":"rebooting-part-2"},{"kind":"RDMACard","address":"0000:81:00.0","name":"mlx5_1","serial":"rebooting-part-4"}]},"startTime":"2000-01-01T03:26:00Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T03:26:00Z","actionTime":"2000-01-01T03:26:00Z","bootIDBefore":"rebooting-boot-0"}],"admission":{"id":"bac00a53-31ec-4728-a837-b4e258513852-1","drained":true,"notAfter":"2000-01-01T05:26:00Z","picked":"2000-01-01T03:26:00Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"False","host":{"failing":[{"check":"gpu-devices","status":"fatal","reason":"GPULost","condition":"fettle.dev/GPUReady","class":"Broken"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"False"},{"type":"fettle.dev/Healthy","status":"False"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}}}'
      fettle.dev/repair-settings: 27059bf38034676b
    creationTimestamp: "2000-01-01T03:26:00Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: rebooting-533e2fc3
    resourceVersion: "694"
    uid: bac00a53-31ec-4728-a837-b4e258513852
  spec:
    drainConfig:
      deleteEmptyDirData: true
      force: true
      ignoreDaemonSets: true
      onTimeout: Wait
      timeout: 30m0s
    nodeName: rebooting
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
      drained: true
      id: bac00a53-31ec-4728-a837-b4e258513852-1
      notAfter: "2000-01-01T05:26:00Z"
      picked: "2000-01-01T03:26:00Z"
    attempts:
    - action: reboot
      actionTime: "2000-01-01T03:26:00Z"
      bootIDBefore: rebooting-boot-0
      startTime: "2000-01-01T03:26:00Z"
      step: 0
    bootID: rebooting-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T03:26:00Z"
      message: ""
      reason: Working
      status: "True"
      type: Drained
    - lastTransitionTime: "2000-01-01T03:26:00Z"
      message: ""
      reason: Working
      status: "False"
      type: Finished
    - lastTransitionTime: "2000-01-01T03:26:00Z"
      message: ""
      reason: Working
      status: "True"
      type: Reconciling
    evidence:
      faults:
      - check: gpu-devices
        class: Broken
        condition: fettle.dev/GPUReady
        message: 'the driver has lost a GPU: it fell off the bus or is not responding'
        reason: GPULost
        since: "2000-01-01T03:26:00Z"
        status: fatal
        subjects:
        - "0000:11:00.0"
      faultyParts:
      - address: "0000:11:00.0"
        kind: GPU
        model: Simulated GPU
        serial: rebooting-part-3
      otherParts:
      - address: "0000:10:00.0"
        kind: GPU
        serial: rebooting-part-1
      - address: 0000:80:00.0
        kind: RDMACard
        name: mlx5_0
        serial: rebooting-part-2
      - address: 0000:81:00.0
        kind: RDMACard
        name: mlx5_1
        serial: rebooting-part-4
      providerID: metal://rebooting
      system:
        model: Simulated server
        serial: rebooting-part-5
      time: "2000-01-01T03:26:00Z"
    nodeUID: e8b7927a-0eb8-4b6d-a309-80c3bcbf1780
    observedGeneration: 1
    phase: Working
    startTime: "2000-01-01T03:26:00Z"
    trigger:
      check: gpu-devices
      message: 'the driver has lost a GPU: it fell off the bus or is not responding'
      policy: default
      reason: GPULost
      rule: gpu-reboot
      since: "2000-01-01T03:26:00Z"
      subjects:
      - "0000:11:00.0"
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"7135e4468a1f51b278dc4c5a","uid":"ddab57bb-d103-4c63-9269-6e6648c3bd5e","created":"2000-01-01T02:26:00Z","status":{"phase":"Quarantined","reason":"NeedsTechnician","message":"the
        node passed its verification during the quarantine; GPU 0000:11:00.0 (released-part-3)
        has not changed","nodeUID":"751fc4ee-9e3b-410c-82d6-86572f540dc3","bootID":"released-boot-0","trigger":{"policy":"default","rule":"gpu-broken","check":"gpu-xid","reason":"XidFatal","message":"the
        driver logged a GPU or NVSwitch error that a reset or reboot does not fix","subjects":["0000:11:00.0"],"codes":{"0000:11:00.0":["Xid54"]},"since":"2000-01-01T02:26:00Z"},"evidence":{"time":"2000-01-01T02:26:00Z","providerID":"metal://released","system":{"model":"Simulated
        server","serial":"released-part-5"},"faults":[{"check":"gpu-xid","status":"fatal","reason":"XidFatal","class":"Broken","message":"the
        driver logged a GPU or NVSwitch error that a reset or reboot does not fix","subjects":["0000:11:00.0"],"codes":{"0000:11:00.0":["Xid54"]},"since":"2000-01-01T02:26:00Z","condition":"fettle.dev/GPUReady"}],"faultyParts":[{"kind":"GPU","address":"0000:11:00.0","serial":"released-part-3","model":"Simulated
        GPU"}]},"handoverTime":"2000-01-01T02:26:00Z","startTime":"2000-01-01T02:26:00Z","endTime":"2000-01-01T02:26:00Z","releaseTime":"2000-01-01T02:38:00Z","releaseReason":"Released","recheck":{"step":0,"action":"verify","startTime":"2000-01-01T02:36:00Z","verifyTime":"2000-01-01T02:36:00Z","endTime":"2000-01-01T02:38:00Z","result":"Succeeded"},"admission":{"id":"ddab57bb-d103-4c63-9269-6e6648c3bd5e-verify-946694160","notAfter":"2000-01-01T04:26:00Z","picked":"2000-01-01T02:26:00Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"False","host":{"failing":[{"check":"gpu-xid","status":"fatal","reason":"XidFatal","condition":"fettle.dev/GPUReady","class":"Broken"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"False"},{"type":"fettle.dev/Healthy","status":"False"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}}}'
      fettle.dev/repair-settings: 5b7e5d8d947fa779
      released-by.fettle.dev/1: technician
    creationTimestamp: "2000-01-01T02:26:00Z"
    generation: 2
    name: released-12bcdab7
    resourceVersion: "398"
    uid: ddab57bb-d103-4c63-9269-6e6648c3bd5e
  spec:
    drainConfig:
      deleteEmptyDirData: true
      force: true
      ignoreDaemonSets: true
      onTimeout: Wait
      timeout: 30m0s
    nodeName: released
    reason: gpu-xid reports XidFatal
    releaseRequests: 1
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
      id: ddab57bb-d103-4c63-9269-6e6648c3bd5e-verify-946694160
      notAfter: "2000-01-01T04:26:00Z"
      picked: "2000-01-01T02:26:00Z"
    bootID: released-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T02:26:00Z"
      message: ""
      reason: Quarantined
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T02:26:00Z"
      message: ""
      reason: Quarantined
      status: "True"
      type: Finished
    endTime: "2000-01-01T02:26:00Z"
    evidence:
      faults:
      - check: gpu-xid
        class: Broken
        codes:
          "0000:11:00.0":
          - Xid54
        condition: fettle.dev/GPUReady
        message: the driver logged a GPU or NVSwitch error that a reset or reboot
          does not fix
        reason: XidFatal
        since: "2000-01-01T02:26:00Z"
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
      time: "2000-01-01T02:26:00Z"
    handoverTime: "2000-01-01T02:26:00Z"
    message: the node passed its verification during the quarantine; GPU 0000:11:00.0
      (released-part-3) has not changed
    nodeUID: 751fc4ee-9e3b-410c-82d6-86572f540dc3
    observedGeneration: 2
    phase: Quarantined
    reason: NeedsTechnician
    recheck:
      action: verify
      endTime: "2000-01-01T02:38:00Z"
      result: Succeeded
      startTime: "2000-01-01T02:36:00Z"
      step: 0
      verifyTime: "2000-01-01T02:36:00Z"
    releaseReason: Released
    releaseTime: "2000-01-01T02:38:00Z"
    startTime: "2000-01-01T02:26:00Z"
    trigger:
      check: gpu-xid
      codes:
        "0000:11:00.0":
        - Xid54
      message: the driver logged a GPU or NVSwitch error that a reset or reboot does
        not fix
      policy: default
      reason: XidFatal
      rule: gpu-broken
      since: "2000-01-01T02:26:00Z"
      subjects:
      - "0000:11:00.0"
kind: List
