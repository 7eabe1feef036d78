apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: RepairPolicy
  metadata:
    annotations:
      fettle.dev/halt-record: '{"policy":"default","uid":"3386cfe8-d074-4b78-91b0-397e39caec56"}'
    creationTimestamp: "2000-01-01T00:00:00Z"
    generation: 2
    labels:
      app.kubernetes.io/name: controller
      app.kubernetes.io/part-of: fettle
    name: default
    resourceVersion: "1400"
    uid: 3386cfe8-d074-4b78-91b0-397e39caec56
  spec:
    limits:
      maxQuarantined: 5
    mode: Automatic
    nodeSelector: {}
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
    - name: service-host
      steps:
      - quarantine: {}
      urgency: Urgent
      when:
      - reasons:
        - HardwareError
        - MemoryErrorsUncorrected
  status:
    active: 0
    conditions:
    - lastTransitionTime: "2000-01-01T00:00:00Z"
      message: faults are repaired
      observedGeneration: 2
      reason: Automatic
      status: "True"
      type: Ready
    matching: 0
    nodes: 8
    observedGeneration: 2
    quarantined: 3
    rules:
    - active: 0
      matching: 0
      name: gpu-broken
      quarantined: 1
      waiting: 0
    - active: 0
      matching: 0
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
      quarantined: 1
      waiting: 0
    - active: 0
      matching: 0
      name: gpu-row-remap
      quarantined: 0
      waiting: 0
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
    waiting: 0
kind: List
