# Reports a host to GKE as faulty when no reboot cures its hardware. GKE's repair erases local SSDs.
# Tested only with a stand-in for GKE. This file does not change the mode of the policy; see docs/guides/clouds.md.

controller:
  providerKeys: [cloud.google.com/fault-behavior, cloud.google.com/fault-description]

repairPolicy:
  ruleOverrides:
    gpu-broken:
      steps:
        - provider: {label: cloud.google.com/fault-behavior, value: XID, faultAnnotation: cloud.google.com/fault-description}
    gpu-reboot:
      steps:
        - reboot: {}
        - &report
          provider: {label: cloud.google.com/fault-behavior, value: unspecified, faultAnnotation: cloud.google.com/fault-description}
    gpu-row-remap:
      steps: [{reboot: {}}, *report]
    # The next two rules let jobs finish.
    service-part:
      steps: [*report]
    service-reboot:
      steps: [{reboot: {}}, *report]
    service-host:
      steps: [*report]
    service-disk:
      steps: [*report]
    # GKE's device plugin keeps withholding a GPU after a restart of the kubelet.
    gpu-device-plugin:
      steps: [{reboot: {}}]
