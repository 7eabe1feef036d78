---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
    controller-gen.kubebuilder.io/version: v0.23.0
  name: repairpolicies.fettle.dev
spec:
  group: fettle.dev
  names:
    categories:
    - fettle
    kind: RepairPolicy
    listKind: RepairPolicyList
    plural: repairpolicies
    singular: repairpolicy
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.mode
      name: Mode
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: State
      type: string
    - jsonPath: .status.nodes
      name: Nodes
      type: integer
    - jsonPath: .status.matching
      name: Matching
      type: integer
    - jsonPath: .status.active
      name: Active
      type: integer
    - jsonPath: .status.quarantined
      name: Quarantined
      type: integer
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: RepairPolicy creates a Maintenance for each selected node that
          has a fault which one of its rules matches.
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
            description: RepairPolicySpec has the rules and their limits.
            properties:
              drainConfig:
                description: drainConfig configures the drain. The default timeout
                  is 30m, and 0s means no limit.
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
              limits:
                description: limits bound the damage that a wrong check or a wrong
                  step can do.
                properties:
                  maxActive:
                    anyOf:
                    - type: integer
                    - type: string
                    description: |-
                      maxActive is how many repairs may drain their node or run a step at once. One is always allowed. The default is 2%, which each
                      storm and incident has to itself.
                    maximum: 2147483647
                    minimum: -2147483648
                    x-kubernetes-int-or-string: true
                    x-kubernetes-validations:
                    - message: maxActive must be a number, or a percentage from 0%
                        to 100%
                      rule: 'type(self) == int ? self >= 0 : self.matches(''^(100|[0-9]{1,2})%$'')'
                  maxPerHour:
                    anyOf:
                    - type: integer
                    - type: string
                    description: |-
                      maxPerHour is how many repairs may start their drain or first step within an hour. A percentage allows at least 3, and a number
                      at least 1. The default is 2%, which each storm and incident has to itself.
                    maximum: 2147483647
                    minimum: -2147483648
                    x-kubernetes-int-or-string: true
                    x-kubernetes-validations:
                    - message: maxPerHour must be a number, or a percentage from 0%
                        to 100%
                      rule: 'type(self) == int ? self >= 0 : self.matches(''^(100|[0-9]{1,2})%$'')'
                  perNode:
                    description: perNode quarantines a node that needs repairs too
                      often.
                    properties:
                      count:
                        description: count is how many repairs a node may have. Its
                          next fault quarantines it. The default is 3.
                        format: int32
                        maximum: 16
                        minimum: 1
                        type: integer
                      within:
                        description: within is the period in which repairs are counted.
                          The default is 720h.
                        maxLength: 32
                        type: string
                        x-kubernetes-validations:
                        - message: within must be from 0s to 720h; write a duration
                            such as 30s or 10m
                          rule: duration(self) >= duration('0s') && duration(self)
                            <= duration('720h')
                    type: object
                type: object
              mode:
                default: DryRun
                description: mode is DryRun to only count the nodes that would be
                  repaired, Approve to let a person approve each repair, or Automatic.
                enum:
                - DryRun
                - Approve
                - Automatic
                type: string
              nodeSelector:
                description: |-
                  nodeSelector selects the nodes. {} selects all. A control plane node is selected only if the selector names one of its
                  role labels: node-role.kubernetes.io/control-plane, etcd, master or controlplane.
                  Nodes with the label nodewright.nvidia.com/ignore=true or
                  remediation.medik8s.io/exclude-from-remediation=true are never selected.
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
              paused:
                description: paused stops new repairs and further steps. A node that
                  recovers still returns to service.
                type: boolean
              podNonInterruptLabels:
                description: |-
                  podNonInterruptLabels selects protected pods, which must finish or leave before the node is drained. Rules that are
                  Planned or have whenIdle or finishJobs add the selectors of the FleetPolicy, and if this one is unset, the jobs that no selector
                  names. {} protects no pod.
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
              quarantine:
                description: quarantine sets what happens to the nodes that the policy
                  has quarantined. An edit also applies to those that already are.
                properties:
                  autoRelease:
                    description: autoRelease verifies a node when a faulty part has
                      been replaced, and releases it if it passes.
                    type: boolean
                  drain:
                    description: |-
                      drain evicts the pods of a node within their PodDisruptionBudgets. It always waits for those that this policy's
                      podNonInterruptLabels selects. Without that field, a node that is Broken loses its jobs, unless its rule is Planned or has whenIdle
                      or finishJobs. On any other node, it waits for the protected pods and for unnamed jobs.
                    type: boolean
                type: object
              rules:
                description: |-
                  rules map faults to steps. The first rule that matches a node applies, but a Planned rule hides no other fault from
                  an Urgent one.
                items:
                  description: RepairRule maps faults to the steps that repair them.
                  properties:
                    finishJobs:
                      description: |-
                        finishJobs is for faults with which running jobs can finish. The node is cordoned, and its drain waits for the protected pods
                        without a time limit. If the fault ends without a reboot, the node returns, even from quarantine. With whenIdle, it waits for
                        the same pods without a cordon. The steps wait for the end of a freeze.
                      type: boolean
                    name:
                      description: name identifies the rule in the status and in its
                        Maintenances.
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    steps:
                      description: steps are tried in order until one works. If none
                        works, the node is quarantined.
                      items:
                        description: MaintenanceStep is one way to fix a node. It
                          has exactly one action.
                        properties:
                          external:
                            description: |-
                              external asks a medik8s remediator, for example to power cycle the node. The node is drained first, unless neither
                              its kubelet nor its agent reports.
                            properties:
                              template:
                                description: template is the remediator's template.
                                  Its spec.template.spec becomes the spec of the request.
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
                                  rule: self.kind.endsWith('Template') && self.kind
                                    != 'Template'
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
                                description: faultAnnotation is the key of a Node
                                  annotation that describes the fault while the label
                                  is set.
                                maxLength: 317
                                pattern: ^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
                                type: string
                              label:
                                description: label is the key of the Node label, such
                                  as cloud.google.com/fault-behavior.
                                maxLength: 317
                                pattern: ^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
                                type: string
                              value:
                                description: value is the value of the label. If the
                                  Node still has it after the step, the label gets
                                  its earlier value or is removed.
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
                            description: restartUnits restarts systemd units. The
                              node is neither cordoned nor drained.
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
                            description: runPackage drains the node and runs a package
                              as root, even if it has run before.
                            properties:
                              configMap:
                                additionalProperties:
                                  type: string
                                description: configMap maps the names of configuration
                                  files to their contents. With env, it may have up
                                  to 20 KiB.
                                maxProperties: 32
                                type: object
                              containerSHA:
                                description: containerSHA pins the image to a digest.
                                maxLength: 71
                                pattern: ^sha256:[0-9a-f]{64}$
                                type: string
                              env:
                                description: env sets environment variables for the
                                  steps.
                                items:
                                  description: EnvVar is an environment variable of
                                    a package's steps. It has the same fields as that
                                    of a container.
                                  properties:
                                    name:
                                      description: name is the name of the variable.
                                      type: string
                                    value:
                                      description: value is the value of the variable.
                                        $(NAME) is replaced with an earlier variable,
                                        and $$ with $.
                                      type: string
                                    valueFrom:
                                      description: valueFrom is the source of the
                                        value. It cannot be used with value.
                                      properties:
                                        configMapKeyRef:
                                          description: configMapKeyRef is a key of
                                            a ConfigMap in the controller's namespace.
                                          properties:
                                            key:
                                              description: key is the key to read.
                                              type: string
                                            name:
                                              default: ""
                                              description: name is the name of the
                                                ConfigMap or Secret.
                                              type: string
                                            optional:
                                              description: optional omits the variable
                                                if the object or key is missing. Otherwise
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
                                              description: apiVersion is the schema
                                                version of the path.
                                              type: string
                                            fieldPath:
                                              description: fieldPath is the path of
                                                the field, such as spec.nodeName.
                                              type: string
                                          required:
                                          - fieldPath
                                          type: object
                                          x-kubernetes-map-type: atomic
                                        fileKeyRef:
                                          description: fileKeyRef selects a key of
                                            a file in a pod's volume. It has no value,
                                            because steps have no volumes.
                                          properties:
                                            key:
                                              description: key is the key to read.
                                              type: string
                                            optional:
                                              default: false
                                              description: optional allows the file
                                                or key to be missing.
                                              type: boolean
                                            path:
                                              description: path is the path of the
                                                file in the volume.
                                              type: string
                                            volumeName:
                                              description: volumeName is the name
                                                of the volume.
                                              type: string
                                          required:
                                          - key
                                          - path
                                          - volumeName
                                          type: object
                                          x-kubernetes-map-type: atomic
                                        resourceFieldRef:
                                          description: resourceFieldRef selects a
                                            request or limit of CPU or memory from
                                            the package's resources, which must be
                                            set.
                                          properties:
                                            containerName:
                                              description: containerName is the name
                                                of the container.
                                              type: string
                                            divisor:
                                              anyOf:
                                              - type: integer
                                              - type: string
                                              description: divisor is the unit of
                                                the value.
                                              maxLength: 64
                                              pattern: ^[+-]?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]{1,2})?$
                                              x-kubernetes-int-or-string: true
                                            resource:
                                              description: resource is the resource,
                                                such as limits.cpu.
                                              type: string
                                          required:
                                          - resource
                                          type: object
                                          x-kubernetes-map-type: atomic
                                        secretKeyRef:
                                          description: secretKeyRef is a key of a
                                            Secret in the controller's namespace.
                                            The controller encrypts its value for
                                            each node's agent.
                                          properties:
                                            key:
                                              description: key is the key to read.
                                              type: string
                                            name:
                                              default: ""
                                              description: name is the name of the
                                                ConfigMap or Secret.
                                              type: string
                                            optional:
                                              description: optional omits the variable
                                                if the object or key is missing. Otherwise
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
                                description: image is the repository without tag or
                                  digest, such as ghcr.io/org/package.
                                maxLength: 255
                                minLength: 1
                                type: string
                              version:
                                description: version is a semantic version and the
                                  tag of the image.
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
                                description: duration is how long the GPUs are under
                                  load. The default is 1m.
                                maxLength: 32
                                type: string
                                x-kubernetes-validations:
                                - message: duration must be from 1s to 4h; write a
                                    duration such as 30s or 10m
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
                            - message: timeout must be from 1s to 168h, or to 2160h
                                for a provider step; write a duration such as 30s
                                or 10m
                              rule: duration(self) >= duration('1s') && duration(self)
                                <= duration('2160h')
                        type: object
                        x-kubernetes-validations:
                        - message: 'a step must have exactly one of restartUnits,
                            runPackage, reboot, testGPUs, external, replace, provider,
                            hold and quarantine; write reboot: {} for a step without
                            settings'
                          rule: '[has(self.restartUnits), has(self.runPackage), has(self.reboot),
                            has(self.testGPUs), has(self.external), has(self.replace),
                            has(self.provider), has(self.hold), has(self.quarantine)].exists_one(set,
                            set)'
                        - message: hold and quarantine last until they are released
                            and cannot have a timeout
                          rule: '!has(self.timeout) || !has(self.hold) && !has(self.quarantine)'
                        - message: timeout must be from 1s to 168h; only a provider
                            step may take longer
                          rule: '!has(self.timeout) || has(self.provider) || duration(self.timeout)
                            <= duration(''168h'')'
                      maxItems: 8
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: atomic
                      x-kubernetes-validations:
                      - message: testGPUs must be the only step; to test after other
                          steps, use verify.testGPUs
                        rule: size(self) == 1 || !self.exists(s, has(s.testGPUs))
                    urgency:
                      default: Urgent
                      description: |-
                        urgency is Urgent, or Planned to obey windows and freezes. A Planned rule is exempt from storms, incidents and perNode, and
                        from maxPerHour unless it has the step replace.
                      enum:
                      - Planned
                      - Urgent
                      type: string
                    verify:
                      description: verify overrides the fields of spec.verify that
                        it sets.
                      properties:
                        package:
                          description: package is an active test, such as a burn-in.
                            It runs on the drained node once the checks and testGPUs
                            pass, for up to one hour.
                          properties:
                            configMap:
                              additionalProperties:
                                type: string
                              description: configMap maps the names of configuration
                                files to their contents. With env, it may have up
                                to 20 KiB.
                              maxProperties: 32
                              type: object
                            containerSHA:
                              description: containerSHA pins the image to a digest.
                              maxLength: 71
                              pattern: ^sha256:[0-9a-f]{64}$
                              type: string
                            env:
                              description: env sets environment variables for the
                                steps.
                              items:
                                description: EnvVar is an environment variable of
                                  a package's steps. It has the same fields as that
                                  of a container.
                                properties:
                                  name:
                                    description: name is the name of the variable.
                                    type: string
                                  value:
                                    description: value is the value of the variable.
                                      $(NAME) is replaced with an earlier variable,
                                      and $$ with $.
                                    type: string
                                  valueFrom:
                                    description: valueFrom is the source of the value.
                                      It cannot be used with value.
                                    properties:
                                      configMapKeyRef:
                                        description: configMapKeyRef is a key of a
                                          ConfigMap in the controller's namespace.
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
                                            description: optional omits the variable
                                              if the object or key is missing. Otherwise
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
                                            description: apiVersion is the schema
                                              version of the path.
                                            type: string
                                          fieldPath:
                                            description: fieldPath is the path of
                                              the field, such as spec.nodeName.
                                            type: string
                                        required:
                                        - fieldPath
                                        type: object
                                        x-kubernetes-map-type: atomic
                                      fileKeyRef:
                                        description: fileKeyRef selects a key of a
                                          file in a pod's volume. It has no value,
                                          because steps have no volumes.
                                        properties:
                                          key:
                                            description: key is the key to read.
                                            type: string
                                          optional:
                                            default: false
                                            description: optional allows the file
                                              or key to be missing.
                                            type: boolean
                                          path:
                                            description: path is the path of the file
                                              in the volume.
                                            type: string
                                          volumeName:
                                            description: volumeName is the name of
                                              the volume.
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
                                            description: containerName is the name
                                              of the container.
                                            type: string
                                          divisor:
                                            anyOf:
                                            - type: integer
                                            - type: string
                                            description: divisor is the unit of the
                                              value.
                                            maxLength: 64
                                            pattern: ^[+-]?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]{1,2})?$
                                            x-kubernetes-int-or-string: true
                                          resource:
                                            description: resource is the resource,
                                              such as limits.cpu.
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
                                            description: optional omits the variable
                                              if the object or key is missing. Otherwise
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
                              description: image is the repository without tag or
                                digest, such as ghcr.io/org/package.
                              maxLength: 255
                              minLength: 1
                              type: string
                            version:
                              description: version is a semantic version and the tag
                                of the image.
                              maxLength: 64
                              pattern: ^v?[0-9]+([.][0-9]+){0,2}(-[0-9A-Za-z.-]+)?([+][0-9A-Za-z.-]+)?$
                              type: string
                          required:
                          - image
                          - version
                          type: object
                        probation:
                          description: |-
                            probation is a time after a repair. If the same rule matches the node again within it, the new repair skips the step that was tried
                            last time. The default is 24h.
                          maxLength: 32
                          type: string
                          x-kubernetes-validations:
                          - message: probation must be from 0s to 720h; write a duration
                              such as 30s or 10m
                            rule: duration(self) >= duration('0s') && duration(self)
                              <= duration('720h')
                        soak:
                          description: soak is how long the node must stay healthy.
                          maxLength: 32
                          type: string
                          x-kubernetes-validations:
                          - message: soak must be from 0s to 24h; write a duration
                              such as 30s or 10m
                            rule: duration(self) >= duration('0s') && duration(self)
                              <= duration('24h')
                        testGPUs:
                          description: |-
                            testGPUs tests the GPUs under load once the checks pass, if the node is cordoned. It evicts no pod, and leaves out the GPUs that
                            pods still have. A node that is not tested returns to service all the same.
                          properties:
                            duration:
                              description: duration is how long the GPUs are under
                                load. The default is 1m.
                              maxLength: 32
                              type: string
                              x-kubernetes-validations:
                              - message: duration must be from 1s to 4h; write a duration
                                  such as 30s or 10m
                                rule: duration(self) >= duration('1s') && duration(self)
                                  <= duration('4h')
                          type: object
                        timeout:
                          description: timeout is how long the node may take to become
                            healthy before the step fails.
                          maxLength: 32
                          type: string
                          x-kubernetes-validations:
                          - message: timeout must be from 1s to 24h; write a duration
                              such as 30s or 10m
                            rule: duration(self) >= duration('1s') && duration(self)
                              <= duration('24h')
                      type: object
                    when:
                      description: when lists faults. Any one of them is enough.
                      items:
                        description: 'FaultMatch describes a fault: a failed check
                          in the status of the Host, or a node condition.'
                        properties:
                          check:
                            description: check is the name of a check. Without reasons,
                              it matches while the check is fatal.
                            maxLength: 63
                            minLength: 1
                            type: string
                          condition:
                            description: condition is the type of a node condition
                              from any reporter.
                            maxLength: 316
                            minLength: 1
                            type: string
                          for:
                            description: for is how long the fault must last before
                              a repair is requested. The default is 0s.
                            maxLength: 32
                            type: string
                            x-kubernetes-validations:
                            - message: for must not be negative; write a duration
                                such as 30s or 10m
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
                              For checks, Unknown matches a check without a result
                              instead of a failed one.
                            enum:
                            - "True"
                            - "False"
                            - Unknown
                            type: string
                        type: object
                        x-kubernetes-validations:
                        - message: set either condition, or check and reasons
                          rule: has(self.condition) != (has(self.check) || has(self.reasons))
                        - message: 'a condition needs a status: "True", "False" or
                            Unknown'
                          rule: '!has(self.condition) || has(self.status)'
                        - message: the status of a check can only be Unknown; leave
                            it out to match a failed check
                          rule: has(self.condition) || !has(self.status) || self.status
                            == 'Unknown'
                      maxItems: 16
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: atomic
                    whenIdle:
                      description: whenIdle keeps a repair waiting, without a cordon
                        and without using the budget, until the node has no protected
                        pods.
                      type: boolean
                  required:
                  - name
                  - steps
                  - when
                  type: object
                maxItems: 16
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              verify:
                description: verify sets what a node must pass after a step. The default
                  soak is 2m, and the default timeout is 15m.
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
                  probation:
                    description: |-
                      probation is a time after a repair. If the same rule matches the node again within it, the new repair skips the step that was tried
                      last time. The default is 24h.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: probation must be from 0s to 720h; write a duration
                        such as 30s or 10m
                      rule: duration(self) >= duration('0s') && duration(self) <=
                        duration('720h')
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
            required:
            - nodeSelector
            - rules
            type: object
          status:
            default:
              observedGeneration: -1
            description: RepairPolicyStatus counts nodes. Its size does not depend
              on the size of the cluster.
            properties:
              active:
                description: active is the number of nodes in repair.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              conditions:
                description: |-
                  conditions has Ready, which is False if the policy is invalid, and Stalled, RuleHalted, Storm, SharedCause and SpecWarning
                  while they are True.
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
              matching:
                description: |-
                  matching is the number of nodes that have the fault, or an open repair or a quarantine for it. It excludes nodes that are
                  being worked on for another reason.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              nodes:
                description: nodes is the number of selected nodes.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              observedGeneration:
                description: observedGeneration is the generation that this status
                  describes.
                format: int64
                type: integer
              quarantined:
                description: quarantined is the number of nodes in quarantine.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              resumeTime:
                description: resumeTime is when the policy was last resumed. Earlier
                  harm no longer counts.
                format: date-time
                maxItems: 0
                minItems: 1
                pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                type: string
              rules:
                description: rules has the counts of each rule.
                items:
                  description: RepairRuleStatus counts the nodes of one rule.
                  properties:
                    active:
                      description: active is the number of nodes in repair.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    halted:
                      description: halted is why the rule starts no repair until the
                        policy is resumed. It is a reason of the condition RuleHalted.
                      maxLength: 64
                      type: string
                    matching:
                      description: |-
                        matching is the number of nodes that have the fault, or an open repair or a quarantine for it. It excludes nodes that are
                        being worked on for another reason.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    name:
                      description: name is the name of the rule.
                      type: string
                    quarantined:
                      description: quarantined is the number of nodes in quarantine.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    sharedCause:
                      description: sharedCause is the number of nodes in incidents
                        for which no cure is known.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    storm:
                      description: storm is true while a fault of the rule is a storm.
                      type: boolean
                    waiting:
                      description: waiting is the number of repairs that have not
                        started.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    wouldRepair:
                      description: wouldRepair is the number of nodes for which a
                        repair would be requested, in the mode DryRun.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    wouldRepairNodes:
                      description: wouldRepairNodes names the first nodes of wouldRepair.
                      items:
                        type: string
                      maxItems: 10
                      type: array
                      x-kubernetes-list-type: atomic
                  required:
                  - name
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              storms:
                description: storms lists the faults that are storms.
                items:
                  description: Storm is a fault that has been on more nodes of a pool
                    than it may close. No repair evicts a job for it.
                  properties:
                    check:
                      description: check is the name of the check. It is empty if
                        the fault is a node condition.
                      type: string
                    ends:
                      description: ends is set once the fault is within its limit.
                        A node whose fault began earlier stays in the storm until
                        that fault ends.
                      format: date-time
                      maxItems: 0
                      minItems: 1
                      pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                      type: string
                    gpuPool:
                      description: gpuPool is true for the nodes that have or had
                        GPUs, and false for the others.
                      type: boolean
                    limit:
                      description: limit is how many of them the fault may close.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    nodes:
                      description: nodes is the number of its nodes.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    reason:
                      description: reason is the reason of the check, or describes
                        the condition.
                      type: string
                    since:
                      description: since is when the fault became a storm.
                      format: date-time
                      maxItems: 0
                      minItems: 1
                      pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                      type: string
                  required:
                  - limit
                  - nodes
                  - reason
                  - since
                  type: object
                maxItems: 32
                type: array
                x-kubernetes-list-type: atomic
              waiting:
                description: waiting is the number of repairs that have not started.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              wouldRepair:
                description: wouldRepair is the number of nodes for which a repair
                  would be requested, in the mode DryRun.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
