apiVersion: v1
items:
- apiVersion: v1
  data:
    failures.json: '{"packages":"fae05646e7e95bcb","uid":"88b11250-963b-4496-90c6-0a5473d4e7f8","batches":{"__default__":{"number":1,"size":2,"failed":true,"failuresInARow":1,"stopped":true,"packages":"fae05646e7e95bcb"}},"lost":[{"name":"lost","compartment":"__default__","batch":1,"picked":"2000-01-01T00:00:02Z","deleted":"2000-01-01T00:01:00Z"}]}'
  kind: ConfigMap
  metadata:
    creationTimestamp: "2000-01-01T00:01:00Z"
    generation: 1
    labels:
      nodewright.nvidia.com/name: tuning
    name: tuning-rollout-failures
    namespace: fettle-system
    resourceVersion: "736"
    uid: b9d16bf3-9eae-489c-ab13-1238fc05fb0e
- apiVersion: v1
  data:
    sysctl.conf: |
      vm.swappiness=1
  kind: ConfigMap
  metadata:
    annotations:
      nodewright.nvidia.com/Package.Name: tuning
      nodewright.nvidia.com/Package.Version: 1.0.0
      nodewright.nvidia.com/name: tuning
    creationTimestamp: "2000-01-01T00:00:00Z"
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
      uid: 88b11250-963b-4496-90c6-0a5473d4e7f8
    resourceVersion: "78"
    uid: 85c27b03-8bcc-4d57-ba6b-c94c0cc860ee
kind: List
