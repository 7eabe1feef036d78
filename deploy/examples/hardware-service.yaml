# Generated from deploy/chart by `make generate`. Do not edit.
# Keeps new pods off a node that needs service, such as for a failed fan or disk, or that cannot run pods. Running pods stay.
apiVersion: readiness.node.x-k8s.io/v1alpha1
kind: NodeReadinessRule
metadata:
  name: hardware-service
  labels: {app.kubernetes.io/part-of: fettle}
spec:
  nodeSelector:
    # Every node that runs the agent.
    matchExpressions:
      - {key: kubernetes.io/os, operator: NotIn, values: [windows]}
      - {key: eks.amazonaws.com/compute-type, operator: NotIn, values: [fargate]}
      - {key: type, operator: NotIn, values: [virtual-kubelet]}
  conditions:
    - type: fettle.dev/NoServiceNeeded
      requiredStatus: "True"
      defaultStatus: "True"
  taint:
    key: readiness.k8s.io/hardware-service
    value: pending
    effect: NoSchedule
  enforcementMode: continuous
  limitPerFault: true
