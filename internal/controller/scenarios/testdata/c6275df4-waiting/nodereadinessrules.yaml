apiVersion: v1
items:
- apiVersion: readiness.node.x-k8s.io/v1alpha1
  kind: NodeReadinessRule
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    labels:
      app.kubernetes.io/part-of: fettle
    name: gpu-hardware
    resourceVersion: "579"
    uid: ecc0db2e-eb1a-4161-981c-3e20237710ca
  spec:
    conditions:
    - defaultStatus: "True"
      requiredStatus: "True"
      type: fettle.dev/GPUHardwareHealthy
    enforcementMode: continuous
    limitPerFault: true
    nodeSelector:
      matchExpressions:
      - key: kubernetes.io/os
        operator: NotIn
        values:
        - windows
      - key: eks.amazonaws.com/compute-type
        operator: NotIn
        values:
        - fargate
      - key: type
        operator: NotIn
        values:
        - virtual-kubelet
    taint:
      effect: NoSchedule
      key: readiness.k8s.io/gpu-hardware
      value: pending
  status:
    appliedNodes:
    - fan-busy
    - fan-drained
    - harmed-1
    - harmed-2
    - harmed-3
    - idle-1
    - idle-2
    - idle-3
    - idle-4
    - idle-5
    - requested
    - silenced-fan
    - silenced-gpu
    - untouched-1
    - untouched-2
    conditions:
    - lastTransitionTime: "2000-01-01T02:00:01Z"
      message: 'the rule is enforced: it taints the selected nodes that do not meet
        it'
      observedGeneration: 1
      reason: Enforced
      status: "True"
      type: Ready
    effect: NoSchedule
    nodeEvaluations:
    - conditionResults:
      - currentStatus: "False"
        defaultStatus: "True"
        requiredStatus: "True"
        type: fettle.dev/GPUHardwareHealthy
      lastEvaluationTime: "2000-01-01T03:46:00Z"
      nodeName: harmed-1
      taintStatus: Present
    - conditionResults:
      - currentStatus: "False"
        defaultStatus: "True"
        requiredStatus: "True"
        type: fettle.dev/GPUHardwareHealthy
      lastEvaluationTime: "2000-01-01T03:46:01Z"
      nodeName: harmed-2
      taintStatus: Present
    nodes:
      failed: 0
      held: 2
      ready: 13
      selected: 15
    observedGeneration: 1
    taintedNodes: 2
- apiVersion: readiness.node.x-k8s.io/v1alpha1
  kind: NodeReadinessRule
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    labels:
      app.kubernetes.io/part-of: fettle
    name: hardware-service
    resourceVersion: "580"
    uid: 7a32384f-478d-4892-a44a-9cea92ac8636
  spec:
    conditions:
    - defaultStatus: "True"
      requiredStatus: "True"
      type: fettle.dev/NoServiceNeeded
    enforcementMode: continuous
    limitPerFault: true
    nodeSelector:
      matchExpressions:
      - key: kubernetes.io/os
        operator: NotIn
        values:
        - windows
      - key: eks.amazonaws.com/compute-type
        operator: NotIn
        values:
        - fargate
      - key: type
        operator: NotIn
        values:
        - virtual-kubelet
    taint:
      effect: NoSchedule
      key: readiness.k8s.io/hardware-service
      value: pending
  status:
    appliedNodes:
    - fan-busy
    - fan-drained
    - harmed-1
    - harmed-2
    - harmed-3
    - idle-1
    - idle-2
    - idle-3
    - idle-4
    - idle-5
    - requested
    - silenced-fan
    - silenced-gpu
    - untouched-1
    - untouched-2
    conditions:
    - lastTransitionTime: "2000-01-01T02:00:01Z"
      message: 'the rule is enforced: it taints the selected nodes that do not meet
        it'
      observedGeneration: 1
      reason: Enforced
      status: "True"
      type: Ready
    effect: NoSchedule
    nodeEvaluations:
    - conditionResults:
      - currentStatus: "False"
        defaultStatus: "True"
        requiredStatus: "True"
        type: fettle.dev/NoServiceNeeded
      lastEvaluationTime: "2000-01-01T02:15:00Z"
      nodeName: fan-busy
      taintStatus: Present
    - conditionResults:
      - currentStatus: "False"
        defaultStatus: "True"
        requiredStatus: "True"
        type: fettle.dev/NoServiceNeeded
      lastEvaluationTime: "2000-01-01T02:26:00Z"
      nodeName: fan-drained
      taintStatus: Present
    - conditionResults:
      - currentStatus: "False"
        defaultStatus: "True"
        requiredStatus: "True"
        type: fettle.dev/NoServiceNeeded
      lastEvaluationTime: "2000-01-01T03:46:01Z"
      nodeName: harmed-3
      taintStatus: Present
    nodes:
      failed: 0
      held: 3
      ready: 12
      selected: 15
    observedGeneration: 1
    taintedNodes: 3
