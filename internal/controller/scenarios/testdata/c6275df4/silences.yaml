apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: Silence
  metadata:
    creationTimestamp: "2000-01-01T02:52:00Z"
    generation: 1
    name: one-code
    resourceVersion: "419"
    uid: 372d820e-f098-45a2-89d1-114804d8a937
  spec:
    author: on-call
    comment: false alarm
    expires: "2000-01-08T02:52:00Z"
    nodeName: silenced
    reason: Xid54
- apiVersion: fettle.dev/v1alpha1
  kind: Silence
  metadata:
    creationTimestamp: "2000-01-01T02:52:00Z"
    generation: 1
    name: one-serial
    resourceVersion: "421"
    uid: 223e1ee6-94b9-4001-8b5a-d610a79dfbe1
  spec:
    author: on-call
    comment: false alarm
    expires: "2000-01-08T02:52:00Z"
    nodeName: silenced
    part: silenced-part-3
    reason: RowRemapFailed
kind: List
