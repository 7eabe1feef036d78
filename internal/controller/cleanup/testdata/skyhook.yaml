apiVersion: skyhook.nvidia.com/v1alpha1
kind: Skyhook
metadata:
  name: never-imported
  finalizers: [skyhook.nvidia.com/skyhook]
