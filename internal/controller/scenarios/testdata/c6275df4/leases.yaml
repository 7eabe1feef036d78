apiVersion: v1
items:
- apiVersion: coordination.k8s.io/v1
  kind: Lease
  metadata:
    annotations:
      fettle.dev/outage-coverage: '{"from":"2000-01-01T02:52:01Z","until":"2000-01-01T03:26:17Z"}'
    creationTimestamp: "2000-01-01T02:00:01Z"
    generation: 267
    name: fettle-controller-canary
    namespace: fettle-node-lease
    resourceVersion: "704"
    uid: 4c9e1334-5a80-4b10-80eb-8ba9c5a4f9df
  spec:
    holderIdentity: vm_3IIGUVUMO7SPI7OGAILD4VKWGX
    leaseDurationSeconds: 25
    renewTime: "2000-01-01T03:26:17.323486Z"
kind: List
