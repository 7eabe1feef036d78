apiVersion: v1
items:
- apiVersion: v1
  data:
    sysctl.conf: vm.swappiness=1
  kind: ConfigMap
  metadata:
    annotations:
      nodewright.nvidia.com/Package.Name: tuning
      nodewright.nvidia.com/Package.Version: 1.0.0
      nodewright.nvidia.com/name: tuning
    creationTimestamp: "2000-01-01T02:33:14Z"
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
      uid: b4cb4bc3-4a19-400a-8aa2-b510d71564af
    resourceVersion: "13651"
    uid: e6ae267f-13a7-49d9-bf8e-daabf0281d5b
kind: List
