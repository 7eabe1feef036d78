apiVersion: v1
items:
- apiVersion: nodewright.nvidia.com/v1alpha1
  kind: NodeWright
  metadata:
    creationTimestamp: "2000-01-01T03:14:00Z"
    finalizers:
    - nodewright.nvidia.com/nodewright
    generation: 1
    name: driver
    resourceVersion: "588"
    uid: e5c879c4-2b8b-4c08-97f6-d17c848070a1
  spec:
    nodeSelectors:
      matchLabels:
        rollout: driver
    packages:
      driver:
        image: example.com/driver
        interrupt:
          type: reboot
        version: 2.0.0
    podNonInterruptLabels: {}
    priority: 200
    sequencing: node
  status:
    compartmentStatuses:
      __default__:
        ceiling: 1
        completed: 0
        inProgress: 0
        matched: 1
        progressPercent: 100
    completeNodes: 0/1
    conditions:
    - lastTransitionTime: "2000-01-01T03:14:00Z"
      message: 0/1 nodes complete, 1 erroring (harmed)
      observedGeneration: 1
      reason: Erroring
      status: "False"
      type: Ready
    - lastTransitionTime: "2000-01-01T03:15:00Z"
      message: 'harmed: PackageFailed: driver 2.0.0 failed at post-interrupt: simulated
        failure'
      observedGeneration: 1
      reason: NodesFailed
      status: "True"
      type: NodesFailed
    - lastTransitionTime: "2000-01-01T03:15:00Z"
      message: 'harmed: PackageFailed: driver 2.0.0 failed at post-interrupt: simulated
        failure'
      observedGeneration: 1
      reason: NodesFailed
      status: "True"
      type: Stalled
    nodeState:
      harmed:
        driver|2.0.0:
          image: example.com/driver
          name: driver
          restarts: 1
          stage: post-interrupt
          state: erroring
          version: 2.0.0
    nodeStatus:
      harmed: erroring
    nodesInProgress: 1
    observedGeneration: 1
    packageList: driver:2.0.0
    status: erroring
- apiVersion: nodewright.nvidia.com/v1alpha1
  kind: NodeWright
  metadata:
    creationTimestamp: "2000-01-01T03:20:00Z"
    finalizers:
    - nodewright.nvidia.com/nodewright
    generation: 1
    name: tuning
    resourceVersion: "661"
    uid: 16918128-e48e-4aca-925a-d753bc1f9cbc
  spec:
    deploymentPolicy: careful
    nodeSelectors:
      matchLabels:
        rollout: tuning
    packages:
      tuning:
        configMap:
          sysctl.conf: vm.swappiness=1
        image: example.com/tuning
        interrupt:
          type: reboot
        version: 1.0.0
    podNonInterruptLabels: {}
    priority: 200
    sequencing: node
  status:
    compartmentStatuses:
      __default__:
        batchState:
          completedNodes: 1
          consecutiveFailures: 0
          currentBatch: 2
          failedNodes: 0
          lastBatchFailed: false
          lastBatchSize: 1
          packages: fae05646e7e95bcb
          shouldStop: false
        ceiling: 1
        completed: 1
        inProgress: 1
        matched: 3
        progressPercent: 33
    completeNodes: 1/3
    conditions:
    - lastTransitionTime: "2000-01-01T03:20:00Z"
      message: '1/3 nodes complete (rolled), 1 in progress (rolling), 1 waiting (untouched);
        draining rolling: Terminating: default/rolling (waiting for termination)'
      observedGeneration: 1
      reason: Progressing
      status: "False"
      type: Ready
    nodeState:
      rolled:
        tuning|1.0.0:
          image: example.com/tuning
          name: tuning
          stage: post-interrupt
          state: complete
          version: 1.0.0
    nodeStatus:
      rolled: complete
      rolling: in_progress
      untouched: waiting
    nodesInProgress: 1
    observedGeneration: 1
    packageList: tuning:1.0.0
    status: in_progress
kind: List
