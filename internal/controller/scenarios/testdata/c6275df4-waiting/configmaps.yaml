apiVersion: v1
items:
- apiVersion: v1
  data:
    failures.json: '{"packages":"1b38e54912a3aac3","uid":"397999b0-225e-4fcd-a8c4-dae472e40ea1","harm":{"nodes":[{"name":"harmed-1","compartment":"__default__","batch":1,"picked":"2000-01-01T03:26:00Z","check":"gpu-xid","reason":"XidFatal","since":"2000-01-01T03:46:00Z","late":true},{"name":"harmed-2","compartment":"__default__","batch":1,"picked":"2000-01-01T03:31:01Z","check":"gpu-memory","reason":"RowRemapFailed","since":"2000-01-01T03:46:00Z","late":true},{"name":"harmed-3","compartment":"__default__","batch":1,"picked":"2000-01-01T03:36:01Z","check":"nvme-health","reason":"NVMeCriticalWarning","since":"2000-01-01T03:46:00Z","late":true}]}}'
  kind: ConfigMap
  metadata:
    creationTimestamp: "2000-01-01T03:46:00Z"
    generation: 1
    labels:
      nodewright.nvidia.com/name: driver
    name: driver-rollout-failures
    namespace: fettle-system
    resourceVersion: "545"
    uid: 084990ce-0c83-4484-b5ea-a3c577b3eb38
kind: List
