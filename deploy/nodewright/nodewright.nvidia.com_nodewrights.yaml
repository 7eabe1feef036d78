---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
    controller-gen.kubebuilder.io/version: v0.23.0
    fettle.dev/schema: "1"
  name: nodewrights.nodewright.nvidia.com
spec:
  group: nodewright.nvidia.com
  names:
    categories:
    - fettle
    kind: NodeWright
    listKind: NodeWrightList
    plural: nodewrights
    singular: nodewright
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.status
      name: Status
      type: string
    - jsonPath: .spec.priority
      name: Priority
      type: integer
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.nodesInProgress
      name: Nodes In-Progress
      type: integer
    - jsonPath: .status.completeNodes
      name: Complete Nodes
      type: string
    - jsonPath: .status.packageList
      name: Packages
      type: string
    - jsonPath: .spec.deploymentPolicy
      name: Policy
      type: string
    - jsonPath: .status.conditions[?(@.type=="AgentsSilent")].reason
      name: Agents
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: NodeWright applies packages to the hosts of the selected nodes.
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
            description: NodeWrightSpec sets the packages, the nodes and the pace
              of a rollout.
            properties:
              additionalTolerations:
                description: additionalTolerations allow work on nodes with further
                  taints.
                items:
                  description: Toleration matches taints, like the toleration of a
                    pod.
                  properties:
                    effect:
                      description: effect is the taint effect. Empty matches all effects.
                      type: string
                    key:
                      description: key is the taint key. An empty key with the operator
                        Exists matches all taints.
                      type: string
                    operator:
                      description: operator is Equal (the default) or Exists. Lt and
                        Gt need the controller flag --toleration-comparison.
                      type: string
                    tolerationSeconds:
                      description: tolerationSeconds has no effect on host work.
                      format: int64
                      type: integer
                    value:
                      description: value is compared with the value of the taint.
                      type: string
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              autoTaintNewNodes:
                description: autoTaintNewNodes makes the controller add that taint
                  to new nodes. It needs runtimeRequired.
                type: boolean
              deploymentPolicy:
                description: deploymentPolicy is the name of the DeploymentPolicy
                  to use.
                maxLength: 253
                type: string
              deploymentPolicyOptions:
                description: deploymentPolicyOptions overrides settings of the policy
                  for this NodeWright.
                properties:
                  resetBatchStateOnCompletion:
                    description: resetBatchStateOnCompletion overrides the policy's
                      field of the same name.
                    type: boolean
                type: object
              drainConfig:
                description: drainConfig configures the drain before an interrupt.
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
              interruptionBudget:
                description: |-
                  interruptionBudget limits how many selected nodes are worked on at once. By default, the FleetPolicy's maxUnavailable
                  does, also if no package has an interrupt.
                properties:
                  count:
                    description: count is a number of nodes.
                    format: int32
                    maximum: 2147483647
                    minimum: 0
                    type: integer
                  percent:
                    description: percent is a percentage of the selected nodes, rounded
                      down, and at least one node.
                    format: int32
                    maximum: 100
                    minimum: 0
                    type: integer
                type: object
                x-kubernetes-validations:
                - message: interruptionBudget takes percent or count, not both
                  rule: '!has(self.percent) || !has(self.count)'
              nodeSelectors:
                description: nodeSelectors selects nodes by label. Empty selects every
                  node of the cluster.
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
              packages:
                additionalProperties:
                  description: Package is an image with steps that run on the host,
                    and its settings.
                  properties:
                    agentImageOverride:
                      description: agentImageOverride is accepted for compatibility.
                        Its only effect is that a change retries a failed stage.
                      maxLength: 512
                      type: string
                    configInterrupts:
                      additionalProperties:
                        description: Interrupt is a disruptive action, such as a reboot,
                          that makes a package take effect.
                        properties:
                          services:
                            description: services are restarted in this order, for
                              the type service.
                            items:
                              maxLength: 255
                              minLength: 1
                              type: string
                            maxItems: 64
                            type: array
                            x-kubernetes-list-type: atomic
                          type:
                            description: type is service, reboot, noop or restartAllServices.
                            enum:
                            - service
                            - reboot
                            - noop
                            - restartAllServices
                            type: string
                        required:
                        - type
                        type: object
                      description: configInterrupts maps keys of configMap to the
                        interrupt that runs when the key changes. Keys may contain
                        the wildcard *.
                      maxProperties: 32
                      type: object
                    configMap:
                      additionalProperties:
                        type: string
                      description: configMap maps the names of configuration files
                        to their contents.
                      maxProperties: 128
                      type: object
                      x-kubernetes-validations:
                      - message: keys of configMap must be file names of letters,
                          digits, '-', '_' and '.'
                        rule: self.all(key, key.matches('^[-._a-zA-Z0-9]{1,253}$'))
                    containerSHA:
                      description: containerSHA pins the image to a digest. Changing
                        only this field is not an upgrade.
                      pattern: ^sha256:[0-9a-f]{64}$
                      type: string
                    dependsOn:
                      additionalProperties:
                        description: PackageVersion is the version of a package.
                        maxLength: 128
                        type: string
                      description: dependsOn maps the names of packages that must
                        complete first to their versions.
                      maxProperties: 64
                      type: object
                      x-kubernetes-validations:
                      - message: a dependency must have a version
                        rule: self.all(name, size(self[name]) > 0)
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
                              is replaced with an earlier variable, and $$ with $.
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
                                    description: optional omits the variable if the
                                      object or key is missing. Otherwise that is
                                      an error.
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
                                description: fileKeyRef selects a key of a file in
                                  a pod's volume. It has no value, because steps have
                                  no volumes.
                                properties:
                                  key:
                                    description: key is the key to read.
                                    type: string
                                  optional:
                                    default: false
                                    description: optional allows the file or key to
                                      be missing.
                                    type: boolean
                                  path:
                                    description: path is the path of the file in the
                                      volume.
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
                                description: resourceFieldRef selects a request or
                                  limit of CPU or memory from the package's resources,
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
                                    description: resource is the resource, such as
                                      limits.cpu.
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
                                    description: optional omits the variable if the
                                      object or key is missing. Otherwise that is
                                      an error.
                                    type: boolean
                                required:
                                - key
                                type: object
                                x-kubernetes-map-type: atomic
                            type: object
                        required:
                        - name
                        type: object
                      maxItems: 128
                      type: array
                      x-kubernetes-list-type: atomic
                    gracefulShutdown:
                      description: gracefulShutdown is how long a stopped step has
                        to exit. The default is 30s.
                      maxLength: 32
                      type: string
                      x-kubernetes-validations:
                      - message: gracefulShutdown must not be negative; write a duration
                          such as 30s or 10m
                        rule: duration(self) >= duration('0s')
                    image:
                      description: image is the repository without tag or digest,
                        such as ghcr.io/org/package.
                      maxLength: 255
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: image must be a repository without tag, digest and
                          spaces; version is the tag, containerSHA the digest
                        rule: '!self.matches(''[\\s@]'') && !self.split(''/'')[size(self.split(''/''))
                          - 1].contains('':'')'
                    interrupt:
                      description: interrupt runs after the package has been applied
                        and configured.
                      properties:
                        services:
                          description: services are restarted in this order, for the
                            type service.
                          items:
                            maxLength: 255
                            minLength: 1
                            type: string
                          maxItems: 64
                          type: array
                          x-kubernetes-list-type: atomic
                        type:
                          description: type is service, reboot, noop or restartAllServices.
                          enum:
                          - service
                          - reboot
                          - noop
                          - restartAllServices
                          type: string
                      required:
                      - type
                      type: object
                    name:
                      description: name must not be set. The name of a package is
                        its key in packages.
                      maxLength: 63
                      type: string
                    resources:
                      description: resources limits the CPU and memory of the steps.
                        Set all four fields or none.
                      properties:
                        cpuLimit:
                          anyOf:
                          - type: integer
                          - type: string
                          description: cpuLimit is the maximum CPU use.
                          maxLength: 64
                          pattern: ^[+-]?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]{1,2})?$
                          x-kubernetes-int-or-string: true
                        cpuRequest:
                          anyOf:
                          - type: integer
                          - type: string
                          description: cpuRequest is the share of CPU time when the
                            CPUs are busy.
                          maxLength: 64
                          pattern: ^[+-]?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]{1,2})?$
                          x-kubernetes-int-or-string: true
                        memoryLimit:
                          anyOf:
                          - type: integer
                          - type: string
                          description: memoryLimit is the maximum memory use.
                          maxLength: 64
                          pattern: ^[+-]?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]{1,2})?$
                          x-kubernetes-int-or-string: true
                        memoryRequest:
                          anyOf:
                          - type: integer
                          - type: string
                          description: memoryRequest is the memory that is protected
                            from reclaim.
                          maxLength: 64
                          pattern: ^[+-]?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]{1,2})?$
                          x-kubernetes-int-or-string: true
                      type: object
                      x-kubernetes-validations:
                      - message: resources takes all four of cpuRequest, cpuLimit,
                          memoryRequest and memoryLimit, or none
                        rule: has(self.cpuRequest) && has(self.cpuLimit) && has(self.memoryRequest)
                          && has(self.memoryLimit)
                    stageTimeout:
                      description: |-
                        stageTimeout limits each attempt at a stage, and an interrupt as a whole. The default is 1h. With 0, a stage has no limit
                        and an interrupt has two hours.
                      maxLength: 32
                      type: string
                      x-kubernetes-validations:
                      - message: stageTimeout must not be negative; write a duration
                          such as 30s or 10m
                        rule: duration(self) >= duration('0s')
                    uninstall:
                      description: uninstall declares that the package can be uninstalled,
                        and requests it.
                      properties:
                        apply:
                          description: apply uninstalls the package from all selected
                            nodes.
                          type: boolean
                        enabled:
                          description: enabled declares that the package has uninstall
                            steps.
                          type: boolean
                      type: object
                      x-kubernetes-validations:
                      - message: uninstall.apply needs uninstall.enabled
                        rule: '!has(self.apply) || !self.apply || has(self.enabled)
                          && self.enabled'
                    version:
                      description: version is a semantic version and the tag of the
                        image. A change is an upgrade or a downgrade.
                      maxLength: 128
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: version must be a semantic version, like 1.2.3
                        rule: self.matches('^v?[0-9]+([.][0-9]+){0,2}(-[0-9A-Za-z-]+([.][0-9A-Za-z-]+)*)?([+][0-9A-Za-z-]+([.][0-9A-Za-z-]+)*)?$')
                  required:
                  - image
                  - version
                  type: object
                description: packages maps package names to packages.
                maxProperties: 64
                type: object
                x-kubernetes-validations:
                - message: names of packages must match ^[a-z][-a-z0-9]{0,41}[a-z]$
                  rule: self.all(name, name.matches('^[a-z][-a-z0-9]{0,41}[a-z]$'))
                - message: name must not be set; the key of a package is its name
                  rule: self.all(name, !has(self[name].name) || size(self[name].name)
                    == 0)
                - message: dependsOn must name packages of this NodeWright
                  rule: self.all(name, !has(self[name].dependsOn) || self[name].dependsOn.all(other,
                    other in self))
                - message: every key of configInterrupts must match a key of configMap
                  rule: 'self.all(name, !has(self[name].configInterrupts) || self[name].configInterrupts.all(key,
                    has(self[name].configMap) && (key.contains(''*'') ? self[name].configMap.exists(c,
                    c.matches(''^'' + key.replace(''.'', ''[.]'').replace(''*'', ''.*'')
                    + ''$'')) : key in self[name].configMap)))'
              podNonInterruptConfig:
                description: podNonInterruptConfig configures the wait for protected
                  pods. By default the node is cordoned first, and there is no timeout.
                properties:
                  beforeCordon:
                    description: beforeCordon keeps the node schedulable during the
                      wait, also for protected pods. The node still counts against
                      all budgets.
                    type: boolean
                  onTimeout:
                    default: Wait
                    description: |-
                      onTimeout is the action after the timeout. Wait fails the node, which keeps its slot and continues when the pods finish.
                      Abort fails the node and releases it and its slot. Drain drains the protected pods like all others.
                    enum:
                    - Wait
                    - Abort
                    - Drain
                    type: string
                  timeout:
                    description: timeout limits the wait on each node. Unset or 0
                      means no limit. Time during a pause does not count.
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
              podNonInterruptLabels:
                description: |-
                  podNonInterruptLabels selects protected pods, which must finish or leave before the node is drained. The selectors of the
                  FleetPolicy add to it. If that has protectedPods, so do the jobs that no selector names.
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
              priority:
                default: 200
                description: priority orders NodeWrights. Lower values run first,
                  and equal values run in name order.
                format: int32
                maximum: 2147483647
                minimum: 1
                type: integer
              runtimeRequired:
                description: runtimeRequired keeps the runtime-required taint on a
                  node until this NodeWright is complete there.
                type: boolean
              runtimeRequiredCordonAfter:
                description: runtimeRequiredCordonAfter leaves the node cordoned when
                  that taint is removed.
                type: boolean
              sequencing:
                default: node
                description: |-
                  sequencing is node to keep that order on each node, or all to make later NodeWrights wait until this one is complete on all
                  its nodes.
                enum:
                - node
                - all
                type: string
              serial:
                description: serial runs one package at a time on a node.
                type: boolean
            type: object
            x-kubernetes-validations:
            - message: deploymentPolicy and interruptionBudget are mutually exclusive
              rule: '!has(self.interruptionBudget) || !has(self.deploymentPolicy)
                || size(self.deploymentPolicy) == 0'
          status:
            default:
              observedGeneration: -1
            description: NodeWrightStatus is the progress of a rollout. Its lists
              have at most 100 nodes.
            properties:
              compartmentStatuses:
                additionalProperties:
                  description: CompartmentStatus is the progress of a compartment.
                  properties:
                    batchState:
                      description: batchState is the progress of the batches.
                      properties:
                        began:
                          description: began is when the batches were last reset.
                            Nodes that were admitted earlier belong to no batch.
                          format: date-time
                          maxItems: 0
                          minItems: 1
                          pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                          type: string
                        completedNodes:
                          description: completedNodes is the number of complete nodes
                            when the batch state was last recorded.
                          format: int32
                          maximum: 2147483647
                          minimum: -2147483648
                          type: integer
                        consecutiveFailures:
                          description: consecutiveFailures is the number of consecutive
                            failed batches.
                          format: int32
                          maximum: 2147483647
                          minimum: -2147483648
                          type: integer
                        currentBatch:
                          description: currentBatch is the number of the current batch.
                          format: int32
                          maximum: 2147483647
                          minimum: -2147483648
                          type: integer
                        failedNodes:
                          description: failedNodes is the number of failed nodes when
                            the batch state was last recorded.
                          format: int32
                          maximum: 2147483647
                          minimum: -2147483648
                          type: integer
                        lastBatchFailed:
                          description: lastBatchFailed is true if the last finished
                            batch failed.
                          type: boolean
                        lastBatchSize:
                          description: lastBatchSize is the size of the last finished
                            batch.
                          format: int32
                          maximum: 2147483647
                          minimum: -2147483648
                          type: integer
                        packages:
                          description: |-
                            packages is a hash of the package names and versions that the batches apply to. With resetBatchStateOnCompletion, a change
                            resets the batches.
                          maxLength: 64
                          type: string
                        shouldStop:
                          description: shouldStop is true while the compartment is
                            halted.
                          type: boolean
                      required:
                      - completedNodes
                      - consecutiveFailures
                      - currentBatch
                      - failedNodes
                      - lastBatchFailed
                      - lastBatchSize
                      - shouldStop
                      type: object
                    ceiling:
                      description: ceiling is the number of nodes that the budget
                        allows at once.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    completed:
                      description: completed is the number of complete nodes.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    inProgress:
                      description: inProgress is the number of nodes being worked
                        on.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    matched:
                      description: matched is the number of nodes in the compartment.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    progressPercent:
                      description: progressPercent is the percentage of nodes that
                        are complete or have failed.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                  required:
                  - ceiling
                  - completed
                  - inProgress
                  - matched
                  - progressPercent
                  type: object
                description: compartmentStatuses has the progress of each compartment.
                type: object
                x-kubernetes-map-type: atomic
              completeNodes:
                description: completeNodes is how many of the selected nodes are complete,
                  as "x/y".
                type: string
              conditions:
                description: |-
                  conditions include Ready, which is True when every selected node is complete. The other types show what the rollout waits
                  for.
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
              nodeState:
                additionalProperties:
                  additionalProperties:
                    description: PackageStatus is the state of one package on one
                      node.
                    properties:
                      containerSHA:
                        description: containerSHA is the digest from the spec, if
                          any.
                        type: string
                      image:
                        description: image is the repository of the package.
                        type: string
                      interruptPending:
                        description: interruptPending is true while the package still
                          needs an interrupt.
                        type: boolean
                      name:
                        description: name is the name of the package.
                        type: string
                      restarts:
                        description: restarts is the number of failed attempts at
                          that stage.
                        format: int32
                        maximum: 2147483647
                        minimum: -2147483648
                        type: integer
                      stage:
                        description: stage is the current or last stage.
                        enum:
                        - apply
                        - interrupt
                        - post-interrupt
                        - config
                        - uninstall
                        - uninstall-interrupt
                        - upgrade
                        type: string
                      state:
                        description: state is the state of that stage.
                        enum:
                        - complete
                        - in_progress
                        - skipped
                        - erroring
                        - unknown
                        type: string
                      version:
                        description: version is the version of the package.
                        type: string
                    required:
                    - image
                    - name
                    - stage
                    - state
                    - version
                    type: object
                  description: NodeState is the state of packages on one node, by
                    "name|version".
                  type: object
                description: nodeState has the package states of up to 100 nodes,
                  keyed by "name|version". Incomplete nodes are preferred.
                maxProperties: 100
                type: object
                x-kubernetes-map-type: atomic
              nodeStatus:
                additionalProperties:
                  description: Status is the status of one node, or the summary of
                    all nodes.
                  enum:
                  - unknown
                  - complete
                  - blocked
                  - waiting
                  - disabled
                  - paused
                  - in_progress
                  - erroring
                  type: string
                description: nodeStatus has the status of up to 100 nodes. Incomplete
                  nodes are preferred.
                maxProperties: 100
                type: object
                x-kubernetes-map-type: atomic
              nodesInProgress:
                description: nodesInProgress is how many nodes have the status in_progress
                  or erroring.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              observedGeneration:
                description: observedGeneration is the generation that this status
                  describes.
                format: int64
                type: integer
              packageList:
                description: packageList names the packages with their versions.
                type: string
              status:
                description: status summarizes all nodes.
                enum:
                - unknown
                - complete
                - blocked
                - waiting
                - disabled
                - paused
                - in_progress
                - erroring
                type: string
              uninstallablePackages:
                additionalProperties:
                  type: string
                description: |-
                  uninstallablePackages has the version of each package with uninstall.enabled, as of the last spec that the controller
                  accepted. The controller uses it to reject a downgrade or removal of a package that is still installed.
                type: object
                x-kubernetes-map-type: atomic
            type: object
        type: object
        x-kubernetes-validations:
        - message: the name must have at most 53 characters, because it is part of
            annotation keys
          rule: size(self.metadata.name) <= 53
    served: true
    storage: true
    subresources:
      status: {}
