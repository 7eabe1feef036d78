apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: Operation
  metadata:
    annotations:
      fettle.dev/record: '{"key":"62568ef2adc85f4c78773fc4","uid":"a6c3c1fb-48fa-41d2-9fc2-7fdaf54ab274","created":"2000-01-01T00:28:34Z","status":{"phase":"Done","message":"RepairPolicy
        default is not halted","ended":"2000-01-01T00:28:34Z"}}'
    creationTimestamp: "2000-01-01T00:28:34Z"
    generation: 1
    name: resume
    resourceVersion: "1775"
    uid: a6c3c1fb-48fa-41d2-9fc2-7fdaf54ab274
  spec:
    action: Resume
    repairPolicy: default
  status:
    ended: "2000-01-01T00:28:34Z"
    message: RepairPolicy default is not halted
    observedGeneration: 1
    phase: Done
kind: List
