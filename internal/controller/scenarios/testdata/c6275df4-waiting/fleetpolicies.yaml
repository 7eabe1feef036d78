apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: FleetPolicy
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 2
    labels:
      app.kubernetes.io/name: controller
      app.kubernetes.io/part-of: fettle
    name: default
    resourceVersion: "578"
    uid: 5952106b-f0b1-4058-ab7c-ef7b00dbdfce
  spec:
    disruption:
      maxUnavailable: 10%
      soundNodesOnly: true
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
      expected: 15
      neverReported: 0
      new: 0
      silent: 0
      stale: 0
      waiting: 0
    computed: Normal
    conditions:
    - lastTransitionTime: "2000-01-01T02:00:03Z"
      message: the fleet state is not overridden
      observedGeneration: 2
      reason: NotOverridden
      status: "False"
      type: Overridden
    - lastTransitionTime: "2000-01-01T02:00:03Z"
      message: heartbeats are arriving, and every silent agent is marked Unknown
      observedGeneration: 2
      reason: AgentsHeard
      status: "True"
      type: ActsOnSilence
    disruption:
      away: 0
      max: 1
    message: agents are reporting
    observedGeneration: 2
    reason: AgentsHeard
    since: "2000-01-01T02:00:02Z"
    verdict: Normal
kind: List
