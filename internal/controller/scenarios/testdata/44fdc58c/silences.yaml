apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: Silence
  metadata:
    creationTimestamp: "2000-01-01T02:19:02Z"
    generation: 1
    name: all-nodes
    resourceVersion: "12150"
    uid: 86827f18-0cc4-4bef-9b8b-de430c9f2950
  spec:
    author: on-call
    comment: false alarm
    expires: "2000-01-08T02:19:02Z"
    nodeSelector: {}
    reason: PowerSupplyFailed
- apiVersion: fettle.dev/v1alpha1
  kind: Silence
  metadata:
    creationTimestamp: "2000-01-01T02:19:02Z"
    generation: 1
    name: by-label
    resourceVersion: "12151"
    uid: 3b632f0d-3da7-443b-a99b-cccf0fa8d4fa
  spec:
    author: on-call
    check: gpu-clocks
    comment: false alarm
    expires: "2000-01-08T02:19:02Z"
    nodeSelector:
      matchLabels:
        rollout: tuning
    reason: GPUOverheating
- apiVersion: fettle.dev/v1alpha1
  kind: Silence
  metadata:
    creationTimestamp: "2000-01-01T02:19:02Z"
    generation: 1
    name: one-gpu
    resourceVersion: "12148"
    uid: 024cc7e0-c52c-4e02-99b4-7d2bd39a1749
  spec:
    author: on-call
    comment: false alarm
    expires: "2000-01-08T02:19:02Z"
    nodeName: silenced
    part: "0000:11:00.0"
    reason: XidFatal
kind: List
