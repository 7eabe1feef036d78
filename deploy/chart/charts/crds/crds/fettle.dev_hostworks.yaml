---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
    controller-gen.kubebuilder.io/version: v0.23.0
  name: hostworks.fettle.dev
spec:
  group: fettle.dev
  names:
    categories:
    - fettle
    kind: HostWork
    listKind: HostWorkList
    plural: hostworks
    singular: hostwork
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.work[*].nodeWright
      name: Work
      type: string
    - jsonPath: .status.summary
      name: Status
      type: string
    - description: why the host is not worked on at all
      jsonPath: .status.reason
      name: Reason
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          HostWork has the plan and the progress of the work on one host. The controller creates it when a node has work, with the name
          of the Node, which owns it.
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
            description: HostWorkSpec is the plan. Only the controller writes it.
            properties:
              formatVersion:
                description: formatVersion is the format of the plan. An agent that
                  does not support it reports that and does not run the plan.
                format: int32
                maximum: 2147483647
                minimum: 1
                type: integer
              nodeUID:
                description: nodeUID is the UID of the Node. An agent whose Node has
                  another UID does not run the plan.
                type: string
                x-kubernetes-validations:
                - message: nodeUID must not be empty
                  rule: size(self) > 0
                - message: nodeUID is immutable; a recreated Node gets a new HostWork
                  rule: self == oldSelf
              work:
                description: work has one entry per NodeWright, and at most one for
                  a Maintenance, in the order of execution. Removing an entry does
                  not undo its work.
                items:
                  description: PlannedWork is the plan of one NodeWright for the host.
                  properties:
                    admission:
                      description: admission permits the work to start. Nothing starts
                        without it.
                      properties:
                        batch:
                          description: batch is the number of the node's batch, starting
                            at 1.
                          format: int32
                          maximum: 2147483647
                          minimum: -2147483648
                          type: integer
                        before:
                          description: before has the node's conditions at the time
                            of admission. The health gate compares with them.
                          items:
                            description: ConditionBefore is a node condition at the
                              time of admission.
                            properties:
                              host:
                                description: host is what the node's agent had reported.
                                  Only one entry has it, and none if no agent had
                                  reported.
                                properties:
                                  failing:
                                    description: failing lists the checks that did
                                      not pass.
                                    items:
                                      description: FailingCheck is a check that does
                                        not pass before or after the work on the host.
                                      properties:
                                        check:
                                          description: check is the name of the check.
                                          maxLength: 253
                                          type: string
                                        class:
                                          description: class is that of the check
                                            in the Host. Only an admission records
                                            it.
                                          maxLength: 32
                                          type: string
                                        condition:
                                          description: condition is the type of the
                                            node condition that the check feeds.
                                          maxLength: 316
                                          type: string
                                        reason:
                                          description: reason is the reason of the
                                            check.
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
                                      GPUs to pods. It must offer some again to pass
                                      the health gate.
                                    type: boolean
                                  shortages:
                                    description: shortages lists the kinds of physical
                                      devices that were already incomplete.
                                    items:
                                      description: |-
                                        DeviceShortage is a kind of physical device of which a host once had more. It ends when the devices return, or with
                                        `nodeagent inventory accept`.
                                      properties:
                                        check:
                                          description: check is the name of the check
                                            that counts them.
                                          maxLength: 253
                                          type: string
                                        condition:
                                          description: condition is the type of the
                                            node condition that the check feeds.
                                          maxLength: 316
                                          type: string
                                        expected:
                                          description: expected is the highest number
                                            that the host has had since its inventory
                                            was last accepted.
                                          format: int32
                                          maximum: 2147483647
                                          minimum: -2147483648
                                          type: integer
                                        kind:
                                          description: kind names the devices, such
                                            as GPUs.
                                          maxLength: 64
                                          type: string
                                        present:
                                          description: present is the number that
                                            the host has now.
                                          format: int32
                                          maximum: 2147483647
                                          minimum: -2147483648
                                          type: integer
                                        seenSinceBoot:
                                          description: seenSinceBoot also counts the
                                            devices that the host has lost since it
                                            booted.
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
                                description: status is the status that the condition
                                  had.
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
                          description: closed is when the node passed the health gate,
                            by the controller's clock.
                          format: date-time
                          maxItems: 0
                          minItems: 1
                          pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                          type: string
                        compartment:
                          description: compartment is the compartment in which the
                            node was admitted.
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
                          description: drainTook is how long the drain had lasted
                            when it was last paused.
                          maxLength: 32
                          type: string
                          x-kubernetes-validations:
                          - message: drainTook must not be negative
                            rule: duration(self) >= duration('0s')
                        drained:
                          description: drained is true once the node has been drained.
                            Packages with an interrupt wait for that.
                          type: boolean
                        id:
                          description: id identifies the admission. The agent reports
                            it back, and reboots at most once for it.
                          maxLength: 64
                          minLength: 1
                          type: string
                        knownFaults:
                          description: knownFaults lists the faults that are not new
                            if they occur after the node's return.
                          items:
                            description: KnownFault is a fault that a node had before
                              some work, or a check that did not pass at its end.
                            properties:
                              check:
                                description: check is the name of the check.
                                maxLength: 253
                                type: string
                              reason:
                                description: reason is the reason of the check. If
                                  it is empty, every reason matches.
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
                          description: outcome closes the admission, so that nothing
                            more starts. It is empty while the admission is open.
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
                          description: waitTook is how long that wait had lasted when
                            it was last paused.
                          maxLength: 32
                          type: string
                          x-kubernetes-validations:
                          - message: waitTook must not be negative
                            rule: duration(self) >= duration('0s')
                        waited:
                          description: waited is true once that wait is over. From
                            then on the node stays cordoned.
                          type: boolean
                      required:
                      - id
                      - notAfter
                      type: object
                    adopted:
                      description: adopted is the annotation nodeState_<nodeWright>
                        that another controller left on the Node. The agent imports
                        it once.
                      maxLength: 16384
                      type: string
                    generation:
                      description: generation is the generation of the NodeWright.
                      format: int64
                      type: integer
                    hold:
                      description: hold is a reason, such as Paused or Halted, why
                        nothing starts despite the admission.
                      maxLength: 64
                      type: string
                    maintenance:
                      description: |-
                        maintenance is set if the entry is a step of a Maintenance. It needs format 2. The uid then identifies the attempt, and the
                        host keeps no state from one attempt to the next.
                      properties:
                        config:
                          additionalProperties:
                            type: string
                          description: config has the configuration files of the entry's
                            only package.
                          maxProperties: 32
                          type: object
                        interrupt:
                          description: interrupt is a reboot or a restart of services
                            that belongs to no package.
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
                        name:
                          description: name is the name of the Maintenance.
                          maxLength: 253
                          type: string
                        testGPUs:
                          description: testGPUs is a load test of the GPUs.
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
                      required:
                      - name
                      type: object
                    nodeOrder:
                      description: nodeOrder is the position of the host in the rollout,
                        starting at 0.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    nodeWright:
                      description: nodeWright is the name of the NodeWright. Packages
                        receive it, the UID and the generation.
                      maxLength: 253
                      minLength: 1
                      type: string
                    packages:
                      description: packages are sorted by name.
                      items:
                        description: PlannedPackage is one package of a plan.
                        properties:
                          config:
                            description: config refers to the configuration of the
                              package, if it has any.
                            properties:
                              configMap:
                                description: configMap is the name of a ConfigMap
                                  in Fettle's namespace.
                                maxLength: 253
                                minLength: 1
                                type: string
                              hash:
                                description: hash is the hash of its data. The agent
                                  waits until the ConfigMap matches it.
                                maxLength: 64
                                minLength: 1
                                type: string
                            required:
                            - configMap
                            - hash
                            type: object
                          desired:
                            description: desired is Applied or Uninstalled.
                            enum:
                            - Applied
                            - Uninstalled
                            type: string
                          digest:
                            description: digest is the image digest that the rollout
                              is pinned to. Another node reported it, so the agent
                              compares it with the tag.
                            pattern: ^sha256:[0-9a-f]{64}$
                            type: string
                          name:
                            description: name is the name of the package.
                            maxLength: 63
                            minLength: 1
                            type: string
                          rerun:
                            description: rerun requests one more run of a stage and
                              of all later stages.
                            properties:
                              id:
                                description: id identifies the request.
                                maxLength: 64
                                minLength: 1
                                type: string
                              stage:
                                description: stage is the first stage to run again.
                                enum:
                                - apply
                                - interrupt
                                - post-interrupt
                                - config
                                - uninstall
                                - uninstall-interrupt
                                - upgrade
                                type: string
                                x-kubernetes-validations:
                                - message: apply, config, interrupt and post-interrupt
                                    can be run again, other stages cannot
                                  rule: self in ['apply', 'config', 'interrupt', 'post-interrupt']
                            required:
                            - id
                            - stage
                            type: object
                          retry:
                            description: retry changes with every request to retry
                              a failed stage.
                            maxLength: 64
                            type: string
                          spec:
                            description: spec is the package as written in the NodeWright,
                              without configMap and name.
                            properties:
                              agentImageOverride:
                                description: agentImageOverride is accepted for compatibility.
                                  Its only effect is that a change retries a failed
                                  stage.
                                maxLength: 512
                                type: string
                              configInterrupts:
                                additionalProperties:
                                  description: Interrupt is a disruptive action, such
                                    as a reboot, that makes a package take effect.
                                  properties:
                                    services:
                                      description: services are restarted in this
                                        order, for the type service.
                                      items:
                                        maxLength: 255
                                        minLength: 1
                                        type: string
                                      maxItems: 64
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    type:
                                      description: type is service, reboot, noop or
                                        restartAllServices.
                                      enum:
                                      - service
                                      - reboot
                                      - noop
                                      - restartAllServices
                                      type: string
                                  required:
                                  - type
                                  type: object
                                description: configInterrupts maps keys of configMap
                                  to the interrupt that runs when the key changes.
                                  Keys may contain the wildcard *.
                                maxProperties: 32
                                type: object
                              configMap:
                                additionalProperties:
                                  type: string
                                description: configMap maps the names of configuration
                                  files to their contents.
                                maxProperties: 128
                                type: object
                                x-kubernetes-validations:
                                - message: keys of configMap must be file names of
                                    letters, digits, '-', '_' and '.'
                                  rule: self.all(key, key.matches('^[-._a-zA-Z0-9]{1,253}$'))
                              containerSHA:
                                description: containerSHA pins the image to a digest.
                                  Changing only this field is not an upgrade.
                                pattern: ^sha256:[0-9a-f]{64}$
                                type: string
                              dependsOn:
                                additionalProperties:
                                  description: PackageVersion is the version of a
                                    package.
                                  maxLength: 128
                                  type: string
                                description: dependsOn maps the names of packages
                                  that must complete first to their versions.
                                maxProperties: 64
                                type: object
                                x-kubernetes-validations:
                                - message: a dependency must have a version
                                  rule: self.all(name, size(self[name]) > 0)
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
                                maxItems: 128
                                type: array
                                x-kubernetes-list-type: atomic
                              gracefulShutdown:
                                description: gracefulShutdown is how long a stopped
                                  step has to exit. The default is 30s.
                                maxLength: 32
                                type: string
                                x-kubernetes-validations:
                                - message: gracefulShutdown must not be negative;
                                    write a duration such as 30s or 10m
                                  rule: duration(self) >= duration('0s')
                              image:
                                description: image is the repository without tag or
                                  digest, such as ghcr.io/org/package.
                                maxLength: 255
                                minLength: 1
                                type: string
                                x-kubernetes-validations:
                                - message: image must be a repository without tag,
                                    digest and spaces; version is the tag, containerSHA
                                    the digest
                                  rule: '!self.matches(''[\\s@]'') && !self.split(''/'')[size(self.split(''/''))
                                    - 1].contains('':'')'
                              interrupt:
                                description: interrupt runs after the package has
                                  been applied and configured.
                                properties:
                                  services:
                                    description: services are restarted in this order,
                                      for the type service.
                                    items:
                                      maxLength: 255
                                      minLength: 1
                                      type: string
                                    maxItems: 64
                                    type: array
                                    x-kubernetes-list-type: atomic
                                  type:
                                    description: type is service, reboot, noop or
                                      restartAllServices.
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
                                description: name must not be set. The name of a package
                                  is its key in packages.
                                maxLength: 63
                                type: string
                              resources:
                                description: resources limits the CPU and memory of
                                  the steps. Set all four fields or none.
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
                                    description: cpuRequest is the share of CPU time
                                      when the CPUs are busy.
                                    maxLength: 64
                                    pattern: ^[+-]?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]{1,2})?$
                                    x-kubernetes-int-or-string: true
                                  memoryLimit:
                                    anyOf:
                                    - type: integer
                                    - type: string
                                    description: memoryLimit is the maximum memory
                                      use.
                                    maxLength: 64
                                    pattern: ^[+-]?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]{1,2})?$
                                    x-kubernetes-int-or-string: true
                                  memoryRequest:
                                    anyOf:
                                    - type: integer
                                    - type: string
                                    description: memoryRequest is the memory that
                                      is protected from reclaim.
                                    maxLength: 64
                                    pattern: ^[+-]?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]{1,2})?$
                                    x-kubernetes-int-or-string: true
                                type: object
                                x-kubernetes-validations:
                                - message: resources takes all four of cpuRequest,
                                    cpuLimit, memoryRequest and memoryLimit, or none
                                  rule: has(self.cpuRequest) && has(self.cpuLimit)
                                    && has(self.memoryRequest) && has(self.memoryLimit)
                              stageTimeout:
                                description: |-
                                  stageTimeout limits each attempt at a stage, and an interrupt as a whole. The default is 1h. With 0, a stage has no limit
                                  and an interrupt has two hours.
                                maxLength: 32
                                type: string
                                x-kubernetes-validations:
                                - message: stageTimeout must not be negative; write
                                    a duration such as 30s or 10m
                                  rule: duration(self) >= duration('0s')
                              uninstall:
                                description: uninstall declares that the package can
                                  be uninstalled, and requests it.
                                properties:
                                  apply:
                                    description: apply uninstalls the package from
                                      all selected nodes.
                                    type: boolean
                                  enabled:
                                    description: enabled declares that the package
                                      has uninstall steps.
                                    type: boolean
                                type: object
                                x-kubernetes-validations:
                                - message: uninstall.apply needs uninstall.enabled
                                  rule: '!has(self.apply) || !self.apply || has(self.enabled)
                                    && self.enabled'
                              version:
                                description: version is a semantic version and the
                                  tag of the image. A change is an upgrade or a downgrade.
                                maxLength: 128
                                minLength: 1
                                type: string
                                x-kubernetes-validations:
                                - message: version must be a semantic version, like
                                    1.2.3
                                  rule: self.matches('^v?[0-9]+([.][0-9]+){0,2}(-[0-9A-Za-z-]+([.][0-9A-Za-z-]+)*)?([+][0-9A-Za-z-]+([.][0-9A-Za-z-]+)*)?$')
                            required:
                            - image
                            - version
                            type: object
                        required:
                        - desired
                        - name
                        - spec
                        type: object
                      maxItems: 64
                      type: array
                      x-kubernetes-list-map-keys:
                      - name
                      x-kubernetes-list-type: map
                    revision:
                      description: revision is a hash of the plan, without nodeOrder,
                        admission and hold. The agent reports the revision that it
                        runs.
                      maxLength: 64
                      minLength: 1
                      type: string
                    rollback:
                      description: rollback is true if the plan restores an earlier
                        spec. Its files may then fill a disk beyond the kubelet's
                        eviction threshold.
                      type: boolean
                    sealed:
                      additionalProperties:
                        type: string
                      description: |-
                        sealed has environment values from Secrets and the pull credentials, encrypted with the agent's public key. The keys are
                        "<package>/<variable>", and ".dockerconfigjson" for the credentials.
                      maxProperties: 128
                      type: object
                    serial:
                      description: serial runs one package at a time.
                      type: boolean
                    uid:
                      description: uid is the UID of the NodeWright.
                      type: string
                  required:
                  - generation
                  - nodeWright
                  - revision
                  - uid
                  type: object
                maxItems: 33
                type: array
                x-kubernetes-list-map-keys:
                - nodeWright
                x-kubernetes-list-type: map
            required:
            - formatVersion
            - nodeUID
            type: object
          status:
            default:
              observedGeneration: -1
            description: HostWorkStatus is the progress of the work. Only the node's
              agent writes it.
            properties:
              bootID:
                description: bootID is the boot ID of the host.
                maxLength: 64
                type: string
              conditions:
                description: conditions has Reconciling while work remains, and Stalled
                  if work has failed or cannot run.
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
                maxItems: 8
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              message:
                description: message explains the reason.
                maxLength: 1024
                type: string
              observedFormatVersion:
                description: observedFormatVersion is the format of the last plan
                  that the agent read.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              observedGeneration:
                description: observedGeneration is the generation that this status
                  describes. It is -1 until the first report.
                format: int64
                type: integer
              reason:
                description: reason is why no work can run on the host. It is empty
                  if work can run.
                maxLength: 64
                type: string
              stateLost:
                description: stateLost is true if the agent has lost its record of
                  the work on the host. Nothing runs until an operator recovers the
                  host.
                type: boolean
              summary:
                description: |-
                  summary is the most important status of all work on the host. It is verifying while finished work has not passed the
                  health gate. It can lag by ten seconds.
                maxLength: 64
                type: string
              work:
                description: |-
                  work has the progress of each NodeWright. It includes NodeWrights that have left the plan but still have packages on the
                  host.
                items:
                  description: WorkProgress is the progress of one NodeWright on the
                    host.
                  properties:
                    admissionID:
                      description: admissionID is the last admission that the agent
                        has received.
                      maxLength: 64
                      type: string
                    ended:
                      description: ended is true when the admission has an outcome
                        and all work that it started has stopped.
                      type: boolean
                    failing:
                      description: |-
                        failing lists the checks that do not pass, without their messages and subjects. It is set in the same cases as
                        unverified. The Host can lag behind it.
                      items:
                        description: FailingCheck is a check that does not pass before
                          or after the work on the host.
                        properties:
                          check:
                            description: check is the name of the check.
                            maxLength: 253
                            type: string
                          class:
                            description: class is that of the check in the Host. Only
                              an admission records it.
                            maxLength: 32
                            type: string
                          condition:
                            description: condition is the type of the node condition
                              that the check feeds.
                            maxLength: 316
                            type: string
                          reason:
                            description: reason is the reason of the check.
                            maxLength: 1024
                            type: string
                          status:
                            description: 'status is the verdict: degraded, fatal or
                              unknown.'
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
                    gpuTest:
                      description: gpuTest is the result of maintenance.testGPUs,
                        once the test has ended.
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
                                    description: fp32GFLOPS is the speed of 32-bit
                                      floating-point arithmetic.
                                    format: int32
                                    maximum: 2147483647
                                    minimum: -2147483648
                                    type: integer
                                  fp64GFLOPS:
                                    description: fp64GFLOPS is the speed of 64-bit
                                      floating-point arithmetic.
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
                                      speed, from the memory's clock and the width
                                      of its bus.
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
                                    description: memoryMiB is the amount of memory
                                      that was tested.
                                    format: int32
                                    maximum: 2147483647
                                    minimum: -2147483648
                                    type: integer
                                  tensorGFLOPS:
                                    description: tensorGFLOPS is the speed of the
                                      tensor cores with 16-bit floats.
                                    format: int32
                                    maximum: 2147483647
                                    minimum: -2147483648
                                    type: integer
                                  toHostMBps:
                                    description: toHostMBps is the speed of copies
                                      to the host in MB/s.
                                    format: int32
                                    maximum: 2147483647
                                    minimum: -2147483648
                                    type: integer
                                  toPeerMBps:
                                    description: toPeerMBps is the speed of copies
                                      to the slowest peer in MB/s.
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
                    interrupt:
                      description: interrupt is the running, failed or most recent
                        interrupt.
                      properties:
                        admissionID:
                          description: admissionID is the admission that permits the
                            interrupt.
                          maxLength: 64
                          type: string
                        bootIDBefore:
                          description: bootIDBefore is the boot ID before the reboot.
                          maxLength: 64
                          type: string
                        message:
                          description: message describes the last error.
                          maxLength: 512
                          type: string
                        phase:
                          description: 'phase is the phase of a reboot: Intended,
                            Asked (requested from logind), Done or Failed.'
                          maxLength: 16
                          type: string
                        restarts:
                          description: restarts is the number of failed attempts.
                          format: int32
                          maximum: 2147483647
                          minimum: -2147483648
                          type: integer
                        services:
                          description: services are the services to restart.
                          items:
                            type: string
                          maxItems: 128
                          type: array
                          x-kubernetes-list-type: atomic
                        state:
                          description: state is in_progress, complete or erroring.
                          enum:
                          - complete
                          - in_progress
                          - skipped
                          - erroring
                          - unknown
                          type: string
                        type:
                          description: type is the type of the interrupt.
                          type: string
                      required:
                      - state
                      - type
                      type: object
                    message:
                      description: message explains the reason.
                      maxLength: 1024
                      type: string
                    needsAdmission:
                      description: |-
                        needsAdmission is true while the remaining work waits for a new admission, because the host has already rebooted under this
                        one.
                      type: boolean
                    needsDrain:
                      description: needsDrain is true while the remaining work waits
                        for the node to be drained.
                      type: boolean
                    nodeWright:
                      description: nodeWright is the name of the NodeWright.
                      maxLength: 253
                      type: string
                    packages:
                      description: packages lists the planned packages that have started
                        and those that are on the host, sorted by name and version.
                      items:
                        description: PackageProgress is the progress of one version
                          of a package.
                        properties:
                          containerSHA:
                            description: containerSHA is the digest from the spec,
                              if any.
                            type: string
                          digest:
                            description: digest is the digest of the image that ran.
                            maxLength: 80
                            type: string
                          image:
                            description: image is the repository of the package.
                            type: string
                          interruptPending:
                            description: interruptPending is true while the package
                              still needs an interrupt.
                            type: boolean
                          message:
                            description: message explains the reason.
                            maxLength: 512
                            type: string
                          name:
                            description: name is the name of the package.
                            type: string
                          reason:
                            description: reason is why the package does not continue.
                            maxLength: 64
                            type: string
                          restarts:
                            description: restarts is the number of failed attempts
                              at that stage.
                            format: int32
                            maximum: 2147483647
                            minimum: -2147483648
                            type: integer
                          since:
                            description: since is when the stage or state last changed.
                            format: date-time
                            maxItems: 0
                            minItems: 1
                            pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                            type: string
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
                      maxItems: 128
                      type: array
                      x-kubernetes-list-type: atomic
                    reason:
                      description: reason is why the work does not continue.
                      maxLength: 64
                      type: string
                    revision:
                      description: revision is the revision that this entry describes.
                      maxLength: 64
                      type: string
                    shortages:
                      description: shortages lists the kinds of physical devices of
                        which the host once had more. It is set in the same cases
                        as unverified.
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
                      description: since is when the status last changed, by the host's
                        clock.
                      format: date-time
                      maxItems: 0
                      minItems: 1
                      pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                      type: string
                    status:
                      description: status is complete when all work of the revision
                        is done, and erroring when a stage has used up its retries.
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
                    uid:
                      description: uid is the UID of the NodeWright.
                      type: string
                    unverified:
                      description: |-
                        unverified lists the agent's conditions that check runs since the end of the work have not shown to be True. The health
                        gate waits for them. It is set only while the work is complete and its admission is open.
                      items:
                        description: UnverifiedCondition is the state of a node condition
                          after the work on the host.
                        properties:
                          status:
                            description: |-
                              status is Pending until each check of the condition has a settled result from runs that started after the work. Then it
                              is the status of the condition, which the Node may not show yet.
                            enum:
                            - Pending
                            - "False"
                            - Unknown
                            type: string
                          type:
                            description: type is the type of the node condition.
                            maxLength: 316
                            type: string
                        required:
                        - status
                        - type
                        type: object
                      maxItems: 64
                      type: array
                      x-kubernetes-list-type: atomic
                  required:
                  - nodeWright
                  - status
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-map-keys:
                - nodeWright
                x-kubernetes-list-type: map
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
