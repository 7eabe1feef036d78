apiVersion: v1
items:
- apiVersion: coordination.k8s.io/v1
  kind: Lease
  metadata:
    annotations:
      fettle.dev/outage-coverage: '{"from":"2000-01-01T02:00:01Z","until":"2000-01-01T02:37:15Z"}'
    creationTimestamp: "2000-01-01T02:00:01Z"
    generation: 448
    name: fettle-controller-canary
    namespace: fettle-node-lease
    resourceVersion: "14079"
    uid: 4b81be5e-6c9f-4954-bb92-511483a5ac09
  spec:
    holderIdentity: controller_XSQAUMWI5KQXYDQY4HDWLG6SHD
    leaseDurationSeconds: 25
    renewTime: "2000-01-01T02:37:15.000000Z"
kind: List
