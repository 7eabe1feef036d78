apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: HostWork
  metadata:
    creationTimestamp: "2000-01-01T02:05:00Z"
    generation: 2
    name: finished
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: finished
      uid: 4b4a13d8-1350-46bb-ad26-4f84b276a968
    resourceVersion: "232"
    uid: 190f1979-b1b2-47c9-b7b6-0e99918eda42
  spec:
    formatVersion: 1
    nodeUID: 4b4a13d8-1350-46bb-ad26-4f84b276a968
  status:
    bootID: finished-boot-1
    observedFormatVersion: 1
    observedGeneration: 2
- apiVersion: fettle.dev/v1alpha1
  kind: HostWork
  metadata:
    creationTimestamp: "2000-01-01T03:14:00Z"
    generation: 2
    name: harmed
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: harmed
      uid: 46e45c9b-7f2b-4c9a-8fa7-9d599bbd25e6
    resourceVersion: "587"
    uid: 26cf7623-e717-4506-8cdc-8b9c094ef7d3
  spec:
    formatVersion: 1
    nodeUID: 46e45c9b-7f2b-4c9a-8fa7-9d599bbd25e6
    work:
    - admission:
        batch: 1
        before:
        - host:
            offeredGPUs: true
          status: "True"
          type: fettle.dev/GPUHardwareHealthy
        - status: "True"
          type: fettle.dev/GPUReady
        - status: "True"
          type: fettle.dev/Healthy
        - status: "True"
          type: fettle.dev/KernelReady
        - status: "True"
          type: fettle.dev/NetworkReady
        - status: "True"
          type: fettle.dev/StorageReady
        - status: "True"
          type: Ready
        compartment: __default__
        drained: true
        id: 754b530b-c58b-4d2e-ba68-5f60c0bcade4
        notAfter: "2000-01-01T05:14:00Z"
        picked: "2000-01-01T03:14:00Z"
      generation: 1
      nodeWright: driver
      packages:
      - desired: Applied
        name: driver
        spec:
          image: example.com/driver
          interrupt:
            type: reboot
          version: 2.0.0
      revision: ea58f4e5d5a1df2b0c517a5b
      uid: e5c879c4-2b8b-4c08-97f6-d17c848070a1
  status:
    bootID: harmed-boot-1
    conditions:
    - lastTransitionTime: "2000-01-01T03:15:00Z"
      message: 'driver: driver 2.0.0 failed at post-interrupt: simulated failure'
      reason: Erroring
      status: "True"
      type: Stalled
    observedFormatVersion: 1
    observedGeneration: 2
    summary: erroring
    work:
    - admissionID: 754b530b-c58b-4d2e-ba68-5f60c0bcade4
      interrupt:
        admissionID: 754b530b-c58b-4d2e-ba68-5f60c0bcade4
        bootIDBefore: harmed-boot-0
        phase: Done
        state: complete
        type: reboot
      message: 'driver 2.0.0 failed at post-interrupt: simulated failure'
      nodeWright: driver
      packages:
      - image: example.com/driver
        message: simulated failure
        name: driver
        reason: StepFailed
        restarts: 1
        since: null
        stage: post-interrupt
        state: erroring
        version: 2.0.0
      reason: PackageFailed
      revision: ea58f4e5d5a1df2b0c517a5b
      since: "2000-01-01T03:15:00Z"
      status: erroring
      uid: e5c879c4-2b8b-4c08-97f6-d17c848070a1
- apiVersion: fettle.dev/v1alpha1
  kind: HostWork
  metadata:
    creationTimestamp: "2000-01-01T03:26:00Z"
    generation: 1
    name: rebooting
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: rebooting
      uid: e8b7927a-0eb8-4b6d-a309-80c3bcbf1780
    resourceVersion: "698"
    uid: 19a55867-5678-48aa-9c42-48114c52538f
  spec:
    formatVersion: 2
    nodeUID: e8b7927a-0eb8-4b6d-a309-80c3bcbf1780
    work:
    - admission:
        drained: true
        id: bac00a53-31ec-4728-a837-b4e258513852-1
        notAfter: "2000-01-01T05:56:00Z"
        picked: "2000-01-01T03:26:00Z"
      generation: 1
      maintenance:
        interrupt:
          type: reboot
        name: rebooting-533e2fc3
      nodeWright: fettle_maintenance
      revision: bac00a53-31ec-4728-a837-b4e258513852-1
      uid: bac00a53-31ec-4728-a837-b4e258513852-1
  status:
    bootID: rebooting-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T03:26:00Z"
      message: work remains; see status.work
      reason: Progressing
      status: "True"
      type: Reconciling
    observedFormatVersion: 2
    observedGeneration: 1
    summary: in_progress
    work:
    - admissionID: bac00a53-31ec-4728-a837-b4e258513852-1
      interrupt:
        admissionID: bac00a53-31ec-4728-a837-b4e258513852-1
        bootIDBefore: rebooting-boot-0
        phase: Asked
        state: in_progress
        type: reboot
      nodeWright: fettle_maintenance
      revision: bac00a53-31ec-4728-a837-b4e258513852-1
      since: "2000-01-01T03:26:00Z"
      status: in_progress
      uid: bac00a53-31ec-4728-a837-b4e258513852-1
