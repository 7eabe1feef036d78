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
      uid: c819724b-0be9-4edb-acc4-c5a148c3d2e4
    resourceVersion: "10636"
    uid: 12a62e2c-5a55-432e-9c25-df9832d06e40
  spec:
    formatVersion: 1
    nodeUID: c819724b-0be9-4edb-acc4-c5a148c3d2e4
  status:
    bootID: finished-boot-1
    observedFormatVersion: 1
    observedGeneration: 2
- apiVersion: fettle.dev/v1alpha1
  kind: HostWork
  metadata:
    creationTimestamp: "2000-01-01T02:06:02Z"
    generation: 2
    name: released
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: released
      uid: 0dc612d7-ba78-47bd-83d7-3cd019f349ce
    resourceVersion: "11088"
    uid: 2ad7a05f-9bd3-4333-a0e8-29a9a985ba81
  spec:
    formatVersion: 1
    nodeUID: 0dc612d7-ba78-47bd-83d7-3cd019f349ce
  status:
    bootID: released-boot-1
    observedFormatVersion: 1
    observedGeneration: 2
- apiVersion: fettle.dev/v1alpha1
  kind: HostWork
  metadata:
    creationTimestamp: "2000-01-01T02:33:15Z"
    generation: 3
    name: rolled
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: rolled
      uid: aa9d5175-b11b-4a43-9bc1-5c7c078902c2
    resourceVersion: "13794"
    uid: 364cdfd2-a3e5-47e3-80b4-6ae2085be350
  spec:
    formatVersion: 1
    nodeUID: aa9d5175-b11b-4a43-9bc1-5c7c078902c2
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
        closed: "2000-01-01T02:34:15Z"
        compartment: __default__
        drained: true
        id: fa344899-8519-4218-964b-cc547b8dd755
        notAfter: "2000-01-01T04:33:15Z"
        outcome: Succeeded
        picked: "2000-01-01T02:33:15Z"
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
      uid: b4cb4bc3-4a19-400a-8aa2-b510d71564af
  status:
    bootID: rolled-boot-1
    observedFormatVersion: 1
    observedGeneration: 3
    summary: complete
    work:
    - admissionID: fa344899-8519-4218-964b-cc547b8dd755
      interrupt:
        admissionID: fa344899-8519-4218-964b-cc547b8dd755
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
      since: "2000-01-01T02:34:15Z"
      status: complete
      uid: b4cb4bc3-4a19-400a-8aa2-b510d71564af
- apiVersion: fettle.dev/v1alpha1
  kind: HostWork
  metadata:
    creationTimestamp: "2000-01-01T02:33:15Z"
    generation: 1
    name: rolling
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: rolling
      uid: 7e1c96a5-4005-490c-bfda-b22b9241dd94
    resourceVersion: "13662"
    uid: 48e5cc5f-e44c-417c-bbda-8b71d8785a72
  spec:
    formatVersion: 1
    nodeUID: 7e1c96a5-4005-490c-bfda-b22b9241dd94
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
        id: ab731701-b1c1-4ad2-a263-eeddd88b570b
        notAfter: "2000-01-01T04:33:15Z"
        picked: "2000-01-01T02:33:15Z"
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
      uid: b4cb4bc3-4a19-400a-8aa2-b510d71564af
  status:
    bootID: rolling-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T02:33:15Z"
      message: work remains; see status.work
      reason: Progressing
      status: "True"
      type: Reconciling
    observedFormatVersion: 1
    observedGeneration: 1
    summary: in_progress
    work:
    - admissionID: ab731701-b1c1-4ad2-a263-eeddd88b570b
      needsDrain: true
      nodeWright: tuning
      revision: bb76801584c31210b5fcd256
      since: "2000-01-01T02:33:15Z"
      status: in_progress
      uid: b4cb4bc3-4a19-400a-8aa2-b510d71564af
- apiVersion: fettle.dev/v1alpha1
  kind: HostWork
  metadata:
    creationTimestamp: "2000-01-01T02:37:14Z"
    generation: 1
    name: working
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: working
      uid: 5f14b390-7db6-44f0-8d4e-89a3ebae8158
    resourceVersion: "14076"
    uid: fa653402-151a-46c8-98f2-35a339f7353f
  spec:
    formatVersion: 2
    nodeUID: 5f14b390-7db6-44f0-8d4e-89a3ebae8158
    work:
    - admission:
        drained: true
        id: 90d93a7b-5b87-455f-8d14-f773b0f05848-1
        notAfter: "2000-01-01T05:07:14Z"
        picked: "2000-01-01T02:37:14Z"
      generation: 1
      maintenance:
        interrupt:
          type: reboot
        name: working
      nodeWright: fettle_maintenance
      revision: 90d93a7b-5b87-455f-8d14-f773b0f05848-1
      uid: 90d93a7b-5b87-455f-8d14-f773b0f05848-1
  status:
    bootID: working-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T02:37:14Z"
      message: work remains; see status.work
      reason: Progressing
      status: "True"
      type: Reconciling
    observedFormatVersion: 2
    observedGeneration: 1
    summary: in_progress
    work:
    - admissionID: 90d93a7b-5b87-455f-8d14-f773b0f05848-1
      interrupt:
        admissionID: 90d93a7b-5b87-455f-8d14-f773b0f05848-1
        bootIDBefore: working-boot-0
        phase: Asked
        state: in_progress
        type: reboot
      nodeWright: fettle_maintenance
      revision: 90d93a7b-5b87-455f-8d14-f773b0f05848-1
      since: "2000-01-01T02:37:14Z"
      status: in_progress
      uid: 90d93a7b-5b87-455f-8d14-f773b0f05848-1
kind: List
