apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: Operation
  metadata:
    annotations:
      fettle.dev/record: '{"key":"8f43fcd969625a92a25f1437","uid":"c548ed5b-aec4-48eb-8de3-b4d85db0f2dc","created":"2000-01-01T00:05:45Z","status":{"phase":"Done","message":"resumed
        RepairPolicy resumed","ended":"2000-01-01T00:05:45Z"}}'
    creationTimestamp: "2000-01-01T00:05:45Z"
    generation: 1
    name: resume
    resourceVersion: "447"
    uid: c548ed5b-aec4-48eb-8de3-b4d85db0f2dc
  spec:
    action: Resume
    repairPolicy: resumed
  status:
    ended: "2000-01-01T00:05:45Z"
    message: resumed RepairPolicy resumed
    observedGeneration: 1
    phase: Done
kind: List
