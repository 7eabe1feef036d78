apiVersion: v1
items:
- apiVersion: nodewright.nvidia.com/v1alpha1
  kind: DeploymentPolicy
  metadata:
    creationTimestamp: "2000-01-01T03:18:20Z"
    generation: 1
    name: careful
    resourceVersion: "590"
    uid: 1a5c9195-bd2e-43be-a5c6-6f7f05b7f6ae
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
