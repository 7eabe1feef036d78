apiVersion: v1
items:
- apiVersion: coordination.k8s.io/v1
  kind: Lease
  metadata:
    annotations:
      fettle.dev/outage-coverage: '{"from":"2000-01-01T00:26:35Z","until":"2000-01-01T00:34:30Z"}'
      fettle.dev/silence-checkpoint: '{"blind":"7m56s"}'
      fettle.dev/unobserved: '[{"from":"2000-01-01T00:21:31Z","to":"2000-01-01T00:27:36Z"}]'
    creationTimestamp: "2000-01-01T00:00:01Z"
    generation: 355
    name: fettle-controller-canary
    namespace: fettle-node-lease
    resourceVersion: "2215"
    uid: af4caa58-5b4f-4fd9-926c-35f7e9ca3dca
  spec:
    holderIdentity: vm_B4HDIXA3IC42XN2CPTJ722H4UU
    leaseDurationSeconds: 25
    renewTime: "2000-01-01T00:34:30.035900Z"
kind: List
