apiVersion: v1
items:
- apiVersion: nodewright.nvidia.com/v1alpha1
  kind: NodeWright
  metadata:
    creationTimestamp: "2000-01-01T02:33:14Z"
    finalizers:
    - nodewright.nvidia.com/nodewright
    generation: 1
    name: tuning
    resourceVersion: "13776"
    uid: b4cb4bc3-4a19-400a-8aa2-b510d71564af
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
          currentBatch: 1
          failedNodes: 0
          lastBatchFailed: false
          lastBatchSize: 0
          packages: fae05646e7e95bcb
          shouldStop: false
        ceiling: 2
        completed: 1
        inProgress: 1
        matched: 3
        progressPercent: 33
    completeNodes: 1/3
    conditions:
    - lastTransitionTime: "2000-01-01T02:33:15Z"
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
