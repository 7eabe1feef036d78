apiVersion: v1
items:
- apiVersion: v1
  data:
    failures.json: '{"packages":"1b38e54912a3aac3","uid":"e5c879c4-2b8b-4c08-97f6-d17c848070a1","harm":{"nodes":[{"name":"harmed","compartment":"__default__","batch":1,"picked":"2000-01-01T03:14:00Z","reason":"PackageFailed","since":"2000-01-01T03:15:00Z"}]}}'
  kind: ConfigMap
  metadata:
    creationTimestamp: "2000-01-01T03:15:00Z"
    generation: 1
    labels:
      nodewright.nvidia.com/name: driver
    name: driver-rollout-failures
    namespace: fettle-system
    resourceVersion: "593"
    uid: 489c7f42-be14-4d71-af73-af2e5fc4fa85
- apiVersion: v1
  data:
    sysctl.conf: vm.swappiness=1
  kind: ConfigMap
  metadata:
    annotations:
      nodewright.nvidia.com/Package.Name: tuning
      nodewright.nvidia.com/Package.Version: 1.0.0
      nodewright.nvidia.com/name: tuning
    creationTimestamp: "2000-01-01T03:20:00Z"
    generation: 1
    labels:
      nodewright.nvidia.com/name: tuning
    name: tuning-tuning-1.0.0
    namespace: fettle-system
    ownerReferences:
    - apiVersion: nodewright.nvidia.com/v1alpha1
      controller: true
      kind: NodeWright
      name: tuning
      uid: 16918128-e48e-4aca-925a-d753bc1f9cbc
    resourceVersion: "616"
    uid: 3323671d-6194-45f8-aa22-4a97e5b1f408
kind: List
