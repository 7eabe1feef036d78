apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: Silence
  metadata:
    creationTimestamp: "2000-01-01T02:03:00Z"
    generation: 1
    name: one-fan
    resourceVersion: "217"
    uid: 7996c515-8c6e-43ef-886d-9bff2b6ba2e8
  spec:
    author: on-call
    comment: part ordered
    expires: "2000-01-08T02:03:00Z"
    nodeName: silenced
    part: Fan 3
    reason: FanRedundancyLost
kind: List
