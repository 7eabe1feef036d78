apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: HostWork
  metadata:
    creationTimestamp: "2000-01-01T02:03:00Z"
    generation: 2
    name: finished
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: finished
      uid: b4997158-bfac-4f95-bfe1-704bf594b538
    resourceVersion: "254"
    uid: f4813995-c56e-4fd5-b600-5b299ddafaf9
  spec:
    formatVersion: 2
    nodeUID: b4997158-bfac-4f95-bfe1-704bf594b538
  status:
    bootID: finished-boot-1
    observedFormatVersion: 2
    observedGeneration: 2
- apiVersion: fettle.dev/v1alpha1
  kind: HostWork
  metadata:
    creationTimestamp: "2000-01-01T02:37:20Z"
    generation: 3
    name: harmed-1
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: harmed-1
      uid: 5c665988-210c-48a0-93fe-44a7610af167
    resourceVersion: "510"
    uid: 6d45c06e-4fd5-49da-a69c-fffa6c8ab460
  spec:
    formatVersion: 2
    nodeUID: 5c665988-210c-48a0-93fe-44a7610af167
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
        id: fcc34377-a63c-471f-84cb-acfd77964342
        notAfter: "2000-01-01T04:37:20Z"
        picked: "2000-01-01T02:37:20Z"
      generation: 2
      nodeWright: driver
      packages:
      - desired: Applied
        name: driver
        spec:
          image: example.com/driver
          interrupt:
            type: reboot
          version: 2.0.0
      - desired: Applied
        name: tools
        spec:
          image: example.com/tools
          version: 1.0.0
      revision: 3614ceeb249adae231d85493
      uid: a6bf7073-bf47-4ee8-b1d6-d8716a57a94c
  status:
    bootID: harmed-1-boot-1
    conditions:
    - lastTransitionTime: "2000-01-01T02:38:20Z"
      message: 'driver: driver 2.0.0 failed at post-interrupt: simulated failure'
      reason: Erroring
      status: "True"
      type: Stalled
    observedFormatVersion: 2
    observedGeneration: 3
    summary: erroring
    work:
    - admissionID: fcc34377-a63c-471f-84cb-acfd77964342
      interrupt:
        admissionID: fcc34377-a63c-471f-84cb-acfd77964342
        bootIDBefore: harmed-1-boot-0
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
      - image: example.com/tools
        name: tools
        since: null
        stage: config
        state: complete
        version: 1.0.0
      reason: PackageFailed
      revision: 3614ceeb249adae231d85493
      since: "2000-01-01T02:52:20Z"
      status: erroring
      uid: a6bf7073-bf47-4ee8-b1d6-d8716a57a94c
- apiVersion: fettle.dev/v1alpha1
  kind: HostWork
  metadata:
    creationTimestamp: "2000-01-01T02:37:20Z"
    generation: 3
    name: harmed-2
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: harmed-2
      uid: d8a38569-56b5-4caf-9050-4a2c3709cf86
    resourceVersion: "511"
    uid: d6aaa167-9c02-417d-94fa-894b1f7eb3d2
  spec:
    formatVersion: 2
    nodeUID: d8a38569-56b5-4caf-9050-4a2c3709cf86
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
        id: 1f00908c-c69f-48df-a4d6-c345995573da
        notAfter: "2000-01-01T04:37:20Z"
        picked: "2000-01-01T02:37:20Z"
      generation: 2
      nodeOrder: 1
      nodeWright: driver
      packages:
      - desired: Applied
        name: driver
        spec:
          image: example.com/driver
          interrupt:
            type: reboot
          version: 2.0.0
      - desired: Applied
        name: tools
        spec:
          image: example.com/tools
          version: 1.0.0
      revision: 3614ceeb249adae231d85493
      uid: a6bf7073-bf47-4ee8-b1d6-d8716a57a94c
  status:
    bootID: harmed-2-boot-1
    conditions:
    - lastTransitionTime: "2000-01-01T02:38:20Z"
      message: 'driver: driver 2.0.0 failed at post-interrupt: simulated failure'
      reason: Erroring
      status: "True"
      type: Stalled
    observedFormatVersion: 2
    observedGeneration: 3
    summary: erroring
    work:
    - admissionID: 1f00908c-c69f-48df-a4d6-c345995573da
      interrupt:
        admissionID: 1f00908c-c69f-48df-a4d6-c345995573da
        bootIDBefore: harmed-2-boot-0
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
      - image: example.com/tools
        name: tools
        since: null
        stage: config
        state: complete
        version: 1.0.0
      reason: PackageFailed
      revision: 3614ceeb249adae231d85493
      since: "2000-01-01T02:52:20Z"
      status: erroring
      uid: a6bf7073-bf47-4ee8-b1d6-d8716a57a94c