- apiVersion: readiness.node.x-k8s.io/v1alpha1
  kind: NodeReadinessRule
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    labels:
      app.kubernetes.io/part-of: fettle
    name: network-ready
    resourceVersion: "183"
    uid: 4a65d884-630a-4fdc-838c-0a0dcc3e5e53
  spec:
    conditions:
    - requiredStatus: "True"
      type: fettle.dev/NetworkReady
    enforcementMode: continuous
    limitPerFault: true
    nodeSelector:
      matchExpressions:
      - key: kubernetes.io/os
        operator: NotIn
        values:
        - windows
      - key: eks.amazonaws.com/compute-type
        operator: NotIn
        values:
        - fargate
      - key: type
        operator: NotIn
        values:
        - virtual-kubelet
    taint:
      effect: NoSchedule
      key: readiness.k8s.io/network
      value: pending
  status:
    appliedNodes:
    - fan-busy
    - fan-drained
    - harmed-1
    - harmed-2
    - harmed-3
    - idle-1
    - idle-2
    - idle-3
    - idle-4
    - idle-5
    - requested
    - silenced-fan
    - silenced-gpu
    - untouched-1
    - untouched-2
    conditions:
    - lastTransitionTime: "2000-01-01T02:00:01Z"
      message: 'the rule is enforced: it taints the selected nodes that do not meet
        it'
      observedGeneration: 1
      reason: Enforced
      status: "True"
      type: Ready
    effect: NoSchedule
    nodes:
      failed: 0
      held: 0
      ready: 15
      selected: 15
    observedGeneration: 1
    taintedNodes: 0
- apiVersion: readiness.node.x-k8s.io/v1alpha1
  kind: NodeReadinessRule
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    labels:
      app.kubernetes.io/part-of: fettle
    name: storage-bootstrap
    resourceVersion: "176"
    uid: e91d2771-e9f6-49c9-b99c-00067eaf81ce
  spec:
    conditions:
    - requiredStatus: "True"
      type: fettle.dev/StorageReady
    enforcementMode: bootstrap-only
    nodeSelector:
      matchExpressions:
      - key: kubernetes.io/os
        operator: NotIn
        values:
        - windows
      - key: eks.amazonaws.com/compute-type
        operator: NotIn
        values:
        - fargate
      - key: type
        operator: NotIn
        values:
        - virtual-kubelet
    taint:
      effect: NoSchedule
      key: readiness.k8s.io/storage
      value: pending
  status:
    appliedNodes:
    - fan-busy
    - fan-drained
    - harmed-1
    - harmed-2
    - harmed-3
    - idle-1
    - idle-2
    - idle-3
    - idle-4
    - idle-5
    - requested
    - silenced-fan
    - silenced-gpu
    - untouched-1
    - untouched-2
    conditions:
    - lastTransitionTime: "2000-01-01T02:00:01Z"
      message: 'the rule is enforced: it taints the selected nodes that do not meet
        it'
      observedGeneration: 1
      reason: Enforced
      status: "True"
      type: Ready
    effect: NoSchedule
    nodes:
      failed: 0
      held: 0
      ready: 15
      selected: 15
    observedGeneration: 1
    taintedNodes: 0
kind: List
