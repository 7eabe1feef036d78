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
    resourceVersion: "683"
    uid: 2878ac83-dc81-4226-9e61-b426ee811f5d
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
    - failed-disk
    - fatal-xid
    - finished
    - harmed
    - rebooting
    - released
    - rolled
    - rolling
    - silenced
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
      lastEvaluationTime: "2000-01-01T02:54:00Z"
      nodeName: fatal-xid
      taintStatus: Present
    - conditionResults:
      - currentStatus: "False"
        defaultStatus: "True"
        requiredStatus: "True"
        type: fettle.dev/GPUHardwareHealthy
      lastEvaluationTime: "2000-01-01T03:26:00Z"
      nodeName: rebooting
      taintStatus: Present
    nodes:
      failed: 0
      held: 2
      ready: 9
      selected: 11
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
    resourceVersion: "530"
    uid: 421da861-b449-4c14-acd6-3835586b2685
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
    - failed-disk
    - fatal-xid
    - finished
    - harmed
    - rebooting
    - released
    - rolled
    - rolling
    - silenced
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
      lastEvaluationTime: "2000-01-01T03:09:00Z"
      nodeName: awaits-job
      taintStatus: Present
    - conditionResults:
      - currentStatus: "False"
        defaultStatus: "True"
        requiredStatus: "True"
        type: fettle.dev/NoServiceNeeded
      lastEvaluationTime: "2000-01-01T02:59:00Z"
      nodeName: failed-disk
      taintStatus: Present
    nodes:
      failed: 0
      held: 2
      ready: 9
      selected: 11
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
    resourceVersion: "345"
    uid: 4cd09a59-52d4-4553-bee9-345f2faa4379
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
    - failed-disk
    - fatal-xid
    - finished
    - harmed
    - rebooting
    - released
    - rolled
    - rolling
    - silenced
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
      ready: 11
      selected: 11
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
    resourceVersion: "135"
    uid: 9878cba9-ed8b-4ba7-92b5-9d53881e110c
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
    - failed-disk
    - fatal-xid
    - finished
    - harmed
    - rebooting
    - released
    - rolled
    - rolling
    - silenced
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
      ready: 11
      selected: 11
    observedGeneration: 1
    taintedNodes: 0
kind: List
