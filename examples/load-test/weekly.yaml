# Tests the GPUs of each node weekly, when it has no jobs. It needs weekly-values.yaml.
# This is a separate policy, so that failed tests cannot halt repairs.
apiVersion: fettle.dev/v1alpha1
kind: RepairPolicy
metadata:
  name: gpu-test-weekly
spec:
  nodeSelector:
    matchLabels: {kubernetes.io/os: linux}
  mode: Automatic
  verify: {soak: 0s, probation: 0s}
  # A node whose GPU has failed is tested again when it has a new one.
  quarantine: {autoRelease: true}
  rules:
    - name: weekly
      when: [{check: gpu-test-due, reasons: [GPUsNeverTested, GPUTestDue]}]
      urgency: Planned
      whenIdle: true
      steps: [{testGPUs: {}}]