- apiVersion: fettle.dev/v1alpha1
  kind: HostWork
  metadata:
    creationTimestamp: "2000-01-01T02:37:20Z"
    generation: 3
    name: harmed-3
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: harmed-3
      uid: 5db79425-0e5d-4481-9441-6c7eeff58651
    resourceVersion: "512"
    uid: 04eca6dc-0d47-424a-ba05-881955068b04
  spec:
    formatVersion: 2
    nodeUID: 5db79425-0e5d-4481-9441-6c7eeff58651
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
        id: f654d103-2158-445f-80bf-0a72dacabd0e
        notAfter: "2000-01-01T04:37:20Z"
        picked: "2000-01-01T02:37:20Z"
      generation: 2
      nodeOrder: 2
      nodeWright: driver
      packages:
      - desired: Applied
        name: driver
        spec:
          image: example.com/driver
          interrupt:
            type: reboot
          version: 2.0.0
      - desired: Applied
        name: tools
        spec:
          image: example.com/tools
          version: 1.0.0
      revision: 3614ceeb249adae231d85493
      uid: a6bf7073-bf47-4ee8-b1d6-d8716a57a94c
  status:
    bootID: harmed-3-boot-1
    conditions:
    - lastTransitionTime: "2000-01-01T02:38:20Z"
      message: 'driver: driver 2.0.0 failed at post-interrupt: simulated failure'
      reason: Erroring
      status: "True"
      type: Stalled
    observedFormatVersion: 2
    observedGeneration: 3
    summary: erroring
    work:
    - admissionID: f654d103-2158-445f-80bf-0a72dacabd0e
      interrupt:
        admissionID: f654d103-2158-445f-80bf-0a72dacabd0e
        bootIDBefore: harmed-3-boot-0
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
      - image: example.com/tools
        name: tools
        since: null
        stage: config
        state: complete
        version: 1.0.0
      reason: PackageFailed
      revision: 3614ceeb249adae231d85493
      since: "2000-01-01T02:52:20Z"
      status: erroring
      uid: a6bf7073-bf47-4ee8-b1d6-d8716a57a94c
- apiVersion: fettle.dev/v1alpha1
  kind: HostWork
  metadata:
    creationTimestamp: "2000-01-01T03:18:20Z"
    generation: 3
    name: rolled
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: rolled
      uid: 69951985-7eba-46f6-bc32-83402924c391
    resourceVersion: "641"
    uid: f610edba-4beb-4c2a-8553-b6db15614a19
  spec:
    formatVersion: 2
    nodeUID: 69951985-7eba-46f6-bc32-83402924c391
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
        closed: "2000-01-01T03:19:20Z"
        compartment: __default__
        drained: true
        id: 6121be0e-d185-4ac5-971e-72d5ad7f8741
        notAfter: "2000-01-01T05:18:20Z"
        outcome: Succeeded
        picked: "2000-01-01T03:18:20Z"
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
      uid: 42f22830-591f-4c9a-a7dc-014c0dcc52fb
  status:
    bootID: rolled-boot-1
    observedFormatVersion: 2
    observedGeneration: 3
    summary: complete
    work:
    - admissionID: 6121be0e-d185-4ac5-971e-72d5ad7f8741
      interrupt:
        admissionID: 6121be0e-d185-4ac5-971e-72d5ad7f8741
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
      since: "2000-01-01T03:19:20Z"
      status: complete
      uid: 42f22830-591f-4c9a-a7dc-014c0dcc52fb
- apiVersion: fettle.dev/v1alpha1
  kind: HostWork
  metadata:
    creationTimestamp: "2000-01-01T03:19:20Z"
    generation: 1
    name: rolling
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: rolling
      uid: a2c95b99-f637-4660-82c2-54f54fe141be
    resourceVersion: "630"
    uid: 2d2df562-b213-4393-8d86-ab6de5786101
  spec:
    formatVersion: 2
    nodeUID: a2c95b99-f637-4660-82c2-54f54fe141be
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
        id: 26386f5e-efff-46f1-a8f2-b9ad2541348b
        notAfter: "2000-01-01T05:19:20Z"
        picked: "2000-01-01T03:19:20Z"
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
      uid: 42f22830-591f-4c9a-a7dc-014c0dcc52fb
  status:
    bootID: rolling-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T03:19:20Z"
      message: work remains; see status.work
      reason: Progressing
      status: "True"
      type: Reconciling
    observedFormatVersion: 2
    observedGeneration: 1
    summary: in_progress
    work:
    - admissionID: 26386f5e-efff-46f1-a8f2-b9ad2541348b
      needsDrain: true
      nodeWright: tuning
      revision: bb76801584c31210b5fcd256
      since: "2000-01-01T03:19:20Z"
      status: in_progress
      uid: 42f22830-591f-4c9a-a7dc-014c0dcc52fb
kind: List
