# Generated from deploy/chart by `make generate`. Do not edit.
# Repairs faults of the hardware and of the container runtime. In the mode DryRun, it only counts the nodes that it would repair.
apiVersion: fettle.dev/v1alpha1
kind: RepairPolicy
metadata:
  name: default
  labels: {app.kubernetes.io/name: controller, app.kubernetes.io/part-of: fettle}
spec:
  mode: DryRun
  nodeSelector:
    matchLabels:
      kubernetes.io/os: linux
  quarantine:
    autoRelease: true
    drain: true
  rules:
  - name: gpu-broken
    steps:
    - quarantine: {}
    verify:
      testGPUs: {}
    when:
    - reasons:
      - XidFatal
      - RowRemapFailed
      - SRAMThresholdExceeded
      - GPUMemoryUnrepairable
      - GPUTestFailed
  - name: gpu-reboot
    steps:
    - reboot: {}
    verify:
      testGPUs: {}
    when:
    - reasons:
      - XidRebootRequired
      - XidResetRequired
      - GPUFellOffTheBus
      - GPULost
      - GPUNeedsReboot
      - GPUNeedsReset
    - reasons:
      - AMDGPULost
      - NeuronHardwareError
    - for: 5m
      reasons:
      - NVMLHung
      - GPUInterruptFault
      - GPUUnknownError
    - for: 10m
      reasons:
      - GPUMissing
      - NVLinkDown
      - FabricFailed
  - name: gpu-driver
    steps:
    - reboot: {}
    verify:
      testGPUs: {}
    when:
    - for: 30m
      reasons:
      - DriverLibraryMismatch
      - NVMLFailed
      - CUDAFailed
      - FabricNotReady
      - InfiniBandDriverMissing
  - name: runtime
    steps:
    - restartUnits:
        units:
        - container-runtime
    - reboot: {}
    when:
    - for: 2m
      reasons:
      - RuntimeUnreachable
      - RuntimeNotReady
      - RuntimeFailing
  - finishJobs: true
    name: service-part
    steps:
    - quarantine: {}
    when:
    - for: 5m
      reasons:
      - FanFailed
      - PowerSupplyFailed
      - GPUOverheating
      - GPUPowerBrake
    - for: 5m
      reasons:
      - InfiniBandFlapping
      - InfiniBandPortErrors
      - NVLinkRecovering
      - NVLinkErrors
    - reasons:
      - NVMeCriticalWarning
      - TooManyRowsRemapped
      - ECCErrorsOverLife
      - XidReplaceAdvised
      - GPUSlow
  - finishJobs: true
    name: gpu-row-remap
    steps:
    - reboot: {}
    verify:
      testGPUs: {}
    when:
    - reasons:
      - RowRemapPending
      - PageRetirementPending
      - GPURepairPending
      - GPUNeedsDrainAndReset
  - finishJobs: true
    name: service-reboot
    steps:
    - reboot: {}
    verify:
      testGPUs: {}
    when:
    - reasons:
      - ECCErrors
      - CorrectedECCStorm
      - XidResetAdvised
      - GPUNeedsPeersDrained
      - AMDGPUUncorrectableError
    - for: 10m
      reasons:
      - GPUCountLow
      - GPURejected
      - NVSwitchCountLow
      - NVLinkReduced
      - PCIeLinkNarrow
      - PCIeLinkSlow
    - for: 10m
      reasons:
      - InfiniBandPortLost
      - InfiniBandPortsMissing
      - InfiniBandPortSlow
      - RoCEGIDMissing
    - for: 15m
      reasons:
      - NVLinkDetectionFailed
      - FabricDegraded
  - name: service-host
    steps:
    - quarantine: {}
    when:
    - reasons:
      - HardwareError
      - MemoryErrorsUncorrected
    - for: 5m
      reasons:
      - SystemDiskFailed
  - name: service-disk
    steps:
    - quarantine: {}
    when:
    - for: 5m
      reasons:
      - ArrayFailed
      - DiskMissing
      - StorageDeviceLost
      - DataDiskFailed
  - finishJobs: true
    name: gpu-device-plugin
    steps:
    - restartUnits:
        units:
        - kubelet
    urgency: Planned
    verify:
      probation: 1h
    when:
    - for: 10m
      reasons:
      - GPUsNotAllocatable
    whenIdle: true
  - name: service-filesystem
    steps:
    - reboot: {}
    when:
    - for: 2m
      reasons:
      - DataFilesystemFailed
  - finishJobs: true
    name: service-kernel
    steps:
    - reboot: {}
    when:
    - reasons:
      - KernelOops
      - KernelUnreliable
      - GPUDriverStuck
    - for: 2m
      reasons:
      - SystemFilesystemFailed
