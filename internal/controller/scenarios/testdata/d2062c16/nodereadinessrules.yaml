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
    resourceVersion: "365"
    uid: 0b611d43-3951-44de-b7f5-4bb9e162260f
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
    - awaits-job
    - failed-remap
    - finished
    - harmed-1
    - harmed-2
    - harmed-3
    - no-work
    - one-fan
    - relabelled
    - rolled
    - rolling
    - scheduled
    - silenced
    - spared
    - untouched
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
      lastEvaluationTime: "2000-01-01T02:15:20Z"
      nodeName: failed-remap
      taintStatus: Present
    - conditionResults:
      - currentStatus: "False"
        defaultStatus: "True"
        requiredStatus: "True"
        type: fettle.dev/GPUHardwareHealthy
      lastEvaluationTime: "2000-01-01T02:26:20Z"
      nodeName: no-work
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
    resourceVersion: "557"
    uid: 81024c36-7dd5-460e-b748-eaf23fc73770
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
    - awaits-job
    - failed-remap
    - finished
    - harmed-1
    - harmed-2
    - harmed-3
    - no-work
    - one-fan
    - relabelled
    - rolled
    - rolling
    - scheduled
    - silenced
    - spared
    - untouched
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
      lastEvaluationTime: "2000-01-01T03:07:20Z"
      nodeName: awaits-job
      taintStatus: Present
    - conditionResults:
      - currentStatus: "False"
        defaultStatus: "True"
        requiredStatus: "True"
        type: fettle.dev/NoServiceNeeded
      lastEvaluationTime: "2000-01-01T02:15:00Z"
      nodeName: failed-remap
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
    name: network-ready
    resourceVersion: "182"
    uid: 50f2624d-4088-4eb8-abfb-9da12707ea8f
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
    - awaits-job
    - failed-remap
    - finished
    - harmed-1
    - harmed-2
    - harmed-3
    - no-work
    - one-fan
    - relabelled
    - rolled
    - rolling
    - scheduled
    - silenced
    - spared
    - untouched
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
    uid: fe2c0918-cfe3-4cbc-96b6-ac09f75dfe04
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
    - awaits-job
    - failed-remap
    - finished
    - harmed-1
    - harmed-2
    - harmed-3
    - no-work
    - one-fan
    - relabelled
    - rolled
    - rolling
    - scheduled
    - silenced
    - spared
    - untouched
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
