# Asks SageMaker HyperPod to replace a node when no reboot cures its hardware. The node's local disks are lost.
# Tested only with a stand-in for HyperPod. This file does not change the mode of the policy; see docs/guides/clouds.md.

controller:
  providerKeys: [sagemaker.amazonaws.com/node-health-status]

repairPolicy:
  ruleOverrides:
    gpu-broken:
      steps:
        - &replace
          provider: {label: sagemaker.amazonaws.com/node-health-status, value: UnschedulablePendingReplacement}
          # Without automatic node recovery, only the timeout leads to a ticket.
          timeout: 24h
    gpu-reboot:
      steps:
        - &reboot
          provider: {label: sagemaker.amazonaws.com/node-health-status, value: UnschedulablePendingReboot}
          timeout: 6h
        - *replace
    gpu-row-remap:
      steps: [{reboot: {}}, *replace]
    # The next two rules let jobs finish.
    service-part:
      steps: [*replace]
    service-reboot:
      steps: [*reboot, *replace]
    service-host:
      steps: [*replace]
    service-disk:
      steps: [*replace]
