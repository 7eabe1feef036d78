apiVersion: v1
items:
- apiVersion: nodewright.nvidia.com/v1alpha1
  kind: DeploymentPolicy
  metadata:
    creationTimestamp: "2000-01-01T00:29:05Z"
    generation: 1
    name: careful
    resourceVersion: "1836"
    uid: 0dd4f0f3-aa23-4ea2-aa79-cf1d131951aa
  spec:
    default:
      budget:
        count: 1
      strategy:
        fixed:
          batchThreshold: 100
          failureThreshold: 3
          initialBatch: 1
          safetyLimit: 50
    resetBatchStateOnCompletion: true
kind: List
