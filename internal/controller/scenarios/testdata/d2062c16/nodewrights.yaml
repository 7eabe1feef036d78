apiVersion: v1
items:
- apiVersion: nodewright.nvidia.com/v1alpha1
  kind: NodeWright
  metadata:
    creationTimestamp: "2000-01-01T02:37:20Z"
    finalizers:
    - nodewright.nvidia.com/nodewright
    generation: 2
    name: driver
    resourceVersion: "530"
    uid: a6bf7073-bf47-4ee8-b1d6-d8716a57a94c
  spec:
    interruptionBudget:
      count: 3
    nodeSelectors:
      matchLabels:
        rollout: driver
    packages:
      driver:
        image: example.com/driver
        interrupt:
          type: reboot
        version: 2.0.0
      tools:
        image: example.com/tools
        version: 1.0.0
    podNonInterruptLabels: {}
    priority: 200
    sequencing: node
  status:
    compartmentStatuses:
      __default__:
        ceiling: 3
        completed: 0
        inProgress: 0
        matched: 4
        progressPercent: 75
    completeNodes: 0/4
    conditions:
    - lastTransitionTime: "2000-01-01T02:37:20Z"
      message: 0/4 nodes complete, 3 erroring (harmed-1, harmed-2, harmed-3), 1 waiting
        (spared)
      observedGeneration: 2
      reason: Erroring
      status: "False"
      type: Ready
    - lastTransitionTime: "2000-01-01T02:38:21Z"
      message: 'NodeWright driver has harmed 3 nodes: harmed-1 (PackageFailed), harmed-2
        (PackageFailed), harmed-3 (PackageFailed); after you fix the cause, run: kubectl
        fettle retry driver'
      observedGeneration: 2
      reason: NodesHarmed
      status: "True"
      type: Halted
    - lastTransitionTime: "2000-01-01T02:38:20Z"
      message: 'harmed-1: PackageFailed: driver 2.0.0 failed at post-interrupt: simulated
        failure; harmed-2: PackageFailed: driver 2.0.0 failed at post-interrupt: simulated
        failure; harmed-3: PackageFailed: driver 2.0.0 failed at post-interrupt: simulated
        failure'
      observedGeneration: 2
      reason: NodesFailed
      status: "True"
      type: NodesFailed
    - lastTransitionTime: "2000-01-01T02:38:21Z"
      message: 'NodeWright driver has harmed 3 nodes: harmed-1 (PackageFailed), harmed-2
        (PackageFailed), harmed-3 (PackageFailed); afte…'
      observedGeneration: 2
      reason: Halted
      status: "True"
      type: Stalled
    nodeState:
      harmed-1:
        driver|2.0.0:
          image: example.com/driver
          name: driver
          restarts: 1
          stage: post-interrupt
          state: erroring
          version: 2.0.0
        tools|1.0.0:
          image: example.com/tools
          name: tools
          stage: config
          state: complete
          version: 1.0.0
      harmed-2:
        driver|2.0.0:
          image: example.com/driver
          name: driver
          restarts: 1
          stage: post-interrupt
          state: erroring
          version: 2.0.0
        tools|1.0.0:
          image: example.com/tools
          name: tools
          stage: config
          state: complete
          version: 1.0.0
      harmed-3:
        driver|2.0.0:
          image: example.com/driver
          name: driver
          restarts: 1
          stage: post-interrupt
          state: erroring
          version: 2.0.0
        tools|1.0.0:
          image: example.com/tools
          name: tools
          stage: config
          state: complete
          version: 1.0.0
    nodeStatus:
      harmed-1: erroring
      harmed-2: erroring
      harmed-3: erroring
      spared: waiting
    nodesInProgress: 3
    observedGeneration: 2
    packageList: driver:2.0.0,tools:1.0.0
    status: erroring
- apiVersion: nodewright.nvidia.com/v1alpha1
  kind: NodeWright
  metadata:
    creationTimestamp: "2000-01-01T03:18:20Z"
    finalizers:
    - nodewright.nvidia.com/nodewright
    generation: 1
    name: tuning
    resourceVersion: "637"
    uid: 42f22830-591f-4c9a-a7dc-014c0dcc52fb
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
    - lastTransitionTime: "2000-01-01T03:18:21Z"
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
