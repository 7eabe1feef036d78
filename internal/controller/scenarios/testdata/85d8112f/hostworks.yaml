apiVersion: v1
items:
- apiVersion: fettle.dev/v1alpha1
  kind: HostWork
  metadata:
    creationTimestamp: "2000-01-01T00:00:02Z"
    generation: 2
    name: harmed
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: harmed
      uid: f723358e-f008-483f-984c-d28d002073d5
    resourceVersion: "264"
    uid: f66d0943-06d3-424f-ac3a-f1635d00eed7
  spec:
    formatVersion: 1
    nodeUID: f723358e-f008-483f-984c-d28d002073d5
    work:
    - admission:
        batch: 1
        before:
        - host: {}
          status: "True"
          type: fettle.dev/Healthy
        - status: "True"
          type: fettle.dev/NetworkReady
        - status: "True"
          type: fettle.dev/StorageReady
        - status: "True"
          type: Ready
        compartment: __default__
        drained: true
        id: f2634c8e-fedf-430b-a5f5-af4405b1b2df
        notAfter: "2000-01-01T02:00:02Z"
        picked: "2000-01-01T00:00:02Z"
      generation: 1
      nodeWright: tuning
      packages:
      - config:
          configMap: tuning-tuning-1.0.0
          hash: 00c9a7e3b8303fd81b4d38d8969bd74cbcb301b2c0e0e9c7d8cd19392676c5bc
        desired: Applied
        name: tuning
        spec:
          image: example.com/tuning
          interrupt:
            services:
            - containerd
            type: service
          version: 1.0.0
      revision: 403199279be7de6efba122cf
      uid: 88b11250-963b-4496-90c6-0a5473d4e7f8
  status:
    bootID: harmed-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T00:00:02Z"
      message: work remains; see status.work
      reason: Progressing
      status: "True"
      type: Reconciling
    observedFormatVersion: 1
    observedGeneration: 2
    summary: verifying
    work:
    - admissionID: f2634c8e-fedf-430b-a5f5-af4405b1b2df
      failing:
      - check: gpu-pci
        reason: GPUCountLow
        status: degraded
      nodeWright: tuning
      packages:
      - image: example.com/tuning
        name: tuning
        since: null
        stage: post-interrupt
        state: complete
        version: 1.0.0
      revision: 403199279be7de6efba122cf
      since: "2000-01-01T00:04:02Z"
      status: complete
      uid: 88b11250-963b-4496-90c6-0a5473d4e7f8
- apiVersion: fettle.dev/v1alpha1
  kind: HostWork
  metadata:
    creationTimestamp: "2000-01-01T00:20:27Z"
    generation: 1
    name: working
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: working
      uid: 625e5863-db0c-43ba-98f9-6eb9b6163f84
    resourceVersion: "1004"
    uid: 80a0515f-c19e-4aa1-ad68-25abfcd2c261
  spec:
    formatVersion: 2
    nodeUID: 625e5863-db0c-43ba-98f9-6eb9b6163f84
    work:
    - admission:
        drained: true
        id: 21a3cfee-a66d-4949-9dad-afc6f2fa9112-1
        notAfter: "2000-01-01T02:50:27Z"
        picked: "2000-01-01T00:20:27Z"
      generation: 1
      maintenance:
        interrupt:
          type: reboot
        name: working
      nodeWright: fettle_maintenance
      revision: 21a3cfee-a66d-4949-9dad-afc6f2fa9112-1
      uid: 21a3cfee-a66d-4949-9dad-afc6f2fa9112-1
  status:
    bootID: working-boot-0
    conditions:
    - lastTransitionTime: "2000-01-01T00:20:27Z"
      message: work remains; see status.work
      reason: Progressing
      status: "True"
      type: Reconciling
    observedFormatVersion: 2
    observedGeneration: 1
    summary: in_progress
    work:
    - admissionID: 21a3cfee-a66d-4949-9dad-afc6f2fa9112-1
      interrupt:
        admissionID: 21a3cfee-a66d-4949-9dad-afc6f2fa9112-1
        bootIDBefore: working-boot-0
        phase: Asked
        state: in_progress
        type: reboot
      nodeWright: fettle_maintenance
      revision: 21a3cfee-a66d-4949-9dad-afc6f2fa9112-1
      since: "2000-01-01T00:20:27Z"
      status: in_progress
      uid: 21a3cfee-a66d-4949-9dad-afc6f2fa9112-1
kind: List
