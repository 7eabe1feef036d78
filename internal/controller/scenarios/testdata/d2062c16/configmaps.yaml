apiVersion: v1
items:
- apiVersion: v1
  data:
    failures.json: '{"packages":"6fabbf2bf6c4dd70","uid":"a6bf7073-bf47-4ee8-b1d6-d8716a57a94c","harm":{"nodes":[{"name":"harmed-1","compartment":"__default__","batch":1,"picked":"2000-01-01T02:37:20Z","reason":"PackageFailed","since":"2000-01-01T02:38:20Z","excused":true,"unfixed":true},{"name":"harmed-2","compartment":"__default__","batch":1,"picked":"2000-01-01T02:37:20Z","reason":"PackageFailed","since":"2000-01-01T02:38:20Z","excused":true,"unfixed":true},{"name":"harmed-3","compartment":"__default__","batch":1,"picked":"2000-01-01T02:37:20Z","reason":"PackageFailed","since":"2000-01-01T02:38:21Z","excused":true,"unfixed":true}],"halting":["2","driver|2.0.0
      d3e23d52417f364f","tools|1.0.0 1c984cd609dc3c3a"],"halted":[["1","driver|2.0.0
      d3e23d52417f364f"]]},"exposed":[{"name":"harmed-1","compartment":"__default__","batch":1,"picked":"2000-01-01T02:37:20Z"},{"name":"harmed-2","compartment":"__default__","batch":1,"picked":"2000-01-01T02:37:20Z"},{"name":"harmed-3","compartment":"__default__","batch":1,"picked":"2000-01-01T02:37:20Z"}]}'
  kind: ConfigMap
  metadata:
    creationTimestamp: "2000-01-01T02:37:21Z"
    generation: 1
    labels:
      nodewright.nvidia.com/name: driver
    name: driver-rollout-failures
    namespace: fettle-system
    resourceVersion: "531"
    uid: 8d8ac72a-0423-44b1-afa5-57a4f651d6b5
- apiVersion: v1
  kind: ConfigMap
  metadata:
    creationTimestamp: "2000-01-01T03:18:20Z"
    generation: 1
    labels:
      nodewright.nvidia.com/name: tuning
    name: tuning-rollout-failures
    namespace: fettle-system
    ownerReferences:
    - apiVersion: nodewright.nvidia.com/v1alpha1
      controller: true
      kind: NodeWright
      name: tuning
      uid: 42f22830-591f-4c9a-a7dc-014c0dcc52fb
    resourceVersion: "633"
    uid: fc2d33a7-04fc-4f22-b87e-9167c8c0f871
- apiVersion: v1
  data:
    sysctl.conf: vm.swappiness=1
  kind: ConfigMap
  metadata:
    annotations:
      nodewright.nvidia.com/Package.Name: tuning
      nodewright.nvidia.com/Package.Version: 1.0.0
      nodewright.nvidia.com/name: tuning
    creationTimestamp: "2000-01-01T03:18:20Z"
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
      uid: 42f22830-591f-4c9a-a7dc-014c0dcc52fb
    resourceVersion: "592"
    uid: 6ec574b6-5da9-4a62-98b8-0d6e39ec925e
kind: List
