apiVersion: v1
items:
- apiVersion: nodewright.nvidia.com/v1alpha1
  kind: NodeWright
  metadata:
    creationTimestamp: "2000-01-01T03:26:00Z"
    finalizers:
    - nodewright.nvidia.com/nodewright
    generation: 1
    name: driver
    resourceVersion: "612"
    uid: 397999b0-225e-4fcd-a8c4-dae472e40ea1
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
    podNonInterruptLabels:
      matchExpressions:
      - key: batch.kubernetes.io/job-name
        operator: Exists
    priority: 200
    sequencing: node
  status:
    compartmentStatuses:
      __default__:
        ceiling: 5
        completed: 3
        inProgress: 0
        matched: 5
        progressPercent: 60
    completeNodes: 3/5
    conditions:
    - lastTransitionTime: "2000-01-01T03:26:00Z"
      message: 3/5 nodes complete (harmed-1, harmed-2, harmed-3), 2 waiting (untouched-1,
        untouched-2)
      observedGeneration: 1
      reason: Waiting
      status: "False"
      type: Ready
    - lastTransitionTime: "2000-01-01T03:46:00Z"
      message: 'NodeWright driver has harmed 3 nodes: harmed-1 (XidFatal after its
        return), harmed-2 (RowRemapFailed after its return), harmed-3 (NVMeCriticalWarning
        after its return); after you fix the cause, run: kubectl fettle retry driver'
      observedGeneration: 1
      reason: NodesHarmed
      status: "True"
      type: Halted
    - lastTransitionTime: "2000-01-01T03:46:00Z"
      message: 'NodeWright driver has harmed 3 nodes: harmed-1 (XidFatal after its
        return), harmed-2 (RowRemapFailed after its return), …'
      observedGeneration: 1
      reason: Halted
      status: "True"
      type: Stalled
    nodeState:
      harmed-1:
        driver|2.0.0:
          image: example.com/driver
          name: driver
          stage: post-interrupt
          state: complete
          version: 2.0.0
      harmed-2:
        driver|2.0.0:
          image: example.com/driver
          name: driver
          stage: post-interrupt
          state: complete
          version: 2.0.0
      harmed-3:
        driver|2.0.0:
          image: example.com/driver
          name: driver
          stage: post-interrupt
          state: complete
          version: 2.0.0
    nodeStatus:
      harmed-1: complete
      harmed-2: complete
      harmed-3: complete
      untouched-1: waiting
      untouched-2: waiting
    nodesInProgress: 0
    observedGeneration: 1
    packageList: driver:2.0.0
    status: waiting
kind: List
