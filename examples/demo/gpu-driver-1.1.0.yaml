# The rollout of `make demo`. The image does not exist: the demo's nodes only simulate its steps.
apiVersion: nodewright.nvidia.com/v1alpha1
kind: NodeWright
metadata:
  name: gpu-driver
spec:
  nodeSelectors:
    matchLabels: {pool: inference}
  packages:
    gpu-driver:
      version: 1.1.0
      image: registry.example.com/gpu-driver
      interrupt: {type: reboot}
