apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: FleetPolicy
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 3
    labels:
      app.kubernetes.io/name: controller
      app.kubernetes.io/part-of: fettle
    name: default
    resourceVersion: "14078"
    uid: 32417146-15c5-458a-8ee5-5af3e3a9bf90
  spec:
    disruption:
      maxUnavailable: 2
      soundNodesOnly: true
      topologyKey: nvidia.com/gpu.clique
      wholeRacks: true
    healthGate:
      timeout: 10m0s
    protectedPods:
    - matchExpressions:
      - key: batch.kubernetes.io/job-name
        operator: Exists
    - matchExpressions:
      - key: training.kubeflow.org/job-name
        operator: Exists
      - key: training.kubeflow.org/operator-name
        operator: NotIn
        values:
        - mpi-operator
        - mpijob-controller
        - tfjob-controller
    - matchExpressions:
      - key: volcano.sh/job-name
        operator: Exists
    - matchLabels:
        nodeset.slinky.slurm.net/pod-protect: "true"
  status:
    agents:
      away: 0
      expected: 14
      neverReported: 0
      new: 0
      silent: 0
      stale: 0
      waiting: 0
    computed: Normal
    conditions:
    - lastTransitionTime: "2000-01-01T02:00:02Z"
      message: the fleet state is not overridden
      observedGeneration: 3
      reason: NotOverridden
      status: "False"
      type: Overridden
    - lastTransitionTime: "2000-01-01T02:00:02Z"
      message: heartbeats are arriving, and every silent agent is marked Unknown
      observedGeneration: 3
      reason: AgentsHeard
      status: "True"
      type: ActsOnSilence
    disruption:
      away: 1
      max: 2
      maxRacks: 2
      unavailableRacks: 1
    message: agents are reporting
    observedGeneration: 3
    reason: AgentsHeard
    since: "2000-01-01T02:00:02Z"
    verdict: Normal
kind: List
