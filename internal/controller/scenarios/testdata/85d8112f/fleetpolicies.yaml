apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: FleetPolicy
  metadata:
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 4
    labels:
      app.kubernetes.io/name: controller
      app.kubernetes.io/part-of: fettle
    name: default
    resourceVersion: "1021"
    uid: c007efc2-18c0-4b3b-9416-4f7d8db19349
  spec:
    disruption:
      maxUnavailable: 7
    healthGate:
      timeout: 10m0s
  status:
    agents:
      away: 1
      expected: 10
      neverReported: 0
      new: 0
      silent: 0
      stale: 0
      waiting: 0
    computed: Normal
    conditions:
    - lastTransitionTime: "2000-01-01T00:00:03Z"
      message: the fleet state is not overridden
      observedGeneration: 4
      reason: NotOverridden
      status: "False"
      type: Overridden
    - lastTransitionTime: "2000-01-01T00:00:03Z"
      message: heartbeats are arriving, and every silent agent is marked Unknown
      observedGeneration: 4
      reason: AgentsHeard
      status: "True"
      type: ActsOnSilence
    disruption:
      away: 7
      max: 7
    message: agents are reporting
    observedGeneration: 4
    reason: AgentsHeard
    since: "2000-01-01T00:00:02Z"
    verdict: Normal
kind: List
