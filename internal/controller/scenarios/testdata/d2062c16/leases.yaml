apiVersion: v1
items:
- apiVersion: coordination.k8s.io/v1
  kind: Lease
  metadata:
    annotations:
      fettle.dev/outage-coverage: '{"from":"2000-01-01T03:18:21Z","until":"2000-01-01T03:25:14Z"}'
      fettle.dev/unconfirmed: '*'
    creationTimestamp: "2000-01-01T02:00:01Z"
    generation: 186
    name: fettle-controller-canary
    namespace: fettle-node-lease
    resourceVersion: "669"
    uid: a0c9f855-b3ad-4b19-abea-7ba9b54f9784
  spec:
    holderIdentity: vm_XPSSWMWF2I3RUVIDZ57SJFRRP3
    leaseDurationSeconds: 25
    renewTime: "2000-01-01T03:25:14.207660Z"
kind: List
