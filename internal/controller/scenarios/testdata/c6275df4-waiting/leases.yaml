apiVersion: v1
items:
- apiVersion: coordination.k8s.io/v1
  kind: Lease
  metadata:
    annotations:
      fettle.dev/outage-coverage: '{"from":"2000-01-01T04:13:35Z","until":"2000-01-01T04:13:35Z"}'
    creationTimestamp: "2000-01-01T02:00:01Z"
    generation: 230
    name: fettle-controller-canary
    namespace: fettle-node-lease
    resourceVersion: "634"
    uid: 35f34b98-ed9b-4cb5-901c-a18e3b212833
  spec:
    holderIdentity: vm_25V5IT2ZW32ZK2I7K62MY7HIU5
    leaseDurationSeconds: 25
    renewTime: "2000-01-01T04:16:00.000000Z"
kind: List
