apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: HostWork
  metadata:
    creationTimestamp: "2000-01-01T00:28:34Z"
    generation: 2
    name: finished
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: finished
      uid: 8bc02a86-b9f0-4329-b251-c4df87711f15
    resourceVersion: "1826"
    uid: 24d58024-dc03-4704-8c49-6a03dfe60b30
  spec:
    formatVersion: 1
    nodeUID: 8bc02a86-b9f0-4329-b251-c4df87711f15
  status:
    bootID: finished-boot-1
    observedFormatVersion: 1
    observedGeneration: 2
- apiVersion: fettle.dev/v1alpha1
  kind: HostWork
  metadata:
    creationTimestamp: "2000-01-01T00:29:06Z"
    generation: 3
    name: harmed
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: harmed
      uid: cee19dc5-d944-4d7f-91f2-1830d910a32c
    resourceVersion: "2007"
    uid: 3fd15847-d9e0-4cbb-9be8-e4eeb9e6abee
  spec:
    formatVersion: 1
    nodeUID: cee19dc5-d944-4d7f-91f2-1830d910a32c
    work:
    - admission:
        batch: 1
        before:
        - host: {}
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
        closed: "2000-01-01T00:31:06Z"
        compartment: __default__
        drained: true
        id: f98e1efa-f24f-4b70-8897-24f5ffe5a58a
        notAfter: "2000-01-01T02:29:06Z"
        outcome: Succeeded
        picked: "2000-01-01T00:29:06Z"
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
      uid: 8063e12c-d06c-4a78-99c3-bb6c0d6e10ab
  status:
    bootID: harmed-boot-1
    observedFormatVersion: 1
    observedGeneration: 3
    summary: complete
    work:
    - admissionID: f98e1efa-f24f-4b70-8897-24f5ffe5a58a
      interrupt:
        admissionID: f98e1efa-f24f-4b70-8897-24f5ffe5a58a
        bootIDBefore: harmed-boot-0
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
      since: "2000-01-01T00:31:06Z"
      status: complete
      uid: 8063e12c-d06c-4a78-99c3-bb6c0d6e10ab
- apiVersion: fettle.dev/v1alpha1
  kind: HostWork
  metadata:
    creationTimestamp: "2000-01-01T00:00:03Z"
    generation: 2
    name: lost-gpu
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: lost-gpu
      uid: d904ea09-1c2c-4640-a0fd-3abae96cdde7
    resourceVersion: "1023"
    uid: 7b3ffa6f-5110-4ea8-9a96-2362d00a72fb
  spec:
    formatVersion: 1
    nodeUID: d904ea09-1c2c-4640-a0fd-3abae96cdde7
  status:
    bootID: lost-gpu-boot-1
    observedFormatVersion: 1
    observedGeneration: 2
- apiVersion: fettle.dev/v1alpha1
  kind: HostWork
  metadata:
    creationTimestamp: "2000-01-01T00:31:06Z"
    generation: 1
    name: rolling
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: rolling
      uid: 3c36cce0-3f2d-4f71-acd1-8169b8bcc632
    resourceVersion: "1992"
    uid: bc02da58-253f-44e3-8808-54a8be1c76ef
  spec:
    formatVersion: 1
    nodeUID: 3c36cce0-3f2d-4f71-acd1-8169b8bcc632
    work:
    - admission:
        batch: 2
        before:
        - host: {}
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
        id: 01f74cd3-655f-41e6-8836-21994b8e91d9
        notAfter: "2000-01-01T02:31:06Z"
        picked: "2000-01-01T00:31:06Z"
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
      uid: 8063e12c-d06c-4a78-99c3-bb6c0d6e10ab
  status:
    bootID: rolling-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T00:31:06Z"
      message: work remains; see status.work
      reason: Progressing
      status: "True"
      type: Reconciling
    observedFormatVersion: 1
    observedGeneration: 1
    summary: in_progress
    work:
    - admissionID: 01f74cd3-655f-41e6-8836-21994b8e91d9
      needsDrain: true
      nodeWright: tuning
      revision: bb76801584c31210b5fcd256
      since: "2000-01-01T00:31:06Z"
      status: in_progress
      uid: 8063e12c-d06c-4a78-99c3-bb6c0d6e10ab
- apiVersion: fettle.dev/v1alpha1
  kind: HostWork
  metadata:
    creationTimestamp: "2000-01-01T00:34:18Z"
    generation: 1
    name: working
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: working
      uid: fec766ee-5549-4c84-8a1d-4ba2dc1de528
    resourceVersion: "2202"
    uid: b4a7be01-ac58-49ec-8473-bade0bd55027
  spec:
    formatVersion: 2
    nodeUID: fec766ee-5549-4c84-8a1d-4ba2dc1de528
    work:
    - admission:
        drained: true
        id: 2da21fad-a8cb-4a5f-8de4-0bf6dd0b2ae2-1
        notAfter: "2000-01-01T03:04:18Z"
        picked: "2000-01-01T00:34:18Z"
      generation: 1
      maintenance:
        interrupt:
          type: reboot
        name: working
      nodeWright: fettle_maintenance
      revision: 2da21fad-a8cb-4a5f-8de4-0bf6dd0b2ae2-1
      uid: 2da21fad-a8cb-4a5f-8de4-0bf6dd0b2ae2-1
  status:
    bootID: working-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T00:34:18Z"
      message: work remains; see status.work
      reason: Progressing
      status: "True"
      type: Reconciling
    observedFormatVersion: 2
    observedGeneration: 1
    summary: in_progress
    work:
    - admissionID: 2da21fad-a8cb-4a5f-8de4-0bf6dd0b2ae2-1
      interrupt:
        admissionID: 2da21fad-a8cb-4a5f-8de4-0bf6dd0b2ae2-1
        bootIDBefore: working-boot-0
        phase: Asked
        state: in_progress
        type: reboot
      nodeWright: fettle_maintenance
      revision: 2da21fad-a8cb-4a5f-8de4-0bf6dd0b2ae2-1
      since: "2000-01-01T00:34:18Z"
      status: in_progress
      uid: 2da21fad-a8cb-4a5f-8de4-0bf6dd0b2ae2-1
kind: List
