---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
    controller-gen.kubebuilder.io/version: v0.23.0
  name: nodereadinessrules.readiness.node.x-k8s.io
spec:
  group: readiness.node.x-k8s.io
  names:
    categories:
    - fettle
    kind: NodeReadinessRule
    listKind: NodeReadinessRuleList
    plural: nodereadinessrules
    shortNames:
    - nrr
    singular: nodereadinessrule
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.enforcementMode
      name: Mode
      type: string
    - jsonPath: .spec.taint.key
      name: Taint
      type: string
    - jsonPath: .status.effect
      name: Effect
      type: string
    - jsonPath: .status.nodes.selected
      name: Selected
      type: integer
    - jsonPath: .status.nodes.ready
      name: Ready
      type: integer
    - jsonPath: .status.taintedNodes
      name: Tainted
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: State
      type: string
    - jsonPath: .spec.dryRun
      name: DryRun
      priority: 1
      type: boolean
    - jsonPath: .status.nodes.spared
      name: Spared
      priority: 1
      type: integer
    - jsonPath: .status.nodes.failed
      name: Failed
      priority: 1
      type: integer
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: NodeReadinessRule taints the selected nodes while they do not
          meet its requirements.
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
            description: NodeReadinessRuleSpec can be edited at any time. The controller
              then updates the taints.
            properties:
              allowEviction:
                description: |-
                  allowEviction permits NoExecute taints, which evict pods at once and ignore PodDisruptionBudgets. Without it, such a taint is
                  set with the effect NoSchedule.
                type: boolean
              conditionPolicy:
                description: conditionPolicy is allOf (the default) to require every
                  condition, or anyOf to require at least one.
                enum:
                - allOf
                - anyOf
                type: string
              conditions:
                description: conditions are the required node conditions. They are
                  optional if objects is set.
                items:
                  description: ConditionRequirement names a condition type and the
                    status it must have.
                  properties:
                    defaultStatus:
                      description: defaultStatus is the status of a missing condition.
                        The default is Unknown.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    for:
                      description: for is how long a change must last before it counts.
                      properties:
                        adding:
                          description: adding is how long the condition must fail
                            before the node is tainted. The default is 0s.
                          maxLength: 32
                          type: string
                          x-kubernetes-validations:
                          - message: adding must not be negative; write a duration
                              such as 30s or 10m
                            rule: duration(self) >= duration('0s')
                        removing:
                          description: removing is how long the condition must pass
                            before the taint is removed. The default is 0s.
                          maxLength: 32
                          type: string
                          x-kubernetes-validations:
                          - message: removing must not be negative; write a duration
                              such as 30s or 10m
                            rule: duration(self) >= duration('0s')
                      type: object
                    maxAge:
                      description: |-
                        maxAge is how long the condition may go without an update before it counts as missing. An update is a change of its heartbeat
                        time or status, timed by the controller's clock, so use this only with reporters that renew the heartbeat. For the conditions
                        of Fettle's agent, a valid Lease counts as an update. The default is no limit.
                      maxLength: 32
                      type: string
                      x-kubernetes-validations:
                      - message: maxAge must be at least 1s; write a duration such
                          as 30s or 10m
                        rule: duration(self) >= duration('1s')
                    requiredStatus:
                      description: requiredStatus is the status that meets the requirement.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: type is the type of the node condition.
                      maxLength: 316
                      minLength: 1
                      type: string
                  required:
                  - requiredStatus
                  - type
                  type: object
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              dryRun:
                default: false
                description: dryRun reports in status.dryRunResults what the rule
                  would do. It changes no nodes and keeps existing taints.
                type: boolean
              enforcementMode:
                description: enforcementMode is continuous or bootstrap-only. A bootstrap-only
                  rule no longer taints a node that has met it once.
                enum:
                - bootstrap-only
                - continuous
                type: string
              limitPerFault:
                description: |-
                  limitPerFault lets one fault close 20% of a pool, and beyond that three nodes a day, but never more than half, rounded up.
                  With disruption.wholeRacks in the FleetPolicy, the fault of one rack may close all of it.
                  A fault is a check and its reason, or else the failing condition or object. A pool is all nodes that have or had GPUs, or all
                  others, whatever the rule selects. Nodes that repairs have cordoned for the fault count, and those that a person had taken out
                  before it began do not. A node is spared only if all its faults are at their
                  limit. The nodes that are exempt from maxTainted are exempt here too. If both are set, both apply.
                type: boolean
              maxTainted:
                anyOf:
                - type: integer
                - type: string
                description: |-
                  maxTainted limits how many nodes the rule taints at once, to protect against a faulty reporter. It is a number, or a
                  percentage of the selected nodes, rounded up. Further nodes are counted as spared. The limit does not apply to nodes that
                  must pass again because of regateOnReboot, or to new nodes: those created after the last change of the rule and not yet
                  evaluated by it. The default is no limit.
                maximum: 2147483647
                minimum: -2147483648
                x-kubernetes-int-or-string: true
                x-kubernetes-validations:
                - message: maxTainted must be a number, 0 or more, or a percentage
                    like 10%
                  rule: 'type(self) == int ? self >= 0 : self.matches(''^([0-9]|[1-9][0-9]|100)%$'')'
              nodeSelector:
                description: nodeSelector selects the nodes that the rule applies
                  to. It must not be empty.
                properties:
                  matchExpressions:
                    description: matchExpressions must all match.
                    items:
                      description: NodeSelectorRequirement is one expression of a
                        NodeSelector.
                      properties:
                        key:
                          description: key is a label key.
                          maxLength: 317
                          minLength: 1
                          pattern: ^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$
                          type: string
                        operator:
                          description: operator is In, NotIn, Exists or DoesNotExist.
                          enum:
                          - In
                          - NotIn
                          - Exists
                          - DoesNotExist
                          type: string
                        values:
                          description: values are label values.
                          items:
                            maxLength: 63
                            pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                            type: string
                          maxItems: 256
                          type: array
                          x-kubernetes-list-type: atomic
                      required:
                      - key
                      - operator
                      type: object
                      x-kubernetes-validations:
                      - message: values must be given with operators In and NotIn,
                          and only with them
                        rule: 'self.operator in [''In'', ''NotIn''] ? has(self.values)
                          && size(self.values) > 0 : !has(self.values) || size(self.values)
                          == 0'
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                  matchLabels:
                    additionalProperties:
                      description: LabelValue is the value of a label.
                      maxLength: 63
                      pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                      type: string
                    description: matchLabels must all be on the node, with these values.
                    maxProperties: 64
                    type: object
                    x-kubernetes-validations:
                    - message: keys of matchLabels must be label keys
                      rule: self.all(key, size(key) <= 317 && key.matches('^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))
                type: object
                x-kubernetes-map-type: atomic
              objects:
                description: objects must all be ready too, whatever conditionPolicy
                  is.
                items:
                  description: |-
                    ObjectRequirement requires something other than a node condition. Set exactly one of daemonSet, object and allocatable. A
                    missing or unreadable object is not ready.
                  properties:
                    allocatable:
                      description: allocatable is a resource that the node must offer.
                      properties:
                        atLeast:
                          anyOf:
                          - type: integer
                          - type: string
                          description: atLeast is the minimum quantity.
                          maxLength: 64
                          pattern: ^[+-]?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]{1,2})?$
                          x-kubernetes-int-or-string: true
                        resource:
                          description: resource is the name of the resource, such
                            as nvidia.com/gpu.
                          maxLength: 317
                          minLength: 1
                          type: string
                      required:
                      - atLeast
                      - resource
                      type: object
                    daemonSet:
                      description: |-
                        daemonSet is a DaemonSet whose pod on the node must be ready. Only a pod of the newest revision releases a node, but a
                        ready pod of an older revision does not taint one.
                      properties:
                        name:
                          description: name is the name of the DaemonSet.
                          maxLength: 253
                          minLength: 1
                          type: string
                        namespace:
                          description: namespace is the namespace of the DaemonSet.
                          maxLength: 63
                          minLength: 1
                          type: string
                      required:
                      - name
                      - namespace
                      type: object
                    name:
                      description: name identifies the requirement within the rule.
                      maxLength: 63
                      minLength: 1
                      type: string
                    object:
                      description: object is an object that must be ready.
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
                          description: name is the name of the object. $(NODE_NAME)
                            is replaced with the name of the node.
                          maxLength: 253
                          minLength: 1
                          type: string
                        namespace:
                          description: namespace is empty for a cluster-scoped object.
                          maxLength: 63
                          type: string
                        statusHint:
                          description: |-
                            statusHint adds requirements for the object's status to those in its annotation fettle.dev/status-hint. It is a
                            comma-separated list of has-observed-generation, has-ready-condition and conditions=<type>;<type>.
                          maxLength: 1024
                          type: string
                      required:
                      - apiVersion
                      - kind
                      - name
                      type: object
                  required:
                  - name
                  type: object
                  x-kubernetes-validations:
                  - message: exactly one of daemonSet, object and allocatable must
                      be given
                    rule: '(has(self.daemonSet) ? 1 : 0) + (has(self.object) ? 1 :
                      0) + (has(self.allocatable) ? 1 : 0) == 1'
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              regateOnReboot:
                description: |-
                  regateOnReboot makes a node pass the rule again after every reboot, as shown by status.nodeInfo.bootID. A condition with
                  a heartbeat time counts only once its reporter has updated it since the reboot. The node is also tainted while it is not
                  Ready, with NoSchedule in place of NoExecute, so that no pod is bound in the moment when it returns.
                type: boolean
              suspend:
                description: suspend stops all changes to nodes and keeps existing
                  taints. Unlike dryRun, it does not evaluate the rule.
                type: boolean
              taint:
                description: taint is set on a selected node while the node does not
                  meet the rule.
                properties:
                  effect:
                    description: effect is the effect on pods that do not tolerate
                      the taint. NoExecute also evicts running pods.
                    enum:
                    - NoSchedule
                    - PreferNoSchedule
                    - NoExecute
                    type: string
                  key:
                    description: key is the taint key. It needs a prefix, as in readiness.k8s.io/network.
                    maxLength: 317
                    type: string
                    x-kubernetes-validations:
                    - message: taint key must have exactly one '/' separator between
                        prefix and name
                      rule: self.split('/').size() == 2
                    - message: the name part of the taint key must be 1-63 characters
                      rule: self.split('/').size() != 2 || (size(self.split('/')[1])
                        >= 1 && size(self.split('/')[1]) <= 63)
                    - message: the name part of the taint key must consist of alphanumeric
                        characters, '-', '_' or '.', and must start and end with an
                        alphanumeric character
                      rule: self.split('/').size() != 2 || self.split('/')[1].matches('^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$')
                    - message: the prefix of the taint key must be a DNS subdomain
                      rule: self.split('/').size() != 2 || (size(self.split('/')[0])
                        <= 253 && self.split('/')[0].matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'))
                  timeAdded:
                    description: timeAdded is accepted for compatibility and ignored.
                    format: date-time
                    maxItems: 0
                    minItems: 1
                    pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                    type: string
                  value:
                    description: value is the taint value.
                    maxLength: 63
                    pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                    type: string
                required:
                - effect
                - key
                type: object
                x-kubernetes-validations:
                - message: taint keys under node.kubernetes.io/, node-role.kubernetes.io/
                    and node.cloudprovider.kubernetes.io/ belong to Kubernetes
                  rule: '!self.key.startsWith(''node.kubernetes.io/'') && !self.key.startsWith(''node-role.kubernetes.io/'')
                    && !self.key.startsWith(''node.cloudprovider.kubernetes.io/'')'
              taintNewNodes:
                description: |-
                  taintNewNodes adds the taints while a node is being created, before pods can be scheduled to it. It needs Fettle's admission
                  policy or webhook.
                type: boolean
              taints:
                description: taints are set together with taint, for example a startup
                  taint for an autoscaler.
                items:
                  description: TaintSpec is a taint.
                  properties:
                    effect:
                      description: effect is the effect on pods that do not tolerate
                        the taint. NoExecute also evicts running pods.
                      enum:
                      - NoSchedule
                      - PreferNoSchedule
                      - NoExecute
                      type: string
                    key:
                      description: key is the taint key. It needs a prefix, as in
                        readiness.k8s.io/network.
                      maxLength: 317
                      type: string
                      x-kubernetes-validations:
                      - message: taint key must have exactly one '/' separator between
                          prefix and name
                        rule: self.split('/').size() == 2
                      - message: the name part of the taint key must be 1-63 characters
                        rule: self.split('/').size() != 2 || (size(self.split('/')[1])
                          >= 1 && size(self.split('/')[1]) <= 63)
                      - message: the name part of the taint key must consist of alphanumeric
                          characters, '-', '_' or '.', and must start and end with
                          an alphanumeric character
                        rule: self.split('/').size() != 2 || self.split('/')[1].matches('^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$')
                      - message: the prefix of the taint key must be a DNS subdomain
                        rule: self.split('/').size() != 2 || (size(self.split('/')[0])
                          <= 253 && self.split('/')[0].matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'))
                    timeAdded:
                      description: timeAdded is accepted for compatibility and ignored.
                      format: date-time
                      maxItems: 0
                      minItems: 1
                      pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                      type: string
                    value:
                      description: value is the taint value.
                      maxLength: 63
                      pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                      type: string
                  required:
                  - effect
                  - key
                  type: object
                  x-kubernetes-validations:
                  - message: taint keys under node.kubernetes.io/, node-role.kubernetes.io/
                      and node.cloudprovider.kubernetes.io/ belong to Kubernetes
                    rule: '!self.key.startsWith(''node.kubernetes.io/'') && !self.key.startsWith(''node-role.kubernetes.io/'')
                      && !self.key.startsWith(''node.cloudprovider.kubernetes.io/'')'
                maxItems: 7
                type: array
                x-kubernetes-list-map-keys:
                - key
                - effect
                x-kubernetes-list-type: map
            required:
            - enforcementMode
            - nodeSelector
            - taint
            type: object
            x-kubernetes-validations:
            - message: conditionPolicy anyOf cannot be used with enforcementMode bootstrap-only
              rule: self.enforcementMode != 'bootstrap-only' || !has(self.conditionPolicy)
                || self.conditionPolicy != 'anyOf'
            - message: defaultStatus cannot be used with enforcementMode bootstrap-only
              rule: self.enforcementMode != 'bootstrap-only' || !has(self.conditions)
                || self.conditions.all(c, !has(c.defaultStatus))
            - message: 'nodeSelector must not be empty: to select every node, use
                the matchExpression {key: kubernetes.io/hostname, operator: Exists}'
              rule: (has(self.nodeSelector.matchLabels) && size(self.nodeSelector.matchLabels)
                > 0) || (has(self.nodeSelector.matchExpressions) && size(self.nodeSelector.matchExpressions)
                > 0)
            - message: spec.conditions or spec.objects must have at least one entry
              rule: (has(self.conditions) && size(self.conditions) > 0) || (has(self.objects)
                && size(self.objects) > 0)
            - message: a continuous rule cannot have both regateOnReboot and allowEviction,
                because a network outage could evict pods beyond maxTainted; use two
                rules
              rule: self.enforcementMode == 'bootstrap-only' || !has(self.regateOnReboot)
                || !self.regateOnReboot || !has(self.allowEviction) || !self.allowEviction
            - message: taints must not repeat the key and effect of taint
              rule: '!has(self.taints) || self.taints.all(t, t.key != self.taint.key
                || t.effect != self.taint.effect)'
          status:
            default:
              observedGeneration: -1
            description: |-
              NodeReadinessRuleStatus is written by the controller. Its lists have the first 100 nodes by name, or fewer if the names are
              long, so that a rule stays under 64 KiB. The field nodes has the full counts. The lists are atomic, because managed fields
              for each entry would be larger than the lists.
            properties:
              appliedNodes:
                description: appliedNodes are selected nodes to which the rule has
                  been applied. It is absent in a dry run.
                items:
                  type: string
                maxItems: 100
                type: array
                x-kubernetes-list-type: atomic
              conditions:
                description: |-
                  conditions include Ready, which is True when the rule is valid and applied to every selected node. docs/reference/rules.md
                  lists all types and reasons.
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
              dryRunResults:
                description: dryRunResults shows what the rule would do now. It is
                  present only in a dry run.
                properties:
                  affectedNodes:
                    description: affectedNodes is the number of selected nodes whose
                      taints would change.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  missingConditions:
                    description: missingConditions are the condition types that selected
                      nodes lack.
                    items:
                      description: MissingCondition is a condition type that nodes
                        lack.
                      properties:
                        count:
                          description: count is the number of selected nodes that
                            lack it.
                          format: int32
                          maximum: 2147483647
                          minimum: -2147483648
                          type: integer
                        nodes:
                          description: nodes are the first 10 of them by name.
                          items:
                            type: string
                          maxItems: 10
                          type: array
                          x-kubernetes-list-type: atomic
                        type:
                          description: type is the condition type.
                          type: string
                      required:
                      - count
                      - type
                      type: object
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: atomic
                  nodesToTaint:
                    description: nodesToTaint are names of nodes that would get a
                      taint.
                    items:
                      type: string
                    maxItems: 100
                    type: array
                    x-kubernetes-list-type: atomic
                  nodesToUntaint:
                    description: nodesToUntaint are names of nodes that would lose
                      a taint.
                    items:
                      type: string
                    maxItems: 100
                    type: array
                    x-kubernetes-list-type: atomic
                  riskyOperations:
                    description: riskyOperations is the number of selected nodes that
                      lack at least one of the conditions, stale ones included.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  summary:
                    description: summary describes the results in one sentence.
                    maxLength: 4096
                    type: string
                  taintsToAdd:
                    description: taintsToAdd is the number of taints that would be
                      added.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  taintsToRemove:
                    description: taintsToRemove is the number of taints that would
                      be removed.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                required:
                - affectedNodes
                - riskyOperations
                - summary
                - taintsToAdd
                - taintsToRemove
                type: object
              effect:
                description: effect is the effect with which spec.taint is set. It
                  is NoSchedule for a NoExecute taint without allowEviction.
                type: string
              failedNodes:
                description: failedNodes are selected nodes whose taints could not
                  be written.
                items:
                  description: NodeFailure is a node whose taints could not be written.
                  properties:
                    lastEvaluationTime:
                      description: lastEvaluationTime is when this error first appeared
                        in the status.
                      format: date-time
                      maxItems: 0
                      minItems: 1
                      pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                      type: string
                    message:
                      description: message is the text of the error.
                      maxLength: 1024
                      type: string
                    nodeName:
                      description: nodeName is the name of the node.
                      maxLength: 253
                      minLength: 1
                      type: string
                    reason:
                      description: reason is the kind of error.
                      maxLength: 256
                      type: string
                  required:
                  - lastEvaluationTime
                  - nodeName
                  - reason
                  type: object
                maxItems: 100
                type: array
                x-kubernetes-list-type: atomic
              nodeEvaluations:
                description: nodeEvaluations explain why nodes are tainted.
                items:
                  description: NodeEvaluation is the result of a rule for one node.
                  properties:
                    conditionResults:
                      description: conditionResults has one entry for each required
                        condition.
                      items:
                        description: ConditionResult compares a node condition with
                          its requirement.
                        properties:
                          currentStatus:
                            description: currentStatus is the status on the node.
                              It is Unknown for a missing condition.
                            enum:
                            - "True"
                            - "False"
                            - Unknown
                            type: string
                          defaultStatus:
                            description: defaultStatus is copied from the requirement.
                            enum:
                            - "True"
                            - "False"
                            - Unknown
                            type: string
                          missing:
                            description: missing is true when the node has no condition
                              of this type.
                            type: boolean
                          pending:
                            description: pending is true while a change has not lasted
                              as long as the field for requires.
                            type: boolean
                          requiredStatus:
                            description: requiredStatus is copied from the requirement.
                            enum:
                            - "True"
                            - "False"
                            - Unknown
                            type: string
                          stale:
                            description: stale is true when the condition is older
                              than maxAge, or from before a reboot.
                            type: boolean
                          type:
                            description: type is the condition type.
                            type: string
                        required:
                        - currentStatus
                        - requiredStatus
                        - type
                        type: object
                      maxItems: 32
                      type: array
                      x-kubernetes-list-type: atomic
                    lastEvaluationTime:
                      description: lastEvaluationTime is when this result last changed.
                      format: date-time
                      maxItems: 0
                      minItems: 1
                      pattern: ^([1-8][0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])|9[0-9]{3}-[0-9]{2}-[0-9]{2}T([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{1,9})?Z)$
                      type: string
                    nodeName:
                      description: nodeName is the name of the node.
                      maxLength: 253
                      minLength: 1
                      type: string
                    notReady:
                      description: notReady is true if regateOnReboot taints the node
                        because it is not Ready, whatever the results.
                      type: boolean
                    objectResults:
                      description: objectResults has one entry for each required object.
                      items:
                        description: ObjectResult is the state of one required object.
                        properties:
                          message:
                            description: message explains why the object is not ready.
                            maxLength: 1024
                            type: string
                          name:
                            description: name is the name of the requirement.
                            type: string
                          ready:
                            description: ready is Unknown when the object does not
                              exist or cannot be read.
                            enum:
                            - "True"
                            - "False"
                            - Unknown
                            type: string
                        required:
                        - name
                        - ready
                        type: object
                      maxItems: 16
                      type: array
                      x-kubernetes-list-type: atomic
                    taintStatus:
                      description: taintStatus shows whether the rule's taint is on
                        the node.
                      enum:
                      - Present
                      - Absent
                      type: string
                  required:
                  - conditionResults
                  - lastEvaluationTime
                  - nodeName
                  - taintStatus
                  type: object
                maxItems: 100
                type: array
                x-kubernetes-list-type: atomic
              nodes:
                description: nodes counts the selected nodes. Absent while the rule
                  is suspended or left to another controller.
                properties:
                  failed:
                    description: failed is the number of nodes that could not be updated.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  held:
                    description: |-
                      held is the number of nodes that the rule taints, or would taint in a dry run. It includes nodes that have the taint
                      again after their bootstrap; remove that taint yourself.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  ready:
                    description: ready is the number of nodes that meet the rule,
                      or have completed their bootstrap and have no leftover taint
                      of it.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  selected:
                    description: selected is the number of nodes that match spec.nodeSelector.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  spared:
                    description: spared is the number of nodes that do not meet the
                      rule and are not tainted because of spec.maxTainted or spec.limitPerFault.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  unknown:
                    description: |-
                      unknown is the number of nodes that meet the rule only by the last report of an agent that has since stopped reporting. They
                      are not tainted, and do not count as ready.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                required:
                - failed
                - held
                - ready
                - selected
                type: object
              observedGeneration:
                description: observedGeneration is the generation that this status
                  describes.
                format: int64
                type: integer
              taintedNodes:
                description: |-
                  taintedNodes is the number of selected nodes that have a taint because of this rule. Unlike nodes.held, it does not count
                  the nodes that a dry run would taint.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              unseenConditionTypes:
                description: |-
                  unseenConditionTypes are required types that the controller has not seen on any node. Check for a typo or a reporter that
                  does not run.
                items:
                  type: string
                maxItems: 32
                type: array
                x-kubernetes-list-type: atomic
            type: object
        required:
        - spec
        type: object
    selectableFields:
    - jsonPath: .spec.enforcementMode
    - jsonPath: .spec.taint.key
    - jsonPath: .spec.dryRun
    served: true
    storage: true
    subresources:
      status: {}
