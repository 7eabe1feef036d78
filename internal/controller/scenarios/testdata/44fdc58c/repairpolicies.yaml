apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: RepairPolicy
  metadata:
    annotations:
      fettle.dev/halt-record: '{"policy":"default","uid":"16cca648-c44b-41f0-8325-9378bb84fe7d"}'
    creationTimestamp: "2000-01-01T02:00:00Z"
    generation: 3
    labels:
      app.kubernetes.io/name: controller
      app.kubernetes.io/part-of: fettle
    name: default
    resourceVersion: "12976"
    uid: 16cca648-c44b-41f0-8325-9378bb84fe7d
  spec:
    mode: Automatic
    nodeSelector:
      matchLabels:
        kubernetes.io/os: linux
    quarantine:
      autoRelease: true
      drain: true
    rules:
    - name: report
      steps:
      - provider:
          faultAnnotation: cloud.google.com/fault-description
          label: cloud.google.com/fault-behavior
          value: XID
      urgency: Urgent
      when:
      - reasons:
        - RowRemapFailed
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
    urgencyByClass: true
  status:
    active: 0
    conditions:
    - lastTransitionTime: "2000-01-01T02:00:00Z"
      message: faults are repaired
      observedGeneration: 3
      reason: Automatic
      status: "True"
      type: Ready
    - lastTransitionTime: "2000-01-01T02:22:14Z"
      message: 'FanFailed is a storm: it closes at most 3 of 14 nodes, and only those
        without jobs are repaired; if a check is wrong, run: kubectl fettle silence
        --all FanFailed --for 7d --comment ''false alarm'''
      observedGeneration: 3
      reason: TooManyMatches
      status: "True"
      type: Storm
    matching: 3
    nodes: 14
    observedGeneration: 3
    quarantined: 4
    rules:
    - active: 0
      matching: 1
      name: report
      quarantined: 0
      waiting: 1
    - active: 0
      matching: 0
      name: gpu-broken
      quarantined: 1
      waiting: 0
    - active: 0
      matching: 0
      name: gpu-reboot
      quarantined: 0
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
      matching: 1
      name: service-part
      quarantined: 3
      storm: true
      waiting: 0
    - active: 0
      matching: 1
      name: gpu-row-remap
      quarantined: 0
      waiting: 1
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
    storms:
    - check: bmc
      gpuPool: true
      limit: 3
      nodes: 4
      reason: FanFailed
      since: "2000-01-01T02:22:14Z"
    waiting: 2
kind: List
