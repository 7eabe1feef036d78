apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: Operation
  metadata:
    annotations:
      fettle.dev/record: '{"key":"62568ef2adc85f4c78773fc4","uid":"4b01fe94-7858-4eb6-a376-cfee02a2592c","created":"2000-01-01T02:03:00Z","status":{"phase":"Done","message":"RepairPolicy
        default is not halted","ended":"2000-01-01T02:03:00Z"}}'
    creationTimestamp: "2000-01-01T02:03:00Z"
    generation: 1
    name: resume
    resourceVersion: "223"
    uid: 4b01fe94-7858-4eb6-a376-cfee02a2592c
  spec:
    action: Resume
    repairPolicy: default
  status:
    ended: "2000-01-01T02:03:00Z"
    message: RepairPolicy default is not halted
    observedGeneration: 1
    phase: Done
kind: List
