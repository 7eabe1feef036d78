---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
    controller-gen.kubebuilder.io/version: v0.23.0
  name: hosts.fettle.dev
spec:
  group: fettle.dev
  names:
    categories:
    - fettle
    kind: Host
    listKind: HostList
    plural: hosts
    singular: host
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - description: whether the agent is alive
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Agent
      type: string
    - jsonPath: .status.health.status
      name: Health
      type: string
    - jsonPath: .status.health.reason
      name: Reason
      type: string
    - jsonPath: .status.health.since
      name: Since
      type: date
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          Host shows the health of one node, as reported by its agent. The controller creates it with the name of the Node, which owns
          it.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents.
              Servers may infer this from the endpoint the client submits requests to.
              Cannot be updated.
              In CamelCase.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          spec:
            description: HostSpec binds a Host to one Node object. Only the controller
              writes it.
            properties:
              labelsVersion:
                description: |-
                  labelsVersion is the resourceVersion of the Node at which its labels last differed from status.overlayLabels. When it changes,
                  the agent reads the Node again.
                type: string
              nodeUID:
                description: nodeUID is the UID of the Node. An agent whose Node has
                  another UID does not write to this Host.
                type: string
                x-kubernetes-validations:
                - message: nodeUID must not be empty
                  rule: size(self) > 0
                - message: nodeUID is immutable; a recreated Node gets a new Host
                  rule: self == oldSelf
              silences:
                description: silences has the faults that the active Silences select
                  on this node.
                items:
                  description: SilencedFault selects faults of a host, for a limited
                    time.
                  properties:
                    check:
                      description: check limits the silence to one check, for a reason
                        that several checks report.
                      maxLength: 253
                      type: string
                    expires:
                      description: expires is when the fault counts again. An example
                        is "2036-12-23T00:00:00Z".
                      format: date-time
                      maxItems: 0
                      minItems: 1
                      pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                      type: string
                    part:
                      description: |-
                        part limits the silence to one part, such as FAN3, mlx5_2/1 or 0000:1b:00.0. Its case does not matter. A PCI address can be as
                        lspci, nvidia-smi or the kernel prints it. With the serial number of a GPU, an RDMA card or a disk, the silence follows that part.
                      maxLength: 256
                      minLength: 1
                      type: string
                    reason:
                      description: |-
                        reason is the reason of the fault, such as FanFailed, or one of its codes, such as Xid119. A reason covers all of its codes.
                        FanFailed and PowerSupplyFailed also cover a failed part that is redundant. FanRedundancyLost and PowerRedundancyLost cover one
                        only together with part.
                      maxLength: 63
                      pattern: ^[A-Z][A-Za-z0-9]*$
                      type: string
                  required:
                  - expires
                  - reason
                  type: object
                type: array
                x-kubernetes-list-type: atomic
            required:
            - nodeUID
            type: object
          status:
            default:
              conditions:
              - lastTransitionTime: "1970-01-01T00:00:00Z"
                message: no agent has reported from this node
                reason: HostNeverReported
                status: "False"
                type: Ready
            description: HostStatus is written by the node's agent. While the agent
              is silent, the controller sets Ready and health.status to Unknown.
            properties:
              agent:
                description: agent identifies the running agent process.
                properties:
                  bootID:
                    description: bootID is the host's /proc/sys/kernel/random/boot_id
                      when the agent started.
                    type: string
                  id:
                    description: id is the holder identity of the agent's Lease. It
                      changes with every restart.
                    type: string
                  mode:
                    description: mode is how the agent runs.
                    enum:
                    - DaemonSet
                    - Service
                    type: string
                  planFormat:
                    description: planFormat is the newest formatVersion of a HostWork
                      that the agent can run. If it is absent, that is 1.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  publicKey:
                    description: |-
                      publicKey is the key with which the controller encrypts values for this agent: "hpke-x25519:" followed by 32 bytes in base64.
                      It lasts as long as the agent's state directory. If it is absent, the agent accepts no sealed values.
                    maxLength: 128
                    pattern: ^[a-z0-9-]+:[A-Za-z0-9+/]+=*$
                    type: string
                  startedAt:
                    description: startedAt is when the agent started, by the host's
                      clock.
                    format: date-time
                    maxItems: 0
                    minItems: 1
                    pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                    type: string
                  version:
                    description: version is the version of the agent binary.
                    type: string
                required:
                - bootID
                - id
                - mode
                - startedAt
                - version
                type: object
              conditionTypes:
                description: |-
                  conditionTypes are the sorted condition types that the agent publishes on its Node. While the agent is silent, the controller
                  sets exactly these to Unknown. Each must have a prefix, so that none of Kubernetes' own types is affected.
                items:
                  maxLength: 316
                  pattern: ^[^/]+/[^/]+$
                  type: string
                maxItems: 64
                type: array
                x-kubernetes-list-type: set
              conditions:
                description: conditions has one type, Ready, which shows whether the
                  agent runs and can reach the runtime that it uses.
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: |-
                        lastTransitionTime is the last time the condition transitioned from one status to another.
                        This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      maxItems: 0
                      minItems: 1
                      pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                      type: string
                    message:
                      description: |-
                        message is a human readable message indicating details about the transition.
                        This may be an empty string.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: |-
                        observedGeneration represents the .metadata.generation that the condition was set based upon.
                        For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date
                        with respect to the current state of the instance.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: |-
                        reason contains a programmatic identifier indicating the reason for the condition's last transition.
                        Producers of specific condition types may define expected values and meanings for this field,
                        and whether the values are considered a guaranteed API.
                        The value should be a CamelCase string.
                        This field may not be empty.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      maxLength: 316
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              draDriver:
                description: draDriver is the running driver that offers the node's
                  GPUs through dynamic resource allocation, such as gpu.nvidia.com.
                maxLength: 63
                type: string
              faults:
                description: |-
                  faults lists the open faults, and then those that have ended within about a month. As JSON, it takes at most 8 KiB. The
                  ended and the mildest ones are left out first.
                items:
                  description: HostFault is the record of one reason of one check
                    on one part. Its times are by the host's clock.
                  properties:
                    check:
                      description: check is the name of the check.
                      maxLength: 253
                      type: string
                    class:
                      description: class is Broken, NeedsService, NotHardware, NeedsVisit
                        or ForInformation. The first three mean that the node should
                        take no new job.
                      maxLength: 32
                      type: string
                    codes:
                      description: codes are the error codes of the latest occurrence,
                        such as Xid119.
                      items:
                        maxLength: 63
                        type: string
                      maxItems: 128
                      type: array
                      x-kubernetes-list-type: atomic
                    end:
                      description: end is when it ended. It is absent while the fault
                        is open.
                      format: date-time
                      maxItems: 0
                      minItems: 1
                      pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                      type: string
                    endedBy:
                      description: |-
                        endedBy is Recovered, Rebooted, PartReplaced, Released or Silenced. It is Superseded if the check reports another fault of the same
                        weight instead or a silence has ended, and Reconfigured if the check was turned off or its severity was lowered.
                      maxLength: 32
                      type: string
                    faultySince:
                      description: faultySince is set for an open fault that continues
                        another of the same part. It is when the first of them started.
                      format: date-time
                      maxItems: 0
                      minItems: 1
                      pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                      type: string
                    firstStart:
                      description: firstStart is when the first occurrence started,
                        if there were several.
                      format: date-time
                      maxItems: 0
                      minItems: 1
                      pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                      type: string
                    part:
                      description: part is one of the check's subjects, such as a
                        PCI address. It is empty if the check names none.
                      maxLength: 256
                      type: string
                    podList:
                      description: |-
                        podList is Complete for an open fault if no other pod has the GPU, and Pending until the kubelet has responded. It is absent if
                        the kubelet could not be queried, if it has assigned a device whose GPU is unknown, or if the names do not fit.
                      maxLength: 32
                      type: string
                    pods:
                      description: |-
                        pods are the pods that have had the faulty GPU during the latest occurrence, as NAMESPACE/NAME. The kubelet names them for a
                        fault that stops jobs, if a device plugin offers the GPU whole or shared.
                      items:
                        maxLength: 317
                        type: string
                      maxItems: 64
                      type: array
                      x-kubernetes-list-type: atomic
                    reason:
                      description: reason is the reason of the check.
                      maxLength: 1024
                      type: string
                    releaseID:
                      description: |-
                        releaseID is set while a remembered fault is silenced, or its check no longer finds it. The agent ends the fault when the Host's
                        annotation fettle.dev/released-faults lists this ID.
                      maxLength: 32
                      type: string
                    remembered:
                      description: |-
                        remembered is true for an open fault that a reboot hides but cannot cure. It ends with a new part or a release. A silenced one
                        counts again after its silence.
                      type: boolean
                    repeats:
                      description: repeats is how often the fault has returned.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    serial:
                      description: serial is the serial number that a GPU, an RDMA
                        card or a disk had during the fault.
                      maxLength: 64
                      type: string
                    silenced:
                      description: |-
                        silenced is true for a fault that the check has found during a silence. Its class is ForInformation. The time before and
                        after the silence has an entry of its own.
                      type: boolean
                    start:
                      description: start is when the latest occurrence started.
                      format: date-time
                      maxItems: 0
                      minItems: 1
                      pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                      type: string
                  required:
                  - check
                  - class
                  - reason
                  - start
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              faultsSince:
                description: faultsSince is the time since which faults has an entry
                  for every fault that has stopped jobs.
                format: date-time
                maxItems: 0
                minItems: 1
                pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                type: string
              gpuTest:
                description: gpuTest describes the load test. It is absent if the
                  host has no NVIDIA GPU, or if its agent is older than 0.8.0.
                properties:
                  last:
                    description: last is the result of the latest test.
                    properties:
                      gpus:
                        description: gpus has the result of each GPU. It is empty
                          if the test could not start.
                        items:
                          description: TestedGPU is the result of a load test for
                            one GPU.
                          properties:
                            address:
                              description: address is the PCI address.
                              maxLength: 32
                              type: string
                            figures:
                              description: figures are what the test has measured.
                              properties:
                                fp32GFLOPS:
                                  description: fp32GFLOPS is the speed of 32-bit floating-point
                                    arithmetic.
                                  format: int32
                                  maximum: 2147483647
                                  minimum: -2147483648
                                  type: integer
                                fp64GFLOPS:
                                  description: fp64GFLOPS is the speed of 64-bit floating-point
                                    arithmetic.
                                  format: int32
                                  maximum: 2147483647
                                  minimum: -2147483648
                                  type: integer
                                fromHostMBps:
                                  description: fromHostMBps is the speed of copies
                                    from the host in MB/s.
                                  format: int32
                                  maximum: 2147483647
                                  minimum: -2147483648
                                  type: integer
                                integerGOPS:
                                  description: integerGOPS is the speed of 32-bit
                                    integer arithmetic, in billions of operations
                                    per second.
                                  format: int32
                                  maximum: 2147483647
                                  minimum: -2147483648
                                  type: integer
                                memoryBusGBps:
                                  description: memoryBusGBps is the limit of that
                                    speed, from the memory's clock and the width of
                                    its bus.
                                  format: int32
                                  maximum: 2147483647
                                  minimum: -2147483648
                                  type: integer
                                memoryGBps:
                                  description: memoryGBps is the speed of the memory
                                    in GB/s, reads and writes together.
                                  format: int32
                                  maximum: 2147483647
                                  minimum: -2147483648
                                  type: integer
                                memoryMiB:
                                  description: memoryMiB is the amount of memory that
                                    was tested.
                                  format: int32
                                  maximum: 2147483647
                                  minimum: -2147483648
                                  type: integer
                                tensorGFLOPS:
                                  description: tensorGFLOPS is the speed of the tensor
                                    cores with 16-bit floats.
                                  format: int32
                                  maximum: 2147483647
                                  minimum: -2147483648
                                  type: integer
                                toHostMBps:
                                  description: toHostMBps is the speed of copies to
                                    the host in MB/s.
                                  format: int32
                                  maximum: 2147483647
                                  minimum: -2147483648
                                  type: integer
                                toPeerMBps:
                                  description: toPeerMBps is the speed of copies to
                                    the slowest peer in MB/s.
                                  format: int32
                                  maximum: 2147483647
                                  minimum: -2147483648
                                  type: integer
                                watts:
                                  description: watts is the highest power that was
                                    read during the test.
                                  format: int32
                                  maximum: 2147483647
                                  minimum: -2147483648
                                  type: integer
                                wattsLimit:
                                  description: wattsLimit is the GPU's power limit.
                                  format: int32
                                  maximum: 2147483647
                                  minimum: -2147483648
                                  type: integer
                              type: object
                            message:
                              description: message explains the reason, or why the
                                GPU was not tested.
                              maxLength: 200
                              type: string
                            reason:
                              description: |-
                                reason is the reason of the fault of a GPU that has failed. A GPU that has passed has the reason GPUUnlikeOthers if a comparison
                                with other GPUs found a difference.
                              maxLength: 64
                              type: string
                            result:
                              description: result is Passed, Failed or NotTested.
                              enum:
                              - Passed
                              - Failed
                              - NotTested
                              type: string
                          required:
                          - address
                          - result
                          type: object
                        maxItems: 32
                        type: array
                        x-kubernetes-list-type: atomic
                      message:
                        description: message counts the GPUs, and names those that
                          have not passed.
                        maxLength: 512
                        type: string
                      result:
                        description: result is Failed if any GPU has failed, Passed
                          if all have passed, and otherwise NotTested.
                        enum:
                        - Passed
                        - Failed
                        - NotTested
                        type: string
                      time:
                        description: time is when the test ended.
                        format: date-time
                        maxItems: 0
                        minItems: 1
                        pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                        type: string
                    required:
                    - message
                    - result
                    - time
                    type: object
                  unavailable:
                    description: unavailable is why the agent cannot test any GPU
                      of this host. It is empty if the agent knows no such reason.
                    maxLength: 256
                    type: string
                type: object
              hardware:
                description: |-
                  hardware identifies the system, its GPUs and its RDMA cards. As JSON, it takes at most 4 KiB, or 512 bytes for each GPU if
                  that is more.
                properties:
                  disks:
                    description: disks lists the disks under the root filesystem,
                      and under the directories of the kubelet and the container runtime.
                    items:
                      description: DeviceGroup lists the devices that have the same
                        model, part number and firmware.
                      properties:
                        devices:
                          description: devices are sorted by address.
                          items:
                            description: HostDevice is a GPU, a disk, or one PCI function
                              of an RDMA card.
                            properties:
                              address:
                                description: |-
                                  address is the PCI address or the SCSI address, as in the subjects of checks. Another device may have taken the address and
                                  the name of a missing one.
                                maxLength: 64
                                type: string
                              name:
                                description: name is the name of the RDMA device or
                                  the disk, such as mlx5_3 or nvme0n1.
                                maxLength: 64
                                type: string
                              serial:
                                description: serial is the serial number of the board.
                                maxLength: 64
                                type: string
                              slot:
                                description: 'slot has the firmware''s name of the
                                  PCI slot, and a GPU''s position on its baseboard:
                                  "31", "28 (module 2)" or "module 4".'
                                maxLength: 64
                                type: string
                              state:
                                description: |-
                                  state is set if the other fields are the last known ones. Missing means that the device has left the PCI bus or does not
                                  respond on it. Unreadable means that a device is at the address but reports no identity, for example without its driver.
                                enum:
                                - Missing
                                - Unreadable
                                type: string
                              uuid:
                                description: |-
                                  uuid is the UUID of an NVIDIA GPU, the unique ID of an AMD GPU, or the node GUID of an RDMA device. To meet the size
                                  limit, a Host first leaves out the GUIDs of cards that have a serial.
                                maxLength: 64
                                type: string
                            required:
                            - address
                            type: object
                          maxItems: 256
                          type: array
                          x-kubernetes-list-type: atomic
                        firmware:
                          description: firmware is the firmware version. For a GPU,
                            it is that of the VBIOS.
                          maxLength: 64
                          type: string
                        model:
                          description: model is the product name, or else the board
                            ID, or else the PCI vendor and device IDs.
                          maxLength: 64
                          type: string
                        partNumber:
                          description: partNumber is the manufacturer's part number
                            of an RDMA card or an AMD GPU.
                          maxLength: 64
                          type: string
                      required:
                      - devices
                      type: object
                    maxItems: 256
                    type: array
                    x-kubernetes-list-type: atomic
                  gpuDriver:
                    description: gpuDriver is the version of the GPUs' kernel driver.
                    maxLength: 64
                    type: string
                  gpus:
                    description: gpus lists the NVIDIA and AMD Instinct GPUs.
                    items:
                      description: DeviceGroup lists the devices that have the same
                        model, part number and firmware.
                      properties:
                        devices:
                          description: devices are sorted by address.
                          items:
                            description: HostDevice is a GPU, a disk, or one PCI function
                              of an RDMA card.
                            properties:
                              address:
                                description: |-
                                  address is the PCI address or the SCSI address, as in the subjects of checks. Another device may have taken the address and
                                  the name of a missing one.
                                maxLength: 64
                                type: string
                              name:
                                description: name is the name of the RDMA device or
                                  the disk, such as mlx5_3 or nvme0n1.
                                maxLength: 64
                                type: string
                              serial:
                                description: serial is the serial number of the board.
                                maxLength: 64
                                type: string
                              slot:
                                description: 'slot has the firmware''s name of the
                                  PCI slot, and a GPU''s position on its baseboard:
                                  "31", "28 (module 2)" or "module 4".'
                                maxLength: 64
                                type: string
                              state:
                                description: |-
                                  state is set if the other fields are the last known ones. Missing means that the device has left the PCI bus or does not
                                  respond on it. Unreadable means that a device is at the address but reports no identity, for example without its driver.
                                enum:
                                - Missing
                                - Unreadable
                                type: string
                              uuid:
                                description: |-
                                  uuid is the UUID of an NVIDIA GPU, the unique ID of an AMD GPU, or the node GUID of an RDMA device. To meet the size
                                  limit, a Host first leaves out the GUIDs of cards that have a serial.
                                maxLength: 64
                                type: string
                            required:
                            - address
                            type: object
                          maxItems: 256
                          type: array
                          x-kubernetes-list-type: atomic
                        firmware:
                          description: firmware is the firmware version. For a GPU,
                            it is that of the VBIOS.
                          maxLength: 64
                          type: string
                        model:
                          description: model is the product name, or else the board
                            ID, or else the PCI vendor and device IDs.
                          maxLength: 64
                          type: string
                        partNumber:
                          description: partNumber is the manufacturer's part number
                            of an RDMA card or an AMD GPU.
                          maxLength: 64
                          type: string
                      required:
                      - devices
                      type: object
                    maxItems: 256
                    type: array
                    x-kubernetes-list-type: atomic
                  location:
                    description: location is the place of the host in an NVLink rack.
                    properties:
                      chassis:
                        description: chassis is the serial number of the chassis,
                          which can hold several cliques.
                        maxLength: 64
                        type: string
                      clique:
                        description: clique is the NVLink domain, as CLUSTER_UUID.CLIQUE_ID
                          like the label nvidia.com/gpu.clique.
                        maxLength: 64
                        type: string
                      slot:
                        description: slot is the number of the slot in the chassis.
                          It also counts the switch trays.
                        maxLength: 64
                        type: string
                      tray:
                        description: tray is the index among the compute trays of
                          the chassis. It can be 0.
                        maxLength: 64
                        type: string
                    type: object
                  omitted:
                    description: omitted is the number of devices that are left out
                      to meet the size limit. `nodeagent status` lists them.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  rdmaCards:
                    description: |-
                      rdmaCards lists the PCI functions of the RDMA cards, without the virtual functions that this host has created. The
                      functions of one card have the same serial.
                    items:
                      description: DeviceGroup lists the devices that have the same
                        model, part number and firmware.
                      properties:
                        devices:
                          description: devices are sorted by address.
                          items:
                            description: HostDevice is a GPU, a disk, or one PCI function
                              of an RDMA card.
                            properties:
                              address:
                                description: |-
                                  address is the PCI address or the SCSI address, as in the subjects of checks. Another device may have taken the address and
                                  the name of a missing one.
                                maxLength: 64
                                type: string
                              name:
                                description: name is the name of the RDMA device or
                                  the disk, such as mlx5_3 or nvme0n1.
                                maxLength: 64
                                type: string
                              serial:
                                description: serial is the serial number of the board.
                                maxLength: 64
                                type: string
                              slot:
                                description: 'slot has the firmware''s name of the
                                  PCI slot, and a GPU''s position on its baseboard:
                                  "31", "28 (module 2)" or "module 4".'
                                maxLength: 64
                                type: string
                              state:
                                description: |-
                                  state is set if the other fields are the last known ones. Missing means that the device has left the PCI bus or does not
                                  respond on it. Unreadable means that a device is at the address but reports no identity, for example without its driver.
                                enum:
                                - Missing
                                - Unreadable
                                type: string
                              uuid:
                                description: |-
                                  uuid is the UUID of an NVIDIA GPU, the unique ID of an AMD GPU, or the node GUID of an RDMA device. To meet the size
                                  limit, a Host first leaves out the GUIDs of cards that have a serial.
                                maxLength: 64
                                type: string
                            required:
                            - address
                            type: object
                          maxItems: 256
                          type: array
                          x-kubernetes-list-type: atomic
                        firmware:
                          description: firmware is the firmware version. For a GPU,
                            it is that of the VBIOS.
                          maxLength: 64
                          type: string
                        model:
                          description: model is the product name, or else the board
                            ID, or else the PCI vendor and device IDs.
                          maxLength: 64
                          type: string
                        partNumber:
                          description: partNumber is the manufacturer's part number
                            of an RDMA card or an AMD GPU.
                          maxLength: 64
                          type: string
                      required:
                      - devices
                      type: object
                    maxItems: 256
                    type: array
                    x-kubernetes-list-type: atomic
                  system:
                    description: system identifies the server or the virtual machine.
                    properties:
                      biosVersion:
                        description: biosVersion is the version of the system firmware.
                        maxLength: 64
                        type: string
                      model:
                        description: model is the product name. In a cloud, it is
                          often the instance type.
                        maxLength: 64
                        type: string
                      serial:
                        description: serial is the serial number of the product.
                        maxLength: 64
                        type: string
                      vendor:
                        description: vendor is the manufacturer.
                        maxLength: 64
                        type: string
                    type: object
                type: object
              health:
                description: health summarizes all checks of the node.
                properties:
                  checks:
                    description: checks lists up to 64 checks that are neither ok
                      nor notApplicable, worst first.
                    items:
                      description: HostCheck is a check that does not pass.
                      properties:
                        check:
                          description: check is the name of the check, such as cni-config.
                          type: string
                        class:
                          description: |-
                            class is Broken, NeedsService, NotHardware, NeedsVisit or ForInformation. The first three mean that the node should take no new
                            job. It is absent while the status is unknown.
                          maxLength: 32
                          type: string
                        codes:
                          additionalProperties:
                            description: FaultCodes are the error codes that one reason
                              has on one part.
                            items:
                              maxLength: 63
                              type: string
                            maxItems: 128
                            type: array
                            x-kubernetes-list-type: atomic
                          description: codes has the error codes of each subject,
                            such as Xid119. The empty key has those without a subject.
                          maxProperties: 17
                          type: object
                        condition:
                          description: condition is the type of the node condition
                            that the check feeds.
                          maxLength: 316
                          type: string
                        kernelLog:
                          description: kernelLog has lines of the kernel log about
                            the fault, oldest first. Each starts with its time.
                          items:
                            maxLength: 320
                            type: string
                          maxItems: 8
                          type: array
                          x-kubernetes-list-type: atomic
                        message:
                          description: message describes the problem. It leaves out
                            numbers that change with every run.
                          maxLength: 1024
                          type: string
                        reason:
                          description: reason is one of the documented reasons of
                            the check.
                          type: string
                        since:
                          description: since is when the check got this status and
                            reason, by the host's clock.
                          format: date-time
                          maxItems: 0
                          minItems: 1
                          pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                          type: string
                        status:
                          description: 'status is the verdict: degraded, fatal or
                            unknown.'
                          enum:
                          - degraded
                          - fatal
                          - unknown
                          type: string
                        subjects:
                          description: subjects are the faulty things, such as PCI
                            addresses, systemd units, mount points or interfaces.
                            They are sorted.
                          items:
                            maxLength: 256
                            type: string
                          maxItems: 16
                          type: array
                          x-kubernetes-list-type: atomic
                      required:
                      - check
                      - reason
                      - since
                      - status
                      type: object
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                  counts:
                    description: counts has the number of checks with each verdict.
                    properties:
                      degraded:
                        description: degraded is the number of checks that found a
                          problem and leave their condition True.
                        format: int32
                        maximum: 2147483647
                        minimum: -2147483648
                        type: integer
                      fatal:
                        description: fatal is the number of checks that make their
                          condition False.
                        format: int32
                        maximum: 2147483647
                        minimum: -2147483648
                        type: integer
                      notApplicable:
                        description: notApplicable is the number of checks that do
                          not apply to this node.
                        format: int32
                        maximum: 2147483647
                        minimum: -2147483648
                        type: integer
                      ok:
                        description: ok is the number of checks that pass.
                        format: int32
                        maximum: 2147483647
                        minimum: -2147483648
                        type: integer
                      unknown:
                        description: unknown is the number of checks without a result.
                        format: int32
                        maximum: 2147483647
                        minimum: -2147483648
                        type: integer
                    required:
                    - degraded
                    - fatal
                    - notApplicable
                    - ok
                    - unknown
                    type: object
                  reason:
                    description: reason is the reason of the worst check. It is empty
                      if all checks pass.
                    type: string
                  shortages:
                    description: shortages lists the kinds of physical devices of
                      which the host once had more.
                    items:
                      description: |-
                        DeviceShortage is a kind of physical device of which a host once had more. It ends when the devices return, or with
                        `nodeagent inventory accept`.
                      properties:
                        check:
                          description: check is the name of the check that counts
                            them.
                          maxLength: 253
                          type: string
                        condition:
                          description: condition is the type of the node condition
                            that the check feeds.
                          maxLength: 316
                          type: string
                        expected:
                          description: expected is the highest number that the host
                            has had since its inventory was last accepted.
                          format: int32
                          maximum: 2147483647
                          minimum: -2147483648
                          type: integer
                        kind:
                          description: kind names the devices, such as GPUs.
                          maxLength: 64
                          type: string
                        present:
                          description: present is the number that the host has now.
                          format: int32
                          maximum: 2147483647
                          minimum: -2147483648
                          type: integer
                        seenSinceBoot:
                          description: seenSinceBoot also counts the devices that
                            the host has lost since it booted.
                          format: int32
                          maximum: 2147483647
                          minimum: -2147483648
                          type: integer
                      required:
                      - check
                      - expected
                      - kind
                      - present
                      - seenSinceBoot
                      type: object
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: atomic
                  since:
                    description: since is when the worst check got this status and
                      reason, or when the last check recovered, by the host's clock.
                    format: date-time
                    maxItems: 0
                    minItems: 1
                    pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                    type: string
                  status:
                    description: 'status is the worst result of all checks: Healthy,
                      Degraded, Unhealthy or Unknown.'
                    enum:
                    - Healthy
                    - Degraded
                    - Unhealthy
                    - Unknown
                    type: string
                required:
                - counts
                - since
                - status
                type: object
              overlayLabels:
                description: |-
                  overlayLabels has the first 64 labels that the overlays of the agent's configuration select by, as the agent last read them:
                  KEY=VALUE, or !KEY if the Node lacks the label.
                items:
                  maxLength: 381
                  type: string
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              stoppedDRADriver:
                description: |-
                  stoppedDRADriver is the driver that has offered the node's GPUs through dynamic resource allocation, and offers none now. It
                  does not run, or CDI is off in the container runtime.
                maxLength: 63
                type: string
              workOff:
                description: 'workOff is why the agent runs no package, restart or
                  reboot on this host: NoSystemd, NoDBus, DBusDenied or Disabled.'
                maxLength: 64
                type: string
              workloads:
                description: |-
                  workloads lists the latest workloads that were on a GPU when one of the faults started, oldest first. The controller writes it,
                  after it has found their pods on this node.
                items:
                  description: FaultWorkload is a workload that was on a GPU when
                    a fault of that GPU started.
                  properties:
                    check:
                      description: check is the check of the fault.
                      maxLength: 253
                      type: string
                    inferred:
                      description: |-
                        inferred is true if the workload may have had another GPU. The kubelet does not name a pod that has failed, and this was the
                        only workload whose GPU pods failed on the node at that time.
                      type: boolean
                    part:
                      description: part is the part of the fault.
                      maxLength: 256
                      type: string
                    reason:
                      description: reason is the reason of the fault.
                      maxLength: 1024
                      type: string
                    start:
                      description: start is when that occurrence of the fault started.
                      format: date-time
                      maxItems: 0
                      minItems: 1
                      pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                      type: string
                    workload:
                      description: workload owns the pod that had the GPU.
                      properties:
                        kind:
                          description: kind is the kind of the workload.
                          maxLength: 63
                          type: string
                        name:
                          description: name is the name of the workload.
                          maxLength: 253
                          type: string
                        namespace:
                          description: namespace is the namespace of the workload.
                          maxLength: 63
                          type: string
                      required:
                      - kind
                      - name
                      - namespace
                      type: object
                  required:
                  - check
                  - reason
                  - start
                  - workload
                  type: object
                maxItems: 32
                type: array
                x-kubernetes-list-type: atomic
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
