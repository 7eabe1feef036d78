apiVersion: v1
items:
- apiVersion: coordination.k8s.io/v1
  kind: Lease
  metadata:
    annotations:
      fettle.dev/outage-coverage: '{"from":"2000-01-01T02:59:03Z","until":"2000-01-01T02:59:03Z"}'
    creationTimestamp: "2000-01-01T02:00:01Z"
    generation: 105
    name: fettle-controller-canary
    namespace: fettle-node-lease
    resourceVersion: "233"
    uid: 07da872d-ca65-47f7-8efc-6670d258bfca
  spec:
    holderIdentity: vm_CYLCINPTANTMFGNC47EMJ5BQAU
    leaseDurationSeconds: 25
    renewTime: "2000-01-01T02:59:03.032947Z"
kind: List
