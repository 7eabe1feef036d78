apiVersion: v1
items:
- apiVersion: v1
  data:
    failures.json: '{"packages":"fae05646e7e95bcb","uid":"8063e12c-d06c-4a78-99c3-bb6c0d6e10ab","harm":{"nodes":[{"name":"harmed","compartment":"__default__","batch":1,"picked":"2000-01-01T00:29:06Z","check":"disks","reason":"Simulated","since":"2000-01-01T00:32:18Z","late":true}]}}'
  kind: ConfigMap
  metadata:
    creationTimestamp: "2000-01-01T00:32:18Z"
    generation: 1
    labels:
      nodewright.nvidia.com/name: tuning
    name: tuning-rollout-failures
    namespace: fettle-system
    resourceVersion: "2071"
    uid: 73f50015-7b20-4509-8e75-321c16aa33b5
- apiVersion: v1
  data:
    sysctl.conf: vm.swappiness=1
  kind: ConfigMap
  metadata:
    annotations:
      nodewright.nvidia.com/Package.Name: tuning
      nodewright.nvidia.com/Package.Version: 1.0.0
      nodewright.nvidia.com/name: tuning
    creationTimestamp: "2000-01-01T00:29:06Z"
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
      uid: 8063e12c-d06c-4a78-99c3-bb6c0d6e10ab
    resourceVersion: "1838"
    uid: 04e22337-a589-4ac5-8d18-bdd3f558975a
kind: List
