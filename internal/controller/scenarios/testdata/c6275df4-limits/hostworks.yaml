apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: HostWork
  metadata:
    creationTimestamp: "2000-01-01T02:03:00Z"
    generation: 2
    name: failed-1
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: failed-1
      uid: a8c5f903-b62c-4315-ba1a-6c9af1262914
    resourceVersion: "115"
    uid: 8d5a420b-30cc-4aa4-ac3b-93833e996dc3
  spec:
    formatVersion: 1
    nodeUID: a8c5f903-b62c-4315-ba1a-6c9af1262914
  status:
    bootID: failed-1-boot-1
    observedFormatVersion: 1
    observedGeneration: 2
- apiVersion: fettle.dev/v1alpha1
  kind: HostWork
  metadata:
    creationTimestamp: "2000-01-01T02:24:00Z"
    generation: 2
    name: failed-2
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: failed-2
      uid: 4b1f1092-6449-423d-8bde-2abfd2de97f2
    resourceVersion: "186"
    uid: 32699a20-7d8f-4bd9-a6e5-0b11528818f9
  spec:
    formatVersion: 1
    nodeUID: 4b1f1092-6449-423d-8bde-2abfd2de97f2
  status:
    bootID: failed-2-boot-1
    observedFormatVersion: 1
    observedGeneration: 2
kind: List
