apiVersion: nodewright.nvidia.com/v1alpha1
kind: NodeWright
metadata:
  name: "@NAME@"
spec:
  # In a cluster, a NodeWright without nodeSelectors applies to every node.
  packages:
    "@NAME@":
      image: "@IMAGE@"
      # The tag of the image. Keep it equal to package_version in config.json.
      version: @VERSION@
      configMap:
        message: |
          Hello from @NAME@
      uninstall:
        enabled: true
