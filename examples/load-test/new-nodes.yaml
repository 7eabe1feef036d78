# Tests the GPUs of each new node before its first job. It needs new-nodes-values.yaml.
# A node must register with the label example.com/test-gpus=true. Give that label to no node that already runs jobs.
apiVersion: readiness.node.x-k8s.io/v1alpha1
kind: NodeReadinessRule
metadata:
  name: gpus-tested
spec:
  nodeSelector:
    matchLabels: {example.com/test-gpus: "true"}
  taintNewNodes: true
  enforcementMode: bootstrap-only
  conditions: [{type: fettle.dev/GPUsTested, requiredStatus: "True"}]
  # The pods that install the GPU driver must tolerate this taint.
  taint: {key: readiness.k8s.io/gpus-tested, value: pending, effect: NoSchedule}
---
# This is a separate policy, so that failed tests cannot halt repairs.
apiVersion: fettle.dev/v1alpha1
kind: RepairPolicy
metadata:
  name: gpu-test-new-nodes
spec:
  nodeSelector:
    matchLabels: {example.com/test-gpus: "true"}
  mode: Automatic
  # New nodes have no jobs to protect, so all are tested at once.
  limits: {maxActive: 100%, maxPerHour: 100%}
  verify: {soak: 0s, probation: 0s}
  # A node whose GPU has failed is tested again when it has a new one.
  quarantine: {autoRelease: true}
  rules:
    - name: new-nodes
      when: [{check: gpus-tested, reasons: [GPUsNeverTested]}]
      urgency: Planned
      steps: [{testGPUs: {}}]
