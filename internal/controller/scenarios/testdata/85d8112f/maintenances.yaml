apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"195da92f28667a48cea2620b","uid":"67c015a2-1f2a-424c-aaf9-a04d00887994","created":"2000-01-01T00:20:27Z","status":{"phase":"Cancelled","reason":"Requested","message":"cancelled
        before it started","nodeUID":"d258ac00-085a-4eaf-9f56-ddd7ac444fbe","bootID":"untouched-boot-0","endTime":"2000-01-01T00:21:07Z"}}'
    creationTimestamp: "2000-01-01T00:20:27Z"
    generation: 2
    name: cancelled
    resourceVersion: "1039"
    uid: 67c015a2-1f2a-424c-aaf9-a04d00887994
  spec:
    cancelled: true
    nodeName: untouched
    reason: test
    steps:
    - reboot: {}
    urgency: Planned
  status:
    bootID: untouched-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T00:20:27Z"
      message: ""
      reason: Cancelled
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T00:21:07Z"
      message: ""
      reason: Cancelled
      status: "True"
      type: Finished
    endTime: "2000-01-01T00:21:07Z"
    message: cancelled before it started
    nodeUID: d258ac00-085a-4eaf-9f56-ddd7ac444fbe
    observedGeneration: 2
    phase: Cancelled
    reason: Requested
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"12766d1a774bc2fc63776041","uid":"b26b0b06-2821-4572-bea6-9256a9dc6732","created":"2000-01-01T00:20:27Z","status":{"phase":"Draining","nodeUID":"9d98b4b5-28a6-4860-b7e6-9ecfb3bd10e2","bootID":"draining-boot-0","startTime":"2000-01-01T00:20:27Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T00:20:27Z"}],"admission":{"id":"b26b0b06-2821-4572-bea6-9256a9dc6732-1","notAfter":"2000-01-01T02:20:27Z","picked":"2000-01-01T00:20:27Z","before":[{"type":"fettle.dev/Healthy","status":"True","host":{}},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}}}'
    creationTimestamp: "2000-01-01T00:20:27Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: draining
    resourceVersion: "1050"
    uid: b26b0b06-2821-4572-bea6-9256a9dc6732
  spec:
    nodeName: draining
    reason: test
    steps:
    - reboot: {}
    urgency: Planned
  status:
    admission:
      before:
      - host: {}
        status: "True"
        type: fettle.dev/Healthy
      - status: "True"
        type: fettle.dev/NetworkReady
      - status: "True"
        type: fettle.dev/StorageReady
      - status: "True"
        type: Ready
      id: b26b0b06-2821-4572-bea6-9256a9dc6732-1
      notAfter: "2000-01-01T02:20:27Z"
      picked: "2000-01-01T00:20:27Z"
    attempts:
    - action: reboot
      startTime: "2000-01-01T00:20:27Z"
      step: 0
    bootID: draining-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T00:20:27Z"
      message: ""
      reason: Draining
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T00:20:27Z"
      message: ""
      reason: Draining
      status: "False"
      type: Finished
    - lastTransitionTime: "2000-01-01T00:20:27Z"
      message: ""
      reason: Draining
      status: "True"
      type: DrainStarted
    - lastTransitionTime: "2000-01-01T00:20:27Z"
      message: 'Terminating: default/draining (waiting for termination)'
      reason: Draining
      status: "True"
      type: Reconciling
    nodeUID: 9d98b4b5-28a6-4860-b7e6-9ecfb3bd10e2
    observedGeneration: 1
    phase: Draining
    startTime: "2000-01-01T00:20:27Z"
    waitingFor:
      message: 'Terminating: default/draining (waiting for termination)'
      reason: Draining
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"5997140e60c0d0b31ca528f5","uid":"b7167d72-69b8-4590-9e71-dd676c1ad4bb","created":"2000-01-01T00:04:02Z","status":{"phase":"Succeeded","reason":"Verified","message":"reboot
        worked and the node is no less healthy than before","nodeUID":"ab622c3b-0ae1-4522-b274-c5f9540ee5b7","bootID":"finished-boot-0","startTime":"2000-01-01T00:04:03Z","endTime":"2000-01-01T00:05:03Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T00:04:03Z","actionTime":"2000-01-01T00:04:03Z","verifyTime":"2000-01-01T00:05:03Z","endTime":"2000-01-01T00:05:03Z","result":"Succeeded","bootIDBefore":"finished-boot-0","bootIDAfter":"finished-boot-1"}]}}'
    creationTimestamp: "2000-01-01T00:04:02Z"
    generation: 1
    name: finished
    resourceVersion: "387"
    uid: b7167d72-69b8-4590-9e71-dd676c1ad4bb
  spec:
    nodeName: finished
    reason: test
    steps:
    - reboot: {}
    urgency: Planned
  status:
    attempts:
    - action: reboot
      actionTime: "2000-01-01T00:04:03Z"
      bootIDAfter: finished-boot-1
      bootIDBefore: finished-boot-0
      endTime: "2000-01-01T00:05:03Z"
      result: Succeeded
      startTime: "2000-01-01T00:04:03Z"
      step: 0
      verifyTime: "2000-01-01T00:05:03Z"
    bootID: finished-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T00:05:03Z"
      message: ""
      reason: Succeeded
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T00:05:03Z"
      message: ""
      reason: Succeeded
      status: "True"
      type: Finished
    endTime: "2000-01-01T00:05:03Z"
    message: reboot worked and the node is no less healthy than before
    nodeUID: ab622c3b-0ae1-4522-b274-c5f9540ee5b7
    observedGeneration: 1
    phase: Succeeded
    reason: Verified
    startTime: "2000-01-01T00:04:03Z"
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/halt-record: '{"policy":"halted","uid":"ba527f3b-9902-4d9c-9cfd-e83ead1e4f74","halt":{"reason":"TooManyFailures","message":"1
        repairs in a row have failed; check the quarantined nodes, then run: kubectl
        fettle repairs resume halted"}}'
      fettle.dev/record: '{"key":"03540bc3e376d31dc8ce1294","uid":"60372eb0-c638-4ad5-9943-3486240a62f6","created":"2000-01-01T00:04:03Z","status":{"phase":"Quarantined","reason":"StepsFailed","message":"reboot:
        reboot: simulated failure; to return the node to service, run: kubectl fettle
        release halted","nodeUID":"fe763f8e-da40-4f74-827c-30f4baaa90cf","bootID":"halted-boot-0","trigger":{"policy":"halted","rule":"gpu","check":"gpu-xid","reason":"Simulated","message":"broken","since":"2000-01-01T00:04:03Z"},"startTime":"2000-01-01T00:04:04Z","endTime":"2000-01-01T00:05:04Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T00:04:04Z","actionTime":"2000-01-01T00:04:04Z","endTime":"2000-01-01T00:05:04Z","result":"Failed","message":"reboot:
        simulated failure","bootIDBefore":"halted-boot-0","bootIDAfter":"halted-boot-0"}]}}'
      fettle.dev/repair-settings: 0809a407b717cb8a
    creationTimestamp: "2000-01-01T00:04:03Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: halted-948fd307
    resourceVersion: "411"
    uid: 60372eb0-c638-4ad5-9943-3486240a62f6
  spec:
    drainConfig:
      deleteEmptyDirData: true
      force: true
      ignoreDaemonSets: true
      onTimeout: Wait
      timeout: 30m0s
    nodeName: halted
    reason: gpu-xid reports Simulated
    repair:
      policy: halted
      rule: gpu
      when:
      - check: gpu-xid
    steps:
    - reboot: {}
    urgency: Urgent
    verify:
      soak: 2m0s
      timeout: 1h0m0s
  status:
    attempts:
    - action: reboot
      actionTime: "2000-01-01T00:04:04Z"
      bootIDAfter: halted-boot-0
      bootIDBefore: halted-boot-0
      endTime: "2000-01-01T00:05:04Z"
      message: 'reboot: simulated failure'
      result: Failed
      startTime: "2000-01-01T00:04:04Z"
      step: 0
    bootID: halted-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T00:05:04Z"
      message: ""
      reason: Quarantined
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T00:05:04Z"
      message: ""
      reason: Quarantined
      status: "True"
      type: Finished
    - lastTransitionTime: "2000-01-01T00:05:04Z"
      message: 'reboot: reboot: simulated failure; to return the node to service,
        run: kubectl fettle release halted'
      reason: Quarantined
      status: "True"
      type: Stalled
    endTime: "2000-01-01T00:05:04Z"
    message: 'reboot: reboot: simulated failure; to return the node to service, run:
      kubectl fettle release halted'
    nodeUID: fe763f8e-da40-4f74-827c-30f4baaa90cf
    observedGeneration: 1
    phase: Quarantined
    reason: StepsFailed
    startTime: "2000-01-01T00:04:04Z"
    trigger:
      check: gpu-xid
      message: broken
      policy: halted
      reason: Simulated
      rule: gpu
      since: "2000-01-01T00:04:03Z"
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"b81d82da52421d599d08a307","uid":"fb0405a8-5ce7-4c0d-ab7d-d4fc092b0f47","created":"2000-01-01T00:04:02Z","status":{"phase":"OnHold","nodeUID":"8dee5930-fab8-4baf-bae1-7291c4a44fc0","bootID":"hold-boot-0","startTime":"2000-01-01T00:04:03Z","attempts":[{"step":0,"action":"hold","startTime":"2000-01-01T00:04:03Z","actionTime":"2000-01-01T00:04:03Z","bootIDBefore":"hold-boot-0"}],"admission":{"id":"fb0405a8-5ce7-4c0d-ab7d-d4fc092b0f47-1","drained":true,"notAfter":"2000-01-01T02:04:03Z","picked":"2000-01-01T00:04:03Z","before":[{"type":"fettle.dev/Healthy","status":"True","host":{}},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}}}'
    creationTimestamp: "2000-01-01T00:04:02Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: hold
    resourceVersion: "291"
    uid: fb0405a8-5ce7-4c0d-ab7d-d4fc092b0f47
  spec:
    nodeName: hold
    reason: test
    steps:
    - hold: {}
    urgency: Planned
  status:
    admission:
      before:
      - host: {}
        status: "True"
        type: fettle.dev/Healthy
      - status: "True"
        type: fettle.dev/NetworkReady
      - status: "True"
        type: fettle.dev/StorageReady
      - status: "True"
        type: Ready
      drained: true
      id: fb0405a8-5ce7-4c0d-ab7d-d4fc092b0f47-1
      notAfter: "2000-01-01T02:04:03Z"
      picked: "2000-01-01T00:04:03Z"
    attempts:
    - action: hold
      actionTime: "2000-01-01T00:04:03Z"
      bootIDBefore: hold-boot-0
      startTime: "2000-01-01T00:04:03Z"
      step: 0
    bootID: hold-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T00:04:03Z"
      message: ""
      reason: OnHold
      status: "True"
      type: Drained
    - lastTransitionTime: "2000-01-01T00:04:03Z"
      message: ""
      reason: OnHold
      status: "False"
      type: Finished
    nodeUID: 8dee5930-fab8-4baf-bae1-7291c4a44fc0
    observedGeneration: 1
    phase: OnHold
    startTime: "2000-01-01T00:04:03Z"
    waitingFor:
      message: 'when the work is done, run: kubectl fettle release hold'
      reason: AwaitsRelease
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"da9033e6ffecad4c79eaf6b3","uid":"0709f4ee-64f6-484b-8506-2920790b1d66","created":"2000-01-01T00:19:25Z","status":{"phase":"Working","nodeUID":"43128a94-e364-4851-90aa-5a38af352396","bootID":"over-budget-boot-0","trigger":{"policy":"resumed","rule":"gpu","check":"gpu-xid","reason":"Simulated","message":"broken","since":"2000-01-01T00:19:25Z"},"startTime":"2000-01-01T00:19:25Z","overBudget":true,"attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T00:19:25Z","actionTime":"2000-01-01T00:19:25Z","bootIDBefore":"over-budget-boot-0"}],"admission":{"id":"0709f4ee-64f6-484b-8506-2920790b1d66-1","drained":true,"notAfter":"2000-01-01T02:19:25Z","picked":"2000-01-01T00:19:25Z","before":[{"type":"fettle.dev/Healthy","status":"False","host":{"failing":[{"check":"gpu-xid","status":"fatal","reason":"Simulated"}]}},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}}}'
      fettle.dev/repair-settings: f35439a4670f0a80
    creationTimestamp: "2000-01-01T00:19:25Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: over-budget-a9c0da85
    resourceVersion: "978"
    uid: 0709f4ee-64f6-484b-8506-2920790b1d66
  spec:
    drainConfig:
      deleteEmptyDirData: true
      force: true
      ignoreDaemonSets: true
      onTimeout: Wait
      timeout: 30m0s
    nodeName: over-budget
    reason: gpu-xid reports Simulated
    repair:
      policy: resumed
      rule: gpu
      when:
      - check: gpu-xid
    steps:
    - reboot: {}
    urgency: Urgent
    verify:
      soak: 2m0s
      timeout: 1h0m0s
  status:
    admission:
      before:
      - host:
          failing:
          - check: gpu-xid
            reason: Simulated
            status: fatal
        status: "False"
        type: fettle.dev/Healthy
      - status: "True"
        type: fettle.dev/NetworkReady
      - status: "True"
        type: fettle.dev/StorageReady
      - status: "True"
        type: Ready
      drained: true
      id: 0709f4ee-64f6-484b-8506-2920790b1d66-1
      notAfter: "2000-01-01T02:19:25Z"
      picked: "2000-01-01T00:19:25Z"
    attempts:
    - action: reboot
      actionTime: "2000-01-01T00:19:25Z"
      bootIDBefore: over-budget-boot-0
      startTime: "2000-01-01T00:19:25Z"
      step: 0
      verifyTime: "2000-01-01T00:20:25Z"
    bootID: over-budget-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T00:19:25Z"
      message: ""
      reason: Verifying
      status: "True"
      type: Drained
    - lastTransitionTime: "2000-01-01T00:19:25Z"
      message: ""
      reason: Verifying
      status: "False"
      type: Finished
    - lastTransitionTime: "2000-01-01T00:19:25Z"
      message: 'the fault is still there: gpu-xid reports Simulated'
      reason: Verifying
      status: "True"
      type: Reconciling
    nodeUID: 43128a94-e364-4851-90aa-5a38af352396
    observedGeneration: 1
    overBudget: true
    phase: Verifying
    startTime: "2000-01-01T00:19:25Z"
    trigger:
      check: gpu-xid
      message: broken
      policy: resumed
      reason: Simulated
      rule: gpu
      since: "2000-01-01T00:19:25Z"
    waitingFor:
      message: 'the fault is still there: gpu-xid reports Simulated'
      reason: AwaitsHealth
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/halt-record: '{"policy":"resumed","uid":"ba8a8cd9-efcd-41b0-9299-872bafc42296","resumed":"2000-01-01T00:05:45Z"}'
      fettle.dev/record: '{"key":"71125d5990ace978512c2016","uid":"acd0e42f-7e2c-4e7c-8507-8a59e0b8f3d2","created":"2000-01-01T00:04:03Z","status":{"phase":"Quarantined","reason":"StepsFailed","message":"reboot:
        reboot: simulated failure; to return the node to service, run: kubectl fettle
        release resumed","nodeUID":"9a81dce4-5436-4814-b213-6d043ebc29c9","bootID":"resumed-boot-0","trigger":{"policy":"resumed","rule":"gpu","check":"gpu-xid","reason":"Simulated","message":"broken","since":"2000-01-01T00:04:03Z"},"startTime":"2000-01-01T00:04:04Z","endTime":"2000-01-01T00:05:04Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T00:04:04Z","actionTime":"2000-01-01T00:04:04Z","endTime":"2000-01-01T00:05:04Z","result":"Failed","message":"reboot:
        simulated failure","bootIDBefore":"resumed-boot-0","bootIDAfter":"resumed-boot-0"}]}}'
      fettle.dev/repair-settings: f35439a4670f0a80
    creationTimestamp: "2000-01-01T00:04:03Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: resumed-5922d739
    resourceVersion: "444"
    uid: acd0e42f-7e2c-4e7c-8507-8a59e0b8f3d2
  spec:
    drainConfig:
      deleteEmptyDirData: true
      force: true
      ignoreDaemonSets: true
      onTimeout: Wait
      timeout: 30m0s
    nodeName: resumed
    reason: gpu-xid reports Simulated
    repair:
      policy: resumed
      rule: gpu
      when:
      - check: gpu-xid
    steps:
    - reboot: {}
    urgency: Urgent
    verify:
      soak: 2m0s
      timeout: 1h0m0s
  status:
    attempts:
    - action: reboot
      actionTime: "2000-01-01T00:04:04Z"
      bootIDAfter: resumed-boot-0
      bootIDBefore: resumed-boot-0
      endTime: "2000-01-01T00:05:04Z"
      message: 'reboot: simulated failure'
      result: Failed
      startTime: "2000-01-01T00:04:04Z"
      step: 0
    bootID: resumed-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T00:05:04Z"
      message: ""
      reason: Quarantined
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T00:05:04Z"
      message: ""
      reason: Quarantined
      status: "True"
      type: Finished
    - lastTransitionTime: "2000-01-01T00:05:04Z"
      message: 'reboot: reboot: simulated failure; to return the node to service,
        run: kubectl fettle release resumed'
      reason: Quarantined
      status: "True"
      type: Stalled
    endTime: "2000-01-01T00:05:04Z"
    message: 'reboot: reboot: simulated failure; to return the node to service, run:
      kubectl fettle release resumed'
    nodeUID: 9a81dce4-5436-4814-b213-6d043ebc29c9
    observedGeneration: 1
    phase: Quarantined
    reason: StepsFailed
    startTime: "2000-01-01T00:04:04Z"
    trigger:
      check: gpu-xid
      message: broken
      policy: resumed
      reason: Simulated
      rule: gpu
      since: "2000-01-01T00:04:03Z"
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"3aaac4c55e812dec21d1f4c6","uid":"8bd44f70-1d32-4a29-b2d5-775b9d1a2d42","created":"2000-01-01T00:04:03Z","status":{"phase":"SelfHealed","reason":"FaultGone","message":"the
        fault ended before the next step","nodeUID":"bfb4c5a5-1513-480b-b05d-dac5193ccc1e","bootID":"self-healed-boot-0","trigger":{"policy":"resumed","rule":"gpu","check":"gpu-xid","reason":"Simulated","message":"broken","since":"2000-01-01T00:04:02Z"},"startTime":"2000-01-01T00:04:03Z","endTime":"2000-01-01T00:04:03Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T00:04:03Z","endTime":"2000-01-01T00:04:03Z","result":"Stopped"}]}}'
      fettle.dev/repair-settings: f35439a4670f0a80
    creationTimestamp: "2000-01-01T00:04:03Z"
    generation: 1
    name: self-healed-2d14c0ae
    resourceVersion: "312"
    uid: 8bd44f70-1d32-4a29-b2d5-775b9d1a2d42
  spec:
    drainConfig:
      deleteEmptyDirData: true
      force: true
      ignoreDaemonSets: true
      onTimeout: Wait
      timeout: 30m0s
    nodeName: self-healed
    reason: gpu-xid reports Simulated
    repair:
      policy: resumed
      rule: gpu
      when:
      - check: gpu-xid
    steps:
    - reboot: {}
    urgency: Urgent
    verify:
      soak: 2m0s
      timeout: 1h0m0s
  status:
    attempts:
    - action: reboot
      endTime: "2000-01-01T00:04:03Z"
      result: Stopped
      startTime: "2000-01-01T00:04:03Z"
      step: 0
    bootID: self-healed-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T00:04:03Z"
      message: ""
      reason: SelfHealed
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T00:04:03Z"
      message: ""
      reason: SelfHealed
      status: "True"
      type: Finished
    - lastTransitionTime: "2000-01-01T00:04:02Z"
      message: ""
      reason: Draining
      status: "True"
      type: DrainStarted
    endTime: "2000-01-01T00:04:03Z"
    message: the fault ended before the next step
    nodeUID: bfb4c5a5-1513-480b-b05d-dac5193ccc1e
    observedGeneration: 1
    phase: SelfHealed
    reason: FaultGone
    startTime: "2000-01-01T00:04:03Z"
    trigger:
      check: gpu-xid
      message: broken
      policy: resumed
      reason: Simulated
      rule: gpu
      since: "2000-01-01T00:04:02Z"
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"121cdccd88928e267a78e7fd","uid":"98a4b906-7596-4fca-ac4b-20d23f1651a4","created":"2000-01-01T00:20:27Z","status":{"phase":"Waiting","nodeUID":"bd55a9d5-f1c3-4efc-b972-f49f9b5509b7","bootID":"waiting-boot-0"}}'
    creationTimestamp: "2000-01-01T00:20:27Z"
    generation: 1
    name: waiting
    resourceVersion: "1009"
    uid: 98a4b906-7596-4fca-ac4b-20d23f1651a4
  spec:
    nodeName: waiting
    reason: test
    steps:
    - reboot: {}
    urgency: Planned
  status:
    bootID: waiting-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T00:20:27Z"
      message: ""
      reason: Waiting
      status: "False"
      type: Drained
    - lastTransitionTime: "2000-01-01T00:20:27Z"
      message: ""
      reason: Waiting
      status: "False"
      type: Finished
    - lastTransitionTime: "2000-01-01T00:20:27Z"
      message: the FleetPolicy's limit of unavailable nodes is reached
      reason: Waiting
      status: "True"
      type: Reconciling
    nodeUID: bd55a9d5-f1c3-4efc-b972-f49f9b5509b7
    observedGeneration: 1
    phase: Waiting
    waitingFor:
      message: the FleetPolicy's limit of unavailable nodes is reached
      reason: BudgetSpent
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata:
    annotations:
      fettle.dev/record: '{"key":"a9b7eac17ec84b9a4430b874","uid":"21a3cfee-a66d-4949-9dad-afc6f2fa9112","created":"2000-01-01T00:20:27Z","status":{"phase":"Working","nodeUID":"625e5863-db0c-43ba-98f9-6eb9b6163f84","bootID":"working-boot-0","startTime":"2000-01-01T00:20:27Z","attempts":[{"step":0,"action":"reboot","startTime":"2000-01-01T00:20:27Z","actionTime":"2000-01-01T00:20:27Z","bootIDBefore":"working-boot-0"}],"admission":{"id":"21a3cfee-a66d-4949-9dad-afc6f2fa9112-1","drained":true,"notAfter":"2000-01-01T02:20:27Z","picked":"2000-01-01T00:20:27Z","before":[{"type":"fettle.dev/Healthy","status":"True","host":{}},{"type":"fettle.dev/NetworkReady","status":"True"},{"type":"fettle.dev/StorageReady","status":"True"},{"type":"Ready","status":"True"}]}}}'
    creationTimestamp: "2000-01-01T00:20:27Z"
    finalizers:
    - fettle.dev/maintenance
    generation: 1
    name: working
    resourceVersion: "995"
    uid: 21a3cfee-a66d-4949-9dad-afc6f2fa9112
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
        type: fettle.dev/Healthy
      - status: "True"
        type: fettle.dev/NetworkReady
      - status: "True"
        type: fettle.dev/StorageReady
      - status: "True"
        type: Ready
      drained: true
      id: 21a3cfee-a66d-4949-9dad-afc6f2fa9112-1
      notAfter: "2000-01-01T02:20:27Z"
      picked: "2000-01-01T00:20:27Z"
    attempts:
    - action: reboot
      actionTime: "2000-01-01T00:20:27Z"
      bootIDBefore: working-boot-0
      startTime: "2000-01-01T00:20:27Z"
      step: 0
    bootID: working-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T00:20:27Z"
      message: ""
      reason: Working
      status: "True"
      type: Drained
    - lastTransitionTime: "2000-01-01T00:20:27Z"
      message: ""
      reason: Working
      status: "False"
      type: Finished
    - lastTransitionTime: "2000-01-01T00:20:27Z"
      message: ""
      reason: Working
      status: "True"
      type: Reconciling
    nodeUID: 625e5863-db0c-43ba-98f9-6eb9b6163f84
    observedGeneration: 1
    phase: Working
    startTime: "2000-01-01T00:20:27Z"
kind: List