- apiVersion: fettle.dev/v1alpha1
  kind: HostWork
  metadata:
    creationTimestamp: "2000-01-01T02:36:00Z"
    generation: 2
    name: released
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: released
      uid: 751fc4ee-9e3b-410c-82d6-86572f540dc3
    resourceVersion: "397"
    uid: b3715c9f-5322-48b2-a9a6-d39af1d850a0
  spec:
    formatVersion: 1
    nodeUID: 751fc4ee-9e3b-410c-82d6-86572f540dc3
  status:
    bootID: released-boot-1
    observedFormatVersion: 1
    observedGeneration: 2
- apiVersion: fettle.dev/v1alpha1
  kind: HostWork
  metadata:
    creationTimestamp: "2000-01-01T03:20:00Z"
    generation: 3
    name: rolled
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: rolled
      uid: 92e4eea6-22a9-40d0-879d-7d3ef36bf26a
    resourceVersion: "665"
    uid: 65574773-bb51-4c30-b1a1-64ce3275a3e6
  spec:
    formatVersion: 1
    nodeUID: 92e4eea6-22a9-40d0-879d-7d3ef36bf26a
    work:
    - admission:
        batch: 1
        before:
        - host:
            offeredGPUs: true
          status: "True"
          type: fettle.dev/GPUHardwareHealthy
        - status: "True"
          type: fettle.dev/GPUReady
        - status: "True"
          type: fettle.dev/Healthy
        - status: "True"
          type: fettle.dev/KernelReady
        - status: "True"
          type: fettle.dev/NetworkReady
        - status: "True"
          type: fettle.dev/StorageReady
        - status: "True"
          type: Ready
        closed: "2000-01-01T03:21:00Z"
        compartment: __default__
        drained: true
        id: 293cd411-d227-4e5f-a0e9-b8b6c26ec5cd
        notAfter: "2000-01-01T05:20:00Z"
        outcome: Succeeded
        picked: "2000-01-01T03:20:00Z"
      generation: 1
      nodeWright: tuning
      packages:
      - config:
          configMap: tuning-tuning-1.0.0
          hash: d4b1ed5342b65e2b9af63baafff6f03afde5b284da2337917b93824be39b4c51
        desired: Applied
        name: tuning
        spec:
          image: example.com/tuning
          interrupt:
            type: reboot
          version: 1.0.0
      revision: bb76801584c31210b5fcd256
      uid: 16918128-e48e-4aca-925a-d753bc1f9cbc
  status:
    bootID: rolled-boot-1
    observedFormatVersion: 1
    observedGeneration: 3
    summary: complete
    work:
    - admissionID: 293cd411-d227-4e5f-a0e9-b8b6c26ec5cd
      interrupt:
        admissionID: 293cd411-d227-4e5f-a0e9-b8b6c26ec5cd
        bootIDBefore: rolled-boot-0
        phase: Done
        state: complete
        type: reboot
      nodeWright: tuning
      packages:
      - image: example.com/tuning
        name: tuning
        since: null
        stage: post-interrupt
        state: complete
        version: 1.0.0
      revision: bb76801584c31210b5fcd256
      since: "2000-01-01T03:21:00Z"
      status: complete
      uid: 16918128-e48e-4aca-925a-d753bc1f9cbc
- apiVersion: fettle.dev/v1alpha1
  kind: HostWork
  metadata:
    creationTimestamp: "2000-01-01T03:21:00Z"
    generation: 1
    name: rolling
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: rolling
      uid: 1a4fcba0-2188-4431-b5e9-ee95f8f81843
    resourceVersion: "655"
    uid: 7d94be7b-31bd-49c1-8c31-cfbac6d368ff
  spec:
    formatVersion: 1
    nodeUID: 1a4fcba0-2188-4431-b5e9-ee95f8f81843
    work:
    - admission:
        batch: 2
        before:
        - host:
            offeredGPUs: true
          status: "True"
          type: fettle.dev/GPUHardwareHealthy
        - status: "True"
          type: fettle.dev/GPUReady
        - status: "True"
          type: fettle.dev/Healthy
        - status: "True"
          type: fettle.dev/KernelReady
        - status: "True"
          type: fettle.dev/NetworkReady
        - status: "True"
          type: fettle.dev/StorageReady
        - status: "True"
          type: Ready
        compartment: __default__
        id: ef7cbd49-b2d2-49b4-8e8d-03d9a37e1e8c
        notAfter: "2000-01-01T05:21:00Z"
        picked: "2000-01-01T03:21:00Z"
      generation: 1
      nodeOrder: 1
      nodeWright: tuning
      packages:
      - config:
          configMap: tuning-tuning-1.0.0
          hash: d4b1ed5342b65e2b9af63baafff6f03afde5b284da2337917b93824be39b4c51
        desired: Applied
        name: tuning
        spec:
          image: example.com/tuning
          interrupt:
            type: reboot
          version: 1.0.0
      revision: bb76801584c31210b5fcd256
      uid: 16918128-e48e-4aca-925a-d753bc1f9cbc
  status:
    bootID: rolling-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T03:21:00Z"
      message: work remains; see status.work
      reason: Progressing
      status: "True"
      type: Reconciling
    observedFormatVersion: 1
    observedGeneration: 1
    summary: in_progress
    work:
    - admissionID: ef7cbd49-b2d2-49b4-8e8d-03d9a37e1e8c
      needsDrain: true
      nodeWright: tuning
      revision: bb76801584c31210b5fcd256
      since: "2000-01-01T03:21:00Z"
      status: in_progress
      uid: 16918128-e48e-4aca-925a-d753bc1f9cbc
kind: List
