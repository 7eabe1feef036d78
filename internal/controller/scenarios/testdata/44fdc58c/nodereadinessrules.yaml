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
    resourceVersion: "12310"
    uid: 7780447b-b759-4282-a9d9-b49c3553550c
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
    - fatal-xid
    - finished
    - incident-1
    - incident-2
    - incident-3
    - incident-4
    - released
    - rolled
    - rolling
    - silenced
    - untouched
    - with-provider
    - working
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
      lastEvaluationTime: "2000-01-01T02:20:12Z"
      nodeName: fatal-xid
      taintStatus: Present
    - conditionResults:
      - currentStatus: "False"
        defaultStatus: "True"
        requiredStatus: "True"
        type: fettle.dev/GPUHardwareHealthy
      lastEvaluationTime: "2000-01-01T02:20:13Z"
      nodeName: with-provider
      taintStatus: Present
    nodes:
      failed: 0
      held: 2
      ready: 12
      selected: 14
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
    resourceVersion: "12559"
    uid: 310c058b-c02a-4d23-b011-60f2c0122767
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
    - fatal-xid
    - finished
    - incident-1
    - incident-2
    - incident-3
    - incident-4
    - released
    - rolled
    - rolling
    - silenced
    - untouched
    - with-provider
    - working
    conditions:
    - lastTransitionTime: "2000-01-01T02:00:01Z"
      message: 'the rule is enforced: it taints the selected nodes that do not meet
        it'
      observedGeneration: 1
      reason: Enforced
      status: "True"
      type: Ready
    - lastTransitionTime: "2000-01-01T02:22:14Z"
      message: '4 of 14 nodes tainted, limitPerFault applies; not ready but left untainted:
        1 node (incident-4)'
      observedGeneration: 1
      reason: MaxTaintedReached
      status: "True"
      type: AtBound
    effect: NoSchedule
    nodeEvaluations:
    - conditionResults:
      - currentStatus: "False"
        defaultStatus: "True"
        requiredStatus: "True"
        type: fettle.dev/NoServiceNeeded
      lastEvaluationTime: "2000-01-01T02:21:13Z"
      nodeName: awaits-job
      taintStatus: Present
    - conditionResults:
      - currentStatus: "False"
        defaultStatus: "True"
        requiredStatus: "True"
        type: fettle.dev/NoServiceNeeded
      lastEvaluationTime: "2000-01-01T02:21:14Z"
      nodeName: incident-1
      taintStatus: Present
    - conditionResults:
      - currentStatus: "False"
        defaultStatus: "True"
        requiredStatus: "True"
        type: fettle.dev/NoServiceNeeded
      lastEvaluationTime: "2000-01-01T02:21:14Z"
      nodeName: incident-2
      taintStatus: Present
    - conditionResults:
      - currentStatus: "False"
        defaultStatus: "True"
        requiredStatus: "True"
        type: fettle.dev/NoServiceNeeded
      lastEvaluationTime: "2000-01-01T02:21:14Z"
      nodeName: incident-3
      taintStatus: Present
    nodes:
      failed: 0
      held: 4
      ready: 9
      selected: 14
      spared: 1
    observedGeneration: 1
    taintedNodes: 4
- apiVersion: readiness.node.x-k8s.io/v1alpha1
  kind: NodeReadinessRule
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    labels:
      app.kubernetes.io/part-of: fettle
    name: network-ready
    resourceVersion: "10777"
    uid: 3ccfb3ed-bef7-4009-8360-385be3e6ef9d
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
    - fatal-xid
    - finished
    - incident-1
    - incident-2
    - incident-3
    - incident-4
    - released
    - rolled
    - rolling
    - silenced
    - untouched
    - with-provider
    - working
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
      ready: 14
      selected: 14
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
    resourceVersion: "10222"
    uid: 4aa8fc37-2f2d-4d1a-8dbb-2038320c8bd7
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
    - fatal-xid
    - finished
    - incident-1
    - incident-2
    - incident-3
    - incident-4
    - released
    - rolled
    - rolling
    - silenced
    - untouched
    - with-provider
    - working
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
      ready: 14
      selected: 14
    observedGeneration: 1
    taintedNodes: 0
kind: List
