apiVersion: v1
items:
- apiVersion: nodewright.nvidia.com/v1alpha1
  kind: DeploymentPolicy
  metadata:
    creationTimestamp: "2000-01-01T02:33:14Z"
    generation: 1
    name: careful
    resourceVersion: "13649"
    uid: a56e0846-43f6-4acd-9ae4-93098e2c5268
  spec:
    default:
      budget:
        count: 2
      strategy:
        fixed:
          batchThreshold: 100
          failureThreshold: 3
          initialBatch: 2
          safetyLimit: 50
    resetBatchStateOnCompletion: true
kind: List
