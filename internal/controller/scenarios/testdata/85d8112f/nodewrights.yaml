apiVersion: v1
items:
- apiVersion: nodewright.nvidia.com/v1alpha1
  kind: NodeWright
  metadata:
    creationTimestamp: "2000-01-01T00:00:00Z"
    finalizers:
    - nodewright.nvidia.com/nodewright
    generation: 1
    name: tuning
    resourceVersion: "738"
    uid: 88b11250-963b-4496-90c6-0a5473d4e7f8
  spec:
    deploymentPolicy: careful
    nodeSelectors:
      matchLabels:
        pool: a
    packages:
      tuning:
        configMap:
          sysctl.conf: |
            vm.swappiness=1
        image: example.com/tuning
        interrupt:
          services:
          - containerd
          type: service
        version: 1.0.0
    podNonInterruptLabels: {}
    priority: 200
    sequencing: node
  status:
    compartmentStatuses:
      __default__:
        batchState:
          completedNodes: 0
          consecutiveFailures: 1
          currentBatch: 2
          failedNodes: 1
          lastBatchFailed: true
          lastBatchSize: 2
          packages: fae05646e7e95bcb
          shouldStop: true
        ceiling: 2
        completed: 0
        inProgress: 0
        matched: 2
        progressPercent: 50
    completeNodes: 0/2
    conditions:
    - lastTransitionTime: "2000-01-01T00:00:01Z"
      message: 0/2 nodes complete, 1 erroring (harmed), 1 waiting (untouched)
      observedGeneration: 1
      reason: Erroring
      status: "False"
      type: Ready
    - lastTransitionTime: "2000-01-01T00:14:03Z"
      message: 'compartment __default__: failed batches in a row: 1. Fix the cause,
        then run kubectl fettle retry tuning (an Operation with action ResetBatches),
        which also retries failed packages and drains. A node that failed the health
        gate keeps its slot until it is healthy or labelled nodewright.nvidia.com/ignore=true.
        Now: harmed (HealthNotRestored: check gpu-pci is degraded (GPUCountLow); if
        the hardware was changed on purpose, run on the node: nodeagent inventory
        ac…)'
      observedGeneration: 1
      reason: BatchesFailed
      status: "True"
      type: Halted
    - lastTransitionTime: "2000-01-01T00:01:01Z"
      message: 'deleted after a stage had started: lost; harmed: HealthNotRestored:
        check gpu-pci is degraded (GPUCountLow); if the hardware was changed on purpose,
        run on the node: nodeagent inventory accept. The node is released when it
        recovers, or when the FleetPolicy''s health gate ignores the condition'
      observedGeneration: 1
      reason: NodesFailed
      status: "True"
      type: NodesFailed
    - lastTransitionTime: "2000-01-01T00:14:02Z"
      message: 'compartment __default__: failed batches in a row: 1. Fix the cause,
        then run kubectl fettle retry tuning (an Operation w…'
      observedGeneration: 1
      reason: Halted
      status: "True"
      type: Stalled
    nodeState:
      harmed:
        tuning|1.0.0:
          image: example.com/tuning
          name: tuning
          stage: post-interrupt
          state: complete
          version: 1.0.0
    nodeStatus:
      harmed: erroring
      untouched: waiting
    nodesInProgress: 1
    observedGeneration: 1
    packageList: tuning:1.0.0
    status: erroring
kind: List
