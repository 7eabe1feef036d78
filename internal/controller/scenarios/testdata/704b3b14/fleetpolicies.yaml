apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: FleetPolicy
  metadata:
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 2
    labels:
      app.kubernetes.io/name: controller
      app.kubernetes.io/part-of: fettle
    name: default
    resourceVersion: "2204"
    uid: e5b4240f-e697-4488-a747-b6bbc914622e
  spec:
    disruption:
      maxUnavailable: 1000
    healthGate:
      timeout: 10m0s
  status:
    agents:
      away: 1
      expected: 7
      neverReported: 0
      new: 0
      silent: 0
      stale: 0
      waiting: 0
    computed: Normal
    conditions:
    - lastTransitionTime: "2000-01-01T00:00:03Z"
      message: the fleet state is not overridden
      observedGeneration: 2
      reason: NotOverridden
      status: "False"
      type: Overridden
    - lastTransitionTime: "2000-01-01T00:00:03Z"
      message: heartbeats are arriving, and every silent agent is marked Unknown
      observedGeneration: 2
      reason: AgentsHeard
      status: "True"
      type: ActsOnSilence
    disruption:
      away: 5
      max: 1000
    message: agents are reporting
    observedGeneration: 2
    reason: AgentsHeard
    since: "2000-01-01T00:00:02Z"
    verdict: Normal
kind: List
