apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: HostWork
  metadata:
    creationTimestamp: "2000-01-01T03:26:00Z"
    generation: 3
    name: harmed-1
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: harmed-1
      uid: b33184e7-ee1c-407b-aecc-3f2f9349fe67
    resourceVersion: "422"
    uid: 702e4c59-a9db-41e5-9e51-79ad02bcbf3b
  spec:
    formatVersion: 1
    nodeUID: b33184e7-ee1c-407b-aecc-3f2f9349fe67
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
        closed: "2000-01-01T03:31:00Z"
        compartment: __default__
        drained: true
        id: 12b1121b-b409-417d-af72-283e5174059a
        notAfter: "2000-01-01T05:26:00Z"
        outcome: Succeeded
        picked: "2000-01-01T03:26:00Z"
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
      uid: 397999b0-225e-4fcd-a8c4-dae472e40ea1
  status:
    bootID: harmed-1-boot-1
    observedFormatVersion: 1
    observedGeneration: 3
    summary: complete
    work:
    - admissionID: 12b1121b-b409-417d-af72-283e5174059a
      interrupt:
        admissionID: 12b1121b-b409-417d-af72-283e5174059a
        bootIDBefore: harmed-1-boot-0
        phase: Done
        state: complete
        type: reboot
      nodeWright: driver
      packages:
      - image: example.com/driver
        name: driver
        since: null
        stage: post-interrupt
        state: complete
        version: 2.0.0
      revision: ea58f4e5d5a1df2b0c517a5b
      since: "2000-01-01T03:31:00Z"
      status: complete
      uid: 397999b0-225e-4fcd-a8c4-dae472e40ea1
- apiVersion: fettle.dev/v1alpha1
  kind: HostWork
  metadata:
    creationTimestamp: "2000-01-01T03:31:01Z"
    generation: 3
    name: harmed-2
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: harmed-2
      uid: e9bc6581-e077-428e-9b4e-07d732f8b5b9
    resourceVersion: "467"
    uid: f0112158-737e-45a4-b579-50016d6d033e
  spec:
    formatVersion: 1
    nodeUID: e9bc6581-e077-428e-9b4e-07d732f8b5b9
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
        closed: "2000-01-01T03:36:01Z"
        compartment: __default__
        drained: true
        id: 5a3dbf8d-d160-46d7-91f1-dfedec258c6b
        notAfter: "2000-01-01T05:31:01Z"
        outcome: Succeeded
        picked: "2000-01-01T03:31:01Z"
      generation: 1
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
      revision: ea58f4e5d5a1df2b0c517a5b
      uid: 397999b0-225e-4fcd-a8c4-dae472e40ea1
  status:
    bootID: harmed-2-boot-1
    observedFormatVersion: 1
    observedGeneration: 3
    summary: complete
    work:
    - admissionID: 5a3dbf8d-d160-46d7-91f1-dfedec258c6b
      interrupt:
        admissionID: 5a3dbf8d-d160-46d7-91f1-dfedec258c6b
        bootIDBefore: harmed-2-boot-0
        phase: Done
        state: complete
        type: reboot
      nodeWright: driver
      packages:
      - image: example.com/driver
        name: driver
        since: null
        stage: post-interrupt
        state: complete
        version: 2.0.0
      revision: ea58f4e5d5a1df2b0c517a5b
      since: "2000-01-01T03:36:01Z"
      status: complete
      uid: 397999b0-225e-4fcd-a8c4-dae472e40ea1
- apiVersion: fettle.dev/v1alpha1
  kind: HostWork
  metadata:
    creationTimestamp: "2000-01-01T03:36:01Z"
    generation: 3
    name: harmed-3
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: harmed-3
      uid: 8cfc28fb-b96f-456b-9738-d8d44ba42323
    resourceVersion: "509"
    uid: c9afe4f6-58e6-4f2e-88ec-22a65478f376
  spec:
    formatVersion: 1
    nodeUID: 8cfc28fb-b96f-456b-9738-d8d44ba42323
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
        closed: "2000-01-01T03:41:01Z"
        compartment: __default__
        drained: true
        id: 66c52cb5-8ee7-4a2d-bc17-ded129561ba6
        notAfter: "2000-01-01T05:36:01Z"
        outcome: Succeeded
        picked: "2000-01-01T03:36:01Z"
      generation: 1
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
      revision: ea58f4e5d5a1df2b0c517a5b
      uid: 397999b0-225e-4fcd-a8c4-dae472e40ea1
  status:
    bootID: harmed-3-boot-1
    observedFormatVersion: 1
    observedGeneration: 3
    summary: complete
    work:
    - admissionID: 66c52cb5-8ee7-4a2d-bc17-ded129561ba6
      interrupt:
        admissionID: 66c52cb5-8ee7-4a2d-bc17-ded129561ba6
        bootIDBefore: harmed-3-boot-0
        phase: Done
        state: complete
        type: reboot
      nodeWright: driver
      packages:
      - image: example.com/driver
        name: driver
        since: null
        stage: post-interrupt
        state: complete
        version: 2.0.0
      revision: ea58f4e5d5a1df2b0c517a5b
      since: "2000-01-01T03:41:01Z"
      status: complete
      uid: 397999b0-225e-4fcd-a8c4-dae472e40ea1
- apiVersion: fettle.dev/v1alpha1
  kind: HostWork
  metadata:
    creationTimestamp: "2000-01-01T03:41:02Z"
    generation: 2
    name: untouched-1
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: untouched-1
      uid: 2719df5b-8d04-42a2-b905-ca0b38800459
    resourceVersion: "548"
    uid: f0335b61-791a-483b-a6e9-7b2cf23f0056
  spec:
    formatVersion: 1
    nodeUID: 2719df5b-8d04-42a2-b905-ca0b38800459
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
        id: 82ef054d-a337-4b1f-ac77-de8532fd5a6f
        notAfter: "2000-01-01T05:41:02Z"
        outcome: Withdrawn
        picked: "2000-01-01T03:41:02Z"
      generation: 1
      nodeOrder: 3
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
      uid: 397999b0-225e-4fcd-a8c4-dae472e40ea1
  status:
    bootID: untouched-1-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T03:41:02Z"
      message: work remains; see status.work
      reason: Progressing
      status: "True"
      type: Reconciling
    observedFormatVersion: 1
    observedGeneration: 2
    summary: waiting
    work:
    - admissionID: 82ef054d-a337-4b1f-ac77-de8532fd5a6f
      ended: true
      nodeWright: driver
      reason: NotAdmitted
      revision: ea58f4e5d5a1df2b0c517a5b
      since: "2000-01-01T03:46:00Z"
      status: waiting
      uid: 397999b0-225e-4fcd-a8c4-dae472e40ea1
kind: List
