apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"26b27d24d0231a2203604878","uid":"20e6a417-5ce6-492f-9aee-37a49a6263b0","created":"2000-01-01T02:03:00Z","status":{"phase":"Quarantined","reason":"StepsFailed","message":"reboot:
        the fault is still there: gpu-devices reports GPULost; to return the node
        to service, run: kubectl fettle release failed-1","nodeUID":"a8c5f903-b62c-4315-ba1a-6c9af1262914","bootID":"failed-1-boot-0","trigger":{"policy":"own","rule":"gpu","check":"gpu-devices","reason":"GPULost","message":"the
        driver has lost a GPU: it fell off the bus or is not responding","subjects":["0000:11:00.0"],"since":"2000-01-01T02:03:00Z"},"evidence":{"time":"2000-01-01T02:03:00Z","providerID":"metal://failed-1","system":{"model":"Simulated
        server","serial":"failed-1-part-5"},"faults":[{"check":"gpu-devices","status":"fatal","reason":"GPULost","class":"Broken","message":"the
        driver has lost a GPU: it fell off the bus or is not responding","subjects":["0000:11:00.0"],"since":"2000-01-01T02:03:00Z","condition":"fettle.dev/GPUReady"}],"faultyParts":[{"kind":"GPU","address":"0000:11:00.0","serial":"failed-1-part-3","model":"Simulated
        GPU"}],"otherParts":[{"kind":"GPU","address":"0000:10:00.0","serial":"failed-1-part-1"},{"kind":"RDMACard","address":"0000:80:00.0","name":"mlx5_0","serial":"failed-1-part-2"},{"kind":"RDMACard","address":"0000:81:00.0","name":"mlx5_1","serial":"failed-1-part-4"}]},"handoverTime":"2000-01-01T02:05:03Z","startTime":"2000-01-01T02:03:00Z","endTime":"2000-01-01T02:05:03Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T02:03:00Z","actionTime":"2000-01-01T02:03:00Z","verifyTime":"2000-01-01T02:04:00Z","endTime":"2000-01-01T02:05:03Z","result":"NotVerified","message":"the
        fault is still there: gpu-devices reports GPULost","bootIDBefore":"failed-1-boot-0","bootIDAfter":"failed-1-boot-1"}],"admission":{"id":"20e6a417-5ce6-492f-9aee-37a49a6263b0-1","notAfter":"2000-01-01T04:03:00Z","picked":"2000-01-01T02:03:00Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"False","host":{"failing":[{"check":"gpu-devices","status":"fatal","reason":"GPULost","condition":"fettle.dev/GPUReady","class":"Broken"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"False"},{"type":"fettle.dev/Healthy","status":"False"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}}}'
      fettle.dev/repair-settings: 9f866c68104a3aeb
    creationTimestamp: "2000-01-01T02:03:00Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: failed-1-789e2bbe
    resourceVersion: "112"
    uid: 20e6a417-5ce6-492f-9aee-37a49a6263b0
  spec:
    drainConfig:
      deleteEmptyDirData: true
      force: true
      ignoreDaemonSets: true
      onTimeout: Wait
      timeout: 30m0s
    nodeName: failed-1
    reason: gpu-devices reports GPULost
    repair:
      policy: own
      rule: gpu
      when:
      - reasons:
        - GPULost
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
      id: 20e6a417-5ce6-492f-9aee-37a49a6263b0-1
      notAfter: "2000-01-01T04:03:00Z"
      picked: "2000-01-01T02:03:00Z"
    attempts:
    - action: reboot
      actionTime: "2000-01-01T02:03:00Z"
      bootIDAfter: failed-1-boot-1
      bootIDBefore: failed-1-boot-0
      endTime: "2000-01-01T02:05:03Z"
      message: 'the fault is still there: gpu-devices reports GPULost'
      result: NotVerified
      startTime: "2000-01-01T02:03:00Z"
      step: 0
      verifyTime: "2000-01-01T02:04:00Z"
    bootID: failed-1-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T02:05:03Z"
      message: ""
      reason: Quarantined
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T02:05:03Z"
      message: ""
      reason: Quarantined
      status: "True"
      type: Finished
    - lastTransitionTime: "2000-01-01T02:05:03Z"
      message: 'safe to switch off: no pods remain besides those of DaemonSets, the
        kubelet and Fettle'
      reason: NoPodsRemain
      status: "True"
      type: SafeToSwitchOff
    - lastTransitionTime: "2000-01-01T02:05:03Z"
      message: 'reboot: the fault is still there: gpu-devices reports GPULost; to
        return the node to service, run: kubectl fettle release failed-1'
      reason: Quarantined
      status: "True"
      type: Stalled
    endTime: "2000-01-01T02:05:03Z"
    evidence:
      faults:
      - check: gpu-devices
        class: Broken
        condition: fettle.dev/GPUReady
        message: 'the driver has lost a GPU: it fell off the bus or is not responding'
        reason: GPULost
        since: "2000-01-01T02:03:00Z"
        status: fatal
        subjects:
        - "0000:11:00.0"
      faultyParts:
      - address: "0000:11:00.0"
        kind: GPU
        model: Simulated GPU
        serial: failed-1-part-3
      otherParts:
      - address: "0000:10:00.0"
        kind: GPU
        serial: failed-1-part-1
      - address: 0000:80:00.0
        kind: RDMACard
        name: mlx5_0
        serial: failed-1-part-2
      - address: 0000:81:00.0
        kind: RDMACard
        name: mlx5_1
        serial: failed-1-part-4
      providerID: metal://failed-1
      system:
        model: Simulated server
        serial: failed-1-part-5
      time: "2000-01-01T02:03:00Z"
    handoverTime: "2000-01-01T02:05:03Z"
    message: 'reboot: the fault is still there: gpu-devices reports GPULost; to return
      the node to service, run: kubectl fettle release failed-1'
    nodeUID: a8c5f903-b62c-4315-ba1a-6c9af1262914
    observedGeneration: 1
    phase: Quarantined
    reason: StepsFailed
    startTime: "2000-01-01T02:03:00Z"
    trigger:
      check: gpu-devices
      message: 'the driver has lost a GPU: it fell off the bus or is not responding'
      policy: own
      reason: GPULost
      rule: gpu
      since: "2000-01-01T02:03:00Z"
      subjects:
      - "0000:11:00.0"
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/halt-record: '{"policy":"own","uid":"4ad154ea-9e6d-494b-abc3-9714c8803631","halt":{"reason":"TooManyFailures","message":"failed
        repairs in a row: 2; after you check the quarantined nodes, run: kubectl fettle
        repairs resume own"}}'
      fettle.dev/record: '{"key":"7076cb93b1b84b4a1d5116b9","uid":"5b017164-0767-4a59-b68a-426147fa023b","created":"2000-01-01T02:24:00Z","status":{"phase":"Quarantined","reason":"StepsFailed","message":"reboot:
        the fault is still there: gpu-devices reports GPULost; to return the node
        to service, run: kubectl fettle release failed-2","nodeUID":"4b1f1092-6449-423d-8bde-2abfd2de97f2","bootID":"failed-2-boot-0","trigger":{"policy":"own","rule":"gpu","check":"gpu-devices","reason":"GPULost","message":"the
        driver has lost a GPU: it fell off the bus or is not responding","subjects":["0000:11:00.0"],"since":"2000-01-01T02:24:00Z"},"evidence":{"time":"2000-01-01T02:24:00Z","providerID":"metal://failed-2","system":{"model":"Simulated
        server","serial":"failed-2-part-5"},"faults":[{"check":"gpu-devices","status":"fatal","reason":"GPULost","class":"Broken","message":"the
        driver has lost a GPU: it fell off the bus or is not responding","subjects":["0000:11:00.0"],"since":"2000-01-01T02:24:00Z","condition":"fettle.dev/GPUReady"}],"faultyParts":[{"kind":"GPU","address":"0000:11:00.0","serial":"failed-2-part-3","model":"Simulated
        GPU"}],"otherParts":[{"kind":"GPU","address":"0000:10:00.0","serial":"failed-2-part-1"},{"kind":"RDMACard","address":"0000:80:00.0","name":"mlx5_0","serial":"failed-2-part-2"},{"kind":"RDMACard","address":"0000:81:00.0","name":"mlx5_1","serial":"failed-2-part-4"}]},"handoverTime":"2000-01-01T02:26:03Z","startTime":"2000-01-01T02:24:00Z","endTime":"2000-01-01T02:26:03Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T02:24:00Z","actionTime":"2000-01-01T02:24:00Z","verifyTime":"2000-01-01T02:25:00Z","endTime":"2000-01-01T02:26:03Z","result":"NotVerified","message":"the
        fault is still there: gpu-devices reports GPULost","bootIDBefore":"failed-2-boot-0","bootIDAfter":"failed-2-boot-1"}],"admission":{"id":"5b017164-0767-4a59-b68a-426147fa023b-1","notAfter":"2000-01-01T04:24:00Z","picked":"2000-01-01T02:24:00Z","before":[{"type":"fettle.dev/GPUHardwareHealthy","status":"False","host":{"failing":[{"check":"gpu-devices","status":"fatal","reason":"GPULost","condition":"fettle.dev/GPUReady","class":"Broken"}],"offeredGPUs":true}},{"type":"fettle.dev/GPUReady","status":"False"},{"type":"fettle.dev/Healthy","status":"False"},{"type":"fettle.dev/KernelReady","status":"True"},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}}}'
      fettle.dev/repair-settings: 9f866c68104a3aeb
    creationTimestamp: "2000-01-01T02:24:00Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: failed-2-f7229056
    resourceVersion: "188"
    uid: 5b017164-0767-4a59-b68a-426147fa023b
  spec:
    drainConfig:
      deleteEmptyDirData: true
      force: true
      ignoreDaemonSets: true
      onTimeout: Wait
      timeout: 30m0s
    nodeName: failed-2
    reason: gpu-devices reports GPULost
    repair:
      policy: own
      rule: gpu
      when:
      - reasons:
        - GPULost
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
      id: 5b017164-0767-4a59-b68a-426147fa023b-1
      notAfter: "2000-01-01T04:24:00Z"
      picked: "2000-01-01T02:24:00Z"
    attempts:
    - action: reboot
      actionTime: "2000-01-01T02:24:00Z"
      bootIDAfter: failed-2-boot-1
      bootIDBefore: failed-2-boot-0
      endTime: "2000-01-01T02:26:03Z"
      message: 'the fault is still there: gpu-devices reports GPULost'
      result: NotVerified
      startTime: "2000-01-01T02:24:00Z"
      step: 0
      verifyTime: "2000-01-01T02:25:00Z"
    bootID: failed-2-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T02:26:03Z"
      message: ""
      reason: Quarantined
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T02:26:03Z"
      message: ""
      reason: Quarantined
      status: "True"
      type: Finished
    - lastTransitionTime: "2000-01-01T02:26:03Z"
      message: 'safe to switch off: no pods remain besides those of DaemonSets, the
        kubelet and Fettle'
      reason: NoPodsRemain
      status: "True"
      type: SafeToSwitchOff
    - lastTransitionTime: "2000-01-01T02:26:03Z"
      message: 'reboot: the fault is still there: gpu-devices reports GPULost; to
        return the node to service, run: kubectl fettle release failed-2'
      reason: Quarantined
      status: "True"
      type: Stalled
    endTime: "2000-01-01T02:26:03Z"
    evidence:
      faults:
      - check: gpu-devices
        class: Broken
        condition: fettle.dev/GPUReady
        message: 'the driver has lost a GPU: it fell off the bus or is not responding'
        reason: GPULost
        since: "2000-01-01T02:24:00Z"
        status: fatal
        subjects:
        - "0000:11:00.0"
      faultyParts:
      - address: "0000:11:00.0"
        kind: GPU
        model: Simulated GPU
        serial: failed-2-part-3
      otherParts:
      - address: "0000:10:00.0"
        kind: GPU
        serial: failed-2-part-1
      - address: 0000:80:00.0
        kind: RDMACard
        name: mlx5_0
        serial: failed-2-part-2
      - address: 0000:81:00.0
        kind: RDMACard
        name: mlx5_1
        serial: failed-2-part-4
      providerID: metal://failed-2
      system:
        model: Simulated server
        serial: failed-2-part-5
      time: "2000-01-01T02:24:00Z"
    handoverTime: "2000-01-01T02:26:03Z"
    message: 'reboot: the fault is still there: gpu-devices reports GPULost; to return
      the node to service, run: kubectl fettle release failed-2'
    nodeUID: 4b1f1092-6449-423d-8bde-2abfd2de97f2
    observedGeneration: 1
    phase: Quarantined
    reason: StepsFailed
    startTime: "2000-01-01T02:24:00Z"
    trigger:
      check: gpu-devices
      message: 'the driver has lost a GPU: it fell off the bus or is not responding'
      policy: own
      reason: GPULost
      rule: gpu
      since: "2000-01-01T02:24:00Z"
      subjects:
      - "0000:11:00.0"
kind: List
