# Tests each GPU node weekly, when it has no jobs. It needs values.yaml.
#
# The probe pulls the image and finds out whether the node can be tested, without a drain. Only then does it report GPUTestDue.
apiVersion: nodewright.nvidia.com/v1alpha1
kind: NodeWright
metadata:
  name: gpu-test-probe
spec:
  nodeSelectors:
    matchLabels: {nvidia.com/gpu.present: "true"}
  # Last, so that no other NodeWright waits for the pull.
  priority: 1001
  interruptionBudget: {percent: 10}
  packages:
    gpu-test:
      image: registry.example.com/gpu-test
      version: 1.2.0
      env:
        - {name: GPU_TEST_MODE, value: probe}
---
# This is a separate policy, so that failed tests cannot halt repairs.
apiVersion: fettle.dev/v1alpha1
kind: RepairPolicy
metadata:
  name: gpu-test
spec:
  nodeSelector:
    matchLabels: {nvidia.com/gpu.present: "true"}
  mode: Automatic
  verify: {soak: 0s, probation: 0s}
  rules:
    - name: weekly
      when: [{check: gpu-test-due, reasons: [GPUTestDue]}]
      urgency: Planned
      whenIdle: true
      steps:
        - runPackage:
            image: registry.example.com/gpu-test
            version: 1.2.0
            env:
              - {name: GPU_TEST_MODE, value: record}
              - {name: GPU_TEST_LEVEL, value: "3"}
      # Quarantines a node whose test has failed, and tests it again when it is released.
      verify:
        package:
          image: registry.example.com/gpu-test
          version: 1.2.0
          env:
            - {name: GPU_TEST_MODE, value: enforce}
            - {name: GPU_TEST_LEVEL, value: "3"}
            - {name: GPU_TEST_DRIVER_WAIT, value: "600"}
