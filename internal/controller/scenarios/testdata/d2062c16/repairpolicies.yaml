apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: RepairPolicy
  metadata:
    annotations:
      fettle.dev/halt-record: '{"policy":"default","uid":"e80fb71b-465d-4c0a-8b13-86b692a611f5"}'
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 2
    labels:
      app.kubernetes.io/name: controller
      app.kubernetes.io/part-of: fettle
    name: default
    resourceVersion: "568"
    uid: e80fb71b-465d-4c0a-8b13-86b692a611f5
  spec:
    mode: Automatic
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
      urgency: Urgent
      when:
      - reasons:
        - XidFatal
        - RowRemapFailed
        - SRAMThresholdExceeded
        - GPUMemoryUnrepairable
    - name: gpu-reboot
      steps:
      - reboot: {}
      urgency: Urgent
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
      - for: 5m0s
        reasons:
        - NVMLHung
        - GPUInterruptFault
        - GPUUnknownError
      - for: 10m0s
        reasons:
        - GPUMissing
        - NVLinkDown
        - FabricFailed
    - name: gpu-driver
      steps:
      - reboot: {}
      urgency: Urgent
      when:
      - for: 30m0s
        reasons:
        - DriverLibraryMismatch
        - NVMLFailed
        - FabricNotReady
        - InfiniBandDriverMissing
    - name: runtime
      steps:
      - restartUnits:
          units:
          - container-runtime
      - reboot: {}
      urgency: Urgent
      when:
      - for: 2m0s
        reasons:
        - RuntimeUnreachable
        - RuntimeNotReady
        - RuntimeFailing
    - finishJobs: true
      name: service-part
      steps:
      - quarantine: {}
      urgency: Urgent
      when:
      - for: 5m0s
        reasons:
        - FanFailed
        - PowerSupplyFailed
        - GPUOverheating
        - GPUPowerBrake
      - for: 5m0s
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
    - finishJobs: true
      name: gpu-row-remap
      steps:
      - reboot: {}
      urgency: Urgent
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
      urgency: Urgent
      when:
      - reasons:
        - ECCErrors
        - CorrectedECCStorm
        - XidResetAdvised
        - GPUNeedsPeersDrained
        - AMDGPUUncorrectableError
      - for: 10m0s
        reasons:
        - GPUCountLow
        - GPURejected
        - NVSwitchCountLow
        - NVLinkReduced
        - PCIeLinkNarrow
        - PCIeLinkSlow
      - for: 10m0s
        reasons:
        - InfiniBandPortLost
        - InfiniBandPortsMissing
        - InfiniBandPortSlow
        - RoCEGIDMissing
      - for: 15m0s
        reasons:
        - NVLinkDetectionFailed
        - FabricDegraded
    - name: service-host
      steps:
      - quarantine: {}
      urgency: Urgent
      when:
      - reasons:
        - HardwareError
        - MemoryErrorsUncorrected
      - for: 5m0s
        reasons:
        - SystemDiskFailed
    - name: service-disk
      steps:
      - quarantine: {}
      urgency: Urgent
      when:
      - for: 5m0s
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
        probation: 1h0m0s
      when:
      - for: 10m0s
        reasons:
        - GPUsNotAllocatable
      whenIdle: true
    - name: service-filesystem
      steps:
      - reboot: {}
      urgency: Urgent
      when:
      - for: 2m0s
        reasons:
        - DataFilesystemFailed
    - finishJobs: true
      name: service-kernel
      steps:
      - reboot: {}
      urgency: Urgent
      when:
      - reasons:
        - KernelOops
        - KernelUnreliable
      - for: 2m0s
        reasons:
        - SystemFilesystemFailed
  status:
    active: 0
    conditions:
    - lastTransitionTime: "2000-01-01T02:00:00Z"
      message: faults are repaired
      observedGeneration: 2
      reason: Automatic
      status: "True"
      type: Ready
    matching: 3
    nodes: 15
    observedGeneration: 2
    quarantined: 2
    rules:
    - active: 0
      matching: 1
      name: gpu-broken
      quarantined: 1
      waiting: 0
    - active: 0
      matching: 1
      name: gpu-reboot
      quarantined: 1
      waiting: 0
    - active: 0
      matching: 0
      name: gpu-driver
      quarantined: 0
      waiting: 0
    - active: 0
      matching: 0
      name: runtime
      quarantined: 0
      waiting: 0
    - active: 0
      matching: 0
      name: service-part
      quarantined: 0
      waiting: 0
    - active: 0
      matching: 2
      name: gpu-row-remap
      quarantined: 0
      waiting: 2
    - active: 0
      matching: 0
      name: service-reboot
      quarantined: 0
      waiting: 0
    - active: 0
      matching: 0
      name: service-host
      quarantined: 0
      waiting: 0
    - active: 0
      matching: 0
      name: service-disk
      quarantined: 0
      waiting: 0
    - active: 0
      matching: 0
      name: gpu-device-plugin
      quarantined: 0
      waiting: 0
    - active: 0
      matching: 0
      name: service-filesystem
      quarantined: 0
      waiting: 0
    - active: 0
      matching: 0
      name: service-kernel
      quarantined: 0
      waiting: 0
    waiting: 2
kind: List
