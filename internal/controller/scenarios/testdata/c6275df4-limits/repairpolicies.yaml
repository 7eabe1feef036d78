apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: RepairPolicy
  metadata:
    annotations:
      fettle.dev/halt-record: '{"policy":"own","uid":"4ad154ea-9e6d-494b-abc3-9714c8803631","halt":{"reason":"TooManyFailures","message":"failed
        repairs in a row: 2; after you check the quarantined nodes, run: kubectl fettle
        repairs resume own"}}'
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    name: own
    resourceVersion: "214"
    uid: 4ad154ea-9e6d-494b-abc3-9714c8803631
  spec:
    limits:
      haltAfterFailures: 2
      maxQuarantined: 3
      storm:
        atLeast: 4
        percent: 75
    mode: Automatic
    nodeSelector:
      matchLabels:
        pool: gpus
    rules:
    - name: gpu
      steps:
      - reboot: {}
      urgency: Urgent
      when:
      - reasons:
        - GPULost
  status:
    active: 0
    conditions:
    - lastTransitionTime: "2000-01-01T02:26:03Z"
      message: 'failed repairs in a row: 2; after you check the quarantined nodes,
        run: kubectl fettle repairs resume own'
      observedGeneration: 1
      reason: Halted
      status: "False"
      type: Ready
    - lastTransitionTime: "2000-01-01T02:26:03Z"
      message: 'failed repairs in a row: 2; after you check the quarantined nodes,
        run: kubectl fettle repairs resume own'
      observedGeneration: 1
      reason: Halted
      status: "True"
      type: Stalled
    - lastTransitionTime: "2000-01-01T02:26:03Z"
      message: 'failed repairs in a row: 2; after you check the quarantined nodes,
        run: kubectl fettle repairs resume own'
      observedGeneration: 1
      reason: TooManyFailures
      status: "True"
      type: Halted
    matching: 1
    nodes: 4
    observedGeneration: 1
    quarantined: 2
    rules:
    - active: 0
      matching: 1
      name: gpu
      quarantined: 2
      waiting: 0
    waiting: 0
kind: List
