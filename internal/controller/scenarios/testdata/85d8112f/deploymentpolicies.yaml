apiVersion: v1
items:
- apiVersion: nodewright.nvidia.com/v1alpha1
  kind: DeploymentPolicy
  metadata:
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 1
    name: careful
    resourceVersion: "74"
    uid: 94bb83c6-1397-489e-9cb2-df59c1cc8149
  spec:
    default:
      budget:
        count: 2
      strategy:
        fixed:
          batchThreshold: 100
          failureThreshold: 1
          initialBatch: 2
          safetyLimit: 50
    resetBatchStateOnCompletion: true
kind: List
