apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: Silence
  metadata:
    creationTimestamp: "2000-01-01T02:03:00Z"
    generateName: silence-
    generation: 1
    name: silence-b8cts
    resourceVersion: "213"
    uid: d963b0e8-0d10-4824-8c39-b9f93edce554
  spec:
    author: on-call
    comment: false alarm
    expires: "2000-01-02T02:03:00Z"
    nodeName: silenced-fan
    part: Fan 3
    reason: FanFailed
- apiVersion: fettle.dev/v1alpha1
  kind: Silence
  metadata:
    creationTimestamp: "2000-01-01T02:03:00Z"
    generateName: silence-
    generation: 1
    name: silence-fbtxc
    resourceVersion: "214"
    uid: c5d323dc-8851-450a-b33d-bef50b8631d8
  spec:
    author: on-call
    comment: false alarm
    expires: "2000-01-02T02:03:00Z"
    nodeName: silenced-gpu
    part: "0000:11:00.0"
    reason: RowRemapFailed
kind: List
