apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: Operation
  metadata:
    annotations:
      fettle.dev/record: '{"key":"62568ef2adc85f4c78773fc4","uid":"b5d97fcc-938d-433c-bdf6-3da8e59104eb","created":"2000-01-01T02:04:01Z","status":{"phase":"Done","message":"RepairPolicy
        default is not halted","ended":"2000-01-01T02:04:01Z"}}'
    creationTimestamp: "2000-01-01T02:04:01Z"
    generation: 1
    name: resume
    resourceVersion: "10650"
    uid: b5d97fcc-938d-433c-bdf6-3da8e59104eb
  spec:
    action: Resume
    repairPolicy: default
  status:
    ended: "2000-01-01T02:04:01Z"
    message: RepairPolicy default is not halted
    observedGeneration: 1
    phase: Done
kind: List
