apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: RepairPolicy
  metadata:
    annotations:
      fettle.dev/halt-record: '{"policy":"halted","uid":"ba527f3b-9902-4d9c-9cfd-e83ead1e4f74","halt":{"reason":"TooManyFailures","message":"1
        repairs in a row have failed; check the quarantined nodes, then run: kubectl
        fettle repairs resume halted"}}'
    creationTimestamp: "2000-01-01T00:04:02Z"
    generation: 1
    name: halted
    resourceVersion: "413"
    uid: ba527f3b-9902-4d9c-9cfd-e83ead1e4f74
  spec:
    limits:
      haltAfterFailures: 1
      maxActive: 2
      maxQuarantined: 3
    mode: Automatic
    nodeSelector:
      matchLabels:
        pool: halted
    rules:
    - name: gpu
      steps:
      - reboot: {}
      urgency: Urgent
      when:
      - check: gpu-xid
    verify:
      timeout: 1h0m0s
  status:
    active: 0
    conditions:
    - lastTransitionTime: "2000-01-01T00:05:04Z"
      message: '1 repairs in a row have failed; check the quarantined nodes, then
        run: kubectl fettle repairs resume halted'
      observedGeneration: 1
      reason: Halted
      status: "False"
      type: Ready
    - lastTransitionTime: "2000-01-01T00:05:04Z"
      message: '1 repairs in a row have failed; check the quarantined nodes, then
        run: kubectl fettle repairs resume halted'
      observedGeneration: 1
      reason: Halted
      status: "True"
      type: Stalled
    - lastTransitionTime: "2000-01-01T00:05:04Z"
      message: '1 repairs in a row have failed; check the quarantined nodes, then
        run: kubectl fettle repairs resume halted'
      observedGeneration: 1
      reason: TooManyFailures
      status: "True"
      type: Halted
    matching: 0
    nodes: 1
    observedGeneration: 1
    quarantined: 1
    rules:
    - active: 0
      matching: 0
      name: gpu
      quarantined: 1
      waiting: 0
    waiting: 0
- apiVersion: fettle.dev/v1alpha1
  kind: RepairPolicy
  metadata:
    annotations:
      fettle.dev/halt-record: '{"policy":"resumed","uid":"ba8a8cd9-efcd-41b0-9299-872bafc42296","resumed":"2000-01-01T00:05:45Z"}'
    creationTimestamp: "2000-01-01T00:04:02Z"
    generation: 1
    name: resumed
    resourceVersion: "942"
    uid: ba8a8cd9-efcd-41b0-9299-872bafc42296
  spec:
    limits:
      haltAfterFailures: 1
      maxActive: 2
      maxQuarantined: 3
    mode: Automatic
    nodeSelector:
      matchLabels:
        pool: resumed
    rules:
    - name: gpu
      steps:
      - reboot: {}
      urgency: Urgent
      when:
      - check: gpu-xid
    verify:
      timeout: 1h0m0s
  status:
    active: 1
    conditions:
    - lastTransitionTime: "2000-01-01T00:05:45Z"
      message: faults are repaired
      observedGeneration: 1
      reason: Automatic
      status: "True"
      type: Ready
    matching: 1
    nodes: 3
    observedGeneration: 1
    quarantined: 1
    resumeTime: "2000-01-01T00:05:45Z"
    rules:
    - active: 1
      matching: 1
      name: gpu
      quarantined: 1
      waiting: 0
    waiting: 0
kind: List
