apiVersion: v1
items:
- apiVersion: nodewright.nvidia.com/v1alpha1
  kind: DeploymentPolicy
  metadata:
    creationTimestamp: "2000-01-01T03:20:00Z"
    generation: 1
    name: careful
    resourceVersion: "614"
    uid: 3ab196d7-e4f3-4919-b248-2e85ca1560ef
  spec:
    default:
      budget:
        count: 1
      strategy:
        fixed:
          batchThreshold: 100
          initialBatch: 1
          safetyLimit: 50
    resetBatchStateOnCompletion: true
kind: List
