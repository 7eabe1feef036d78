apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: FleetPolicy
  metadata:
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 1
    labels:
      app.kubernetes.io/name: controller
      app.kubernetes.io/part-of: fettle
    name: default
    resourceVersion: "170"
    uid: 97548643-1e42-4c7a-8f4f-db1d70d6970a
  spec:
    disruption:
      maxUnavailable: 10%
      soundNodesOnly: true
    healthGate:
      timeout: 10m0s
  status:
    agents:
      away: 0
      expected: 4
      neverReported: 0
      new: 0
      silent: 0
      stale: 0
      waiting: 0
    computed: Normal
    conditions:
    - lastTransitionTime: "2000-01-01T02:00:02Z"
      message: the fleet state is not overridden
      observedGeneration: 1
      reason: NotOverridden
      status: "False"
      type: Overridden
    - lastTransitionTime: "2000-01-01T02:00:02Z"
      message: heartbeats are arriving, and every silent agent is marked Unknown
      observedGeneration: 1
      reason: AgentsHeard
      status: "True"
      type: ActsOnSilence
    disruption:
      away: 0
      max: 1
    message: agents are reporting
    observedGeneration: 1
    reason: AgentsHeard
    since: "2000-01-01T02:00:02Z"
    verdict: Normal
kind: List
