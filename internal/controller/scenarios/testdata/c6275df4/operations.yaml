apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: Operation
  metadata:
    annotations:
      fettle.dev/record: '{"key":"62568ef2adc85f4c78773fc4","uid":"5b52ea2f-d9de-4ad2-b79d-cd010fe3478e","created":"2000-01-01T02:03:00Z","status":{"phase":"Done","message":"RepairPolicy
        default is not halted","ended":"2000-01-01T02:03:00Z"}}'
    creationTimestamp: "2000-01-01T02:03:00Z"
    generation: 1
    name: resume
    resourceVersion: "175"
    uid: 5b52ea2f-d9de-4ad2-b79d-cd010fe3478e
  spec:
    action: Resume
    repairPolicy: default
  status:
    ended: "2000-01-01T02:03:00Z"
    message: RepairPolicy default is not halted
    observedGeneration: 1
    phase: Done
kind: List
