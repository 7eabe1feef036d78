---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
    controller-gen.kubebuilder.io/version: v0.23.0
  name: maintenances.fettle.dev
spec:
  group: fettle.dev
  names:
    categories:
    - fettle
    kind: Maintenance
    listKind: MaintenanceList
    plural: maintenances
    singular: maintenance
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.nodeName
      name: Node
      type: string
    - jsonPath: .status.phase
      name: Phase
      type: string
    - jsonPath: .status.waitingFor.reason
      name: Waiting For
      type: string
    - jsonPath: .spec.reason
      name: Reason
      type: string
    - jsonPath: .spec.repair.policy
      name: Policy
      priority: 1
      type: string
    - jsonPath: .status.message
      name: Result
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          Maintenance is one episode of work on one node, such as a reboot or a repair. A person, another controller or a RepairPolicy
          creates it. One Maintenance is active per node, except that a requested reboot or GPU test can run during a hold. Finished ones
          are the node's history.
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
            description: MaintenanceSpec is the request. The node, the steps and the
              repair cannot be changed.
            properties:
              approved:
                description: approved lets a repair start that waits for approval.
                type: boolean
              bulk:
                description: |-
                  bulk marks one of many requests with the same cause. If it is Planned, it waits for an hour after a person or another tool
                  has cordoned the node. If it changes the host, it waits while the node is on hold or quarantined. It halts for harm even if it
                  is Urgent. The plugin sets it unless it is given the name of exactly one node.
                type: boolean
              cancelled:
                description: |-
                  cancelled stops the Maintenance. A reboot that has started still finishes, and the node is verified. If released is also
                  true, the node is uncordoned without verification.
                type: boolean
              drainConfig:
                description: drainConfig configures the drain. After its timeout,
                  the steps that need a drain fail.
                properties:
                  deleteEmptyDirData:
                    default: true
                    description: deleteEmptyDirData allows draining pods with emptyDir
                      volumes.
                    type: boolean
                  disableEviction:
                    description: disableEviction deletes pods instead of evicting
                      them, which ignores PodDisruptionBudgets.
                    type: boolean
                  force:
                    default: true
                    description: force allows draining pods without a controller.
                    type: boolean
                  gracePeriod:
                    description: gracePeriod overrides the termination grace period
                      of the pods.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: gracePeriod must not be negative; write a duration
                        such as 30s or 10m
                      rule: duration(self) >= duration('0s')
                  ignoreDaemonSets:
                    default: true
                    description: ignoreDaemonSets skips pods of DaemonSets.
                    type: boolean
                  onTimeout:
                    default: Wait
                    description: |-
                      onTimeout is the action after the timeout. Wait fails the node, which keeps its cordon and slot. Abort fails the node,
                      uncordons it and releases its slot. Delete deletes the remaining pods, which ignores PodDisruptionBudgets, and acts like Wait
                      if pods remain after a second timeout.
                    enum:
                    - Wait
                    - Abort
                    - Delete
                    type: string
                  timeout:
                    description: timeout limits the whole drain. Unset or 0 means
                      no limit. Time during a pause does not count.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: timeout must not be negative; write a duration such
                        as 30s or 10m
                      rule: duration(self) >= duration('0s')
                type: object
                x-kubernetes-validations:
                - message: onTimeout requires timeout
                  rule: '!has(self.onTimeout) || self.onTimeout == ''Wait'' || has(self.timeout)
                    && duration(self.timeout) > duration(''0s'')'
              evictAfter:
                description: |-
                  evictAfter is when the Maintenance stops waiting for protected pods. Until then it waits for them, even if it is Urgent. Afterwards
                  it evicts them, even with whenIdle, and goes before planned work that only waits for jobs. Windows, freezes, the budget and PodDisruptionBudgets still apply.
                format: date-time
                maxItems: 0
                minItems: 1
                pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                type: string
              expires:
                description: |-
                  expires is when the Maintenance is cancelled if it has not started. An example is "2036-12-23T00:00:00Z".
                  Without it, a Maintenance may wait for 7 days from its creation, its last change, notBefore or evictAfter, whichever is last. Freezes,
                  pauses, halts, a hold or a quarantine of the node, and a fleet that is Suspended or Blind do not count. That limit ends once it has had
                  a turn on a busy node, or has cordoned its node.
                format: date-time
                maxItems: 0
                minItems: 1
                pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                type: string
              nodeName:
                description: nodeName is the name of the Node.
                maxLength: 253
                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                type: string
              notBefore:
                description: |-
                  notBefore is the earliest start. Until then the Maintenance sets no condition, uses no budget and delays no other work, and a
                  reboot of the node does not satisfy it. A later time returns the node to service, unless a step has begun.
                format: date-time
                maxItems: 0
                minItems: 1
                pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                type: string
              podNonInterruptLabels:
                description: |-
                  podNonInterruptLabels selects protected pods, which must finish or leave before the node is drained. A Maintenance that is
                  Planned or has whenIdle or evictAfter adds the selectors of the FleetPolicy, and the jobs that no selector names. {} protects no pod.
                properties:
                  matchExpressions:
                    description: matchExpressions is a list of label selector requirements.
                      The requirements are ANDed.
                    items:
                      description: |-
                        A label selector requirement is a selector that contains values, a key, and an operator that
                        relates the key and values.
                      properties:
                        key:
                          description: key is the label key that the selector applies
                            to.
                          type: string
                        operator:
                          description: |-
                            operator represents a key's relationship to a set of values.
                            Valid operators are In, NotIn, Exists and DoesNotExist.
                          type: string
                        values:
                          description: |-
                            values is an array of string values. If the operator is In or NotIn,
                            the values array must be non-empty. If the operator is Exists or DoesNotExist,
                            the values array must be empty. This array is replaced during a strategic
                            merge patch.
                          items:
                            type: string
                          type: array
                          x-kubernetes-list-type: atomic
                      required:
                      - key
                      - operator
                      type: object
                    type: array
                    x-kubernetes-list-type: atomic
                  matchLabels:
                    additionalProperties:
                      type: string
                    description: |-
                      matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                      map is equivalent to an element of matchExpressions, whose key field is "key", the
                      operator is "In", and the values array contains only "value". The requirements are ANDed.
                    type: object
                type: object
                x-kubernetes-map-type: atomic
              reason:
                description: reason tells other operators why the work is needed.
                maxLength: 512
                minLength: 1
                type: string
              releaseRequests:
                description: |-
                  releaseRequests releases a quarantine again after a failed verification. Set it to status.failedReleases plus one. released
                  counts as 1.
                format: int32
                maximum: 10000
                minimum: 0
                type: integer
              released:
                description: |-
                  released ends a hold or a quarantine once the node has passed its verification. Deleting the Maintenance releases a hold in the
                  same way, and a quarantine without verification, unless it is recreated within 30 seconds.
                type: boolean
              repair:
                description: repair is the fault to repair. A RepairPolicy sets it.
                properties:
                  finishJobs:
                    description: finishJobs is that of the rule.
                    type: boolean
                  firstStep:
                    description: |-
                      firstStep is the index of the step to start with. It is above 0 after a relapse. Beyond the last step, the node is
                      quarantined.
                    format: int32
                    maximum: 2147483647
                    minimum: 0
                    type: integer
                  policy:
                    description: policy is the name of the RepairPolicy. Its mode
                      and limits apply to the Maintenance.
                    maxLength: 253
                    minLength: 1
                    type: string
                  relapseSeconds:
                    description: |-
                      relapseSeconds is how long the node had been back in service when the fault returned. It lengthens the soak of an automatic
                      release.
                    format: int32
                    maximum: 2147483647
                    minimum: 0
                    type: integer
                  rule:
                    description: rule is the name of the rule.
                    maxLength: 63
                    minLength: 1
                    type: string
                  when:
                    description: when is a copy of the rule's faults.
                    items:
                      description: 'FaultMatch describes a fault: a failed check in
                        the status of the Host, or a node condition.'
                      properties:
                        check:
                          description: check is the name of a check. Without reasons,
                            it matches while the check is fatal.
                          maxLength: 63
                          minLength: 1
                          type: string
                        condition:
                          description: condition is the type of a node condition from
                            any reporter.
                          maxLength: 316
                          minLength: 1
                          type: string
                        for:
                          description: for is how long the fault must last before
                            a repair is requested. The default is 0s.
                          maxLength: 32
                          type: string
                          x-kubernetes-validations:
                          - message: for must not be negative; write a duration such
                              as 30s or 10m
                            rule: duration(self) >= duration('0s')
                        reasons:
                          description: reasons match a check that is fatal or degraded
                            with one of them.
                          items:
                            maxLength: 128
                            minLength: 1
                            type: string
                          maxItems: 32
                          minItems: 1
                          type: array
                          x-kubernetes-list-type: atomic
                        status:
                          description: status is the faulty status of the condition.
                            For checks, Unknown matches a check without a result instead
                            of a failed one.
                          enum:
                          - "True"
                          - "False"
                          - Unknown
                          type: string
                      type: object
                      x-kubernetes-validations:
                      - message: set either condition, or check and reasons
                        rule: has(self.condition) != (has(self.check) || has(self.reasons))
                      - message: 'a condition needs a status: "True", "False" or Unknown'
                        rule: '!has(self.condition) || has(self.status)'
                      - message: the status of a check can only be Unknown; leave
                          it out to match a failed check
                        rule: has(self.condition) || !has(self.status) || self.status
                          == 'Unknown'
                    maxItems: 16
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: atomic
                required:
                - policy
                - rule
                - when
                type: object
              steps:
                description: steps are tried in order until one works. If none works,
                  the node is quarantined.
                items:
                  description: MaintenanceStep is one way to fix a node. It has exactly
                    one action.
                  properties:
                    external:
                      description: |-
                        external asks a medik8s remediator, for example to power cycle the node. The node is drained first, unless neither
                        its kubelet nor its agent reports.
                      properties:
                        template:
                          description: template is the remediator's template. Its
                            spec.template.spec becomes the spec of the request.
                          properties:
                            apiVersion:
                              description: apiVersion is the API group and version
                                of the object.
                              maxLength: 317
                              minLength: 1
                              type: string
                            kind:
                              description: kind is the kind of the object.
                              maxLength: 63
                              minLength: 1
                              type: string
                            name:
                              description: name is the name of the object.
                              maxLength: 253
                              minLength: 1
                              type: string
                            namespace:
                              description: namespace is empty for a cluster-scoped
                                object.
                              maxLength: 63
                              type: string
                          required:
                          - apiVersion
                          - kind
                          - name
                          type: object
                          x-kubernetes-validations:
                          - message: the kind of a template must end in Template
                            rule: self.kind.endsWith('Template') && self.kind != 'Template'
                      required:
                      - template
                      type: object
                    hold:
                      description: |-
                        hold drains the node and keeps it cordoned until the Maintenance is released or deleted, even if the Node is replaced
                        by one with the same name.
                      type: object
                    provider:
                      description: |-
                        provider drains the node and sets a Node label, once, that asks the cloud provider for a reboot or a repair. It has worked when
                        the Node is deleted, or has rebooted and passed the verification. It fails before the drain unless the chart value
                        controller.providerKeys lists its keys.
                      properties:
                        faultAnnotation:
                          description: faultAnnotation is the key of a Node annotation
                            that describes the fault while the label is set.
                          maxLength: 317
                          pattern: ^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
                          type: string
                        label:
                          description: label is the key of the Node label, such as
                            cloud.google.com/fault-behavior.
                          maxLength: 317
                          pattern: ^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
                          type: string
                        value:
                          description: value is the value of the label. If the Node
                            still has it after the step, the label gets its earlier
                            value or is removed.
                          maxLength: 63
                          pattern: ^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$
                          type: string
                      required:
                      - label
                      - value
                      type: object
                    quarantine:
                      description: quarantine cordons the node until the Maintenance
                        is released or deleted. Only quarantine.drain of a RepairPolicy
                        drains it.
                      type: object
                    reboot:
                      description: reboot drains the node and reboots it.
                      type: object
                    replace:
                      description: |-
                        replace drains the node and deletes its Node, so that Karpenter replaces the instance. It fails before the drain if Karpenter
                        does not manage the node, or if the controller may not delete Nodes.
                      type: object
                    restartUnits:
                      description: restartUnits restarts systemd units. The node is
                        neither cordoned nor drained.
                      properties:
                        units:
                          description: |-
                            units are restarted in this order. A name without a suffix is a service. The names container-runtime and kubelet stand for
                            the units that run these on the node.
                          items:
                            maxLength: 255
                            pattern: ^[A-Za-z0-9:_.\\][A-Za-z0-9:_.\\@-]*$
                            type: string
                          maxItems: 16
                          minItems: 1
                          type: array
                          x-kubernetes-list-type: atomic
                      required:
                      - units
                      type: object
                    runPackage:
                      description: runPackage drains the node and runs a package as
                        root, even if it has run before.
                      properties:
                        configMap:
                          additionalProperties:
                            type: string
                          description: configMap maps the names of configuration files
                            to their contents. With env, it may have up to 20 KiB.
                          maxProperties: 32
                          type: object
                        containerSHA:
                          description: containerSHA pins the image to a digest.
                          maxLength: 71
                          pattern: ^sha256:[0-9a-f]{64}$
                          type: string
                        env:
                          description: env sets environment variables for the steps.
                          items:
                            description: EnvVar is an environment variable of a package's
                              steps. It has the same fields as that of a container.
                            properties:
                              name:
                                description: name is the name of the variable.
                                type: string
                              value:
                                description: value is the value of the variable. $(NAME)
                                  is replaced with an earlier variable, and $$ with
                                  $.
                                type: string
                              valueFrom:
                                description: valueFrom is the source of the value.
                                  It cannot be used with value.
                                properties:
                                  configMapKeyRef:
                                    description: configMapKeyRef is a key of a ConfigMap
                                      in the controller's namespace.
                                    properties:
                                      key:
                                        description: key is the key to read.
                                        type: string
                                      name:
                                        default: ""
                                        description: name is the name of the ConfigMap
                                          or Secret.
                                        type: string
                                      optional:
                                        description: optional omits the variable if
                                          the object or key is missing. Otherwise
                                          that is an error.
                                        type: boolean
                                    required:
                                    - key
                                    type: object
                                    x-kubernetes-map-type: atomic
                                  fieldRef:
                                    description: |-
                                      fieldRef selects a field of a pod. Steps do not run in pods, so only spec.nodeName and, in a cluster,
                                      metadata.namespace, status.hostIP, status.hostIPs, status.podIP and status.podIPs are supported.
                                    properties:
                                      apiVersion:
                                        description: apiVersion is the schema version
                                          of the path.
                                        type: string
                                      fieldPath:
                                        description: fieldPath is the path of the
                                          field, such as spec.nodeName.
                                        type: string
                                    required:
                                    - fieldPath
                                    type: object
                                    x-kubernetes-map-type: atomic
                                  fileKeyRef:
                                    description: fileKeyRef selects a key of a file
                                      in a pod's volume. It has no value, because
                                      steps have no volumes.
                                    properties:
                                      key:
                                        description: key is the key to read.
                                        type: string
                                      optional:
                                        default: false
                                        description: optional allows the file or key
                                          to be missing.
                                        type: boolean
                                      path:
                                        description: path is the path of the file
                                          in the volume.
                                        type: string
                                      volumeName:
                                        description: volumeName is the name of the
                                          volume.
                                        type: string
                                    required:
                                    - key
                                    - path
                                    - volumeName
                                    type: object
                                    x-kubernetes-map-type: atomic
                                  resourceFieldRef:
                                    description: resourceFieldRef selects a request
                                      or limit of CPU or memory from the package's
                                      resources, which must be set.
                                    properties:
                                      containerName:
                                        description: containerName is the name of
                                          the container.
                                        type: string
                                      divisor:
                                        anyOf:
                                        - type: integer
                                        - type: string
                                        description: divisor is the unit of the value.
                                        maxLength: 64
                                        pattern: ^[+-]?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]{1,2})?$
                                        x-kubernetes-int-or-string: true
                                      resource:
                                        description: resource is the resource, such
                                          as limits.cpu.
                                        type: string
                                    required:
                                    - resource
                                    type: object
                                    x-kubernetes-map-type: atomic
                                  secretKeyRef:
                                    description: secretKeyRef is a key of a Secret
                                      in the controller's namespace. The controller
                                      encrypts its value for each node's agent.
                                    properties:
                                      key:
                                        description: key is the key to read.
                                        type: string
                                      name:
                                        default: ""
                                        description: name is the name of the ConfigMap
                                          or Secret.
                                        type: string
                                      optional:
                                        description: optional omits the variable if
                                          the object or key is missing. Otherwise
                                          that is an error.
                                        type: boolean
                                    required:
                                    - key
                                    type: object
                                    x-kubernetes-map-type: atomic
                                type: object
                            required:
                            - name
                            type: object
                          maxItems: 64
                          type: array
                          x-kubernetes-list-type: atomic
                        image:
                          description: image is the repository without tag or digest,
                            such as ghcr.io/org/package.
                          maxLength: 255
                          minLength: 1
                          type: string
                        version:
                          description: version is a semantic version and the tag of
                            the image.
                          maxLength: 64
                          pattern: ^v?[0-9]+([.][0-9]+){0,2}(-[0-9A-Za-z.-]+)?([+][0-9A-Za-z.-]+)?$
                          type: string
                      required:
                      - image
                      - version
                      type: object
                    testGPUs:
                      description: |-
                        testGPUs drains the node and tests its GPUs under load. A node whose GPU fails is quarantined, and is tested again when it is
                        released. A node that cannot be tested is not drained.
                      properties:
                        duration:
                          description: duration is how long the GPUs are under load.
                            The default is 1m.
                          maxLength: 32
                          type: string
                          x-kubernetes-validations:
                          - message: duration must be from 1s to 4h; write a duration
                              such as 30s or 10m
                            rule: duration(self) >= duration('1s') && duration(self)
                              <= duration('4h')
                      type: object
                    timeout:
                      description: |-
                        timeout limits the action, without the drain and the verification. The default is 5m for restartUnits, 1h for runPackage,
                        30m for reboot, external and replace, 504h (three weeks) for provider, and twice the duration plus 15m for testGPUs.
                      maxLength: 32
                      type: string
                      x-kubernetes-validations:
                      - message: timeout must be from 1s to 168h, or to 2160h for
                          a provider step; write a duration such as 30s or 10m
                        rule: duration(self) >= duration('1s') && duration(self) <=
                          duration('2160h')
                  type: object
                  x-kubernetes-validations:
                  - message: 'a step must have exactly one of restartUnits, runPackage,
                      reboot, testGPUs, external, replace, provider, hold and quarantine;
                      write reboot: {} for a step without settings'
                    rule: '[has(self.restartUnits), has(self.runPackage), has(self.reboot),
                      has(self.testGPUs), has(self.external), has(self.replace), has(self.provider),
                      has(self.hold), has(self.quarantine)].exists_one(set, set)'
                  - message: hold and quarantine last until they are released and
                      cannot have a timeout
                    rule: '!has(self.timeout) || !has(self.hold) && !has(self.quarantine)'
                  - message: timeout must be from 1s to 168h; only a provider step
                      may take longer
                    rule: '!has(self.timeout) || has(self.provider) || duration(self.timeout)
                      <= duration(''168h'')'
                maxItems: 8
                minItems: 1
                type: array
                x-kubernetes-list-type: atomic
                x-kubernetes-validations:
                - message: testGPUs must be the only step; to test after other steps,
                    use verify.testGPUs
                  rule: size(self) == 1 || !self.exists(s, has(s.testGPUs))
              urgency:
                default: Planned
                description: urgency is Planned, which obeys the windows and freezes
                  of the FleetPolicy, or Urgent. Both obey its budget.
                enum:
                - Planned
                - Urgent
                type: string
              verify:
                description: verify sets what the node must pass after a step. Without
                  it, the health gate of the FleetPolicy applies.
                properties:
                  package:
                    description: package is an active test, such as a burn-in. It
                      runs on the drained node once the checks and testGPUs pass,
                      for up to one hour.
                    properties:
                      configMap:
                        additionalProperties:
                          type: string
                        description: configMap maps the names of configuration files
                          to their contents. With env, it may have up to 20 KiB.
                        maxProperties: 32
                        type: object
                      containerSHA:
                        description: containerSHA pins the image to a digest.
                        maxLength: 71
                        pattern: ^sha256:[0-9a-f]{64}$
                        type: string
                      env:
                        description: env sets environment variables for the steps.
                        items:
                          description: EnvVar is an environment variable of a package's
                            steps. It has the same fields as that of a container.
                          properties:
                            name:
                              description: name is the name of the variable.
                              type: string
                            value:
                              description: value is the value of the variable. $(NAME)
                                is replaced with an earlier variable, and $$ with
                                $.
                              type: string
                            valueFrom:
                              description: valueFrom is the source of the value. It
                                cannot be used with value.
                              properties:
                                configMapKeyRef:
                                  description: configMapKeyRef is a key of a ConfigMap
                                    in the controller's namespace.
                                  properties:
                                    key:
                                      description: key is the key to read.
                                      type: string
                                    name:
                                      default: ""
                                      description: name is the name of the ConfigMap
                                        or Secret.
                                      type: string
                                    optional:
                                      description: optional omits the variable if
                                        the object or key is missing. Otherwise that
                                        is an error.
                                      type: boolean
                                  required:
                                  - key
                                  type: object
                                  x-kubernetes-map-type: atomic
                                fieldRef:
                                  description: |-
                                    fieldRef selects a field of a pod. Steps do not run in pods, so only spec.nodeName and, in a cluster,
                                    metadata.namespace, status.hostIP, status.hostIPs, status.podIP and status.podIPs are supported.
                                  properties:
                                    apiVersion:
                                      description: apiVersion is the schema version
                                        of the path.
                                      type: string
                                    fieldPath:
                                      description: fieldPath is the path of the field,
                                        such as spec.nodeName.
                                      type: string
                                  required:
                                  - fieldPath
                                  type: object
                                  x-kubernetes-map-type: atomic
                                fileKeyRef:
                                  description: fileKeyRef selects a key of a file
                                    in a pod's volume. It has no value, because steps
                                    have no volumes.
                                  properties:
                                    key:
                                      description: key is the key to read.
                                      type: string
                                    optional:
                                      default: false
                                      description: optional allows the file or key
                                        to be missing.
                                      type: boolean
                                    path:
                                      description: path is the path of the file in
                                        the volume.
                                      type: string
                                    volumeName:
                                      description: volumeName is the name of the volume.
                                      type: string
                                  required:
                                  - key
                                  - path
                                  - volumeName
                                  type: object
                                  x-kubernetes-map-type: atomic
                                resourceFieldRef:
                                  description: resourceFieldRef selects a request
                                    or limit of CPU or memory from the package's resources,
                                    which must be set.
                                  properties:
                                    containerName:
                                      description: containerName is the name of the
                                        container.
                                      type: string
                                    divisor:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      description: divisor is the unit of the value.
                                      maxLength: 64
                                      pattern: ^[+-]?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]{1,2})?$
                                      x-kubernetes-int-or-string: true
                                    resource:
                                      description: resource is the resource, such
                                        as limits.cpu.
                                      type: string
                                  required:
                                  - resource
                                  type: object
                                  x-kubernetes-map-type: atomic
                                secretKeyRef:
                                  description: secretKeyRef is a key of a Secret in
                                    the controller's namespace. The controller encrypts
                                    its value for each node's agent.
                                  properties:
                                    key:
                                      description: key is the key to read.
                                      type: string
                                    name:
                                      default: ""
                                      description: name is the name of the ConfigMap
                                        or Secret.
                                      type: string
                                    optional:
                                      description: optional omits the variable if
                                        the object or key is missing. Otherwise that
                                        is an error.
                                      type: boolean
                                  required:
                                  - key
                                  type: object
                                  x-kubernetes-map-type: atomic
                              type: object
                          required:
                          - name
                          type: object
                        maxItems: 64
                        type: array
                        x-kubernetes-list-type: atomic
                      image:
                        description: image is the repository without tag or digest,
                          such as ghcr.io/org/package.
                        maxLength: 255
                        minLength: 1
                        type: string
                      version:
                        description: version is a semantic version and the tag of
                          the image.
                        maxLength: 64
                        pattern: ^v?[0-9]+([.][0-9]+){0,2}(-[0-9A-Za-z.-]+)?([+][0-9A-Za-z.-]+)?$
                        type: string
                    required:
                    - image
                    - version
                    type: object
                  soak:
                    description: soak is how long the node must stay healthy.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: soak must be from 0s to 24h; write a duration such
                        as 30s or 10m
                      rule: duration(self) >= duration('0s') && duration(self) <=
                        duration('24h')
                  testGPUs:
                    description: |-
                      testGPUs tests the GPUs under load once the checks pass, if the node is cordoned. It evicts no pod, and leaves out the GPUs that
                      pods still have. A node that is not tested returns to service all the same.
                    properties:
                      duration:
                        description: duration is how long the GPUs are under load.
                          The default is 1m.
                        maxLength: 32
                        type: string
                        x-kubernetes-validations:
                        - message: duration must be from 1s to 4h; write a duration
                            such as 30s or 10m
                          rule: duration(self) >= duration('1s') && duration(self)
                            <= duration('4h')
                    type: object
                  timeout:
                    description: timeout is how long the node may take to become healthy
                      before the step fails.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: timeout must be from 1s to 24h; write a duration such
                        as 30s or 10m
                      rule: duration(self) >= duration('1s') && duration(self) <=
                        duration('24h')
                type: object
              whenIdle:
                description: |-
                  whenIdle keeps the Maintenance waiting, without a cordon and without using the budget, until the node has no protected pods.
                  New pods can postpone it until evictAfter, or until it expires.
                type: boolean
            required:
            - nodeName
            - reason
            - steps
            type: object
            x-kubernetes-validations:
            - message: nodeName and steps cannot be changed; cancel this Maintenance
                and create a new one
              rule: self.nodeName == oldSelf.nodeName && self.steps == oldSelf.steps
            - message: verify cannot be changed; cancel this Maintenance and create
                a new one
              rule: has(self.verify) == has(oldSelf.verify) && (!has(self.verify)
                || self.verify == oldSelf.verify)
            - message: repair cannot be changed
              rule: has(self.repair) == has(oldSelf.repair) && (!has(self.repair)
                || self.repair == oldSelf.repair)
            - message: a cancellation cannot be undone; create a new Maintenance
              rule: '!has(oldSelf.cancelled) || !oldSelf.cancelled || has(self.cancelled)
                && self.cancelled'
            - message: a release cannot be undone; create a new Maintenance
              rule: '!has(oldSelf.released) || !oldSelf.released || has(self.released)
                && self.released'
            - message: expires must be later than notBefore, or the Maintenance can
                never start
              rule: '!has(self.notBefore) || !has(self.expires) || self.expires >
                self.notBefore'
            - message: evictAfter must not be earlier than notBefore
              rule: '!has(self.notBefore) || !has(self.evictAfter) || self.evictAfter
                >= self.notBefore'
            - message: a repair cannot have notBefore or evictAfter; request a reboot
                or a hold with these dates
              rule: '!has(self.repair) || !has(self.notBefore) && !has(self.evictAfter)'
          status:
            default:
              observedGeneration: -1
            description: MaintenanceStatus is the progress of a Maintenance. Only
              the controller writes it.
            properties:
              admission:
                description: |-
                  admission has the state of the drain and the node's earlier conditions. After any result but Quarantined, it
                  only lists the objects of the health gate that were not ready at the start. While the Maintenance waits, it is the
                  withdrawn admission of its last turn, or unset.
                properties:
                  batch:
                    description: batch is the number of the node's batch, starting
                      at 1.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  before:
                    description: before has the node's conditions at the time of admission.
                      The health gate compares with them.
                    items:
                      description: ConditionBefore is a node condition at the time
                        of admission.
                      properties:
                        host:
                          description: host is what the node's agent had reported.
                            Only one entry has it, and none if no agent had reported.
                          properties:
                            failing:
                              description: failing lists the checks that did not pass.
                              items:
                                description: FailingCheck is a check that does not
                                  pass before or after the work on the host.
                                properties:
                                  check:
                                    description: check is the name of the check.
                                    maxLength: 253
                                    type: string
                                  class:
                                    description: class is that of the check in the
                                      Host. Only an admission records it.
                                    maxLength: 32
                                    type: string
                                  condition:
                                    description: condition is the type of the node
                                      condition that the check feeds.
                                    maxLength: 316
                                    type: string
                                  reason:
                                    description: reason is the reason of the check.
                                    maxLength: 1024
                                    type: string
                                  status:
                                    description: 'status is the verdict: degraded,
                                      fatal or unknown.'
                                    enum:
                                    - degraded
                                    - fatal
                                    - unknown
                                    type: string
                                required:
                                - check
                                - reason
                                - status
                                type: object
                              maxItems: 64
                              type: array
                              x-kubernetes-list-type: atomic
                            offeredGPUs:
                              description: offeredGPUs is true if the node offered
                                GPUs to pods. It must offer some again to pass the
                                health gate.
                              type: boolean
                            shortages:
                              description: shortages lists the kinds of physical devices
                                that were already incomplete.
                              items:
                                description: |-
                                  DeviceShortage is a kind of physical device of which a host once had more. It ends when the devices return, or with
                                  `nodeagent inventory accept`.
                                properties:
                                  check:
                                    description: check is the name of the check that
                                      counts them.
                                    maxLength: 253
                                    type: string
                                  condition:
                                    description: condition is the type of the node
                                      condition that the check feeds.
                                    maxLength: 316
                                    type: string
                                  expected:
                                    description: expected is the highest number that
                                      the host has had since its inventory was last
                                      accepted.
                                    format: int32
                                    maximum: 2147483647
                                    minimum: -2147483648
                                    type: integer
                                  kind:
                                    description: kind names the devices, such as GPUs.
                                    maxLength: 64
                                    type: string
                                  present:
                                    description: present is the number that the host
                                      has now.
                                    format: int32
                                    maximum: 2147483647
                                    minimum: -2147483648
                                    type: integer
                                  seenSinceBoot:
                                    description: seenSinceBoot also counts the devices
                                      that the host has lost since it booted.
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
                          type: object
                        status:
                          description: status is the status that the condition had.
                          enum:
                          - "True"
                          - "False"
                          - Unknown
                          type: string
                        type:
                          description: type is the condition type.
                          maxLength: 316
                          type: string
                      required:
                      - status
                      - type
                      type: object
                    maxItems: 32
                    type: array
                    x-kubernetes-list-map-keys:
                    - type
                    x-kubernetes-list-type: map
                  closed:
                    description: closed is when the node passed the health gate, by
                      the controller's clock.
                    format: date-time
                    maxItems: 0
                    minItems: 1
                    pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                    type: string
                  compartment:
                    description: compartment is the compartment in which the node
                      was admitted.
                    maxLength: 63
                    type: string
                  drainBegan:
                    description: |-
                      drainBegan is when the drain started, by the controller's clock. It is set only if the drain has a timeout and did not finish
                      at once. It is removed while the drain is paused, and when a new revision or id restarts it.
                    format: date-time
                    maxItems: 0
                    minItems: 1
                    pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                    type: string
                  drainTook:
                    description: drainTook is how long the drain had lasted when it
                      was last paused.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: drainTook must not be negative
                      rule: duration(self) >= duration('0s')
                  drained:
                    description: drained is true once the node has been drained. Packages
                      with an interrupt wait for that.
                    type: boolean
                  id:
                    description: id identifies the admission. The agent reports it
                      back, and reboots at most once for it.
                    maxLength: 64
                    minLength: 1
                    type: string
                  knownFaults:
                    description: knownFaults lists the faults that are not new if
                      they occur after the node's return.
                    items:
                      description: KnownFault is a fault that a node had before some
                        work, or a check that did not pass at its end.
                      properties:
                        check:
                          description: check is the name of the check.
                          maxLength: 253
                          type: string
                        reason:
                          description: reason is the reason of the check. If it is
                            empty, every reason matches.
                          maxLength: 1024
                          type: string
                      required:
                      - check
                      type: object
                    maxItems: 128
                    type: array
                    x-kubernetes-list-type: atomic
                  notAfter:
                    description: notAfter is the deadline for starting disruptive
                      work, by the controller's clock.
                    format: date-time
                    maxItems: 0
                    minItems: 1
                    pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                    type: string
                  outcome:
                    description: outcome closes the admission, so that nothing more
                      starts. It is empty while the admission is open.
                    enum:
                    - Succeeded
                    - Withdrawn
                    - Aborted
                    type: string
                  picked:
                    description: picked is when the node was admitted.
                    format: date-time
                    maxItems: 0
                    minItems: 1
                    pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                    type: string
                  reason:
                    description: reason is why the admission was aborted.
                    maxLength: 64
                    type: string
                  waitBegan:
                    description: |-
                      waitBegan is when the wait for protected pods started, by the controller's clock. It is set only if the wait has a timeout.
                      It is removed in the same cases as drainBegan, and when the pods have finished.
                    format: date-time
                    maxItems: 0
                    minItems: 1
                    pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                    type: string
                  waitTook:
                    description: waitTook is how long that wait had lasted when it
                      was last paused.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: waitTook must not be negative
                      rule: duration(self) >= duration('0s')
                  waited:
                    description: waited is true once that wait is over. From then
                      on the node stays cordoned.
                    type: boolean
                required:
                - id
                - notAfter
                type: object
              attempts:
                description: attempts lists the steps that have started.
                items:
                  description: Attempt is one run of a step.
                  properties:
                    action:
                      description: action is the action of the step, or verifyGPUs
                        or verifyPackage for an active test after it.
                      type: string
                    actionTime:
                      description: actionTime is when the action was requested.
                      format: date-time
                      maxItems: 0
                      minItems: 1
                      pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                      type: string
                    bootIDAfter:
                      description: bootIDAfter is the node's boot ID when the attempt
                        ended.
                      type: string
                    bootIDBefore:
                      description: bootIDBefore is the node's boot ID when the action
                        was requested.
                      type: string
                    digest:
                      description: digest is the digest of the image that a package
                        step ran, as the node's agent reported it.
                      maxLength: 135
                      type: string
                    endTime:
                      description: endTime is when the attempt ended.
                      format: date-time
                      maxItems: 0
                      minItems: 1
                      pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                      type: string
                    labelTime:
                      description: labelTime is when the Node had received the label
                        of a provider step.
                      format: date-time
                      maxItems: 0
                      minItems: 1
                      pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                      type: string
                    message:
                      description: message explains the result.
                      maxLength: 1024
                      type: string
                    nodeAway:
                      description: |-
                        nodeAway is true if the attempt failed while the node was not Ready, its agent did not report, or it had only just returned.
                        If that led to a quarantine, the node is verified once when it is back.
                      type: boolean
                    providerIdleTime:
                      description: providerIdleTime is since when nothing has shown
                        that the provider still works on the node. The wait ends an
                        hour later.
                      format: date-time
                      maxItems: 0
                      minItems: 1
                      pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                      type: string
                    result:
                      description: result is Succeeded, Failed, TimedOut, NotVerified,
                        NotTested or Stopped. It is empty until the attempt ends.
                      maxLength: 32
                      type: string
                    startTime:
                      description: startTime is when the attempt started, before its
                        drain.
                      format: date-time
                      maxItems: 0
                      minItems: 1
                      pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                      type: string
                    step:
                      description: step is the index of the step.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    verifyTime:
                      description: verifyTime is when the action had finished and
                        the verification started.
                      format: date-time
                      maxItems: 0
                      minItems: 1
                      pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                      type: string
                  required:
                  - action
                  - startTime
                  - step
                  type: object
                maxItems: 24
                type: array
                x-kubernetes-list-type: atomic
              bootID:
                description: bootID is the node's boot ID when the controller first
                  saw the request, or at notBefore. Any later boot satisfies a requested
                  reboot.
                maxLength: 64
                type: string
              changedParts:
                description: changedParts lists the parts that were replaced between
                  the evidence and the end of the quarantine.
                items:
                  description: PartChange is a part of the Evidence that has left
                    the host, and the one that has taken its place.
                  properties:
                    address:
                      description: address is the PCI address that the old part had.
                      maxLength: 64
                      type: string
                    faulty:
                      description: faulty is true if the old part is one of faultyParts.
                      type: boolean
                    kind:
                      description: kind is GPU, RDMACard, Disk or System.
                      enum:
                      - GPU
                      - RDMACard
                      - Disk
                      - System
                      type: string
                    new:
                      description: new is the serial number of the new part, or else
                        its UUID.
                      maxLength: 64
                      type: string
                    old:
                      description: old is the serial number of the old part, or else
                        its UUID.
                      maxLength: 64
                      type: string
                    time:
                      description: time is when the controller noticed the new part.
                      format: date-time
                      maxItems: 0
                      minItems: 1
                      pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                      type: string
                  required:
                  - kind
                  - new
                  - time
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              closeTime:
                description: closeTime is when a repair or an urgent hold that has
                  to wait cordoned its node.
                format: date-time
                maxItems: 0
                minItems: 1
                pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                type: string
              conditions:
                description: |-
                  conditions are Drained, which is True while the node is drained, and Finished. RemovalAnnounced is True if another tool
                  has announced that it removes the node, and False if the work may be the reason. DrainStarted has the time of the first eviction, and PodsLeft names
                  the pods that the drain leaves. Reconciling is present while work remains, and Stalled if the request has failed.
                  SafeToSwitchOff is present during a quarantine or a hold, and names the pods that remain. It is not updated while no controller runs, so use kubectl fettle ticket.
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
              endTime:
                description: endTime is when the Maintenance finished.
                format: date-time
                maxItems: 0
                minItems: 1
                pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                type: string
              evictedPods:
                description: evictedPods are the pods that the drains have evicted
                  or deleted. A restore loses them, and a change of leader can lose
                  the latest.
                properties:
                  count:
                    description: count is the number of pods.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  names:
                    description: names has the first 32, as NAMESPACE/NAME.
                    items:
                      maxLength: 317
                      type: string
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: atomic
                required:
                - count
                type: object
              evidence:
                description: evidence is saved before the first step of an urgent
                  repair, or else when the node is quarantined.
                properties:
                  faults:
                    description: faults are the checks for which the node was taken
                      out of service.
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
                  faultyParts:
                    description: faultyParts are the GPUs and RDMA cards that the
                      faults name.
                    items:
                      description: Part is a device with the fields of its DeviceGroup.
                      properties:
                        address:
                          description: |-
                            address is the PCI address or the SCSI address, as in the subjects of checks. Another device may have taken the address and
                            the name of a missing one.
                          maxLength: 64
                          type: string
                        firmware:
                          description: firmware is the firmware version.
                          maxLength: 64
                          type: string
                        kind:
                          description: kind is GPU, RDMACard or Disk.
                          enum:
                          - GPU
                          - RDMACard
                          - Disk
                          - System
                          type: string
                        model:
                          description: model is the product name.
                          maxLength: 64
                          type: string
                        name:
                          description: name is the name of the RDMA device or the
                            disk, such as mlx5_3 or nvme0n1.
                          maxLength: 64
                          type: string
                        partNumber:
                          description: partNumber is the manufacturer's part number.
                          maxLength: 64
                          type: string
                        serial:
                          description: serial is the serial number of the board.
                          maxLength: 64
                          type: string
                        slot:
                          description: 'slot has the firmware''s name of the PCI slot,
                            and a GPU''s position on its baseboard: "31", "28 (module
                            2)" or "module 4".'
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
                      - kind
                      type: object
                    maxItems: 256
                    type: array
                    x-kubernetes-list-type: atomic
                  faultySince:
                    description: faultySince is when the oldest open fault of the
                      node's hardware began, by the agent's record.
                    format: date-time
                    maxItems: 0
                    minItems: 1
                    pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                    type: string
                  gpuDriver:
                    description: gpuDriver is the version of the GPUs' kernel driver.
                    maxLength: 64
                    type: string
                  kernelVersion:
                    description: kernelVersion is that of the Node.
                    maxLength: 128
                    type: string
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
                  otherChecks:
                    description: otherChecks are the other checks that were fatal
                      or degraded.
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
                  otherParts:
                    description: otherParts have only their place and identity. They
                      are removed when the node returns to service.
                    items:
                      description: Part is a device with the fields of its DeviceGroup.
                      properties:
                        address:
                          description: |-
                            address is the PCI address or the SCSI address, as in the subjects of checks. Another device may have taken the address and
                            the name of a missing one.
                          maxLength: 64
                          type: string
                        firmware:
                          description: firmware is the firmware version.
                          maxLength: 64
                          type: string
                        kind:
                          description: kind is GPU, RDMACard or Disk.
                          enum:
                          - GPU
                          - RDMACard
                          - Disk
                          - System
                          type: string
                        model:
                          description: model is the product name.
                          maxLength: 64
                          type: string
                        name:
                          description: name is the name of the RDMA device or the
                            disk, such as mlx5_3 or nvme0n1.
                          maxLength: 64
                          type: string
                        partNumber:
                          description: partNumber is the manufacturer's part number.
                          maxLength: 64
                          type: string
                        serial:
                          description: serial is the serial number of the board.
                          maxLength: 64
                          type: string
                        slot:
                          description: 'slot has the firmware''s name of the PCI slot,
                            and a GPU''s position on its baseboard: "31", "28 (module
                            2)" or "module 4".'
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
                      - kind
                      type: object
                    maxItems: 256
                    type: array
                    x-kubernetes-list-type: atomic
                  providerID:
                    description: providerID is that of the Node.
                    maxLength: 512
                    type: string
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
                  time:
                    description: time is when the evidence was saved.
                    format: date-time
                    maxItems: 0
                    minItems: 1
                    pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                    type: string
                  truncated:
                    description: truncated is true if items were left out to meet
                      the size limit.
                    type: boolean
                required:
                - time
                type: object
              expiryDelaySeconds:
                description: expiryDelaySeconds is how much earlier pauses have added
                  to the default expiry.
                format: int64
                type: integer
              expiryPauseTime:
                description: expiryPauseTime is since when the default expiry has
                  been paused, or unset if it runs.
                format: date-time
                maxItems: 0
                minItems: 1
                pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                type: string
              failedReleases:
                description: failedReleases is the value that spec.releaseRequests
                  had when the node last failed the verification of a release.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              gpuTest:
                description: gpuTest is the result of the latest load test of this
                  Maintenance. A restore loses the results of the single GPUs.
                properties:
                  gpus:
                    description: gpus has the result of each GPU. It is empty if the
                      test could not start.
                    items:
                      description: TestedGPU is the result of a load test for one
                        GPU.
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
                              description: fromHostMBps is the speed of copies from
                                the host in MB/s.
                              format: int32
                              maximum: 2147483647
                              minimum: -2147483648
                              type: integer
                            integerGOPS:
                              description: integerGOPS is the speed of 32-bit integer
                                arithmetic, in billions of operations per second.
                              format: int32
                              maximum: 2147483647
                              minimum: -2147483648
                              type: integer
                            memoryBusGBps:
                              description: memoryBusGBps is the limit of that speed,
                                from the memory's clock and the width of its bus.
                              format: int32
                              maximum: 2147483647
                              minimum: -2147483648
                              type: integer
                            memoryGBps:
                              description: memoryGBps is the speed of the memory in
                                GB/s, reads and writes together.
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
                              description: toHostMBps is the speed of copies to the
                                host in MB/s.
                              format: int32
                              maximum: 2147483647
                              minimum: -2147483648
                              type: integer
                            toPeerMBps:
                              description: toPeerMBps is the speed of copies to the
                                slowest peer in MB/s.
                              format: int32
                              maximum: 2147483647
                              minimum: -2147483648
                              type: integer
                            watts:
                              description: watts is the highest power that was read
                                during the test.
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
                          description: message explains the reason, or why the GPU
                            was not tested.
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
                    description: message counts the GPUs, and names those that have
                      not passed.
                    maxLength: 512
                    type: string
                  result:
                    description: result is Failed if any GPU has failed, Passed if
                      all have passed, and otherwise NotTested.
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
              handoverTime:
                description: handoverTime is when the quarantined node was first safe
                  to switch off. No repair starts on it from then until its release.
                format: date-time
                maxItems: 0
                minItems: 1
                pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                type: string
              harmed:
                description: harmed is true if the steps have left the node worse
                  than they found it. That counts towards a halt.
                type: boolean
              message:
                description: message explains the reason.
                maxLength: 1024
                type: string
              nodeUID:
                description: |-
                  nodeUID is the UID of the Node. Only a hold continues on another Node with the same name. The field is empty while the hold
                  waits for one.
                type: string
              observedGeneration:
                description: observedGeneration is the generation that this status
                  describes. It is -1 until the first report.
                format: int64
                type: integer
              phase:
                description: |-
                  phase is Waiting, Draining, Working, OnHold or Verifying. A finished Maintenance is Succeeded, SelfHealed, Cancelled or
                  Quarantined.
                enum:
                - Waiting
                - Draining
                - Working
                - OnHold
                - Verifying
                - Succeeded
                - SelfHealed
                - Cancelled
                - Quarantined
                type: string
              reason:
                description: reason is why a finished Maintenance ended in its phase.
                maxLength: 64
                type: string
              recheck:
                description: |-
                  recheck is the latest attempt to verify the node during its quarantine. Its action is verify, and then verifyGPUs and
                  verifyPackage for the active tests. The node stays quarantined until it has passed.
                properties:
                  action:
                    description: action is the action of the step, or verifyGPUs or
                      verifyPackage for an active test after it.
                    type: string
                  actionTime:
                    description: actionTime is when the action was requested.
                    format: date-time
                    maxItems: 0
                    minItems: 1
                    pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                    type: string
                  bootIDAfter:
                    description: bootIDAfter is the node's boot ID when the attempt
                      ended.
                    type: string
                  bootIDBefore:
                    description: bootIDBefore is the node's boot ID when the action
                      was requested.
                    type: string
                  digest:
                    description: digest is the digest of the image that a package
                      step ran, as the node's agent reported it.
                    maxLength: 135
                    type: string
                  endTime:
                    description: endTime is when the attempt ended.
                    format: date-time
                    maxItems: 0
                    minItems: 1
                    pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                    type: string
                  labelTime:
                    description: labelTime is when the Node had received the label
                      of a provider step.
                    format: date-time
                    maxItems: 0
                    minItems: 1
                    pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                    type: string
                  message:
                    description: message explains the result.
                    maxLength: 1024
                    type: string
                  nodeAway:
                    description: |-
                      nodeAway is true if the attempt failed while the node was not Ready, its agent did not report, or it had only just returned.
                      If that led to a quarantine, the node is verified once when it is back.
                    type: boolean
                  providerIdleTime:
                    description: providerIdleTime is since when nothing has shown
                      that the provider still works on the node. The wait ends an
                      hour later.
                    format: date-time
                    maxItems: 0
                    minItems: 1
                    pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                    type: string
                  result:
                    description: result is Succeeded, Failed, TimedOut, NotVerified,
                      NotTested or Stopped. It is empty until the attempt ends.
                    maxLength: 32
                    type: string
                  startTime:
                    description: startTime is when the attempt started, before its
                      drain.
                    format: date-time
                    maxItems: 0
                    minItems: 1
                    pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                    type: string
                  step:
                    description: step is the index of the step.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  verifyTime:
                    description: verifyTime is when the action had finished and the
                      verification started.
                    format: date-time
                    maxItems: 0
                    minItems: 1
                    pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                    type: string
                required:
                - action
                - startTime
                - step
                type: object
              releaseReason:
                description: |-
                  releaseReason is why a quarantine ended: Released by a user, PartReplaced, NodeDeleted, Recovered because the fault ended,
                  Silenced, or Superseded by another repair.
                maxLength: 32
                type: string
              releaseTime:
                description: releaseTime is when a quarantine ended.
                format: date-time
                maxItems: 0
                minItems: 1
                pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                type: string
              startTime:
                description: startTime is when the node was admitted.
                format: date-time
                maxItems: 0
                minItems: 1
                pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                type: string
              trigger:
                description: trigger is the fault of a repair, as last seen before
                  a step.
                properties:
                  bootID:
                    description: bootID is the last boot in which the fault of a rule
                      with finishJobs was seen.
                    maxLength: 64
                    type: string
                  check:
                    description: check is the name of the failed check.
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
                    description: codes has the error codes that the check reports
                      for each subject.
                    maxProperties: 17
                    type: object
                  condition:
                    description: condition is the type of the node condition.
                    type: string
                  message:
                    description: message is the message of the check.
                    maxLength: 1024
                    type: string
                  policy:
                    description: policy is the name of the RepairPolicy.
                    type: string
                  reason:
                    description: reason is the reason of the check, or the status
                      of the condition.
                    type: string
                  rule:
                    description: rule is the name of the rule.
                    type: string
                  since:
                    description: since is when the fault began.
                    format: date-time
                    maxItems: 0
                    minItems: 1
                    pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                    type: string
                  subjects:
                    description: subjects are the faulty things that the matching
                      checks name, such as PCI addresses.
                    items:
                      type: string
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: atomic
                required:
                - policy
                - reason
                - rule
                type: object
              waitingFor:
                description: waitingFor is why the Maintenance does not proceed.
                properties:
                  message:
                    description: message explains the reason.
                    maxLength: 1024
                    type: string
                  reason:
                    description: reason is one of the documented reasons.
                    maxLength: 64
                    type: string
                required:
                - reason
                type: object
            type: object
        required:
        - spec
        type: object
    selectableFields:
    - jsonPath: .spec.nodeName
    served: true
    storage: true
    subresources:
      status: {}
