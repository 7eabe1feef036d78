# Tests each GPU node that has the runtime-required taint, before that is removed. It drains no node, and tests no other.
# Under Karpenter, list that taint in startupTaints of the NodePool; see docs/guides/new-nodes.md.
apiVersion: nodewright.nvidia.com/v1alpha1
kind: NodeWright
metadata:
  name: gpu-test
spec:
  nodeSelectors:
    matchLabels: {nvidia.com/gpu.present: "true"}
  runtimeRequired: true
  # After the NodeWrights that install a driver.
  priority: 1000
  packages:
    gpu-test:
      image: registry.example.com/gpu-test
      version: 1.2.0
      env:
        - {name: GPU_TEST_MODE, value: new-node}
        - {name: GPU_TEST_DRIVER_WAIT, value: "600"}
