---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
    controller-gen.kubebuilder.io/version: v0.23.0
  name: fleetpolicies.fettle.dev
spec:
  group: fettle.dev
  names:
    categories:
    - fettle
    kind: FleetPolicy
    listKind: FleetPolicyList
    plural: fleetpolicies
    singular: fleetpolicy
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.verdict
      name: State
      type: string
    - jsonPath: .status.reason
      name: Reason
      type: string
    - jsonPath: .status.since
      name: Since
      type: date
    - description: agents that should be heard
      jsonPath: .status.agents.expected
      name: Heard
      type: integer
    - description: of these, how many let their lease run out
      jsonPath: .status.agents.stale
      name: Stale
      type: integer
    - description: agents known to be silent
      jsonPath: .status.agents.silent
      name: Silent
      type: integer
    - jsonPath: .spec.pause.reason
      name: Paused
      type: string
    - jsonPath: .status.message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          FleetPolicy sets cluster-wide limits for silent agents, rollouts and maintenance. Its name must be default. Without it the defaults
          apply, and the fleet state appears only in metrics, events and the controller's log.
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
            description: FleetPolicySpec has the cluster-wide limits.
            properties:
              disruption:
                description: disruption limits how many nodes may be unavailable at
                  once. If it is unset, only the budget of each NodeWright applies.
                properties:
                  maxUnavailable:
                    anyOf:
                    - type: integer
                    - type: string
                    description: |-
                      maxUnavailable is a number of nodes, or a percentage of all nodes, rounded down. A percentage also holds among the nodes that have
                      or had GPUs, and among the others. The limit is at least one node.
                    maximum: 2147483647
                    minimum: -2147483648
                    x-kubernetes-int-or-string: true
                    x-kubernetes-validations:
                    - message: maxUnavailable must be a number, or a percentage from
                        0% to 100%
                      rule: 'type(self) == int ? self >= 0 : self.matches(''^(100|[0-9]{1,2})%$'')'
                  topologyKey:
                    description: topologyKey is a node label. If it is set, nodes
                      are disrupted in only one of its domains at a time.
                    maxLength: 317
                    minLength: 1
                    type: string
                  wholeRacks:
                    description: |-
                      wholeRacks makes each domain of topologyKey a rack, whose nodes work only together. Rollouts and requests for several nodes then
                      take and return whole racks, maxUnavailable counts racks, and one fault may close a whole rack. Do not set it if the key is a zone.
                    type: boolean
                required:
                - maxUnavailable
                type: object
                x-kubernetes-validations:
                - message: wholeRacks needs topologyKey; set it to the node label
                    that names the rack, such as nvidia.com/gpu.clique
                  rule: '!has(self.wholeRacks) || !self.wholeRacks || has(self.topologyKey)'
              freezes:
                description: freezes are periods in which no NodeWright and no Planned
                  Maintenance starts.
                items:
                  description: Freeze is a period in which no planned work starts,
                    even in a window.
                  properties:
                    from:
                      description: from is when the freeze starts, such as "2036-12-23T00:00:00Z".
                      format: date-time
                      maxItems: 0
                      minItems: 1
                      pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                      type: string
                    name:
                      description: name identifies the freeze in messages.
                      maxLength: 63
                      minLength: 1
                      type: string
                    nodeSelector:
                      description: nodeSelector selects the nodes that the freeze
                        applies to. The default is all nodes.
                      properties:
                        matchExpressions:
                          description: matchExpressions is a list of label selector
                            requirements. The requirements are ANDed.
                          items:
                            description: |-
                              A label selector requirement is a selector that contains values, a key, and an operator that
                              relates the key and values.
                            properties:
                              key:
                                description: key is the label key that the selector
                                  applies to.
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
                    until:
                      description: until is when the freeze ends, such as "2037-01-04T08:00:00+01:00".
                      format: date-time
                      maxItems: 0
                      minItems: 1
                      pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                      type: string
                  required:
                  - from
                  - name
                  - until
                  type: object
                  x-kubernetes-validations:
                  - message: until must be after from
                    rule: self.from < self.until
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              healthGate:
                description: |-
                  healthGate sets what a node must pass after its work, before the rollout continues. If it is unset, the gate uses the
                  conditions of Fettle's agent and the default timeout.
                properties:
                  conditions:
                    description: |-
                      conditions are the node conditions that must be no worse than before the work. The default is those that Fettle's agent
                      publishes, except fettle.dev/NoServiceNeeded.
                    items:
                      maxLength: 316
                      minLength: 1
                      type: string
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: set
                  ignore:
                    description: ignore lists condition types that the gate does not
                      check.
                    items:
                      maxLength: 316
                      minLength: 1
                      type: string
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: set
                  objects:
                    description: objects must be ready before the next batch or Maintenance
                      starts.
                    items:
                      description: GateObject refers to an object that must be ready.
                      properties:
                        apiVersion:
                          description: apiVersion is the API group and version of
                            the object, such as apps/v1.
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
                          description: namespace is empty for a cluster-scoped object.
                          maxLength: 63
                          type: string
                      required:
                      - apiVersion
                      - kind
                      - name
                      type: object
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: atomic
                  soak:
                    description: soak is how long the conditions must stay healthy.
                      The default is 0s.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: soak must be from 0s to 24h; write a duration such
                        as 30s or 10m
                      rule: duration(self) >= duration('0s') && duration(self) <=
                        duration('24h')
                  timeout:
                    description: timeout is how long a node may take to pass the gate
                      before it fails. The default is 10m.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: timeout must be from 1s to 24h; write a duration such
                        as 30s or 10m
                      rule: duration(self) > duration('0s') && duration(self) <= duration('24h')
                type: object
              optOutLabels:
                additionalProperties:
                  description: LabelValue is the value of a label.
                  maxLength: 63
                  pattern: ^[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$
                  type: string
                description: |-
                  optOutLabels are set on a node while Fettle drains or reboots it, to keep other controllers away. Their earlier values are
                  restored before the node is verified. An example is k8saas.nvidia.com/ManagedByNVSentinel: "false". Fettle also sets
                  nvidia.com/gpu-driver-upgrade.skip by default; "false" for that key makes it leave the label alone.
                maxProperties: 8
                type: object
                x-kubernetes-validations:
                - message: the keys of optOutLabels must be label keys
                  rule: self.all(key, key.matches('^([a-z0-9]([-a-z0-9.]{0,200}[a-z0-9])?/)?[A-Za-z0-9]([-_.A-Za-z0-9]{0,61}[A-Za-z0-9])?$'))
                - message: Fettle reads the labels of NodeWright itself, so they cannot
                    be opt-out labels
                  rule: self.all(key, !key.startsWith('nodewright.nvidia.com/') &&
                    !key.startsWith('skyhook.nvidia.com/'))
              pause:
                description: |-
                  pause stops all rollouts, Maintenances and repairs, urgent ones included. Running steps finish, and checks and taints
                  continue. kubectl fettle pause --all sets it. Leave it out of Git and of Helm values, so that a sync does not change it.
                properties:
                  by:
                    description: by is the user who paused the fleet, as reported
                      by the client.
                    maxLength: 256
                    type: string
                  reason:
                    description: reason explains the pause to other operators.
                    maxLength: 512
                    minLength: 1
                    type: string
                  since:
                    description: since is when the fleet was paused, by the client's
                      clock.
                    format: date-time
                    maxItems: 0
                    minItems: 1
                    pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                    type: string
                required:
                - reason
                type: object
              podNonInterruptLabels:
                description: |-
                  podNonInterruptLabels selects the protected pods of NodeWrights, and of Maintenances and repairs that are Planned or have whenIdle
                  or finishJobs. It adds to their own selectors. Such pods must finish before their node is drained.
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
              protectedPods:
                description: |-
                  protectedPods is like podNonInterruptLabels, but takes several selectors. A pod is protected if it matches any of them, or
                  podNonInterruptLabels. While one is invalid, every pod is protected. With this field, NodeWrights also wait for the jobs that no
                  selector names.
                items:
                  description: |-
                    A label selector is a label query over a set of resources. The result of matchLabels and
                    matchExpressions are ANDed. An empty label selector matches all objects. A null
                    label selector matches no objects.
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
                  x-kubernetes-validations:
                  - message: set matchLabels or matchExpressions, or remove this entry
                    rule: has(self.matchLabels) && size(self.matchLabels) > 0 || has(self.matchExpressions)
                      && size(self.matchExpressions) > 0
                maxItems: 16
                type: array
                x-kubernetes-list-type: atomic
              servicePods:
                description: |-
                  servicePods selects pods that never end by themselves, and that Fettle would otherwise take for jobs. Work does not wait for them,
                  and a drain evicts them within their PodDisruptionBudgets. A selector that protects a pod has precedence. While an entry is invalid,
                  every pod is protected.
                items:
                  description: |-
                    A label selector is a label query over a set of resources. The result of matchLabels and
                    matchExpressions are ANDed. An empty label selector matches all objects. A null
                    label selector matches no objects.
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
                  x-kubernetes-validations:
                  - message: set matchLabels or matchExpressions, or remove this entry
                    rule: has(self.matchLabels) && size(self.matchLabels) > 0 || has(self.matchExpressions)
                      && size(self.matchExpressions) > 0
                maxItems: 16
                type: array
                x-kubernetes-list-type: atomic
              silence:
                description: silence limits how many silent agents the controller
                  acts on.
                properties:
                  cooldown:
                    description: cooldown is how long the fleet must have recovered
                      before the fleet state is relaxed. The default is 2m.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: cooldown must be from 0s to 1h; write a duration such
                        as 30s or 10m
                      rule: duration(self) >= duration('0s') && duration(self) <=
                        duration('1h')
                  maxPerWindow:
                    description: maxPerWindow is how many agents may become Unknown
                      per window. The limit is at least one. The default is 20.
                    format: int32
                    maximum: 2147483647
                    minimum: 1
                    type: integer
                  maxPercentPerWindow:
                    description: maxPercentPerWindow is the same limit as a percentage
                      of the expected agents. The smaller limit applies. The default
                      is 10.
                    format: int32
                    maximum: 100
                    minimum: 1
                    type: integer
                  override:
                    description: override sets the fleet state manually for a limited
                      time.
                    properties:
                      reason:
                        description: reason explains the override to other operators.
                        maxLength: 256
                        minLength: 1
                        type: string
                      until:
                        description: |-
                          until is when the override expires, by the controller's clock. It expires at the latest one day after the last change to the
                          policy. An example is "2036-12-23T00:00:00Z".
                        format: date-time
                        maxItems: 0
                        minItems: 1
                        pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                        type: string
                      verdict:
                        description: |-
                          verdict is Normal to act on every silence, Partial to apply the limits per window, or Suspended to act on none. The
                          controller still confirms each silence by reading the Lease from the API server.
                        enum:
                        - Normal
                        - Partial
                        - Suspended
                        type: string
                    required:
                    - reason
                    - until
                    - verdict
                    type: object
                  suspendAbovePercent:
                    description: |-
                      suspendAbovePercent is a percentage of the expected agents. If more Leases than that expire, and at least three, the
                      controller acts on no silence. 100 turns this off. The default is 30.
                    format: int32
                    maximum: 100
                    minimum: 1
                    type: integer
                  window:
                    description: window is the period for the two limits per window.
                      The default is 1m.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: window must be from 1s to 1h; write a duration such
                        as 30s or 10m
                      rule: duration(self) >= duration('1s') && duration(self) <=
                        duration('1h')
                type: object
              windows:
                description: |-
                  windows are the periods in which NodeWrights and Planned Maintenances may start on a node. A node that no window selects
                  has no such limit. Nodes with the runtime-required taint do not wait for windows or freezes.
                items:
                  description: Window is a recurring period in which planned work
                    may start.
                  properties:
                    days:
                      description: days are the days on which the window opens. The
                        default is every day.
                      items:
                        enum:
                        - Mon
                        - Tue
                        - Wed
                        - Thu
                        - Fri
                        - Sat
                        - Sun
                        type: string
                      maxItems: 7
                      type: array
                      x-kubernetes-list-type: set
                    duration:
                      description: duration is how long the window stays open, in
                        elapsed time. It may extend into later days.
                      maxLength: 32
                      type: string
                      x-kubernetes-validations:
                      - message: duration must be from 1s to 168h; write a duration
                          such as 90m or 6h
                        rule: duration(self) >= duration('1s') && duration(self) <=
                          duration('168h')
                    name:
                      description: name identifies the window in messages.
                      maxLength: 63
                      minLength: 1
                      type: string
                    nodeSelector:
                      description: nodeSelector selects the nodes that the window
                        applies to. The default is all nodes.
                      properties:
                        matchExpressions:
                          description: matchExpressions is a list of label selector
                            requirements. The requirements are ANDed.
                          items:
                            description: |-
                              A label selector requirement is a selector that contains values, a key, and an operator that
                              relates the key and values.
                            properties:
                              key:
                                description: key is the label key that the selector
                                  applies to.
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
                    start:
                      description: start is the local opening time, such as "22:00".
                        If daylight saving time skips or repeats it, the window opens
                        when the clock first passes it.
                      maxLength: 32
                      type: string
                      x-kubernetes-validations:
                      - message: start must be a time of day on the 24-hour clock,
                          such as "02:00" or "22:30"
                        rule: self.matches('^([01]?[0-9]|2[0-3]):[0-5][0-9]$')
                    timeZone:
                      description: timeZone is a name from the IANA database, such
                        as Europe/Berlin. The default is UTC.
                      maxLength: 64
                      type: string
                      x-kubernetes-validations:
                      - message: timeZone must be a name such as Europe/Berlin or
                          UTC
                        rule: self.matches('^(UTC|GMT|[A-Z][A-Za-z]+(/[-+_A-Za-z0-9]+)+)$')
                    weeksOfMonth:
                      description: weeksOfMonth limits days to their first to fifth
                        occurrence in a month. The default is every week.
                      items:
                        format: int32
                        maximum: 5
                        minimum: 1
                        type: integer
                      maxItems: 5
                      type: array
                      x-kubernetes-list-type: set
                  required:
                  - duration
                  - name
                  - start
                  type: object
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
            type: object
          status:
            default:
              observedGeneration: -1
            description: FleetPolicyStatus has the fleet state and the numbers behind
              it.
            properties:
              agents:
                description: agents counts agents by state. It can lag by 15 seconds.
                properties:
                  away:
                    description: away is the number of agents in planned downtime,
                      such as a reboot.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  expected:
                    description: |-
                      expected is the number of agents that should be renewing their Lease. It excludes those counted in away, silent and
                      neverReported.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  neverReported:
                    description: neverReported is the number of nodes on which no
                      agent has reported yet.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  new:
                    description: new is the number of agents that became Unknown within
                      the window.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  silent:
                    description: silent is the number of agents that the controller
                      has marked as silent.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  stale:
                    description: stale is the number of expected agents whose Lease
                      has expired.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  waiting:
                    description: waiting is the number of stale agents that are not
                      Unknown only because of the fleet state or its limits.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                required:
                - away
                - expected
                - neverReported
                - new
                - silent
                - stale
                - waiting
                type: object
              computed:
                description: computed is the fleet state that would apply without
                  an override.
                enum:
                - Normal
                - Partial
                - Suspended
                - Blind
                type: string
              conditions:
                description: conditions are ActsOnSilence, Overridden, SpecWarning,
                  and Paused while the controller obeys spec.pause.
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
              disruption:
                description: disruption shows how much of spec.disruption is in use.
                  It is absent without that limit or without NodeWrights.
                properties:
                  away:
                    description: away is the number of nodes that are unavailable
                      for any reason. It can lag by 15 seconds.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  holds:
                    description: holds lists the first 16 NodeWrights that wait for
                      this budget.
                    items:
                      type: string
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: atomic
                  max:
                    description: max is the number of nodes that may be unavailable.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  maxRacks:
                    description: maxRacks is the number of racks that may be unavailable
                      under wholeRacks. away and max then leave out the nodes of racks.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  unavailableRacks:
                    description: unavailableRacks is the number of racks that count
                      against maxRacks.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                required:
                - away
                - max
                type: object
              message:
                description: message explains the reason, with numbers.
                maxLength: 1024
                type: string
              observedGeneration:
                description: observedGeneration is the generation that this status
                  describes.
                format: int64
                type: integer
              reason:
                description: reason is the reason for the computed fleet state.
                type: string
              since:
                description: since is when the fleet state became active, by the controller's
                  clock.
                format: date-time
                maxItems: 0
                minItems: 1
                pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                type: string
              verdict:
                description: 'verdict is the active fleet state: Normal, Partial,
                  Suspended or Blind.'
                enum:
                - Normal
                - Partial
                - Suspended
                - Blind
                type: string
            type: object
        type: object
        x-kubernetes-validations:
        - message: the FleetPolicy must be named default
          rule: self.metadata.name == 'default'
    served: true
    storage: true
    subresources:
      status: {}
