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
    resourceVersion: "638"
    uid: 6b0b0077-44af-4e55-8ff8-ffbddf422ef5
  spec:
    disruption:
      maxUnavailable: 1000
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
      away: 4
      max: 1000
    message: agents are reporting
    observedGeneration: 3
    reason: AgentsHeard
    since: "2000-01-01T02:00:02Z"
    verdict: Normal
kind: List
